// Raises the v2 index when a restore bumps the revision.

import { decodeKeyValue, encodeKeyValue, type KeyValue } from "../../core/mvcc/index.ts";
import { ForeignRowError, raiseV2Index, v2IndexKey } from "../../core/v2store/index.ts";
import { emptyBytes, equalBytes } from "../../lib/bytes/bytes.ts";

/** An encoded KeyValue begins with the key's tag and length, which are one byte each for this key. */
const keyOffset = 2;

/**
 * Finds v2's index among a store's rows, so that a restore can raise it together with the revision.
 * Otherwise v2 would hand out indexes again that clients have seen before the restore.
 */
export class V2IndexFinder {
  #newest: KeyValue | undefined;

  /** Takes the encoded KeyValue of every row, oldest first. */
  add(row: Uint8Array): void {
    if (row[keyOffset - 1] !== v2IndexKey.length) return;
    if (!equalBytes(row.subarray(keyOffset, keyOffset + v2IndexKey.length), v2IndexKey)) return;
    const kv = decodeKeyValue(Uint8Array.from(row));
    const isTombstone = kv.version === 0;
    this.#newest = isTombstone ? undefined : kv;
  }

  /** The values of the bumped revision's rows. As in etcdutl, a row without a value marks it. */
  bumpRows(revision: number, by: number): Uint8Array[] {
    return [emptyBytes, this.#raised(revision, by)].filter((value) => value !== undefined);
  }

  /** Undefined if v2 was never written, or if a v3 client of an older member has overwritten its index. */
  #raised(revision: number, by: number): Uint8Array | undefined {
    if (this.#newest === undefined) return undefined;
    const { key, createRevision, version, value, lease } = this.#newest;
    try {
      const raised = raiseV2Index(value, by);
      return encodeKeyValue(key, createRevision, revision, version + 1, raised, lease);
    } catch (error) {
      if (error instanceof ForeignRowError) return undefined;
      throw error;
    }
  }
}
