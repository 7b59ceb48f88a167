// Keeps the garbage of RocksDB's reads from piling up.

import { type Collect, exposeCollector } from "../io/index.ts";

/** Finalizing this many buffers takes 5 to 10 ms. */
const buffersMax = 8000;

/**
 * RocksDB's binding makes a buffer with a finalizer for every key and value that it reads. Node runs
 * all finalizers of a collection in one turn, and V8's young generation can hold over 100,000 of them.
 * So this collects the young generation early. Freeing each buffer by itself would make scans half again
 * as slow.
 */
export class RowGarbage {
  #buffers = 0;
  #collect: Collect | undefined;

  /** Counts buffers that the binding has made. */
  add(buffers: number): void {
    this.#buffers += buffers;
    if (this.#buffers < buffersMax) return;
    this.#buffers = 0;
    this.#collect ??= exposeCollector();
    this.#collect({ type: "minor" });
  }
}
