// Tests what the prediction of a loss is made from, and what follows from it.

import assert from "node:assert/strict";
import { test } from "node:test";
import { generateIdentity, identityToRecipient } from "age-encryption";
import type { JobReport } from "../../../src/backup/index.ts";
import { BackupScheduleController } from "../../../src/operator/backup/controller.ts";
import { buildCronJob } from "../../../src/operator/backup/objects/cron-job.ts";
import type { ObservedSchedule } from "../../../src/operator/backup/observe/observe.ts";
import { storedStatus } from "../../../src/operator/backup/plan/stored.ts";
import { NamedSecretReader } from "../../../src/operator/cluster/observe/index.ts";
import { createMetrics } from "../../../src/operator/metrics.ts";
import { KubeError } from "../../../src/operator/runtime/index.ts";
import {
  type AfterLoss,
  apiVersion,
  conditionOf,
  type EtcdBackup,
  type EtcdBackupScheduleSpec,
  type EtcdBackupScheduleStatus,
} from "../../../src/operator/types/index.ts";
import type { Clock } from "../../../src/ports/index.ts";
import * as records from "../backup/records.ts";
import { planBackup, planSchedule } from "../status/checked-plans.ts";
import { playStory } from "../story.ts";

const { ago, cluster, schedule } = records;
const folder = "s3://b/p/shop/demo";

function backupOf(report: JobReport): EtcdBackup {
  const backup = records.backup();
  const job = records.job({ state: "complete", report });
  const observed = { backup, job, cluster: cluster(), defaultImage: "q", nowMs: records.nowMs };
  return { ...backup, status: planBackup(observed).status };
}

function observedWith(
  spec: Partial<EtcdBackupScheduleSpec>,
  status: EtcdBackupScheduleStatus,
  backups: readonly EtcdBackup[] = [],
): ObservedSchedule {
  const nightly = schedule(spec, { cronJob: "nightly-backup", ...status });
  const cronJob = buildCronJob(nightly, cluster(), "quoin:dev");
  return records.observedSchedule({ schedule: nightly, cronJob, backups });
}

test("status.stored has what the newest backup's report knows, and outlives its EtcdBackup", () => {
  const origin = { sequence: 1, site: "here" };
  const report = records.success({ origin, encryption: { recipients: ["age1a"] } });
  const { stored } = planSchedule(observedWith({}, {}, [backupOf(report)])).status;
  assert.deepEqual(stored, {
    folder,
    time: ago(1),
    revision: 7,
    key: records.manifest().key,
    lineage: "lin",
    site: "here",
    encrypted: true,
    recipients: ["age1a"],
  });
  const destination = { s3: { bucket: "new" } };
  for (const spec of [{}, { destination }])
    assert.deepEqual(planSchedule(observedWith(spec, { stored })).status.stored, stored);
});

test("status.stored says why a restore would not take the newest backup", () => {
  const { verified: _, ...manifest } = records.manifest();
  const problemOf = (change: Partial<JobReport>) =>
    planSchedule(observedWith({}, {}, [backupOf({ ...records.success(), ...change })])).status
      .stored?.problem;
  assert.equal(problemOf({ outlook: "Newest" }), undefined);
  assert.equal(problemOf({ outlook: "Other" }), "Ambiguous");
  assert.equal(problemOf({ manifest, outlook: "Unchecked" }), "Unverified");
  assert.equal(problemOf({ manifest, outlook: "Newest" }), undefined);
});

test("status.stored has no time while the archive grows, and gets one when it stops", () => {
  const archive = { history: "h1", completeTime: ago(0.5) };
  const backup = backupOf(records.success());
  const stored = storedStatus(observedWith({ continuous: {} }, { archive }), backup, true);
  assert.deepEqual(stored, { folder, history: "h1", lineage: "lin" });
  const stopped = observedWith({}, { archive, stored });
  assert.deepEqual(storedStatus(stopped, backup, false), { ...stored, time: ago(0.5) });
  const moved = observedWith(
    { continuous: {}, destination: { s3: { bucket: "new" } } },
    { archive, stored },
  );
  assert.equal(storedStatus(moved, undefined, true)?.folder, folder);
  const shared = observedWith(
    { continuous: {} },
    { archive: { ...archive, hasRestoreProblem: true } },
  );
  assert.equal(storedStatus(shared, backup, true)?.problem, "Ambiguous");
});

test("status.stored takes the site of a later safety backup of the same members", () => {
  const backup = backupOf(records.success({ origin: { sequence: 1, site: "old" } }));
  const siteAfter = (startTime: string, clusterID?: string): string | undefined => {
    const artifact = { ...backup.status?.artifact, ...(clusterID && { clusterID }) };
    const status = { ...backup.status, startTime, site: "new", artifact };
    const finalAndSafety = [{ ...backup, status } as EtcdBackup];
    return storedStatus({ ...observedWith({}, {}), finalAndSafety }, backup, false)?.site;
  };
  assert.equal(siteAfter(ago(0.5)), "new");
  assert.equal(siteAfter(ago(2)), "old");
  assert.equal(siteAfter(ago(0.5), "restored"), "old");
});

