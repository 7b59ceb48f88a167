// Adds up keys and bytes by prefix.

import { toLatin1 } from "../../lib/bytes/bytes.ts";
import { sizeKeyValue } from "../../proto/gen/mvccpb.ts";
import { isDeletion, type KeyVersion } from "../look-back/past/types.ts";

export interface PrefixUsage {
  /** As latin1. Undefined for all prefixes beyond the limit. */
  readonly prefix: string | undefined;
  keys: number;
  liveBytes: number;
  /** Of all versions, the current ones included. */
  bytes: number;
}

/** Prefixes beyond about this much memory are counted together. */
const heldBytesMax = 32 << 20;
const bytesOfEntry = 160;
const revisionKeyBytes = 17;

/** The size of the version's row: its revision and its KeyValue. A deletion's row has only the key. */
function rowBytes(kv: KeyVersion): number {
  if (!isDeletion(kv)) return revisionKeyBytes + sizeKeyValue(kv);
  return (
    revisionKeyBytes + 1 + sizeKeyValue({ ...kv, modRevision: 0 as KeyVersion["modRevision"] })
  );
}

export class UsageByPrefix {
  readonly #start: number;
  readonly #depth: number;
  readonly #separator: string;
  readonly #groups = new Map<string | undefined, PrefixUsage>();
  #heldBytes = 0;

  /** A prefix ends with the `depth`th separator after the first `start` bytes. `separator` is latin1. */
  constructor(start: number, depth: number, separator: string) {
    [this.#start, this.#depth, this.#separator] = [start, depth, separator];
  }

  addVersion(kv: KeyVersion): void {
    this.#groupOf(kv.key).bytes += rowBytes(kv);
  }

  /** A current key. It must be added as a version too. */
  addKey(kv: KeyVersion): void {
    const group = this.#groupOf(kv.key);
    group.keys++;
    group.liveBytes += rowBytes(kv);
  }

  /** The largest first, and equal ones by prefix. */
  sorted(): PrefixUsage[] {
    return [...this.#groups.values()].sort(
      (a, b) => b.bytes - a.bytes || ((a.prefix ?? "") < (b.prefix ?? "") ? -1 : 1),
    );
  }

  #groupOf(bytes: Uint8Array): PrefixUsage {
    const key = toLatin1(bytes);
    let end = this.#start;
    // A separator at the very start, as in /registry, is not a level.
    if (key.startsWith(this.#separator, end)) end += this.#separator.length;
    for (let level = 0; level < this.#depth; level++) {
      const at = key.indexOf(this.#separator, end);
      if (at < 0) break;
      end = at + this.#separator.length;
    }
    return this.#groups.get(key.slice(0, end)) ?? this.#newGroup(toLatin1(bytes.subarray(0, end)));
  }

  #newGroup(wanted: string): PrefixUsage {
    const prefix = this.#heldBytes < heldBytesMax ? wanted : undefined;
    this.#heldBytes += wanted.length + bytesOfEntry;
    return this.#groups.getOrInsert(prefix, { prefix, keys: 0, liveBytes: 0, bytes: 0 });
  }
}
