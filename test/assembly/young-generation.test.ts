import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { test } from "node:test";
import { CollectionCost } from "../../src/assembly/memory/young-generation.ts";

const url = new URL("../../src/assembly/memory/young-generation.ts", import.meta.url).href;

test("collections cost much only while they take more than their share for a while", () => {
  const cost = new CollectionCost();
  let nowMs = 0;
  const isHighAfter = (count: number, everyMs: number, tookMs: number): boolean => {
    for (let i = 0; i < count; i++) {
      nowMs += everyMs;
      cost.add(nowMs - tookMs, tookMs);
    }
    return cost.isHigh;
  };
  assert.equal(isHighAfter(100_000, 100, 2), false, "a steady load");
  assert.equal(isHighAfter(20, 10, 2), false, "a short burst");
  assert.equal(isHighAfter(20, 10, 2), true, "a longer burst");
  assert.equal(isHighAfter(1_000_000, 10, 2), true, "hours of saturation");
  assert.equal(isHighAfter(30, 100, 1), false, "3 s later");
});

/**
 * The size of a semi-space after a load of which a little survives each collection. The observer is told
 * that each collection has taken `tookMs` of a second, so the machine's speed decides nothing.
 */
function sizeAfterLoad(tookMs: number | undefined): number {
  const program = `
    import { PerformanceEntry } from "node:perf_hooks";
    import { setImmediate } from "node:timers/promises";
    const { limitYoungGeneration, semiSpaceMiB } = await import(${JSON.stringify(url)});
    let nowMs = 0;
    Object.defineProperty(PerformanceEntry.prototype, "startTime", { get: () => (nowMs += 1000) });
    Object.defineProperty(PerformanceEntry.prototype, "duration", { get: () => ${tookMs} });
    if (${tookMs !== undefined}) limitYoungGeneration();
    const inFlight = [];
    for (let turn = 0; turn < 4000; turn++) {
      inFlight[turn % 10] = Array.from({ length: 2000 }, (_, i) => ({ i, turn }));
      await setImmediate();
    }
    console.log(semiSpaceMiB());`;
  const flags = ["--max-semi-space-size=16", "--input-type=module", "--eval"];
  return Number(execFileSync(process.execPath, [...flags, program], { encoding: "utf8" }));
}

test("the young generation grows beyond its usual size only while its collections cost much", () => {
  assert.equal(sizeAfterLoad(undefined), 16);
  assert.equal(sizeAfterLoad(1), 4);
  assert.equal(sizeAfterLoad(200), 16);
});
