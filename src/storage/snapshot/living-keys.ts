// Counts the live keys in a snapshot file for `snapshot status`.

import { assert } from "../../lib/assert.ts";
import { toLatin1 } from "../../lib/bytes/bytes.ts";
import { TextSet } from "../../lib/collections/text-map.ts";
import type { mvccpb } from "../../proto/index.ts";

/** A row of bucket `key`, in the order of the file. */
export interface KeyRow {
  readonly main: number;
  readonly tombstone: boolean;
  readonly kv: mvccpb.KeyValue;
}

/**
 * Unlike etcdutl, this does not collect all key names, so memory does not grow with the file.
 *
 * - Up to a finished compaction, a live key has exactly one row. Each put counts.
 * - After it, the history is complete. Version 1 adds a key and a tombstone removes one.
 * - If a compaction is unfinished, rows up to its revision may be missing. Only then are names
 *   collected.
 * - A restore with --bump-revision leaves a row without a value. etcdutl counts it as the key "".
 *   An excerpt may end with a deletion of that key.
 */
export class LivingKeys {
  readonly #finished: number;
  readonly #scheduled: number;
  readonly #unsettled = new TextSet();
  #count = 0;
  #isBumped = false;

  /** Both are revisions, 0 for none. */
  constructor(compacted: { readonly finished: number; readonly scheduled: number }) {
    this.#finished = compacted.finished;
    this.#scheduled = Math.max(compacted.scheduled, compacted.finished);
    assert(this.#finished >= 0, "a revision");
  }

  get count(): number {
    return this.#count + this.#unsettled.size + (this.#isBumped ? 1 : 0);
  }

  take({ main, tombstone, kv }: KeyRow): void {
    if (kv.version === 0 && kv.key.byteLength === 0) this.#isBumped = !tombstone;
    else if (main > this.#scheduled) this.#count += tombstone ? -1 : kv.version === 1 ? 1 : 0;
    else if (this.#finished === this.#scheduled) this.#count += tombstone ? 0 : 1;
    else if (tombstone) this.#unsettled.delete(toLatin1(kv.key));
    else this.#unsettled.add(toLatin1(kv.key));
  }
}
