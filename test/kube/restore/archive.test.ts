// Tests targets and the standby against a real API server. The Jobs' reports are simulated.

import assert from "node:assert/strict";
import { test } from "node:test";
import {
  api,
  condition,
  edit,
  getCluster,
  make,
  owned,
  settled,
  skip,
  startOperator,
} from "../../../rigs/kube/environment.ts";
import { clusterIdOf, endings } from "../../../rigs/kube/kubelet.ts";
import { until } from "../../../rigs/until.ts";
import { type EtcdRestore, type Pod, resources } from "../../../src/operator/types/index.ts";
import { fails, manifest, says } from "../rig/backup-jobs.ts";
import { makeRestore, s3 } from "../rig/objects.ts";
import { quoin } from "../rig/plugin.ts";
import "../rig/server.ts";

const key = "default/a/20260101T000000Z-0a0b0c0d.db.zst";
const time = "2026-01-01T00:05:00Z";
const done = { outcome: "Succeeded", message: "Done.", seconds: {} } as const;
const reached = {
  history: "h1",
  index: 90,
  revision: 7,
  time,
  uncertain: { from: time, to: "2026-01-01T00:05:02.500Z" },
};
const argsOf = (pod: Pod): string => pod.spec?.containers[0]?.args?.join(" ") ?? "";

/** The simulated members are at revision 7, and their cluster's id follows from the token. */
function restored(pod: Pod) {
  const clusterID = clusterIdOf(/--initial-cluster-token=(\S+)/.exec(argsOf(pod))?.[1] ?? "");
  const member = { revision: 7, clusterID, memberID: "1", found: false };
  return says({
    ...done,
    restored: member,
    reached,
    manifest: { ...manifest(pod), lineage: "old" },
  });
}

test("senseless targets and standbys are refused", { skip }, async () => {
  const location = { s3 };
  const sources: [object, RegExp][] = [
    [{ location, targetTime: time, targetRevision: 1 }, /set only one of/],
    [{ location, targetTime: "yesterday" }, /targetTime/],
    [{ location, targetRevision: 0 }, /targetRevision/],
    [{ backupRef: { name: "a" }, targetTime: time }, /only one state/],
    [{ location: { s3, key }, targetTime: time }, /remove location.key/],
    [{ location: { s3, key }, history: "h1" }, /remove location.key/],
    [{ location, history: "h1", targetIndex: 1 }, /use targetTime or targetRevision/],
  ];
  for (const [source, message] of sources) {
    await assert.rejects(
      api.create(resources.etcdRestores, makeRestore("bad", { source })),
      message,
    );
  }
  for (const [restore, message] of [
    ...sources.map(([source, it]) => [{ source }, it] as const),
    [{ source: { location, targetTime: time }, ifNoBackup: "StartEmpty" }, /must not start empty/],
    [{ source: { location }, standby: {}, ifNoBackup: "StartEmpty" }, /must not start empty/],
    [{ source: { location: { s3, key } }, standby: {} }, /follows an archive/],
    [{ source: { location, targetTime: time }, standby: {} }, /follows the newest state/],
  ] as const) {
    await assert.rejects(
      api.create(resources.etcdClusters, make("bad", { bootstrap: { restore } })),
      message,
    );
  }
});

