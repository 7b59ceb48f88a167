// Tests clusters whose nodes come late, or are deleted.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { parseAllDocuments } from "yaml";
import { buildSeedJob, type SeedSource } from "../../../src/operator/cluster/objects/index.ts";
import { remedyText } from "../../../src/operator/types/index.ts";
import { harm, votersOf } from "../recovery/losses.ts";
import { requestNamed } from "../recovery/restores.ts";
import { told } from "../retire/rig.ts";
import { reconcile } from "../story.ts";
import { Operator } from "./operator.ts";
import { largeNodeMiB, Platform } from "./platform.ts";
import { serving, silentWait } from "./rules.ts";
import { type Node, schedule } from "./scheduler.ts";

const nodesIn = (zones: string, prefix = "node"): Node[] =>
  [...zones].map((zone, i) => ({ name: `${prefix}${i}`, zone, memoryMiB: largeNodeMiB }));

function started(world: Platform, settings: Partial<Platform>): [Platform, Operator] {
  const operator = new Operator(Object.assign(world, settings));
  operator.settle();
  return [world, operator];
}

function production(settings: Partial<Platform>, minDomains?: number): [Platform, Operator] {
  const file = new URL("../../../manifests/examples/production.yaml", import.meta.url);
  const objects = parseAllDocuments(readFileSync(file, "utf8")).map((it) => it.toJS());
  const { metadata, spec } = objects.find((it) => it.kind === "EtcdCluster");
  const { replicas, resources, pod, storage } = spec;
  if (minDomains !== undefined) pod.topologySpreadConstraints[0].minDomains = minDomains;
  const world = new Platform(metadata.name, { replicas, resources, pod, storage });
  return started(world, settings);
}

const problemsOf = ({ cluster }: Platform): string[] =>
  (cluster.status?.problems ?? []).map(({ reason, message }) => `${reason}: ${message}`);

const reasonsOf = ({ cluster }: Platform): string[] =>
  (cluster.status?.problems ?? []).map(({ reason }) => reason);

function assertEachReturns(world: Platform, operator: Operator): void {
  const voters = votersOf(world).sort();
  assert.equal(voters.length, 3);
  for (const member of voters) {
    harm(world, member, "evicted");
    operator.settle();
    assert.deepEqual(serving(world).sort(), voters);
  }
}

for (const zones of ["xxx", "xxy"]) {
  test(`the example for production strands no member if its first nodes are in ${zones}`, () => {
    const [world, operator] = production({ machines: nodesIn(zones) });
    assert.match(told(world, "Ready"), /^False .*topology spread/s);
    world.machines.push(...nodesIn("yz", "late"));
    operator.settle();
    assertEachReturns(world, operator);
  });
}

/** An autoscaler has begun with one node, and can add nodes in three zones. */
const autoscaled = (): Partial<Platform> => ({
  machines: nodesIn("x"),
  autoscalerMs: 60_000,
  autoscalerZones: ["x", "y", "z"],
});

test("the default spread makes no autoscaler add a node, and Concentrated needs a second one", () => {
  const unconstrained = new Platform("a", { replicas: 3, storage: { size: "8Gi" } });
  const [world, operator] = started(unconstrained, autoscaled());
  assert.equal(serving(world).length, 3);
  assert.equal(world.machines.length, 1);
  assert.deepEqual(reasonsOf(world), []);
  world.machines.push(...nodesIn("y", "late"));
  operator.settle();
  assert.match(told(world, "Concentrated"), /^True MajorityOnNode/);
});

test("the example for production makes an autoscaler add a node in each zone", () => {
  const [world, operator] = production(autoscaled());
  assert.deepEqual([...world.volumeZones.values()].sort(), ["x", "y", "z"]);
  assertEachReturns(world, operator);
});

test("the example for production runs in two zones with the change that it names", () => {
  assertEachReturns(...production({ machines: nodesIn("xxy") }, 2));
});

