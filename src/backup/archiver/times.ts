/** Replaces the times of a member whose clock is wrong. The store then keeps all times in order. */

import type { quoinpb } from "../../client/archive/index.ts";

/** Clocks that differ by less than this are both believed. */
const toleranceMs = 2000;

/** The times of one Follow stream. */
export class StreamTimes {
  readonly #openedMs: number;
  /** The history has all entries that were applied before this time. */
  #sinceMs: number;
  #firstCompleteMs = 0;

  /** `openedMs` is the archiver's time before it sent the request. */
  constructor(sinceMs: number, openedMs: number) {
    this.#sinceMs = sinceMs;
    this.#openedMs = openedMs;
  }

  /**
   * An entry was applied after the history's end and before it arrived. A mark outside those bounds
   * gets the bounds. Otherwise one clock that is a year ahead would spoil all later times.
   */
  checked(batch: quoinpb.LogBatch, arrivedMs: number): quoinpb.LogBatch {
    const sinceMs = this.#sinceMs;
    const isPossible = (ms: number): boolean =>
      ms >= sinceMs - toleranceMs && ms <= arrivedMs + toleranceMs;
    const marks = batch.marks.map((mark) =>
      isPossible(mark.latestMs)
        ? mark
        : { ...mark, earliestMs: Math.min(sinceMs, arrivedMs), latestMs: arrivedMs },
    );
    let { completeMs } = batch;
    this.#firstCompleteMs ||= completeMs;
    if (completeMs > 0 && !isPossible(completeMs)) {
      // A wrong clock still measures how much time has passed since the stream began.
      completeMs = Math.min(this.#openedMs + completeMs - this.#firstCompleteMs, arrivedMs);
      completeMs = Math.max(completeMs, 0);
    }
    this.#sinceMs = Math.max(sinceMs, completeMs);
    return { ...batch, marks, completeMs };
  }
}
