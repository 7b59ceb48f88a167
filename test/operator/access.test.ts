// Tests the plan when members reject the operator's credentials.

import assert from "node:assert/strict";
import { test } from "node:test";
import { run } from "./story.ts";
import { World } from "./world.ts";

const empty = "etcdserver: user name is empty";

/** Three members, whose authentication is then switched on. */
function withAuthentication(): World {
  const world = new World("a", { replicas: 3, storage: { size: "1Gi" } });
  run(world);
  world.denied = empty;
  return world;
}

const condition = (world: World, type: string) =>
  world.cluster.status?.conditions?.find((c) => c.type === type);

test("members that refuse the operator have a quorum: it asks for a user and changes nothing", () => {
  const world = withAuthentication();
  const before = world.cluster.status;
  assert.deepEqual(run(world), []);
  world.nowMs += 600_000;
  assert.deepEqual(run(world), []);
  const { status } = world.cluster;
  assert.equal(status?.incident, undefined);
  assert.equal(condition(world, "Available")?.status, "True");
  const degraded = condition(world, "Degraded");
  assert.equal(degraded?.reason, "AccessDenied");
  assert.match(degraded?.message ?? "", /user name is empty.*spec\.auth\.secretRef\.name/s);
  assert.deepEqual([status?.members, status?.leader], [before?.members, before?.leader]);
  assert.deepEqual(status?.endpoints, before?.endpoints);

  world.denied = undefined;
  run(world);
  assert.equal(condition(world, "Degraded")?.status, "False");
});

test("no member restarts for a user of the operator", () => {
  const world = withAuthentication();
  world.denied = undefined;
  const digests = () => [...world.sets.values()].map((set) => set.digest);
  const before = digests();
  world.edit({ auth: { secretRef: { name: "a-root" } } });
  assert.deepEqual(run(world), []);
  assert.deepEqual(digests(), before);
});

test("an incident that an older operator opened for want of a user closes", () => {
  const world = withAuthentication();
  const since = world.now;
  const message = "no quorum of 3 members";
  world.setStatus({
    ...world.cluster.status,
    incident: { id: "abcdef", since, message, members: [] },
  });
  run(world);
  assert.equal(world.cluster.status?.incident, undefined);
  assert.equal(condition(world, "Available")?.status, "True");
});

test("members that refuse the operator without a quorum have lost it", () => {
  const world = withAuthentication();
  for (const name of [...world.pods.keys()].slice(0, 2)) world.pods.delete(name);
  world.frozen = true;
  run(world);
  world.nowMs += 60_000;
  run(world);
  assert.equal(condition(world, "Available")?.reason, "QuorumLost");
  assert.notEqual(world.cluster.status?.incident, undefined);
});