for (const lostZones of ["z", "yz"]) {
  test(`the example for production can be restored in place without nodes in ${lostZones}`, () => {
    const [world, operator] = production({ machines: nodesIn("xyz") });
    const { machines } = world;
    for (const { name, zone } of machines) if (lostZones.includes(zone)) world.deleteNode(name);
    operator.settle();
    world.restoreResult = 1100;
    world.request = requestNamed("nightly");
    operator.settle(3_600_000);
    assert.equal(world.cluster.status?.transition?.phase, "Growing");
    assert.match(told(world, "Available"), /^True/);
    world.machines = machines;
    operator.settle();
    assert.equal(world.cluster.status?.transition?.phase, "Completed");
    assert.deepEqual(
      votersOf(world)
        .map((it) => world.volumeZones.get(it))
        .sort(),
      ["x", "y", "z"],
    );
  });
}

// The model does not schedule the pods of Jobs.
test("a required spread lets a restore's Job run beside the members that it replaces", () => {
  const [world] = production({ machines: nodesIn("xyz") });
  const nodes = nodesIn("xy");
  const placed = [...world.sets.values()].slice(0, 2).map(({ labels = {} }, index) => {
    const node = nodes[index] ?? assert.fail();
    return { labels, spec: undefined, requestMiB: 0, node };
  });
  const restore = { source: { location: { s3: { bucket: "b" }, key: "k" } } };
  const source = { kind: "restore", restore } as const;
  const order = { member: "orders-x", token: "next", claim: "c", source };
  const { metadata, spec } = buildSeedJob(world.cluster, order, "q").spec?.template ?? {};
  const pod = { labels: metadata?.labels ?? {}, spec, requestMiB: 0 };
  assert.deepEqual(
    schedule(pod, () => true, nodes, placed),
    nodes,
  );
});

const onLocalDisks = (replicas: number, settings: Partial<Platform> = {}): [Platform, Operator] =>
  started(new Platform("a", { replicas, storage: { size: "8Gi" } }), {
    hasLocalDisks: true,
    machines: nodesIn("xyzxyz"),
    ...settings,
  });

/** Deletes the nodes of the first voters, and returns those voters. */
function deleteNodes(world: Platform, count: number): string[] {
  const members = votersOf(world).slice(0, count);
  for (const member of members) world.deleteNode(world.nodeOf.get(member) ?? "");
  return members;
}

function passMinutes(operator: Operator, minutes: number): void {
  for (let i = 0; i < 6 * minutes; i++) operator.pass(10_000);
}

function assertReplaced(world: Platform, members: readonly string[]): void {
  assert.equal(serving(world).length, world.cluster.spec.replicas);
  for (const member of members) {
    const { detached, lost, deleting } = world.volumes.get(member) ?? {};
    assert.deepEqual([detached, lost, deleting], [true, "NodeGone", false]);
  }
}

for (const [replicas, count] of [
  [3, 1],
  [5, 2],
] as const) {
  test(`${count} of ${replicas} members whose nodes are deleted are replaced after the grace period`, () => {
    const [world, operator] = onLocalDisks(replicas);
    const voters = votersOf(world).sort();
    const members = deleteNodes(world, count);
    passMinutes(operator, 9);
    assert.deepEqual(votersOf(world).sort(), voters);
    assert.match(told(world, "Degraded"), /^True NodeUnreachable: .*gone.*gracePeriod/s);
    assert.deepEqual(reasonsOf(world), ["NodeUnreachable"]);
    operator.settle();
    assertReplaced(world, members);
  });
}

test("an upgrade that deletes every node in turn leaves a whole cluster", () => {
  const [world, operator] = onLocalDisks(3, { machines: nodesIn("xyz") });
  const members = votersOf(world);
  for (const node of world.machines) {
    world.machines = [...world.machines, { ...node, name: `new-${node.name}` }];
    world.deleteNode(node.name);
    operator.settle();
  }
  assertReplaced(world, members);
});

