// Tests hibernation, requested restarts and leader changes, and changes that are held back.

import assert from "node:assert/strict";
import { test } from "node:test";
import { buildCronJob } from "../../src/operator/backup/objects/cron-job.ts";
import { isOpen } from "../../src/operator/cluster/plan/facts/maintenance-windows.ts";
import {
  conditionOf,
  type EtcdClusterSpec,
  type HibernationStatus,
  type MaintenanceWindow,
} from "../../src/operator/types/index.ts";
import * as records from "./backup/records.ts";
import { harm } from "./recovery/losses.ts";
import { planBackup, planSchedule } from "./status/checked-plans.ts";
import { digestOf, now, reconcile, run } from "./story.ts";
import { World } from "./world.ts";

function running(spec: Partial<EtcdClusterSpec> = {}): World {
  const world = new World("a", { replicas: 3, storage: { size: "1Gi" }, ...spec });
  run(world);
  return world;
}

/** The steps that follow an edit. */
function after(world: World, change: Partial<EtcdClusterSpec>): string[] {
  world.edit(change);
  return run(world).map((line) => line.trim());
}

const restarted = (steps: readonly string[]): string[] =>
  steps.flatMap((step) => /^delete Pod (.*)-0$/.exec(step)?.[1] ?? []);

/** Such as "Ready Serving". */
function state({ cluster }: World): string {
  const type = (["Ready", "Reconciling", "Stalled"] as const).find(
    (it) => conditionOf(cluster, it)?.status === "True",
  );
  return `${type} ${conditionOf(cluster, "Ready")?.reason}`;
}

const leader = (world: World): string => world.cluster.status?.leader ?? "";
const followers = (world: World): string[] =>
  [...world.sets.keys()].filter((name) => name !== leader(world)).sort();
const templates = (world: World): number =>
  new Set([...world.pods.values()].map((pod) => pod.digest)).size;

const on = { hibernation: { enabled: true } };
const off = { hibernation: { enabled: false } };
const newOption = { etcdOptions: { snapshotCount: 5000 } };

for (const replicas of [1, 2, 3, 5]) {
  test(`${replicas} members hibernate for a month and wake, and nothing is ever Degraded`, () => {
    const world = running({ replicas });
    const members = [...world.sets.keys()].sort();
    const settle = (): void => {
      for (let i = 0; i < 40; i++) {
        const { plan } = reconcile(world);
        assert.equal(plan.problem, undefined);
        assert.equal(world.cluster.status?.incident, undefined);
        if (plan.step === undefined) world.tick();
        world.nowMs += 1_000;
      }
    };
    world.edit(on);
    settle();
    world.nowMs += 30 * 86_400_000;
    settle();
    assert.equal(state(world), "Ready Hibernated");
    assert.equal(conditionOf(world.cluster, "Available")?.status, "False");
    assert.deepEqual([world.pods.size, world.volumes.size], [0, replicas]);
    assert.equal(world.budget?.spec?.minAvailable, 0);
    world.edit(off);
    settle();
    assert.equal(state(world), "Ready Serving");
    assert.deepEqual([...world.pods.keys()].sort(), members);
    assert.equal(world.cluster.status?.hibernation, undefined);
    assert.equal(world.formed, 1);
  });
}

test("a change of mind after any reconcile ends in the state that was asked for last", () => {
  for (let reconciles = 1; reconciles < 12; reconciles++) {
    const world = running();
    world.edit(on);
    run(world, [], reconciles);
    after(world, off);
    assert.equal(state(world), "Ready Serving");
    after(world, on);
    world.edit(off);
    run(world, [], reconciles);
    after(world, on);
    assert.equal(state(world), "Ready Hibernated");
    assert.equal(world.pods.size, 0);
  }
});

test("a cluster that is created hibernated gets all its members first", () => {
  const world = running(on);
  assert.equal(state(world), "Ready Hibernated");
  assert.equal(world.peers.filter((peer) => !peer.learner).length, 3);
});

