// Tests what comes before a switch of TLS: old members, and users with certificates.

import assert from "node:assert/strict";
import { test } from "node:test";
import { conditionOf } from "../../../src/operator/types/index.ts";
import { defaultImage, run } from "../story.ts";
import { World } from "../world.ts";
import { brokenConnections } from "./model.ts";

const base = { replicas: 3, storage: { size: "1Gi" } };
const own = {
  client: { mode: "Operator", allowPlaintext: false },
  peer: { mode: "Operator" },
} as const;
const off = { client: { mode: "Disabled" }, peer: { mode: "Disabled" } } as const;
const problem = (world: World): string => conditionOf(world.cluster, "Degraded")?.message ?? "";
const images = (world: World): unknown[] => [
  ...new Set([...world.pods.values()].map((pod) => pod.template?.containers[0]?.image)),
];

test("a switch of TLS restarts no member that is too old for it, and goes on after the upgrade", () => {
  const world = new World("a", base).startedWith("0.1.0");
  world.oldImage = "quoin:0.1.0";
  run(world, [], 400);
  world.edit({ tls: own });
  assert.doesNotMatch(run(world).join(), /Pod|StatefulSet/);
  assert.equal(conditionOf(world.cluster, "Ready")?.status, "False");
  assert.match(problem(world), /Quoin 0.1.0.*spec.version/s);
  world.edit({ version: "1.0.0" });
  run(world, [], 400);
  const { tls } = world.cluster.status ?? {};
  assert.deepEqual([tls?.client, tls?.peer], ["Operator", "Operator"]);
  assert.deepEqual([images(world), brokenConnections(world)], [[defaultImage], []]);
});

test("a new cluster that names only a repository keeps the tag of the default image", () => {
  const world = new World("a", { ...base, image: { repository: "mirror/quoin" } });
  run(world, [], 400);
  assert.deepEqual(images(world), ["mirror/quoin:1.0.0"]);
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
