// Tests the plan and status of an EtcdBackup.

import assert from "node:assert/strict";
import { test } from "node:test";
import { warningField } from "../../../src/backup/report.ts";
import { option, say } from "../../../src/backup/wording.ts";
import { quoinVersion } from "../../../src/lib/version.ts";
import { buildSaveJob } from "../../../src/operator/backup/objects/jobs.ts";
import type { ObservedBackup } from "../../../src/operator/backup/observe/observe.ts";
import { reduceJob } from "../../../src/operator/cluster/observe/workloads/jobs.ts";
import { type Job, type Pod, render } from "../../../src/operator/types/index.ts";
import { planBackup } from "../status/checked-plans.ts";
import { ago, backup, cluster, failure, image, job, manifest, nowMs, success } from "./records.ts";

const observed = (change: Partial<ObservedBackup> = {}): ObservedBackup => ({
  backup: backup(),
  cluster: cluster(),
  defaultImage: "quoin:dev",
  nowMs,
  ...change,
});

const plan = (change: Partial<ObservedBackup> = {}) => planBackup(observed(change));
const told = (change: Partial<ObservedBackup> = {}): string => {
  const { status } = plan(change);
  return `${status.phase} ${status.reason ?? ""}`.trimEnd();
};

test("planBackup() waits for the cluster and its members, then makes the Job of its name", () => {
  const { cluster: _none, ...nothing } = observed();
  assert.equal(planBackup(nothing).status.reason, "ClusterNotFound");
  assert.equal(told({ cluster: cluster({ members: [] }) }), "Pending ClusterNotReady");
  const { step, status } = plan();
  assert.equal(status.job, "one");
  assert.ok(step?.kind === "create");
  assert.equal(`${step.object.kind} ${step.object.metadata.name}`, "Job one");
});

test("planBackup() keeps a refusal of the Job on record until a try succeeds", () => {
  const first = plan();
  const refused = first.refused?.("exceeded quota");
  assert.equal(refused?.reason, "JobRefused");
  assert.match(refused?.message ?? "", /exceeded quota/);
  const second = plan({ backup: backup({}, refused) });
  assert.deepEqual(second.status, refused);
  assert.equal(second.step?.kind, "create");
});

test("planBackup() reports the Job's state while it runs", () => {
  assert.equal(told({ job: job() }), "Running Running");
  assert.equal(told({ job: job({ stuck: "ErrImagePull" }) }), "Running BackupStuck");
  const again = plan({ job: job({ report: failure("ClusterUnreachable") }) });
  assert.equal(again.status.reason, "AttemptFailed");
  assert.match(again.status.message ?? "", /ClusterUnreachable: it was/);
  assert.equal(told({ job: job({ controlled: false }) }), "Pending NameConflict");
});

test("planBackup() accepts a success only with this backup's manifest", () => {
  const { status, notice } = plan({ job: job({ state: "complete", report: success() }) });
  assert.equal(status.phase, "Succeeded");
  assert.equal(status.reason, undefined);
  assert.equal(status.artifact?.checksum, "sha256:ab");
  assert.equal(status.startTime, manifest().startTime);
  assert.equal(notice?.reason, "BackupSucceeded");
  for (const report of [
    success({ backup: "shop/two" }),
    { ...success(), uri: "s3://other/shop/demo/x.db" },
    { outcome: "Succeeded", message: "deleted", seconds: {} } as const,
  ]) {
    assert.equal(told({ job: job({ state: "complete", report }) }), "Unknown ResultUnknown");
  }
});

test("planBackup() warns that a backup without a quorum may lack writes", () => {
  const report = success({ possiblyStale: true });
  const { status, notice } = plan({ job: job({ state: "complete", report }) });
  assert.equal(status.possiblyStale, true);
  assert.equal(notice?.type, "Warning");
  assert.match(render(notice?.message ?? ""), /Keep older backups/);
});

test("planBackup() passes on the Job's warning, with fields in place of flags", () => {
  const report = { ...success({}), ...warningField([say`Choose ${option("lineage", "a")}.`]) };
  const { status, notice } = plan({ job: job({ state: "complete", report }) });
  assert.deepEqual(
    [status.warning, notice?.type],
    ["Choose source.location.lineage: a.", "Warning"],
  );
});

