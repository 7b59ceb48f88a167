/**
 * Rebuilds the key index and lease attachments from stored rows, while the old store still serves.
 */

import { toLatin1 } from "../../../lib/bytes/bytes.ts";
import { TextMap } from "../../../lib/collections/text-map.ts";
import { type LeaseId, noLease, type Revision, type Version } from "../../types.ts";
import { decodeKeyValue } from "../key-value.ts";
import { CompactionPass } from "./compaction.ts";
import { KeyTree } from "./key-tree.ts";
import { liveBytesOf, RevisionTable } from "./revision-table.ts";

/** The revision of an empty store. */
export const firstRevision = 1 as Revision;

/** Keeps the keys of the added rows, but not their values. */
export class History {
  readonly tree = new KeyTree(new RevisionTable());
  /** The lease of each key that has one. */
  readonly leases = new TextMap<LeaseId>();
  #revision = firstRevision;

  /** The revision of the last row that `add` was given. */
  get revision(): Revision {
    return this.#revision;
  }

  get rowCount(): number {
    return this.tree.table.size;
  }

  /** Forgets the rows that a compaction at this revision removes. It yields where a turn may end. */
  *compactInTurns(at: Revision): Generator<undefined, void, void> {
    for (const pass = new CompactionPass(this.tree, at); !pass.done; yield) pass.step(10_000);
  }

  /** One row, in revision order. Throws RangeError for a malformed row. */
  add(main: Revision, sub: number, tombstone: boolean, encoded: Uint8Array): void {
    if (main < this.#revision) throw new RangeError(`row ${main} comes after ${this.#revision}`);
    const kv = decodeKeyValue(encoded);
    const { tree, leases } = this;
    tree.locate(kv.key);
    if (tombstone) tree.push(main, sub, true, 0 as Revision, 0 as Version, 0);
    else tree.push(main, sub, false, kv.createRevision, kv.version, liveBytesOf(kv.key, kv.value));
    if (tombstone || kv.lease === noLease) {
      if (leases.size > 0) leases.delete(toLatin1(kv.key));
    } else leases.set(toLatin1(kv.key), kv.lease);
    this.#revision = main;
  }
}
