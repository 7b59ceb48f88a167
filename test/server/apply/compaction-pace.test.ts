import assert from "node:assert/strict";
import { test } from "node:test";
import { memberOptions } from "../../../src/assembly/member-options.ts";
import { CompactionPace } from "../../../src/server/apply/compaction-pace.ts";
import { parseServerConfig } from "../../../src/server/config/index.ts";

function paceWith(...flags: string[]): CompactionPace {
  const parsed = parseServerConfig(flags, {});
  assert.ok(parsed.kind === "config");
  return new CompactionPace(memberOptions(parsed.config).compaction!);
}

const restsAfter = (pace: CompactionPace, ...worksMs: number[]): number[] =>
  worksMs.map((workMs) => pace.restAfter(100, workMs, 0));

test("a compaction rests for half of its work, in whole milliseconds and at most ten", () => {
  assert.deepEqual(restsAfter(paceWith(), 0.5, 1, 1, 1.5, 6, 500, 0), [0, 0, 1, 1, 3, 10, 0]);
});

test("a slice is small, unless it has waited for long", () => {
  const pace = paceWith();
  assert.equal(pace.keys(1000, 5000), 250);
  pace.restAfter(100, 1, 5000);
  assert.deepEqual(
    [5001, 5005, 5010, 6000].map((nowMs) => pace.keys(1000, nowMs)),
    [250, 500, 1000, 1000],
  );
  pace.idle();
  assert.equal(pace.keys(1000, 6000), 250);
});

test("--compaction-batch-limit fixes the size, and leaves the rests to the work", () => {
  const pace = paceWith("--compaction-batch-limit=7");
  assert.deepEqual([...restsAfter(pace, 4), pace.keys(1000, 50)], [2, 7]);
});

test("--compaction-sleep-interval fixes the pause after removed rows, for etcd's batch", () => {
  const pace = paceWith("--compaction-sleep-interval=30ms");
  assert.deepEqual([...restsAfter(pace, 0, 500), pace.restAfter(0, 5, 0)], [30, 30, 0]);
  assert.equal(pace.keys(1000, 0), 1000);
});
