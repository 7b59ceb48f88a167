// Tests the replacement of members that lost their volume, with the operator's real permissions.

import assert from "node:assert/strict";
import { test } from "node:test";
import {
  api,
  condition,
  edit,
  getCluster,
  make,
  owned,
  settled,
  skip,
  startOperator,
} from "../../../rigs/kube/environment.ts";
import { until } from "../../../rigs/until.ts";
import { resources, type Volume } from "../../../src/operator/types/index.ts";
import "../rig/server.ts";

test("a member whose volume is deleted is replaced, where a person allows it", {
  skip,
}, async () => {
  await using _operator = startOperator();
  await api.create(
    resources.etcdClusters,
    make("lossy", { replicas: 3, repair: { automatic: false } }),
  );
  await settled("lossy", 3);
  const [volume] = await owned<Volume>(resources.volumes, "lossy");
  const member = volume?.metadata.labels?.["quoin.dev/member"] ?? "";
  await api.delete(resources.volumes, "default", volume?.metadata.name ?? "");
  const told = await until("MemberLost", async () => {
    const cluster = await getCluster("lossy");
    return condition(cluster, "Degraded") === "True MemberLost" && cluster;
  });
  assert.equal(condition(told, "Available"), "True QuorumHealthy");
  assert.ok(told.status?.members?.some((m) => m.name === member));

  await edit("lossy", { repair: { automatic: true, gracePeriod: "1m" } });
  await until("its place to be filled", async () => {
    const { status } = await getCluster("lossy");
    return status?.replacing === undefined && !status?.members?.some((m) => m.name === member);
  });
  const now = await settled("lossy", 3);
  assert.equal(condition(now, "Degraded"), "False AsExpected");
  assert.equal(now.status?.clusterID, told.status?.clusterID);
  await api.delete(resources.etcdClusters, "default", "lossy");
});
