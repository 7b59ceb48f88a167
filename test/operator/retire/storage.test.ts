// Tests the change to another storage class or a smaller size.

import assert from "node:assert/strict";
import { test } from "node:test";
import { quotaFlag } from "../../../src/operator/cluster/objects/index.ts";
import { harm, votersOf } from "../recovery/losses.ts";
import { requestNamed } from "../recovery/restores.ts";
import { run } from "../story.ts";
import type { World } from "../world.ts";
import { after, changes, formed, makeOlder, told } from "./rig.ts";

const mebibyte = 2 ** 20;
const oneByOne = (count: number): string[] =>
  Array.from({ length: count }, () => ["memberAdd", "memberPromote", "memberRemove"]).flat();

/** The size and class of each voter's volume. */
const storageOf = (world: World): string[] =>
  votersOf(world).map((name) => {
    const { size, storageClass = "" } = world.volumes.get(name) ?? {};
    return `${size} ${storageClass}`.trim();
  });

function change(world: World, size: string, storageClassName?: string): string[] {
  world.edit({ storage: { size, ...(storageClassName && { storageClassName }) } });
  return run(world, [], 800);
}

test("another class replaces the members one at a time, each after its replacement votes", () => {
  for (const replicas of [1, 2, 3, 5]) {
    const world = formed({ replicas });
    const steps = change(world, "1Gi", "fast");
    assert.deepEqual(changes(steps), oneByOne(replicas));
    assert.equal(steps.filter((step) => step.includes("moveLeader")).length, 1);
    assert.deepEqual(storageOf(world), Array(replicas).fill("1Gi fast"));
    assert.deepEqual([world.volumes.size, world.errors], [replicas, []]);
    assert.match(told(world, "Ready"), /^True/);
    assert.deepEqual(change(world, "1Gi"), [], "a spec without a class keeps the volumes");
  }
});

test("whenScaled: Retain keeps the old volumes, which count for no limit", () => {
  const world = formed();
  const retentionPolicy = { whenScaled: "Retain" } as const;
  world.edit({ storage: { size: "1Gi", storageClassName: "fast", retentionPolicy } });
  run(world, [], 800);
  const kept = [...world.volumes.values()].filter((v) => v.detached);
  assert.deepEqual(
    kept.map((v) => v.lost),
    [undefined, undefined, undefined],
  );
});

test("a class that binds nothing takes no member down, and can be taken back or corrected", () => {
  for (const replicas of [1, 3]) {
    const world = formed({ replicas });
    const before = votersOf(world);
    world.missingClasses.add("typo");
    assert.deepEqual(changes(change(world, "1Gi", "typo")), ["memberAdd"]);
    assert.deepEqual(after(world, 86_400), []);
    assert.match(told(world, "Degraded"), /^True MemberStuck/);
    change(world, "1Gi");
    assert.deepEqual([votersOf(world), world.volumes.size], [before, replicas]);
    assert.match(told(world, "Ready"), /^True/);
    change(world, "1Gi", "typo");
    change(world, "1Gi", "fast");
    assert.deepEqual(storageOf(world), Array(replicas).fill("1Gi fast"));
  }
});

test("a smaller size replaces the members, and then lowers the default quota", () => {
  const world = formed();
  const steps = changes(change(world, "500Mi"));
  assert.deepEqual(steps, [...oneByOne(3), ...Array(3).fill("delete Pod")]);
  assert.deepEqual(storageOf(world), Array(3).fill("500Mi"));
  assert.equal(quotaFlag(world.cluster), 100 * mebibyte);
});

test("a size that the data does not fit changes nothing, and a repair keeps the old size", () => {
  const world = formed();
  assert.deepEqual(change(world, "10Mi"), []);
  world.dbSizeBytes = 80 * mebibyte;
  run(world);
  assert.deepEqual(change(world, "500Mi", "fast"), []);
  assert.match(told(world, "Degraded"), /^True SizeRefused: .*spec.storage.size.* 1Gi/s);
  assert.match(told(world, "Stalled"), /^True SizeRefused/);
  harm(world, "leader", "emptied");
  run(world);
  assert.deepEqual(storageOf(world).sort(), ["1Gi", "1Gi", "1Gi fast"]);
  world.dbSizeBytes = 79 * mebibyte;
  run(world, [], 800);
  assert.deepEqual(storageOf(world), Array(3).fill("500Mi fast"));
});

