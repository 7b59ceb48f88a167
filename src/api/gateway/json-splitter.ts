/** Splits a streamed request body into JSON values. */

import { ClientMemory, type HeldBytes } from "./client-memory.ts";

/** A value exceeds the size limit. */
export class ValueTooLong extends Error {}

const quote = 0x22;
const backslash = 0x5c;
const openers = new Set([0x7b, 0x5b]);
const closers = new Set([0x7d, 0x5d]);
const blanks = new Set([0x20, 0x09, 0x0a, 0x0d]);

/** Finds where consecutive JSON objects end. Whitespace is optional. Does not validate them. */
export class JsonSplitter {
  readonly #bytesMax: number;
  readonly #held: HeldBytes;
  #depth = 0;
  #inText = false;
  #isEscaped = false;

  /** `bytesMax` limits one value. `held` buffers the unfinished value. */
  constructor(
    bytesMax: number,
    held: HeldBytes = new ClientMemory(Number.POSITIVE_INFINITY).open(() => undefined),
  ) {
    this.#bytesMax = bytesMax;
    this.#held = held;
  }

  /** The values that end in this piece. Take them all before the next piece. Throws ValueTooLong. */
  *push(piece: Uint8Array): Generator<string, undefined, void> {
    let from = 0;
    for (let at = 0; at < piece.byteLength; at++) {
      if (!this.#isLast(piece[at] as number)) continue;
      this.#hold(piece.subarray(from, at + 1));
      yield this.#take();
      from = at + 1;
    }
    this.#hold(piece.subarray(from));
  }

  /** Takes the text after the last complete value, trimmed. */
  rest(): string {
    return this.#take().trim();
  }

  #isLast(byte: number): boolean {
    if (this.#inText) {
      if (this.#isEscaped) this.#isEscaped = false;
      else if (byte === backslash) this.#isEscaped = true;
      else if (byte === quote) this.#inText = false;
      return false;
    }
    if (byte === quote) this.#inText = true;
    else if (openers.has(byte)) this.#depth++;
    else if (closers.has(byte)) return --this.#depth <= 0;
    return false;
  }

  #hold(piece: Uint8Array): void {
    if (piece.byteLength === 0) return;
    const held = this.#held;
    if (held.length === 0 && piece.every((byte) => blanks.has(byte))) return;
    if (held.length + piece.byteLength > this.#bytesMax) {
      held.take();
      throw new ValueTooLong();
    }
    held.push(piece);
  }

  #take(): string {
    const text = this.#held.take().toString("utf8");
    this.#depth = 0;
    return text;
  }
}
