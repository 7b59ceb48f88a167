// Tests that an EtcdRestore which stays in Git does not run again on data that has used its name.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseOptions } from "../../../rigs/storage/backup-options.ts";
import type { Manifest } from "../../../src/backup/index.ts";
import { argsOf, buildSaveJob } from "../../../src/operator/backup/objects/jobs.ts";
import {
  annotationClusterRecord,
  canonical,
  clusterRecordOf,
  readClusterRecord,
} from "../../../src/operator/cluster/objects/index.ts";
import { nextRequest } from "../../../src/operator/cluster/observe/recovery/requests.ts";
import {
  apiVersion,
  type EtcdCluster,
  type EtcdClusterSpec,
  type EtcdClusterStatus,
  type EtcdRestore,
  fieldManager,
  type Volume,
} from "../../../src/operator/types/index.ts";
import { backup, manifest } from "../backup/records.ts";
import { planRestore } from "../status/checked-plans.ts";
import { run } from "../story.ts";
import { World } from "../world.ts";
import { playRestore, requestNamed } from "./restores.ts";

const spec: EtcdClusterSpec = { replicas: 1, storage: { size: "1Gi" } };
const bootstrap = { restore: { source: { backupRef: { name: "newest" } } } };
const now = "2026-01-01T00:00:00Z";
const sourceOf = (name: string) => requestNamed(name).restore.source;
const clusterOf = (world: World): EtcdCluster => world.observe().cluster;
const withStatus = (cluster: EtcdCluster, status: EtcdClusterStatus): EtcdCluster => ({
  ...cluster,
  status: { ...cluster.status, ...status },
});

/** The manifest of a backup now. It has what the Job's command line and variables give it. */
function backUp(cluster: EtcdCluster): Manifest {
  const job = buildSaveJob(backup(), cluster, "quoin:dev");
  const { env = [] } = job.spec?.template.spec?.containers[0] ?? {};
  const args = argsOf(job.spec).map((it) => it.replace("$(BACKUP_NAME)", "one"));
  const variables = Object.fromEntries(env.map(({ name, value = "" }) => [name, value]));
  const options = parseOptions(args.slice(1), variables);
  assert.ok(options.kind === "save");
  const { lineage, usedRestores } = options;
  return manifest({ lineage, origin: { sequence: 1, ...(usedRestores && { usedRestores }) } });
}

let worlds = 0;

/** A cluster that starts from a backup, as after the loss of its namespace. */
function recovered(from: Manifest, name = "a"): World {
  const world = new World(name, { ...spec, bootstrap });
  world.restoreResult = 1_000_000_100;
  // Every world draws the same tokens.
  world.restoredManifest = { ...from, lineage: `lost-${worlds++}` };
  playRestore(world, "backup", ["newest"]);
  run(world);
  assert.equal(clusterOf(world).status?.transition?.phase, "Completed");
  return world;
}

function restoreInPlace(world: World, name: string, from: Manifest): void {
  world.restoreResult = 1100;
  world.restoredManifest = from;
  world.request = { ...requestNamed(name), requestedSource: canonical(sourceOf(name)) };
  run(world);
  assert.equal(clusterOf(world).status?.transition?.phase, "Completed");
}

/** A cluster that the request `monday` has restored in place. */
function restoredOnce(): { world: World; before: Manifest } {
  const world = new World("a", spec);
  run(world);
  const before = backUp(clusterOf(world));
  restoreInPlace(world, "monday", before);
  return { world, before };
}

/** What becomes of a request that is created now: its final phase, Waits or Runs. */
function outcome(cluster: EtcdCluster, name: string, more: Partial<EtcdRestore> = {}): string {
  const source = sourceOf(name);
  const restore: EtcdRestore = {
    apiVersion,
    kind: "EtcdRestore",
    metadata: { name, namespace: "ns", uid: "again", creationTimestamp: now },
    spec: { mode: "InPlace", clusterRef: { name: cluster.metadata.name }, source },
    ...more,
  };
  const location = { key: "", ...restore.spec.source.location };
  const resolution = { kind: "found", source: { location, uri: "pvc://backups/1" } } as const;
  const { status } = planRestore({ restore, cluster, resolution, now });
  if (status.source !== undefined) return "Runs";
  return status.phase === "PreFlight" ? "Waits" : `${status.phase}`;
}

test("a request does not run again after any number of disasters, however late it is created", () => {
  let { world } = restoredOnce();
  for (let disasters = 0; disasters < 3; disasters++) {
    const cluster = clusterOf(world);
    assert.equal(outcome(cluster, "monday"), "Completed", `after ${disasters} disasters`);
    const clusterRef = { name: "a" };
    const edited = { mode: "InPlace", clusterRef, source: sourceOf("sunday") } as const;
    assert.equal(outcome(cluster, "monday", { spec: edited }), "Rejected");
    assert.equal(outcome(cluster, "tuesday"), "Runs");
    world = recovered(backUp(cluster));
  }
});

