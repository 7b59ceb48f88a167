// Tests which side of a pair warns of a consent.

import assert from "node:assert/strict";
import { test } from "node:test";
import { consentFor } from "../../../src/operator/types/index.ts";
import { type Side, sides } from "../pair/bucket.ts";
import { manifest, Pair } from "../pair/pair.ts";

const [a, b] = sides;

async function started(): Promise<Pair> {
  const pair = new Pair();
  for (const side of sides) pair.apply(side, manifest(a));
  await pair.assertServedBy(a);
  pair.hasConsent = true;
  return pair;
}

/** The sides that warn at any time while the pair settles. */
async function warners(pair: Pair): Promise<Side[]> {
  const found = new Set<Side>();
  for (let idle = 0; idle < 6;) {
    idle = (await pair.round()) ? 0 : idle + 1;
    for (const [side, { cluster }] of pair.sites) {
      if (cluster.status?.observedGeneration !== cluster.metadata.generation) continue;
      if (cluster.status?.problems?.some((it) => it.reason === "ConsentUnmatched")) found.add(side);
    }
  }
  return [...found];
}

test("a mistyped promotion warns, and the used one never does", async () => {
  const pair = await started();
  pair.delete(a);
  pair.sync(b);
  await pair.settle();
  const ready = pair.site(b).says("Ready");
  pair.consent(b, "promote-mistyped");
  assert.deepEqual([await warners(pair), pair.site(b).says("Ready")], [[b], ready]);
  const consent = consentFor("promote", pair.site(b).cluster);
  pair.consent(b, consent);
  assert.deepEqual(await warners(pair), []);
  pair.apply(a, manifest(b, { consent }));
  for (const primary of [b, a, b]) {
    pair.sync(primary, { consent });
    assert.deepEqual(await warners(pair), []);
    await pair.assertServedBy(primary);
  }
  pair.delete(b);
  pair.apply(b, manifest(b, { consent }));
  assert.deepEqual(await warners(pair), []);
});

test("only the side that a typo asks warns, and a reverted value stays settled", async () => {
  const pair = await started();
  const first = consentFor("force", pair.site(b).cluster);
  pair.apply(b, manifest(b, { consent: first }));
  await pair.settle();
  pair.apply(a, manifest(a, { consent: `${pair.advised(a, "force")}0` }));
  assert.deepEqual(await warners(pair), [a]);
  pair.consent(b, first);
  assert.deepEqual(await warners(pair), []);
  pair.apply(a, manifest(a, { consent: "reopen-mistyped" }));
  assert.deepEqual(await warners(pair), [a]);
  pair.consent(b, "follow-mistyped");
  assert.deepEqual(await warners(pair), [a]);
  pair.consent(b, pair.advised(a, "follow"));
  assert.deepEqual(await warners(pair), []);
  pair.consent(a, first);
  assert.deepEqual(await warners(pair), []);
  await pair.assertServedBy(a);
});
