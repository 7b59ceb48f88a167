import assert from "node:assert/strict";
import { test } from "node:test";
import { levelsOf } from "../../rigs/levels.ts";

test("the long run tells a leak from a cache that fills and from a sawtooth", () => {
  const samples = Array.from({ length: 100 }, (_, minute) => ({
    "cache: MiB": 100 + 5 * Math.min(minute, 30),
    "sawtooth: MiB": 100 + 10 * (minute % 20),
    "leak below a sawtooth: MiB": 100 + 10 * (minute % 20) + 1.2 * minute,
    "one for each renewal: descriptors": 70 + Math.floor(minute / 5),
    "not measured: threads": Number.NaN,
    "one for each backup: series": 200 + minute,
    ...(minute > 50 && { "late: objects": minute - 50 }),
  }));
  assert.deepEqual(
    levelsOf(samples).flatMap((it) => (it.grows ? [] : [it.name])),
    ["cache: MiB", "sawtooth: MiB"],
  );
});
