// Tests the consents of spec.pair, the way to it and back, and its refusals. pair.ts checks the rules meanwhile.

import assert from "node:assert/strict";
import { test } from "node:test";
import { consentFor, type EtcdClusterSpec } from "../../../src/operator/types/index.ts";
import { standbySpec } from "../switchover/site.ts";
import { otherThan, type Side, sides } from "./bucket.ts";
import { manifest, Pair } from "./pair.ts";
import { playSeed } from "./sweep.ts";

const [a, b] = sides;
const noPair = { pair: null } as unknown as Partial<EtcdClusterSpec>;
const phase = (pair: Pair, side: Side) => pair.site(side).cluster.status?.handover?.phase;

function started(first: Partial<EtcdClusterSpec> = manifest(a), second = first): Pair {
  const pair = new Pair();
  pair.apply(a, first);
  pair.apply(b, second);
  pair.assertServedBy(a);
  return pair;
}

/** Switches over and back. Any consent stays in the manifests. */
function drill(pair: Pair, from: Side): void {
  pair.assertServedBy(from);
  const { consent } = pair.site(from).cluster.spec.pair ?? {};
  for (const primary of [otherThan(from), from]) {
    pair.sync(primary, consent ? { consent } : {});
    pair.assertServedBy(primary);
  }
}

/** The source has closed, and the standby has not looked since. */
function closed(): Pair {
  const pair = started();
  pair.sync(b);
  pair.until(() => pair.bucket.answers[a].size > 0);
  pair.settle([a]);
  assert.equal(phase(pair, a), "Closed");
  return pair;
}

/** Both sides serve, and each has archived writes that the other lacks. */
function forced(): Pair {
  const pair = started();
  pair.consent(b, consentFor("force", pair.site(b).cluster));
  pair.settle();
  assert.deepEqual([pair.site(a).serves, pair.site(b).serves], [true, true]);
  return pair;
}

test("a few seeds of edits and faults keep the rules", () => {
  for (const seed of [6, 7]) playSeed(seed);
});

test("the source serves until both sides have the edit, in either order", () => {
  for (const first of sides) {
    const pair = started();
    pair.apply(first, manifest(b));
    pair.settle();
    for (const site of pair.sites.values()) site.nowMs += 86_400_000;
    pair.settle();
    assert.ok(pair.site(a).serves);
    pair.sync(b);
    pair.assertServedBy(b);
  }
});

test("a standby that is applied again over its volume is not told to adopt it", () => {
  const pair = started();
  const { volumes } = pair.site(b);
  pair.delete(b);
  pair.apply(b, { ...manifest(a), bootstrap: { existingVolumes: "Adopt" } });
  for (const [name, volume] of volumes) pair.site(b).volumes.set(name, volume);
  pair.settle();
  assert.match(pair.site(b).says("Degraded"), /existingVolumes to Discard/);
  pair.apply(b, { bootstrap: { existingVolumes: "Discard" } });
  pair.assertServedBy(a);
});

test("a standby without its spec.pair says how to leave the pair", () => {
  const pair = started();
  pair.apply(b, noPair);
  pair.settle();
  assert.match(pair.site(b).says("Degraded"), /give spec.bootstrap.restore a source and standby/);
});

test("a revert reopens the source only if the standby has not taken over", () => {
  for (const isTaken of [false, true]) {
    const pair = closed();
    if (isTaken) pair.settle([b]);
    pair.apply(a, manifest(a));
    pair.settle([a]);
    assert.equal(pair.site(a).serves, !isTaken);
    pair.sync(a);
    pair.assertServedBy(a);
  }
});

test("a revert without a storage leaves the source closed until the consent to reopen", () => {
  const pair = closed();
  pair.bucket.isDown = true;
  pair.sync(a);
  pair.settle();
  assert.equal(pair.site(a).serves, false);
  pair.consent(a, pair.advised(a, "reopen"));
  pair.until(() => pair.site(a).serves);
  pair.bucket.isDown = false;
  drill(pair, a);
});

