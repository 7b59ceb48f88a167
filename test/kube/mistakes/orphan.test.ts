// Tests the adoption of objects left by `kubectl delete --cascade=orphan`.

import assert from "node:assert/strict";
import { test } from "node:test";
import {
  api,
  condition,
  edit,
  getCluster,
  make,
  owned,
  podUids,
  settled,
  skip,
  startOperator,
} from "../../../rigs/kube/environment.ts";
import { until } from "../../../rigs/until.ts";
import { isNotFound } from "../../../src/operator/runtime/index.ts";
import { isControlledBy, resources, type Secret } from "../../../src/operator/types/index.ts";
import "../rig/server.ts";

const children = async (name: string): Promise<Secret[]> => {
  const kinds = [resources.services, resources.budgets, resources.statefulSets, resources.secrets];
  return (await Promise.all(kinds.map((kind) => owned<Secret>(kind, name)))).flat();
};

const stateOf = async (name: string) => ({
  pods: await podUids(name),
  objects: (await children(name)).map(({ metadata, spec, data }) => ({
    uid: metadata.uid,
    spec,
    data,
  })),
});

const conflict = (name: string, expected: RegExp) =>
  until("the conflict", async () => {
    const cluster = await getCluster(name);
    assert.equal(condition(cluster, "Stalled"), "True NameConflict");
    assert.match(JSON.stringify(cluster.status), expected);
    return true;
  });

test("Adopt takes back what --cascade=orphan left, with its image and without a restart", {
  skip,
}, async () => {
  const object = make("left", { replicas: 3, tls: { peer: { mode: "Disabled" } } });
  {
    await using _operator = startOperator([
      "--leader-elect=false",
      "--server-image=old:1.0.0",
      "--cluster-domain=corp.example",
    ]);
    await api.create(resources.etcdClusters, object);
    await settled("left", 3);
  }
  const before = await stateOf("left");
  await api.delete(resources.etcdClusters, "default", "left", { propagation: "Orphan" });
  await until("its deletion", () => getCluster("left").then(() => false, isNotFound));
  await using _operator = startOperator([
    "--leader-elect=false",
    "--server-image=new:2.0.0",
    "--pod-ids=Assigned",
    "--cluster-domain=corp.example",
  ]);
  await api.create(resources.etcdClusters, object);
  await conflict("left", /set spec.bootstrap.existingVolumes to Adopt/);

  const {
    metadata: { name, uid },
  } = await api.get(resources.services, "default", "left-peer");
  const own = (ownerReferences: object[]) =>
    api.patch(resources.services, "default", "left-client", { metadata: { ownerReferences } });
  await own([{ apiVersion: "v1", kind: "Service", name, uid }]);
  await edit("left", { bootstrap: { existingVolumes: "Adopt" } });
  await conflict("left", /rename .*Service left-client/);
  await own([]);

  const { status, metadata } = await settled("left", 3);
  assert.deepEqual([status?.image, status?.version], ["old:1.0.0", "1.0.0"]);
  assert.equal(status?.podIds, undefined);
  assert.deepEqual(await stateOf("left"), before);
  for (const child of await children("left")) assert.ok(isControlledBy(child, metadata.uid ?? ""));
  await api.delete(resources.etcdClusters, "default", "left");
});

test("Adopt leaves the user ids to admission, if the orphaned members do", { skip }, async () => {
  const object = make("assigned", {});
  await using _operator = startOperator(["--leader-elect=false", "--pod-ids=Assigned"]);
  await api.create(resources.etcdClusters, object);
  await settled("assigned", 1);
  const before = await stateOf("assigned");
  await api.delete(resources.etcdClusters, "default", "assigned", { propagation: "Orphan" });
  await until("its deletion", () => getCluster("assigned").then(() => false, isNotFound));
  await api.create(resources.etcdClusters, object);
  await edit("assigned", { bootstrap: { existingVolumes: "Adopt" } });
  assert.equal((await settled("assigned", 1)).status?.podIds, "Assigned");
  assert.deepEqual(await stateOf("assigned"), before);
  await api.delete(resources.etcdClusters, "default", "assigned");
});
