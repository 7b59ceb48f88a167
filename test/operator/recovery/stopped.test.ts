// Tests clusters whose members were stopped by hand.

import assert from "node:assert/strict";
import { test } from "node:test";
import { buildStatefulSet, recordOf } from "../../../src/operator/cluster/objects/index.ts";
import type { ObservedMember } from "../../../src/operator/cluster/observe/index.ts";
import { buildStatus, plan } from "../../../src/operator/cluster/plan/index.ts";
import { defaultImage, run } from "../story.ts";
import { World } from "../world.ts";

/** A cluster that has had no pod for an hour. */
function silent(): World {
  const world = new World("a", { replicas: 3, storage: { size: "1Gi" } });
  run(world);
  world.frozen = true;
  world.pods.clear();
  run(world);
  world.nowMs += 3_600_000;
  return world;
}

function planWith(world: World, more: Partial<ObservedMember>) {
  const seen = world.observe();
  const observed = { ...seen, members: seen.members.map((m) => ({ ...m, ...more })) };
  const context = { defaultImage, now: world.now, randomNames: { token: "t", member: "a-x" } };
  const decided = plan(observed, context);
  const input = { plan: decided, now: world.now, indexesAndSizesDue: false };
  return { ...decided, status: buildStatus(observed, context, input) };
}

function resumedNow(world: World): Partial<ObservedMember> {
  const order = { member: "a-x", token: "t", initialCluster: "", claim: "c" };
  const record = recordOf(buildStatefulSet(world.cluster, order, defaultImage));
  return { recorded: { ...record, resumedAt: world.now } };
}

test("plan() starts members that were scaled to 0, and opens an incident only if they do not come back", () => {
  const world = silent();
  assert.equal(planWith(world, { edit: "stopped" }).reason, "UndoingEdit");
  const resumed = resumedNow(world);
  assert.equal(planWith(world, resumed).reason, "WaitingForQuorum");
  world.nowMs += 301_000;
  assert.equal(planWith(world, resumed).reason, "QuorumLost");
});

test("plan() withdraws the offer of a recovery while members are scaled to 0 or start again", () => {
  const world = silent();
  run(world);
  const { id = "", message = "" } = world.cluster.status?.incident ?? {};
  assert.match(message, /To consent/);
  world.edit({ paused: true });
  const { status } = planWith(world, { edit: "stopped" });
  assert.doesNotMatch(JSON.stringify(status), /quorumRecovery|survivor/);
  assert.match(status.incident?.message ?? "", /scaled to 0 by hand.*remove spec.paused/s);
  world.edit({ paused: false, quorumRecovery: { incident: id } });
  assert.equal(planWith(world, resumedNow(world)).step, undefined);
  assert.equal(planWith(world, {}).reason, "Recovering");
});
