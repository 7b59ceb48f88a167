// Joins small pieces into large writes, and fills one buffer while the other is written.

import { awaitedLater } from "../ports/index.ts";

const bufferBytes = 1 << 20;

export class GatheringWriter {
  readonly #write: (bytes: Uint8Array) => Promise<void>;
  #filling = Buffer.allocUnsafeSlow(bufferBytes);
  #other = Buffer.allocUnsafeSlow(bufferBytes);
  #used = 0;
  #writing: Promise<void> = Promise.resolve();

  constructor(write: (bytes: Uint8Array) => Promise<void>) {
    this.#write = write;
  }

  /** Copies `bytes`. Rejects if an earlier write has failed. */
  async add(bytes: Uint8Array): Promise<void> {
    for (let at = 0; at < bytes.length;) {
      const some = bytes.subarray(at, at + bufferBytes - this.#used);
      this.#filling.set(some, this.#used);
      this.#used += some.length;
      at += some.length;
      if (this.#used === bufferBytes) await this.#send();
    }
  }

  async end(): Promise<void> {
    await this.#send();
    await this.#writing;
  }

  /** Resolves when no write is running. Never rejects. */
  idle(): Promise<void> {
    return this.#writing.catch(() => undefined);
  }

  async #send(): Promise<void> {
    await this.#writing;
    this.#writing = awaitedLater(this.#write(this.#filling.subarray(0, this.#used)));
    [this.#filling, this.#other, this.#used] = [this.#other, this.#filling, 0];
  }
}
