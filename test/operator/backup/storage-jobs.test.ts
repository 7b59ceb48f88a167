// Tests the plans of spec.reverify and spec.copy.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseOptions } from "../../../rigs/storage/backup-options.ts";
import type { JobReport } from "../../../src/backup/index.ts";
import { messageField, warningField } from "../../../src/backup/report.ts";
import { option, say } from "../../../src/backup/wording.ts";
import { buildCronJob } from "../../../src/operator/backup/objects/cron-job.ts";
import {
  buildVerifyCronJob,
  copyDigest,
} from "../../../src/operator/backup/objects/storage-jobs.ts";
import {
  type BackupJob,
  type CopyJob,
  type ObservedSchedule,
  observeSchedule,
} from "../../../src/operator/backup/observe/observe.ts";
import type { KubeApi, Resource } from "../../../src/operator/runtime/index.ts";
import {
  type EtcdBackup,
  type EtcdBackupScheduleSpec,
  type EtcdBackupScheduleStatus,
  type EtcdBackupStatus,
  type Job,
  resources,
  type V1JobSpec,
} from "../../../src/operator/types/index.ts";
import { planSchedule } from "../status/checked-plans.ts";
import {
  ago,
  backup,
  cluster,
  done,
  failure,
  job,
  nowMs,
  observedSchedule,
  schedule,
} from "./records.ts";

const keyAt = (hours: number): string => `shop/demo/${ago(hours).replace(/[-:]/g, "")}-00000000.db`;

function stored(name: string, hours: number): EtcdBackup {
  const made = done(name, hours, "verified");
  const figures = { sizeBytes: 1, checksum: "", revision: 1, compactRevision: 0, hashKV: 1 };
  const artifact = { ...figures, uri: `s3://b/p/${keyAt(hours)}`, clusterID: "c1" };
  return { ...made, status: { ...made.status, artifact, lineage: "lin" } };
}

const newer = stored("newer", 2);
const older = stored("older", 26);
const reverify = { schedule: "@weekly" };
const credentialsSecretRef = { name: "second" };
const copy = {
  destination: { s3: { bucket: "c", credentialsSecretRef } },
  retention: { keepLast: 2 },
};

/** A schedule with two backups, whose CronJobs are up to date. */
function observed(
  spec: Partial<EtcdBackupScheduleSpec>,
  status?: EtcdBackupScheduleStatus,
): ObservedSchedule {
  const o = observedSchedule({ schedule: schedule(spec, status), backups: [newer, older] });
  const cronJob = buildCronJob(o.schedule, cluster(), o.defaultImage);
  return { ...o, cronJob, verifyCronJob: spec.reverify && buildVerifyCronJob(o, spec.reverify) };
}

const told = (status: EtcdBackupScheduleStatus | undefined, type: string): string => {
  const found = status?.conditions?.find((it) => it.type === type);
  return `${found?.status} ${found?.reason}`;
};

/** What the Job's own program makes of its arguments. */
const parsed = (spec: V1JobSpec | undefined) =>
  parseOptions(spec?.template.spec?.containers[0]?.args?.slice(1) ?? [], {});

function check(damagedKeys: string[], damaged = damagedKeys.length, hours = 1): BackupJob {
  const checked = { passed: 1, damaged, damagedKeys };
  const report: JobReport = { ...failure("HashMismatch"), checked };
  return job({ state: damaged > 0 ? "failed" : "complete", startTime: ago(hours), report });
}

const afterChecks = (verifyJobs: BackupJob[], status?: EtcdBackupScheduleStatus) =>
  planSchedule({ ...observed({ reverify, rpoSeconds: 86_400 }, status), verifyJobs });

test("the check gets a CronJob with the schedule's keys and settings, also without a cluster", () => {
  const encryption = { recipients: ["age1a"], identitySecretRef: { name: "key" } };
  const spec = { encryption, timeZone: "Etc/UTC", job: { serviceAccountName: "backups" } };
  const { cluster: _gone, ...o } = observed({
    ...spec,
    reverify: { ...reverify, verify: "Restore" },
  });
  const { step } = planSchedule({ ...o, verifyCronJob: undefined });
  assert.ok(step?.kind === "apply");
  const { jobTemplate, ...timing } = (step.object as ReturnType<typeof buildCronJob>).spec ?? {};
  assert.partialDeepStrictEqual(timing, {
    ...reverify,
    timeZone: "Etc/UTC",
    concurrencyPolicy: "Forbid",
  });
  assert.partialDeepStrictEqual(parsed(jobTemplate?.spec), {
    kind: "verify",
    verify: "Restore",
    source: { schedule: "shop/nightly" },
    keys: { identityFiles: ["/etc/quoin/backup-identity/identity"] },
  });
  assert.partialDeepStrictEqual(jobTemplate?.spec?.template, {
    metadata: { labels: { "quoin.dev/backup-of": "demo" } },
    spec: spec.job,
  });
});

