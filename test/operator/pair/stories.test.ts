// Tests the consents of spec.pair, the way to it and back, and its refusals. pair.ts checks the rules meanwhile.

import assert from "node:assert/strict";
import { test } from "node:test";
import { consentFor, type EtcdClusterSpec, editRemedy } from "../../../src/operator/types/index.ts";
import { standbySpec } from "../switchover/site.ts";
import { otherThan, type Side, sides } from "./bucket.ts";
import { manifest, Pair } from "./pair.ts";
import { playSeed } from "./sweep.ts";

const [a, b] = sides;
const noPair = { pair: null } as unknown as Partial<EtcdClusterSpec>;
const phase = (pair: Pair, side: Side) => pair.site(side).cluster.status?.handover?.phase;

async function started(
  first: Partial<EtcdClusterSpec> = manifest(a),
  second = first,
): Promise<Pair> {
  const pair = new Pair();
  pair.apply(a, first);
  pair.apply(b, second);
  await pair.assertServedBy(a);
  return pair;
}

/** Switches over and back. Any consent stays in the manifests. */
async function drill(pair: Pair, from: Side): Promise<void> {
  await pair.assertServedBy(from);
  const { consent } = pair.site(from).cluster.spec.pair ?? {};
  for (const primary of [otherThan(from), from]) {
    pair.sync(primary, consent ? { consent } : {});
    await pair.assertServedBy(primary);
  }
}

/** The source has closed, and the standby has not looked since. */
async function closed(): Promise<Pair> {
  const pair = await started();
  pair.sync(b);
  await pair.until(() => pair.bucket.answers[a].size > 0);
  await pair.settle([a]);
  assert.equal(phase(pair, a), "Closed");
  return pair;
}

/** Both sides serve, and each has archived writes that the other lacks. */
async function forced(): Promise<Pair> {
  const pair = await started();
  pair.hasConsent = true;
  pair.apply(b, manifest(b, { consent: consentFor("force", pair.site(b).cluster) }));
  await pair.settle();
  assert.deepEqual([pair.site(a).serves, pair.site(b).serves], [true, true]);
  return pair;
}

test("a few seeds of edits and faults keep the rules", async () => {
  for (const seed of [6, 7]) await playSeed(seed);
});

test("the source serves until both sides have the edit, in either order", async () => {
  for (const first of sides) {
    const pair = await started();
    pair.apply(first, manifest(b));
    await pair.settle();
    for (const site of pair.sites.values()) site.nowMs += 86_400_000;
    await pair.settle();
    assert.ok(pair.site(a).serves);
    pair.sync(b);
    await pair.assertServedBy(b);
  }
});

test("a new pair whose primary is its second side says how to order them", async () => {
  const pair = new Pair();
  for (const side of sides) pair.apply(side, manifest(a, { sides: [b, a] }));
  await pair.settle();
  for (const side of sides) {
    assert.deepEqual(pair.plans.get(side)?.remedies?.[0], editRemedy({ "spec.pair.sides": sides }));
    assert.match(pair.site(side).says("Degraded"), /spec.pair.sides to \[ns\/a, ns\/b\]/);
  }
  pair.sync(a);
  await pair.assertServedBy(a);
});

test("a hibernated source says that it has to wake for a switchover", async () => {
  const pair = await started();
  pair.apply(a, { hibernation: { enabled: true } });
  await pair.settle();
  assert.match(pair.site(a).says("Ready"), /^True Hibernated/);
  pair.sync(b);
  await pair.settle();
  assert.match(pair.site(a).says("Ready"), /^False HandoverBlocked.*hibernation.enabled to false/s);
  assert.match(pair.site(b).says("Ready"), /is not hibernated/);
  pair.apply(a, { hibernation: { enabled: false } });
  await pair.assertServedBy(b);
});

test("a standby that is applied again over its volume is not told to adopt it", async () => {
  const pair = await started();
  const { volumes } = pair.site(b);
  pair.delete(b);
  pair.apply(b, { ...manifest(a), bootstrap: { existingVolumes: "Adopt" } });
  for (const [name, volume] of volumes) pair.site(b).volumes.set(name, volume);
  await pair.settle();
  assert.match(pair.site(b).says("Degraded"), /existingVolumes to Discard/);
  pair.apply(b, { bootstrap: { existingVolumes: "Discard" } });
  await pair.assertServedBy(a);
});

test("a standby without its spec.pair says how to leave the pair", async () => {
  const pair = await started();
  pair.apply(b, noPair);
  await pair.settle();
  assert.match(pair.site(b).says("Degraded"), /give spec.bootstrap.restore a source and standby/);
});

test("a revert reopens the source only if the standby has not taken over", async () => {
  for (const isTaken of [false, true]) {
    const pair = await closed();
    if (isTaken) await pair.settle([b]);
    pair.apply(a, manifest(a));
    await pair.settle([a]);
    assert.equal(pair.site(a).serves, !isTaken);
    pair.sync(a);
    await pair.assertServedBy(a);
  }
});

