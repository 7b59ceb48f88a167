/**
 * A checksum of all keys at one revision, read in pages. It stands in for HashKV where etcd takes part:
 * an etcd member applies no write during that call, which reads its whole file.
 */
import { afterPrefix, fromLatin1, toLatin1 } from "../bytes/bytes.ts";
import { isV2Key, v2Prefix } from "./reserved-keys.ts";

interface DigestedKey {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly version: number;
  readonly lease: bigint;
}

/** The fields of a Range response. */
interface DigestedPage {
  readonly kvs: readonly DigestedKey[];
  readonly more: boolean;
  readonly count: number;
}

const pageBytes = 2 << 20;
/** etcd holds several copies of a page in memory, and the next values may be as large as any. */
const pageKeysMax = 100;
/** Counting this many keys costs etcd about as much as a request. */
const countedKeysMax = 2_000;

/**
 * A member counts the whole range for each page, which would make the time quadratic. So a range ends
 * with a prefix of its first key, and that prefix grows while it has too many keys.
 */
export class KeyDigest {
  readonly #crc32: (bytes: Uint8Array, seed: number) => number;
  #key = fromLatin1("\0");
  #prefixLength = 0;
  #limit = 1;
  /** Does not depend on the sizes of the pages. */
  value = 0;

  constructor(crc32: (bytes: Uint8Array, seed: number) => number) {
    this.#crc32 = crc32;
  }

  get isDone(): boolean {
    return isV2Key(this.#key);
  }

  /** The fields of the next Range request. */
  get next(): { key: Uint8Array; rangeEnd: Uint8Array; limit: number; serializable: true } {
    const rangeEnd = afterPrefix(this.#key.subarray(0, this.#prefixLength)) ?? v2Prefix;
    return { key: this.#key, rangeEnd, limit: this.#limit, serializable: true };
  }

  /** Takes the response to `next`. */
  add({ kvs, more, count }: DigestedPage): void {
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
    if (last !== undefined) {
      const fitting = Math.ceil((kvs.length * pageBytes) / bytes);
      this.#limit = Math.min(fitting, 2 * this.#limit, pageKeysMax);
    }
    if (more && last !== undefined) {
      this.#key = fromLatin1(`${toLatin1(last.key)}\0`);
      if (count > countedKeysMax) this.#prefixLength++;
    } else {
      this.#key = this.next.rangeEnd;
      this.#prefixLength = this.#key.length - 1;
    }
  }

  /** The last page was too large to receive. False if no page can be smaller. */
  shrink(): boolean {
    const canShrink = this.#limit > 1;
    this.#limit = 1;
    return canShrink;
  }
}