test("a node that is deleted during a rolling change is not blamed on that change", () => {
  const [world, operator] = onLocalDisks(3);
  const digests = new Set([...world.sets.values()].map((it) => it.digest));
  world.edit({ pod: { annotations: { changed: "yes" } } });
  const changed = () => [...world.sets].find(([, it]) => !digests.has(it.digest))?.[0];
  for (let i = 0; i < 20 && changed() === undefined; i++) operator.pass();
  const member = changed();
  assert.ok(member);
  world.deleteNode(world.nodeOf.get(member) ?? "");
  passMinutes(operator, 9);
  assert.equal(world.cluster.status?.failedTemplate, undefined);
  assert.equal(serving(world).length, 2);
  operator.settle();
  assertReplaced(world, [member]);
});

const waits: [string, Partial<Platform>, (world: Platform) => void, RegExp][] = [
  [
    "without the rights",
    { mayReadVolumes: false },
    (it) => deleteNodes(it, 1),
    /MemberPending.*delete pvc/s,
  ],
  ["if a majority's nodes are gone", {}, (it) => deleteNodes(it, 2), /QuorumLost/],
  [
    "if repair is not automatic",
    {},
    (world) => {
      world.edit({ repair: { automatic: false } });
      deleteNodes(world, 1);
    },
    /MemberLost.*spec.repair.automatic/s,
  ],
  [
    "if a zone with network disks has no node left",
    { hasLocalDisks: false, machines: nodesIn("xyz") },
    (it) => deleteNodes(it, 1),
    /MemberPending/,
  ],
];

for (const [when, settings, event, reason] of waits) {
  test(`no member is replaced ${when}, and all return with their nodes`, () => {
    const [world, operator] = onLocalDisks(3, settings);
    const { machines } = world;
    const voters = votersOf(world).sort();
    event(world);
    operator.settle(3_600_000);
    assert.match(told(world, "Ready"), reason);
    assert.ifError(silentWait(world));
    world.machines = machines;
    operator.settle();
    assert.deepEqual(serving(world).sort(), voters);
  });
}

test("a member whose node returns empty under the same name is replaced for its data", () => {
  const [world, operator] = onLocalDisks(3);
  const { machines } = world;
  const [member = ""] = deleteNodes(world, 1);
  passMinutes(operator, 5);
  harm(world, member, "emptied");
  world.machines = machines;
  operator.settle();
  assert.equal(serving(world).length, 3);
  assert.equal(world.volumes.get(member)?.lost, "DataEmptied");
});

/** Deletes the node of the next member that gets one, and returns both. */
function deleteNextNode(world: Platform, operator: Operator): { member: string; node: string } {
  const placed = new Set(world.nodeOf.keys());
  for (let i = 0; i < 50 && world.nodeOf.size === placed.size; i++) operator.pass();
  const [member, node] = [...world.nodeOf].find(([name]) => !placed.has(name)) ?? assert.fail();
  world.deleteNode(node);
  return { member, node };
}

function assertGoneNodeExplainsPending(world: Platform, node: string): string {
  const pending = problemsOf(world).find((it) => it.startsWith("MemberPending")) ?? "";
  assert.match(pending, new RegExp(`${node}, which no longer exists`));
  assert.doesNotMatch(pending, /make room/);
  return pending;
}

test("a learner whose node is deleted is told apart from an unschedulable one, and replaced", () => {
  const [world, operator] = onLocalDisks(3);
  world.edit({ replicas: 5 });
  const { node } = deleteNextNode(world, operator);
  passMinutes(operator, 5);
  assert.match(assertGoneNodeExplainsPending(world, node), /spec.repair.gracePeriod/);
  operator.settle();
  assert.equal(serving(world).length, 5);
});

test("a seed whose node is deleted names the command that lets the cluster form", () => {
  const world = new Platform("a", { replicas: 3, storage: { size: "8Gi" } });
  world.hasLocalDisks = true;
  world.machines = nodesIn("xyzxyz");
  const operator = new Operator(world);
  const { member, node } = deleteNextNode(world, operator);
  operator.settle();
  const pending = assertGoneNodeExplainsPending(world, node);
  assert.ok(pending.endsWith(`delete pvc/data-${member} statefulset/${member}`), pending);
  world.volumes.delete(member);
  world.sets.delete(member);
  world.pods.delete(member);
  operator.settle();
  assert.equal(serving(world).length, 3);
});

