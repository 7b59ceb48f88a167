/**
 * Finds out whether a history still grows. It compares no two clocks, so none has to be right.
 * Terms: src/backup/archive/DESIGN.md#terms
 */

import type { ArchivedHistory } from "./contents.ts";
import { deadlineMarginMs, idlePauseMsMax } from "./names.ts";

interface SeenDeadline {
  /** Identifies the segment that has set the deadline. */
  readonly end: string;
  /** When the deadline passes, by performance.now(). */
  readonly untilAt: number;
  /** Whether the history was seen before with another end. Otherwise this segment may be of any age. */
  readonly hasGrown: boolean;
}

/**
 * Each segment's name has its end time and the deadline of the next segment, both by the archiver's
 * clocks. Only their difference is used. It is counted on this process's monotonic clock, from the
 * moment when the segment was first seen.
 * For example, a segment ends at 10:00:00 and has the deadline 10:00:12. Its history is overdue 12
 * s after this process has first listed it, whatever time its own clock shows.
 */
export class SegmentDeadlines {
  readonly #seen = new Map<string, SeenDeadline>();

  /** `segments` may be only the last ones. */
  note({ id, segments, record }: Pick<ArchivedHistory, "id" | "segments" | "record">): void {
    const last = segments.at(-1);
    const known = this.#seen.get(id);
    const end = last === undefined ? "" : `${last.last} ${last.endMs} ${last.dueMs}`;
    if (known !== undefined && (last === undefined || known.end === end)) return;
    const intervalMs = record?.intervalMs ?? 0;
    // While the archiver catches up, a segment ends long before it is stored. The difference is
    // then too large.
    const longestMs = Math.max(idlePauseMsMax, intervalMs) + 2 * deadlineMarginMs;
    const lengthMs = last ? Math.min(last.dueMs - last.endMs, longestMs) : 2 * intervalMs;
    const untilAt = performance.now() + Math.max(lengthMs, intervalMs + deadlineMarginMs);
    this.#seen.set(id, { end, untilAt, hasGrown: known !== undefined });
  }

  /** When the last of these histories' deadlines passes, by performance.now(). */
  untilAt(histories: readonly { readonly id: string }[]): number {
    const times = histories.map(
      ({ id }) => this.#seen.get(id)?.untilAt ?? Number.NEGATIVE_INFINITY,
    );
    return Math.max(Number.NEGATIVE_INFINITY, ...times);
  }

  hasSeenGrow({ id }: { readonly id: string }): boolean {
    return this.#seen.get(id)?.hasGrown === true;
  }

  /** Forgets the histories that have expired. */
  keepOnly(histories: readonly { readonly id: string }[]): void {
    for (const id of this.#seen.keys())
      if (!histories.some((it) => it.id === id)) this.#seen.delete(id);
  }
}
