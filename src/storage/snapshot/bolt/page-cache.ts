// Reads a file's pages through a small cache of blocks.

import { asBuffer } from "../../../lib/bytes.ts";
import { awaitedLater, type File } from "../../../ports/index.ts";

const blockBytes = 256 * 1024;
const blocksKept = 16;

/** Its buffers are never reused. */
export class PageCache {
  readonly #file: File;
  readonly #blocks = new Map<number, Promise<Buffer>>();

  constructor(file: File) {
    this.#file = file;
  }

  /** Reads larger than a block bypass the cache. */
  async read(at: number, length: number): Promise<Buffer> {
    if (length > blockBytes) return asBuffer(await this.#file.read(at, length));
    const block = Math.floor(at / blockBytes);
    const from = at - block * blockBytes;
    const reading = this.#block(block);
    // The pages follow each other here, so the next block is read while this one is decoded.
    if (this.#blocks.has(block - 1)) void this.#block(block + 1);
    const bytes = await reading;
    const beyond = from + length - blockBytes;
    if (beyond <= 0) return bytes.subarray(from, from + length);
    const next = await this.#block(block + 1);
    return Buffer.concat([bytes.subarray(from), next.subarray(0, beyond)]);
  }

  /** Resolves when no read is running, so that the file can be closed. */
  async idle(): Promise<void> {
    await Promise.allSettled(this.#blocks.values());
  }

  #block(block: number): Promise<Buffer> {
    let bytes = this.#blocks.get(block);
    if (bytes === undefined) {
      bytes = awaitedLater(this.#file.read(block * blockBytes, blockBytes).then(asBuffer));
      if (this.#blocks.size >= blocksKept) {
        this.#blocks.delete(this.#blocks.keys().next().value as number);
      }
      this.#blocks.set(block, bytes);
    }
    return bytes;
  }
}
