// Tests the backups that a schedule takes out of turn, by running its plan against a small world.

import assert from "node:assert/strict";
import { test } from "node:test";
import { buildSaveJob, prunes } from "../../../src/operator/backup/objects/jobs.ts";
import { buildCopyJob } from "../../../src/operator/backup/objects/storage-jobs.ts";
import { timeText } from "../../../src/operator/runtime/index.ts";
import type {
  CronJob,
  EtcdBackup,
  EtcdBackupSchedule,
  EtcdBackupScheduleSpec,
  EtcdClusterStatus,
  RestorePhase,
  Transition,
} from "../../../src/operator/types/index.ts";
import { planSchedule } from "../status/checked-plans.ts";
import * as records from "./records.ts";

const transition = (token: string, phase: RestorePhase): Transition => ({
  kind: "Restore",
  request: `shop/back/${token}`,
  phase,
  token,
  seed: "demo-a",
  phases: [{ phase, startTime: timeText(records.nowMs) }],
});

const restored = (token: string, more: EtcdClusterStatus = {}): EtcdClusterStatus => ({
  clusterToken: token,
  clusterID: `id-${token}`,
  transition: transition(token, "Growing"),
  ...more,
});

/** A schedule with its objects. `settle` takes the plan's steps, and returns the new EtcdBackups. */
class Site {
  schedule: EtcdBackupSchedule;
  status: EtcdClusterStatus = { clusterToken: "lin" };
  cronJob: CronJob | undefined;
  backups: EtcdBackup[] = [];
  foreignBackups = new Set<string>();
  nowMs = records.nowMs;

  constructor(spec: Partial<EtcdBackupScheduleSpec> = {}) {
    this.schedule = records.schedule({ retention: { keepLast: 1 }, ...spec });
  }

  edit(spec: Partial<EtcdBackupScheduleSpec>): void {
    this.schedule = { ...this.schedule, spec: { ...this.schedule.spec, ...spec } };
  }

  /** Writes the status, as an operator does that is killed before its step. */
  plan() {
    const { schedule, cronJob, backups, foreignBackups, nowMs } = this;
    const seen = { schedule, backups, foreignBackups, nowMs, ...(cronJob && { cronJob }) };
    const cluster = records.cluster(this.status);
    const plan = planSchedule(records.observedSchedule({ ...seen, cluster }));
    this.schedule = { ...schedule, status: plan.status };
    return plan;
  }

  settle(): string[] {
    const created: string[] = [];
    for (let steps = 0; steps < 20; steps++) {
      const { step } = this.plan();
      if (step === undefined) return created;
      if (step.kind === "apply") this.cronJob = step.object as CronJob;
      else if (step.kind === "suspend") {
        const spec = { ...this.cronJob?.spec, suspend: step.suspend };
        this.cronJob = { ...this.cronJob, spec } as CronJob;
      } else if (step.kind === "delete")
        this.backups = this.backups.filter((it) => it.metadata.name !== step.name);
      else if (step.kind === "create") {
        this.backups.push(step.object as EtcdBackup);
        created.push(step.object.metadata.name);
      }
    }
    assert.fail("the plan does not settle");
  }

  /** Ends the unfinished backups. */
  end(how: "verified" | "Failed", more: EtcdBackup["status"] = {}): void {
    const times = { startTime: timeText(this.nowMs), completionTime: timeText(this.nowMs) };
    const { clusterID = "c1" } = this.status;
    const figures = { sizeBytes: 1, revision: 1, compactRevision: 0, hashKV: 1 };
    const artifact = { uri: "s3://b/p/shop/demo/1", checksum: "", clusterID, ...figures };
    const { status } = records.done("", 0, how);
    const ended = { ...status, ...times, ...(how === "verified" && { artifact }), ...more };
    this.backups = this.backups.map((it) => (it.status ? it : { ...it, status: ended }));
    this.nowMs += 1_000;
  }

  /** A run of the CronJob that succeeds. */
  run(name: string): void {
    this.backups.push(records.backup(this.schedule.spec, undefined, { name }));
    this.end("verified");
  }