test("planBackup() names a problem of retention once, whether or not the warning repeats it", () => {
  const pruned = { deleted: 0, kept: 2, problem: "It is locked." };
  for (const more of [
    {},
    { warning: "Retention did not finish: It is locked.", version: quoinVersion },
  ]) {
    const report = { ...success({}), pruned, ...more };
    const { notice } = plan({ job: job({ state: "complete", report }) });
    assert.deepEqual(
      [notice?.type, render(notice?.message ?? "").match(/is locked/g)?.length],
      ["Warning", 1],
    );
  }
});

test("planBackup() never calls a Job without a report a success", () => {
  const ended = { state: "complete", endTime: ago(0) } as const;
  assert.equal(told({ job: job(ended) }), "Unknown ResultUnknown");
  const failed = { ...ended, state: "failed" } as const;
  assert.equal(
    told({ job: job({ ...failed, exitMessage: "OOMKilled" }) }),
    "Unknown ResultUnknown",
  );
  assert.equal(told({ backup: backup({}, { startTime: ago(1) }) }), "Unknown ResultUnknown");
  const adopted = { annotations: { "quoin.dev/job-uid": "x" } };
  assert.equal(told({ backup: backup({}, {}, adopted) }), "Unknown ResultUnknown");
  const { status } = plan({ job: job({ ...failed, exitMessage: "OOMKilled" }) });
  assert.match(status.message ?? "", /OOMKilled.*Earlier backups are untouched.*take another/s);
  assert.equal(status.conditions?.[0]?.status, "Unknown");
});

test("planBackup() fails with the report's reason, or with DeadlineExceeded", () => {
  const failed = { state: "failed", endTime: ago(0) } as const;
  const denied = job({ ...failed, report: failure("AccessDenied") });
  assert.equal(told({ job: denied }), "Failed AccessDenied");
  const late = job({ ...failed, failure: "DeadlineExceeded", report: failure("Interrupted") });
  assert.equal(told({ job: late }), "Failed DeadlineExceeded");
  const drill = { ...failure("DrillFailed"), manifest: manifest(), uri: success().uri ?? "" };
  const stored = plan({ job: job({ ...failed, report: drill }) });
  assert.equal(stored.status.artifact?.revision, 7);
  assert.equal(stored.status.verified, undefined);
});

test("planBackup() leaves an ended backup as it is, whatever becomes of its Job", () => {
  const status = plan({ job: job({ state: "complete", report: success() }) }).status;
  const later = plan({ backup: backup({}, status) });
  assert.deepEqual(later, { status });
});

const held = { finalizers: ["quoin.dev/delete-artifact"] };
const doomed = { ...held, deletionTimestamp: ago(0.01) };
const stored = planBackup(observed({ job: job({ state: "complete", report: success() }) })).status;

test("planBackup() keeps a finalizer only for deletionPolicy Delete, and removes it in the end", () => {
  const hold = (change: Partial<ObservedBackup>) => plan(change).step;
  assert.deepEqual(hold({ backup: backup({ deletionPolicy: "Delete" }) }), {
    kind: "hold",
    hasFinalizer: true,
  });
  assert.deepEqual(hold({ backup: backup({}, stored, held) }), {
    kind: "hold",
    hasFinalizer: false,
  });
  assert.equal(hold({ backup: backup({}, stored, { deletionTimestamp: ago(0) }) }), undefined);

  const spec = { deletionPolicy: "Delete" } as const;
  const going = backup(spec, stored, doomed);
  const step = hold({ backup: going });
  assert.ok(step?.kind === "create");
  const args = (step.object as Job).spec?.template.spec?.containers[0]?.args ?? [];
  assert.ok(args.includes("--key=shop/demo/20260101T000000Z-00000000.db.zst"), args.join(" "));
  assert.ok(args.includes("--lineage=lin"));
  assert.equal(hold({ backup: going, deleteJob: job() }), undefined);
  const gone = plan({ backup: going, deleteJob: job({ state: "complete" }) });
  assert.equal(gone.notice?.reason, "ArtifactDeleted");
  const failed = job({ state: "failed", report: failure("AccessDenied") });
  const left = plan({ backup: going, deleteJob: failed });
  assert.deepEqual(left.step, { kind: "hold", hasFinalizer: false });
  assert.match(
    render(left.notice?.message ?? ""),
    /s3:\/\/b\/p.*was not deleted.*it was AccessDenied/s,
  );
  const old = backup(spec, stored, { ...held, deletionTimestamp: ago(1) });
  assert.deepEqual(plan({ backup: old }).step, { kind: "hold", hasFinalizer: false });
});

