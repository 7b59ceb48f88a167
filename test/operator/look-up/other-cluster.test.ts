// Tests that a restore in place takes only the backup that was meant, and keeps the present data in the cluster's own storage.

import assert from "node:assert/strict";
import { test } from "node:test";
import { storageUri } from "../../../src/operator/cluster/objects/index.ts";
import type { ControllerOptions } from "../../../src/operator/reconcile.ts";
import { observeRestore } from "../../../src/operator/restore/observe.ts";
import { KubeError, type Resource, timeText } from "../../../src/operator/runtime/index.ts";
import {
  apiVersion,
  type BackupDestination,
  type EtcdBackup,
  type EtcdRestore,
  type KubeObject,
} from "../../../src/operator/types/index.ts";
import { backup, cluster, nowMs, schedule, success } from "../backup/records.ts";
import { planRestore } from "../status/checked-plans.ts";

const file = "20260101T000000Z-0a0b0c0d.db.zst";
const ours = { s3: { bucket: "ours", prefix: "p" } };
const theirs = { s3: { bucket: "theirs" } };
const keysOf = (name: string) => ({ encryption: { identitySecretRef: { name } } });
const jobOf = (serviceAccountName: string) => ({ job: { serviceAccountName } });
const available = { type: "Available", status: "True", reason: "QuorumHealthy" } as const;
const target = cluster({
  clusterToken: "t",
  conditions: [
    { ...available, message: "", observedGeneration: 1, lastTransitionTime: timeText(nowMs) },
  ],
});

const named = <T extends KubeObject>(name: string, object: T): T => ({
  ...object,
  metadata: { ...object.metadata, name },
});

function backupOf(name: string, destination: BackupDestination, more: object = {}): EtcdBackup {
  const artifact = { uri: storageUri(destination, `shop/${name}/${file}`), checksum: "sha256:1" };
  const made = named("night", backup({ clusterRef: { name }, destination, ...more }));
  return { ...made, status: { phase: "Succeeded", artifact } } as EtcdBackup;
}

const ownSchedule = schedule({ destination: ours, ...keysOf("ours"), ...jobOf("ours") });
const theirSettings = { ...keysOf("theirs"), ...jobOf("theirs") };
const theirObjects = [
  backupOf("payments", theirs, theirSettings),
  named(
    "pay",
    schedule({ clusterRef: { name: "payments" }, destination: theirs, ...theirSettings }),
  ),
];
const night = { backupRef: { name: "night" } };
const theirSources = [
  night,
  { scheduleRef: { name: "pay" } },
  { location: { ...theirs, cluster: "shop/payments" } },
  { location: { ...theirs, key: `prod/shop/payments/${file}` } },
];

/** Reconciles up to the safety backup or to the end. A lookup finds a backup of the cluster that it was asked for. */
async function run(spec: Partial<EtcdRestore["spec"]>, objects: KubeObject[], status = {}) {
  const of = ({ kind }: Resource) => [...objects, target].filter((it) => it.kind === kind);
  const api = {
    list: async (resource: Resource) => ({ items: of(resource) }),
    get: async (resource: Resource, _namespace: string, name: string) =>
      of(resource).find(({ metadata }) => metadata.name === name) ??
      Promise.reject(new KubeError(404, "NotFound", name)),
  };
  const clock = { wallMs: () => nowMs, nowMs: () => 0 };
  const options = { api, clock, defaultImage: "quoin:1" } as unknown as ControllerOptions;
  const context = { ...options, waiting: new Map() };
  let restore: EtcdRestore = {
    apiVersion,
    kind: "EtcdRestore",
    metadata: { name: "r1", namespace: "shop", uid: "u-r1", creationTimestamp: timeText(nowMs) },
    spec: { mode: "InPlace", clusterRef: { name: "demo" }, source: night, ...spec },
    status,
  };
  let lookUpJob: object | undefined;
  for (let round = 0; round < 5; round++) {
    const observed = await observeRestore(restore, context, new AbortController().signal);
    const { status, make } = planRestore({ ...observed, lookUpJob } as typeof observed);
    restore = { ...restore, status };
    if (make?.kind === "Job") {
      const [, asked] = /--cluster=([\w/]+)/.exec(JSON.stringify(make)) ?? [];
      const digest = make.metadata.annotations?.["quoin.dev/template"];
      const lineage = JSON.stringify(make).includes("namesake") ? "unrelated" : "lin";
      const report = success({ key: `${asked}/${file}`, lineage, startTime: timeText(nowMs) });
      lookUpJob = { digest, controlled: true, idleMs: 0, state: "complete", report };
    } else if (status.phase !== "PreFlight") {
      return { ...status, safety: (make as EtcdBackup | undefined)?.spec };
    }
  }
  throw new Error(`it stays in PreFlight: ${restore.status?.message}`);
}

