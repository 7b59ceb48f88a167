import assert from "node:assert/strict";
import { test } from "node:test";
import type { MemberId } from "../../../src/core/types.ts";
import { Rota } from "../../../src/server/snapshots/rota.ts";

interface Load {
  readonly id?: bigint;
  readonly voters?: readonly bigint[];
  readonly entryBytes?: number;
  readonly entryMs?: number;
  /** The entries that are applied together. */
  readonly step?: number;
}

/** The indexes at which the rota asks for a cut, in two rounds with the defaults of a member. */
function cutsOf(load: Load): number[] {
  const { id = 20n, voters = [30n, 10n, 20n], entryBytes = 1000, entryMs = 10, step = 1 } = load;
  const rota = new Rota(
    { id: id as MemberId, roundEntries: 10_000, memtableBytes: 32 << 20, pauseMs: 10_000 },
    { index: 0, bytes: 0 },
  );
  const cuts: number[] = [];
  for (let index = step; index <= 20_000; index += step) {
    const uncutBytes = (index - (cuts.at(-1) ?? 0)) * entryBytes;
    const point = { index, bytes: index * entryBytes };
    if (rota.advance(point, voters as MemberId[], uncutBytes, index * entryMs)) cuts.push(index);
  }
  return cuts;
}

test("each voter's slot begins at its rank's share of a round", () => {
  assert.deepEqual(cutsOf({ id: 10n }), [10_000, 20_000]);
  assert.deepEqual(cutsOf({ id: 20n }), [3334, 13_334]);
  assert.deepEqual(cutsOf({ id: 30n }), [6667, 16_667]);
});

test("a slot counts if the member passes its beginning in one step", () => {
  assert.deepEqual(cutsOf({ step: 2500 }), [5000, 15_000]);
});

test("large entries are cut before they fill a memtable", () => {
  assert.deepEqual(cutsOf({ entryBytes: 8000 }), [1112, 4445, 7778, 11_112, 14_445, 17_778]);
});

test("a learner has no slot, and neither has a voter whose quorum needs every disk", () => {
  assert.deepEqual(cutsOf({ id: 25n }), []);
  assert.deepEqual(cutsOf({ voters: [10n, 20n] }), []);
  assert.deepEqual(cutsOf({ voters: [20n] }), []);
});

test("slots that follow each other quickly are left out", () => {
  assert.deepEqual(cutsOf({ entryMs: 0.9 }), [3334]);
});

test("a slot is left out if there is little to flush", () => {
  assert.deepEqual(cutsOf({ entryBytes: 100 }), [13_334]);
});
