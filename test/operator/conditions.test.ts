// Tests how a cluster's conditions change over time.

import assert from "node:assert/strict";
import { test } from "node:test";
import { LastAnswers } from "../../src/operator/cluster/last-answers.ts";
import { conditionOf, render } from "../../src/operator/types/index.ts";
import { manifest } from "./backup/records.ts";
import { playRestore, requestNamed } from "./recovery/restores.ts";
import { digestOf, reconcile, run } from "./story.ts";
import { World } from "./world.ts";

function serving(): World {
  const world = new World("a", { replicas: 3, storage: { size: "1Gi" } });
  world.sightings = new LastAnswers();
  run(world);
  return world;
}

/** Advances the time and returns the conditions that are True. */
function after(world: World, seconds: number): string {
  world.nowMs += seconds * 1000;
  run(world);
  return (["Available", "Degraded", "Ready", "Reconciling", "Stalled"] as const)
    .filter((type) => conditionOf(world.cluster, type)?.status === "True")
    .join(" ");
}

function kill(world: World, count: number): void {
  world.frozen = true;
  const exit = { code: 137, message: "", running: false };
  for (const pod of [...world.pods.values()].slice(0, count)) {
    Object.assign(pod, { running: false, stuck: "exit code 137", exit });
  }
  world.elect();
}

test("a member that restarts changes no condition, and one that stays down does", () => {
  const world = serving();
  kill(world, 1);
  assert.equal(after(world, 0), "Available Ready");
  assert.equal(after(world, 29), "Available Ready");
  assert.equal(after(world, 1), "Available Degraded Reconciling");
  world.frozen = false;
  assert.equal(after(world, 1), "Available Ready");
});

test("a restored cluster is Available while it grows, and an empty one only with all members", () => {
  const spec = { replicas: 3, storage: { size: "1Gi" } };
  const empty = new World("a", spec);
  empty.podsMax = 1;
  run(empty);
  assert.equal(conditionOf(empty.cluster, "Available")?.reason, "Bootstrapping");
  assert.doesNotMatch(after(empty, 0), /Available/);

  const bootstrap = { restore: { source: { backupRef: { name: "b1" } } } };
  const world = new World("a", { ...spec, bootstrap });
  world.sightings = new LastAnswers();
  world.podsMax = 1;
  playRestore(world, "backup", ["b1"]);
  playRestore(world, "restores", ["1000000100"]);
  const phases = new Set<string | undefined>();
  for (let count = 0; count < 60; count++) {
    reconcile(world);
    world.tick();
    if (conditionOf(world.cluster, "Available")?.status === "True")
      phases.add(world.cluster.status?.transition?.phase);
  }
  assert.deepEqual([...phases], ["Growing"]);
  assert.equal(conditionOf(world.cluster, "Ready")?.status, "False");
  kill(world, 1);
  assert.match(after(world, 0), /Available/, "a restart changes nothing");
  assert.doesNotMatch(after(world, 15), /Available/);
  assert.equal(conditionOf(world.cluster, "Available")?.reason, "QuorumLost");
});

test("a brief outage changes no condition, and does not delay the incident", () => {
  const world = serving();
  kill(world, 2);
  const since = world.now;
  assert.equal(after(world, 0), "Available Ready");
  assert.equal(after(world, 14), "Available Ready");
  assert.equal(after(world, 1), "Degraded Reconciling");
  world.nowMs += 5_000;
  assert.match(
    render(reconcile(world).plan.problem?.message ?? ""),
    /To consent/,
    "in the write that opens it",
  );
  assert.equal(world.cluster.status?.incident?.since, since);
});

test("an operator that never had an answer reports an outage at once", () => {
  const world = serving();
  world.sightings = new LastAnswers();
  kill(world, 2);
  assert.equal(after(world, 0), "Degraded Reconciling");
});

test("Ready is False until the last member of a rolling change is healthy", () => {
  const world = serving();
  world.edit({ version: "2.0.0" });
  for (let reconciles = 0; reconcile(world).plan.reason !== "Stable"; reconciles++) {
    assert.ok(reconciles < 100);
    assert.equal(conditionOf(world.cluster, "Ready")?.status, "False");
    if (reconciles % 3 === 0) world.tick();
  }
  assert.equal(after(world, 0), "Available Ready");
});

test("a change that fails is Stalled after ten minutes, until the spec changes again", () => {
  const world = serving();
  for (const version of ["2.0.0", "3.0.0"]) {
    world.badDigests.add(digestOf(world, `{version: ${version}}`));
    world.edit({ version });
    assert.equal(after(world, 0), "Available Degraded Reconciling");
    assert.equal(after(world, 600), "Available Degraded Stalled");
  }
});

/** Members write, and answer one reconcile. That reconcile does not store their figures. */
function writeUpTo(world: World, lastLogIndex: number): void {
  for (const volume of world.volumes.values()) volume.log = { lastLogTerm: 2, lastLogIndex };
  after(world, 40);
}

