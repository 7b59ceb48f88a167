// What a script that waits for Ready sees. test/compat/gitops gives the same objects to kstatus.

import assert from "node:assert/strict";
import { test } from "node:test";
import {
  type EtcdRole,
  type EtcdUser,
  isHandedOver,
  summaryConditions,
} from "../../../src/operator/types/index.ts";
import { AuthWorld } from "../auth/auth-world.ts";
import type { Side } from "../pair/bucket.ts";
import { manifest, Pair } from "../pair/pair.ts";
import { planAuth } from "../status/checked-plans.ts";
import { reconcile } from "../story.ts";
import { World } from "../world.ts";
import { type Release, resting, unfinished } from "./states.ts";

/** The condition that is True, or else "Deferred" if Ready is absent. */
function stateOf({ status }: Release[keyof Release]): string {
  const all: readonly { type: string; status: string }[] = status?.conditions ?? [];
  const summary = all.filter((it) => ["Ready", "Reconciling", "Stalled"].includes(it.type));
  const told = summary.map((it) => `${it.type}=${it.status}`).join();
  if (told === "Reconciling=False,Stalled=False") return "Deferred";
  return summary.find((it) => it.status === "True")?.type ?? told;
}

type Row = readonly [cluster: string, schedules: string, userAndRole: string];

const expected: Record<keyof typeof resting, Row> = {
  "a cluster that serves": ["Ready", "Ready", "Ready"],
  "a paused cluster": ["Ready", "Ready", "Deferred"],
  "a hibernated cluster": ["Ready", "Ready", "Deferred"],
  "a hibernated cluster that is paused": ["Ready", "Ready", "Deferred"],
  "a standby": ["Ready", "Deferred", "Deferred"],
  "a paused standby": ["Ready", "Deferred", "Deferred"],
  "a pair's standby": ["Ready", "Deferred", "Deferred"],
  "a source that has the edit first": ["Deferred", "Ready", "Ready"],
  "a standby that has the edit first": ["Ready", "Deferred", "Deferred"],
  "a source that is kept closed": ["Ready", "Ready", "Deferred"],
  "a source that has become the standby": ["Ready", "Deferred", "Deferred"],
};

for (const [title, [cluster, schedule, user]] of Object.entries(expected)) {
  test(`at rest, only what is in effect is Ready: ${title}`, async () => {
    const release = await resting[title as keyof typeof resting]();
    const states = Object.entries(release).map(([name, object]) => [name, stateOf(object)]);
    assert.deepEqual(Object.fromEntries(states), {
      cluster,
      schedule,
      continuous: schedule,
      suspended: schedule,
      user,
      changedUser: user,
      role: user,
    });
  });
}

for (const [title, reach] of Object.entries(unfinished)) {
  test(`not Ready: ${title}`, () =>
    assert.match(stateOf(reach().cluster), /^(Stalled|Reconciling)$/));
}

test("users and roles stay Ready while their members are stopped, but not in a new standby", () => {
  const statesBeside = ({ cluster }: Release): unknown[] => {
    const world = new AuthWorld();
    const conditions = (it: EtcdUser | EtcdRole) =>
      summaryConditions(it, { state: "Ready", reason: "Applied", message: "" }, "");
    world.role("app", {});
    world.user("app", { roles: ["app"] });
    world.run();
    for (const [name, it] of world.users)
      world.users.set(name, { ...it, status: { conditions: conditions(it) } });
    for (const [name, it] of world.roles)
      world.roles.set(name, { ...it, status: { conditions: conditions(it) } });
    world.cluster = cluster;
    world.isDown = true;
    // A task without a summary leaves the status as it is.
    return planAuth(world.observe()).tasks.map(({ summary }) => summary?.state ?? "Ready");
  };
  assert.deepEqual(statesBeside(resting["a hibernated cluster"]()), ["Ready", "Ready"]);
  assert.deepEqual(statesBeside(resting["a standby"]()), ["Deferred", "Deferred"]);
});

test("a cluster that is created hibernated is Ready only once its members have stopped", () => {
  const world = new World("a", {
    replicas: 3,
    storage: { size: "1Gi" },
    hibernation: { enabled: true },
  });
  for (let steps = 0; stateOf(world.cluster) !== "Ready"; steps++) {
    assert.ok(steps < 200, "the cluster becomes Ready");
    reconcile(world);
    world.tick();
  }
  assert.equal(world.cluster.status?.hibernation?.phase, "Hibernated");
});

test("a cluster that has not formed keeps its user and its schedule waiting, unless that is suspended", () => {
  const { user, schedule, suspended } = unfinished["a cluster that has not formed"]();
  assert.deepEqual([user, schedule, suspended].map(stateOf), [
    "Reconciling",
    "Reconciling",
    "Deferred",
  ]);
});

test("a user that is deferred says why in its first condition, which kubectl shows", () => {
  const [first] = resting["a standby"]().user.status?.conditions ?? [];
  assert.equal(first?.reason, "WaitingForCluster");
  assert.match(first.message, /standby/);
});

test("no side is Stalled on its way, which would end Flux's wait at once", async () => {
  const pair = new Pair();
  const applyToBoth = async (primary: Side): Promise<void> => {
    pair.apply("ns/a", manifest(primary));
    pair.apply("ns/b", manifest(primary));
    await pair.round();
    await pair.until(() => {
      for (const site of pair.sites.values()) {
        assert.notEqual(stateOf(site.cluster), "Stalled", pair.report);
        // The real look-up waits for the successor's base. The model's would give up at once.
        const hasSuccessor = pair.site(primary).says("Ready").startsWith("True Serving");
        if (isHandedOver(site.cluster) && !hasSuccessor) site.slow.add("lookUpJob");
        else site.slow.delete("lookUpJob");
      }
      return pair.isServedBy(primary);
    });
    await pair.assertServedBy(primary);
  };
  await applyToBoth("ns/a");
  pair.delete("ns/a");
  await applyToBoth("ns/a");
  await applyToBoth("ns/b");
  pair.delete("ns/a");
  pair.delete("ns/b");
  await applyToBoth("ns/a");
});
