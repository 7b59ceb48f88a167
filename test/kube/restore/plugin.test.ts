// Tests how `kubectl quoin` finds backups, against a real API server. The Jobs' output is simulated.

import assert from "node:assert/strict";
import { test } from "node:test";
import { admin } from "../../../rigs/kube/api-server.ts";
import { api, server, skip, startOperator } from "../../../rigs/kube/environment.ts";
import { endings } from "../../../rigs/kube/kubelet.ts";
import { createClock } from "../../../src/io/index.ts";
import { resources } from "../../../src/operator/types/index.ts";
import { runPlugin } from "../../../src/plugin/index.ts";
import { fails } from "../rig/backup-jobs.ts";
import "../rig/server.ts";

/** The command is interrupted once it has printed `until`. */
async function quoin(command: string, until?: RegExp): Promise<{ code: number; text: string }> {
  const stop = new AbortController();
  let text = "";
  const print = (more: string): void => {
    text += more;
    if (until?.test(text)) stop.abort();
  };
  const code = await runPlugin(command.split(" "), {
    clock: createClock(),
    signal: stop.signal,
    connect: () => ({ api: server.api(admin), namespace: "default" }),
    stdout: print,
    stderr: print,
  });
  return { code, text };
}

test("kubectl quoin backup list shows its Job's failure, and removes the Job", {
  skip,
}, async () => {
  endings.set("list-job", () => fails("BucketMissing"));
  const { code, text } = await quoin("backup list --from=s3://b --image=quoin:1 --timeout=1m");
  assert.deepEqual([code, text], [1, "kubectl quoin: BucketMissing: it was BucketMissing\n"]);
  const labelSelector = "quoin.dev/component=list-job";
  assert.deepEqual((await api.list(resources.jobs, { labelSelector })).items, []);
});

test("--wait shows a wrong key, and a second restore corrects it", { skip }, async () => {
  await using _operator = startOperator();
  endings.set("seed-job", (pod) =>
    pod.spec?.containers[0]?.args?.includes("--key=wrong.db")
      ? fails("ArtifactMissing")
      : { exitCode: 0, message: "" },
  );
  const restore =
    "restore orders --size=1Gi --replicas=1 --wait --timeout=2m --location=s3://backups";
  const failure = /ArtifactMissing.*kubectl quoin backup list/;
  assert.match((await quoin(`${restore}/wrong.db --name=guess`, failure)).text, failure);
  const { code, text } = await quoin(`${restore}/right.db`);
  assert.match(text, /EtcdRestore guess continues.*Completed from s3:\/\/backups\/right.db/s);
  assert.equal(code, 0);
  assert.match((await quoin(`${restore}/right.db`)).text, /EtcdCluster orders exists/);
  await api.delete(resources.etcdClusters, "default", "orders");
});