test("a source whose successor is lost before its base names the consent to reopen", () => {
  const pair = closed();
  pair.round([b]);
  pair.delete(b);
  pair.settle();
  pair.consent(a, pair.advised(a, "reopen"));
  pair.settle();
  pair.apply(b, pair.site(a).cluster.spec);
  drill(pair, a);
});

test("after a promotion, the lost side follows, also from the first day's manifest", () => {
  const pair = started();
  pair.delete(a);
  pair.sync(b);
  pair.settle();
  assert.equal(pair.site(b).serves, false);
  const consent = consentFor("promote", pair.site(b).cluster);
  pair.sync(b, { consent });
  pair.until(() => pair.site(b).replica?.end !== undefined);
  pair.apply(a, manifest(a));
  pair.settle([a]);
  pair.sync(b, { consent });
  drill(pair, b);
});

test("the consent to force works once", () => {
  const pair = started();
  pair.delete(a);
  pair.sync(b, { consent: consentFor("force", pair.site(b).cluster) });
  pair.settle();
  pair.apply(a, pair.site(b).cluster.spec);
  drill(pair, b);
});

test("after a forced promotion, the old source saves its writes, follows, and takes over again", () => {
  const pair = forced();
  const { writes } = pair.site(b).data;
  pair.consent(b, pair.advised(a, "follow"));
  pair.assertServedBy(b);
  assert.ok(pair.site(a).cluster.status?.abandoned?.backup);
  // The choice is stored, so no later look-up asks for it.
  pair.delete(b);
  pair.apply(b, pair.site(a).cluster.spec);
  drill(pair, b);
  assert.ok(pair.site(b).data.writes.startsWith(writes));
});

test("sides that have diverged and are created again wait for a choice, which works once", () => {
  for (const [action, winner] of [
    ["follow", b],
    ["force", a],
  ] as const) {
    const pair = forced();
    const archived = pair.bucket.restorable.findLast((it) => it.side === winner);
    for (const side of sides) pair.delete(side);
    for (const side of sides) pair.apply(side, manifest(a));
    pair.settle();
    assert.deepEqual([pair.site(a).volumes.size, pair.site(b).volumes.size], [0, 0]);
    pair.consent(winner, pair.advised(a, action));
    pair.assertServedBy(winner);
    assert.equal(pair.site(winner).data.origin, archived);
    drill(pair, winner);
  }
});

test("a side that has given up its writes takes the consent to force that it names", () => {
  const pair = forced();
  pair.consent(b, consentFor("follow", pair.site(a).cluster));
  pair.until(() => pair.site(a).cluster.status?.pair?.yields === true);
  pair.delete(b);
  for (const it of pair.bucket.restorable.filter(({ side }) => side === b))
    pair.bucket.histories.set(it.clusterID, { ...it, isRestorable: false });
  pair.settle();
  pair.consent(a, pair.advised(a, "force"));
  pair.settle();
  assert.equal(pair.advised(a, "force"), undefined);
});

const oldStyle = (): Pair => started({}, standbySpec({}));

function beginOldHandover(pair: Pair, from: Side, id: string): void {
  pair.apply(otherThan(from), standbySpec({ takeOver: id }));
  pair.apply(from, { handover: { id, standby: otherThan(from) } });
}

test("a pair of single steps gets spec.pair, and keeps its pods and the standby's volume", () => {
  const pair = oldStyle();
  const kept = () => [
    pair.site(b).seedVolume,
    ...[...pair.site(a).pods.values()].map((it) => it.uid),
  ];
  const before = kept();
  pair.sync(a);
  pair.assertServedBy(a);
  assert.deepEqual(kept(), before);
  drill(pair, a);
});

test("a pair gets spec.pair at any step of a handover, with either primary", () => {
  for (const primary of sides)
    for (let at = 2; at < 7; at++) {
      const pair = oldStyle();
      beginOldHandover(pair, a, "x");
      for (let left = at; left > 0; left--) pair.round();
      pair.sync(primary);
      pair.settle();
      // An unused takeOver gives a warning.
      pair.apply(b, standbySpec({}));
      pair.assertServedBy(primary);
    }
});

