import assert from "node:assert/strict";
import { test } from "node:test";
import { baseReason } from "../../src/backup/archiver/base.ts";
import { StreamTimes } from "../../src/backup/archiver/times.ts";
import { quoinpb } from "../../src/client/archive/index.ts";

const hourMs = 3_600_000;
const nowMs = Date.parse("2026-12-26T14:00:00Z");

const batchAt = (ms: number): quoinpb.LogBatch =>
  quoinpb.newLogBatch({
    marks: [{ index: 1, earliestMs: ms - 5, latestMs: ms, revision: 2 }],
    completeMs: ms + 10,
  });

test("a member's times are kept while they are possible", () => {
  const times = new StreamTimes(nowMs - hourMs, nowMs);
  assert.deepEqual(times.checked(batchAt(nowMs - 60_000), nowMs), batchAt(nowMs - 60_000));
});

for (const skewMs of [-hourMs, 9000 * hourMs]) {
  test(`a clock that is ${skewMs / hourMs} h off gives uncertain times, which still advance`, () => {
    const times = new StreamTimes(nowMs - 1000, nowMs);
    const first = times.checked(batchAt(nowMs + skewMs), nowMs + 20);
    assert.deepEqual(first.marks, [
      { index: 1, earliestMs: nowMs - 1000, latestMs: nowMs + 20, revision: 2 },
    ]);
    // This one has waited in a buffer, so its arrival says nothing about what is complete.
    const second = times.checked(batchAt(nowMs + skewMs + 500), nowMs + 30_000);
    assert.deepEqual([first.completeMs, second.completeMs], [nowMs, nowMs + 500]);
  });
}

test("a base is due without one, after a quarter of the window, and when replay is the slower way", () => {
  const since = { ageMs: hourMs, snapshotBytes: 1e6, entries: 0, logBytes: 0 };
  const reason = (change: Partial<typeof since>): string =>
    baseReason({ ...since, ...change }, 168 * hourMs) ?? "no";
  assert.match(baseReason(undefined, hourMs) ?? "", /none/);
  assert.match(reason({ ageMs: 42 * hourMs }), /window/);
  assert.match(reason({ entries: 4e6 }), /replay/);
  assert.equal(reason({ entries: 2e6 }), "no");
  assert.equal(reason({ entries: 4e6, ageMs: 60_000 }), "no");
  assert.equal(reason({ entries: 4e6, snapshotBytes: 8e9 }), "no");
});
