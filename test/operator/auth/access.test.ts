// Tests the plan when members reject the operator's credentials.

import assert from "node:assert/strict";
import { test } from "node:test";
import { requestNamed } from "../recovery/restores.ts";
import { run } from "../story.ts";
import { World } from "../world.ts";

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

const login = { enabled: true, secretRef: { name: "a-root" } };
const small = { replicas: 1, storage: { size: "1Gi" } };

test("a new cluster with authentication gets no volume until the operator has a login", () => {
  const world = new World("a", { ...small, auth: { enabled: true } });
  run(world);
  assert.equal(world.volumes.size, 0);
  assert.equal(condition(world, "Degraded")?.reason, "AuthBlocked");
  assert.match(condition(world, "Degraded")?.message ?? "", /spec\.auth\.secretRef/);
  world.edit({ auth: login });
  run(world);
  assert.deepEqual(
    [...world.volumes.values()].map((it) => it.hasAuth),
    [true],
  );
});

test("a new cluster with authentication does not start with the v2 API, which would be open", () => {
  for (const [v2, advice] of [
    [{ etcdOptions: { enableV2: true } }, /remove spec\.etcdOptions\.enableV2/],
    [{ extraArgs: ["--enable-v2"] }, /remove --enable-v2 from spec\.extraArgs/],
  ] as const) {
    const world = new World("a", { ...small, auth: login, ...v2 });
    run(world);
    assert.equal(world.volumes.size, 0);
    assert.match(condition(world, "Degraded")?.message ?? "", advice);
    world.edit({ etcdOptions: {}, extraArgs: [] });
    run(world);
    world.edit(v2);
    run(world);
    assert.equal(condition(world, "Available")?.status, "True");
    assert.equal(condition(world, "Degraded")?.status, "False");
  }
});

test("a seed that refuses a changed login can be made again", () => {
  const world = new World("a", { ...small, auth: login });
  world.denied = "etcdserver: authentication failed, invalid user ID or password";
  run(world);
  const [seed = ""] = world.sets.keys();
  const advice = `delete pvc/data-${seed} statefulset/${seed}`;
  assert.ok(condition(world, "Degraded")?.message.endsWith(advice));
  for (const objects of [world.volumes, world.sets, world.pods]) objects.clear();
  world.denied = undefined;
  run(world);
  assert.equal(condition(world, "Available")?.status, "True");
});

test("a restore in place deletes the deleted users again before the old members stop", () => {
  const world = new World("a", { ...small, auth: login });
  run(world);
  const deleted = { token: world.cluster.status?.clusterToken ?? "", users: ["leaver", "later"] };
  world.setStatus({ ...world.cluster.status, auth: { enabled: true, deleted } });
  world.seedAccess = { isPrepared: true, others: ["by-hand", "leaver"] };
  world.restoreResult = 1100;
  world.request = requestNamed("r1");
  const steps = run(world).filter((it) => /prepareAccess|delete StatefulSet/.test(it));
  assert.match(steps.join("\n"), /^ +prepareAccess \S+ enable=true delete=leaver\n +delete Stat/);
  assert.deepEqual(world.seedAccess.others, ["by-hand"]);
});
