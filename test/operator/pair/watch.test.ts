// Tests what an archiver reports while it cannot read all that a pair has stored.

import assert from "node:assert/strict";
import { test } from "node:test";
import { logPrefix } from "../../../src/backup/archive/names.ts";
import { EpochWatch } from "../../../src/backup/epochs/watch.ts";
import { consentFor } from "../../../src/operator/types/index.ts";
import { otherThan, type Side, sides } from "./bucket.ts";
import { promote, started } from "./steps.ts";

const [a, b] = sides;

/** Both sides take writes, and `b` has epoch 2. The watch of `side` has seen that. */
async function splitBrain(side: Side, polls = 8) {
  const pair = await started();
  await promote(pair);
  const { bucket } = pair;
  const other = otherThan(side);
  const otherLog = logPrefix(`${other}/`, pair.site(other).present.clusterId);
  let nowMs = 0;
  const watch = new EpochWatch(bucket.pairOf(side), undefined, () => nowMs);
  const poll = async (times: number, unlistable?: string): Promise<void> => {
    for (let left = times; left > 0; left--) {
      bucket.unlistable = undefined;
      await pair.round();
      bucket.unlistable = unlistable;
      nowMs += 15_000;
      await watch.poll();
    }
  };
  await poll(polls);
  if (polls === 8) assert.deepEqual([watch.newest?.storing, watch.problem], [true, undefined]);
  return { pair, watch, poll, otherLog };
}

for (const side of [a, b]) {
  test(`${side} reports the newest epoch, and that it cannot read the other side's log`, async () => {
    const { watch, poll, otherLog } = await splitBrain(side);
    await poll(9, otherLog);
    assert.deepEqual([watch.newest?.number, watch.newest?.storing], [2, undefined]);
    assert.match(watch.problem ?? "", new RegExp(`log of ${otherThan(side)}.*AccessDenied`));
    await poll(5);
    assert.deepEqual([watch.newest?.storing, watch.problem], [true, undefined]);
  });
}

test("one failed read does not end the report that both sides serve", async () => {
  const { watch, poll, otherLog } = await splitBrain(b);
  for (const unlistable of [otherLog, undefined, undefined, undefined, undefined]) {
    await poll(1, unlistable);
    assert.equal(watch.newest?.storing, true);
  }
});

test("45 s after the old source has closed, it is not reported as serving, whenever it closed", async () => {
  for (let polls = 1; polls <= 9; polls++) {
    const { pair, watch, poll } = await splitBrain(b, polls);
    pair.sync(b, { consent: consentFor("follow", pair.site(a).cluster) });
    await pair.until(() => !pair.site(a).serves);
    await poll(3);
    for (let left = 8; left > 0; left--) {
      await poll(1);
      assert.equal(watch.newest?.storing, undefined, `closed after ${polls} polls`);
    }
  }
});

test("a side that takes one write a minute is reported without a break", async () => {
  const { pair, watch, poll } = await splitBrain(b);
  for (let at = 1; at <= 24; at++) {
    pair.isWriting = at % 4 === 0;
    await poll(1);
    if (at > 5) assert.equal(watch.newest?.storing, true, `poll ${at}`);
  }
});

test("a side reports that it cannot read the epochs", async () => {
  const { watch, poll } = await splitBrain(a);
  await assert.rejects(poll(1, "_pairs/"), { code: "DestinationFailed" });
  assert.match(watch.problem ?? "", /epochs cannot be read.*AccessDenied/);
  await poll(1);
  assert.equal(watch.problem, undefined);
});