test("planBackup() deletes no artifact that a running restore uses", () => {
  const spec = { deletionPolicy: "Delete" } as const;
  const inUse = [{ uri: stored.artifact?.uri ?? "", by: "EtcdRestore r1" }];
  const waiting = plan({ backup: backup(spec, stored, doomed), inUse });
  assert.deepEqual([waiting.step, waiting.requeueMs], [undefined, 5_000]);
  const late = backup(spec, stored, { ...held, deletionTimestamp: ago(1) });
  const { step, notice } = plan({ backup: late, inUse });
  assert.deepEqual(step, { kind: "hold", hasFinalizer: false });
  assert.match(render(notice?.message ?? ""), /was not deleted.*EtcdRestore r1 is using it/s);
  const other = [{ uri: "s3://b/p/shop/demo/other.db", by: "EtcdRestore r1" }];
  assert.equal(plan({ backup: backup(spec, stored, doomed), inUse: other }).step?.kind, "create");
});

test("planBackup() stops the running Job of a deleted backup with deletionPolicy Delete", () => {
  const spec = { deletionPolicy: "Delete" } as const;
  const going = backup(spec, { phase: "Running" }, doomed);
  const step = plan({ backup: going, job: job() }).step;
  assert.equal(step?.kind === "delete" && step.target, "Job");
  assert.equal(plan({ backup: going, job: job({ deleting: true }) }).step, undefined);
  assert.deepEqual(plan({ backup: going }).step, { kind: "hold", hasFinalizer: false });
});

const pod = (made: string, message: string, exitCode = 1, reason = "Error"): Pod =>
  ({
    metadata: { name: made, creationTimestamp: made },
    status: {
      containerStatuses: [{ name: "quoin", state: { terminated: { exitCode, message, reason } } }],
    },
  }) as unknown as Pod;

test("reduceJob() prefers a success of any attempt, else the last report, and ignores other messages", () => {
  const object = buildSaveJob(backup(), cluster(), image);
  const bad = pod(ago(3), JSON.stringify(failure("ClusterUnreachable")));
  const good = pod(ago(2), JSON.stringify(success()), 0, "Completed");
  const killed = pod(ago(1), "", 137, "OOMKilled");
  assert.equal(reduceJob(object, [bad, good, killed], "", nowMs).report?.outcome, "Succeeded");
  assert.equal(reduceJob(object, [killed, bad], "", nowMs).report?.reason, "ClusterUnreachable");
  const silent = reduceJob(object, [killed], "", nowMs);
  assert.equal(silent.report, undefined);
  assert.equal(silent.exitMessage, "OOMKilled");
  assert.equal(reduceJob(object, [bad], "", nowMs).state, "running");
  const final = pod(ago(1), JSON.stringify(failure("AccessDenied")), 3);
  assert.equal(
    reduceJob(object, [final], "", nowMs).state,
    "failed",
    "no other attempt will be made",
  );
  const other = reduceJob(object, [pod(ago(1), '{"hello": 1}')], "", nowMs);
  assert.equal(other.report, undefined);
  assert.match(other.exitMessage ?? "", /exit code 1: \{"hello": 1\}/);
});

test("planBackup() gives Ready, Reconciling or Stalled, also to backups that an older operator ended", () => {
  const state = (change: Partial<ObservedBackup>) =>
    plan(change)
      .status.conditions?.filter((c) => c.status === "True")
      .map((c) => c.type);
  assert.deepEqual(state({ job: job() }), ["Reconciling"]);
  assert.deepEqual(state({ backup: backup({}, { phase: "Succeeded" }) }), ["Ready"]);
  assert.deepEqual(state({ backup: backup({}, { phase: "Failed" }) }), ["Stalled"]);
});

test("only the Job of a cluster that is being deleted skips the proof of the log", () => {
  const live = cluster();
  const deleted = { ...live, metadata: { ...live.metadata, deletionTimestamp: ago(1) } };
  assert.doesNotMatch(JSON.stringify(plan().step), /BACKUP_SKIP_PROOF/);
  assert.match(
    JSON.stringify(plan({ cluster: deleted }).step),
    /BACKUP_SKIP_PROOF","value":"true"/,
  );
});
