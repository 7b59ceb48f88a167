/**
 * A checksum of all keys at one revision, read in pages. It stands in for HashKV where etcd takes part:
 * an etcd member applies no write during that call, which reads its whole file.
 */
import { fromLatin1, toLatin1 } from "./bytes.ts";

interface DigestedKey {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly version: number;
  readonly lease: bigint;
}

/** The keys from here on hold Quoin's v2 tree, which v3 clients cannot read. */
export const firstReservedKey: Uint8Array = new Uint8Array(16).fill(0xff);

const pageBytes = 2 << 20;
/** etcd holds several copies of a page in memory, and the next values may be as large as any. */
const pageKeysMax = 100;

export class KeyDigest {
  readonly #crc32: (bytes: Uint8Array, seed: number) => number;
  #key = fromLatin1("\0");
  #limit = 1;
  /** Does not depend on the sizes of the pages. */
  value = 0;
  isDone = false;

  constructor(crc32: (bytes: Uint8Array, seed: number) => number) {
    this.#crc32 = crc32;
  }

  /** The fields of the next Range request. */
  get next(): { key: Uint8Array; rangeEnd: Uint8Array; limit: number; serializable: true } {
    return { key: this.#key, rangeEnd: firstReservedKey, limit: this.#limit, serializable: true };
  }

  add(kvs: readonly DigestedKey[], more: boolean): void {
    let bytes = 1;
    for (const { key, value, createRevision, modRevision, version, lease } of kvs) {
      const head = [key.length, value.length, createRevision, modRevision, version, lease];
      for (const part of [fromLatin1(`${head};`), key, value]) {
        // zlib restarts its sum if an empty buffer has no address.
        if (part.length > 0) this.value = this.#crc32(part, this.value);
      }
      bytes += key.length + value.length;
    }
    const last = kvs.at(-1);
    this.isDone = !more || last === undefined;
    if (last === undefined) return;
    this.#key = fromLatin1(`${toLatin1(last.key)}\0`);
    const fitting = Math.ceil((kvs.length * pageBytes) / bytes);
    this.#limit = Math.min(fitting, 2 * this.#limit, pageKeysMax);
  }

  /** Continues behind a range that has ended at `key`, if the caller had shortened it. */
  skipTo(key: Uint8Array): void {
    this.#key = key;
    this.isDone = toLatin1(key) >= toLatin1(firstReservedKey);
  }

  /** The last page was too large to receive. False if no page can be smaller. */
  shrink(): boolean {
    const canShrink = this.#limit > 1;
    this.#limit = 1;
    return canShrink;
  }
}
