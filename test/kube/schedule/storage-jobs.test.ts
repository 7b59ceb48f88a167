// Tests spec.reverify and spec.copy against a real API server and its Job controllers.

import assert from "node:assert/strict";
import { test } from "node:test";
import { api, skip, startOperator } from "../../../rigs/kube/environment.ts";
import { endings } from "../../../rigs/kube/kubelet.ts";
import { until } from "../../../rigs/until.ts";
import { type EtcdBackup, resources } from "../../../src/operator/types/index.ts";
import { fails, says } from "../rig/backup-jobs.ts";
import { aCluster, ended, isGone, jobFrom, ready, scheduleWith } from "../rig/backups.ts";
import { makeSchedule } from "../rig/objects.ts";
import "../rig/server.ts";

const change = (name: string, spec: object) =>
  api.patch(resources.etcdBackupSchedules, "default", name, { spec });

async function backupsOf(schedule: string): Promise<string[]> {
  const options = { namespace: "default", labelSelector: `quoin.dev/backup-schedule=${schedule}` };
  const { items } = await api.list<EtcdBackup>(resources.etcdBackups, options);
  return items.map((it) => it.metadata.name);
}

test("a failed copy leaves the backup alone, and a corrected one succeeds", { skip }, async () => {
  await using _operator = startOperator();
  await aCluster();
  endings.set("backup-copy-job", ({ spec }) =>
    spec?.containers[0]?.args?.includes("--to-s3-bucket=second")
      ? says({ outcome: "Succeeded", message: "1 copied", seconds: {} })
      : fails("BucketMissing"),
  );
  const copy = { destination: { s3: { bucket: "missing" } }, lock: { period: "1h" } };
  await api.create(resources.etcdBackupSchedules, makeSchedule("twice", { immediate: true, copy }));
  const failed = await scheduleWith("twice", "Copied False CopyFailed");
  assert.equal(ready(failed), "True UpToDate");
  assert.match(failed.status?.copy?.message ?? "", /it was BucketMissing/);
  assert.equal(failed.status?.copy?.consecutiveFailures, 1);

  await change("twice", { copy: { destination: { s3: { bucket: "second" } } } });
  const { metadata, status } = await scheduleWith("twice", "Copied True CopyComplete");
  assert.equal(status?.copy?.lastSuccessfulTime, status?.copy?.endTime);
  const job = `twice-copy-${metadata.uid?.slice(0, 8)}`;
  await until("the copy's Job to go", () => isGone(resources.jobs, job));
  assert.deepEqual(await backupsOf("twice"), ["twice-immediate"]);
  await api.delete(resources.etcdBackupSchedules, "default", "twice");
});

test("a backup that a check finds damaged no longer counts", { skip }, async () => {
  await using _operator = startOperator();
  await aCluster();
  const spec = { immediate: true, reverify: { schedule: "0 3 29 2 *" } };
  await api.create(resources.etcdBackupSchedules, makeSchedule("checked", spec));
  const { status } = await ended("checked-immediate");
  await scheduleWith("checked", "BackupReady True UpToDate");
  const damagedKeys = [status?.artifact?.uri.replace("s3://backups/", "") ?? ""];
  const checked = { passed: 0, damaged: 1, damagedKeys };
  endings.set("backup-verify-job", () =>
    says({ outcome: "Failed", reason: "HashMismatch", message: "", checked, seconds: {} }, 3),
  );
  await until(
    "the check's CronJob",
    async () => !(await isGone(resources.cronJobs, "checked-verify")),
  );
  await jobFrom("checked-verify", "check-now");
  const found = await scheduleWith("checked", "BackupsIntact False BackupDamaged");
  assert.partialDeepStrictEqual(found.status, {
    reverify: checked,
    suspectBackups: ["checked-immediate"],
  });
  assert.equal(found.status?.lastVerifiedBackup, undefined);
  assert.equal(ready(found), "False NeverBackedUp");
  assert.deepEqual(await backupsOf("checked"), ["checked-immediate"]);

  await change("checked", { reverify: null });
  await until("the check's CronJob to go", () => isGone(resources.cronJobs, "checked-verify"));
  await api.delete(resources.etcdBackupSchedules, "default", "checked");
});
