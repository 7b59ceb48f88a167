// Tests spec.storage.maxSize.

import assert from "node:assert/strict";
import { test } from "node:test";
import { playRestore, requestNamed } from "../recovery/restores.ts";
import { changes, formed, told } from "../retire/rig.ts";
import { run } from "../story.ts";
import { World } from "../world.ts";

/** The sizes of the volumes in use and the quota in MiB, once the operator has seen this much data. */
function sizesAt(world: World, dataMiB: number): string {
  world.dbSizeBytes = dataMiB * 2 ** 20;
  run(world, [], 800);
  const sizes = new Set(
    [...world.volumes.values()].filter((it) => !it.detached).map((it) => it.size),
  );
  return `${[...sizes]} ${Math.round((world.cluster.status?.defaultQuotaBytes ?? 0) / 2 ** 20)}`;
}

const storage = { size: "1Gi", maxSize: "5Gi" };

test("volumes and quota double at half of the quota, up to the ceiling", () => {
  assert.equal(sizesAt(formed(), 150), "1Gi 205");
  const world = formed({ storage });
  assert.deepEqual(
    [102, 103, 300, 900].map((it) => sizesAt(world, it)),
    ["1Gi 205", "2Gi 410", "4Gi 819", "5Gi 1024"],
  );
  assert.match(told(world, "Degraded"), /DatabaseNearQuota.*raise spec.storage.maxSize/s);
});

test("the quota waits for the last volume's capacity", () => {
  const world = formed({ storage });
  const slow = [...world.volumes.values()][0]!;
  slow.capacity = "1Gi";
  assert.equal(sizesAt(world, 150), "2Gi 205");
  slow.capacity = "2Gi";
  assert.equal(sizesAt(world, 150), "2Gi 410");
});

test("on large volumes only the quota grows", () => {
  const world = formed({ storage: { size: "50Gi", maxSize: "50Gi" } });
  assert.deepEqual([sizesAt(world, 1000), sizesAt(world, 1100)], ["50Gi 2048", "50Gi 4096"]);
});

test("what has grown stays without the ceiling, and for a restore", () => {
  const world = formed({ storage });
  sizesAt(world, 300);
  world.edit({ storage: { size: "1Gi" } });
  world.dbSizeBytes = 4096;
  assert.deepEqual(run(world), []);
  world.restoreResult = 1100;
  world.request = requestNamed("r1");
  assert.equal(sizesAt(world, 1), "4Gi 819");
  assert.equal(world.cluster.status?.transition?.phase, "Completed");
});

test("a lower ceiling shrinks the volumes once the data fits, and for good", () => {
  const world = formed({ storage });
  sizesAt(world, 300);
  world.edit({ storage: { size: "1Gi", maxSize: "1Gi" } });
  assert.deepEqual(changes(run(world)), []);
  assert.match(told(world, "Degraded"), /^True SizeRefused: .*raise spec.storage.maxSize/s);
  assert.equal(sizesAt(world, 10), "1Gi 205");
  world.edit({ storage });
  assert.deepEqual(run(world), []);
});

test("a new cluster tries larger volumes for a backup that does not fit", () => {
  const bootstrap = { restore: { source: { backupRef: { name: "b" } } } };
  const world = new World("a", { replicas: 3, storage, bootstrap });
  playRestore(world, "backup", ["b"]);
  world.restoreResult = "NotEnoughSpace";
  assert.equal(sizesAt(world, 1), "5Gi 1024");
  assert.match(told(world, "Degraded"), /^True RestoreFailed.*raise spec.storage.maxSize/s);
});

test("removing the ceiling ends a growth that the class refuses", () => {
  const world = formed({ storage });
  for (const volume of world.volumes.values()) volume.capacity = "1Gi";
  const observe = world.observe.bind(world);
  world.observe = () => ({
    ...observe(),
    growthRefusals: new Map([...world.volumes.keys()].map((it) => [`data-${it}`, "no expansion"])),
  });
  assert.equal(sizesAt(world, 110), "1Gi 205");
  assert.match(told(world, "Ready"), /^False/);
  world.edit({ storage: { size: "1Gi" } });
  assert.deepEqual(changes(run(world)), []);
  assert.equal(world.cluster.status?.grownSizeBytes, 2 ** 30);
  world.observe = observe;
  assert.equal(sizesAt(world, 110), "1Gi 205");
  assert.match(told(world, "Ready"), /^True/);
});

test("a ceiling in place of a fixed quota gives no member a quota below its data", () => {
  const etcdOptions = { quotaBackendBytes: 8 * 2 ** 30 };
  const world = formed({ storage: { size: "40Gi" }, etcdOptions });
  sizesAt(world, 3000);
  world.edit({ storage: { size: "40Gi", maxSize: "100Gi" }, etcdOptions: {} });
  for (let i = 0; i < 10; i++) {
    run(world, [], 1);
    assert.doesNotMatch(JSON.stringify([...world.sets]), /quota-backend-bytes=2147483648/);
  }
  assert.equal(sizesAt(world, 3000), "40Gi 8192");
});

test("volumes that are too small for an old cluster's quota grow before they are full", () => {
  const world = formed({ storage });
  const { defaultQuotaBytes: _, ...status } = world.cluster.status ?? {};
  world.setStatus(status);
  assert.equal(sizesAt(world, 300), "4Gi 0");
});

test("a restored seed has a quota above its data before clients reach it", () => {
  const bootstrap = { restore: { source: { backupRef: { name: "b" } } } };
  const world = new World("a", { replicas: 3, storage, bootstrap });
  playRestore(world, "backup", ["b"]);
  world.restoreResult = 2e9;
  world.dbSizeBytes = 300 * 2 ** 20;
  for (let i = 0; i < 100 && !world.cluster.status?.clusterID; i++) run(world, [], 1);
  assert.ok(world.cluster.status?.clusterID);
  assert.match(JSON.stringify([...world.pods]), /quota-backend-bytes=858993460/);
  assert.equal(sizesAt(world, 300), "4Gi 819");
  assert.equal(world.cluster.status?.transition?.phase, "Completed");
});
