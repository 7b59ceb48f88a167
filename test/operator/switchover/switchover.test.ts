// Tests handovers, takeovers and demotions in the model. Every reconcile is the first of a new operator.

import assert from "node:assert/strict";
import { test } from "node:test";
import { LastAnswers } from "../../../src/operator/cluster/last-answers.ts";
import type { EtcdClusterSpec } from "../../../src/operator/types/index.ts";
import { harm } from "../recovery/losses.ts";
import { reconcile, run } from "../story.ts";
import { SharedStorage, Site, standbySpec } from "./site.ts";

const removed = { handover: null } as unknown as Partial<EtcdClusterSpec>;
const handover = (id: string, to = "b") => ({ id, standby: `ns/${to}` });
const phase = (site: Site) => site.cluster.status?.handover?.phase;
const kept = (site: Site): number => [...site.volumes.values()].filter((it) => it.detached).length;
const replaces = (site: Site) => ({ replaces: site.cluster.status?.clusterID ?? "" });

/** A source at revision 50 and its standby. */
function pair(): [Site, Site] {
  const storage = new SharedStorage();
  const sites: [Site, Site] = [new Site("a", storage), new Site("b", storage, standbySpec({}))];
  for (const site of sites) run(site);
  sites[0].present.revision = 50;
  return sites;
}

/** Runs both sides while a client writes to whichever serves. It fails if both do, or if a write is lost. */
function play(
  sites: readonly Site[],
  isOver: () => boolean,
  each = (_round: number): void => {},
): void {
  let written = 0;
  for (let round = 0; !isOver(); round++) {
    assert.ok(round < 400, sites.map((it) => it.says("Progressing")).join("\n"));
    each(round);
    for (const site of sites) {
      reconcile(site);
      if (round % 2 === 0) site.tick();
      const [serving, second] = sites.filter((it) => it.serves);
      assert.equal(second, undefined, "both sides take writes");
      if (serving === undefined) continue;
      assert.ok(
        written === 0 || serving.revision === written,
        `${serving.revision} follows ${written}`,
      );
      written = serving.revision + 1;
      serving.present.revision = written;
    }
  }
}

function switchOver(from: Site, to: Site, id: string, each?: (round: number) => void): void {
  const { standby } = to.cluster.spec.bootstrap?.restore ?? {};
  to.edit(standbySpec({ ...standby, takeOver: id }));
  from.edit({ handover: handover(id, to.cluster.metadata.name) });
  play(
    [from, to],
    () => phase(from) === "HandedOver" && to.says("Ready").startsWith("True Serving"),
    each,
  );
}

function demote(site: Site, other: Site, each?: (round: number) => void): void {
  site.edit(standbySpec({ ...site.cluster.spec.bootstrap?.restore?.standby, ...replaces(site) }));
  play([site, other], () => site.says("Ready").startsWith("True Standby"), each);
}

/** A source that has closed, and whose standby has not looked since. */
function closedPair(): [Site, Site] {
  const [a, b] = pair();
  b.edit(standbySpec({ takeOver: "x" }));
  run(b);
  a.edit({ handover: handover("x") });
  run(a);
  run(a);
  assert.deepEqual([phase(a), a.cluster.status?.handover?.stored], ["Closed", true]);
  return [a, b];
}

test("a closed cluster that nobody takes over from is degraded once its Job has waited for long", () => {
  const [a] = closedPair();
  assert.doesNotMatch(a.says("Degraded"), /^True/);
  a.problem = "The standby has not taken over.";
  run(a);
  run(a);
  assert.match(a.says("Degraded"), /^True HandoverBlocked.*no cluster serves.*reopen to true/s);
});

test("ten switchovers lose no write, although old fields stay in the manifests and steps are lost", () => {
  let [from, to] = pair();
  const service = from.services.get("a-client")?.metadata.uid;
  const a = from;
  for (let i = 1; i <= 10; i++) {
    let steps = 0;
    for (const site of [from, to]) site.isKilled = () => ++steps % (i + 2) === 0;
    const sync = (round: number): void => {
      if (round % 7 === 0) for (const site of [from, to]) site.edit({});
      for (const site of [from, to]) assert.doesNotMatch(site.says("Degraded"), /^True/);
    };
    const { lineage } = from.cluster.status ?? {};
    switchOver(from, to, `move-${i}`, sync);
    demote(from, to, sync);
    assert.notEqual(from.cluster.status?.lineage, lineage);
    assert.deepEqual(
      [kept(from), from.sets.size, from.promote, from.cluster.status?.abandoned],
      [3, 0, undefined, undefined],
    );
    [from, to] = [to, from];
  }
  for (const site of [from, to]) site.isKilled = () => false;
  for (const site of [from, to]) run(site);
  assert.deepEqual([from.serves, run(from), run(to)], [true, [], []]);
  assert.equal(a.services.get("a-client")?.metadata.uid, service);
});

