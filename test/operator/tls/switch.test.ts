// Tests single switches of TLS. switch.sweep.test.ts interrupts them at many points.

import assert from "node:assert/strict";
import { test } from "node:test";
import { clientSecretName } from "../../../src/operator/cluster/objects/index.ts";
import { plan } from "../../../src/operator/cluster/plan/index.ts";
import { conditionOf } from "../../../src/operator/types/index.ts";
import { issueLeaf, makeAuthority } from "../../../src/pki/index.ts";
import { defaultImage, run } from "../story.ts";
import { Refused, World } from "../world.ts";
import { application, closedTo } from "./model.ts";
import { advance, assertArrives, shape, shapeOfNew, specs, start } from "./switches.ts";

test("plan() completes a switch when every step is taken a second time by a former leader", () => {
  const world = start(specs.plain);
  for (const name of ["own", "red", "plain"] as const) {
    world.edit({ tls: specs[name] });
    for (let i = 0, isDone = false; !isDone; i++) {
      assert.ok(i < 400, `${name} is never reached`);
      const observed = world.observe();
      const randomNames = { token: "unused", member: "unused" };
      const { step } = plan(observed, { defaultImage, now: world.now, randomNames });
      isDone = advance(world, 1, name);
      try {
        if (step) world.act(step, observed.cluster.metadata.resourceVersion);
      } catch (error) {
        if (!(error instanceof Refused)) throw error;
      }
    }
    assert.deepEqual(shape(world), shapeOfNew(name));
  }
});

test("plan() serves an application that loads its files only once in each overlap", () => {
  const world = start(specs.own);
  let loaded = application(world);
  let waits = 0;
  world.edit({ tls: specs.red });
  for (let i = 0, isDone = false; !isDone; i++) {
    assert.ok(i < 400, "the switch never ends");
    const { nowMs } = world;
    isDone = advance(world, 1, "own to red");
    assert.deepEqual(closedTo(world, loaded, loaded.url), []);
    assert.equal(closedTo(world, loaded, "http:").length > 0, true, "plain text stays refused");
    if (world.nowMs === nowMs) continue;
    loaded = application(world);
    waits++;
  }
  assert.equal(waits, 2);
});

test("plan() restarts no member for a peer certificate that members would refuse", () => {
  const times = { notBefore: new Date("2025-01-01"), notAfter: new Date("2030-01-01") };
  const [ca, other] = ["ca", "other"].map((commonName) => makeAuthority({ ...times, commonName }));
  assert.ok(ca && other);
  const cases = [
    [["server"], ca, /extended key usage "client auth"/],
    [["server", "client"], other, /its ca.crt needs the authority/],
  ] as const;
  for (const [usages, trusted, message] of cases) {
    const world = start(specs.plain, 1);
    const hosts = ["*.a-peer.ns.svc"];
    const { cert, key } = issueLeaf(ca, { ...times, commonName: "peer", hosts, usages });
    const data = { "tls.crt": btoa(cert), "tls.key": btoa(key), "ca.crt": btoa(trusted.cert) };
    world.putSecret({ apiVersion: "v1", kind: "Secret", metadata: { name: "peers" }, data });
    world.edit({ tls: { peer: specs.given.peer } });
    assert.equal(run(world).length, 1, "only the pending source is latched");
    assert.match(conditionOf(world.cluster, "Degraded")?.message ?? "", message);
  }
});

test("plan() finishes the switch of volumes that are adopted while their peer URLs change", () => {
  const old = start(specs.plain);
  old.edit({ tls: specs.own });
  while (!old.peers.some((p) => p.peerUrl.startsWith("https:"))) assert.ok(!advance(old, 1, "on"));
  const world = new World("a", { ...old.cluster.spec, bootstrap: { existingVolumes: "Adopt" } });
  for (const [name, volume] of old.volumes) world.volumes.set(name, volume);
  world.peers = old.peers;
  for (let i = 0; i < 50 && !world.hasQuorum(); i++) run(world, [], 1);
  assertArrives(world, shapeOfNew("own"), "adopted");
});

test("plan() never gives applications the operator's certificate when it changes to given Secrets", () => {
  const world = start(specs.own);
  const { applicationSecretRef: _, ...client } = specs.given.client;
  world.edit({ tls: { client: { ...client, issuerOverlap: "0s" } } });
  run(world, [], 400);
  assert.equal(world.cluster.status?.tls?.client, "Secret");
  assert.equal(world.secrets.get(clientSecretName("a"))?.data?.["tls.key"], "");
});

test("status counts plain clients while the restart that refuses them waits for approval", () => {
  const world = start({ ...specs.own, client: { mode: "Operator", allowPlaintext: true } });
  world.edit({ tls: specs.own, updateStrategy: { type: "Supervised" } });
  run(world, [], 400);
  const { awaitingApproval: approved = "", plainClients } = world.cluster.status ?? {};
  assert.notEqual(approved, "");
  assert.notEqual(plainClients, undefined);
  world.edit({ updateStrategy: { type: "Supervised", approved } });
  assertArrives(world, shapeOfNew("own"), "approved");
  assert.equal(world.cluster.status?.plainClients, undefined);
});