test("a target reaches the seed Job as a point, in a new cluster and in place", {
  skip,
}, async () => {
  await using _operator = startOperator();
  const point = { history: "h1", targetIndex: 90, time };
  const seeds = new Set<string>();
  endings.set("look-up-job", (pod) =>
    argsOf(pod).includes("--target-revision=1 ")
      ? fails("TargetUnavailable")
      : says({ ...done, manifest: { ...manifest(pod), key }, point }),
  );
  endings.set("seed-job", (pod) => {
    seeds.add(argsOf(pod));
    return restored(pod);
  });
  const ended = async (name: string, spec: object) => {
    const common = { clusterRef: { name: "past" }, revisionBump: 0 };
    await api.create(resources.etcdRestores, makeRestore(name, { ...common, ...spec }));
    return until(`${name} to end`, async () => {
      const { status } = await api.get<EtcdRestore>(resources.etcdRestores, "default", name);
      return status?.completionTime !== undefined && status;
    });
  };
  const source = { location: { s3 }, targetTime: time };
  const clusterSpec = { replicas: 1, storage: { size: "1Gi" } };
  for (const status of [
    await ended("to-new", { mode: "NewCluster", clusterSpec, source }),
    await ended("to-own", { source, safetyBackup: { skip: true } }),
  ]) {
    assert.deepEqual(
      [status.phase, status.source?.point, status.reached],
      ["Completed", point, reached],
    );
    assert.match(
      status.message ?? "",
      /replayed to 2026-01-01T00:05:00Z, revision 7 .*no exact times/,
    );
  }
  const pinned = [...seeds].filter((it) =>
    it.includes(`--key=${key} --history=h1 --target-index=90`),
  );
  assert.deepEqual([pinned.length, seeds.size], [2, 2]);
  const { code, text } = await quoin(
    "restore past --in-place --storage=s3://backups --to=1 --name=gone --wait",
  );
  assert.deepEqual([code, /SafetyBackup/.test(text)], [1, false]);
  assert.match(text, /Failed: TargetUnavailable: .*Nothing was changed/s);
  await api.delete(resources.etcdClusters, "default", "past");
});

test("a standby keeps its volume through new pods, and the plugin promotes it", {
  skip,
}, async () => {
  await using _operator = startOperator();
  const promotion = (pod: Pod) => pod.metadata.annotations?.["quoin.dev/promote"];
  endings.set("seed-job", (pod) => (promotion(pod) === "Force" ? restored(pod) : undefined));
  const restore = {
    source: { location: { s3, cluster: "prod/db" } },
    standby: {},
    revisionBump: 0,
  };
  await api.create(resources.etcdClusters, make("spare", { replicas: 3, bootstrap: { restore } }));
  const podWith = (promote: string | undefined, not?: Pod) =>
    until(`a pod with promotion ${promote}`, async () =>
      (await owned<Pod>(resources.pods, "spare")).find(
        (it) => promotion(it) === promote && it.metadata.uid !== not?.metadata.uid,
      ),
    );
  const first = await podWith(undefined);
  const [volume] = await owned(resources.volumes, "spare");
  assert.match(argsOf(first), /^backup standby .*--cluster=prod\/db/);
  assert.equal(condition(await getCluster("spare"), "Available"), "False Standby");
  assert.match((await quoin("status spare")).text, /STANDBY of prod\/db: Starting/);
  assert.match((await quoin("hibernate on spare")).text, /is a standby/);
  const inPlace = "restore spare --in-place --storage=s3://backups/a.db --name=over --wait";
  assert.match((await quoin(inPlace)).text, /Rejected: .*spare is a standby/);

  const asked = await quoin("promote spare");
  assert.match(`${asked.code} ${asked.text}`, /^0 .*Warning: No EtcdBackupSchedule [^\n]*spare/s);
  assert.equal((await podWith("IfSourceStopped")).metadata.uid, first.metadata.uid);
  await edit("spare", { bootstrap: { restore: { source: { history: "h2" } } } });
  assert.match(argsOf(await podWith("IfSourceStopped", first)), /--history=h2 /);

  const { code, text } = await quoin("promote spare --force --yes --wait --timeout=2m");
  assert.match(text, /Promoted: 3 members serve.*replayed to.*No EtcdBackupSchedule/s);
  const { status } = await settled("spare", 3);
  assert.deepEqual([code, status?.standby, status?.ancestors], [0, undefined, ["old"]]);
  const volumes = await owned(resources.volumes, "spare");
  assert.ok(volumes.some((it) => it.metadata.uid === volume?.metadata.uid));
  assert.match((await quoin("promote spare --force")).text, /is no standby/);
  await api.delete(resources.etcdClusters, "default", "spare");
});