test("a switchover and the switch back end although the Job or all pods are deleted at any step", () => {
  for (let at = 0; at < 16; at++) {
    const [a, b] = pair();
    const kill = (round: number): void => {
      if (round !== at) return;
      a.job = undefined;
      for (const pod of a.pods.values()) pod.deleting = true;
    };
    switchOver(a, b, "x", kill);
    demote(a, b, kill);
  }
});

test("a handover that is withdrawn at any step leaves exactly one side that serves", () => {
  const ends = new Set<string | undefined>();
  for (let at = 1; at < 14; at++) {
    const [a, b] = pair();
    b.edit(standbySpec({ takeOver: "x" }));
    a.edit({ handover: handover("x") });
    const isOver = (): boolean =>
      (phase(a) === "Withdrawn" && a.serves) || (phase(a) === "HandedOver" && b.serves);
    play([a, b], isOver, (round) => round === at && a.edit(removed));
    ends.add(phase(a));
    run(a);
    a.edit({ handover: handover("x") });
    assert.deepEqual(run(a), []);
  }
  assert.deepEqual([...ends], ["Withdrawn", "HandedOver"]);
});

test("a handover waits for its standby for days, and members are repaired meanwhile", () => {
  const [a] = pair();
  a.hasSchedule = false;
  a.edit({ handover: handover("x") });
  run(a);
  assert.match(a.says("Degraded"), /^True HandoverBlocked: .*spec.handover.scheduleRef/s);
  a.hasSchedule = true;
  harm(a, "leader", "volume-gone");
  run(a);
  a.nowMs += 3 * 86_400_000;
  run(a);
  assert.match(a.says("Progressing"), /^True HandingOver: .*No standby is ready/s);
  assert.match(a.says("Degraded"), /^False/);
  assert.deepEqual([a.serves, a.cluster.status?.readyReplicas], [true, 3]);
});

test("a closed cluster is healthy, and stays closed through an election, a hibernation and a roll", () => {
  const [a, b] = closedPair();
  a.edit(removed);
  run(a);
  assert.match(a.says("Progressing"), /spec.handover.id to x .*standby to ns\/b .*reopen to true/);
  for (const site of [b, a]) run(site);
  a.sightings = new LastAnswers();
  a.nowMs += 86_400_000;
  run(a);
  for (const pod of a.pods.values()) pod.deleting = true;
  assert.equal(reconcile(a).plan.step, undefined);
  assert.match(a.says("Available"), /^False Closed/);
  a.edit({ hibernation: { enabled: true, backup: { scheduleRef: { name: "nightly" } } } });
  run(a);
  assert.match(a.says("Ready"), /^True Hibernated/);
  a.edit({ hibernation: { enabled: false } });
  run(a);
  a.edit({ etcdOptions: { logLevel: "debug" } });
  assert.equal(run(a).filter((it) => it.includes("delete Pod")).length, 3);
  assert.match(a.says("Available"), /^False Closed/);
  assert.match(a.says("Ready"), /^True Closed: .*ns\/b has taken over/);
  assert.match(a.says("Degraded"), /^False/);
  const { members = [], incident } = a.cluster.status ?? {};
  assert.deepEqual(
    [members.filter((m) => m.healthy).length, incident, a.serves],
    [3, undefined, false],
  );
});

test("a lost quorum is recovered, and a survivor that missed the close never serves", () => {
  const [a, b] = closedPair();
  for (const site of [b, a]) run(site);
  a.nowMs += 86_400_000;
  for (const name of [...a.sets.keys()].slice(1)) harm(a, name, "volume-gone");
  run(a);
  assert.equal(a.cluster.status?.incident?.id, undefined);
  a.nowMs += 30_000;
  run(a);
  a.edit({ quorumRecovery: { incident: a.cluster.status?.incident?.id ?? "" } });
  play([a, b], () => a.says("Ready").startsWith("True Closed"));
  assert.deepEqual([a.cluster.status?.transition?.phase, phase(a)], ["Completed", "HandedOver"]);
});

