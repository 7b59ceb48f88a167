// Tests an operator that serves only some namespaces.

import assert from "node:assert/strict";
import { test } from "node:test";
import { scopedToken } from "../../../rigs/kube/api-server.ts";
import { api, condition, make, skip, startOperator } from "../../../rigs/kube/environment.ts";
import { freePorts } from "../../../rigs/network/free-ports.ts";
import { until } from "../../../rigs/until.ts";
import { createClock } from "../../../src/io/index.ts";
import { type EtcdCluster, resources } from "../../../src/operator/types/index.ts";
import { grantScope } from "../rig/scope.ts";
import "../rig/server.ts";

const read = (namespace: string): Promise<EtcdCluster> =>
  api.get(resources.etcdClusters, namespace, "scope");

test("with Roles in two namespaces the operator serves these and no other", {
  skip,
}, async () => {
  const inside = ["inside-a", "inside-b"];
  await grantScope(inside);
  for (const namespace of ["outside", ...inside]) {
    await api.create(resources.etcdClusters, make("scope", { replicas: 2 }, namespace));
  }
  const flags = [`--watch-namespaces=${inside.join(",")}`, "--leader-election-namespace=scoped"];
  await using operator = startOperator(flags, createClock(), scopedToken);
  for (const namespace of inside) {
    await until(`the cluster in ${namespace}`, async () => {
      const cluster = await read(namespace);
      const isStable = condition(cluster, "Progressing") === "False Stable";
      return isStable && cluster.status?.members?.length === 2;
    });
  }
  assert.deepEqual((await read("outside")).status, { observedGeneration: -1 });
  assert.deepEqual(
    operator.log.filter((line) => /forbidden|\b403\b/.test(line)),
    [],
  );
  for (const namespace of ["outside", ...inside]) {
    await api.delete(resources.etcdClusters, namespace, "scope");
  }
});

test("a forbidden namespace leaves the operator healthy, and ready while it serves another", {
  skip,
}, async () => {
  await grantScope(["inside-a"]);
  const [port] = await freePorts(1);
  const probe = (path: string) => fetch(`http://127.0.0.1:${port}/${path}`);
  const flags = ["--leader-elect=false", `--health-probe-bind-address=127.0.0.1:${port}`];
  const clock = createClock();
  {
    await using _operator = startOperator(
      [...flags, "--watch-namespaces=inside-a,deleted"],
      clock,
      scopedToken,
    );
    await until("readiness", async () => (await probe("readyz")).ok);
  }
  let aheadMs = 0;
  const fast = { ...clock, nowMs: () => clock.nowMs() + aheadMs };
  await using _operator = startOperator(
    [...flags, "--watch-namespaces=deleted"],
    fast,
    scopedToken,
  );
  await until("the refusal", async () =>
    /rights are missing/.test(await (await probe("readyz")).text()),
  );
  aheadMs = 3_600_000;
  assert.equal((await probe("healthz")).status, 200);
});
