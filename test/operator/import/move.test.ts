// Tests the phases of an import, and its abort.

import assert from "node:assert/strict";
import { test } from "node:test";
import { conflictMessage } from "../../../src/operator/restore/plan/pre-flight.ts";
import { conditionOf, render } from "../../../src/operator/types/index.ts";
import { reconcile, run } from "../story.ts";
import { MixedWorld, oldSelector } from "./mixed-world.ts";
import {
  attached,
  consenting,
  degraded,
  drive,
  isHeld,
  isReady,
  names,
  newVoters,
  phase,
  tick,
} from "./moves.ts";

/** Lets the operator wait for longer than any restart takes. */
function linger(w: MixedWorld): void {
  for (let i = 0; i < 80; i++) {
    tick(w);
    w.nowMs += 2_000;
  }
}

test("three members are replaced from the highest ordinal, after the user's consent", () => {
  const w = new MixedWorld(3);
  linger(w);
  assert.equal(conditionOf(w.cluster, "Progressing")?.reason, "AwaitingTakeOver");
  assert.equal(conditionOf(w.cluster, "Degraded")?.status, "False");
  assert.deepEqual([w.peers.length, newVoters(w), w.cluster.status?.tls], [4, [], undefined]);
  const { comparedRevision, backup } = w.cluster.status?.import ?? {};
  assert.deepEqual([comparedRevision, backup], [7, "a-import-cr-1"]);
  w.ask({ takeOver: true });
  const steps = drive(w, isReady)
    .filter((line) => /^(memberPromote|memberRemove|moveLeader|stop|point)/.test(line))
    .map((line) => line.replace(/a-m\d+/, "new"));
  assert.deepEqual(steps, [
    ...["memberPromote new", "memberPromote new", "point Service etcd at the new members"],
    ...["moveLeader etcd-2 -> etcd-0", "stop etcd-2", "memberRemove etcd-2"],
    ...["memberPromote new", "stop etcd-1", "memberRemove etcd-1"],
    ...["moveLeader etcd-0 -> new", "memberRemove etcd-0"],
  ]);
  assert.deepEqual([w.formed, w.cluster.status?.import?.action], [0, undefined]);
});

test("a take-over that waits for something else reads no keys", () => {
  const w = consenting(3);
  drive(w, () => phase(w) === "TakingOver");
  w.unhashed = true;
  w.crashed.add("etcd-1");
  w.tick();
  linger(w);
  assert.equal(reconcile(w).plan.needsHashes, undefined);
  w.crashed.clear();
  linger(w);
  const { needsHashes, message } = reconcile(w).plan;
  assert.deepEqual([needsHashes, newVoters(w)], [true, []]);
  assert.match(render(message), /a member: timed out/);
});

test("the first comparison names an old member that is down", () => {
  const w = consenting(3);
  w.unhashed = true;
  linger(w);
  w.crashed.add("etcd-0");
  w.tick();
  linger(w);
  assert.equal(phase(w), "Following");
  assert.match(degraded(w), /etcd-0 to become healthy/);
});

test("no keys are read while a third member starts, and they are compared afterwards", () => {
  const w = consenting(1, 3);
  drive(w, () => w.sets.size === 2);
  w.unhashed = true;
  const { needsHashes, message } = reconcile(w).plan;
  assert.equal(needsHashes, undefined, render(message));
  linger(w);
  assert.deepEqual([reconcile(w).plan.needsHashes, newVoters(w)], [true, []]);
});

test("a deletion that finds no old member is held", () => {
  const w = consenting(3);
  drive(w, () => !names(w).includes("etcd-0"));
  w.delete();
  linger(w);
  assert.match(degraded(w), /have the only data/);
  assert.deepEqual([isHeld(w), w.peers.length, attached(w), w.replicas], [true, 3, 3, 1]);
});

test("an abort waits under the alarm CORRUPT, and keeps the voters' volumes", () => {
  const w = consenting(3);
  drive(w, () => !names(w).includes("etcd-1"));
  w.corrupt = true;
  w.delete();
  linger(w);
  assert.equal(newVoters(w).length, 3);
  w.corrupt = false;
  drive(w, () => !isHeld(w), 1);
  assert.deepEqual([w.volumes.size, attached(w)], [3, 0]);
});

test("a single old member gets a second voter only once a third member has started", () => {
  const w = consenting(1, 3);
  w.podsMax = 1;
  linger(w);
  assert.deepEqual([phase(w), newVoters(w)], ["TakingOver", []]);
});

test("a held take-over replaces a lost voter, and rolls out a larger quota", () => {
  const w = consenting(3);
  drive(w, () => !names(w).includes("etcd-2"));
  w.ask({ takeOver: false });
  for (const map of [w.volumes, w.pods]) map.delete(newVoters(w)[0]?.name ?? "");
  w.edit({ etcdOptions: { quotaBackendBytes: 3e8 } });
  linger(w);
  assert.deepEqual(
    [newVoters(w).length, w.peers.length, w.cluster.status?.replacing],
    [2, 4, undefined],
  );
  for (const pod of w.pods.values()) assert.match(JSON.stringify(pod), /backend-bytes=300000000/);
});

