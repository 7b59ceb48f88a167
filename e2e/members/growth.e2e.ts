// The data grows tenfold from the default sizes, and beyond the first quota. No write fails.

import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { after, test } from "node:test";
import { Client } from "../../src/client/index.ts";
import { resources } from "../../src/operator/types/index.ts";
import {
  api,
  condition,
  kubectl,
  on,
  secondsSince,
  TestCluster,
  until,
  useNamespace,
} from "../rig/index.ts";

const storageClassName = "e2e-growing";
const namespace = useNamespace("growth", async () => {
  const storageClass = {
    apiVersion: "storage.k8s.io/v1",
    kind: "StorageClass",
    metadata: { name: storageClassName },
    provisioner: "quoin.dev/local",
    volumeBindingMode: "WaitForFirstConsumer",
    allowVolumeExpansion: true,
  };
  await kubectl(["apply", "--server-side", "-f", "-"], JSON.stringify(storageClass));
});
after(() => kubectl(["delete", "storageclass", storageClassName, "--ignore-not-found"]));

const cluster = new TestCluster(namespace, "tenants");
const putsPerMiB = 16;
/** At 0.75 MiB a second, half of the first quota lasts 136 s. */
const putsPerSecond = 12;
let written = 0;

/** Does a storage driver's part. The volumes are folders, so only their claims have to say so. */
async function expandVolumes(): Promise<void> {
  for (const { metadata, spec, status } of await cluster.volumes()) {
    const capacity = spec?.resources?.requests;
    if (capacity?.["storage"] === status?.capacity?.["storage"]) continue;
    await api.patch({ ...resources.volumes, subresource: "status" }, namespace, metadata.name, {
      status: { capacity },
    });
  }
}

/** Writes at a steady rate, whatever the operator does. The first put that fails ends the test. */
async function growTo(dataMiB: number): Promise<void> {
  using client = new Client({ ...(await cluster.access()), requestTimeoutMs: 30_000 });
  let nextMs = performance.now();
  while (written < dataMiB * putsPerMiB) {
    nextMs += 1000 / putsPerSecond;
    await client.kv.put(`/data/${written++}`, randomBytes(2 ** 20 / putsPerMiB));
    if (written % putsPerMiB === 0) await expandVolumes();
    await until("the time of the next put", () => performance.now() >= nextMs);
  }
}

const granted = (memory: string, members = 3): Promise<unknown> =>
  until(
    `the nodes to grant ${memory}`,
    async () => {
      const containers = (await cluster.pods()).map((pod) => pod.status?.containerStatuses?.[0]);
      return (
        containers.filter((it) => it?.ready && it.resources?.requests?.["memory"] === memory)
          .length === members
      );
    },
    180,
  );

const processes = async (): Promise<unknown[]> =>
  (await cluster.pods()).map((pod) => pod.status?.containerStatuses?.[0]?.containerID);

test(
  "members request 256Mi at first, and get more without a restart",
  on(cluster, async () => {
    await cluster.apply({
      replicas: 3,
      storage: { size: "1Gi", maxSize: "3Gi", storageClassName },
    });
    await cluster.settled(3);
    await granted("256Mi");
    const before = await processes();
    await growTo(22);
    await granted("512Mi");
    await cluster.statusReaches("the request of new pods", (it) => it.memoryRequestMiB === 512);
    await cluster.settled(3);
    assert.deepEqual(await processes(), before);
  }),
);

test(
  "ten times the data needs no change of the spec",
  on(cluster, async (t) => {
    const members = await cluster.memberIds();
    const startMs = performance.now();
    await growTo(220);
    t.diagnostic(`${written} puts, the last nine tenths in ${secondsSince(startMs)}`);
    await until(
      "the quota of the ceiling",
      async () => {
        await expandVolumes();
        return (await cluster.get()).status?.defaultQuotaBytes === Math.ceil((3 * 2 ** 30) / 5);
      },
      180,
    );
    await granted("1Gi");
    const grown = await cluster.settled(3);
    assert.deepEqual(
      [grown.metadata.generation, grown.status?.volumeSize, condition(grown, "Degraded")],
      [1, "3Gi", "False AsExpected"],
    );
    assert.deepEqual(await cluster.memberIds(), members);
    assert.equal((await cluster.etcdctl("alarm", "list")).trim(), "");
    assert.doesNotMatch(await cluster.kubectl("get", "events"), /Evicted|OutOfMemory|NOSPACE/);
    using client = new Client(await cluster.access());
    assert.equal((await client.kv.get("/data/", { prefix: true, countOnly: true })).count, written);
  }),
);

test(
  "a member whose request fits no node starts with the first one",
  on(cluster, async (t) => {
    // With a quorum, each member would wait five minutes for an autoscaler.
    await cluster.patch({ replicas: 1 });
    await cluster.settled(1);
    // Stands for nodes that have filled up since the request was granted.
    await cluster.patch({ paused: true });
    await cluster.isPaused();
    await api.patch({ ...resources.etcdClusters, subresource: "status" }, namespace, cluster.name, {
      status: { memoryRequestMiB: 2 ** 20 },
    });
    const startMs = performance.now();
    await cluster.patch({
      paused: null,
      storage: { maxSize: null },
      etcdOptions: { quotaBackendBytes: 2 ** 40 },
    });
    await granted("256Mi", 1);
    assert.match(
      await cluster.kubectl("get", "events"),
      /request\b.* 1048576Mi.*Insufficient memory/s,
    );
    t.diagnostic(`the member had restarted after ${secondsSince(startMs)}`);
  }),
);
