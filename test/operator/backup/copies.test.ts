// Objects that come back without their status, UID and owners, as Velero or a sync from Git brings them.

import assert from "node:assert/strict";
import { test } from "node:test";
import { buildCronJob, buildExtraBackup } from "../../../src/operator/backup/objects/cron-job.ts";
import { backupRecord } from "../../../src/operator/backup/plan/backup.ts";
import { annotationRecord, recordText } from "../../../src/operator/record.ts";
import {
  apiVersion,
  type Condition,
  type EtcdBackup,
  type EtcdCluster,
  type EtcdRestore,
  type EtcdRestoreStatus,
  type KubeObject,
} from "../../../src/operator/types/index.ts";
import { AuthWorld } from "../auth/auth-world.ts";
import { planBackup, planRestore, planSchedule } from "../status/checked-plans.ts";
import * as records from "./records.ts";

/** What a namespace restore creates. */
function copyOf<T extends KubeObject>(object: T, record?: string, name = object.metadata.name): T {
  const { status: _status, metadata, ...rest } = object;
  const { ownerReferences: _owners, annotations, ...kept } = metadata;
  const notes = { ...annotations, ...(record ? { [annotationRecord]: record } : {}) };
  return {
    ...rest,
    metadata: { ...kept, name, uid: `copy of ${kept.uid}`, annotations: notes },
  } as T;
}

const base = { cluster: records.cluster(), defaultImage: "quoin:dev", nowMs: records.nowMs };
const backupPlan = (backup: EtcdBackup) => planBackup({ ...base, backup });

function recorded(job: ReturnType<typeof records.job>) {
  const backup = records.backup();
  const { status } = planBackup({ ...base, backup, job });
  return { backup, status, record: backupRecord(backup, status) };
}

test("a copy of an EtcdBackup has the original's result, and is not taken again", () => {
  const jobs = [
    records.job({ state: "complete", report: records.success() }),
    records.job({ state: "failed", report: records.failure("BucketMissing") }),
  ];
  for (const { backup, status, record } of jobs.map(recorded)) {
    const copy = backupPlan(copyOf(backup, record));
    assert.deepEqual([copy.status, copy.step], [status, undefined]);
    assert.equal(backupPlan(copyOf(backup, record, "another")).step?.kind, "create");
  }
});

test("a copy of a running EtcdBackup is Unknown, and one that never started is taken", () => {
  const { backup, record } = recorded(records.job());
  const copy = backupPlan(copyOf(backup, record));
  assert.deepEqual([copy.status.phase, copy.step], ["Unknown", undefined]);
  assert.equal(backupRecord(backup, backupPlan(backup).status), undefined);
});

test("a copy in another namespace does not delete the original's artifact", () => {
  const { status } = recorded(records.job({ state: "complete", report: records.success() }));
  const stepIn = (namespace: string) => {
    const deleted = {
      namespace,
      deletionTimestamp: records.ago(0),
      finalizers: ["quoin.dev/delete-artifact"],
    };
    return backupPlan(records.backup({ deletionPolicy: "Delete" }, status, deleted)).step?.kind;
  };
  assert.deepEqual([stepIn("shop"), stepIn("staging")], ["create", "hold"]);
});

test("a copy in another Kubernetes cluster leaves the artifact, also once it has its own record", () => {
  const { status } = recorded(records.job({ state: "complete", report: records.success() }));
  const held = { deletionTimestamp: records.ago(0), finalizers: ["quoin.dev/delete-artifact"] };
  const original = records.backup({ deletionPolicy: "Delete" }, status, held);
  const copy = copyOf(original, backupRecord(original, status));
  const annotations = { [annotationRecord]: backupRecord(copy, status) ?? "" };
  const plan = backupPlan({ ...copy, status, metadata: { ...copy.metadata, annotations } });
  assert.deepEqual([plan.step?.kind, plan.notice?.reason], ["hold", "ArtifactLeft"]);
});

test("a copy with another destination does not show the original's success", () => {
  const { backup, record } = recorded(
    records.job({ state: "complete", report: records.success() }),
  );
  const spec = { ...backup.spec, destination: { pvc: { claimName: "elsewhere" } } };
  const { status, step } = backupPlan({ ...copyOf(backup, record), spec });
  assert.deepEqual([status.phase, status.artifact, step], ["Unknown", undefined, undefined]);
});

