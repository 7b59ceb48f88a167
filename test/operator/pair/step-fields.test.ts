// Tests spec.handover and bootstrap.restore.standby beside spec.pair, and pair.keepClosed.

import assert from "node:assert/strict";
import { test } from "node:test";
import { consentFor, type EtcdClusterSpec } from "../../../src/operator/types/index.ts";
import { standbySpec } from "../switchover/site.ts";
import { type Side, sides } from "./bucket.ts";
import { manifest, Pair } from "./pair.ts";

const [a, b] = sides;

async function settled(ofStandby: Partial<EtcdClusterSpec> = {}): Promise<Pair> {
  const pair = new Pair();
  pair.apply(a, manifest(a));
  pair.apply(b, { ...manifest(a), ...ofStandby });
  await pair.settle();
  return pair;
}

async function keptClosed(): Promise<Pair> {
  const pair = await settled();
  pair.sync(b, { keepClosed: true });
  await pair.settle();
  assert.match(pair.site(a).says("Progressing"), /Closed.*remove spec.pair.keepClosed/s);
  return pair;
}

const replacing = (pair: Pair) => standbySpec({ replaces: pair.site(a).present.clusterId });

/** The side reports the field, and still counts as ready. */
function assertWarned(pair: Pair, side: Side, message: RegExp): void {
  const { problems = [] } = pair.site(side).cluster.status ?? {};
  const found = problems.find(({ reason }) => reason === "HandoverBlocked");
  assert.equal(found?.severity, "Warning", pair.report);
  assert.match(found.message, message);
}

test("keepClosed holds the old source until it is removed, and replaces only says so", async () => {
  const pair = await keptClosed();
  pair.apply(a, replacing(pair));
  await pair.settle();
  assert.equal(pair.site(a).cluster.status?.handover?.phase, "HandedOver");
  assertWarned(pair, a, /replaces has no effect.*remove spec.pair.keepClosed/s);
  pair.apply(a, manifest(b));
  await pair.assertServedBy(b);
});

test("a consent to reopen goes before the removal of keepClosed in the same edit", async () => {
  const pair = await keptClosed();
  pair.delete(b);
  pair.consent(a, consentFor("reopen", pair.site(a).cluster));
  await pair.settle();
  assert.ok(pair.site(a).serves);
});

for (const [promote, action] of [
  ["IfSourceStopped", "promote"],
  ["Force", "force"],
] as const) {
  test(`promote: ${promote} starts no member, and names the consent that does`, async () => {
    const pair = await settled();
    pair.delete(a);
    pair.apply(b, standbySpec({ promote }));
    await pair.settle();
    assert.deepEqual([pair.site(b).promote, pair.site(b).sets.size], [undefined, 0]);
    assertWarned(pair, b, /standby.promote has no effect/);
    pair.consent(b, pair.advised(b, action));
    await pair.settle();
    pair.apply(a, manifest(b));
    await pair.assertServedBy(b);
  });
}

test("replaces gives up no write, and names the consent that does", async () => {
  const pair = await settled();
  pair.hasConsent = true;
  pair.apply(b, manifest(b, { consent: consentFor("force", pair.site(b).cluster) }));
  await pair.settle();
  pair.apply(a, replacing(pair));
  await pair.settle();
  assert.ok(pair.site(a).serves);
  const follow = consentFor("follow", pair.site(a).cluster);
  assertWarned(pair, a, new RegExp(`replaces has no effect.*consent to ${follow}`, "s"));
  pair.consent(b, follow);
  await pair.assertServedBy(b);
});

test("handover.reopen opens no closed source, and names the consent that does", async () => {
  const pair = await keptClosed();
  pair.delete(b);
  const id = pair.site(a).cluster.status?.handover?.id ?? "";
  pair.apply(a, { handover: { id, standby: b, reopen: true } });
  await pair.settle();
  assert.ok(!pair.site(a).serves);
  assertWarned(pair, a, new RegExp(`spec.handover has no effect.*consent to reopen-${id}`, "s"));
  pair.consent(a, pair.advised(a, "reopen"));
  await pair.settle();
  assert.match(pair.site(a).says("Degraded"), /^False/);
  assert.ok(pair.site(a).serves);
});

test("a promote from before the side was a standby is no problem, until it is set again", async () => {
  const force = standbySpec({ promote: "Force" });
  const pair = await settled(force);
  for (const primary of [b, a]) {
    pair.sync(primary);
    await pair.assertServedBy(primary);
  }
  assert.match(pair.site(b).says("Ready"), /standby.promote has no effect/);
  pair.apply(b, standbySpec({}));
  await pair.assertServedBy(a);
  pair.apply(b, force);
  await pair.settle();
  assertWarned(pair, b, /consent to force-/);
});

test("a new handover and takeOver only give a warning that names the field to set", async () => {
  const pair = await settled(standbySpec({ takeOver: "x" }));
  pair.apply(a, { handover: { id: "x", standby: b } });
  await pair.settle();
  assert.ok(pair.site(a).serves);
  for (const site of pair.sites.values()) {
    assert.match(site.says("Degraded"), /^True HandoverBlocked.*spec.pair.primary to ns\/b/s);
    assert.match(site.says("Ready"), /^True/);
  }
});