test("a revert without a storage leaves the source closed until the consent to reopen", async () => {
  const pair = await closed();
  pair.bucket.isDown = true;
  pair.sync(a);
  await pair.settle();
  assert.equal(pair.site(a).serves, false);
  pair.consent(a, pair.advised(a, "reopen"));
  await pair.until(() => pair.site(a).serves);
  pair.bucket.isDown = false;
  await drill(pair, a);
});

test("a source whose successor is lost before its base names the consent to reopen", async () => {
  const pair = await closed();
  await pair.round([b]);
  pair.delete(b);
  await pair.settle();
  pair.consent(a, pair.advised(a, "reopen"));
  await pair.settle();
  pair.apply(b, pair.site(a).cluster.spec);
  await drill(pair, a);
});

test("after a promotion, the lost side follows, also from the first day's manifest", async () => {
  const pair = await started();
  pair.delete(a);
  pair.sync(b);
  await pair.settle();
  assert.equal(pair.site(b).serves, false);
  const consent = consentFor("promote", pair.site(b).cluster);
  pair.sync(b, { consent });
  await pair.until(() => pair.site(b).replica?.end !== undefined);
  pair.apply(a, manifest(a));
  await pair.settle([a]);
  pair.sync(b, { consent });
  await drill(pair, b);
});

test("a lapsed consent stays in Git without effect, and works once it is removed and set again", async () => {
  const pair = await started();
  const standby = pair.site(b);
  const consent = consentFor("promote", standby.cluster);
  const ask = (more = {}): void => pair.apply(b, { pair: { ...manifest(b).pair, ...more } });
  standby.isOutlived = true;
  ask({ consent });
  await pair.settle();
  assert.match(standby.says("Ready"), /lapsed.*remove spec.pair.consent/s);
  // The source's archiver pauses.
  standby.isOutlived = false;
  standby.isSourceStopped = true;
  await pair.settle();
  assert.deepEqual([pair.site(a).serves, standby.serves], [true, false]);

  pair.delete(a);
  for (const more of [{}, { consent }]) {
    ask(more);
    await pair.settle();
  }
  assert.ok(standby.serves);
});

test("a lapsed consent does not hold back a switchover", async () => {
  const pair = await started();
  const consent = consentFor("promote", pair.site(b).cluster);
  pair.site(b).isOutlived = true;
  pair.sync(b, { consent });
  await pair.assertServedBy(b);
  assert.equal(pair.site(b).cluster.status?.standby, undefined);
});

test("the consent to force works once", async () => {
  const pair = await started();
  pair.delete(a);
  pair.sync(b, { consent: consentFor("force", pair.site(b).cluster) });
  await pair.settle();
  pair.apply(a, pair.site(b).cluster.spec);
  await drill(pair, b);
});

test("after a forced promotion, the old source saves its writes, follows, and takes over again", async () => {
  const pair = await forced();
  const { writes } = pair.site(b).data;
  pair.consent(b, pair.advised(a, "follow"));
  await pair.assertServedBy(b);
  assert.ok(pair.site(a).cluster.status?.abandoned?.backup);
  // The choice is stored, so no later look-up asks for it.
  pair.delete(b);
  pair.apply(b, pair.site(a).cluster.spec);
  await drill(pair, b);
  assert.ok(pair.site(b).data.writes.startsWith(writes));
});

test("sides that have diverged and are created again wait for a choice, which works once", async () => {
  for (const [action, winner] of [
    ["follow", b],
    ["force", a],
  ] as const) {
    const pair = await forced();
    const archived = pair.bucket.restorable.findLast((it) => it.side === winner);
    for (const side of sides) pair.delete(side);
    for (const side of sides) pair.apply(side, manifest(a));
    await pair.settle();
    assert.deepEqual([pair.site(a).volumes.size, pair.site(b).volumes.size], [0, 0]);
    pair.consent(winner, pair.advised(a, action));
    await pair.assertServedBy(winner);
    assert.equal(pair.site(winner).data.origin, archived);
    await drill(pair, winner);
  }
});

test("a side that has given up its writes takes the consent to force that it names", async () => {
  const pair = await forced();
  pair.consent(b, consentFor("follow", pair.site(a).cluster));
  await pair.until(() => pair.site(a).cluster.status?.pair?.yields === true);
  pair.delete(b);
  for (const it of pair.bucket.restorable.filter(({ side }) => side === b))
    pair.bucket.histories.set(it.clusterID, { ...it, isRestorable: false });
  await pair.settle();
  pair.consent(a, pair.advised(a, "force"));
  await pair.settle();
  assert.equal(pair.advised(a, "force"), undefined);
});

const oldStyle = (): Promise<Pair> => started({}, standbySpec({}));

function beginOldHandover(pair: Pair, from: Side, id: string): void {
  pair.apply(otherThan(from), standbySpec({ takeOver: id }));
  pair.apply(from, { handover: { id, standby: otherThan(from) } });
}

