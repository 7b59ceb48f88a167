// A sparse index from entry index to position in the WAL.

import type { Index, Term } from "../../core/types.ts";
import type { SegmentName } from "./segments.ts";

/** Where the record of an entry begins, and the checksum of the log before it. */
interface EntryPlace {
  readonly index: number;
  readonly segment: SegmentName;
  readonly offset: number;
  readonly crc: number;
}

/** Consecutive entries in one segment. */
export interface EntryRun {
  readonly from: EntryPlace;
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

/** The distance between places. A reader skips at most this much, plus one entry. */
const stepBytes = 128 * 1024;

/**
 * When a tail is replaced, the first new entry always gets a place, so a reader that follows the
 * places never sees a replaced entry.
 */
export class Places {
  #places: EntryPlace[] = [];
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
    const isKnown = this.#term !== undefined || this.#placeOf(this.#after) >= 0;
    return isKnown ? this.#after : this.#after + 1;
  }

  /** Call before writing an entry's record at this position. */
  note(index: number, segment: SegmentName, offset: number, crc: number): void {
    const last = this.#places[this.#places.length - 1];
    const goesOn = last !== undefined && index === this.#next && segment === last.segment;
    this.#next = index + 1;
    if (goesOn && offset - last.offset < stepBytes) return;
    while (
      this.#places.length > 0 &&
      (this.#places[this.#places.length - 1] as EntryPlace).index >= index
    ) {
      this.#places.pop();
    }
    if (index <= this.#after) this.#beginAt(index - 1, undefined);
    this.#places.push({ index, segment, offset, crc });
  }

  /** Call when a received snapshot replaces the log. */
  restart(after: Index, term: Term): void {
    this.#places = [];
    this.#beginAt(after, term);
  }

  /** Forgets the entries below `index`. */
  release(index: number): void {
    if (index <= this.#after) return;
    this.#beginAt(index, undefined);
    const kept = this.#placeOf(index);
    if (kept > 0) this.#places.splice(0, kept);
  }

  /**
   * Locates the entries in (after, last], or enough of them for `maxBytes`. Undefined if some of
   * them, or the term of `after`, are unavailable.
   */
  route(after: number, last: number, maxBytes: number): ReadRoute | undefined {
    if (after < this.#after) return undefined;
    const term = after === this.#after ? this.#term : undefined;
    const first = this.#placeOf(term === undefined ? after : after + 1);
    if (first < 0) return undefined;
    const end = first + 2 + Math.ceil(maxBytes / stepBytes);
    const runs: EntryRun[] = [];
    for (let i = first; i < end; i++) {
      const from = this.#places[i];
      if (from === undefined || from.index > last) break;
      const next = this.#places[i + 1];
      runs.push({
        from,
        last: Math.min(last, (next?.index ?? Number.POSITIVE_INFINITY) - 1),
        end: next?.segment.seq === from.segment.seq ? next.offset : undefined,
      });
    }
    return { term, runs };
  }

  /** The nearest known place at or before the entry. */
  place(index: number): EntryPlace | undefined {
    return this.#places[this.#placeOf(index)];
  }

  #beginAt(after: number, term: Term | undefined): void {
    this.#after = after;
    this.#term = term;
  }

  /** The last place at or before `index`; -1 when there is none. */
  #placeOf(index: number): number {
    let low = 0;
    let high = this.#places.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.#places[middle] as EntryPlace).index <= index) low = middle + 1;
      else high = middle;
    }
    return low - 1;
  }
}
