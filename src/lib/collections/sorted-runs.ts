/**
 * A stable merge sort that does not block the event loop. Runs are merged as they are added, and
 * the generators yield at regular intervals.
 */

/** How much is merged between two yields. */
interface Pace<T> {
  /** 10,000 moves take about 1 ms. */
  readonly moves: number;
  /** How many moves an element counts for, if comparing it can be costly. Default: 1. */
  readonly movesOf?: (element: T) => number;
}

export class SortedRuns<T> {
  readonly #compare: (a: T, b: T) => number;
  readonly #most: number;
  /** Sorted runs, longest first. */
  readonly #runs: T[][] = [];
  readonly #pace: Pace<T>;
  /** Moves since the last yield. */
  #moves = 0;

  /** Keeps the first `most` elements. */
  constructor(
    compare: (a: T, b: T) => number,
    most = Number.POSITIVE_INFINITY,
    pace: Pace<T> = { moves: 10_000 },
  ) {
    this.#pace = pace;
    this.#compare = compare;
    this.#most = most;
  }

  /** Adds unsorted elements. Keep `run` short, because it is sorted without yielding. */
  *add(run: T[]): Generator<undefined, void, void> {
    run.sort(this.#compare);
    if (run.length > this.#most) run.length = this.#most;
    this.#runs.push(run);
    yield* this.#settle(false);
  }

  /** All elements in order; nothing may be added after this. */
  *end(): Generator<undefined, T[], void> {
    yield* this.#settle(true);
    return this.#runs[0] ?? [];
  }

  *#settle(isEnd: boolean): Generator<undefined, void, void> {
    const runs = this.#runs;
    for (;;) {
      const last = runs.at(-1);
      const before = runs.at(-2);
      if (last === undefined || before === undefined) return;
      if (!isEnd && before.length > 2 * last.length) return;
      runs.length -= 2;
      runs.push(yield* this.#merge(before, last));
    }
  }

  *#merge(a: readonly T[], b: readonly T[]): Generator<undefined, T[], void> {
    const compare = this.#compare;
    const { moves, movesOf } = this.#pace;
    const size = Math.min(a.length + b.length, this.#most);
    const merged: T[] = [];
    let i = 0;
    let j = 0;
    while (merged.length < size) {
      while (merged.length < size && this.#moves < moves) {
        const isLeft = j >= b.length || (i < a.length && compare(a[i] as T, b[j] as T) <= 0);
        const element = (isLeft ? a[i++] : b[j++]) as T;
        merged.push(element);
        this.#moves += movesOf === undefined ? 1 : movesOf(element);
      }
      if (this.#moves < moves) break;
      this.#moves = 0;
      yield;
    }
    return merged;
  }
}