test("a source that has come back as a stale standby gets its newest data from spec.pair", () => {
  const pair = oldStyle();
  for (const from of sides) {
    beginOldHandover(pair, from, `move-${pair.bucket.nextTurn}`);
    pair.settle();
    pair.apply(from, standbySpec({ replaces: pair.site(from).present.clusterId }));
    pair.assertServedBy(otherThan(from));
  }
  const { spec } = pair.site(a).cluster;
  pair.delete(a);
  pair.apply(a, spec);
  pair.settle();
  assert.equal(pair.site(a).replica?.held?.side, b);
  pair.sync(a);
  pair.until(() => pair.site(a).serves);
  pair.apply(a, standbySpec({}));
  drill(pair, a);
});

test("without spec.pair, a source serves, a closed one stays closed, and a standby starts nothing", () => {
  for (const [pair, primary] of [
    [started(), a],
    [closed(), b],
  ] as const) {
    for (const side of sides) pair.apply(side, noPair);
    pair.settle();
    assert.deepEqual([pair.site(a).serves, pair.site(b).sets.size], [primary === a, 0]);
    assert.match(pair.site(b).says("Stalled"), /^True InvalidSpec/);
    pair.sync(primary);
    pair.assertServedBy(primary);
  }
});

test("a side that loses spec.pair while it restores does not start empty", () => {
  const pair = started();
  pair.delete(a);
  pair.apply(a, manifest(a));
  pair.until(() => pair.site(a).cluster.status?.pair?.start === "Restore");
  pair.apply(a, noPair);
  pair.settle();
  assert.match(pair.site(a).says("Stalled"), /^True InvalidSpec: put spec.pair back/);
  pair.sync(a);
  pair.assertServedBy(a);
});

test("the source does not close for a standby that has lost its schedule or spec.pair", () => {
  for (const lost of ["schedule", "pair"]) {
    const pair = started();
    pair.apply(b, manifest(b));
    pair.settle();
    if (lost === "pair") pair.apply(b, noPair);
    else pair.site(b).hasSchedule = false;
    pair.apply(a, manifest(b));
    pair.settle();
    assert.ok(pair.site(a).serves, lost);
  }
});

test("wrong sides, no schedule and an old image are named, and nothing starts", () => {
  const cases = [
    [{ sides: ["other/a", b] }, {}, /put ns\/a into spec.pair.sides/],
    [{ scheduleRef: { name: "hourly" } }, {}, /EtcdBackupSchedule named hourly/],
    [{}, { hasSchedule: false }, /EtcdBackupSchedule with continuous/],
    [{}, { isTooOld: true }, /spec.version .* Quoin 0.12 or later/],
  ] as const;
  for (const [fields, state, advice] of cases) {
    const pair = new Pair();
    pair.apply(a, manifest(a, fields));
    const site = Object.assign(pair.site(a), state);
    pair.settle();
    assert.match(site.says("Degraded"), advice);
    assert.equal(site.volumes.size, 0);
  }
});

test("a source with wrong sides goes on serving", () => {
  const pair = started();
  pair.sync(b, { sides: ["other/a", b] });
  pair.settle();
  assert.match(pair.site(a).says("Degraded"), /^True HandoverBlocked: put ns\/a into/);
  assert.ok(pair.site(a).serves);
});

test("a source whose image is too old for spec.pair says so after its handover", () => {
  const pair = closed();
  pair.site(a).isTooOld = true;
  pair.settle();
  assert.match(pair.site(a).says("Degraded"), /^True HandoverBlocked: set spec.version/);
  assert.equal(pair.advised(a, "reopen"), undefined);
});

test("a source that stores under a new ID after its handover follows by consent", () => {
  const pair = closed();
  pair.settle([b]);
  const [last] = pair.bucket.restorable;
  assert.equal(last?.side, a);
  const recovered = { clusterID: "recovered", history: "recovered", sequence: last.sequence + 1 };
  pair.bucket.histories.set("recovered", { ...last, ...recovered });
  pair.settle();
  assert.equal(phase(pair, a), "HandedOver");
  pair.consent(b, pair.advised(a, "follow"));
  drill(pair, b);
});
