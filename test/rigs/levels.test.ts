import assert from "node:assert/strict";
import { test } from "node:test";
import { levelsOf, type Sample } from "../../rigs/levels.ts";

/** The quantities that grow in a run of 100 minutes. */
function growing(sampleAt: (minute: number) => Sample): string[] {
  const samples = Array.from({ length: 200 }, (_, i) => sampleAt(i / 2));
  return levelsOf(samples).flatMap((it) => (it.grows ? [it.name] : []));
}

test("the long run accepts a cache that fills, a sawtooth, and a single step at any time", () => {
  for (let stepMinute = 0; stepMinute < 100; stepMinute++) {
    const found = growing((minute) => ({
      "cache: memory with RocksDB, MiB": 100 + (32 * Math.min(minute, 60)) / 60,
      "sawtooth: memory, MiB": 100 + 10 * (minute % 20),
      "young generation: memory, MiB": minute < stepMinute ? 100 : 164,
    }));
    assert.deepEqual(found, []);
  }
});

test("the long run accepts a WAL that is freed by whole segments, in every phase", () => {
  const mibPerMinute = 4;
  const segmentMib = 61;
  const minutesBetweenCuts = 12.5;
  const keptMinutes = 6;
  for (let ageMinutes = 20; ageMinutes < 200; ageMinutes++) {
    const found = growing((minute) => {
      const now = ageMinutes + minute;
      const keptFromMib = (now - (now % minutesBetweenCuts) - keptMinutes) * mibPerMinute;
      const freedMib = keptFromMib - (keptFromMib % segmentMib);
      return { "member: WAL, MiB": now * mibPerMinute - freedMib };
    });
    assert.deepEqual(found, []);
  }
});

test("the long run finds each leak that its margins name", () => {
  const leaks = (minute: number): Sample => ({
    "below a sawtooth: memory, MiB": 100 + 10 * (minute % 20) + 0.5 * minute,
    "a quarter of the values: memory with RocksDB, MiB": 100 + minute,
    "never freed: WAL, MiB": 4 * minute,
    "never expired: age of the oldest segment, minutes": minute,
    "one for each backup: objects in the bucket": 30 + Math.floor(minute),
    "one for each change of leader: metric series": 900 + Math.floor(minute / 3),
    "one for each renewal: descriptors": 70 + Math.floor(minute / 5),
    "one for each backup by hand: objects": Math.floor(minute / 10),
    "not measured: threads": Number.NaN,
    ...(minute > 50 && { "late: objects": minute - 50 }),
  });
  assert.deepEqual(growing(leaks), Object.keys(leaks(99)).sort());
});
