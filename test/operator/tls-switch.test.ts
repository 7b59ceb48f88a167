// Changes the spec back at many points of a switch of TLS, and checks every connection after every
// step. Each reconcile is that of a new operator process, so every point is also a crash.

import assert from "node:assert/strict";
import { test } from "node:test";
import { clientSecretName } from "../../src/operator/cluster/objects/index.ts";
import { plan } from "../../src/operator/cluster/plan/index.ts";
import { conditionOf, type TlsSpec } from "../../src/operator/types/index.ts";
import { issueLeaf, makeAuthority } from "../../src/pki/index.ts";
import { harm } from "./losses.ts";
import { defaultImage, reconcile, run } from "./story.ts";
import { application, brokenConnections, closedTo, portsSummary } from "./tls-model.ts";
import { Refused, World } from "./world.ts";

const ref = (name: string) => ({ name });
const issued = (name: string): TlsSpec => ({
  client: { mode: "CertManager", issuerRef: ref(name), allowPlaintext: false },
  peer: { mode: "CertManager", issuerRef: ref(`${name}-peers`) },
});
const specs = {
  plain: { client: { mode: "Disabled" }, peer: { mode: "Disabled" } },
  own: { client: { mode: "Operator", allowPlaintext: false }, peer: { mode: "Operator" } },
  red: issued("red"),
  blue: issued("blue"),
  given: {
    client: {
      ...{ mode: "Secret", allowPlaintext: false, secretRef: ref("web") },
      ...{ clientSecretRef: ref("admin"), applicationSecretRef: ref("apps") },
    },
    peer: { mode: "Secret", secretRef: ref("peers") },
  },
} satisfies Record<string, TlsSpec>;
type Name = keyof typeof specs;

function start(tls: TlsSpec, replicas = 3): World {
  const world = new World("a", { replicas, storage: { size: "1Gi" }, tls });
  for (const name of ["web", "admin", "apps", "peers"]) {
    world.putSecret(world.issuer.issue(name, ["*.a-peer.ns.svc"], world.nowMs));
  }
  run(world, [], 400);
  return world;
}

/** Makes up to `limit` reconciles. True if the operator has then nothing left to do. */
function advance(world: World, limit: number, story: string): boolean {
  for (let i = 0; i < limit; i++) {
    const decided = reconcile(world).plan;
    if (decided.reason === "Stable") return true;
    if (decided.step === undefined) world.turn();
    if (decided.message.startsWith("applications have until")) world.nowMs += 3_600_000;
    const told = `${story}, after "${decided.message}"`;
    assert.deepEqual(brokenConnections(world), [], told);
    assert.ok(world.hasQuorum(), told);
  }
  return false;
}

/** Without the suffixes of Secrets, which depend on the cluster's history. */
const shape = (world: World): string[] =>
  portsSummary(world).map((line) => line.replace(/-[0-9a-f]{6}\b/g, ""));

const shapes: { [name in Name]?: string[] } = {};

/** The shape of a cluster that was created with this spec. */
function shapeOfNew(name: Name): string[] {
  shapes[name] ??= shape(start(specs[name]));
  return shapes[name];
}

function assertArrives(world: World, wanted: readonly string[], story: string): void {
  assert.ok(advance(world, 400, story), `${story}: ${JSON.stringify(world.cluster.status)}`);
  assert.deepEqual(shape(world), wanted, story);
  assert.equal(conditionOf(world.cluster, "Degraded")?.status, "False", story);
}

const pairs: [Name, Name][] = [
  ["plain", "own"],
  ["own", "plain"],
  ["own", "red"],
  ["red", "blue"],
  ["given", "own"],
];

/** EVERY_PASS=1 tries every point, which takes minutes. */
const stride = process.env["EVERY_PASS"] ? 1 : 7;

for (const [from, to] of pairs) {
  test(`plan() breaks no connection when ${from} to ${to} is changed back half-way`, () => {
    const world = start(specs[from]);
    const before = shape(world);
    const digest = world.cluster.status?.provenTemplate;
    for (let reconciles = 1, isDone = false; !isDone; reconciles += stride) {
      const story = `${from} to ${to}, changed back after ${reconciles} reconciles`;
      world.edit({ tls: specs[to] });
      isDone = advance(world, reconciles, story);
      if (isDone) assert.deepEqual(shape(world), shapeOfNew(to), story);
      world.edit({ tls: specs[from] });
      assertArrives(world, before, story);
      assert.equal(world.cluster.status?.provenTemplate, digest, story);
    }
  });
}

test("plan() breaks no connection when the spec jumps between all sources while the cluster scales", () => {
  const names = Object.keys(specs) as Name[];
  for (let seed = 1; seed <= 21 / stride; seed++) {
    let state = seed * 7919;
    const below = (n: number): number => {
      state = (state * 48271) % 2147483647;
      return state % n;
    };
    let name = names[seed % names.length] as Name;
    const world = start(specs[name]);
    for (let i = 0; i < 25; i++) {
      name = names[below(names.length)] as Name;
      world.edit({ tls: specs[name], replicas: below(4) === 0 ? 5 : 3 });
      advance(world, 1 + below(60), `seed ${seed}`);
    }
    assertArrives(world, shapeOfNew(name), `seed ${seed}`);
  }
});

test("plan() completes a switch when every step is taken a second time by a former leader", () => {
  const world = start(specs.plain);
  for (const name of ["own", "red", "plain"] as const) {
    world.edit({ tls: specs[name] });
    for (let i = 0, isDone = false; !isDone; i++) {
      assert.ok(i < 400, `${name} is never reached`);
      const observed = world.observe();
      const fresh = { token: "unused", member: "unused" };
      const { step } = plan(observed, { defaultImage, now: world.now, fresh });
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

test("plan() replaces a member that is lost during a switch", () => {
  const wanted = shapeOfNew("own");
  for (let reconciles = 1, isDone = false; !isDone; reconciles += 2 * stride) {
    const story = `lost after ${reconciles} reconciles`;
    const world = start(specs.plain, 5);
    world.edit({ tls: specs.own });
    isDone = advance(world, reconciles, story);
    harm(world, [...world.pods.keys()].find((name) => world.runs(name)) ?? "", "volume-gone", "");
    assertArrives(world, wanted, story);
    assert.equal(world.peers.length, 5, story);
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

test("plan() completes a switch that a hibernation interrupts", () => {
  const wanted = shapeOfNew("own");
  for (let reconciles = 1, isDone = false; !isDone; reconciles += 3 * stride) {
    const story = `hibernated after ${reconciles} reconciles`;
    const world = start(specs.plain);
    world.edit({ tls: specs.own });
    isDone = advance(world, reconciles, story);
    world.edit({ hibernation: { enabled: true } });
    run(world, [], 400);
    assert.equal(world.pods.size, 0, story);
    world.edit({ hibernation: { enabled: false } });
    run(world, [], 400);
    assertArrives(world, wanted, story);
  }
});
