// Tests the plan of spec.finalBackup. test/kube/backup/final-backup.test.ts runs it on an API server.

import assert from "node:assert/strict";
import { test } from "node:test";
import { finalBackupFinalizer } from "../../../src/operator/cluster/objects/index.ts";
import type { ObservedFinalBackup } from "../../../src/operator/cluster/observe/final-backup.ts";
import { planFinalBackup } from "../../../src/operator/cluster/plan/final-backup.ts";
import {
  type EtcdBackupStatus,
  type EtcdCluster,
  type EtcdClusterStatus,
  optionsOf,
  render,
} from "../../../src/operator/types/index.ts";
import { ago, backup, cluster, schedule } from "./records.ts";

const release = { kind: "hold", isPresent: false };
const plan = (o: ObservedFinalBackup) => planFinalBackup(o, ago(0));

function held(status: EtcdClusterStatus = {}, metadata: object = {}): EtcdCluster {
  const base = cluster({ clusterID: "c1", ...status });
  return {
    ...base,
    metadata: { ...base.metadata, finalizers: [finalBackupFinalizer], ...metadata },
    spec: { ...base.spec, finalBackup: { scheduleRef: { name: "nightly" } } },
  };
}

const deleted = (status: EtcdClusterStatus = {}): EtcdCluster =>
  held(status, { deletionTimestamp: ago(1) });

test("a cluster without spec.finalBackup gets no finalizer and no status", () => {
  assert.deepEqual(plan({ cluster: cluster() }), {});
});

test("a refused finalizer is reported, and the cluster does not count as ready", () => {
  const { step, refused } = plan({ cluster: held({}, { finalizers: [] }), schedule: schedule() });
  assert.deepEqual(step, { kind: "hold", isPresent: true });
  const after = refused?.("forbidden");
  assert.equal(after?.step, undefined);
  assert.equal(after?.status?.finalBackup?.ready, false);
  assert.match(render(after?.notice?.message ?? ""), /: forbidden\n.*patch etcdclusters/);
});

test("the schedule of another cluster is not used", () => {
  const other = schedule({ clusterRef: { name: "other" } });
  const { step, notice } = plan({ cluster: deleted(), schedule: other });
  assert.equal(step, undefined);
  assert.match(render(notice?.message ?? ""), /nightly .*EtcdCluster other/);
});

test("the deletion of a hibernated cluster wakes it, unless it is paused or has no schedule", () => {
  for (const phase of ["Stopping", "Hibernated", "Waking"] as const) {
    const cluster = deleted({ hibernation: { phase, since: ago(2) } });
    assert.deepEqual(plan({ cluster, schedule: schedule() }), { wakes: true });
    assert.match(render(plan({ cluster }).notice?.message ?? ""), /nightly does not exist/);
    const paused = { ...cluster, spec: { ...cluster.spec, paused: true } };
    const { step, wakes, notice } = plan({ cluster: paused, schedule: schedule() });
    assert.deepEqual([step, wakes], [undefined, undefined]);
    assert.match(
      render(notice?.message ?? ""),
      /remove spec.paused.*remove spec.finalBackup \(this loses /s,
    );
  }
});

test("the copy of one schedule does not stand in for another that is missing", () => {
  const copy = { ready: true, message: "", schedule: "weekly", options: optionsOf(schedule()) };
  const { status } = plan({ cluster: held({ finalBackup: copy }) });
  assert.equal(status?.finalBackup?.ready, false);
  assert.equal(status?.finalBackup?.options, undefined);
});

test("the backup is verified even if the schedule's backups are not", () => {
  const { step } = plan({ cluster: deleted(), schedule: schedule({ verify: "None" }) });
  assert.ok(step?.kind === "create");
  assert.equal(step.object.spec.verify, "Checksum");
  assert.equal(step.object.metadata.ownerReferences, undefined);
});

const outcomes: [EtcdBackupStatus, reason: string, isReleased: boolean][] = [
  [{}, "FinalBackup", false],
  [{ phase: "Running", reason: "AttemptFailed" }, "FinalBackup", false],
  [{ phase: "Running", reason: "BackupStuck" }, "FinalBackupFailed", false],
  [{ phase: "Pending", reason: "JobRefused" }, "FinalBackupFailed", false],
  [{ phase: "Failed", reason: "AccessDenied" }, "FinalBackupFailed", false],
  [{ phase: "Unknown", reason: "ResultUnknown" }, "FinalBackupFailed", false],
  [{ phase: "Succeeded", possiblyStale: true }, "FinalBackupFailed", false],
  [{ phase: "Succeeded" }, "FinalBackupSucceeded", true],
];
for (const [status, reason, isReleased] of outcomes) {
  test(`a backup with status ${JSON.stringify(status)} gives ${reason}`, () => {
    const seen = { cluster: deleted(), schedule: schedule(), backup: backup({}, status) };
    const { step, notice } = plan(seen);
    assert.deepEqual([notice?.reason, step], [reason, isReleased ? release : undefined]);
  });
}

test("adopted volumes hold the deletion, although their members have not answered yet", () => {
  const step = (status: EtcdClusterStatus) =>
    plan({ cluster: { ...deleted(), status }, schedule: schedule() }).step?.kind;
  assert.equal(step({ clusterToken: "t" }), "create");
  assert.equal(step({ clusterToken: "t", seed: "demo-a" }), "hold");
});

test("a cluster that never had a member is released", () => {
  const { step, notice } = plan({ cluster: { ...deleted(), status: {} }, schedule: schedule() });
  assert.deepEqual([notice?.reason, step], ["FinalBackupSkipped", release]);
});

test("a final backup that waits for a cluster that has not formed needs the user", () => {
  const waiting = backup({}, { phase: "Pending", reason: "ClusterNotReady", message: "" });
  const { notice } = plan({ cluster: deleted(), schedule: schedule(), backup: waiting });
  assert.equal(notice?.reason, "FinalBackupFailed");
});