test("an incident shows each member's last answer and its age, also after a restart of the operator", () => {
  const world = serving();
  writeUpTo(world, 505);
  kill(world, 2);
  after(world, 7);
  world.sightings = new LastAnswers();
  after(world, 0);
  after(world, 20);
  const message = world.cluster.status?.incident?.message ?? "";
  assert.match(message, /Answering: \S+ \(log up to term 2 index 505, revision 500; read now\)/);
  assert.match(message, /alive: .*index 505, revision 500; read 7 s before/);
});

test("a restore in place names the revisions that it leaves on the old volumes", () => {
  const world = serving();
  writeUpTo(world, 505);
  const location = { key: "k", pvc: { claimName: "backups" } };
  world.request = { request: "ns/r/1", restore: { source: { location }, revisionBump: 1000 } };
  world.restoreResult = 1400;
  assert.equal(after(world, 0), "Available Ready");
  assert.match(world.cluster.status?.transition?.message ?? "", /\b401 to 500\b.*old volumes/);
});

test("a restore whose bump was raised names the revisions from the backup's own", () => {
  const world = serving();
  writeUpTo(world, 505);
  world.request = requestNamed("second");
  world.restoredManifest = manifest({ revision: 100 });
  world.restoreResult = 1490;
  after(world, 0);
  assert.match(world.cluster.status?.transition?.message ?? "", /Revisions 101 to 500, /);
});

test("a restore completes once the present passwords work, or after 30 s", () => {
  for (const isApplied of [true, false]) {
    const world = serving();
    const setAuth = (more = {}): void => {
      const status = { ...world.cluster.status, auth: { enabled: true, ...more } };
      world.cluster = { ...world.cluster, status };
    };
    world.request = requestNamed("r");
    world.restoreResult = 1100;
    for (let i = 0; i < 99 && world.cluster.status?.transition?.phase !== "Growing"; i++)
      run(world, [], 1);
    setAuth({ appliedToken: "of an earlier restore" });
    after(world, 0);
    const { phase, token } = world.cluster.status?.transition ?? {};
    assert.equal(phase, "Growing");
    if (isApplied) setAuth({ appliedToken: token });
    after(world, isApplied ? 0 : 30);
    assert.equal(world.cluster.status?.transition?.phase, "Completed");
  }
});

test("a brief outage does not clear an earlier problem", () => {
  const world = serving();
  kill(world, 1);
  after(world, 0);
  after(world, 30);
  assert.equal(after(world, 600), "Available Degraded Stalled");
  kill(world, 2);
  assert.equal(after(world, 0), "Available Degraded Stalled");
});

test("Ready waits for volumes to grow, and a paused cluster is Ready only while it is healthy", () => {
  const world = serving();
  for (const volume of world.volumes.values()) volume.capacity = "1Gi";
  world.edit({ storage: { size: "4Gi" } });
  assert.equal(after(world, 0), "Available Reconciling");
  for (const volume of world.volumes.values()) volume.capacity = "4Gi";
  assert.equal(after(world, 0), "Available Ready");
  world.edit({ paused: true });
  kill(world, 1);
  assert.equal(after(world, 0), "Available Ready");
  assert.equal(after(world, 30), "Available Degraded Stalled");
});

test("a cluster that is adopted with a member down is Available, and gets its incident", () => {
  const world = serving();
  kill(world, 1);
  world.setStatus({});
  world.edit({ bootstrap: { existingVolumes: "Adopt" } });
  assert.match(after(world, 0), /^Available/);
  kill(world, 2);
  after(world, 0);
  after(world, 20);
  assert.ok(world.cluster.status?.incident);
});

test("the third member starts near the end of the second's copy, which gets no vote before its end", () => {
  const world = new World("a", { replicas: 1, storage: { size: "1Gi" } });
  run(world);
  world.edit({ replicas: 3 });
  const afterCopying = (doneBytes: number | undefined): readonly unknown[] => {
    const copy = { step: "receive", totalBytes: 100, seconds: 30 };
    world.learnerCopy = doneBytes === undefined ? undefined : { ...copy, doneBytes };
    run(world);
    return [world.volumes.size, ...world.peers.map((peer) => peer.learner)];
  };
  assert.deepEqual(afterCopying(30), [2, false, true]);
  assert.deepEqual(afterCopying(70), [3, false, true]);
  assert.match(conditionOf(world.cluster, "Progressing")?.message ?? "", /copies the data .*70 %/);
  assert.deepEqual(afterCopying(undefined), [3, false, false, false]);
});

