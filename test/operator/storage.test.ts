// Tests volume growth, the default quota and condition StorageReady.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Registry } from "prom-client";
import { ClusterMetrics } from "../../src/operator/cluster/metrics.ts";
import { quantityBytes, quotaFlag } from "../../src/operator/cluster/objects/index.ts";
import { harm } from "./recovery/losses.ts";
import { reconcile, run } from "./story.ts";
import { World } from "./world.ts";

const mebibyte = 2 ** 20;
const create = (size: string): World => new World("a", { replicas: 3, storage: { size } });
const count = (steps: readonly string[], text: string): number =>
  steps.filter((s) => s.includes(text)).length;

function told(world: World, type: string): string {
  const found = world.cluster.status?.conditions?.find((c) => c.type === type);
  return `${found?.status} ${found?.reason}: ${found?.message}`;
}

test("quantityBytes() reads what users and the API server write", () => {
  assert.deepEqual(["100Mi", "2k", "1G", "12e6", "512"].map(quantityBytes), [
    100 * mebibyte,
    2000,
    1e9,
    12e6,
    512,
  ]);
  assert.equal(quantityBytes("1181116006400m"), quantityBytes("1.1Gi"));
});

test("plan() gives a new cluster a fifth of its volume as quota, at most 2 GiB, unless the spec names one", () => {
  for (const [size, mebibytes] of Object.entries({ "100Mi": 20, "10Gi": 2048, "1Ti": 2048 })) {
    const world = create(size);
    run(world);
    assert.equal(quotaFlag(world.cluster), mebibytes * mebibyte);
    assert.equal(reconcile(world).plan.warning, undefined);
    world.edit({ etcdOptions: { quotaBackendBytes: 7 } });
    assert.equal(quotaFlag(world.cluster), 7);
  }
});

test("plan() raises the quota by a rolling change once every volume has really grown", () => {
  const world = create("1Gi");
  run(world);
  for (const volume of world.volumes.values()) volume.capacity = "1Gi";
  world.edit({ storage: { size: "2Gi" } });
  assert.equal(count(run(world), "grow 2Gi"), 3);
  const restarts = [...world.volumes.values()].map((volume) => {
    volume.capacity = "2Gi";
    return count(run(world), "delete Pod");
  });
  assert.deepEqual(restarts, [0, 0, 3]);
  assert.equal(quotaFlag(world.cluster), 429_496_730);
});

test("plan() leaves an older cluster its quota, and warns until the volumes fit it", () => {
  const world = create("1Gi");
  world.setStatus({ clusterToken: "t", seed: "a-seed" });
  run(world);
  assert.equal(reconcile(world).plan.warning?.reason, "QuotaExceedsVolume");
  assert.match(told(world, "Degraded"), /^False/);
  world.edit({ storage: { size: "10Gi" } });
  assert.equal(count(run(world), "delete Pod"), 0);
  assert.equal(quotaFlag(world.cluster), undefined);
  assert.equal(reconcile(world).plan.warning, undefined);
});

test("plan() grows full volumes without a quorum, unless the cluster is paused", () => {
  const world = create("100Mi");
  run(world);
  world.frozen = true;
  for (const [member, pod] of world.pods) {
    harm(world, member, "ends-with", "1");
    pod.exit = { code: 1, message: "ENOSPC: no space left on device, write", running: false };
  }
  run(world);
  world.nowMs += 60_000;
  run(world);
  assert.match(told(world, "StorageReady"), /^False VolumeFull.*raise spec.storage.size/s);
  assert.match(told(world, "Degraded"), /Incident.*make room .*VolumeFull/s);
  world.edit({ paused: true, storage: { size: "1Gi" } });
  assert.deepEqual(run(world), []);
  world.edit({ paused: false });
  assert.equal(count(run(world), "grow 1Gi"), 3);
});

test("free space is a condition and a metric", async () => {
  const world = create("1Gi");
  run(world);
  assert.match(told(world, "StorageReady"), /^Unknown SpaceNotReported/);
  for (const volume of world.volumes.values()) volume.freeBytes = 103 * mebibyte;
  run(world);
  assert.match(told(world, "StorageReady"), /^True EnoughSpace/);
  const [[member, volume] = ["", {}]] = world.volumes;
  Object.assign(volume, { freeBytes: 1000 });
  world.setStatus({ ...world.cluster.status, members: [] }); // Makes the figures due.
  run(world);
  assert.match(
    told(world, "StorageReady"),
    new RegExp(`^False SpaceLow.* for ${member}\\n.* raise`),
  );
  const registry = new Registry();
  new ClusterMetrics(registry).show(world.cluster, world.cluster.status ?? {});
  assert.match(await registry.metrics(), /^quoin_cluster_volume_free_bytes.* 1000$/m);
});

test("plan() gives a restore that ran out of space a larger volume, and the quota for it", () => {
  const location = { pvc: { claimName: "backups" }, key: "1.db" };
  const world = create("50Mi");
  world.edit({ bootstrap: { restore: { source: { location } } } });
  world.bootstrapSource = { kind: "found", source: { location, uri: "pvc://backups/1.db" } };
  world.restoreResult = "NotEnoughSpace";
  run(world);
  assert.match(told(world, "Degraded"), /raise spec.storage.size/);
  world.restoreResult = 2e9;
  world.edit({ storage: { size: "1Gi" } });
  const steps = run(world);
  assert.deepEqual(
    ["delete PersistentVolumeClaim", "grow", "delete Pod"].map((text) => count(steps, text)),
    [1, 0, 0],
  );
  assert.equal(world.cluster.status?.transition?.phase, "Completed");
  assert.equal(quotaFlag(world.cluster), 214_748_365);
});

