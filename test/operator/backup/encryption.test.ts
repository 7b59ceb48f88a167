// Tests that no backup is stored in plain text once encryption was asked for, and spec.lock.

import assert from "node:assert/strict";
import { test } from "node:test";
import { buildCronJob, buildImmediate } from "../../../src/operator/backup/objects/cron-job.ts";
import { buildSaveJob } from "../../../src/operator/backup/objects/jobs.ts";
import { finalizer } from "../../../src/operator/backup/objects/names.ts";
import type { ObservedBackup } from "../../../src/operator/backup/observe/observe.ts";
import {
  buildLastBackup,
  finalBackupFinalizer,
} from "../../../src/operator/cluster/objects/index.ts";
import { planFinalBackup } from "../../../src/operator/cluster/plan/final-backup.ts";
import { type EtcdBackupSchedule, optionsOf, render } from "../../../src/operator/types/index.ts";
import { planBackup, planSchedule } from "../status/checked-plans.ts";
import {
  ago,
  backup,
  cluster,
  failure,
  job,
  nowMs,
  observedSchedule,
  schedule,
  success,
} from "./records.ts";

const encryption = { recipients: ["age1a"] };
const mark = { "quoin.dev/encrypted": "true" };
const applied = (spec: unknown) => ({
  "kubectl.kubernetes.io/last-applied-configuration": JSON.stringify({ spec }),
});
const signs = [mark, applied({ encryption })];

const plan = (change: Partial<ObservedBackup>) =>
  planBackup({ backup: backup(), cluster: cluster(), defaultImage: "quoin:dev", nowMs, ...change });
const cronJobOf = (it: EtcdBackupSchedule) => buildCronJob(it, cluster(), "quoin:dev");
const withMetadata = (it: EtcdBackupSchedule, metadata: object): EtcdBackupSchedule => ({
  ...it,
  metadata: { ...it.metadata, ...metadata },
});

test("the operator marks the EtcdBackups that it makes with encryption", () => {
  for (const [it, wanted] of [
    [schedule({ encryption }), mark],
    [schedule(), {}],
  ] as const) {
    assert.deepEqual(buildImmediate(it).metadata.annotations, wanted);
    assert.deepEqual(
      buildLastBackup(cluster(), "last", optionsOf(it)).metadata.annotations,
      wanted,
    );
  }
});

test("an EtcdBackup that has lost its encryption gets no Job, and accepts no plain text", () => {
  for (const annotations of signs) {
    const lost = backup({}, undefined, { annotations });
    const { status, step } = plan({ backup: lost });
    assert.deepEqual(
      [status.phase, status.reason, step],
      ["Failed", "EncryptionDropped", undefined],
    );
    const phaseAfter = (report: ReturnType<typeof success>) =>
      plan({ backup: lost, job: job({ state: "complete", report }) }).status.phase;
    assert.equal(phaseAfter(success()), "Failed");
    assert.equal(phaseAfter(success({ encryption })), "Succeeded");
  }
  for (const annotations of [applied({}), applied(null), { "quoin.dev/encrypted": "false" }])
    assert.equal(plan({ backup: backup({}, undefined, { annotations }) }).step?.kind, "create");
});

test("a schedule that has lost its encryption starts nothing, and suspends a plain CronJob", () => {
  for (const annotations of signs) {
    const lost = withMetadata(schedule({ immediate: true }), { annotations });
    const { status, step } = planSchedule(observedSchedule({ schedule: lost }));
    assert.deepEqual([status.conditions?.[0]?.reason, step], ["EncryptionDropped", undefined]);
    const stepWith = (it: EtcdBackupSchedule) =>
      planSchedule(observedSchedule({ schedule: lost, cronJob: cronJobOf(it) })).step;
    assert.partialDeepStrictEqual(stepWith(schedule()), { kind: "suspend", suspend: true });
    assert.equal(stepWith(schedule({ suspend: true })), undefined);
    assert.equal(stepWith(schedule({ encryption })), undefined);
  }
});

test("only an edit of the spec turns a CronJob's encryption off", () => {
  const cronJob = cronJobOf(schedule({ encryption }));
  const stepOf = (it: EtcdBackupSchedule) =>
    planSchedule(observedSchedule({ schedule: it, cronJob })).step?.kind;
  assert.equal(stepOf(schedule()), undefined);
  assert.equal(stepOf(withMetadata(schedule(), { generation: 2 })), "apply");
  assert.equal(stepOf(withMetadata(schedule({ encryption }), { generation: 2 })), "apply");
});

test("a plain CronJob stops if the one that encrypts cannot be built", () => {
  const { cluster: _gone, ...o } = observedSchedule({ schedule: schedule({ encryption }) });
  const { step } = planSchedule({ ...o, cronJob: cronJobOf(schedule()) });
  assert.partialDeepStrictEqual(step, { kind: "suspend", suspend: true });
});

test("a hibernation and a deletion get no plain backup from a schedule that has lost its encryption", () => {
  const cronJob = cronJobOf(schedule({ encryption }));
  const hibernation = {
    phase: "BackingUp",
    backup: "last",
    schedule: "nightly",
    since: ago(0),
  } as const;
  const { status, step } = planSchedule(
    observedSchedule({ cluster: cluster({ hibernation }), cronJob }),
  );
  assert.partialDeepStrictEqual(step, {
    object: { metadata: { name: "last", annotations: mark } },
  });

  const { metadata, spec, ...rest } = cluster();
  const deleted = {
    ...rest,
    metadata: { ...metadata, finalizers: [finalBackupFinalizer], deletionTimestamp: ago(0) },
    spec: { ...spec, finalBackup: { scheduleRef: { name: "nightly" } } },
  };
  for (const lost of [schedule({}, status), withMetadata(schedule(), { annotations: mark })]) {
    const final = planFinalBackup({ cluster: deleted, schedule: lost }, ago(0));
    assert.deepEqual([final.step, final.notice?.reason], [undefined, "FinalBackupFailed"]);
    assert.equal(final.status?.finalBackup?.options, undefined);
  }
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
  const report = { ...failure("InvalidConfig"), message: "Unknown option '--encrypt-to'" };
  const { message } = plan({ job: job({ state: "failed", report }) }).status;
  assert.match(
    message ?? "",
    /too old.*Nothing was stored.*--encrypt-to.*upgrade the cluster's image/s,
  );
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

test("a schedule names the applied safeguards that it lacks, and keeps running", () => {
  const lock = { period: "720h" };
  const destination = { s3: { bucket: "b", kmsKeyID: "k" } };
  const annotations = applied({ destination, lock, copy: { destination }, reverify: null });
  const planOf = (it: EtcdBackupSchedule) =>
    planSchedule(
      observedSchedule({ schedule: withMetadata(it, { annotations }), cronJob: cronJobOf(it) }),
    );
  const { status, step } = planOf(schedule());
  assert.equal(step, undefined);
  const lost = /set it: spec.destination.s3.kmsKeyID, spec.lock, spec.copy\.\n- .* definitions/;
  assert.match(status.conditions?.[0]?.message ?? "", lost);
  const whole = planOf(schedule({ destination, lock, copy: { destination } }));
  assert.equal(
    whole.status.conditions?.[0]?.message,
    "this schedule has no verified backup yet\n- To back up now, run kubectl -n shop create job --from=cronjob/nightly-backup nightly-$(date +%s)",
  );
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
