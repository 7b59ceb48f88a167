// Tests that a paused cluster lists the problems that only a stage finds.

import assert from "node:assert/strict";
import { test } from "node:test";
import { conditionOf, remedyText } from "../../../src/operator/types/index.ts";
import { harm, votersOf } from "../recovery/losses.ts";
import { playRestore } from "../recovery/restores.ts";
import { reconcile, run } from "../story.ts";
import { World } from "../world.ts";

const spec = { replicas: 1, storage: { size: "1Gi" } };

function listedInPause(world: World): string[] {
  world.edit({ paused: true });
  assert.equal(reconcile(world).plan.step, undefined);
  assert.equal(conditionOf(world.cluster, "Progressing")?.reason, "Paused");
  return (world.cluster.status?.problems ?? []).map(({ reason }) => reason);
}

test("an invalid spec is listed until it is corrected", () => {
  const world = new World("a", spec);
  run(world);
  world.edit({ extraArgs: ["--name=x"] });
  assert.deepEqual(listedInPause(world), ["InvalidSpec"]);
  world.edit({ extraArgs: [] });
  assert.deepEqual(listedInPause(world), []);
});

test("a failed restore stays listed, also behind a step that the pause holds", () => {
  const restore = { source: { backupRef: { name: "b" } } };
  const world = new World("a", { ...spec, replicas: 3, bootstrap: { restore } });
  playRestore(world, "backup", ["b"]);
  playRestore(world, "restores", ["HashMismatch"]);
  run(world);
  assert.deepEqual(listedInPause(world), ["RestoreFailed"]);
  world.budget = undefined;
  assert.deepEqual(listedInPause(world), ["RestoreFailed"]);
});

test("a quorum that is lost during a pause does not keep changing the status, which says how to recover", () => {
  const world = new World("a", { ...spec, replicas: 3 });
  run(world);
  world.edit({ paused: true });
  for (const member of votersOf(world).slice(1)) harm(world, member, "volume-gone");
  run(world);
  world.nowMs += 60_000;
  run(world);
  const before = world.cluster.status;
  const { remedies } = reconcile(world).plan;
  assert.deepEqual(world.cluster.status, before);
  assert.doesNotMatch(JSON.stringify(before), /Incident/);
  assert.deepEqual(remedies?.map(remedyText), ["remove spec.paused"]);
  world.edit({ paused: false });
  run(world);
  assert.ok(world.cluster.status?.incident?.survivor);
});