test("a restore whose seed's node is deleted names the command that ends it", () => {
  const [world, operator] = onLocalDisks(3);
  const voters = votersOf(world).sort();
  world.restoreResult = 1100;
  world.request = requestNamed("nightly");
  const { node } = deleteNextNode(world, operator);
  operator.settle();
  assert.match(assertGoneNodeExplainsPending(world, node), /restore a --cancel$/);
  world.isCancelled = true;
  operator.settle();
  assert.deepEqual(reasonsOf(world), []);
  assert.deepEqual(serving(world).sort(), voters);
});

/** The only problem's message, and the remedies that the plan offers. */
function lostQuorum(world: Platform, operator: Operator): { message: string; remedies: string } {
  passMinutes(operator, 5);
  assert.deepEqual(reasonsOf(world), ["QuorumLost"]);
  const { remedies = [] } = reconcile(world).plan;
  return { message: problemsOf(world).join(), remedies: remedies.map(remedyText).join("\n") };
}

for (const paused of [false, true]) {
  test(`QuorumLost names the deleted nodes of a cluster that ${paused ? "is paused" : "runs"}`, () => {
    const [world, operator] = onLocalDisks(3);
    world.edit({ paused });
    const nodeOf = new Map(world.nodeOf);
    const members = deleteNodes(world, 2);
    const { message, remedies } = lostQuorum(world, operator);
    for (const member of members)
      assert.match(message, new RegExp(`${member} \\([^)]*${nodeOf.get(member)}, which no longer`));
    assert.match(remedies, paused ? /remove spec.paused/ : /register again.*recover a/s);
  });
}

test("a recovery keeps a disk whose node exists, although its member does not run either", () => {
  const [world, operator] = onLocalDisks(3);
  const last = votersOf(world).sort().at(-1) ?? "";
  const kept = world.machines.find((it) => it.name === world.nodeOf.get(last)) ?? assert.fail();
  for (const node of world.nodeOf.values()) if (node !== kept.name) world.deleteNode(node);
  kept.memoryMiB = 0;
  harm(world, last, "evicted");
  passMinutes(operator, 5);
  assert.equal(world.cluster.status?.incident?.survivor, last);
  assert.match(problemsOf(world).join("\n"), new RegExp(`MemberPending: ${last} .*make room`, "s"));
});

for (const replicas of [1, 3]) {
  test(`if the nodes of all ${replicas} members are deleted, QuorumLost advises a restore`, () => {
    const [world, operator] = onLocalDisks(replicas);
    deleteNodes(world, replicas);
    const { message, remedies } = lostQuorum(world, operator);
    assert.match(remedies, /register again.*restore a backup/s);
    assert.doesNotMatch(message, /--incident/);
    assert.equal(world.cluster.status?.incident?.survivor, undefined);
    world.restoreResult = 1100;
    world.request = requestNamed("nightly");
    operator.settle();
    assert.equal(serving(world).length, replicas);
  });
}

test("autoscalers may evict a standby, but no restore unless the user lets them", () => {
  const { cluster } = new Platform("a", { replicas: 3, storage: { size: "8Gi" } });
  const karpenter = "karpenter.sh/do-not-disrupt";
  const autoscaler = "cluster-autoscaler.kubernetes.io/safe-to-evict";
  const marks = (source: SeedSource): unknown[] => {
    const { spec } = buildSeedJob(cluster, { member: "a-x", token: "t", claim: "c", source }, "q");
    const { annotations } = spec?.template.metadata ?? {};
    return [annotations?.[karpenter], annotations?.[autoscaler]];
  };
  const restore = { source: { location: { s3: { bucket: "b" }, key: "k" } } };
  assert.deepEqual(marks({ kind: "restore", restore }), ["true", "false"]);
  assert.deepEqual(marks({ kind: "recovery", survivor: "a-y" }), ["true", "false"]);
  const standby = { ...restore, standby: {} };
  assert.deepEqual(marks({ kind: "restore", restore: standby }), [undefined, undefined]);
  const job = { annotations: { [autoscaler]: "true" } };
  assert.deepEqual(marks({ kind: "restore", restore: { ...restore, job } }), ["true", "true"]);
});
