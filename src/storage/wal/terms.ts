// The term of every entry in the WAL.

import type { Term } from "../../core/types.ts";

/** An entry or a snapshot marker. */
interface Position {
  readonly index: number;
  readonly term: Term;
}

/** Keeps only the first index of each term, so its size is the number of elections in the log. */
export class Terms {
  /** Ascending and never empty. */
  readonly #starts: Position[];
  #lastIndex: number;

  /** The log has `entries` after the marker `base`. */
  constructor(base: Position, entries: readonly Position[] = []) {
    this.#starts = [{ index: base.index, term: base.term }];
    this.#lastIndex = base.index;
    for (const entry of entries) this.note(entry);
  }

  /** Records an entry. It replaces the entries from its index on. */
  note({ index, term }: Position): void {
    const starts = this.#starts;
    while ((starts.at(-1)?.index ?? -1) >= index) starts.pop();
    if (starts.at(-1)?.term !== term) starts.push({ index, term });
    this.#lastIndex = index;
  }

  /** The terms from a marker on, whose own entry may not have been noted. */
  from(marker: Position): Terms {
    const terms = new Terms(
      marker,
      this.#starts.filter((start) => start.index > marker.index),
    );
    terms.#lastIndex = Math.max(marker.index, this.#lastIndex);
    return terms;
  }

  /** Forgets the terms that end below `index`. */
  release(index: number): void {
    const kept = this.#starts.findLastIndex((start) => start.index <= index);
    if (kept > 0) this.#starts.splice(0, kept);
  }

  at(index: number): Term | undefined {
    if (index > this.#lastIndex) return undefined;
    return this.#starts.findLast((start) => start.index <= index)?.term;
  }
}