test("the check's CronJob goes with its field, and a foreign or refused one is reported", () => {
  const o = observed({ reverify });
  assert.equal(planSchedule(o).step, undefined);
  assert.equal(told(planSchedule(o).status, "BackupsIntact"), "Unknown NotCheckedYet");
  const removed = planSchedule({ ...o, schedule: schedule() });
  assert.partialDeepStrictEqual(removed.step, { kind: "delete", name: "nightly-verify" });
  const foreign = { apiVersion: "batch/v1", kind: "CronJob", metadata: { name: "nightly-verify" } };
  assert.equal(
    planSchedule({ ...o, schedule: schedule(), verifyCronJob: foreign }).step,
    undefined,
  );
  assert.equal(
    told(planSchedule({ ...o, verifyCronJob: foreign }).status, "BackupsIntact"),
    "Unknown CheckRefused",
  );

  const refused = planSchedule({ ...o, verifyCronJob: undefined }).refused?.("exceeded quota");
  assert.equal(told(refused, "BackupsIntact"), "Unknown CheckRefused");
  assert.equal(told(refused, "BackupReady"), "True UpToDate");
  const again = planSchedule({ ...observed({ reverify }, refused), verifyCronJob: undefined });
  assert.deepEqual(again.status, refused);
});

test("a damaged backup counts neither for restores nor for the RPO, until a check passes", () => {
  const { status, notice } = afterChecks([check([keyAt(2)])], afterChecks([]).status);
  assert.equal(told(status, "BackupsIntact"), "False BackupDamaged");
  assert.equal(told(status, "BackupReady"), "False RPOExceeded");
  assert.deepEqual([status.lastVerifiedBackup, notice?.type], ["older", "Warning"]);
  for (const later of [
    [],
    [job({ state: "failed", report: failure("AccessDenied") })],
    [check([], 0, 9)],
  ])
    assert.deepEqual(afterChecks(later, status).status, status);
  assert.equal(planSchedule(observed({}, status)).status.lastVerifiedBackup, "older");

  const repaired = afterChecks([check([], 0, 0.5)], status).status;
  assert.equal(told(repaired, "BackupsIntact"), "True Intact");
  assert.deepEqual([repaired.lastVerifiedBackup, repaired.suspectBackups], ["newer", undefined]);
});

test("damage that a report does not name makes the backups before the named ones suspect", () => {
  const suspects = (it: BackupJob) => afterChecks([it]).status.suspectBackups;
  assert.equal(suspects(check([keyAt(9)])), undefined);
  assert.equal(suspects(check([keyAt(9), keyAt(50)], 6)), undefined);
  assert.deepEqual(suspects(check([keyAt(1.5), keyAt(9)], 6)), ["older"]);
  assert.deepEqual(suspects(check([keyAt(1.5)], 6)), ["newer", "older"]);
  assert.deepEqual(suspects(check([], 6, 3)), ["older"]);
});

test("a check that cannot run is reported, and does not change BackupReady", () => {
  for (const bad of [
    job({ stuck: "CreateContainerConfigError" }),
    job({ state: "failed", failure: "DeadlineExceeded" }),
    job({ state: "failed", report: failure("AccessDenied") }),
  ]) {
    const { status } = afterChecks([bad, check([])]);
    assert.equal(told(status, "BackupsIntact"), "Unknown CheckFailed");
    assert.equal(told(status, "BackupReady"), "True UpToDate");
  }
  assert.equal(told(afterChecks([job(), check([])]).status, "BackupsIntact"), "True Intact");
});

const copyJob = (change: Partial<CopyJob> = {}): CopyJob => ({
  ...job({ name: "nightly-copy-s-uid", startTime: ago(0) }),
  digest: copyDigest(schedule({ copy }), newer),
  prunes: true,
  ...change,
});

const copying = (change: Partial<ObservedSchedule>, status?: EtcdBackupScheduleStatus) =>
  planSchedule({ ...observed({ copy }, status), ...change });

