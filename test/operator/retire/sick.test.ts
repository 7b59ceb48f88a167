// Tests how sick members are reported and replaced.

import assert from "node:assert/strict";
import { test } from "node:test";
import { saveCommand } from "../../../src/operator/backup/objects/jobs.ts";
import { keptVolumesMax } from "../../../src/operator/cluster/plan/facts/loss.ts";
import { sickVolumesMax } from "../../../src/operator/cluster/plan/members/sick.ts";
import { describeCluster } from "../../../src/plugin/status/describe.ts";
import { harm, votersOf } from "../recovery/losses.ts";
import { defaultImage, run } from "../story.ts";
import type { World } from "../world.ts";
import { after, changes, formed, makeOlder, told } from "./rig.ts";

const grace = 600;

/** Makes the voter at this position sick, and returns its name. The leader is at 0. */
function sicken(world: World, cause: string, position = 0): string {
  const member = votersOf(world)[position] ?? "";
  harm(world, member, "sick", cause);
  return member;
}

const keptAs = (world: World, cause: string): number =>
  [...world.volumes.values()].filter((v) => v.lost === cause).length;

test("a sick member shows in the status and in the plugin, and stays if it recovers in time", () => {
  const world = formed();
  const member = sicken(world, "DiskHung");
  const since = world.now;
  assert.deepEqual(after(world, grace - 1), []);
  const shown = () => world.cluster.status?.members?.find(({ name }) => name === member);
  assert.deepEqual([shown()?.sick, shown()?.healthy], [{ cause: "DiskHung", since }, false]);
  assert.match(
    told(world, "Degraded"),
    /^True MemberSick: .*DiskHung since .*2 of 3 members serve/s,
  );
  const view = { cluster: world.cluster, schedules: [], backups: [], restores: [] };
  assert.match(describeCluster(view, world.nowMs), /member-sick\.md.*SICK \(DiskHung\)/s);
  harm(world, member, "well");
  assert.deepEqual(after(world, grace), []);
  assert.equal(shown()?.sick, undefined);
  assert.match(told(world, "Degraded"), /^False AsExpected/);
});

test("a hung member leaves first, and its replacement does not wait for a pod that cannot end", () => {
  const world = formed();
  const member = sicken(world, "DiskHung");
  assert.deepEqual(changes(after(world, grace)), ["memberRemove", "memberAdd", "memberPromote"]);
  assert.equal(world.pods.get(member)?.deleting, true);
  assert.equal(world.volumes.get(member)?.lost, "Sick");
  assert.equal(votersOf(world).length, 3);
  harm(world, member, "node-off", "60"); // A pod that is overdue looks like this.
  run(world);
  assert.match(told(world, "Ready"), /^True/);
});

test("a slow member serves until its replacement votes", () => {
  const world = formed();
  const member = sicken(world, "DiskSlow");
  run(world);
  assert.match(told(world, "Degraded"), /^True MemberSick: .*3 of 3 members serve/s);
  assert.match(told(world, "Ready"), /^True/);
  assert.deepEqual(changes(after(world, grace)), ["memberAdd", "memberPromote", "memberRemove"]);
  assert.equal(world.volumes.get(member)?.lost, "Sick");
  assert.deepEqual(world.errors, []);
});

test("a slow member that recovers before its replacement has started stays", () => {
  const world = formed();
  const before = votersOf(world).sort();
  world.podsMax = 3;
  const member = sicken(world, "DiskSlow");
  assert.deepEqual(changes(after(world, grace)), ["memberAdd"]);
  harm(world, member, "well");
  run(world);
  assert.deepEqual([votersOf(world).sort(), world.volumes.size], [before, 3]);
  assert.match(told(world, "Ready"), /^True/);
});

test("a sick member that falls silent is still replaced", () => {
  const world = formed();
  const member = sicken(world, "DiskHung");
  run(world);
  harm(world, member, "ends-with", "137");
  after(world, grace);
  assert.equal(world.volumes.get(member)?.lost, "Sick");
});

test("the grace period counts by the member's own clock too", () => {
  const world = formed();
  const member = sicken(world, "DiskHung");
  run(world);
  // Either the operator's clock has jumped, or it has missed a recovery.
  world.nowMs += 86_400_000;
  harm(world, member, "sick", "DiskHung");
  assert.deepEqual(run(world), []);
});

test("only new clusters replace a sick member by default, and the spec decides otherwise", () => {
  const replaces = (isNew: boolean, repair: object): boolean => {
    const world = formed({ repair });
    if (!isNew) makeOlder(world);
    sicken(world, "ApplyBehind");
    return after(world, grace).length > 0;
  };
  const specs = [
    {},
    { sickMembers: true },
    { sickMembers: false },
    { sickMembers: true, automatic: false },
  ];
  assert.deepEqual(
    specs.map((repair) => replaces(true, repair)),
    [true, true, false, false],
  );
  assert.deepEqual(
    specs.map((repair) => replaces(false, repair)),
    [false, true, false, false],
  );
});

test("no member is replaced as sick while another is sick or down, or in a cluster of two", () => {
  for (const [cause, other] of [
    ["DiskHung", "sick DiskHung"],
    ["DiskHung", "sick DiskSlow"],
    ["DiskSlow", "sick DiskSlow"],
    ["DiskHung", "node-off 5"],
  ] as const) {
    const world = formed({ replicas: 5 });
    const [how = "", argument] = other.split(" ");
    harm(world, votersOf(world)[4] ?? "", how, argument);
    sicken(world, cause);
    assert.deepEqual(after(world, grace), [], other);
  }
  const world = formed({ replicas: 2 });
  sicken(world, "DiskSlow");
  assert.deepEqual(after(world, grace), []);
  assert.match(told(world, "Degraded"), /not replaced.*three members/);
});

