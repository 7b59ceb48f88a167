// Tests restores that search a storage, against a real API server. The Jobs' reports are simulated.

import assert from "node:assert/strict";
import { test } from "node:test";
import {
  api,
  condition,
  getCluster,
  make,
  owned,
  settled,
  skip,
  startOperator,
} from "../../../rigs/kube/environment.ts";
import { type Ending, endings, surveyFindsNothing } from "../../../rigs/kube/kubelet.ts";
import { until } from "../../../rigs/until.ts";
import { markOf } from "../../../src/backup/index.ts";
import {
  conditionOf,
  type EtcdBackup,
  type EtcdRestore,
  type Job,
  type Pod,
  resources,
} from "../../../src/operator/types/index.ts";
import { fails, manifest, says } from "../rig/backup-jobs.ts";
import { makeRestore, makeSchedule, s3 } from "../rig/objects.ts";
import "../rig/server.ts";

const key = "default/a/20260101T000000Z-0a0b0c0d.db.zst";
const done = { outcome: "Succeeded", message: "Done.", seconds: {} } as const;
const empty = (): Ending => says({ ...done, empty: true });
const found = (pod: Pod): Ending =>
  says({ ...done, manifest: { ...manifest(pod), key, lineage: "old", ancestors: ["older"] } });

/** Sets how look-ups end. Returns the arguments of each one, by its pod. */
function answer(end: (pod: Pod) => Ending): Map<string, readonly string[]> {
  const asked = new Map<string, readonly string[]>();
  endings.set("seed-job", () => ({ exitCode: 0, message: "" }));
  endings.set("look-up-job", (pod) => {
    asked.set(pod.metadata.name, pod.spec?.containers[0]?.args ?? []);
    return end(pod);
  });
  return asked;
}

/** A Job is deleted before its pod, and the next `answer` would count that pod. */
const noLookUps = (cluster: string) =>
  until("the look-up Jobs and their pods to go", async () => {
    const jobs = await owned<Job>(resources.jobs, cluster);
    const pods = await owned<Pod>(resources.pods, cluster);
    return [...jobs, ...pods].every((it) => !it.metadata.name.startsWith("look-up-"));
  });

const restoreWith = (name: string, pattern: RegExp): Promise<EtcdRestore> =>
  until(`${name} to show ${pattern}`, async () => {
    const restore = await api.get<EtcdRestore>(resources.etcdRestores, "default", name);
    return pattern.test(`${restore.status?.phase} ${restore.status?.message}`) && restore;
  });

/** The simulated members are at revision 7. */
const revisionBump = 0;

test("one manifest starts empty on the first day, and from the backup later", {
  skip,
}, async () => {
  await using _operator = startOperator();
  const restore = { source: { location: { s3 } }, ifNoBackup: "StartEmpty", revisionBump };
  const bootstrap = { existingVolumes: "Discard", restore };
  const create = () =>
    api.create(resources.etcdClusters, make("again", { replicas: 1, bootstrap }));
  answer(() => fails("AccessDenied"));
  await create();
  await until("the failure to show", async () =>
    /^AccessDenied: /.test(conditionOf(await getCluster("again"), "Degraded")?.message ?? ""),
  );
  assert.deepEqual(await owned(resources.volumes, "again"), []);

  const asked = answer(empty);
  const [job] = await owned<Job>(resources.jobs, "again");
  await api.delete(resources.jobs, "default", job?.metadata.name ?? "");
  const first = await settled("again", 1);
  assert.deepEqual([...asked.values()][0], [
    "backup",
    "newest",
    "--cluster=default/again",
    "--s3-bucket=backups",
  ]);
  assert.equal(first.status?.transition, undefined);
  assert.equal(condition(first, "Degraded"), "False AsExpected");
  await noLookUps("again");

  answer(found);
  await api.delete(resources.etcdClusters, "default", "again", { propagation: "Foreground" });
  await until("the cluster to be made again", () => create().catch(() => false));
  const { status } = await settled("again", 1);
  assert.equal(status?.transition?.restore?.source.location.key, key);
  assert.deepEqual([status?.ancestors, status?.startedEmpty], [["old", "older"], undefined]);
  await noLookUps("again");
  await api.delete(resources.etcdClusters, "default", "again");
});

