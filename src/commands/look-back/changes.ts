// Compares two states in one pass.

import { compareBytes, equalBytes } from "../../lib/bytes/bytes.ts";
import type { KeyVersion, Pages } from "./past/types.ts";

/** A key that differs. At least one side is set. */
export interface KeyDifference {
  readonly key: Uint8Array;
  readonly from: KeyVersion | undefined;
  readonly to: KeyVersion | undefined;
}

export const kindOfChange = ({ from, to }: KeyDifference): "added" | "changed" | "deleted" =>
  from === undefined ? "added" : to === undefined ? "deleted" : "changed";

/** Revisions do not count, so a key that was put back is the same again. */
export const isSameContent = (a: KeyVersion, b: KeyVersion): boolean =>
  a.lease === b.lease && equalBytes(a.value, b.value);

class Side implements AsyncDisposable {
  readonly #pages: AsyncIterator<readonly KeyVersion[]>;
  #page: readonly KeyVersion[] = [];
  #at = 0;
  #hasEnded = false;
  taken = 0;

  constructor(pages: Pages) {
    this.#pages = pages[Symbol.asyncIterator]();
  }

  /** Undefined at the end, and while it needs `fill`. */
  get next(): KeyVersion | undefined {
    return this.#page[this.#at];
  }

  get isDry(): boolean {
    return !this.#hasEnded && this.next === undefined;
  }

  take(): KeyVersion | undefined {
    this.taken++;
    return this.#page[this.#at++];
  }

  async fill(): Promise<void> {
    while (this.isDry) {
      const { done = false, value } = await this.#pages.next();
      [this.#page, this.#at, this.#hasEnded] = [done ? [] : value, 0, done];
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#pages.return?.();
  }
}

/** Yields the changes in key order. It holds one page of each side. `onRead` gets the keys read of each. */
export async function* changesBetween(
  from: Pages,
  to: Pages,
  onRead: (from: number, to: number) => void,
  isSame = isSameContent,
): AsyncGenerator<KeyDifference[]> {
  await using a = new Side(from);
  await using b = new Side(to);
  for (;;) {
    await a.fill();
    await b.fill();
    if (a.next === undefined && b.next === undefined) return;
    const changes: KeyDifference[] = [];
    while (!a.isDry && !b.isDry) {
      const order = a.next && b.next ? compareBytes(a.next.key, b.next.key) : a.next ? -1 : 1;
      const from = order <= 0 ? a.take() : undefined;
      const to = order >= 0 ? b.take() : undefined;
      if (from && to && isSame(from, to)) continue;
      const { key } = (from ?? to) as KeyVersion;
      changes.push({ key, from, to });
    }
    onRead(a.taken, b.taken);
    if (changes.length > 0) yield changes;
  }
}
