// Tests the replacement of members that lost their volume, with the operator's real permissions.

import assert from "node:assert/strict";
import { test } from "node:test";
import {
  api,
  condition,
  edit,
  etcd,
  getCluster,
  make,
  owned,
  settled,
  skip,
  startOperator,
} from "../../../rigs/kube/environment.ts";
import { until } from "../../../rigs/until.ts";
import { resource } from "../../../src/operator/runtime/resource.ts";
import { resources, type Volume } from "../../../src/operator/types/index.ts";
import { localVolume } from "../../operator/recovery/local-volumes.ts";
import "../rig/server.ts";

test("a member whose volume is deleted is replaced, if the user allows it", {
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

test("a member whose local volume's Node is gone is replaced, and its claim kept", {
  skip,
}, async () => {
  await using stack = new AsyncDisposableStack();
  stack.use(startOperator());
  await api.create(
    resources.etcdClusters,
    make("local", { replicas: 3, repair: { gracePeriod: "10s" } }),
  );
  stack.defer(async () => void (await api.delete(resources.etcdClusters, "default", "local")));
  await settled("local", 3);
  const [claim] = await owned<Volume>(resources.volumes, "local");
  const { name = "", namespace, uid, labels } = claim?.metadata ?? {};
  const member = labels?.["quoin.dev/member"] ?? "";
  const volumes = resource("v1", "PersistentVolume", "persistentvolumes");
  const matchExpressions = [{ key: "kubernetes.io/hostname", operator: "In", values: ["gone"] }];
  const volume = {
    ...localVolume([{ matchExpressions }], { name, namespace, uid }),
    metadata: { name },
  };
  await api.create(volumes, volume);
  stack.defer(async () => void (await api.delete(volumes, undefined, name)));
  await api.patch(resources.volumes, "default", name, { spec: { volumeName: name } });

  etcd.stranded.add(member);
  await api.delete(resources.pods, "default", `${member}-0`);
  await until(
    "the grace period to begin",
    async () => condition(await getCluster("local"), "Degraded") === "True NodeUnreachable",
  );
  await until("its claim to be kept", async () => {
    const { metadata } = await api.get<Volume>(resources.volumes, "default", name);
    return metadata.labels?.["quoin.dev/lost"] === "NodeGone";
  });
  const { status } = await settled("local", 3);
  assert.ok(!status?.members?.some((m) => m.name === member));
});
