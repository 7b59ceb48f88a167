// Tests what comes before a switch of TLS: the upgrade of old members, and users with certificates.

import assert from "node:assert/strict";
import { test } from "node:test";
import { conditionOf, type EtcdClusterSpec } from "../../../src/operator/types/index.ts";
import { defaultImage, digestOf, run } from "../story.ts";
import { World } from "../world.ts";
import { brokenConnections } from "./model.ts";

const base = { replicas: 3, storage: { size: "1Gi" } };
const own = {
  client: { mode: "Operator", allowPlaintext: false },
  peer: { mode: "Operator" },
} as const;
const off = { client: { mode: "Disabled" }, peer: { mode: "Disabled" } } as const;
const edit = (world: World, change: object) => world.edit(change as Partial<EtcdClusterSpec>);
const problem = (world: World): string => conditionOf(world.cluster, "Degraded")?.message ?? "";
const images = (world: World): unknown[] => [
  ...new Set([...world.pods.values()].map((pod) => pod.template?.containers[0]?.image)),
];

/** A plain cluster whose status has latched this old version. Its spec names none. */
function oldCluster(version = "0.9.0"): World {
  const world = new World("a", { ...base, version });
  world.oldImage = `quoin:${version}`;
  run(world, [], 400);
  edit(world, { version: null });
  assert.deepEqual(run(world), [], "without a switch nothing is upgraded");
  return world;
}

test("plan() upgrades old members to the default image, and then switches TLS", () => {
  const world = oldCluster();
  world.edit({ tls: own });
  const steps = run(world, [], 400);
  assert.equal(steps[0], `  latch upgradeImage=${defaultImage}`);
  const before = steps.slice(
    0,
    steps.findIndex((line) => line.includes("tlsPorts")),
  );
  assert.equal(before.filter((line) => line.includes("delete Pod")).length, 3);
  const { version, image, upgradeImage, tls } = world.cluster.status ?? {};
  assert.deepEqual([version, image, upgradeImage], ["1.0.0", defaultImage, undefined]);
  assert.deepEqual([tls?.client, tls?.peer], ["Operator", "Operator"]);
  assert.deepEqual([images(world), brokenConnections(world)], [[defaultImage], []]);
});

test("a new cluster that names only a repository keeps the tag of the default image", () => {
  const world = new World("a", { ...base, image: { repository: "mirror/quoin" } });
  run(world, [], 400);
  assert.deepEqual(images(world), ["mirror/quoin:1.0.0"]);
});

test("plan() names the field that pins an old image, and restarts no member", () => {
  for (const [pin, field] of [
    [{ version: "0.9.0" }, "spec.version"],
    [{ version: "1.0.0", image: { tag: "0.9.0" } }, "spec.image.tag"],
    [{ image: { repository: "quoin" } }, "spec.version"],
  ] as const) {
    const world = oldCluster();
    world.edit({ ...pin, tls: own });
    assert.doesNotMatch(run(world).join(), /Pod|StatefulSet/);
    const advice = new RegExp(`${field} .*Quoin 0.2 .*quoin:0.9.0.* remove `);
    assert.match(problem(world), advice);
    edit(world, { version: null, image: null });
    run(world, [], 400);
    assert.equal(world.cluster.status?.tls?.peer, "Operator");
  }
});

test("plan() does not go to a default image that is older than the members'", () => {
  const world = oldCluster("1.10.0");
  world.edit({ tls: own });
  assert.deepEqual(run(world), []);
  assert.match(problem(world), /spec.version .*Quoin 0.2 .*quoin:1.10.0$/);
});

test("plan() finishes an upgrade without its switch only if it has reached a member", () => {
  for (const [reconciles, image] of [
    [1, "quoin:0.9.0"],
    [3, defaultImage],
  ] as const) {
    const world = oldCluster();
    world.edit({ tls: own });
    run(world, [], reconciles);
    world.edit({ tls: off });
    run(world, [], 400);
    const { status } = world.cluster;
    assert.deepEqual([images(world), status?.image], [[image], image]);
    assert.deepEqual([status?.upgradeImage, status?.tls], [undefined, undefined]);
  }
});

test("plan() returns from an image that does not start when the switch is taken back or a version is named", () => {
  for (const way of [{ tls: off }, { version: "0.9.0" }]) {
    const world = oldCluster();
    world.badDigests.add(digestOf(world, "{version: 1.0.0}"));
    world.edit({ tls: own });
    run(world, [], 400);
    assert.equal(world.cluster.status?.failedTemplate?.message, "ImagePullBackOff");
    assert.ok(world.hasQuorum());
    world.edit(way);
    run(world, [], 400);
    assert.deepEqual(images(world), ["quoin:0.9.0"]);
    assert.equal(world.cluster.status?.upgradeImage, undefined);
  }
});

function withUsers(): World {
  const world = new World("a", { ...base, tls: own });
  run(world, [], 400);
  world.certificateUsers = [
    { name: "shop", isIssued: true },
    { name: "billing", isIssued: false },
  ];
  return world;
}

test("plan() keeps client TLS on while EtcdUsers log in by certificate", () => {
  const world = withUsers();
  world.edit({ tls: off });
  assert.deepEqual(run(world), []);
  assert.match(problem(world), /EtcdUser billing, shop .*authentication.type Password/);
  world.certificateUsers = [];
  run(world, [], 400);
  assert.equal(world.cluster.status?.tlsPorts?.client?.stage, "Plain");
});

test("plan() trusts given Secrets beside its own, and waits there for the users that it issues for", () => {
  const world = withUsers();
  for (const name of ["web", "admin"]) {
    world.putSecret(world.issuer.issue(name, ["*.a-peer.ns.svc"], world.nowMs));
  }
  const refs = { secretRef: { name: "web" }, clientSecretRef: { name: "admin" } };
  world.edit({ tls: { ...own, client: { mode: "Secret", issuerOverlap: "0s", ...refs } } });
  run(world, [], 400);
  const { tls, tlsPorts } = world.cluster.status ?? {};
  assert.deepEqual([tls?.client, tlsPorts?.client?.next?.mode], ["Operator", "Secret"]);
  assert.match(problem(world), /EtcdUser shop .*authentication.type .*ExternalCertificate/);
  world.certificateUsers = [{ name: "shop", isIssued: false }];
  run(world, [], 400);
  assert.equal(world.cluster.status?.tls?.client, "Secret");
});