test("plan() grows a survivor's volume during a recovery, and never replaces it", () => {
  const world = create("1Gi");
  run(world);
  for (const member of [...world.volumes.keys()].slice(1)) harm(world, member, "volume-gone");
  run(world);
  world.nowMs += 60_000;
  run(world);
  world.edit({ quorumRecovery: { incident: world.cluster.status?.incident?.id ?? "" } });
  for (let i = 0; i < 100 && world.jobs.size === 0; i++) run(world, [], 1);
  assert.equal(world.cluster.status?.transition?.phase, "Restoring");
  world.edit({ storage: { size: "2Gi" } });
  const steps = run(world);
  assert.deepEqual([count(steps, "delete PersistentVolumeClaim"), count(steps, "grow")], [0, 1]);
});

test("plan() lowers the default quota with the size while a new cluster has no volume", () => {
  const world = create("1Ti");
  reconcile(world);
  assert.deepEqual([quotaFlag(world.cluster), world.volumes.size], [2048 * mebibyte, 0]);
  world.edit({ storage: { size: "100Mi" } });
  run(world);
  assert.equal(quotaFlag(world.cluster), 20 * mebibyte);
});

test("plan() keeps the default quota while the volumes do not grow, and warns of a larger one in the spec", () => {
  const world = create("100Mi");
  run(world);
  for (const volume of world.volumes.values()) volume.capacity = "100Mi";
  world.edit({ storage: { size: "10Gi" } });
  assert.equal(count(run(world), "delete Pod"), 0);
  assert.equal(quotaFlag(world.cluster), 20 * mebibyte);
  world.edit({ etcdOptions: { quotaBackendBytes: 2048 * mebibyte } });
  assert.equal(count(run(world), "delete Pod"), 3);
  assert.equal(reconcile(world).plan.warning?.reason, "QuotaExceedsVolume");
});

test("the status shows the quota's use, warns from 80 %, and explains the alarm", () => {
  const world = create("1Gi");
  world.edit({ etcdOptions: { quotaBackendBytes: 100 * mebibyte, quotaCompaction: false } });
  run(world);
  world.dbSizeBytes = 79 * mebibyte;
  run(world);
  assert.match(told(world, "Degraded"), /^False AsExpected/);
  world.dbSizeBytes = 93 * mebibyte;
  run(world);
  assert.equal(world.cluster.status?.quota?.usedPercent, 93);
  assert.match(
    told(world, "Degraded"),
    /^True DatabaseNearQuota.*100.0 MiB.*Automatic compaction is off/s,
  );
  assert.match(told(world, "StorageReady"), /^False DatabaseNearQuota/);
  assert.match(told(world, "Ready"), /^True/);
  world.reported = ["memberID:1 alarm:NOSPACE "];
  world.dbSizeBytes = 99 * mebibyte;
  run(world);
  assert.equal(world.cluster.status?.quota?.usedPercent, 99);
  assert.match(told(world, "Degraded"), /^True Alarm: .*filled the quota/);
  assert.match(told(world, "StorageReady"), /^False Alarm/);
});

test("a restart of the members is no compaction for the quota", () => {
  const world = create("1Gi");
  run(world);
  world.dbSizeBytes = 200 * mebibyte;
  world.compactedRevision = 900;
  run(world);
  assert.match(told(world, "Degraded"), /History is compacted once/);
  world.compactedRevision = undefined;
  run(world);
  world.compactedRevision = 400;
  world.dbSizeBytes = mebibyte;
  run(world);
  assert.deepEqual(world.cluster.status?.quota?.usedPercent, 0);
  assert.equal(world.cluster.status?.quota?.compactedRevision, 900);
});

test("a cluster that imports another store's snapshot does not compact for its quota by default", () => {
  const latched = (key: string): number | undefined => {
    const restore = { source: { location: { pvc: { claimName: "c" }, key } } };
    const world = new World("a", { replicas: 1, storage: { size: "1Gi" }, bootstrap: { restore } });
    reconcile(world);
    return world.cluster.status?.podDefaults;
  };
  assert.equal(latched("migration.db"), 2);
  assert.equal(latched("prefix/shop/db/20261122T100000Z-0123abcd.db.zst"), 3);
});

test("only a new cluster compacts for its quota by default, and the field decides otherwise", () => {
  const compacts = (podDefaults: number, quotaCompaction?: boolean): boolean => {
    const world = new World("a", { replicas: 1, storage: { size: "1Gi" } });
    run(world);
    world.setStatus({ ...world.cluster.status, podDefaults });
    if (quotaCompaction !== undefined) world.edit({ etcdOptions: { quotaCompaction } });
    run(world);
    return JSON.stringify([...world.pods.values()]).includes("ETCD_QUOIN_QUOTA_COMPACTION");
  };
  assert.deepEqual(
    [compacts(3), compacts(3, false), compacts(2), compacts(2, true)],
    [true, false, false, true],
  );
});
