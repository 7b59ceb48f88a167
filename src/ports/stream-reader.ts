/** Reads a stream of chunks in parts of known lengths. Copies only to join chunks. */

import { asBuffer, emptyBytes } from "../lib/bytes/bytes.ts";

export class StreamReader {
  readonly #chunks: AsyncIterator<Uint8Array>;
  readonly #earlyEndText: string | undefined;
  /** Bytes that have arrived and are not read yet. */
  #ahead: Buffer = asBuffer(emptyBytes);

  /** The chunks must stay valid. The caller must close `chunks` if it does not read them to the end. */
  constructor(chunks: AsyncIterator<Uint8Array>, earlyEndText?: string) {
    this.#chunks = chunks;
    this.#earlyEndText = earlyEndText;
  }

  /** The next `length` bytes, as they have arrived. Rejects if the stream ends before. */
  async parts(length: number): Promise<Buffer[]> {
    const parts: Buffer[] = [];
    for (let left = length; left > 0;) {
      if (await this.isAtEnd())
        throw new Error(this.#earlyEndText ?? `the stream ends ${left} bytes early`);
      const part = this.takeArrived(left);
      parts.push(part);
      left -= part.length;
    }
    return parts;
  }

  /** Like `parts`, in one buffer. */
  async take(length: number): Promise<Buffer> {
    return joined(await this.parts(length));
  }

  /** Takes the bytes that `peek` or `isAtEnd` has waited for, and any that came with them. */
  takeArrived(lengthMax?: number): Buffer {
    const part = this.#ahead.subarray(0, lengthMax);
    this.#ahead = this.#ahead.subarray(part.length);
    return part;
  }

  /** The next `length` bytes, or fewer at the end of the stream. They stay unread. */
  async peek(length: number): Promise<Buffer> {
    const parts = this.#ahead.length > 0 ? [this.#ahead] : [];
    for (let have = this.#ahead.length; have < length;) {
      const next = await this.#chunks.next();
      if (next.done === true) break;
      parts.push(asBuffer(next.value));
      have += next.value.length;
    }
    this.#ahead = joined(parts);
    return this.#ahead.subarray(0, length);
  }

  async isAtEnd(): Promise<boolean> {
    while (this.#ahead.length === 0) {
      const next = await this.#chunks.next();
      if (next.done === true) return true;
      this.#ahead = asBuffer(next.value);
    }
    return false;
  }
}

const joined = (parts: readonly Buffer[]): Buffer =>
  parts.length === 1 ? (parts[0] as Buffer) : Buffer.concat(parts);
