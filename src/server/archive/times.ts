/** Remembers when entries were committed (src/server/DESIGN.md#times). All times are wall clock. */
import type { quoinpb } from "../../proto/index.ts";

type Mark = quoinpb.Mark;

/** The entries after `index` were committed at `ms` or later. */
interface LowerBound {
  readonly index: number;
  readonly ms: number;
}

/** Entries that are applied within this time share a mark. */
const stepMs = 10;
/** About 1 MiB. A day of steady writes needs about 10,000 marks once they are thinned out. */
const marksMax = 16_384;
/** An old mark may cover this share of its age: 7 s after an hour. */
const spanPerAge = 1 / 500;
/** More bounds than this are dropped, which only widens the ranges. */
const boundsMax = 256;

export class Times {
  /** Ascending by index, and never empty. The first one covers all entries up to its index. */
  #marks: Mark[];
  /** When the first entry of the last mark was applied. */
  #openedMs = Number.NEGATIVE_INFINITY;
  /** No entry that is still to be applied was committed before this time. 0 if it is unknown. */
  #floorMs = 0;
  /** Bounds for entries that are not next yet, ascending by index. */
  readonly #bounds: LowerBound[] = [];

  /** Of the entries up to `index`, it is known only that they were applied before now. */
  constructor(index: number, revision: number, nowMs: number) {
    this.#marks = [{ index, earliestMs: 0, latestMs: nowMs, revision }];
  }

  /** The last entry that has a time. */
  get lastIndex(): number {
    return this.#last.index;
  }

  get size(): number {
    return this.#marks.length;
  }

  get #last(): Mark {
    return this.#marks.at(-1) as Mark;
  }

  /** Records that no entry after `index` was committed before `ms`. */
  notBefore(index: number, ms: number): void {
    if (index <= this.lastIndex) this.#floorMs = ms;
    else if (this.#bounds.length < boundsMax) this.#bounds.push({ index, ms });
  }

  /** Records that the entries up to `index` are applied now. */
  applied(index: number, revision: number, nowMs: number): void {
    const last = this.#last;
    if (index <= last.index) return;
    const sinceMs = nowMs - this.#openedMs;
    if (sinceMs >= 0 && sinceMs < stepMs) {
      const earliestMs = Math.min(last.earliestMs, nowMs);
      this.#marks[this.#marks.length - 1] = { index, earliestMs, latestMs: nowMs, revision };
    } else {
      const earliestMs = Math.min(this.#floorMs, nowMs);
      this.#openedMs = nowMs;
      if (this.#marks.length >= marksMax) this.#thinOut(nowMs);
      this.#marks.push({ index, earliestMs, latestMs: nowMs, revision });
    }
    while ((this.#bounds[0]?.index ?? Number.POSITIVE_INFINITY) <= index) {
      this.#floorMs = (this.#bounds.shift() as LowerBound).ms;
    }
  }

  /**
   * Returns marks for the entries in (after, last]. They end early if a mark ends there, so that the
   * last revision is known.
   */
  between(after: number, last: number): Mark[] {
    const from = this.#firstAbove(after);
    const to = this.#firstAbove(last);
    if (to > from) return this.#marks.slice(from, to);
    return last > after ? [{ ...(this.#marks[from] as Mark), index: last, revision: 0 }] : [];
  }

  #firstAbove(index: number): number {
    let low = 0;
    let high = this.#marks.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.#marks[middle] as Mark).index <= index) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** Frees at least a quarter of the marks. */
  #thinOut(nowMs: number): void {
    for (let share = spanPerAge; this.#marks.length > marksMax * 0.75; share *= 2) {
      this.#marks = merged(this.#marks, (ms) => share * Math.max(stepMs, Math.abs(nowMs - ms)));
    }
  }
}

/** Joins neighbours as long as the joined mark covers no more than `spanMs` allows at its time. */
function merged(marks: readonly Mark[], spanMs: (atMs: number) => number): Mark[] {
  const out: Mark[] = [];
  /** The start of the time that only the last of `out` covers. */
  let beginMs = 0;
  for (const mark of marks) {
    const before = out.at(-1);
    if (before === undefined || Math.abs(mark.latestMs - beginMs) > spanMs(mark.latestMs)) {
      // The first mark has no known start, so nothing joins it.
      beginMs = before ? Math.max(mark.earliestMs, before.latestMs) : Number.NEGATIVE_INFINITY;
      out.push(mark);
      continue;
    }
    out[out.length - 1] = {
      ...mark,
      earliestMs: Math.min(before.earliestMs, mark.earliestMs),
      latestMs: Math.max(before.latestMs, mark.latestMs),
    };
  }
  return out;
}