test("a schedule takes its CronJob and its EtcdBackups back, and takes no immediate backup again", () => {
  const original = records.schedule({ immediate: true });
  const schedule = copyOf(original);
  const cronJob = copyOf(buildCronJob(original, records.cluster(), "quoin:dev"));
  const backup = copyOf(buildExtraBackup(original, "nightly-immediate"));
  const first = planSchedule(records.observedSchedule({ schedule, cronJob, orphans: [backup] }));
  assert.deepEqual(first.step, { kind: "own", object: cronJob });
  assert.notEqual(first.status.conditions?.[0]?.reason, "NameConflict");
  const owned = { schedule, cronJob: buildCronJob(schedule, records.cluster(), "quoin:dev") };
  const second = planSchedule(records.observedSchedule({ ...owned, orphans: [backup] }));
  assert.deepEqual(second.step, { kind: "own", object: backup });
  assert.equal(planSchedule(records.observedSchedule(owned)).step, undefined);
});

test("a user takes its Secret back with the password in it, and the operator its last login", () => {
  const world = new AuthWorld("Disabled");
  world.putSecret("a-root", { username: "root", password: "secret" });
  world.user("app", { authentication: { type: "Password" } });
  world.edit({ enabled: true, secretRef: { name: "a-root" }, skipClientCheck: true });
  world.run();
  const password = world.field("app-credentials", "password");
  for (const [name, secret] of world.secrets) world.secrets.set(name, copyOf(secret));
  assert.deepEqual(world.run(), [
    "writing Secret a-operator-login",
    "writing Secret app-credentials",
  ]);
  assert.equal(world.field("app-credentials", "password"), password);
  assert.equal(world.reasons.get("EtcdUser app"), "Applied");

  for (const [name, secret] of world.secrets) world.secrets.set(name, copyOf(secret));
  world.users.clear();
  world.user("thief", { authentication: { type: "Password" }, secretName: "app-credentials" });
  world.run();
  assert.equal(world.reasons.get("EtcdUser thief"), "SecretConflict");
});

const now = records.ago(0);
const location = { s3: { bucket: "b" }, key: "shop/demo/1.db" };
const source = { location, uri: "s3://b/shop/demo/1.db" };
const request: EtcdRestore = {
  apiVersion,
  kind: "EtcdRestore",
  metadata: { name: "undo", namespace: "shop", uid: "r-uid", creationTimestamp: now },
  spec: { mode: "InPlace", clusterRef: { name: "demo" }, source: { location } },
};

function restorePlan(restore: EtcdRestore, status: EtcdCluster["status"] = {}, at = now) {
  const cluster = records.cluster({ clusterToken: "t", ...status });
  return planRestore({ restore, cluster, resolution: { kind: "found", source }, now: at });
}

test("a copy of an EtcdRestore never runs", () => {
  const failed: EtcdRestoreStatus = {
    phase: "Failed",
    message: "the safety backup failed",
    source,
  };
  const copy = restorePlan(copyOf(request, recordText(request, failed)));
  assert.deepEqual([copy.status.phase, copy.status.message], ["Failed", failed.message]);
  assert.equal(restorePlan(copyOf(request, recordText(request))).status.phase, "Rejected");
  const completed = copyOf(request, recordText(request, { phase: "Completed" }));
  const spec = { ...request.spec, source: { backupRef: { name: "another" } } };
  assert.equal(restorePlan({ ...completed, spec }).status.phase, "Rejected");
  const renamed = copyOf(request, recordText(request, failed), "again");
  assert.equal(restorePlan(renamed).status.phase, "PreFlight");
});

test("a failed name can be tried again on its cluster, but does not run on one that was created again", () => {
  const phaseAfter = (clusterUID: string) =>
    restorePlan(request, { failedRestores: [{ name: "undo", clusterUID, time: now }] }).status
      .phase;
  assert.deepEqual([phaseAfter("c-uid"), phaseAfter("former")], ["PreFlight", "Rejected"]);
});

test("an outage before an adoption does not make the restore skip its safety backup", () => {
  const unavailable = {
    type: "Available",
    status: "False",
    reason: "Bootstrapping",
    lastTransitionTime: records.ago(1),
  };
  const adopted = { conditions: [unavailable as Condition] };
  const ready = { ...request, status: restorePlan(request).status };
  const waiting = { ...request, status: restorePlan(ready, adopted).status };
  assert.match(waiting.status.message ?? "", /\b5 minutes.*adopted.*spec.safetyBackup.skip/s);
  assert.equal(restorePlan(waiting, { ...adopted, leader: "demo-a" }).make?.kind, "EtcdBackup");
  assert.equal(restorePlan(waiting, adopted, records.ago(-0.08)).status.phase, "SafetyBackup");
  assert.equal(restorePlan(waiting, adopted, records.ago(-0.1)).status.phase, "Restoring");
});