test("another cluster's backup is rejected, and the field in the message allows it", async () => {
  const objects = [ownSchedule, ...theirObjects];
  for (const source of theirSources) {
    const rejected = await run({ source }, objects);
    assert.deepEqual([rejected.phase, rejected.source], ["Rejected", undefined]);
    const [, sourceCluster = ""] =
      /spec.sourceCluster: ([\w/]+)/.exec(rejected.message ?? "") ?? [];
    const { safety } = await run({ source, sourceCluster, ...theirSettings }, objects);
    assert.partialDeepStrictEqual(safety, { ...keysOf("ours"), ...jobOf("ours") });
    assert.deepEqual(safety?.destination, ours);
    assert.equal((await run({ source, sourceCluster: "shop/third" }, objects)).phase, "Rejected");
  }
});

test("the other side of a pair needs no consent", async () => {
  const pair = { sides: ["shop/demo", "dr/demo"], primary: "shop/demo" };
  const status = { ...target.status, clusterID: "c1" };
  const side = { ...target, spec: { ...target.spec, pair }, status };
  const source = { location: { ...ours, cluster: "dr/demo" } };
  assert.deepEqual((await run({ source }, [side, ownSchedule])).safety?.destination, ours);
  assert.equal((await run({ source }, [ownSchedule])).phase, "Rejected");
});

test("a cluster without a schedule gets no safety backup in a storage that may be another's", async () => {
  const snapshot = { source: { location: { ...theirs, key: "old/2026/etcd.db" } } };
  const namesake = { source: { location: { s3: { bucket: "namesake" } } } };
  for (const spec of [{ sourceCluster: "shop/payments" }, snapshot, namesake]) {
    const failed = await run(spec, theirObjects);
    assert.deepEqual([failed.phase, failed.safety], ["Failed", undefined]);
    const outcome = (safetyBackup: object) => run({ ...spec, safetyBackup }, theirObjects);
    assert.deepEqual((await outcome({ destination: ours })).safety?.destination, ours);
    assert.equal((await outcome({ skip: true })).phase, "Restoring");
    assert.deepEqual((await run(spec, [...theirObjects, ownSchedule])).safety?.destination, ours);
  }
});

test("a plain schedule's storage gets no backup with another cluster's keys", async () => {
  const objects = [schedule({ destination: ours }), ...theirObjects];
  const { safety } = await run({ sourceCluster: "shop/payments" }, objects);
  assert.deepEqual(
    [safety?.destination, safety?.encryption, safety?.job],
    [ours, undefined, undefined],
  );
});

test("a restore of a backup from before the end of encryption does not stop the plain schedule", async () => {
  // The storage would refuse every plain backup after an encrypted safety backup.
  const source = { location: { ...ours, key: `shop/demo/${file}.age` } };
  const objects = [schedule({ destination: ours })];
  const { safety } = await run({ source, ...keysOf("former") }, objects);
  assert.deepEqual([safety?.destination, safety?.encryption], [ours, undefined]);
});

test("the safety backup of a restore from the cluster's own backup stays in a storage of its own", async () => {
  const volume = { pvc: { claimName: "c" } };
  const second = { s3: { bucket: "second" } };
  const nightly = schedule({ ...ownSchedule.spec, copy: { destination: second } });
  const stray = backupOf("demo", theirs);
  const annotations = { "quoin.dev/requested-by": "shop/r0/u" };
  const straySafety = { ...stray, metadata: { ...stray.metadata, annotations } };
  const aboveThePrefix = { s3: { bucket: "ours" }, key: `p/shop/demo/${file}` };
  for (const [source, objects, destination, keys] of [
    [night, [backupOf("demo", volume, keysOf("once"))], volume, "once"],
    [night, [backupOf("demo", volume)], volume, "ours"],
    [night, [backupOf("demo", ours, keysOf("former"))], ours, "ours"],
    [night, [straySafety], ours, "ours"],
    [{ location: second }, [], second, "ours"],
    [{ location: aboveThePrefix }, [], ours, "ours"],
    [{ location: theirs }, [], ours, "ours"],
  ] as const) {
    const { safety } = await run({ source }, [nightly, ...objects]);
    assert.deepEqual(
      [safety?.destination, safety?.encryption],
      [destination, keysOf(keys).encryption],
    );
  }
  assert.deepEqual((await run({ source: { location: ours } }, [])).safety?.destination, ours);
});

test("a restore that an older operator has accepted goes on, without the other cluster's storage", async () => {
  const key = `shop/payments/${file}`;
  const source = { location: { ...theirs, key }, uri: storageUri(theirs, key) };
  const status = { phase: "PreFlight", source, targetUID: target.metadata.uid };
  const scheduled = await run({}, [ownSchedule, ...theirObjects], status);
  assert.deepEqual(scheduled.safety?.destination, ours);
  const alone = await run({}, theirObjects, status);
  assert.deepEqual([alone.phase, alone.safety], ["Restoring", undefined]);
});
