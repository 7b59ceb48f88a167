// Tests that ordinary work causes no problem, and that one member's problem does not hide another's.

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { harm, votersOf } from "../recovery/losses.ts";
import { requestNamed } from "../recovery/restores.ts";
import { after, formed, told } from "../retire/rig.ts";
import { reconcile, run } from "../story.ts";
import { World } from "../world.ts";

const listed = ({ cluster }: World): string[] =>
  (cluster.status?.problems ?? []).map(({ reason }) => reason);

/** Asks for a size that none of the present volumes can get. */
function refuseGrowth(t: TestContext, world: World): void {
  for (const volume of world.volumes.values()) volume.capacity = "1Gi";
  const growthRefusals = new Map([...world.volumes.values()].map((it) => [it.claim, "no"]));
  const observe = world.observe.bind(world);
  t.mock.method(world, "observe", () => ({ ...observe(), growthRefusals }));
  world.edit({ storage: { size: "2Gi" } });
}

const replacements: Record<string, (world: World) => void> = {
  "a move to another class": (world) =>
    world.edit({ storage: { size: "2Gi", storageClassName: "other" } }),
  "a restore": (world) => {
    world.restoreResult = 1100;
    world.request = requestNamed("r");
    reconcile(world);
  },
};

for (const [name, begin] of Object.entries(replacements)) {
  test(`${name} does not mind that the old volumes cannot grow`, (t) => {
    const world = formed();
    refuseGrowth(t, world);
    run(world);
    assert.deepEqual(listed(world), ["StepFailed"]);
    begin(world);
    for (let i = 0; i < 100; i++) {
      assert.deepEqual(reconcile(world).plan.problems, []);
      world.tick();
    }
    assert.match(told(world, "Ready"), /^True/);
  });
}

test("a restore does not hide that its new volume cannot grow", (t) => {
  const world = formed();
  world.restoreResult = 1100;
  world.request = requestNamed("r");
  const phase = (): string | undefined => world.cluster.status?.transition?.phase;
  for (let i = 0; i < 100 && phase() !== "Growing"; i++) {
    reconcile(world);
    world.tick();
  }
  refuseGrowth(t, world);
  reconcile(world);
  assert.deepEqual([phase(), listed(world)], ["Growing", ["StepFailed"]]);
});

test("an unschedulable seed Job names the fields to change, also under a pause", (t) => {
  const world = new World("a", { replicas: 1, storage: { size: "1Gi" } });
  const observe = world.observe.bind(world);
  const stuck = { state: "running", stuck: "Unschedulable: no node", unschedulable: true };
  t.mock.method(world, "observe", () => ({
    ...observe(),
    members: observe().members.map((m) => ({ ...m, job: m.job && { ...m.job, ...stuck } })),
  }));
  for (const paused of [false, true]) {
    world.edit({ paused });
    run(world);
    assert.match(told(world, "Degraded"), /SeedJobStuck.*no node.*spec\.pod/s);
  }
});

test("the time of a learner's copy does not count against the new voter", () => {
  const world = formed();
  world.learnerCopy = { step: "Receiving", doneBytes: 1, totalBytes: 9, seconds: 1 };
  world.edit({ replicas: 5 });
  after(world, 90);
  // Its pod becomes ready only at a probe after the promotion.
  world.behind.set(world.cluster.status?.joining ?? "", 1);
  world.learnerCopy = undefined;
  for (let i = 0; i < 5; i++) assert.deepEqual(reconcile(world).plan.problems, []);
  after(world, 30);
  assert.deepEqual(listed(world), ["MemberUnhealthy"]);
});

test("a slow member does not hide one that is down", () => {
  const world = formed();
  const [, slow = "", down = ""] = votersOf(world);
  harm(world, slow, "sick", "DiskSlow");
  harm(world, down, "ends-with", "1");
  after(world, 60);
  assert.deepEqual(listed(world), ["MemberSick", "MemberUnhealthy"]);
});

test("a member that has to leave and a replacement that does not start are both listed", () => {
  for (const [how, reasons] of [
    ["volume-deleted", ["MemberLost", "MemberStuck"]],
    ["sick", ["MemberStuck", "MemberSick"]],
  ] as const) {
    const world = formed();
    world.podsMax = 3;
    harm(world, votersOf(world)[1] ?? "", how, "DiskSlow");
    after(world, 600);
    assert.deepEqual(listed(world).slice(0, 2), reasons);
  }
});

test("a lower quota only warns until a member gets it", () => {
  const world = formed({ maintenanceWindows: [{ start: "02:00", end: "04:00" }] });
  world.dbSizeBytes = 100e6;
  world.edit({ etcdOptions: { quotaBackendBytes: 50e6 } });
  const worstAfter = (seconds: number): string | undefined => {
    after(world, seconds);
    return world.cluster.status?.problems?.[0]?.severity;
  };
  assert.deepEqual([worstAfter(0), worstAfter(7200)], ["Warning", "Critical"]);
});

test("a pod whose claim was deleted is not reported as waiting for capacity", () => {
  const world = formed();
  for (const name of [...world.pods.keys()].slice(1)) {
    world.volumes.delete(name);
    world.pods.delete(name);
  }
  after(world, 120);
  after(world, 120);
  const pending = world.cluster.status?.problems?.find((it) => it.reason === "MemberPending");
  assert.match(pending?.message ?? "", /volume is gone.*QuorumLost/s);
  assert.ok(listed(world).includes("QuorumLost"));
});