test("a pair of single steps gets spec.pair, and keeps its pods and the standby's volume", async () => {
  const pair = await oldStyle();
  const kept = () => [
    pair.site(b).seedVolume,
    ...[...pair.site(a).pods.values()].map((it) => it.uid),
  ];
  const before = kept();
  pair.sync(a);
  await pair.assertServedBy(a);
  assert.deepEqual(kept(), before);
  await drill(pair, a);
});

test("a pair gets spec.pair at any step of a handover, with either primary", async () => {
  for (const primary of sides)
    for (let at = 2; at < 7; at++) {
      const pair = await oldStyle();
      beginOldHandover(pair, a, "x");
      for (let left = at; left > 0; left--) await pair.round();
      pair.sync(primary);
      await pair.settle();
      // An unused takeOver gives a warning.
      pair.apply(b, standbySpec({}));
      await pair.assertServedBy(primary);
    }
});

test("a source that has come back as a stale standby gets its newest data from spec.pair", async () => {
  const pair = await oldStyle();
  for (const from of sides) {
    beginOldHandover(pair, from, `move-${from.at(-1)}`);
    await pair.settle();
    pair.apply(from, standbySpec({ replaces: pair.site(from).present.clusterId }));
    await pair.assertServedBy(otherThan(from));
  }
  const { spec } = pair.site(a).cluster;
  pair.delete(a);
  pair.apply(a, spec);
  await pair.settle();
  assert.equal(pair.site(a).replica?.held?.side, b);
  pair.sync(a);
  await pair.until(() => pair.site(a).serves);
  pair.apply(a, standbySpec({}));
  await drill(pair, a);
});

test("without spec.pair, a source serves, a closed one stays closed, and a standby starts nothing", async () => {
  for (const [pair, primary] of [
    [await started(), a],
    [await closed(), b],
  ] as const) {
    for (const side of sides) pair.apply(side, noPair);
    await pair.settle();
    assert.deepEqual([pair.site(a).serves, pair.site(b).sets.size], [primary === a, 0]);
    assert.match(pair.site(b).says("Stalled"), /^True InvalidSpec/);
    pair.sync(primary);
    await pair.assertServedBy(primary);
  }
});

test("a side that loses spec.pair while it restores does not start empty", async () => {
  const pair = await started();
  pair.delete(a);
  pair.apply(a, manifest(a));
  await pair.until(() => pair.site(a).cluster.status?.pair?.start === "Restore");
  pair.apply(a, noPair);
  await pair.settle();
  assert.match(pair.site(a).says("Stalled"), /^True InvalidSpec: .*put spec.pair back/s);
  pair.sync(a);
  await pair.assertServedBy(a);
});

test("the source does not close for a standby that has lost its schedule or spec.pair", async () => {
  for (const lost of ["schedule", "pair"]) {
    const pair = await started();
    pair.apply(b, manifest(b));
    await pair.settle();
    if (lost === "pair") pair.apply(b, noPair);
    else pair.site(b).hasSchedule = false;
    pair.apply(a, manifest(b));
    await pair.settle();
    assert.ok(pair.site(a).serves, lost);
  }
});

test("wrong sides, no schedule and an old image are named, and nothing starts", async () => {
  const cases = [
    [{ sides: ["other/a", b] }, {}, /put ns\/a into spec.pair.sides/],
    [{ scheduleRef: { name: "hourly" } }, {}, /EtcdBackupSchedule named hourly/],
    [{}, { hasSchedule: false }, /EtcdBackupSchedule with continuous/],
    [{}, { isTooOld: true }, /ImageTooOld: .*spec.version/s],
  ] as const;
  for (const [fields, state, advice] of cases) {
    const pair = new Pair();
    pair.apply(a, manifest(a, fields));
    const site = Object.assign(pair.site(a), state);
    await pair.settle();
    assert.match(site.says("Degraded"), advice);
    assert.equal(site.volumes.size, 0);
  }
});

test("a source with wrong sides goes on serving", async () => {
  const pair = await started();
  pair.sync(b, { sides: ["other/a", b] });
  await pair.settle();
  assert.match(pair.site(a).says("Degraded"), /^True HandoverBlocked: .*put ns\/a into/s);
  assert.ok(pair.site(a).serves);
});

test("a source whose image is too old for spec.pair says so after its handover", async () => {
  const pair = await closed();
  pair.site(a).isTooOld = true;
  await pair.settle();
  assert.match(pair.site(a).says("Degraded"), /^True HandoverBlocked: .*too old.*spec.version/s);
  assert.equal(pair.advised(a, "reopen"), undefined);
});

test("a source that stores under a new ID after its handover follows by consent", async () => {
  const pair = await closed();
  await pair.settle([b]);
  const [last] = pair.bucket.restorable;
  assert.equal(last?.side, a);
  const recovered = { clusterID: "recovered", history: "recovered", sequence: last.sequence + 1 };
  pair.bucket.histories.set("recovered", { ...last, ...recovered });
  await pair.settle();
  assert.equal(phase(pair, a), "HandedOver");
  pair.consent(b, pair.advised(a, "follow"));
  await drill(pair, b);
});