test("a cluster that has lost its status keeps its finalizer", () => {
  const w = consenting(3);
  drive(w, () => !names(w).includes("etcd-2"));
  const { import: _, ...rest } = w.cluster.status ?? {};
  w.setStatus(rest);
  linger(w);
  assert.deepEqual([isHeld(w), newVoters(w).length], [true, 2]);
});

test("an abort restores a selector that the user changed unasked", () => {
  const w = new MixedWorld(3);
  run(w);
  w.selector = { "quoin.dev/serves": "a" };
  w.delete();
  drive(w, () => !isHeld(w));
  assert.deepEqual(w.selector, oldSelector);
});

test("a StatefulSet that was scaled to 0 by mistake is named as the cause", () => {
  for (const voters of [2, 3]) {
    const w = consenting(3);
    drive(w, () => newVoters(w).length === voters);
    const { replicas } = w;
    w.replicas = 0;
    w.tick();
    run(w);
    assert.match(degraded(w), new RegExp(`--current-replicas=0 --replicas=${replicas}$`));
  }
});

const holds: [string, (w: MixedWorld) => unknown, RegExp][] = [
  ["different data", (w) => Object.assign(w, { differs: true }), /have different data/],
  ["a failed backup", (w) => Object.assign(w, { backupPhase: "Failed" }), /delete EtcdBackup/],
  ["a route in one direction", (w) => Object.assign(w, { dials: false }), /resolve and reach/],
  ["data that grew", (w) => Object.assign(w.oldStatus, { dbUsedBytes: 2e8 }), /quotaBackendBytes/],
  ["a stopped old member", (w) => w.crashed.add("etcd-1"), /etcd-1 to become healthy\n.* start/],
];
for (const [what, harm, advice] of holds) {
  test(`no new member votes after ${what}`, () => {
    const w = consenting(3);
    drive(w, () => phase(w) === "Following");
    harm(w);
    linger(w);
    assert.deepEqual(newVoters(w), []);
    assert.match(degraded(w), advice);
  });
}

test("the last old member stays if the new ones have other data", () => {
  const w = consenting(3);
  drive(w, () => !names(w).includes("etcd-1"));
  w.differs = true;
  linger(w);
  assert.deepEqual(w.cluster.status?.import?.oldMembers, ["etcd-0"]);
});

test("an action is withdrawn when a member fails or the consent is taken back", () => {
  for (const harm of [
    (w: MixedWorld) => w.crashed.add("etcd-1"),
    (w: MixedWorld) => w.ask({ takeOver: false }),
  ]) {
    const w = consenting(3);
    drive(w, () => w.selector !== oldSelector);
    run(w);
    assert.equal(
      w.cluster.status?.import?.action?.command,
      "kubectl -n ns scale statefulset etcd --current-replicas=3 --replicas=2",
    );
    harm(w);
    run(w);
    assert.equal(w.cluster.status?.import?.action, undefined);
  }
});

test("hibernation, restores and recovery are off until the last old member has left", () => {
  const w = consenting(3);
  w.edit({ hibernation: { enabled: true } });
  drive(w, () => newVoters(w).length === 1);
  assert.match(
    render(conflictMessage({} as Parameters<typeof conflictMessage>[0], w.cluster) ?? ""),
    /wait until the import/,
  );
  w.crashed.add("etcd-0").add("etcd-1");
  linger(w);
  assert.match(degraded(w), /waiting for a quorum/);
  assert.equal(conditionOf(w.cluster, "Available")?.status, "False");
  assert.deepEqual(
    [w.cluster.status?.incident, w.cluster.status?.hibernation],
    [undefined, undefined],
  );
  w.crashed.clear();
  drive(w, () => w.cluster.status?.hibernation !== undefined);
  assert.equal(phase(w), "Completed");
});

test("an abort can continue without an old member that does not return", () => {
  const w = consenting(3);
  drive(w, () => !names(w).includes("etcd-2"));
  w.crashed.add("etcd-2");
  w.delete();
  linger(w);
  assert.match(
    degraded(w),
    /old member 3 of 3 .*#an-old-member-does-not-come-back.* remove its URL/s,
  );
  assert.doesNotMatch(degraded(w), /member add/);
  w.ask({ endpoints: w.cluster.spec.bootstrap?.import?.endpoints.slice(0, 2) });
  drive(w, () => !isHeld(w));
  assert.deepEqual(names(w), ["etcd-0", "etcd-1"]);
});

test("without a quorum, only the end of the namespace releases a deleted cluster", () => {
  const w = new MixedWorld(3);
  run(w);
  w.crashed.add("etcd-0").add("etcd-1");
  w.delete();
  linger(w);
  assert.match(degraded(w), /remove the finalizer quoin.dev\/import/);
  w.isNamespaceEnding = true;
  tick(w);
  assert.equal(isHeld(w), false);
});
