// Tests the default resources and placement of pods.

import assert from "node:assert/strict";
import { test } from "node:test";
import { buildStatefulSet } from "../../../src/operator/cluster/objects/index.ts";
import type { EtcdClusterSpec } from "../../../src/operator/types/index.ts";
import { defaultImage, reconcile } from "../story.ts";
import { World } from "../world.ts";

function podOf(age: "new" | "old" | "version 3", spec: Partial<EtcdClusterSpec>) {
  const world = new World("a", { replicas: 3, storage: { size: "10Gi" }, ...spec });
  const formed = { clusterToken: "t", seed: "a-x", clusterID: "c" };
  if (age === "old") world.setStatus(formed);
  if (age === "version 3") world.setStatus({ ...formed, podDefaults: 3 });
  reconcile(world);
  const order = { member: "a-x", token: "t", initialCluster: "", claim: "c" };
  const pod = buildStatefulSet(world.cluster, order, defaultImage).spec?.template.spec;
  return {
    resources: pod?.containers[0]?.resources,
    spreads: pod?.topologySpreadConstraints !== undefined,
  };
}

test("only new clusters get default resources, and spread beside a node affinity", () => {
  const spec = { pod: { affinity: { nodeAffinity: {} } } };
  assert.deepEqual(podOf("old", spec), { resources: undefined, spreads: false });
  assert.deepEqual(podOf("new", spec), {
    resources: { requests: { cpu: "100m", memory: "256Mi" }, limits: { memory: "5120Mi" } },
    spreads: true,
  });
});

test("the fixed memory of version 3 follows the quota, and the user's choices replace the defaults", () => {
  const { resources } = podOf("version 3", { etcdOptions: { quotaBackendBytes: 2 ** 28 } });
  assert.deepEqual(
    [resources?.requests?.["memory"], resources?.limits?.["memory"]],
    ["768Mi", "1536Mi"],
  );
  const spec = { resources: {}, pod: { affinity: { podAntiAffinity: {} } } };
  assert.deepEqual(podOf("new", spec), { resources: {}, spreads: false });
});
