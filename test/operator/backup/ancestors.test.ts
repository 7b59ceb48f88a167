// Tests which lineages a restored cluster counts as its own.

import assert from "node:assert/strict";
import { test } from "node:test";
import {
  annotationClusterRecord,
  clusterRecordOf,
  readClusterRecord,
} from "../../../src/operator/cluster/objects/index.ts";
import type { EtcdClusterSpec, Volume } from "../../../src/operator/types/index.ts";
import { playRestore } from "../recovery/restores.ts";
import { run } from "../story.ts";
import { World } from "../world.ts";
import { manifest } from "./records.ts";

const spec: EtcdClusterSpec = { replicas: 1, storage: { size: "1Gi" } };
const statusOf = (world: World) => world.observe().cluster.status ?? {};

function restore(world: World, name: string, lineage: string, ancestors: string[] = []) {
  world.restoreResult = 1100;
  world.restoredManifest = manifest({ lineage, ancestors });
  playRestore(world, "restore", [name]);
  run(world);
  assert.equal(statusOf(world).transition?.phase, "Completed");
  return statusOf(world).ancestors;
}

test("a new cluster records the lineages of its backup", () => {
  const bootstrap = { restore: { source: { backupRef: { name: "b" } } } };
  const world = new World("a", { ...spec, bootstrap });
  world.restoreResult = 1_000_000_100;
  world.restoredManifest = manifest({ lineage: "second", ancestors: ["first"] });
  playRestore(world, "backup", ["b"]);
  run(world);
  assert.deepEqual(statusOf(world).ancestors, ["second", "first"]);
});

test("restores in place add other lineages, the newest first and at most 16", () => {
  const world = new World("a", spec);
  run(world);
  assert.equal(restore(world, "own", statusOf(world).lineage ?? ""), undefined);
  assert.deepEqual(restore(world, "r1", "x", ["y"]), ["x", "y"]);
  assert.deepEqual(restore(world, "r2", "z", ["y"]), ["z", "y", "x"]);
  const many = Array.from({ length: 16 }, (_, i) => `l${i}`);
  assert.deepEqual(restore(world, "r3", "w", many), ["w", ...many.slice(0, 15)]);
});

test("the volumes keep the ancestors", () => {
  const status = { lineage: "own", ancestors: ["x", "y"] };
  const annotations = { [annotationClusterRecord]: JSON.stringify(clusterRecordOf(status)) };
  const record = readClusterRecord({ metadata: { name: "v", annotations } } as unknown as Volume);
  assert.deepEqual(record, status);
});