test("a volume that is lost during a hibernation is replaced only after it", () => {
  const world = running();
  const [lost = ""] = followers(world);
  after(world, on);
  world.volumes.delete(lost);
  assert.deepEqual(run(world), []);
  assert.ok(after(world, off).includes(`memberRemove ${lost}`));
  assert.equal(state(world), "Ready Serving");
});

for (const replicas of [1, 3]) {
  test(`${replicas} members on deleted volumes are replaced before they hibernate`, () => {
    const world = running({ replicas, repair: { automatic: false } });
    const doomed = [...world.volumes.keys()];
    for (const member of doomed) harm(world, member, "volume-deleted");
    after(world, on);
    assert.equal(state(world), "Stalled HibernationBlocked");
    assert.equal(world.pods.size, replicas);
    after(world, { repair: { automatic: true } });
    run(world, [], 400);
    assert.equal(state(world), "Ready Hibernated");
    assert.equal(world.volumes.size, replicas);
    assert.ok(doomed.every((member) => !world.volumes.has(member)));
    after(world, off);
    assert.equal(state(world), "Ready Serving");
  });
}

test("a cluster that does not wake opens an incident after five minutes", () => {
  const world = running();
  after(world, on);
  world.nowMs += 86_400_000;
  world.frozen = true;
  after(world, off);
  world.nowMs += 299_000;
  run(world);
  assert.equal(state(world), "Reconciling NoProgress");
  world.nowMs += 1_000;
  run(world);
  assert.notEqual(world.cluster.status?.incident, undefined);
});

test("members stop only after the last backup has succeeded with a quorum", () => {
  const world = running();
  const observe = world.observe.bind(world);
  const told = (lastBackup: object): string => {
    world.observe = () => ({ ...observe(), lastBackup });
    run(world);
    return `${state(world)} ${world.pods.size}`;
  };
  after(world, { hibernation: { enabled: true, backup: { scheduleRef: { name: "nightly" } } } });
  const blocked = "Stalled HibernationBlocked 3";
  const ended = (status: object): string => told({ clusterOfSchedule: "a", status });
  assert.equal(told({}), blocked);
  assert.equal(told({ clusterOfSchedule: "b" }), blocked);
  assert.equal(told({ clusterOfSchedule: "a" }), "Reconciling Hibernating 3");
  assert.equal(ended({ phase: "Failed", message: "no such bucket" }), blocked);
  assert.match(conditionOf(world.cluster, "Degraded")?.message ?? "", /no such bucket/);
  assert.equal(ended({ phase: "Succeeded", possiblyStale: true }), blocked);
  assert.equal(ended({ phase: "Succeeded" }), "Ready Hibernated 0");
});

test("a blocked hibernation goes on when the backup is no longer asked for", () => {
  const world = running();
  after(world, { hibernation: { enabled: true, backup: { scheduleRef: { name: "none" } } } });
  after(world, on);
  assert.equal(state(world), "Ready Hibernated");
  assert.equal(world.cluster.status?.hibernation?.backup, undefined);
});

const clusterIn = (phase: HibernationStatus["phase"]) =>
  records.cluster({ hibernation: { phase, since: now, backup: "last", schedule: "nightly" } });

test("a schedule takes the last backup, and pauses during the hibernation", () => {
  const schedule = records.schedule({ rpoSeconds: 3600 }, { cronJob: "nightly-backup" });
  const backups = [records.done("old", 5, "verified")];
  const cronJobOf = (cluster = records.cluster()) => buildCronJob(schedule, cluster, "quoin:dev");
  const plan = (change: object) =>
    planSchedule(records.observedSchedule({ schedule, backups, cronJob: cronJobOf(), ...change }));
  const creates = (name: string) => ({ kind: "create", object: { metadata: { name } } });
  assert.partialDeepStrictEqual(plan({ cluster: clusterIn("BackingUp") }).step, creates("last"));
  const cluster = clusterIn("Hibernated");
  assert.partialDeepStrictEqual(plan({ cluster }).step, { kind: "suspend", suspend: true });
  const cronJob = cronJobOf(cluster);
  const resting = plan({ cluster, cronJob });
  assert.equal(resting.step, undefined);
  assert.partialDeepStrictEqual(resting.status.conditions?.[0], { status: "True" });
  assert.equal(plan({ cluster: clusterIn("Waking"), cronJob }).step, undefined);
  const resumes = { kind: "apply", object: { spec: { suspend: false } } };
  assert.partialDeepStrictEqual(plan({ cronJob }).step, resumes);
});