test("a cluster without bootstrap waits beside its backups, and its patch restores them", {
  skip,
}, async (t) => {
  await using _operator = startOperator();
  const clusterRef = { name: "guarded" };
  const stored = (pod: Pod) => ({
    ...manifest(pod),
    key: key.replace("/a/", "/guarded/"),
    lineage: "old",
    startTime: "2026-01-01T00:00:00Z",
  });
  const reports = (pod: Pod): Ending => says({ ...done, manifest: stored(pod) });
  answer(reports);
  const restores = (pod: Pod) => pod.spec?.containers[0]?.args?.includes("restore");
  endings.set("seed-job", (pod) => (restores(pod) ? reports(pod) : { exitCode: 0, message: "" }));
  endings.set("survey-job", (pod) => says({ ...done, heads: [markOf(stored(pod))] }));
  t.after(() => endings.set("survey-job", surveyFindsNothing).delete("seed-job"));
  await api.create(resources.etcdBackupSchedules, makeSchedule("guarded", { clusterRef }));
  await api.create(resources.etcdClusters, make("guarded", { replicas: 1 }));
  const { message } = await until("the stop", async () => {
    const ready = conditionOf(await getCluster("guarded"), "Ready");
    return ready?.reason === "EarlierDataFound" && ready;
  });
  assert.deepEqual(await owned(resources.statefulSets, "guarded"), []);

  const patch = JSON.parse(/ -p '(.*)'$/m.exec(message)?.[1] ?? "");
  patch.spec.bootstrap.restore.revisionBump = revisionBump;
  await api.patch(resources.etcdClusters, "default", "guarded", patch);
  const { status } = await settled("guarded", 1);
  const { revision, site, mark } = status?.firstStart?.data ?? {};
  assert.deepEqual([revision, site, mark?.lineage], [7, "Unknown", "old"]);
  await until("the Jobs to go", async () =>
    (await owned<Job>(resources.jobs, "guarded")).every(
      (it) => !it.metadata.name.startsWith("survey-"),
    ),
  );
  await api.delete(resources.etcdBackupSchedules, "default", "guarded");
  await api.delete(resources.etcdClusters, "default", "guarded");
});

test("an EtcdRestore finds the backups of a schedule that was created again", {
  skip,
}, async () => {
  await using _operator = startOperator();
  const encryption = { identitySecretRef: { name: "keys" } };
  const clusterRef = { name: "lost" };
  await api.create(resources.etcdBackupSchedules, makeSchedule("day", { clusterRef, encryption }));
  const asked = answer(found);
  const source = { scheduleRef: { name: "day" } };
  const fresh = { mode: "NewCluster", clusterRef, source, revisionBump };
  const clusterSpec = { replicas: 1, storage: { size: "1Gi" } };
  const misspelt = { ...fresh, clusterSpec: { ...clusterSpec, image: { pullSecrets: "a" } } };
  await api.create(resources.etcdRestores, makeRestore("misspelt", misspelt));
  await restoreWith("misspelt", /^Failed .*refuses spec.clusterSpec.*pullSecrets/s);

  await api.create(resources.etcdRestores, makeRestore("new", { ...fresh, clusterSpec }));
  assert.equal((await restoreWith("new", /^Completed/)).status?.source?.uri, `s3://backups/${key}`);
  assert.deepEqual(
    [...asked.values()],
    [
      [
        ...[
          "backup",
          "newest",
          "--cluster=default/lost",
          "--schedule=default/day",
          "--s3-bucket=backups",
        ],
        "--identity-file=/etc/quoin/backup-identity/identity",
      ],
    ],
  );
  const before = await settled("lost", 1);
  assert.deepEqual(before.status?.ancestors, ["old", "older"]);

  const inPlace = { clusterRef, source: { location: { s3 } }, revisionBump };
  answer(() => fails("AmbiguousSource"));
  await api.create(resources.etcdRestores, makeRestore("unclear", inPlace));
  const failed = await restoreWith("unclear", /^Failed AmbiguousSource: .*Nothing was changed/s);
  assert.equal(failed.status?.safetyBackup, undefined);
  await noLookUps("lost");

  const later = answer(found);
  await api.create(resources.etcdRestores, makeRestore("back", inPlace));
  const { status } = await restoreWith("back", /^Completed/);
  const safety = await api.get<EtcdBackup>(
    resources.etcdBackups,
    "default",
    status?.safetyBackup ?? "",
  );
  assert.deepEqual([safety.spec.destination, safety.spec.encryption], [{ s3 }, encryption]);
  await noLookUps("lost");

  const restored = await settled("lost", 1);
  await api.delete(resources.etcdRestores, "default", "back");
  await api.create(resources.etcdRestores, makeRestore("back", inPlace));
  await restoreWith("back", /^Completed .*EtcdRestore .*name restored/);
  assert.equal(later.size, 1);
  assert.equal((await getCluster("lost")).status?.clusterID, restored.status?.clusterID);
  await api.delete(resources.etcdBackupSchedules, "default", "day");
  await api.delete(resources.etcdClusters, "default", "lost");
});
