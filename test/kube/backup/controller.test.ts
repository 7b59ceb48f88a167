// Tests backups against a real API server and its Job controllers. The tests script each pod's
// exit.

import assert from "node:assert/strict";
import { test } from "node:test";
import { api, skip, startOperator } from "../../../rigs/kube/environment.ts";
import { endings } from "../../../rigs/kube/kubelet.ts";
import { until } from "../../../rigs/until.ts";
import {
  type CronJob,
  type EtcdBackup,
  type EtcdRestore,
  type Job,
  type KubeObject,
  resources,
} from "../../../src/operator/types/index.ts";
import { deleted, fails, says, scripts } from "../rig/backup-jobs.ts";
import { aCluster, ended, getBackup, getSchedule, isGone, jobFrom, ready } from "../rig/backups.ts";
import { makeBackup, makeRestore, makeSchedule } from "../rig/objects.ts";
import "../rig/server.ts";

test("an EtcdBackup waits for its cluster, then runs its Job and reports what is stored", {
  skip,
}, async () => {
  await using _operator = startOperator();
  await api.create(resources.etcdBackups, makeBackup("first", { deletionPolicy: "Delete" }));
  const waiting = await until("the backup to wait", async () => {
    const backup = await getBackup("first");
    return backup.status?.reason === "ClusterNotFound" && backup;
  });
  assert.equal(waiting.status?.phase, "Pending");
  await aCluster();
  const { status } = await ended("first");
  assert.equal(status?.phase, "Succeeded", status?.message);
  assert.equal(status?.artifact?.revision, 7);
  assert.equal(status?.verified?.kind, "Checksum");
  assert.deepEqual(
    status?.conditions?.map((c) => `${c.type} ${c.status} ${c.reason}`),
    [
      "Complete True Succeeded",
      "Verified True Checksum",
      "Ready True Succeeded",
      "Reconciling False Succeeded",
      "Stalled False Succeeded",
    ],
  );
  const cluster = await api.get<KubeObject<unknown, { lineage?: string }>>(
    resources.etcdClusters,
    "default",
    "a",
  );
  assert.ok(cluster.status?.lineage);
  assert.equal(status?.lineage, cluster.status?.lineage);
  const job = await api.get<Job>(resources.jobs, "default", "first");
  const args = job.spec?.template.spec?.containers[0]?.args ?? [];
  assert.match(args.join(" "), /--endpoints=https:\/\/a-\w+-0\.a-peer\.default\.svc:2379/);
  assert.ok(args.includes("--backup=default/$(BACKUP_NAME)"), args.join(" "));

  await api.delete(resources.etcdBackups, "default", "first");
  await until("the backup to go", () => isGone(resources.etcdBackups, "first"));
  const [what = ""] = deleted;
  assert.match(what, /^default\/a\/20260101T000000Z-first\.db\.zst \w+$/);
});

test("a report that came while no operator ran is read by the next one", {
  skip,
}, async () => {
  scripts.set("between", ["run"]);
  {
    await using _first = startOperator();
    await aCluster();
    await api.create(resources.etcdBackups, makeBackup("between"));
    await until("the Job to run", async () => {
      return (await getBackup("between")).status?.phase === "Running";
    });
  }
  scripts.delete("between");
  await until("the Job to end", async () => {
    const { status } = await api.get<Job>(resources.jobs, "default", "between");
    return status?.succeeded === 1;
  });
  assert.equal((await getBackup("between")).status?.phase, "Running");
  await using _second = startOperator();
  assert.equal((await ended("between")).status?.phase, "Succeeded");
});

test("an EtcdBackup whose Job failed, was lost or gave no report says so, and does not succeed", {
  skip,
}, async () => {
  await using _operator = startOperator();
  await aCluster();
  scripts.set("denied", [fails("AccessDenied")]);
  scripts.set("again", [fails("ClusterUnreachable", 1), "run"]);
  scripts.set("silent", [{ exitCode: 3, message: "" }]);
  scripts.set("late", ["run"]);
  scripts.set("gone", ["run"]);
  for (const name of ["denied", "silent", "again", "gone"]) {
    await api.create(resources.etcdBackups, makeBackup(name));
  }
  await api.create(resources.etcdBackups, makeBackup("late", { activeDeadlineSeconds: 3 }));

  const late = await ended("late");
  assert.equal(`${late.status?.phase} ${late.status?.reason}`, "Failed DeadlineExceeded");
  const again = await until("an attempt to be told", async () => {
    const backup = await getBackup("again");
    return backup.status?.reason === "AttemptFailed" && backup;
  });
  assert.match(again.status?.message ?? "", /ClusterUnreachable: it was ClusterUnreachable/);

  await until("the Job to run", async () => (await getBackup("gone")).status?.phase === "Running");
  await api.delete(resources.jobs, "default", "gone");
  const gone = await ended("gone");
  assert.equal(`${gone.status?.phase} ${gone.status?.reason}`, "Unknown ResultUnknown");
  assert.match(gone.status?.message ?? "", /Earlier backups are untouched.*take another/);

  const denied = await ended("denied");
  assert.equal(`${denied.status?.phase} ${denied.status?.reason}`, "Failed AccessDenied");
  assert.match(denied.status?.message ?? "", /it was AccessDenied/);
  const silent = await ended("silent");
  assert.equal(`${silent.status?.phase} ${silent.status?.reason}`, "Unknown ResultUnknown");
  assert.match(silent.status?.message ?? "", /exit code 3/);
  assert.equal(silent.status?.conditions?.[0]?.status, "Unknown");
});

