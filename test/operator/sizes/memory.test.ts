// Tests memory requests that follow the data.

import assert from "node:assert/strict";
import { test } from "node:test";
import { buildSeedJob, type SeedSource } from "../../../src/operator/cluster/objects/index.ts";
import { refusedPod } from "../../../src/operator/cluster/observe/workloads/events.ts";
import type { EtcdCluster } from "../../../src/operator/types/index.ts";
import { requestNamed } from "../recovery/restores.ts";
import { after, changes, formed, told } from "../retire/rig.ts";
import { defaultImage, run } from "../story.ts";
import type { World } from "../world.ts";

const storage = { size: "10Gi" };

function fill(world: World, dataMiB: number): string[] {
  world.dbSizeBytes = dataMiB * 2 ** 20;
  return run(world);
}

/** What each running member's node has granted. */
const granted = (world: World): string =>
  [...world.pods].map(([name, pod]) => world.runs(name) && pod.memory?.grantedMiB).join();

const templates = (world: World): string =>
  [...world.sets.values()]
    .map((it) => it.template?.containers[0]?.resources?.requests?.["memory"])
    .join();

test("the request rises in place, stays above the measured peaks, and does not fall", () => {
  const world = formed({ storage });
  assert.equal(templates(world), "256Mi,256Mi,256Mi");
  for (const [dataMiB, mib] of [
    [31, 512],
    [310, 1024],
    [500, 2048],
    [1569, 2560],
    [1, 2560],
  ] as const) {
    assert.deepEqual(changes(fill(world, dataMiB)), []);
    assert.equal(granted(world), `${mib},${mib},${mib}`);
    assert.equal(templates(world), `${mib}Mi,${mib}Mi,${mib}Mi`);
  }
});

test("nothing follows the data in an older cluster, or with spec.resources", () => {
  const older = formed({ storage });
  const { memoryRequestMiB: _, ...status } = older.cluster.status ?? {};
  older.setStatus(status);
  assert.deepEqual(fill(older, 500), []);
  assert.deepEqual(fill(formed({ storage, resources: {} }), 500), []);
});

test("a request that is not granted is reported, and no new pod gets it", () => {
  const world = formed({ storage });
  world.nodeMemoryMiB = 512;
  assert.deepEqual(changes(fill(world, 300)), []);
  assert.match(told(world, "Degraded"), /^True MemoryNotGranted: .*1024Mi.*Deferred/s);
  assert.match(told(world, "Ready"), /^True/);
  assert.equal(templates(world), "256Mi,256Mi,256Mi");
  world.nodeMemoryMiB = 1024;
  run(world);
  assert.match(told(world, "Degraded"), /^False/);
  assert.equal(templates(world), "1024Mi,1024Mi,1024Mi");
});

test("without resizing, the members restart once each, in a maintenance window", () => {
  const world = formed({ storage, maintenanceWindows: [{ start: "02:00", end: "03:00" }] });
  world.resize = "unsupported";
  assert.deepEqual(fill(world, 300), []);
  assert.deepEqual(changes(after(world, 7300)), Array(3).fill("delete Pod"));
  assert.equal(granted(world), "1024,1024,1024");
});

test("a member that was resized does not restart for the request that it has", () => {
  const world = formed({ storage, maintenanceWindows: [{ start: "02:00", end: "03:00" }] });
  fill(world, 31);
  world.resize = "unsupported";
  assert.deepEqual(fill(world, 300), []);
  assert.deepEqual(changes(after(world, 7300)), Array(3).fill("delete Pod"));
  assert.equal(granted(world), "1024,1024,1024");
});

test("a raised request that cannot be scheduled is reverted, and reaches no other member", () => {
  const world = formed({ storage });
  world.resize = "unsupported";
  world.nodeMemoryMiB = 512;
  const steps = [...fill(world, 300), ...after(world, 300)];
  assert.equal(templates(world), "256Mi,256Mi,256Mi");
  assert.equal(new Set(steps.filter((it) => it.includes("delete Pod"))).size, 1);
  assert.equal(granted(world), "256,256,256");
  assert.match(told(world, "Degraded"), /^True MemoryNotGranted: .*Insufficient memory/s);
  assert.deepEqual(fill(world, 600), []);
});

test("a ResourceQuota that refuses a pod for its memory lowers the request", () => {
  const world = formed({ storage });
  fill(world, 300);
  world.frozen = true;
  world.pods.delete([...world.pods.keys()][2] ?? "");
  const observe = world.observe.bind(world);
  const refuse = (message: string): string => {
    world.observe = () => ({ ...observe(), podFault: refusedPod(message) });
    after(world, 60);
    return templates(world);
  };
  assert.equal(refuse("exceeded quota: q, requested: pods=1"), "1024Mi,1024Mi,1024Mi");
  const named =
    'create Pod memory-x-0 in StatefulSet memory-x failed error: pods "memory-x-0" is forbidden: no';
  assert.equal(refuse(named), "1024Mi,1024Mi,1024Mi");
  assert.equal(refuse("exceeded quota: q, requested: requests.memory=1Gi"), "1024Mi,1024Mi,256Mi");
});

const newPods: Record<string, (world: World) => void> = {
  "the loss of all pods": (world) => world.pods.clear(),
  "a restore": (world) => {
    world.restoreResult = 1100;
    world.request = requestNamed("r1");
  },
  "a hibernation": (world) => {
    world.edit({ hibernation: { enabled: true } });
    run(world);
    world.edit({ hibernation: { enabled: false } });
  },
};
for (const [event, happen] of Object.entries(newPods)) {
  test(`after ${event}, members start on nodes that have filled up`, () => {
    const world = formed({ storage });
    fill(world, 300);
    world.nodeMemoryMiB = 300;
    happen(world);
    after(world, 300);
    after(world, 300);
    assert.equal(granted(world), "256,256,256");
    assert.match(told(world, "Degraded"), /^True MemoryNotGranted/);
  });
}

test("only a Job that follows growing data requests memory for a full database", () => {
  const world = formed({ storage });
  fill(world, 300);
  const request = (cluster: EtcdCluster, source: SeedSource): string | undefined =>
    buildSeedJob(cluster, { member: "a-x", token: "t", claim: "c", source }, defaultImage).spec
      ?.template.spec?.containers[0]?.resources?.requests?.["memory"];
  const { clusterID: _, ...status } = world.cluster.status ?? {};
  const restore = { kind: "restore", restore: requestNamed("r1").restore } as const;
  assert.equal(request({ ...world.cluster, status }, { kind: "init" }), "256Mi");
  const standby = { ...restore, restore: { ...restore.restore, standby: {} } };
  assert.equal(request({ ...world.cluster, status }, standby), "2560Mi");
  assert.equal(request(world.cluster, restore), "1024Mi");
  assert.equal(request(world.cluster, { kind: "recovery", survivor: "a-y" }), "256Mi");
});

test("a deleted cluster wakes for its final backup on nodes that have filled up", () => {
  const world = formed({ storage });
  fill(world, 300);
  world.edit({ hibernation: { enabled: true } });
  run(world);
  world.nodeMemoryMiB = 300;
  const metadata = { ...world.cluster.metadata, deletionTimestamp: world.now };
  world.cluster = { ...world.cluster, metadata };
  run(world);
  assert.equal(granted(world), "256,256,256");
});