function created({ step }: ReturnType<typeof copying>): V1JobSpec | undefined {
  assert.ok(step?.kind === "create");
  return (step.object as Job).spec;
}

test("each successful backup is followed by one copy, whose Job is then deleted", () => {
  const none = copying({ backups: [done("bad", 1, "Failed")] });
  assert.deepEqual([told(none.status, "Copied"), none.step], ["Unknown NothingToCopy", undefined]);
  const spec = created(copying({}));
  const wanted = { kind: "copy", lineage: "lin", to: { bucket: "c" }, retention: copy.retention };
  assert.partialDeepStrictEqual(parsed(spec), wanted);
  assert.deepEqual(spec?.template.spec?.containers[0]?.envFrom, [
    { prefix: "TO_", secretRef: credentialsSecretRef },
  ]);
  assert.equal(spec?.template.metadata?.labels?.["quoin.dev/backup-of"], "demo");

  const next = { backups: [stored("next", 0), newer] };
  assert.equal(copying({ ...next, copyJob: copyJob() }).step, undefined);
  const { status, step } = copying({ copyJob: copyJob({ state: "complete" }) });
  assert.deepEqual([told(status, "Copied"), step?.kind], ["True CopyComplete", "delete"]);
  assert.equal(copying({}, status).step, undefined);
  assert.equal(told(copying(next, status).status, "Copied"), "Unknown Copying");
  assert.equal(copying(next, status).step?.kind, "create");
  assert.equal(copying({ ...next, copyJob: copyJob({ deleting: true }) }, status).step, undefined);
});

test("Copied is False while a restore from the second storage would not take the newest backup", () => {
  const command = "`quoin backup delete s3://b --key=k --lineage=l`";
  const reporting = (uid: string, outlook: "Other" | "Unverified" | "Newest"): CopyJob => {
    const warning = say`Choose ${option("key", "k")}, or run ${command}.`;
    const report = {
      outcome: "Succeeded",
      ...messageField(warning),
      ...warningField([warning]),
      outlook,
      seconds: {},
    } as const;
    return copyJob({ uid, state: "complete", report });
  };
  const { status } = copying({ copyJob: reporting("1", "Other") });
  assert.equal(told(status, "Copied"), "False CopyNotRestorable");
  assert.equal(status.copy?.restoreProblem, `Choose source.location.key: k, or run ${command}.`);
  assert.deepEqual([status.copy?.consecutiveFailures, copying({}, status).step], [0, undefined]);
  for (const outlook of ["Newest", "Unverified"] as const) {
    const later = copying({ copyJob: reporting("2", outlook) }, status);
    assert.equal(told(later.status, "Copied"), "True CopyComplete");
  }
});

test("a failed copy is tried again after a pause that doubles up to an hour", () => {
  let status: EtcdBackupScheduleStatus | undefined;
  for (const [i, minutes] of [1, 2, 4, 8, 16, 32, 60, 60].entries()) {
    const failed = copyJob({ uid: `${i}`, state: "failed", report: failure("AccessDenied") });
    status = copying({ copyJob: failed }, status).status;
    assert.equal(told(status, "Copied"), "False CopyFailed");
    assert.equal(told(status, "BackupReady"), "True UpToDate");
    const dueMs = nowMs + minutes * 60_000;
    const waiting = copying({ copyJob: failed, nowMs: dueMs - 1 }, status);
    assert.deepEqual([waiting.step, waiting.status], [undefined, status]);
    assert.equal(copying({ copyJob: failed, nowMs: dueMs }, status).step?.kind, "delete");
    assert.equal(copying({ nowMs: dueMs }, status).step?.kind, "create");
  }
});

test("a copy whose pod does not start is given up, and at once if its spec is outdated", () => {
  const stuck = (change: Partial<CopyJob>) =>
    copying({ copyJob: copyJob({ stuck: "no Secret", ...change }) });
  assert.equal(stuck({}).step, undefined);
  for (const { status, step } of [stuck({ startTime: ago(0.1) }), stuck({ digest: "old" })]) {
    assert.deepEqual([told(status, "Copied"), step?.kind], ["False CopyFailed", "delete"]);
    assert.match(status.copy?.message ?? "", /\bpod .*: no Secret/s);
  }
});

test("a refused copy counts as a failure, and lets the check's CronJob be applied", () => {
  const without = (status?: EtcdBackupScheduleStatus) =>
    planSchedule({ ...observed({ copy, reverify }, status), verifyCronJob: undefined });
  const refused = without().refused?.("exceeded quota");
  assert.match(refused?.copy?.message ?? "", /exceeded quota/);
  assert.equal(without(refused).step?.kind, "apply");
});