test("a survivor that missed the close is closed, although a second recovery has begun and failed", () => {
  const [a, b] = closedPair();
  for (const site of [b, a]) run(site);
  // An incident's ID is the start of a token.
  const next = a.next.bind(a);
  a.next = (prefix) => next(prefix === "token" ? "t" : prefix);
  const recoverUntil = (wanted: string): void => {
    for (const ms of [86_400_000, 30_000]) {
      a.nowMs += ms;
      run(a);
    }
    a.edit({ quorumRecovery: { incident: a.cluster.status?.incident?.id ?? "" } });
    play([a], () => a.cluster.status?.transition?.phase === wanted);
  };
  for (const name of [...a.sets.keys()].slice(1)) harm(a, name, "volume-gone");
  recoverUntil("Growing");
  const survivor = a.cluster.status?.seed ?? "";
  harm(a, survivor, "ends-with", "1");
  recoverUntil("PreFlight");
  harm(a, survivor, "healed");
  for (let ticks = 0; ticks < 3; ticks++) a.tick();
  assert.equal(a.serves, false, "the survivor serves before the operator has seen it");
  run(a);
  assert.deepEqual(
    [a.cluster.status?.transition?.phase, phase(a), a.serves],
    ["Failed", "HandedOver", false],
  );
});

test("a reopening bumps the revision of a closed cluster, and acts once", () => {
  for (const isTaken of [false, true]) {
    const [a, b] = closedPair();
    if (isTaken) run(b);
    a.isJobOnDeadNode = true;
    a.edit({ handover: { ...handover("x"), reopen: true } });
    run(a);
    a.isJobOnDeadNode = false;
    assert.ok(a.serves);
    run(a);
    const { bumped, revision } = a.cluster.status?.handover ?? {};
    assert.deepEqual([phase(a), bumped, revision], ["Reopened", true, 2_000_000_050]);
    assert.match(a.says("Ready"), /^True Serving/);
    a.edit({ handover: handover("x") });
    assert.deepEqual(run(a), []);
    a.edit({ handover: { ...handover("y"), reopen: true } });
    assert.deepEqual(run(a), []);
    assert.match(a.says("Stalled"), /^True HandoverBlocked: .*remove spec.handover.reopen/s);
    run(b);
    assert.equal(b.serves, isTaken);
  }
});

test("the members say whether a cluster is closed, and the storage whether an ID is used", () => {
  const [a] = pair();
  a.setRecord({ phase: "Closed", id: "by-hand", standby: "ns/b" });
  a.edit({ handover: handover("x") });
  run(a);
  assert.match(a.says("Degraded"), /^True HandoverBlocked: .*handover by-hand has closed/);
  a.storage.outcomes.set("x", "Taken");
  a.setRecord({ phase: "Reopened" });
  run(a);
  run(a);
  assert.deepEqual([phase(a), a.job, a.serves], ["Failed", undefined, true]);
  assert.match(a.says("Stalled"), /^True HandoverBlocked: .*It was used.*new ID/s);
});

test("a handover in the manifest of a new cluster never closes it", () => {
  const site = new Site("a", new SharedStorage(), { handover: handover("x") });
  site.storage.ready.add("x");
  run(site);
  assert.deepEqual([phase(site), site.says("Ready").slice(0, 12)], ["Withdrawn", "True Serving"]);
});

test("an image that is too old for a handover is named", () => {
  const [a] = pair();
  a.frozen = true;
  a.edit({ handover: handover("x") });
  run(a);
  const report = {
    outcome: "Failed",
    reason: "InvalidConfig",
    message: "",
    version: "0.9.0",
    seconds: {},
  } as const;
  a.job &&= { ...a.job, report };
  run(a);
  assert.match(a.says("Degraded"), /^True HandoverBlocked: .*too old.*spec.version/s);
});

/** A source whose standby was promoted at `revision`, and that is asked to follow it. */
function returned(revision: number): Site {
  const [a] = pair();
  a.successor = { cluster: "ns/b", revision };
  run(a);
  assert.match(a.says("Superseded"), /^True SuccessorFound: .*ns\/b was promoted/);
  a.edit(standbySpec(replaces(a)));
  return a;
}