test("a growth that never came about is taken back without a replacement", () => {
  for (const [size, capacity] of [
    ["1Gi", "1Gi"],
    ["1G", "1Gi"],
  ] as const) {
    const world = formed({ storage: { size } });
    for (const volume of world.volumes.values()) volume.capacity = capacity;
    change(world, "2Gi");
    assert.deepEqual(changes(change(world, size)), []);
    assert.match(told(world, "Ready"), /^True/);
  }
});

test("a new operator replaces no volume that differed before, until spec.storage changes", () => {
  const world = formed({ storage: { size: "1Gi", storageClassName: "fast" } });
  makeOlder(world);
  for (const volume of world.volumes.values()) volume.size = volume.sizeAskedByOperator = "8Gi"; // As after an adoption.
  assert.deepEqual(run(world), []);
  world.edit({ repair: { gracePeriod: "5m" } });
  assert.deepEqual(run(world), []);
  assert.match(told(world, "Degraded"), /^False .*spec.storage .*upgrade/);
  assert.match(told(world, "Ready"), /^True/);
  change(world, "1Gi", "faster");
  assert.deepEqual(storageOf(world), Array(3).fill("1Gi faster"));
});

test("a cluster of an older operator follows a change of its class", () => {
  const world = formed();
  makeOlder(world);
  assert.deepEqual(changes(change(world, "1Gi", "fast")), oneByOne(3));
});

test("the change waits for a member that is down, and spreads no template that awaits approval", () => {
  const world = formed({ updateStrategy: { type: "Supervised" } });
  const [, down = ""] = votersOf(world);
  harm(world, down, "node-off", "5");
  assert.deepEqual(change(world, "1Gi", "fast"), []);
  harm(world, down, "node-on");
  world.edit({ etcdOptions: { snapshotCount: 5 } });
  assert.deepEqual(changes(run(world)), ["delete Pod"]);
  assert.match(told(world, "Progressing"), /AwaitingApproval/);
});

test("a hibernation, a restore, scaling and a switch of TLS may come at any step of the change", () => {
  const others: Record<string, (world: World) => void> = {
    hibernation: (world) => {
      world.edit({ hibernation: { enabled: true } });
      run(world, [], 800);
      assert.equal(world.pods.size, 0);
      world.edit({ hibernation: { enabled: false } });
    },
    restore: (world) => {
      world.request = requestNamed("r1");
    },
    fewer: (world) => world.edit({ replicas: 1 }),
    more: (world) => world.edit({ replicas: 5 }),
    tls: (world) => world.edit({ tls: { peer: { mode: "Operator" } } }),
  };
  for (const [name, other] of Object.entries(others)) {
    for (let steps = 1; steps < 30; steps += name === "tls" ? 9 : 1) {
      const world = formed();
      world.edit({ storage: { size: "1Gi", storageClassName: "fast" } });
      run(world, [], steps);
      other(world);
      run(world, [], 1200);
      const where = `${name} after ${steps} steps`;
      assert.deepEqual(
        storageOf(world),
        Array(world.cluster.spec.replicas).fill("1Gi fast"),
        where,
      );
      assert.match(told(world, "Ready"), /^True Serving/, where);
      assert.deepEqual(world.errors, [], where);
    }
  }
});

test("a claim that someone else has enlarged replaces no member, until the spec's size falls", () => {
  const world = formed();
  change(world, "2Gi");
  for (const volume of world.volumes.values()) volume.size = "5Gi"; // By hand, or by an autoscaler.
  assert.deepEqual(run(world), []);
  change(world, "1Gi");
  assert.deepEqual(storageOf(world), Array(3).fill("1Gi"));
});

test("a repair ends although admission enlarges every new claim", () => {
  const world = formed();
  harm(world, "leader", "emptied");
  const steps: string[] = [];
  for (let i = 0; i < 100; i++) {
    run(world, steps, 1);
    const volume = world.volumes.get(world.cluster.status?.joining ?? "");
    if (volume) volume.size = "10Gi";
  }
  assert.deepEqual(changes(steps), ["memberRemove", "memberAdd", "memberPromote"]);
});

test("the status says why a repair waits for a class that binds nothing", () => {
  const world = formed();
  world.missingClasses.add("typo");
  change(world, "1Gi", "typo");
  harm(world, "leader", "emptied");
  run(world);
  assert.match(
    told(world, "Degraded"),
    /^True MemberLost: .*is joining, but .* does not start \(Unschedulable\)/s,
  );
  change(world, "1Gi");
  assert.match(told(world, "Ready"), /^True/);
});
