// Tests spec.handover and bootstrap.restore.standby beside spec.pair, and pair.keepClosed.

import assert from "node:assert/strict";
import { test } from "node:test";
import { consentFor, type EtcdClusterSpec } from "../../../src/operator/types/index.ts";
import { standbySpec } from "../switchover/site.ts";
import { sides } from "./bucket.ts";
import { manifest, Pair } from "./pair.ts";

const [a, b] = sides;

function settled(ofStandby: Partial<EtcdClusterSpec> = {}): Pair {
  const pair = new Pair();
  pair.apply(a, manifest(a));
  pair.apply(b, { ...manifest(a), ...ofStandby });
  pair.settle();
  return pair;
}

function keptClosed(): Pair {
  const pair = settled();
  pair.sync(b, { keepClosed: true });
  pair.settle();
  assert.match(pair.site(a).says("Progressing"), /Closed.*remove spec.pair.keepClosed/);
  return pair;
}

const replacing = (pair: Pair) => standbySpec({ replaces: pair.site(a).present.clusterId });

test("keepClosed holds the old source until it is removed, or replaces is set", () => {
  for (const release of [() => manifest(b), replacing]) {
    const pair = keptClosed();
    pair.apply(a, release(pair));
    pair.assertServedBy(b);
  }
});

test("a consent to reopen goes before the removal of keepClosed in the same edit", () => {
  const pair = keptClosed();
  pair.delete(b);
  pair.consent(a, consentFor("reopen", pair.site(a).cluster));
  pair.settle();
  assert.ok(pair.site(a).serves);
});

test("a fresh promote acts, and the side hands back only once that is removed", () => {
  const pair = settled();
  // As if the standby had begun by this consent, which stays in Git.
  pair.sync(a, { consent: consentFor("follow", pair.site(b).cluster) });
  pair.delete(a);
  pair.apply(b, standbySpec({ promote: "IfSourceStopped" }));
  pair.settle();
  pair.apply(a, manifest(a));
  pair.settle();
  assert.ok(pair.site(b).serves);
  assert.match(pair.site(b).says("Degraded"), /set spec.pair.primary.*standby.promote/);
  pair.apply(b, standbySpec({}));
  pair.assertServedBy(a);
});

test("a promote from before the side was a standby never acts, until it is set again", () => {
  const force = standbySpec({ promote: "Force" });
  const pair = settled(force);
  for (const primary of [b, a]) {
    pair.sync(primary);
    pair.settle();
    assert.ok(pair.site(primary).serves);
  }
  assert.match(pair.site(b).says("Degraded"), /set before this side became a standby/);
  pair.apply(b, standbySpec({}));
  pair.assertServedBy(a);
  pair.hasConsent = true;
  pair.apply(b, force);
  pair.settle();
  pair.apply(a, replacing(pair));
  pair.sync(b);
  pair.assertServedBy(b);
});

test("a promote that is set before the demotion does not act after it", () => {
  const pair = keptClosed();
  pair.sync(a);
  pair.until(() => pair.site(b).cluster.status?.handover?.phase === "Closed");
  pair.apply(b, standbySpec({ promote: "Force" }));
  pair.settle();
  assert.deepEqual([pair.site(a).serves, pair.site(b).sets.size], [true, 0]);
});

test("handover.reopen opens a closed source, which does not close again", () => {
  const pair = settled();
  pair.sync(b);
  pair.until(() => pair.bucket.answers[a].size > 0);
  pair.settle([a]);
  const id = pair.site(a).cluster.status?.handover?.id ?? "";
  pair.apply(a, { handover: { id, standby: b, reopen: true } });
  pair.settle([a]);
  pair.settle();
  assert.ok(pair.site(a).serves);
  assert.match(pair.site(a).says("Degraded"), /set spec.pair.primary.*remove spec.handover/);
});

test("a new handover and takeOver only give a warning that names the field to set", () => {
  const pair = settled(standbySpec({ takeOver: "x" }));
  pair.apply(a, { handover: { id: "x", standby: b } });
  pair.settle();
  assert.ok(pair.site(a).serves);
  for (const site of pair.sites.values()) {
    assert.match(site.says("Degraded"), /^True HandoverBlocked.*spec.pair.primary to ns\/b/);
    assert.match(site.says("Ready"), /^True/);
  }
});
