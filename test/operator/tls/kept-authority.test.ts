// Tests a CA that the user has kept, and applies again beside a new cluster.

import assert from "node:assert/strict";
import { test } from "node:test";
import { textOf } from "../../../src/operator/cluster/observe/index.ts";
import type { Secret } from "../../../src/operator/types/index.ts";
import { isIssuedBy, splitBundle } from "../../../src/pki/index.ts";
import { reconcile, run } from "../story.ts";
import type { World } from "../world.ts";
import { applied, secretIn, stripped } from "./kept.ts";
import { application, brokenConnections, closedTo } from "./model.ts";

const minuteMs = 60_000;
const yearMs = 365 * 86_400_000;
const startMs = Date.parse("2026-01-01T00:00:00Z");

function settled(world: World, afterMs = 0): World {
  world.nowMs += afterMs;
  run(world);
  return world;
}

const lost = settled(applied(startMs));
const saved = secretIn(lost);
const outside = application(lost);

const serves = (world: World, client = outside): boolean =>
  world.pods.size > 0 && closedTo(world, client, client.url).length === 0;
const problemsOf = (world: World): string =>
  (world.cluster.status?.problems ?? []).map((it) => `${it.reason}: ${it.message}`).join("\n");
const trustedCount = (world: World): number =>
  splitBundle(textOf(secretIn(world, "a-server"), "ca.crt")).length;
const withMetadata = (secret: Secret, more: Partial<Secret["metadata"]>): Secret => ({
  ...secret,
  metadata: { ...secret.metadata, ...more },
});

const { "ca.crt": _, ...pairOnly } = saved.data ?? {};
const sealed = { apiVersion: "bitnami.com/v1alpha1", kind: "SealedSecret", name: "a-ca", uid: "s" };
const forms: Record<string, Secret> = {
  "only its data": stripped(saved),
  "no ca.crt": { ...stripped(saved), type: "Opaque", data: pairOnly },
  "its labels and no owner": withMetadata(saved, { ownerReferences: [] }),
  "another controller": withMetadata(stripped(saved), {
    ownerReferences: [{ ...sealed, controller: true }],
  }),
};

for (const [form, secret] of Object.entries(forms)) {
  test(`a kept CA with ${form} serves the old clients, and is never written`, () => {
    const world = applied(startMs, [secret]);
    const before = secretIn(world);
    settled(world);
    assert.deepEqual([serves(world), problemsOf(world), brokenConnections(world)], [true, "", []]);
    // The operator would rotate its own CA by now.
    settled(world, 8 * yearMs);
    assert.ok(isIssuedBy(application(world).cert, outside.ca));
    assert.deepEqual([secretIn(world), trustedCount(world)], [before, 1]);
  });
}

test("without the kept CA, the old clients are refused", () => {
  assert.equal(serves(settled(applied(startMs))), false);
});

test("a CA that still names the lost cluster as its owner is adopted, but not beside that cluster's other Secrets", () => {
  const world = settled(applied(startMs, [saved]));
  const owners = secretIn(world).metadata.ownerReferences?.map(({ uid }) => uid);
  assert.deepEqual([serves(world), owners], [true, [world.cluster.metadata.uid]]);
  // Kubernetes is still deleting the objects of a cluster that the user has deleted.
  const early = settled(applied(startMs, [...lost.secrets.values()]));
  assert.match(problemsOf(early), /^NameConflict/);
  assert.deepEqual(secretIn(early).metadata.ownerReferences, saved.metadata.ownerReferences);
});

test("the peers' CA is kept in the same way", () => {
  const peers = secretIn(lost, "a-peer-ca");
  const world = settled(applied(startMs, [stripped(peers)]));
  assert.ok(isIssuedBy(textOf(secretIn(world, "a-peer"), "tls.crt"), textOf(peers, "tls.crt")));
  assert.equal(problemsOf(world), "");
});

test("no other CA is taken for a kept one", () => {
  const ofNeighbour = secretIn(settled(applied(startMs, [], "a-peer")), "a-peer-ca");
  const renamed = (secret: Secret): Secret => ({ ...secret, metadata: { name: "a-ca" } });
  for (const secret of [
    ofNeighbour,
    stripped(ofNeighbour),
    renamed(ofNeighbour),
    renamed(secretIn(lost, "a-peer-ca")),
    renamed(secretIn(lost, "a-client")),
    withMetadata(stripped(saved), { deletionTimestamp: lost.now }),
  ]) {
    const world = settled(applied(startMs, [secret]));
    assert.match(problemsOf(world), new RegExp(`^NameConflict: .*Secret ${secret.metadata.name}`));
    assert.equal(world.secrets.size, 1);
  }
});