/** A restore waits for a Job that started earlier. Later Jobs run without retention. */
async function nothingDeletesWhatIsRestored(): Promise<void> {
  await api.patch(resources.etcdBackupSchedules, "default", "nightly", {
    spec: { retention: { keepLast: 1 } },
  });
  const cronJob = () => api.get<CronJob>(resources.cronJobs, "default", "nightly-backup");
  const containerOf = ({ spec }: CronJob) => spec?.jobTemplate.spec?.template.spec?.containers[0];
  await until("the CronJob to have the rule", async () =>
    containerOf(await cronJob())?.args?.includes("--keep-last=1"),
  );
  scripts.set("early", ["run"]);
  await jobFrom("nightly-backup", "early");
  endings.set("look-up-job", () => says({ outcome: "Succeeded", message: "Found.", seconds: {} }));
  const source = { scheduleRef: { name: "nightly" } };
  const clusterSpec = { replicas: 1, storage: { size: "1Gi" } };
  const copy = { mode: "NewCluster", clusterRef: { name: "copy" }, clusterSpec, source };
  await api.create(resources.etcdRestores, makeRestore("copy", copy));
  const restore = () => api.get<EtcdRestore>(resources.etcdRestores, "default", "copy");
  const waiting = await until("the restore to wait", async () => {
    const { status } = await restore();
    return status?.message?.includes("waiting for Job early") && status;
  });
  assert.equal(waiting.phase, "PreFlight");
  const deletes = async () =>
    containerOf(await cronJob())?.args?.includes("--keep-last=1") === true;
  await until("retention to rest", async () => !(await deletes()));
  scripts.delete("early");
  await until("the restore to go on", async () => (await restore()).status?.targetUID);
  await api.delete(resources.etcdRestores, "default", "copy");
  await api.delete(resources.etcdClusters, "default", "copy");
  await until("retention to go on", deletes);
}

test("an EtcdBackupSchedule makes a CronJob, adopts its Jobs, keeps its history and reports its RPO", {
  skip,
}, async () => {
  await using _operator = startOperator();
  await aCluster();
  const spec = { immediate: true, successfulBackupsHistoryLimit: 2, rpoSeconds: 60 };
  await api.create(resources.etcdBackupSchedules, makeSchedule("nightly", spec));
  const first = await ended("nightly-immediate");
  assert.equal(first.status?.phase, "Succeeded", first.status?.message);
  const up = await until("the schedule to be ready", async () => {
    const schedule = await getSchedule("nightly");
    return ready(schedule) === "True UpToDate" && schedule;
  });
  assert.equal(up.status?.cronJob, "nightly-backup");
  assert.equal(up.status?.lastVerifiedBackup, "nightly-immediate");
  const cronJob = await api.get<CronJob>(resources.cronJobs, "default", "nightly-backup");
  assert.equal(cronJob.spec?.concurrencyPolicy, "Forbid");

  for (const name of ["one", "two", "three"]) {
    await jobFrom("nightly-backup", name);
    const { status, metadata } = await ended(name);
    assert.equal(status?.phase, "Succeeded", status?.message);
    assert.equal(metadata.ownerReferences?.[0]?.name, "nightly");
  }
  await until("the history to be cut", async () => {
    const { items } = await api.list<EtcdBackup>(resources.etcdBackups, {
      namespace: "default",
      labelSelector: "quoin.dev/backup-schedule=nightly",
    });
    const { lastVerifiedBackup } = (await getSchedule("nightly")).status ?? {};
    return items.length === 2 && items.some((b) => b.metadata.name === lastVerifiedBackup);
  });
  // The Jobs are still there, and none is adopted twice.
  await api.get(resources.jobs, "default", "one");

  scripts.set("bad", [fails("BucketMissing")]);
  await api.patch(resources.etcdBackupSchedules, "default", "nightly", {
    spec: { suspend: true, rpoSeconds: null },
  });
  await jobFrom("nightly-backup", "bad");
  const failing = await until("the failure to be told", async () => {
    const schedule = await getSchedule("nightly");
    return ready(schedule) === "False LastBackupFailed" && schedule;
  });
  assert.match(failing.status?.conditions?.[0]?.message ?? "", /bad, failed\.?\nBucketMissing/);
  assert.equal(failing.status?.consecutiveFailures, 1);
  // A pass that read the schedule before it was suspended may have reported the failure.
  await until("the CronJob to be suspended", async () => {
    const paused = await api.get<CronJob>(resources.cronJobs, "default", "nightly-backup");
    return paused.spec?.suspend === true;
  });

  await api.patch(resources.etcdBackupSchedules, "default", "nightly", {
    spec: { job: { nodeSelector: { "no label": "x" } } },
  });
  await until("the refusal to be told", async () => {
    return ready(await getSchedule("nightly")) === "False CronJobRefused";
  });
  await api.patch(resources.etcdBackupSchedules, "default", "nightly", {
    spec: { job: null },
  });
  await until("the refusal to be over", async () => {
    return ready(await getSchedule("nightly")) === "False LastBackupFailed";
  });

  await nothingDeletesWhatIsRestored();

  await api.delete(resources.etcdBackupSchedules, "default", "nightly");
  await until("the children to go", async () => {
    return (
      (await isGone(resources.cronJobs, "nightly-backup")) &&
      (await isGone(resources.etcdBackups, "three"))
    );
  });
  await api.delete(resources.etcdClusters, "default", "a");
});
