// A sparse index from entry index to position in the WAL.

import type { Index, Term } from "../../core/types.ts";
import type { SegmentName } from "./segments.ts";

/** Where the record of an entry begins, and the checksum of the log before it. */
interface EntryPosition {
  readonly index: number;
  readonly segment: SegmentName;
  readonly offset: number;
  readonly crc: number;
}

/** Consecutive entries in one segment. */
export interface EntryRun {
  readonly from: EntryPosition;
  readonly last: number;
  /** Its records end at this offset or earlier. Undefined for the last run of a segment. */
  readonly end: number | undefined;
}

/** Where to read the entries that follow a given entry. */
export interface ReadRoute {
  /** The term of the given entry, if it is known without a read. */
  readonly term: Term | undefined;
  readonly runs: readonly EntryRun[];
}

/** The distance between positions. A reader skips at most this much, plus one entry. */
const stepBytes = 128 * 1024;

/**
 * When a tail is replaced, the first new entry always gets a position, so a reader that follows the
 * positions never sees a replaced entry.
 */
export class EntryPositions {
  #positions: EntryPosition[] = [];
  /** Entries after this index can be read. */
  #after: number;
  /** The term of entry `#after`. Undefined if it must be read from the record. */
  #term: Term | undefined;
  #next = 0;

  constructor(after: Index, term: Term | undefined) {
    this.#after = after;
    this.#term = term;
  }

  /** The lowest `after` for which there is a route. */
  get first(): number {
    const isKnown = this.#term !== undefined || this.#slotOf(this.#after) >= 0;
    return isKnown ? this.#after : this.#after + 1;
  }

  /** Call before writing an entry's record at this position. */
  note(index: number, segment: SegmentName, offset: number, crc: number): void {
    const last = this.#positions[this.#positions.length - 1];
    const goesOn = last !== undefined && index === this.#next && segment === last.segment;
    this.#next = index + 1;
    if (goesOn && offset - last.offset < stepBytes) return;
    while (
      this.#positions.length > 0 &&
      (this.#positions[this.#positions.length - 1] as EntryPosition).index >= index
    ) {
      this.#positions.pop();
    }
    if (index <= this.#after) this.#beginAt(index - 1, undefined);
    this.#positions.push({ index, segment, offset, crc });
  }

  /** Call when a received snapshot replaces the log. */
  restart(after: Index, term: Term): void {
    this.#positions = [];
    this.#beginAt(after, term);
  }

  /** Forgets the entries below `index`. */
  release(index: number): void {
    if (index <= this.#after) return;
    this.#beginAt(index, undefined);
    const kept = this.#slotOf(index);
    if (kept > 0) this.#positions.splice(0, kept);
  }

  /**
   * Locates the entries in (after, last], or enough of them for `maxBytes`. Undefined if some of
   * them, or the term of `after`, are unavailable.
   */
  route(after: number, last: number, maxBytes: number): ReadRoute | undefined {
    if (after < this.#after) return undefined;
    const term = after === this.#after ? this.#term : undefined;
    const first = this.#slotOf(term === undefined ? after : after + 1);
    if (first < 0) return undefined;
    const end = first + 2 + Math.ceil(maxBytes / stepBytes);
    const runs: EntryRun[] = [];
    for (let i = first; i < end; i++) {
      const from = this.#positions[i];
      if (from === undefined || from.index > last) break;
      const next = this.#positions[i + 1];
      runs.push({
        from,
        last: Math.min(last, (next?.index ?? Number.POSITIVE_INFINITY) - 1),
        end: next?.segment.seq === from.segment.seq ? next.offset : undefined,
      });
    }
    return { term, runs };
  }

  /** The nearest known position at or before the entry. */
  position(index: number): EntryPosition | undefined {
    return this.#positions[this.#slotOf(index)];
  }

  /** The lowest index with a position that passes `test`. All higher ones must pass it too. */
  lowest(test: (index: number) => boolean): number | undefined {
    return this.#positions[this.#firstSlot(test)]?.index;
  }

  #beginAt(after: number, term: Term | undefined): void {
    this.#after = after;
    this.#term = term;
  }

  /** The last position at or before `index`; -1 when there is none. */
  #slotOf(index: number): number {
    return this.#firstSlot((other) => other > index) - 1;
  }

  #firstSlot(test: (index: number) => boolean): number {
    let low = 0;
    let high = this.#positions.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (test((this.#positions[middle] as EntryPosition).index)) high = middle;
      else low = middle + 1;
    }
    return low;
  }
}
