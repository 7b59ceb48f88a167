// Tests spec.handover and bootstrap.restore.standby beside spec.pair, and pair.keepClosed.

import assert from "node:assert/strict";
import { test } from "node:test";
import { consentFor, type EtcdClusterSpec } from "../../../src/operator/types/index.ts";
import { standbySpec } from "../switchover/site.ts";
import { sides } from "./bucket.ts";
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

test("keepClosed holds the old source until it is removed, or replaces is set", async () => {
  for (const release of [() => manifest(b), replacing]) {
    const pair = await keptClosed();
    pair.apply(a, release(pair));
    await pair.assertServedBy(b);
  }
});

test("a consent to reopen goes before the removal of keepClosed in the same edit", async () => {
  const pair = await keptClosed();
  pair.delete(b);
  pair.consent(a, consentFor("reopen", pair.site(a).cluster));
  await pair.settle();
  assert.ok(pair.site(a).serves);
});

test("a fresh promote acts, and the side hands back only once that is removed", async () => {
  const pair = await settled();
  // As if the standby had begun by this consent, which stays in Git.
  pair.sync(a, { consent: consentFor("follow", pair.site(b).cluster) });
  pair.delete(a);
  pair.apply(b, standbySpec({ promote: "IfSourceStopped" }));
  await pair.settle();
  pair.apply(a, manifest(a));
  await pair.settle();
  assert.ok(pair.site(b).serves);
  assert.match(pair.site(b).says("Degraded"), /set spec.pair.primary.*standby.promote/);
  pair.apply(b, standbySpec({}));
  await pair.assertServedBy(a);
});

test("a promote from before the side was a standby never acts, until it is set again", async () => {
  const force = standbySpec({ promote: "Force" });
  const pair = await settled(force);
  for (const primary of [b, a]) {
    pair.sync(primary);
    await pair.settle();
    assert.ok(pair.site(primary).serves);
  }
  assert.match(pair.site(b).says("Degraded"), /set before this side became a standby/);
  pair.apply(b, standbySpec({}));
  await pair.assertServedBy(a);
  pair.hasConsent = true;
  pair.apply(b, force);
  await pair.settle();
  pair.apply(a, replacing(pair));
  pair.sync(b);
  await pair.assertServedBy(b);
});

test("a promote that is set before the demotion does not act after it", async () => {
  const pair = await keptClosed();
  pair.sync(a);
  await pair.until(() => pair.site(b).cluster.status?.handover?.phase === "Closed");
  pair.apply(b, standbySpec({ promote: "Force" }));
  await pair.settle();
  assert.deepEqual([pair.site(a).serves, pair.site(b).sets.size], [true, 0]);
});

test("handover.reopen opens a closed source, which does not close again", async () => {
  const pair = await settled();
  pair.sync(b);
  await pair.until(() => pair.bucket.answers[a].size > 0);
  await pair.settle([a]);
  const id = pair.site(a).cluster.status?.handover?.id ?? "";
  pair.apply(a, { handover: { id, standby: b, reopen: true } });
  await pair.settle([a]);
  await pair.settle();
  assert.ok(pair.site(a).serves);
  assert.match(pair.site(a).says("Degraded"), /set spec.pair.primary.*remove spec.handover/);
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
