// Lets V8's young generation grow only while its collections cost time.
//
// V8 doubles it whenever the survivors since the last doubling add up to its size. So any steady load
// ends at the largest size, although little survives each collection. V8 shrinks it only at rest.

import { constants, type PerformanceEntry, PerformanceObserver } from "node:perf_hooks";
import { getHeapSpaceStatistics, setFlagsFromString } from "node:v8";

/** The young generation is two semi-spaces. Up to this size of each, it grows as V8 likes. */
const usualMiB = 4;
/** Young collections may take this share of the time. What they take beyond it is the excess. */
const allowedShare = 0.03;
/** A burst with less excess causes no growth, because the memory would stay in use after it. */
const toleratedMs = 50;

/** Decides whether the young generation may grow beyond its usual size. */
export class CollectionCost {
  #excessMs = 0;
  #lastEndMs = 0;

  add(startMs: number, tookMs: number): void {
    const endMs = startMs + tookMs;
    const leftMs = Math.max(0, this.#excessMs - (endMs - this.#lastEndMs) * allowedShare);
    // With this bound, a long load is forgotten within seconds.
    this.#excessMs = Math.min(2 * toleratedMs, leftMs + tookMs);
    this.#lastEndMs = endMs;
  }

  get isHigh(): boolean {
    return this.#excessMs > toleratedMs;
  }
}

/** Runs until the process ends, and does not keep it alive. Call it before any thread starts. */
export function limitYoungGeneration(): void {
  // The growth factor holds for all threads. So later threads start with the usual size.
  setFlagsFromString(`--min-semi-space-size=${usualMiB}`);
  const cost = new CollectionCost();
  let factor = 2;
  new PerformanceObserver((list) => {
    for (const it of list.getEntries()) if (isYoung(it)) cost.add(it.startTime, it.duration);
    const wanted = cost.isHigh || semiSpaceMiB() < usualMiB ? 2 : 1;
    if (wanted !== factor) setFlagsFromString(`--semi-space-growth-factor=${wanted}`);
    factor = wanted;
  }).observe({ type: "gc" });
}

function isYoung(entry: PerformanceEntry): boolean {
  const { detail } = entry as PerformanceEntry & { detail: { kind: number } };
  return detail.kind === constants.NODE_PERFORMANCE_GC_MINOR;
}

/** Rounded, because V8 leaves out the headers of its pages. */
export function semiSpaceMiB(): number {
  const space = getHeapSpaceStatistics().find(({ space_name }) => space_name === "new_space")!;
  return Math.round((space.space_used_size + space.space_available_size) / 2 ** 20);
}