test("a third member that crashes gives the second no vote, and an incident counts neither", () => {
  const world = new World("a", { replicas: 1, storage: { size: "1Gi" } });
  run(world);
  world.podsMax = 2;
  world.edit({ replicas: 3 });
  run(world);
  const { joining = "", seed = "" } = world.cluster.status ?? {};
  Object.assign(world.volumes.get(joining) ?? {}, { damage: 1 });
  world.podsMax = 3;
  run(world);
  assert.deepEqual(
    world.peers.map((peer) => peer.learner),
    [false, true],
  );
  kill(world, 1);
  world.volumes.delete(seed);
  after(world, 0);
  after(world, 20);
  assert.match(
    world.cluster.status?.incident?.message ?? "",
    /no quorum of 1 members(?!.*without any loss)/,
  );
});

test("the alarm CORRUPT ends Ready at once, and status names it until it is cleared", () => {
  const world = serving();
  world.corrupt = true;
  for (const seconds of [0, 60, 600]) {
    assert.equal(after(world, seconds), "Available Degraded Stalled");
    const { reason, message } = conditionOf(world.cluster, "Degraded") ?? {};
    assert.match(`${reason}: ${message}`, /^Alarm: the alarm CORRUPT/);
  }
  world.corrupt = false;
  assert.equal(after(world, 0), "Available Ready");
});

test("under NOSPACE for memory, status names the cause, and only a new limit restarts members", () => {
  const world = serving();
  world.reported = ["memberID:1 alarm:NOSPACE"];
  world.isMemoryFull = true;
  for (const seconds of [0, 60, 3600]) {
    world.nowMs += seconds * 1000;
    assert.deepEqual(run(world), []);
    const { reason, message } = conditionOf(world.cluster, "Degraded") ?? {};
    assert.match(`${reason}: ${message}`, /^Alarm: .*NOSPACE.*filled their memory/);
  }
  world.edit({ resources: { limits: { memory: "8Gi" } } });
  assert.notDeepEqual(run(world), []);
  world.reported = [];
  assert.deepEqual(run(world), []);
  assert.equal(after(world, 0), "Available Ready");
});

test("the alarm CORRUPT also shows in a paused cluster, and while a change waits", () => {
  const world = serving();
  world.edit({ paused: true });
  world.corrupt = true;
  assert.equal(after(world, 0), "Available Degraded Stalled");
  world.edit({ paused: false, version: "2.0.0" });
  assert.deepEqual(run(world), []);
  assert.equal(conditionOf(world.cluster, "Degraded")?.reason, "Alarm");
});

const degraded = ({ cluster }: World): string => {
  const { reason, message } = conditionOf(cluster, "Degraded") ?? {};
  return `${reason}: ${message}`;
};

test("a voter that stays behind the leader is named with that cause, until it is in step", () => {
  const world = serving();
  const name = world.cluster.status?.members?.find(({ leader }) => !leader)?.name ?? "";
  world.present.revision = 100_000;
  world.behind.set(name, 50_000);
  after(world, 0);
  const since = world.now;
  after(world, 179);
  assert.match(degraded(world), /^MemberUnhealthy: 1 of 3 members not healthy/);
  world.behind.set(name, 90_000);
  after(world, 1);
  assert.match(degraded(world), new RegExp(`${name} .*caught up.* ${since}`));
  world.behind.clear();
  assert.equal(after(world, 1), "Available Ready");
  assert.ok(world.cluster.status?.members?.every((m) => m.behindSince === undefined));
});

test("a learner that copies the data again and again is behind, but not in its first copy", () => {
  const world = serving();
  world.present.revision = 100_000;
  const copyFor = (seconds: number): string => {
    for (let left = seconds; left > 0; left -= 60) {
      const doneBytes = left * 2 ** 20;
      world.learnerCopy = { step: "receive", doneBytes, totalBytes: 2 ** 30, seconds: 5 };
      after(world, 60);
    }
    return degraded(world);
  };
  world.edit({ replicas: 5 });
  copyFor(60);
  const name = world.cluster.status?.joining ?? "";
  world.behind.set(name, 1);
  assert.match(copyFor(300), /^AsExpected/);
  world.behind.set(name, 50_000);
  assert.match(copyFor(180), /^AsExpected/);
  assert.match(copyFor(120), new RegExp(`^MemberBehind: ${name} has not caught up`));
});

test("with few large writes, a member is behind by its time and not by its revisions", () => {
  for (const [lagSeconds, isBehind] of [
    [1, false],
    [20, true],
  ] as const) {
    const world = serving();
    const { name = "" } = world.cluster.status?.members?.find(({ leader }) => !leader) ?? {};
    for (let seconds = 100; seconds <= 400; seconds += 10) {
      // Ten writes a second.
      world.present.revision = 10 * seconds;
      for (const volume of world.volumes.values())
        volume.log = { lastLogTerm: 2, lastLogIndex: 10 * seconds + 5 };
      world.behind.set(name, 10 * (seconds - lagSeconds));
      after(world, 10);
    }
    assert.equal(degraded(world).includes("has not caught up"), isBehind);
  }
});
