// Keeps the garbage of RocksDB's reads from piling up.

import { exposeCollector } from "../../io/index.ts";
import { garbageCounter } from "../../lib/garbage-counter.ts";

/** Finalizing this many buffers takes 5 to 10 ms. */
const buffersMax = 8000;

/**
 * RocksDB's binding makes a buffer with a finalizer for every key and value that it reads. Node runs
 * all finalizers of a collection in one turn, and V8's young generation can hold over 100,000 of them.
 * So this collects the young generation early. Freeing each buffer by itself would make scans half again
 * as slow.
 */
export function rowGarbageCounter(): (buffers: number) => void {
  return garbageCounter(buffersMax, () => exposeCollector()({ type: "minor" }));
}
