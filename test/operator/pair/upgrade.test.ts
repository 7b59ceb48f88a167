// Work that the previous release has begun in a pair, at each step at which the operator can change.

import assert from "node:assert/strict";
import { test } from "node:test";
import {
  consentFor,
  type EtcdClusterSpec,
  isStandby,
  type PairAction,
} from "../../../src/operator/types/index.ts";
import { standbySpec } from "../switchover/site.ts";
import { otherThan, type Side, sides } from "./bucket.ts";
import { manifest, Pair } from "./pair.ts";
import { promote, started } from "./steps.ts";

const [a, b] = sides;

/** Plays `story` with 0, 1, 2, … rounds before the upgrade, until it says that the work had ended. */
async function atEveryStep(story: (rounds: number) => Promise<boolean>): Promise<void> {
  let rounds = 0;
  while (!(await story(rounds))) assert.ok(++rounds < 100, "the work does not end");
  assert.ok(rounds > 3, "the work has too few steps");
}

/**
 * 0.16 took a field of single steps as the consent `action`. So the side has that consent until the
 * upgrade, and only the field afterwards. Its `primary` stays, as a script leaves it.
 */
async function upgradeAfter(
  rounds: number,
  pair: Pair,
  side: Side,
  action: PairAction,
  field: Partial<EtcdClusterSpec>,
): Promise<void> {
  const { cluster } = pair.site(side);
  const given = cluster.spec.pair ?? assert.fail();
  pair.apply(side, { ...field, pair: { ...given, consent: consentFor(action, cluster) } });
  for (let left = rounds; left > 0; left--) await pair.round();
  pair.apply(side, { pair: given });
}

/** Gives the consent that the side names, if the work has not gone on without it. */
async function consentIfAsked(pair: Pair, side: Side, action: PairAction): Promise<void> {
  await pair.settle();
  const consent = pair.advised(side, action);
  if (consent !== undefined) pair.consent(action === "follow" ? otherThan(side) : side, consent);
}

async function withoutPair(): Promise<Pair> {
  const pair = new Pair();
  pair.apply(a, {});
  pair.apply(b, standbySpec({}));
  await pair.settle();
  return pair;
}

/** Clusters without spec.pair, and the side that serves. Their specs have the fields of their past. */
const pasts: Readonly<Record<string, () => Promise<[Pair, Side]>>> = {
  "no past": async () => [await withoutPair(), a],
  async "a switchover"() {
    const pair = await withoutPair();
    pair.apply(b, standbySpec({ takeOver: "h" }));
    pair.apply(a, { handover: { id: "h", standby: b } });
    await pair.settle();
    pair.apply(a, standbySpec({ replaces: pair.site(a).present.clusterId }));
    await pair.settle();
    return [pair, b];
  },
  async "a reopening"() {
    const pair = await withoutPair();
    pair.apply(a, { handover: { id: "h", standby: b } });
    await pair.settle();
    pair.apply(a, { handover: { id: "h", standby: b, reopen: true } });
    await pair.settle();
    return [pair, a];
  },
};

/** The next patch of 0.16's `switchover`, which adds spec.pair to the standby and then to the source. */
function convertingPatch(pair: Pair, from: Side): void {
  const to = otherThan(from);
  const source = pair.site(from).cluster;
  const standby = pair.site(to);
  if (standby.cluster.spec.pair === undefined) pair.apply(to, manifest(to));
  if (source.spec.pair !== undefined || !standby.promote?.startsWith("TakeOver")) return;
  pair.apply(from, { ...(!source.spec.bootstrap && standbySpec({})), ...manifest(to) });
  if (source.spec.handover?.reopen) pair.apply(from, { handover: null } as object);
}

for (const [past, begin] of Object.entries(pasts)) {
  test(`a switchover that converts clusters with ${past} finishes, and no spent field is reported`, () =>
    atEveryStep(async (rounds) => {
      const [pair, from] = await begin();
      const to = otherThan(from);
      const round = async (): Promise<void> => {
        convertingPatch(pair, from);
        await pair.round();
        for (const { cluster } of pair.sites.values())
          assert.doesNotMatch(JSON.stringify(cluster.status?.problems ?? []), /has no effect/);
      };
      for (let left = rounds; left > 0; left--) await round();
      const hadEnded = isStandby(pair.site(from).cluster);
      // The source's operator is away for its upgrade, and then the standby's.
      await pair.settle([to]);
      await pair.settle([from]);
      for (let left = 100; left > 0 && !pair.isServedBy(to); left--) await round();
      await pair.assertServedBy(to);
      if (!hadEnded) return false;
      pair.sync(from);
      await pair.assertServedBy(from);
      return true;
    }));
}

test("a demotion that standby.replaces has begun finishes", () =>
  atEveryStep(async (rounds) => {
    const pair = await started();
    await promote(pair);
    const site = pair.site(a);
    const field = standbySpec({ replaces: site.present.clusterId });
    await upgradeAfter(rounds, pair, a, "follow", field);
    const hadEnded = isStandby(site.cluster);
    if (hadEnded || site.cluster.status?.demotion) pair.sync(b);
    else await consentIfAsked(pair, a, "follow");
    await pair.assertServedBy(b);
    assert.ok(site.cluster.status?.abandoned?.backup);
    return hadEnded;
  }));

/** The side serves although `primary` names the other one, until the field is removed. */
async function assertHeld(pair: Pair, side: Side, removal: object): Promise<void> {
  const other = otherThan(side);
  pair.sync(other);
  pair.apply(other, manifest(other));
  await pair.wait(130);
  assert.ok(pair.site(side).serves, pair.report);
  assert.match(pair.site(side).says("Degraded"), /keeps this side from handing over/);
  pair.apply(side, removal);
  await pair.assertServedBy(other);
}

test("a promotion by standby.promote finishes or names its consent, and does not hand back", () =>
  atEveryStep(async (rounds) => {
    const pair = await started();
    pair.delete(a);
    await upgradeAfter(rounds, pair, b, "force", standbySpec({ promote: "Force" }));
    const hadEnded = pair.site(b).serves;
    await consentIfAsked(pair, b, "force");
    await pair.settle();
    await assertHeld(pair, b, standbySpec({}));
    return hadEnded;
  }));

test("a reopening by spec.handover finishes or names its consent, and does not close again", () =>
  atEveryStep(async (rounds) => {
    const pair = await started();
    const site = pair.site(a);
    pair.sync(b);
    await pair.until(() => pair.bucket.answers[a].size > 0);
    await pair.settle([a]);
    pair.site(b).slow.add("seedJob");
    const handover = { id: site.cluster.status?.handover?.id ?? "", standby: b, reopen: true };
    await upgradeAfter(rounds, pair, a, "reopen", { handover });
    const hadEnded = site.cluster.status?.handover?.phase === "Reopened";
    await consentIfAsked(pair, a, "reopen");
    await pair.settle();
    pair.site(b).slow.clear();
    await assertHeld(pair, a, { handover: null });
    return hadEnded;
  }));