test("replacing stops if the new members are sick too, and a lost member is still replaced", () => {
  for (const cause of ["DiskSlow", "DiskHung"] as const) {
    const world = formed();
    world.newVolumesAre = cause;
    sicken(world, cause);
    for (let round = 0; round < 2 * keptVolumesMax; round++) {
      after(world, grace);
      for (const [name, pod] of world.pods) if (pod.deleting) harm(world, name, "node-off", "60");
    }
    assert.equal(keptAs(world, "Sick"), sickVolumesMax, cause);
    assert.deepEqual(after(world, grace), []);
    if (cause === "DiskHung") {
      assert.equal(votersOf(world).length, 2, "a hung learner gets no vote");
      continue;
    }
    assert.match(told(world, "Degraded"), /\b3 sick .*kubectl get pvc/);
    world.newVolumesAre = undefined;
    for (let lost = 1; lost <= keptVolumesMax; lost++) {
      harm(world, "leader", "emptied");
      run(world);
      assert.equal(keptAs(world, "DataEmptied"), lost);
    }
  }
});

test("a lost member is replaced before a slow one whose replacement is joining", () => {
  const world = formed();
  const slow = sicken(world, "DiskSlow");
  world.podsMax = 3;
  after(world, grace);
  const [lost = ""] = votersOf(world);
  harm(world, lost, "emptied");
  world.podsMax = 9;
  run(world, [], 600);
  assert.deepEqual(
    [lost, slow].map((it) => world.volumes.get(it)?.lost),
    ["DataEmptied", "Sick"],
  );
  assert.equal(votersOf(world).length, 3);
});

test("a sick member is given neither the leadership nor a backup", () => {
  const world = formed({ repair: { sickMembers: false } });
  const slow = sicken(world, "DiskSlow", 1);
  world.edit({ etcdOptions: { snapshotCount: 5 } });
  const steps = run(world);
  world.edit({ leaderChange: { requestedAt: world.now, member: slow } });
  steps.push(...after(world, 60));
  const moves = steps.filter((step) => step.includes("moveLeader"));
  assert.deepEqual(
    moves.map((step) => step.endsWith(slow)),
    [false],
  );
  assert.equal(world.cluster.status?.leaderChange?.phase, "Failed");
  const options = { clusterRef: { name: "a" }, destination: { pvc: { claimName: "backups" } } };
  const [endpoints = ""] = saveCommand({ cluster: world.cluster, options, defaultImage }, []).flags;
  assert.deepEqual([endpoints.split(",").length, endpoints.includes(`${slow}-0`)], [2, false]);
});

/** Makes the leader slow, and stops when its successor has just been promoted. */
function promoted(): { world: World; slow: string; successor: string } {
  const world = formed();
  const slow = sicken(world, "DiskSlow");
  run(world);
  world.nowMs += grace * 1000;
  for (let i = 0; i < 50 && votersOf(world).length < 4; i++) run(world, [], 1);
  return { world, slow, successor: world.cluster.status?.joining ?? "" };
}

test("a slow member leaves once its replacement votes, whatever the two report at that moment", () => {
  const moments: Record<string, (world: World, slow: string, successor: string) => void> = {
    "the kubelet has not probed the successor yet": (world, _, it) => world.behind.set(it, 1),
    "the successor applies its last entries": (world, _, it) =>
      harm(world, it, "sick", "ApplyBehind"),
    // It now needs the answers of three healthier voters, and has only two.
    "the slow member cannot prove its sickness": (world, slow) => harm(world, slow, "well"),
  };
  for (const [name, moment] of Object.entries(moments)) {
    const { world, slow, successor } = promoted();
    moment(world, slow, successor);
    run(world, [], 40);
    world.behind.clear();
    harm(world, successor, "well");
    run(world);
    assert.ok(votersOf(world).includes(successor), name);
    assert.equal(world.volumes.get(slow)?.lost, "Sick", name);
  }
});

test("a replacement that hangs after its promotion leaves again, and counts for the limit", () => {
  const { world, slow, successor } = promoted();
  harm(world, successor, "sick", "DiskHung");
  after(world, grace);
  assert.equal(world.volumes.get(successor)?.lost, "Sick");
  harm(world, successor, "node-off", "60");
  run(world);
  assert.deepEqual([world.volumes.get(slow)?.lost, votersOf(world).length], ["Sick", 3]);
});

test("a brief fault of another member does not discard the replacement's copy", () => {
  const world = formed();
  sicken(world, "DiskSlow");
  world.learnerCopy = { step: "Receiving", doneBytes: 1, totalBytes: 9, seconds: 1 };
  after(world, grace);
  sicken(world, "DiskHung");
  assert.deepEqual(run(world), []);
});

test("a slow member whose replacement finds no node does not hold up a hibernation", () => {
  const world = formed();
  world.podsMax = 3;
  sicken(world, "DiskSlow");
  after(world, grace);
  world.edit({ hibernation: { enabled: true } });
  run(world);
  assert.equal(world.cluster.status?.hibernation?.phase, "Hibernated");
});

test("the status does not promise a replacement that waits for a missing member", () => {
  const world = formed();
  world.learnerCopy = { step: "Receiving", doneBytes: 1, totalBytes: 9, seconds: 1 };
  world.edit({ replicas: 5 });
  run(world);
  sicken(world, "DiskHung");
  assert.deepEqual(after(world, grace), []);
  assert.match(told(world, "Degraded"), /not replaced.*missing member/);
});
