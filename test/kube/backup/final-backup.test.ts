// Tests the backup that a cluster takes before it is deleted.

import assert from "node:assert/strict";
import { test } from "node:test";
import {
  api,
  condition,
  edit,
  etcd,
  getCluster,
  make,
  owned,
  podUids,
  settled,
  skip,
  startOperator,
} from "../../../rigs/kube/environment.ts";
import { until } from "../../../rigs/until.ts";
import { finalBackupName } from "../../../src/operator/cluster/objects/index.ts";
import { type EtcdBackup, type EtcdCluster, resources } from "../../../src/operator/types/index.ts";
import { fails, scripts } from "../rig/backup-jobs.ts";
import { dryRunSays, finalBackup, gone, makeNamespace, remove } from "../rig/deletions.ts";
import { makeSchedule } from "../rig/objects.ts";
import "../rig/server.ts";

const shows = (name: string, what: string, holds: (cluster: EtcdCluster) => boolean) =>
  until(`${name}: ${what}`, async () => {
    const cluster = await getCluster(name);
    return holds(cluster) && cluster;
  });

test("a deletion waits for the final backup, also without the schedule and after a failure", {
  skip,
}, async () => {
  await using _operator = startOperator(["--leader-elect=false"]);
  await api.create(resources.etcdClusters, make("last", {}));
  assert.equal((await settled("last", 1)).metadata.finalizers, undefined);
  const pods = await podUids("last");
  await edit("last", finalBackup("last"));
  await shows("last", "no schedule", (c) =>
    /last does not exist/.test(c.status?.finalBackup?.message ?? ""),
  );
  const schedule = makeSchedule("last", { clusterRef: { name: "last" }, suspend: true });
  await api.create(resources.etcdBackupSchedules, schedule);
  const ready = await shows("last", "ready", (c) => c.status?.finalBackup?.ready === true);

  const name = finalBackupName(ready);
  scripts.set(name, [fails("AccessDenied")]);
  await api.delete(resources.etcdBackupSchedules, "default", "last");
  await api.delete(resources.etcdClusters, "default", "last");
  const failed = await shows("last", "the failure", (c) =>
    /fix the cause/.test(JSON.stringify(c.status?.conditions)),
  );
  assert.equal(condition(failed, "Degraded"), "True FinalBackupFailed");
  assert.equal(condition(failed, "Stalled"), "True FinalBackupFailed");
  assert.deepEqual(await podUids("last"), pods);

  scripts.delete(name);
  await api.delete(resources.etcdBackups, "default", name);
  await gone("last");
  const { status } = await api.get<EtcdBackup>(resources.etcdBackups, "default", name);
  assert.equal(status?.phase, "Succeeded");
  await api.delete(resources.etcdBackups, "default", name);
});

test("the deletion of a hibernated cluster starts its members for the final backup", {
  skip,
}, async () => {
  await using _operator = startOperator(["--leader-elect=false"]);
  const schedule = makeSchedule("asleep", { clusterRef: { name: "asleep" }, suspend: true });
  await api.create(resources.etcdBackupSchedules, schedule);
  await api.create(resources.etcdClusters, make("asleep", finalBackup("asleep")));
  await settled("asleep", 1);
  await edit("asleep", { hibernation: { enabled: true } });
  const asleep = await shows("asleep", "rest", (c) => condition(c, "Ready") === "True Hibernated");
  assert.equal(asleep.status?.finalBackup?.ready, true);
  etcd.starts.length = 0;
  await api.delete(resources.etcdBackupSchedules, "default", "asleep");
  await api.delete(resources.etcdClusters, "default", "asleep");
  await gone("asleep");
  assert.ok(etcd.starts.includes(asleep.status?.seed ?? ""));
  const name = finalBackupName(asleep);
  const { status } = await api.get<EtcdBackup>(resources.etcdBackups, "default", name);
  assert.equal(status?.phase, "Succeeded");
  await api.delete(resources.etcdBackups, "default", name);
});

test("a waiting deletion can keep the volumes and go on without spec.finalBackup", {
  skip,
}, async () => {
  await using _operator = startOperator(["--leader-elect=false"]);
  const storage = { size: "1Gi", retentionPolicy: { whenDeleted: "Delete" } };
  await api.create(resources.etcdClusters, make("mind", { storage, ...finalBackup("none") }));
  await settled("mind", 1);
  await api.delete(resources.etcdClusters, "default", "mind");
  await shows("mind", "the wait", (c) => condition(c, "Stalled") === "True FinalBackupFailed");
  await edit("mind", { storage: { retentionPolicy: { whenDeleted: "Retain" } } });
  await until("the volume to lose its owner", async () => {
    const volumes = await owned(resources.volumes, "mind");
    return volumes.length === 1 && volumes[0]?.metadata.ownerReferences === undefined;
  });
  await edit("mind", { finalBackup: null });
  await gone("mind");
});

test("a namespace that is being deleted is not held, and the user is told", {
  skip,
}, async () => {
  await using operator = startOperator(["--leader-elect=false"]);
  await makeNamespace("ending");
  const spec = { paused: true, ...finalBackup("none") };
  await api.create(resources.etcdClusters, make("short", spec, "ending"));
  await until("the finalizer", async () => {
    return (await api.get(resources.etcdClusters, "ending", "short")).metadata.finalizers;
  });
  await dryRunSays(/Warning: .*EtcdCluster short .*no final backup/, "namespace/ending");
  await remove("namespace/ending");
  await until("the namespace to refuse objects", async () => {
    const object = make("more", {}, "ending");
    const made = api.create(resources.etcdClusters, object, undefined, "dryRun");
    await assert.rejects(made, /being terminated/);
    return true;
  });
  // This API server has no namespace controller.
  await api.delete(resources.etcdClusters, "ending", "short");
  await gone("short", "ending");
  const said = /final backup.*namespace .*deleted/;
  await until("the warning", () => operator.log.some((line) => said.test(line)));
});