test("a restore in place to an earlier backup forgets no name", () => {
  const { world, before } = restoredOnce();
  const second = recovered(backUp(clusterOf(world)));
  restoreInPlace(second, "tuesday", { ...before, lineage: "first" });
  const third = clusterOf(recovered(backUp(clusterOf(second))));
  assert.deepEqual(
    [outcome(third, "monday"), outcome(third, "tuesday")],
    ["Completed", "Completed"],
  );
});

test("a cluster that began empty inherits the names with a restore in place", () => {
  const world = new World("a", spec);
  run(world);
  restoreInPlace(world, "rescue", { ...backUp(clusterOf(restoredOnce().world)), lineage: "lost" });
  assert.equal(outcome(clusterOf(world), "monday"), "Completed");
});

test("a request that is past its pre-flight ends when another brings data that has used its name", () => {
  const world = new World("a", spec);
  run(world);
  const empty = clusterOf(world);
  const source = sourceOf("monday");
  const restore: EtcdRestore = {
    apiVersion,
    kind: "EtcdRestore",
    metadata: { name: "monday", namespace: "ns", uid: "again", creationTimestamp: now },
    spec: { mode: "InPlace", clusterRef: { name: "a" }, source },
    status: {
      phase: "Restoring",
      targetUID: empty.metadata.uid ?? "",
      source: { location: { key: "", ...source.location }, uri: "pvc://backups/1" },
    },
  };
  const fateOn = (cluster: EtcdCluster): unknown[] => [
    planRestore({ restore, cluster, now }).status.phase,
    nextRequest(cluster, [restore])?.request,
  ];
  assert.deepEqual(fateOn(empty), ["Restoring", "ns/monday/again"]);
  restoreInPlace(world, "rescue", { ...backUp(clusterOf(restoredOnce().world)), lineage: "lost" });
  assert.deepEqual(fateOn(clusterOf(world)), ["Rejected", undefined]);
});

test("data from before the restore, and a copy of another name, leave the name free", () => {
  const { world, before } = restoredOnce();
  assert.equal(outcome(clusterOf(recovered(before)), "monday"), "Runs");
  assert.equal(
    outcome(clusterOf(recovered(backUp(clusterOf(world)), "staging")), "monday"),
    "Runs",
  );
});

test("a failed request may be tried again on its own cluster, but not after a disaster", () => {
  const { world } = restoredOnce();
  const clusterUID = clusterOf(world).metadata.uid ?? "";
  const failed = { failedRestores: [{ name: "failed", clusterUID, time: now }] };
  const stored = backUp(withStatus(clusterOf(world), failed));
  restoreInPlace(world, "tuesday", stored);
  assert.equal(outcome(withStatus(clusterOf(world), failed), "failed"), "Runs");
  assert.equal(outcome(withStatus(clusterOf(recovered(stored)), failed), "failed"), "Rejected");
});

test("the newest hundred names travel, and the volumes keep them", () => {
  const restores = Array.from({ length: 100 }, (_, at) => ({ name: `old-${at}`, time: now }));
  const stored = backUp(withStatus(clusterOf(restoredOnce().world), { restores }));
  const cluster = clusterOf(recovered(stored));
  const outcomes = ["monday", "old-98", "old-99"].map((name) => outcome(cluster, name));
  assert.deepEqual(outcomes, ["Completed", "Rejected", "Runs"]);
  const record = JSON.stringify(clusterRecordOf(cluster.status ?? {}));
  const volume = { metadata: { name: "v", annotations: { [annotationClusterRecord]: record } } };
  const { inheritedRestores = [] } = readClusterRecord(volume as unknown as Volume);
  assert.equal(inheritedRestores.join(), stored.origin?.usedRestores);
});

test("a request takes the place of neither a new cluster's bootstrap nor its first start", () => {
  const seeding = (
    more: Partial<EtcdClusterSpec>,
    status: EtcdClusterStatus = {},
  ): EtcdCluster => ({
    ...clusterOf(new World("a", { ...spec, ...more })),
    status: { clusterToken: "t", seed: "a-m1", ...status },
  });
  assert.equal(outcome(seeding({ bootstrap }), "monday"), "Rejected");
  assert.equal(outcome(seeding({ bootstrap }, { startedEmpty: "bootstrap/1" }), "monday"), "Waits");
  assert.equal(outcome(seeding({}), "monday"), "Waits");
  assert.equal(outcome(seeding({}, { clusterID: "c1" }), "monday"), "Runs");
  const managedFields = [{ manager: fieldManager, fieldsV1: { "f:spec": { "f:source": {} } } }];
  const metadata = { name: "by-hand", namespace: "ns", creationTimestamp: now, managedFields };
  for (const stuck of [seeding({}), seeding({ bootstrap })])
    assert.equal(outcome(stuck, "by-hand", { metadata }), "Runs");
});