  /** Checks that exactly one backup is taken, now and for the next days. */
  takesOne(cause: string): void {
    assert.match(this.settle().join(), new RegExp(`^nightly-${cause}(-[0-9a-f]{7})?$`));
    this.end("verified");
    assert.deepEqual(this.settle(), []);
    assert.equal(this.schedule.status?.extra?.due, undefined);
    this.nowMs += 3 * 86_400_000;
    assert.deepEqual(this.settle(), []);
  }
}

/** A schedule that has backed up a cluster which began empty. */
function running(spec: Partial<EtcdBackupScheduleSpec> = {}): Site {
  const site = new Site(spec);
  assert.deepEqual(site.settle(), []);
  site.run("first");
  assert.deepEqual(site.settle(), []);
  return site;
}

test("a restored cluster is backed up once, and neither that Job nor its copy runs retention", () => {
  const site = running();
  site.status = restored("t1");
  site.takesOne("restored");
  const [regular, extra] = site.backups;
  assert.ok(regular && extra);
  assert.equal(prunes(buildSaveJob(extra, records.cluster(), "quoin:dev").spec), false);
  const copy = { destination: { pvc: { claimName: "second" } }, retention: { keepLast: 1 } };
  const input = { schedule: site.schedule, defaultImage: "quoin:dev" };
  assert.equal(prunes(buildCopyJob(input, copy, extra, false).spec), false);
  assert.equal(prunes(buildCopyJob(input, copy, regular, false).spec), true);
  site.backups = [];
  assert.deepEqual(site.settle(), [], "a deleted EtcdBackup is not taken again");
});

test("the EtcdBackups stay while a restore is repeated, and the next run applies their limit", () => {
  const site = running();
  site.run("second");
  site.run("third");
  const names = (): string[] => site.backups.map((it) => it.metadata.name);
  for (const token of ["t1", "t2", "t3", "t4", "t5"]) {
    site.status = restored(token);
    site.takesOne("restored");
    assert.deepEqual(names().slice(0, 3), ["first", "second", "third"]);
  }
  const extras = names().slice(3);
  assert.equal(extras.length, 3);
  site.run("fourth");
  site.settle();
  assert.deepEqual(names(), [...extras.slice(1), "fourth"]);
});

test("a schedule that is created after a restore takes one backup, also with spec.immediate", () => {
  const failedLater = { transition: transition("t2", "Failed") };
  const clusters = [
    restored("lin"),
    restored("t1", failedLater),
    restored("lin", { ...failedLater, ancestors: ["old"] }),
  ];
  for (const status of clusters) {
    for (const immediate of [false, true]) {
      const site = new Site({ immediate });
      site.status = status;
      site.takesOne(immediate ? "immediate" : "restored");
    }
  }
});

test("a suspended schedule and a hibernated cluster take the backup afterwards", () => {
  const site = running();
  site.edit({ suspend: true });
  site.status = restored("t1");
  assert.deepEqual(site.settle(), []);
  site.edit({ suspend: false });
  site.status = restored("t1", { hibernation: { phase: "Hibernated", since: records.ago(0) } });
  assert.deepEqual(site.settle(), []);
  site.status = restored("t1");
  site.takesOne("restored");
});

test("a hibernation ends with a backup only if it has outlasted rpoSeconds", () => {
  for (const hours of [0.5, 2]) {
    const site = running({ rpoSeconds: 3600 });
    const awake = site.status;
    site.status = { ...awake, hibernation: { phase: "Hibernated", since: records.ago(0) } };
    site.settle();
    site.nowMs += hours * 3_600_000;
    assert.deepEqual(site.settle(), []);
    site.status = awake;
    if (hours > 1) site.takesOne("woken");
    else assert.deepEqual(site.settle(), []);
  }
});

test("the backup waits for a serving member, for the present users and for the next restore", () => {
  const site = running();
  const members = [{ name: "demo-old", leader: false, learner: false, healthy: false }];
  const waits = [
    { members },
    { auth: { enabled: true } },
    { transition: transition("t2", "Restoring") },
  ];
  for (const wait of waits) {
    site.status = restored("t1", wait);
    assert.deepEqual(site.settle(), []);
  }
  site.status = restored("t1", { auth: { enabled: true, appliedToken: "t1" } });
  site.takesOne("restored");
});