test("a backup of a hibernated cluster gets no Job", () => {
  const seen = { backup: records.backup(), defaultImage: "quoin:dev", nowMs: records.nowMs };
  const { step, status } = planBackup({ ...seen, cluster: clusterIn("Hibernated") });
  assert.deepEqual([step, status.reason], [undefined, "ClusterHibernated"]);
});

test("spec.restart restarts each member once, the leader last, or only the named one", () => {
  const world = running();
  const order = [...followers(world), leader(world)];
  assert.deepEqual(restarted(after(world, { restart: { requestedAt: now } })), order);
  assert.equal(world.cluster.status?.restart?.phase, "Completed");
  assert.deepEqual(after(world, { paused: false }), []);
  const member = leader(world);
  const steps = after(world, { restart: { requestedAt: now, member } });
  assert.deepEqual(restarted(steps), [member]);
  assert.ok(steps.some((step) => step.startsWith(`moveLeader ${member}`)));
  assert.equal(state(world), "Ready Serving");
});

test("removing spec.restart stops the restart", () => {
  const world = running();
  world.edit({ restart: { requestedAt: now } });
  assert.equal(run(world, [], 2).length, 2);
  assert.deepEqual(restarted(after(world, { restart: null as never })), []);
  assert.equal(state(world), "Ready Serving");
});

test("requests do nothing if they name no member, or come with a new cluster", () => {
  const request = { requestedAt: now, member: "b-x" };
  const world = running({ restart: { requestedAt: now }, leaderChange: request });
  assert.match(world.cluster.status?.restart?.message ?? "", /nothing was done/);
  const later = { ...request, requestedAt: "2027-01-01T00:00:00Z" };
  assert.equal(after(world, { restart: later, leaderChange: later }).length, 2);
  for (const taken of [world.cluster.status?.restart, world.cluster.status?.leaderChange]) {
    assert.equal(taken?.phase, "Failed");
    assert.match(taken.message, /no member b-x\b.* a-/);
  }
});

test("spec.leaderChange moves the leadership once", () => {
  const world = running();
  const first = world.leader;
  const [, member = ""] = followers(world);
  after(world, { leaderChange: { requestedAt: now, member } });
  assert.equal(leader(world), member);
  world.leader = first;
  assert.deepEqual(run(world), []);
  after(world, { leaderChange: { requestedAt: now } });
  assert.notEqual(world.leader, first);
});

test("spec.leaderChange waits a minute for a member that is down, and no longer", () => {
  for (const [seconds, phase] of [
    [59, "Completed"],
    [60, "Failed"],
  ] as const) {
    const world = running();
    const [member = ""] = followers(world);
    world.frozen = true;
    world.pods.delete(member);
    after(world, { leaderChange: { requestedAt: now, member } });
    world.nowMs += seconds * 1000;
    world.frozen = false;
    run(world);
    assert.equal(world.cluster.status?.leaderChange?.phase, phase);
    assert.equal(leader(world) === member, phase === "Completed");
  }
});

const supervised = { updateStrategy: { type: "Supervised" } } as const;

test("a supervised change reaches one follower, and the others after its own approval", () => {
  const world = running(supervised);
  const [first] = followers(world);
  assert.deepEqual(restarted(after(world, newOption)), [first]);
  assert.equal(state(world), "Stalled AwaitingApproval");
  const approved = world.cluster.status?.awaitingApproval ?? "";
  const steps = after(world, { updateStrategy: { type: "Supervised", approved } });
  assert.equal(restarted(steps).length, 2);
  assert.equal(state(world), "Ready Serving");
  assert.equal(world.cluster.status?.awaitingApproval, undefined);
  assert.equal(restarted(after(world, { version: "1.1.0" })).length, 1);
  assert.equal(state(world), "Stalled AwaitingApproval");
});

