// Tests sizes that follow the data.

import assert from "node:assert/strict";
import { test } from "node:test";
import {
  api,
  condition,
  edit,
  etcd,
  getCluster,
  make,
  noElection,
  owned,
  passOver,
  podUids,
  settled,
  skip,
  startOperator,
  withoutRight,
} from "../../../rigs/kube/environment.ts";
import { until } from "../../../rigs/until.ts";
import { readClusterRecord } from "../../../src/operator/cluster/objects/index.ts";
import { resources, type Volume } from "../../../src/operator/types/index.ts";
import "../rig/server.ts";
import { fill, requests } from "../rig/sizes.ts";

const degraded = (name: string, wanted: string): Promise<unknown> =>
  until(
    `Degraded to be ${wanted}`,
    async () => condition(await getCluster(name), "Degraded") === wanted,
  );

test("a request rises in place, gives way on a full node, and rises by a restart without the right", {
  skip,
}, async (t) => {
  const name = "resized";
  const emptyNodes = (): void => {
    etcd.nodeMemoryBytes = Number.POSITIVE_INFINITY;
  };
  t.after(emptyNodes);
  await using _operator = startOperator([noElection]);
  await api.create(resources.etcdClusters, make(name, { storage: { size: "10Gi" } }));
  const { status } = await settled(name, 1);
  await requests(name, "256Mi");
  const first = await podUids(name);
  await fill(name, 50);
  await requests(name, "512Mi");
  await passOver(name);
  etcd.nodeMemoryBytes = 300 * 2 ** 20;
  await fill(name, 300);
  await degraded(name, "True MemoryNotGranted");
  assert.deepEqual(await podUids(name), first);

  await api.delete(resources.pods, "default", status?.members?.[0]?.pod ?? "");
  await requests(name, "256Mi");
  emptyNodes();
  await requests(name, "1Gi");
  await degraded(name, "False AsExpected");

  const second = await podUids(name);
  await using _right = await withoutRight("pods/resize", "patch");
  await passOver(name);
  await fill(name, 500);
  await requests(name, "2Gi");
  assert.notDeepEqual(await podUids(name), second);
  await api.delete(resources.etcdClusters, "default", name);
});

test("a cluster that adopts grown volumes keeps their sizes, and a class that cannot expand is reported", {
  skip,
}, async () => {
  const name = "ceiling";
  const spec = {
    storage: { size: "1Gi", maxSize: "4Gi" },
    bootstrap: { existingVolumes: "Adopt" },
  };
  await using _operator = startOperator([noElection]);
  await api.create(resources.etcdClusters, make(name, spec));
  await settled(name, 1);
  const [claim] = await owned<Volume>(resources.volumes, name);
  const bound = { status: { phase: "Bound", capacity: { storage: "1Gi" } } };
  await api.patch(
    { ...resources.volumes, subresource: "status" },
    "default",
    claim?.metadata.name ?? "",
    bound,
  );
  await fill(name, 110);
  await degraded(name, "True StepFailed");
  assert.match(
    JSON.stringify((await getCluster(name)).status),
    /cannot grow to 2Gi.*maxSize back to 1Gi/s,
  );
  await until("the volume's record", async () =>
    (await owned<Volume>(resources.volumes, name))
      .map(readClusterRecord)
      .every((it) => it.grownSizeBytes && it.memoryRequestMiB === 512),
  );
  await fill(name, 1);
  await api.delete(resources.etcdClusters, "default", name);
  await until("the member to stop", async () => (await podUids(name)).length === 0);
  await api.create(resources.etcdClusters, make(name, spec));
  const { status } = await settled(name, 1);
  assert.deepEqual([status?.grownSizeBytes, status?.memoryRequestMiB], [2 ** 31, 512]);

  await edit(name, { storage: { maxSize: "1Gi" } });
  await degraded(name, "False AsExpected");
  await assert.rejects(edit(name, { storage: { maxSize: "1G" } }), /at least storage.size/);
  await assert.rejects(edit(name, { etcdOptions: { quotaBackendBytes: 1 } }), /fixed quota/);
  await api.delete(resources.etcdClusters, "default", name);
});