test("a killed operator and a deleted try lead to the backup of the same name", () => {
  const site = running();
  site.status = restored("t1");
  const name = site.plan().status.extra?.due?.backup;
  site.nowMs += 60_000;
  assert.deepEqual(site.settle(), [name]);
  site.backups.pop();
  site.takesOne("restored");
  assert.equal(site.backups.at(-1)?.metadata.name, name);
});

test("a failed backup is tried again after growing pauses, for about a day", () => {
  const site = running({ failedBackupsHistoryLimit: 0 });
  site.status = restored("t1");
  const minutes = new Map<string, number>();
  for (let minute = 0; minute < 3 * 1440; minute += minute < 70 ? 1 : 60) {
    site.nowMs = records.nowMs + minute * 61_000 + 10_000;
    for (const name of site.settle()) minutes.set(name, minute);
    site.end("Failed");
    site.settle();
  }
  assert.deepEqual([...minutes.values()].slice(0, 7), [0, 1, 3, 7, 15, 31, 63]);
  assert.equal(minutes.size, 30);
  site.run("by-hand");
  assert.equal(site.plan().status.extra?.due, undefined);
});

test("a backup without a quorum does not end the tries", () => {
  const site = running();
  site.status = restored("t1");
  site.settle();
  site.end("verified", { possiblyStale: true });
  assert.deepEqual(site.settle(), []);
  site.nowMs += 60_000;
  site.takesOne("restored");
});

test("a second restore gets its own backup, and the first one's unfinished try is deleted", () => {
  const site = running();
  site.status = restored("t1");
  const [outdated] = site.settle();
  site.status = restored("t2");
  site.takesOne("restored");
  assert.ok(outdated && site.backups.every((it) => it.metadata.name !== outdated));
});

test("a name that another EtcdBackup has is passed over", () => {
  const site = new Site({ immediate: true });
  site.foreignBackups.add("nightly-immediate");
  site.takesOne("immediate");
  assert.notEqual(site.backups[0]?.metadata.name, "nightly-immediate");
});

test("a cluster that is created again without data gets no extra backup, even if one was due", () => {
  const site = running({ suspend: true });
  site.status = restored("t1");
  site.settle();
  site.status = { clusterToken: "new", lineage: "new", clusterID: "c2" };
  site.edit({ suspend: false });
  assert.deepEqual(site.settle(), []);
});

test("a new operator backs up only the restored clusters that have no backup yet", () => {
  const upgraded = (site: Site): Site => {
    site.schedule = { ...site.schedule, status: { cronJob: "nightly-backup" } };
    return site;
  };
  const site = running({ immediate: false });
  site.status = restored("t1");
  upgraded(site).takesOne("restored");
  assert.deepEqual(upgraded(site).settle(), []);
  site.backups = [];
  assert.deepEqual(upgraded(site).settle(), []);
});

test("a new destination is backed up at once, and the old one's backups no longer count", () => {
  const site = running();
  const first = site.schedule.spec.destination;
  site.edit({ encryption: { recipients: ["age1new"] } });
  site.edit({ destination: { s3: { bucket: "b", prefix: "p", region: "eu-west-1" } } });
  assert.deepEqual(site.settle(), [], "new keys and settings are no move");
  site.edit({ destination: { s3: { bucket: "b", prefix: "p/new" } } });
  const { status } = site.plan();
  assert.deepEqual([status.lastVerifiedBackup, status.lastArtifact], [undefined, undefined]);
  assert.partialDeepStrictEqual(status.conditions?.[0], { reason: "NeverBackedUp" });
  site.takesOne("moved");
  assert.match(site.schedule.status?.lastVerifiedBackup ?? "", /moved/);
  site.edit({ destination: first });
  site.takesOne("moved");
  site.edit({ destination: { s3: { bucket: "b", prefix: "p", endpoint: "https://s3.example" } } });
  site.takesOne("moved");
});