function abandonedBy(site: Site) {
  run(site);
  site.nowMs += 61_000;
  run(site);
  assert.match(site.says("Ready"), /^True Standby/);
  assert.match(site.says("Superseded"), /^undefined/);
  return site.cluster.status?.abandoned;
}

test("a demotion needs a cluster that has taken over, a source, the present cluster ID, and no promote", () => {
  const [a] = pair();
  a.edit(standbySpec(replaces(a)));
  assert.deepEqual(run(a), []);
  assert.match(a.says("Stalled"), /^True HandoverBlocked: .*handover.*archiver pod/s);
  a.successor = { cluster: "ns/a", history: "h2", revision: 40 };
  assert.deepEqual(run(a), []);
  assert.match(a.says("Stalled"), /set source.history to "h2"/);
  a.successor = { cluster: "ns/b", revision: 40 };
  a.edit(standbySpec({ ...replaces(a), promote: "Force" }));
  assert.deepEqual(run(a), []);
  assert.match(a.says("Stalled"), /remove standby.promote/);
  a.bootstrapSource = { kind: "missing", reason: "ScheduleNotFound", message: "no such schedule" };
  a.edit(standbySpec(replaces(a)));
  assert.deepEqual(run(a), []);
  assert.match(a.says("Stalled"), /no such schedule/);
  a.edit(standbySpec({ replaces: "abc" }));
  assert.deepEqual(run(a), []);
  assert.match(a.says("Ready"), /^True Serving/);
});

test("after a forced promotion the source closes, and stops only once its own writes are stored", () => {
  const a = returned(40);
  a.backupResult = { phase: "Failed", message: "no bucket" };
  run(a);
  assert.match(
    a.says("Stalled"),
    /^True HandoverBlocked: .*no bucket.*delete EtcdBackup a-abandoned-/s,
  );
  assert.deepEqual([a.serves, a.sets.size], [false, 3]);
  a.backups.clear();
  a.backupResult = { phase: "Succeeded" };
  const { message: _, ...abandoned } = abandonedBy(a) ?? {};
  const [backup] = a.backups.values();
  assert.deepEqual(abandoned, {
    fromRevision: 41,
    toRevision: 50,
    history: "h1",
    backup: backup?.metadata.name,
  });
  assert.deepEqual([backup?.metadata.ownerReferences, kept(a)], [undefined, 3]);
  assert.equal(a.cluster.status?.handedOverToken, undefined);
});

test("a demotion says why the backup of its writes does not start", () => {
  const a = returned(40);
  a.backupResult = { phase: "Running", reason: "BackupStuck", message: "exceeded quota" };
  run(a);
  assert.match(a.says("Degraded"), /^True HandoverBlocked: .*a-abandoned-.*exceeded quota/s);
  assert.deepEqual([a.serves, a.sets.size], [false, 3]);
});

test("a source without writes of its own abandons nothing", () => {
  const a = returned(50);
  assert.deepEqual([abandonedBy(a), a.backups.size], [undefined, 0]);
});

test("members that cannot be closed are stopped, and status says what is unknown", () => {
  const old = returned(40);
  old.isTooOld = true;
  assert.match(
    abandonedBy(old)?.message ?? "",
    /last revision is unknown.* 41 on are in EtcdBackup/,
  );
  const lost = returned(40);
  for (const name of [...lost.sets.keys()].slice(1)) harm(lost, name, "ends-with", "1");
  assert.match(abandonedBy(lost)?.message ?? "", /last revision is unknown.*no backup was taken/);
  assert.equal(kept(lost), 3);
});

test("a demotion that is withdrawn at any step keeps the members, and never starts empty ones", () => {
  for (let steps = 1; ; steps++) {
    const a = returned(40);
    run(a, [], steps);
    a.edit({ bootstrap: {} });
    run(a);
    if (a.cluster.status?.clusterID === undefined) {
      assert.match(
        a.says("Stalled"),
        /^True InvalidSpec: .*put spec.bootstrap.restore.standby back/s,
      );
      break;
    }
    assert.deepEqual([a.cluster.status?.members?.filter((m) => m.healthy).length, kept(a)], [3, 0]);
    assert.match(a.says("Ready"), a.serves ? /^True Serving/ : /^False Closed: .*To serve again/s);
  }
});
