// Tests the competition for a pair's next epoch.

import assert from "node:assert/strict";
import { test } from "node:test";
import { claimHandover } from "../../../src/backup/archive/index.ts";
import { claimEpoch } from "../../../src/backup/epochs/claim.ts";
import { runClaim } from "../../../src/backup/epochs/command.ts";
import { placeOf, readEpochs } from "../../../src/backup/epochs/read.ts";
import { StandbyClaims } from "../../../src/backup/epochs/standby.ts";
import { EpochWatch } from "../../../src/backup/epochs/watch.ts";
import type { PairEpoch } from "../../../src/backup/graph/index.ts";
import type { EpochClaimOptions } from "../../../src/backup/options.ts";
import { jobOn } from "../made-manifest.ts";
import { MemoryDestination } from "../memory-destination.ts";

function sides() {
  const destination = new MemoryDestination();
  return [
    { destination, side: "shop/a", otherSide: "dr/a" },
    { destination, side: "dr/a", otherSide: "shop/a" },
  ] as const;
}

const after = (last: number, id: string, revision = 1) => ({
  id,
  revision,
  bump: 1000,
  mayFollow: ({ number }: PairEpoch) => number <= last,
});

test("of claims that are made at once, one wins, and wins again when all are repeated", async () => {
  const both = sides();
  for (const _attempt of [1, 2]) {
    const results = await Promise.all(
      [...both, ...both].map((pair, at) => claimEpoch(pair, after(0, `id${at}`), Date.now)),
    );
    assert.deepEqual(
      results.map(({ hasEpoch }) => hasEpoch),
      [true, false, false, false],
    );
  }
  assert.deepEqual(both[0].destination.keys, ["_pairs/dr/a/shop/a/turn-0000000001.json"]);
});

test("a forced side that claims late loses to a later choice, however often the chosen side has claimed since", async () => {
  for (const [forcedAt, outcome] of [
    ["2026-01-01T01:00:00Z", "Failed"],
    ["2026-01-01T03:00:00Z", "Succeeded"],
  ] as const) {
    const [shop, dr] = sides();
    const claim = async (
      pair: typeof shop | typeof dr,
      id: string,
      more: Partial<EpochClaimOptions>,
    ) => {
      const options = {
        kind: "claim",
        ...pair,
        id,
        token: "t",
        bump: 0,
        isAdopted: false,
      } as const;
      return (await runClaim({ ...options, ...more }, jobOn(pair.destination))).outcome;
    };
    assert.equal(await claim(dr, "restore", { chosenAt: "2026-01-01T02:00:00Z" }), "Succeeded");
    assert.equal(await claim(dr, "adoption", { isAdopted: true }), "Succeeded");
    assert.equal(await claim(shop, "forced", { forcedAt }), outcome);
  }
});

test("a promotion counts from its consent, and at the latest from its stored claim", async () => {
  const hour = (count: number): string => new Date(count * 3_600_000).toISOString();
  for (const [chosenAt, forcedAt, outcome] of [
    [hour(1), hour(2), "Succeeded"],
    [hour(3), hour(2), "Failed"],
    // An older image records no time.
    [undefined, hour(2), "Failed"],
    // The standby's operator has a clock that is far ahead.
    [hour(9000), hour(5), "Succeeded"],
  ] as const) {
    const [shop, dr] = sides();
    dr.destination.nowMs = Date.parse(hour(4));
    const standby = new StandbyClaims(dr, { id: "standby", token: "t" }, Date.now);
    const source = { sourceHistory: "0", sourceRevision: 1 };
    await standby.promote(source, { revision: 1001, bump: 1000, chosenAt }, false);
    const forced = { ...shop, id: "forced", token: "t", bump: 0, isAdopted: false, forcedAt };
    const report = await runClaim({ kind: "claim", ...forced }, jobOn(shop.destination));
    assert.equal(report.outcome, outcome, `${chosenAt}`);
  }
});

test("an epoch begins at a revision beyond those of all earlier epochs", async () => {
  const [shop] = sides();
  const first = [];
  for (const [at, revision] of [1300, 1300, 1, 9000].entries())
    first.push(
      (await claimEpoch(shop, after(at, `id${at}`, revision), Date.now)).claimed?.revision,
    );
  assert.deepEqual(first, [1300, 2300, 3300, 9000]);
});

test("claims and an older release's outcomes are numbered in one sequence", async () => {
  const [shop] = sides();
  const promote = (turn: number) =>
    claimHandover(placeOf(shop, "shop/a"), `promoted-${turn}`, "outcome", {
      says: "Taken",
      standby: "dr/a",
      turn,
    });
  await promote(1);
  for (const last of [1, 2]) await claimEpoch(shop, after(last, `id${last}`), Date.now);
  await promote(2);
  const { all } = await readEpochs(shop);
  assert.deepEqual(
    all.map(({ number, side }) => `${number} ${side}`),
    ["1 dr/a", "2 shop/a", "3 shop/a", "4 dr/a"],
  );
  assert.equal((await claimEpoch(shop, after(3, "late"), Date.now)).hasEpoch, false);
});

test("a takeover does not follow newer members, and its claim is void with its handover", async () => {
  const [shop, dr] = sides();
  const standby = new StandbyClaims(dr, { id: "standby", token: "t" }, Date.now);
  const takeOver = (sourceRevision: number) =>
    standby.takeOver("h", { sourceHistory: "0", sourceRevision });
  await claimEpoch(shop, after(0, "recovered", 2000), Date.now);
  assert.equal(await takeOver(5), undefined);
  assert.equal((await takeOver(2005))?.number, 2);
  await claimHandover(placeOf(shop, "shop/a"), "h", "outcome", { says: "Voided" });
  assert.equal(await takeOver(2005), undefined);
  const { all, lastNumber } = await readEpochs(shop);
  assert.deepEqual([all.at(-1)?.side, lastNumber], ["shop/a", 2]);
});

test("neither a side's own earlier promotion nor one that it has overtaken is its successor", async () => {
  const [shop, dr] = sides();
  const watch = new EpochWatch(shop, undefined);
  const over = [];
  for (const [at, pair] of [dr, shop].entries()) {
    await claimEpoch(pair, { ...after(at, `id${at}`), token: "t" }, Date.now);
    await watch.poll();
    over.push(["shop/a", "dr/a", "third/a"].filter((name) => watch.hasClusterEnded(name)));
  }
  assert.deepEqual(over, [["shop/a"], ["shop/a", "dr/a"]]);
});
