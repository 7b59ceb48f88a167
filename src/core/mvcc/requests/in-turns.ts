/**
 * Helpers for operations that span several event-loop turns. See
 * src/core/mvcc/DESIGN.md#long-operations.
 */

import type { Gatherer, InTurns } from "../types.ts";
import type { Session } from "./session.ts";

/**
 * How many keys and bytes one turn may visit, over all parts of an operation. The session counts
 * the bytes. A row's size is known only once it is read, so the last row may exceed the limit.
 */
export class TurnBudget {
  readonly keys: number;
  readonly bytes: number;
  readonly #session: Session;
  readonly #gatherer: Gatherer | undefined;
  #left: number;

  constructor(session: Session, keys: number, bytes: number, gatherer?: Gatherer) {
    this.#session = session;
    this.#gatherer = gatherer;
    this.keys = keys;
    this.bytes = bytes;
    this.#left = keys;
  }

  /** Whether a slice must end after `keys` keys. Never true before its first key. */
  ends(keys: number): boolean {
    return keys >= this.#left || this.#session.bytes >= this.bytes;
  }

  /** The keys left in this turn, at least one. */
  get left(): number {
    return this.#left;
  }

  /** Counts visited keys. Returns true if the turn's keys or bytes are used up: the caller must yield. */
  take(keys: number): boolean {
    const isUsedUp = this.ends(keys);
    this.#left -= keys;
    if (!isUsedUp) return false;
    this.#left = this.keys;
    this.#session.bytes = 0;
    return true;
  }

  /** Counts a row that the operation keeps until its end. */
  keep(row: Uint8Array): void {
    if (this.#gatherer !== undefined) this.#gatherer.gatheredBytes += row.length;
  }

  /** Like `take`, but yields itself. */
  *spend(keys: number): InTurns<void> {
    if (this.take(keys)) yield;
  }
}

/** Repeats `read`, which must not write, until no row is missing. Does not yield after that. */
export function* settled<T>(session: Session, read: () => T): InTurns<T> {
  const { bytes } = session;
  for (;;) {
    session.missing.clear();
    const result = read();
    if (session.missing.none) return result;
    session.bytes = bytes;
    yield session.missing.answer();
  }
}
