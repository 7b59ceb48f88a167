// A real kube-apiserver and Quoin send the spans of one request under one trace.

import assert from "node:assert/strict";
import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { missingTools, startApiServer } from "../../../rigs/kube/api-server.ts";
import { createMembers, type Member, quoin } from "../../../rigs/members/member.ts";
import { writeText } from "../../../rigs/tls/certificates.ts";
import { TraceCollector } from "../../../rigs/trace-collector.ts";
import { until } from "../../../rigs/until.ts";

test("a write's span is below the API server's", { skip: missingTools("newest") }, async () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), "quoin-traced-"));
  await using collector = await TraceCollector.start();
  await using store = (await createMembers(quoin, folder.path, 1, collector.flags))[0] as Member;
  store.start();
  const tracing = JSON.stringify({
    apiVersion: "apiserver.config.k8s.io/v1",
    kind: "TracingConfiguration",
    endpoint: collector.address,
    samplingRatePerMillion: 1_000_000,
  });
  await using _server = await startApiServer("newest", undefined, [
    `--etcd-servers=${store.endpoint}`,
    `--tracing-config-file=${writeText(folder.path, "tracing.json", tracing)}`,
  ]);
  const ancestry = await until("the whole trace of the namespace's creation", () => {
    const key = "/registry/namespaces/default";
    let span = collector.spans.find((it) => it.attributes["success_first_key"] === key);
    const line: string[] = [];
    for (; span !== undefined; span = collector.spans.find((it) => it.id === span?.parent)) {
      line.push(`${span.resource["service.name"]} ${span.name}`);
    }
    return line.some((it) => it.startsWith("apiserver POST")) && line;
  });
  const call = "etcdserverpb.KV/Txn";
  assert.deepEqual(ancestry.slice(0, 3), ["etcd txn", `etcd ${call}`, `apiserver ${call}`]);
});
