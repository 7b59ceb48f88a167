// Tests memory and volumes that follow the data, where a quota, a node or a storage driver says no.

import assert from "node:assert/strict";
import { test } from "node:test";
import { harm, votersOf } from "../recovery/losses.ts";
import { told } from "../retire/rig.ts";
import type { Policy } from "./admission.ts";
import { Operator } from "./operator.ts";
import { Platform } from "./platform.ts";

const growing = { size: "1Gi", maxSize: "20Gi" };

function formed(settings: Partial<Platform>, storage = { size: "10Gi" }): [Platform, Operator] {
  const world = Object.assign(new Platform("a", { replicas: 3, storage }), settings);
  const operator = new Operator(world);
  operator.settle();
  return [world, operator];
}

function filled(dataMiB: number, ...rest: Parameters<typeof formed>): [Platform, Operator] {
  const [world, operator] = formed(...rest);
  world.write(dataMiB);
  operator.settle();
  return [world, operator];
}

const granted = (world: Platform): string =>
  votersOf(world)
    .map((it) => world.runs(it) && world.pods.get(it)?.memory?.grantedMiB)
    .sort()
    .join();

const count = ({ log }: Operator, step: string): number =>
  log.filter((it) => it.includes(step)).length;

const evictLast = (world: Platform): void =>
  harm(world, [...world.sets.keys()].sort().at(-1) ?? "", "evicted");

test("requests rise only if the ResourceQuota holds all of them, and backup Jobs", () => {
  const [world, operator] = filled(20, { policy: { quota: { requests: 3 * 512 } } });
  assert.equal(granted(world), "256,256,256");
  assert.match(told(world, "Degraded"), /^True MemoryNotGranted: .*256Mi of requests.memory/s);
  world.policy = { quota: { requests: 3 * 512 + 256 } };
  operator.settle();
  assert.equal(granted(world), "512,512,512");
});

test("under a quota that the operator cannot read, no member is raised into the memory that a restarting one needs", () => {
  const [world, operator] = filled(20, {
    policy: { quota: { requests: 1200 } },
    mayReadPolicy: false,
  });
  world.edit({ restart: { requestedAt: "1" } });
  operator.settle();
  assert.equal(granted(world), "256,256,512");
  assert.equal(count(operator, "resize"), 1);
});

test("a deferred raise that takes the memory of an evicted member is reverted", () => {
  const [world, operator] = filled(20, { machines: [{ name: "n", zone: "x", memoryMiB: 800 }] });
  evictLast(world);
  operator.settle(60_000);
  assert.equal(granted(world), "256,256,256");
});

for (const [name, settings, requests] of [
  ["waits for an autoscaler", { autoscalerMs: 120_000 }, "2048,2048,2048"],
  ["starts with less in the end, and alone", {}, "2048,2048,256"],
  ["falls no further than a LimitRange allows", { policy: { ratioMax: 16 } }, "2048,2048,320"],
] as const) {
  test(`a Pending member ${name}`, () => {
    const [world, operator] = filled(500, {});
    Object.assign(world, settings);
    for (const node of world.machines) node.memoryMiB = 400;
    evictLast(world);
    operator.settle();
    assert.equal(granted(world), requests);
    assert.equal(
      [...world.sets.values()]
        .map((it) => it.memoryMiB)
        .sort()
        .join(),
      requests,
    );
  });
}

const tight: Policy[] = [
  { limitMax: 1500 },
  { quota: { limits: 5000 } },
  { quota: { requests: 700 } },
];
for (const policy of tight) {
  test(`no member restarts for a larger quota under ${JSON.stringify(policy)}`, () => {
    const [world, operator] = formed({}, growing);
    world.policy = policy;
    world.write(120);
    operator.settle();
    assert.equal(count(operator, "delete Pod"), 0);
    assert.match(told(world, "Degraded"), /^True GrowthStuck: .*(LimitRange|ResourceQuota)/s);
    world.policy = {};
    operator.settle();
    assert.equal(world.quotaBytes, Math.ceil(2 ** 31 / 5));
  });
}

for (const [driver, cause, restarts] of [
  ["failing", /ControllerResizeError: rate exceeded.*EBS/, 0],
  ["absent", /no storage driver/, 0],
  ["unmountable", /FileSystemResizePending/, 3],
] as const) {
  test(`an expansion whose driver is ${driver} is reported after minutes, and the advice ends it`, () => {
    const [world, operator] = formed({ driver }, growing);
    world.write(120);
    operator.settle(120_000);
    assert.match(told(world, "Degraded"), /^False/);
    operator.settle();
    assert.match(told(world, "Degraded"), /^True GrowthStuck: .*maxSize back to 1Gi/s);
    assert.match(told(world, "Degraded"), cause);
    assert.equal(count(operator, "delete Pod"), restarts);
    world.edit({ storage: { ...growing, maxSize: "1Gi" } });
    operator.settle();
    assert.match(told(world, "Ready"), /^True/);
    assert.match(told(world, "Degraded"), /^False/);
  });
}

test("members restart for a file system that grows only when it is mounted, in a maintenance window", () => {
  const [world, operator] = formed({ driver: "offline" }, growing);
  world.edit({ maintenanceWindows: [{ start: "02:00", end: "04:00" }] });
  world.write(120);
  operator.settle();
  assert.equal(count(operator, "delete Pod"), 0);
  operator.kill(7200);
  operator.settle();
  assert.equal(world.quotaBytes, Math.ceil(2 ** 31 / 5));
  assert.match(told(world, "Ready"), /^True/);
});

test("an expansion gets its minutes also if the cluster was not Ready before", () => {
  const [world, operator] = formed({ driver: "absent" }, { size: "1Gi" });
  const isStuck = (): boolean =>
    JSON.stringify(world.cluster.status?.problems).includes("GrowthStuck");
  world.write(300);
  operator.settle();
  assert.match(told(world, "Ready"), /^False/);
  world.edit({ storage: { size: "4Gi" } });
  operator.settle(120_000);
  assert.equal(isStuck(), false);
  operator.settle();
  assert.equal(isStuck(), true);
});

test("a new operator restarts no member for an older operator's expansion", () => {
  const [world, operator] = formed({ driver: "offline" }, growing);
  world.write(120);
  operator.settle(120_000);
  for (const volume of world.volumes.values()) volume.enlargedAt = undefined;
  operator.settle();
  assert.equal(count(operator, "delete Pod"), 0);
  assert.match(told(world, "Degraded"), /^True GrowthStuck: .*kubectl quoin restart/s);
});