test("a supervised change is taken back without approval, also if it broke its member", () => {
  for (const isBad of [false, true]) {
    const world = running(supervised);
    if (isBad) world.badDigests.add(digestOf(world, JSON.stringify(newOption)));
    const first = restarted(after(world, newOption));
    assert.equal(first.length, 1);
    assert.deepEqual(restarted(after(world, { etcdOptions: {} })), first);
    assert.equal(state(world), "Ready Serving");
  }
});

/** The model starts on a Thursday at 00:00 UTC. */
const thursday = { maintenanceWindows: [{ days: ["Thu"], start: "02:00", end: "03:00" }] } as const;

test("a change proceeds only during a window, and finishes the member that it has begun", () => {
  const world = running(thursday);
  assert.deepEqual(after(world, newOption), []);
  assert.equal(state(world), "Reconciling AwaitingWindow");
  world.nowMs += 2 * 3_600_000;
  assert.match(run(world, [], 1).join(), /apply StatefulSet/);
  world.nowMs += 3_600_000;
  assert.equal(run(world).length, 1);
  assert.deepEqual([state(world), templates(world)], ["Reconciling AwaitingWindow", 2]);
  world.nowMs += 7 * 86_400_000 - 1_000;
  run(world);
  assert.deepEqual([state(world), templates(world)], ["Ready Serving", 1]);
});

test("a held change spreads neither by a restart nor by a new pod, and lets the cluster shrink", () => {
  const world = running({ ...thursday, replicas: 5 });
  after(world, newOption);
  assert.equal(restarted(after(world, { restart: { requestedAt: now } })).length, 5);
  const starting = world.pods.get(followers(world)[0] ?? "");
  Object.assign(starting ?? {}, { running: false, justCreatedOrDeleted: true });
  assert.deepEqual(run(world), []);
  after(world, { replicas: 3 });
  assert.deepEqual([world.pods.size, templates(world)], [3, 1]);
  assert.equal(state(world), "Reconciling AwaitingWindow");
});

test("a window in an unknown zone is reported and never opens", () => {
  const world = running({
    maintenanceWindows: [{ start: "00:00", end: "00:00", timeZone: "Nowhere" }],
  });
  assert.deepEqual(after(world, newOption), []);
  assert.match(conditionOf(world.cluster, "Degraded")?.message ?? "", /"Nowhere"/);
});

test("isOpen() follows the zone's clocks, across midnight and the end of the week", () => {
  const night = { days: ["Sat"], start: "22:00", end: "02:00", timeZone: "Europe/Berlin" } as const;
  const wholeDay = { days: ["Mon"], start: "00:00", end: "00:00" } as const;
  const cases: [MaintenanceWindow, string, boolean][] = [
    [night, "2026-01-03T20:59:59Z", false],
    [night, "2026-01-03T21:00:00Z", true],
    [night, "2026-01-04T00:59:59Z", true],
    [night, "2026-01-04T01:00:00Z", false],
    [night, "2026-01-03T00:30:00Z", false],
    [night, "2026-07-04T20:00:00Z", true],
    [night, "2026-07-05T00:00:00Z", false],
    [wholeDay, "2026-01-05T23:59:59Z", true],
    [wholeDay, "2026-01-06T00:00:00Z", false],
    [{ start: "00:00", end: "00:01" }, "2026-01-07T00:00:30Z", true],
  ];
  for (const [window, time, open] of cases) {
    assert.equal(isOpen(window, Date.parse(time)), open, time);
  }
});

test("a readiness gate holds a rolling change and is named, but does not stop a repair", () => {
  const world = running();
  const [gated = "", other = ""] = followers(world);
  world.gated.add(gated);
  assert.deepEqual(restarted(after(world, newOption)), [gated]);
  assert.match(conditionOf(world.cluster, "Progressing")?.message ?? "", /readiness gate of/);
  harm(world, other, "volume-gone");
  assert.ok(run(world).some((step) => step.includes("memberPromote")));
  world.gated.clear();
  run(world);
  assert.deepEqual([state(world), templates(world)], ["Ready Serving", 1]);
});