test("a problem of the prediction ends BackupReady, unless the backups have one of their own", () => {
  const readiness = (afterLoss: AfterLoss, backups = [records.done("night", 1, "verified")]) => {
    const plan = planSchedule({
      ...observedWith({}, {}, backups),
      cluster: cluster({ afterLoss }),
    });
    const { status, reason } =
      conditionOf({ ...schedule(), status: plan.status }, "BackupReady") ?? {};
    return `${status} ${reason}`;
  };
  const waits = { outcome: "Waits", message: "the cluster would wait" } as const;
  assert.equal(readiness(waits), "True UpToDate");
  assert.equal(readiness({ ...waits, problem: "a key is left" }), "False WouldNotRecover");
  assert.equal(readiness({ ...waits, problem: "a key is left" }, []), "False NeverBackedUp");
});

test("a change of the prediction's problem wakes the cluster's schedules", async () => {
  const api = {
    get: () => Promise.reject(new KubeError(404, "", "no")),
    list: () => Promise.resolve({ items: [] }),
  };
  const clock = { wallMs: () => records.nowMs, nowMs: () => 0 };
  const metrics = createMetrics(
    () => 0,
    () => new Map(),
    () => 0,
  );
  const platform = { podIds: () => undefined };
  const controller = new BackupScheduleController({ api, clock, metrics, platform } as never);
  // The controller learns of a schedule before it writes, and this API server takes no write.
  const { signal } = new AbortController();
  await assert.rejects(controller.reconcile(schedule(), {} as never, signal));
  const sound = cluster({ afterLoss: { outcome: "Newest", message: "" } });
  const unsound = cluster({ afterLoss: { outcome: "Waits", message: "", problem: "a key" } });
  assert.deepEqual(controller.concerns(unsound, sound), ["nightly"]);
  assert.deepEqual(controller.concerns(sound, unsound), ["nightly"]);
  assert.deepEqual(controller.concerns(unsound, unsound), []);
});

test("the named Secrets are read once in five minutes, and only their public keys are kept", async () => {
  const identity = await generateIdentity();
  const ownerReferences = [{ apiVersion, kind: "EtcdUser", name: "root" }];
  const all: Record<string, object> = {
    key: { metadata: {}, data: { identity: btoa(`# mine\n${identity}\n`) } },
    pw: { metadata: { ownerReferences } },
  };
  let reads = 0;
  let nowMs = 0;
  const reader = new NamedSecretReader({
    get: (_resource, _namespace, name) => {
      reads++;
      const status = name === "ca" ? 403 : 404;
      return all[name]
        ? Promise.resolve(all[name] as never)
        : Promise.reject(new KubeError(status, "", "no"));
    },
  });
  const s3 = { bucket: "b", credentialsSecretRef: { name: "s3" }, caSecretRef: { name: "ca" } };
  const schedules = [
    schedule({ destination: { s3 }, encryption: { identitySecretRef: { name: "key" } } }),
  ];
  const spec = {
    ...cluster().spec,
    auth: { secretRef: { name: "pw" } },
    bootstrap: { restore: { source: {} } },
  };
  const context = { clock: { nowMs: () => nowMs } as Clock, signal: new AbortController().signal };
  const observe = (atMs: number, problem?: string) => {
    nowMs = atMs;
    const afterLoss = { outcome: "Waits", message: "", ...(problem && { problem }) } as const;
    return reader.observe({ ...cluster({ afterLoss }), spec }, schedules, context);
  };
  assert.deepEqual(Object.fromEntries(await observe(0)), {
    key: { kind: "Given", publicKeys: { identity: [await identityToRecipient(identity)] } },
    pw: { kind: "Generated", owner: "EtcdUser root" },
    s3: { kind: "Missing" },
  });
  await observe(299_000);
  assert.equal(reads, 4);
  await observe(300_000);
  await observe(330_000, "a Secret is missing");
  assert.equal(reads, 12);
});

test("clearing the source of a restored cluster takes no step", () => {
  const story = [
    "create {replicas: 1, bootstrap: {restore: {source: {backupRef: {name: b1}}}}}",
    "backup b1",
    "restores 1000000100",
    "run",
    "edit {bootstrap: {restore: {source: {}}}}",
    "run",
  ];
  const [before = "", after = ""] = playStory(story.join("\n")).split(/^edit .*$/m);
  assert.match(before, /Available=True/);
  assert.match(after, /Available=True/);
  assert.doesNotMatch(after, /^ {2}[^=]/m);
});
