// Tests that no backup is stored in plain text once encryption was asked for, and spec.lock.

import assert from "node:assert/strict";
import { test } from "node:test";
import { buildCronJob } from "../../../src/operator/backup/objects/cron-job.ts";
import { buildSaveJob } from "../../../src/operator/backup/objects/jobs.ts";
import { finalizer } from "../../../src/operator/backup/objects/names.ts";
import type { ObservedBackup } from "../../../src/operator/backup/observe/observe.ts";
import { finalBackupFinalizer } from "../../../src/operator/cluster/objects/index.ts";
import { planFinalBackup } from "../../../src/operator/cluster/plan/final-backup.ts";
import { type EtcdBackupSchedule, render } from "../../../src/operator/types/index.ts";
import { planBackup, planSchedule } from "../status/checked-plans.ts";
import {
  ago,
  backup,
  cluster,
  job,
  nowMs,
  observedSchedule,
  oldRefusal,
  schedule,
  success,
} from "./records.ts";

const encryption = { recipients: ["age1a"] };

const plan = (change: Partial<ObservedBackup>) =>
  planBackup({ backup: backup(), cluster: cluster(), defaultImage: "quoin:dev", nowMs, ...change });
const cronJobOf = (it: EtcdBackupSchedule) => buildCronJob(it, cluster(), "quoin:dev");

test("a backup fails if its Job has stored plain text although encryption was asked for", () => {
  const phaseAfter = (report: ReturnType<typeof success>) =>
    plan({ backup: backup({ encryption }), job: job({ state: "complete", report }) }).status.phase;
  assert.equal(phaseAfter(success()), "Failed");
  assert.equal(phaseAfter(success({ encryption })), "Succeeded");
});

const lost = (it: EtcdBackupSchedule): EtcdBackupSchedule => ({
  ...it,
  metadata: { ...it.metadata, annotations: { "quoin.dev/encrypted": "true" } },
});

test("a schedule that has lost its encryption starts nothing, and suspends a plain CronJob", () => {
  const observed = observedSchedule({ schedule: lost(schedule({ immediate: true })) });
  const { status, step } = planSchedule(observed);
  assert.deepEqual([status.conditions?.[0]?.reason, step], ["EncryptionDropped", undefined]);
  const stepWith = (it: EtcdBackupSchedule) =>
    planSchedule({ ...observed, cronJob: cronJobOf(it) }).step;
  assert.partialDeepStrictEqual(stepWith(schedule()), { kind: "suspend", suspend: true });
  assert.equal(stepWith(schedule({ suspend: true })), undefined);
  assert.equal(stepWith(schedule({ encryption })), undefined);
});

test("a hibernation and a deletion get no plain backup from a schedule that has lost its encryption", () => {
  const hibernation = {
    phase: "BackingUp",
    backup: "last",
    schedule: "nightly",
    since: ago(0),
  } as const;
  const observed = observedSchedule({ cluster: cluster({ hibernation }) });
  assert.equal(planSchedule(observed).step?.kind, "create");
  assert.equal(planSchedule({ ...observed, schedule: lost(schedule()) }).step, undefined);

  const { metadata, spec, ...rest } = cluster();
  const deleted = {
    ...rest,
    metadata: { ...metadata, finalizers: [finalBackupFinalizer], deletionTimestamp: ago(0) },
    spec: { ...spec, finalBackup: { scheduleRef: { name: "nightly" } } },
  };
  const final = planFinalBackup({ cluster: deleted, schedule: lost(schedule()) }, ago(0));
  assert.deepEqual([final.step, final.notice?.reason], [undefined, "FinalBackupFailed"]);
  assert.equal(final.status?.finalBackup?.options, undefined);
});

test("a plain CronJob stops if the one that encrypts cannot be built", () => {
  const { cluster: _gone, ...o } = observedSchedule({ schedule: schedule({ encryption }) });
  const { step } = planSchedule({ ...o, cronJob: cronJobOf(schedule()) });
  assert.partialDeepStrictEqual(step, { kind: "suspend", suspend: true });
});

test("status says for whom a backup is encrypted, and how it was opened", () => {
  const verified = { kind: "Restore", time: ago(0), decryption: "FileKey" } as const;
  const report = success({ encryption, verified });
  const { status } = plan({
    backup: backup({ encryption }),
    job: job({ state: "complete", report }),
  });
  assert.partialDeepStrictEqual(status, { artifact: encryption, verified });
  assert.match(status.conditions?.[1]?.message ?? "", /own key.*no private key/);
});

test("an image that does not know a flag is named as too old", () => {
  const report = oldRefusal("Unknown option '--encrypt-to'");
  const { reason, message } = plan({ job: job({ state: "failed", report }) }).status;
  assert.match(`${reason} ${message}`, /^ImageTooOld .*--encrypt-to.*spec.version/s);
});

test("no backup starts before a bootstrap restore has latched the cluster's id", () => {
  const { clusterID: _id, ...status } = cluster().status ?? {};
  const restoring = { ...cluster(), status: { ...status, clusterToken: "lin", seed: "demo-a" } };
  assert.equal(plan({ cluster: restoring }).status.reason, "ClusterNotReady");
  assert.equal(planSchedule(observedSchedule({ cluster: restoring })).step, undefined);
});

test("adopted members are backed up before they have answered with a quorum", () => {
  const { clusterID: _id, ...status } = cluster({ clusterToken: "lin" }).status ?? {};
  assert.equal(plan({ cluster: { ...cluster(), status } }).step?.kind, "create");
});

test("a lock reaches the Job, and a deletion leaves the artifact until the lock ends", () => {
  const spec = { lock: { period: "720h" }, deletionPolicy: "Delete" } as const;
  const { args } =
    buildSaveJob(backup(spec), cluster(), "quoin:dev").spec?.template.spec?.containers[0] ?? {};
  assert.deepEqual(args?.slice(-2), ["--lock-period=720h", "--lock-mode=Governance"]);
  const deletion = (until: string) => {
    const report = success({ lock: { mode: "Governance", until } });
    const { status } = plan({ job: job({ state: "complete", report }) });
    return plan({
      backup: backup(spec, status, { finalizers: [finalizer], deletionTimestamp: ago(0) }),
    });
  };
  const { step, notice } = deletion(ago(-5));
  assert.deepEqual(step, { kind: "hold", hasFinalizer: false });
  assert.match(render(notice?.message ?? ""), new RegExp(`delete it by hand after ${ago(-5)}`));
  assert.equal(deletion(ago(5)).step?.kind, "create");
});
