/**
 * Finds the entry that a time stands for. Does no I/O.
 * Terms: src/backup/archive/DESIGN.md#terms
 */

import type { quoinpb } from "../../proto/index.ts";

export interface TimeCut {
  /** The last entry that was surely applied by then. `firstIndex - 1` if the batch has none. */
  readonly index: number;
  /** Set if the entries after `index` were applied within this range, which holds the time. */
  readonly uncertain?: { readonly fromMs: number; readonly toMs: number };
}

/** Members take one mark for entries that they apply within about 10 ms. A mark up to this long counts as exact. */
const exactMs = 50;

/**
 * Where a replay to `timeMs` ends within a batch. Undefined if all of the batch was applied by then.
 * `sinceMs` is the time of the state before the batch. If the cut is uncertain, a later batch may settle it.
 */
export function cutAtTime(
  { firstIndex, marks }: Pick<quoinpb.LogBatch, "firstIndex" | "marks">,
  timeMs: number,
  sinceMs: number,
): TimeCut | undefined {
  const at = marks.findLastIndex(({ latestMs }) => latestMs <= timeMs);
  const before = marks[at];
  const later = marks[at + 1];
  if (later === undefined) return undefined;
  const index = before?.index ?? firstIndex - 1;
  const fromMs = later.earliestMs || (before?.latestMs ?? sinceMs);
  const toMs = later.latestMs;
  return fromMs <= timeMs && toMs - fromMs > exactMs
    ? { index, uncertain: { fromMs, toMs } }
    : { index };
}

/** A time at which the entries of the mark had happened, and no later ones. If it is not exact, an earlier one. */
export const timeOfMark = ({ earliestMs, latestMs }: quoinpb.Mark): number =>
  latestMs - earliestMs <= exactMs ? latestMs : earliestMs;