test("the copy's retention is off during a restore", () => {
  const spec = created(copying({ inUse: [keyAt(26)] }));
  assert.equal("retention" in (parsed(spec) as object), false);
  const { status, step } = copying({ inUse: [keyAt(26)], copyJob: copyJob() });
  assert.deepEqual([step?.kind, status.copy], ["delete", undefined]);
  assert.equal(
    copying({ inUse: [keyAt(26)], copyJob: copyJob({ prunes: false }) }).step,
    undefined,
  );
});

test("a restore from another folder of the storage leaves the copy alone", () => {
  const inUse = [`archive/${keyAt(26)}`];
  assert.partialDeepStrictEqual(parsed(created(copying({ inUse }))), {
    retention: copy.retention,
  });
  assert.equal(copying({ inUse, copyJob: copyJob() }).step, undefined);
});

test("a schedule that encrypts copies no plain text", () => {
  const encrypting = planSchedule(observed({ copy, encryption: { recipients: ["age1a"] } }));
  assert.partialDeepStrictEqual(parsed(created(encrypting)), { onlyEncrypted: true });
  assert.partialDeepStrictEqual(parsed(created(copying({}))), { onlyEncrypted: false });
});

test("a final or safety backup is followed by a copy, but not during a restore", () => {
  const { status } = copying({ copyJob: copyJob({ state: "complete" }) });
  const after = (hours: number, change: Partial<ObservedSchedule> = {}) =>
    copying({ finalAndSafety: [done("undo-safety-1a2b3", hours, "verified")], ...change }, status);
  assert.equal(after(100).step, undefined);
  assert.equal(after(0.2).step?.kind, "create");
  assert.equal(after(0.2, { backups: [] }).step?.kind, "create");
  const restoring = after(0.2, { inUse: [keyAt(26)] });
  assert.notEqual(restoring.step?.kind, "create");
  assert.equal(told(restoring.status, "Copied"), "Unknown Copying");
});

test("a schedule copies only the final backups of its own cluster, storage and time", async () => {
  const stored = (name: string, folder = "b/p/shop/demo", hours = 1): EtcdBackup => {
    const artifact = { uri: `s3://${folder}/1.db` };
    const status = { phase: "Succeeded", artifact } as EtcdBackupStatus;
    return backup({}, status, { name, creationTimestamp: ago(hours) });
  };
  const backups = [
    stored("demo-final-00000001"),
    stored("demo-final-00000002", "c/p/shop/demo"),
    stored("demo-2-final-00000003", "b/p/shop/demo-2"),
    stored("demo-final-00000004", "b/p/shop/demo", 3),
    stored("by-hand"),
  ];
  const list = async (it: Resource) => ({ items: it === resources.etcdBackups ? backups : [] });
  const api = { get: async () => undefined, list } as unknown as KubeApi;
  const { signal } = new AbortController();
  const own = schedule({ copy });
  const { finalAndSafety } = await observeSchedule(
    { ...own, metadata: { ...own.metadata, creationTimestamp: ago(2) } },
    { api, live: api, memory: {}, defaultImage: "", nowMs, signal },
  );
  assert.deepEqual(finalAndSafety, backups.slice(0, 1));
});

test("one list of pods shows who holds each of a schedule's volumes", async () => {
  const stranded = (claimName: string) => ({
    metadata: { name: `on-${claimName}`, deletionTimestamp: ago(1) },
    spec: {
      nodeName: "dead",
      containers: [{ name: "quoin", volumeMounts: [{ name: "v" }] }],
      volumes: [{ name: "v", persistentVolumeClaim: { claimName } }],
    },
    status: { phase: "Running" },
  });
  let podLists = 0;
  const list = async (it: Resource) => {
    if (it !== resources.pods) return { items: [] };
    podLists++;
    return { items: [stranded("second"), stranded("first")] };
  };
  const api = { get: async () => undefined, list } as unknown as KubeApi;
  const { signal } = new AbortController();
  const on = (claimName: string) => ({ destination: { pvc: { claimName } } });
  const { holder, copyHolder } = await observeSchedule(
    schedule({ ...on("first"), copy: on("second") }),
    { api, live: api, memory: {}, defaultImage: "", nowMs, signal },
  );
  assert.deepEqual([holder?.name, copyHolder?.name], ["on-first", "on-second"]);
  assert.equal(podLists, 1);
});
