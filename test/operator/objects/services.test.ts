// What the tests with an API server do not reach: node addresses and a lost quorum.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Observed } from "../../../src/operator/cluster/observe/index.ts";
import { plan } from "../../../src/operator/cluster/plan/index.ts";
import type { EtcdClusterSpec } from "../../../src/operator/types/index.ts";
import { defaultImage, now, run } from "../story.ts";
import { World } from "../world.ts";

const context = { defaultImage, now, randomNames: { token: "t", member: "a-x" } };

function running(spec: Partial<EtcdClusterSpec>): World {
  const world = new World("a", { replicas: 3, storage: { size: "1Gi" }, ...spec });
  run(world);
  return world;
}

const membersOf = (world: World) => world.cluster.status?.services?.map(({ member }) => member);

test("plan() keeps the address of a node that a member has left", () => {
  const seen = running({ clientService: { type: "NodePort" } }).observe();
  const onNode = (address: string): Observed => ({
    ...seen,
    cluster: {
      ...seen.cluster,
      status: { ...seen.cluster.status, externalAddresses: { nodes: ["10.0.0.1"] } },
    },
    members: seen.members.map((m) => ({ ...m, pod: { ...m.pod!, hostIps: [address] } })),
  });
  assert.equal(plan(onNode("10.0.0.1"), context).step, undefined);
  assert.deepEqual(plan(onNode("10.0.0.2"), context).step, {
    kind: "latch",
    set: { externalAddresses: { nodes: ["10.0.0.2", "10.0.0.1"] } },
  });
});

test("plan() gives each voter one Service through scaling, and moves none without a quorum", () => {
  const world = running({ memberServices: {} });
  for (const replicas of [5, 3]) {
    world.cluster = { ...world.cluster, spec: { ...world.cluster.spec, replicas } };
    run(world);
    const names = world.cluster.status?.members?.map(({ name }) => name);
    assert.deepEqual(membersOf(world)?.sort(), names);
    assert.equal(world.observe().memberServices?.length, replicas);
  }
  const before = membersOf(world);
  world.frozen = true;
  world.pods.clear();
  run(world);
  assert.deepEqual(membersOf(world), before);
});

test("plan() deletes the member Services that a hibernated cluster no longer asks for", () => {
  const world = running({
    memberServices: { type: "LoadBalancer" },
    hibernation: { enabled: true },
  });
  assert.equal(world.observe().memberServices?.length, 3);
  const { memberServices: _, ...spec } = world.cluster.spec;
  world.cluster = { ...world.cluster, spec };
  run(world);
  assert.deepEqual(world.observe().memberServices, []);
  assert.equal(world.cluster.status?.hibernation?.phase, "Hibernated");
});
