/** Reads a stream of chunks in parts of known lengths. */

export class StreamReader {
  readonly #chunks: AsyncIterator<Uint8Array>;
  /** Bytes that have arrived and are not read yet. */
  #ahead: Uint8Array = new Uint8Array(0);

  /** The chunks must stay valid. The caller must close `chunks` if it does not read them to the end. */
  constructor(chunks: AsyncIterator<Uint8Array>) {
    this.#chunks = chunks;
  }

  /** The next `length` bytes, as they have arrived. Rejects if the stream ends before. */
  async parts(length: number): Promise<Uint8Array[]> {
    const parts: Uint8Array[] = [];
    for (let left = length; left > 0; ) {
      if (await this.isAtEnd()) throw new Error(`the stream ends ${left} bytes early`);
      const part = this.#ahead.subarray(0, left);
      this.#ahead = this.#ahead.subarray(part.length);
      parts.push(part);
      left -= part.length;
    }
    return parts;
  }

  /** Like `parts`, in one buffer. */
  async take(length: number): Promise<Buffer> {
    return Buffer.concat(await this.parts(length));
  }

  async isAtEnd(): Promise<boolean> {
    while (this.#ahead.length === 0) {
      const next = await this.#chunks.next();
      if (next.done === true) return true;
      this.#ahead = next.value;
    }
    return false;
  }
}