test("a CA that arrives before the first pod signs at once", () => {
  const world = applied(startMs);
  while (!world.secrets.has("a-client")) reconcile(world);
  world.putSecret(stripped(saved));
  assert.equal(serves(settled(world)), true);
});

const arrivals: Record<string, (world: World) => Secret> = {
  "replaces the Secret": () => stripped(saved),
  "is applied to the operator's Secret": (world) => ({
    ...secretIn(world),
    data: { ...saved.data },
  }),
};

for (const [how, arriving] of Object.entries(arrivals)) {
  test(`a CA that ${how} later signs after five minutes, and breaks no connection`, () => {
    const world = settled(applied(startMs));
    world.putSecret(arriving(world));
    const seen = [application(world)];
    for (let minute = 0; minute <= 70; minute += minute < 8 ? 1 : 10) {
      world.nowMs = startMs + minute * minuteMs;
      while (reconcile(world).plan.step) assert.deepEqual(brokenConnections(world), []);
      assert.equal(serves(world), minute >= 5, `minute ${minute}`);
      // A kubelet takes up to two minutes to update a pod's files.
      assert.ok(serves(world, seen.at(-2) ?? seen[0]), `minute ${minute}`);
      seen.push(application(world));
    }
    assert.deepEqual([trustedCount(world), secretIn(world).data], [1, saved.data]);
  });
}

test("a CA that was saved during a rotation admits the former CA's clients for an hour", () => {
  const rotating = settled(applied(startMs, [saved]));
  rotating.secrets.delete("a-ca");
  const client = application(settled(rotating));
  assert.ok(isIssuedBy(client.cert, outside.ca));
  const world = settled(applied(startMs, [stripped(secretIn(rotating))]));
  const before = secretIn(world);
  assert.equal(serves(settled(world, 50 * minuteMs), client), true);
  assert.equal(serves(settled(world, 11 * minuteMs), client), false);
  // A renewal does not bring the former CA back.
  world.secrets.delete("a-server");
  assert.deepEqual([trustedCount(settled(world)), secretIn(world)], [1, before]);
});

const wrongKey = { ...saved.data, "tls.key": secretIn(lost, "a-client").data?.["tls.key"] ?? "" };
const unusable: Record<string, [nowMs: number, data: Secret["data"], message: RegExp]> = {
  "has expired": [
    startMs + 11 * yearMs,
    saved.data,
    /^CertificateUnusable: .*a-ca expired at 2035/,
  ],
  "has a wrong key": [startMs, wrongKey, /^CertificateUnusable: .*a-ca needs a matching/],
};

for (const [fault, [nowMs, data = {}, message]] of Object.entries(unusable)) {
  test(`a kept CA that ${fault} is reported and left as it is`, () => {
    const fresh = settled(applied(nowMs, [{ ...stripped(saved), data }]));
    assert.deepEqual([fresh.pods.size, fresh.secrets.has("a-server")], [0, false]);
    const running = settled(applied(nowMs));
    const inside = application(running);
    running.putSecret({ ...secretIn(running), data });
    assert.ok(serves(settled(running, 120 * minuteMs), inside));
    for (const world of [fresh, running]) {
      assert.match(problemsOf(world), message);
      assert.deepEqual(secretIn(world).data, data);
      world.secrets.delete("a-ca");
      assert.deepEqual([problemsOf(settled(world)), world.pods.size], ["", 1]);
    }
  });
}

test("a kept CA near its end is used with a warning, and its deletion starts a rotation", () => {
  const world = settled(applied(startMs + 9.5 * yearMs, [stripped(saved)]));
  assert.match(
    problemsOf(world),
    /^CertificateExpires: .*a-ca expires at 2035.*delete Secret a-ca/s,
  );
  const client = application(world);
  world.secrets.delete("a-ca");
  assert.deepEqual([problemsOf(settled(world)), serves(world, client)], ["", true]);
  for (const _step of [2, 3]) settled(world, 61 * minuteMs);
  assert.deepEqual([trustedCount(world), serves(world, client)], [1, false]);
});

test("a kept CA that expires in use stops the plan, and a new CA then signs at once", () => {
  const world = settled(applied(startMs + 9.99 * yearMs, [stripped(saved)]));
  world.nowMs += 0.02 * yearMs;
  assert.equal(reconcile(world).plan.reason, "CertificateUnusable");
  world.secrets.delete("a-ca");
  assert.equal(problemsOf(settled(world)), "");
  assert.ok(isIssuedBy(application(world).cert, textOf(secretIn(world), "tls.crt")));
});
