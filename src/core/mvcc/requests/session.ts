/**
 * The reads and writes of one operation. A session reads at its own revision and sees its own
 * writes.
 *
 * Writes enter the index at once, with an undo record. Values and lease changes wait for `handOn`.
 * `rollback` undoes the index changes, so an operation that lacks values can be run again
 * (src/core/mvcc/DESIGN.md#missing-values).
 */

import { assert } from "../../../lib/assert.ts";
import { toLatin1 } from "../../../lib/bytes/bytes.ts";
import { type LeaseId, noLease, type Revision, type Version } from "../../types.ts";
import type { Key } from "../key-index/key-buffer.ts";
import type { KeyTree } from "../key-index/key-tree.ts";
import { liveBytesOf, type RecordId } from "../key-index/revision-table.ts";
import { encodeKeyValue, encodeTombstone } from "../key-value.ts";
import type { LeaseTable, Missing, RowRef, ValueStore } from "../types.ts";

/** One row that a write adds. */
export interface KeyChange {
  readonly key: string;
  /** The key's newest record before; 0 if there was none. */
  readonly old: RecordId;
  readonly record: RecordId;
  readonly sub: number;
  readonly tombstone: boolean;
  /** The encoded KeyValue of the row. */
  readonly bytes: Uint8Array;
  readonly lease: LeaseId;
}

export class Session {
  readonly tree: KeyTree;
  readonly #values: ValueStore;
  readonly #leases: LeaseTable;
  /** Revision before this operation. */
  #begin: Revision = 0 as Revision;
  #changes: KeyChange[] = [];
  /** The number of earlier changes that `handOn` has already stored. */
  #handed = 0;
  /** Rows that were asked for and are not in memory. */
  readonly missing = new MissingRows();
  /** Bytes of the keys and values that were read or written in this turn. */
  bytes = 0;
  /** From this many `bytes` on, an operation that runs in one turn is cut short. */
  bytesMax = Number.POSITIVE_INFINITY;

  constructor(tree: KeyTree, values: ValueStore, leases: LeaseTable) {
    this.tree = tree;
    this.#values = values;
    this.#leases = leases;
  }

  /** Starts an operation on top of `revision`. */
  begin(revision: Revision): void {
    assert(this.#changes.length === 0, "the previous operation neither committed nor rolled back");
    this.#begin = revision;
    this.#handed = 0;
    this.bytes = 0;
    this.missing.clear();
  }

  /** Ask before handling another row. After true, the operation's result is discarded. */
  maybeCut(): boolean {
    if (this.bytes < this.bytesMax) return false;
    this.missing.isCut = true;
    return true;
  }

  /** The revision reads see: one higher once this operation has written. */
  get revision(): Revision {
    return this.hasWritten ? this.#writeRevision : this.#begin;
  }

  get hasWritten(): boolean {
    return this.#changes.length + this.#handed > 0;
  }

  /** The revision before this operation. */
  get beginRevision(): Revision {
    return this.#begin;
  }

  get changes(): readonly KeyChange[] {
    return this.#changes;
  }

  hasLease(id: LeaseId): boolean {
    return this.#leases.has(id);
  }

  /** The newest live record of a key, 0 if there is none. */
  live(key: Key): RecordId {
    return this.liveAt(this.tree.locate(key));
  }

  /** The record in the chain `head` that this operation sees. 0 if there is none or a tombstone. */
  liveAt(head: RecordId): RecordId {
    return this.tree.table.liveAt(head, this.revision);
  }

  /** The encoded KeyValue of a live record. If it is not in memory, adds it to `missing`. */
  value(record: RecordId): Uint8Array | undefined {
    if (this.maybeCut()) return undefined;
    const main = this.tree.table.main(record);
    const sub = this.tree.table.sub(record);
    const isOwn = main > this.#begin && sub >= this.#handed;
    const bytes = isOwn ? this.#changes[sub - this.#handed]!.bytes : this.#values.get(main, sub);
    if (bytes === undefined) this.missing.add({ main, sub });
    else this.bytes += bytes.length;
    return bytes;
  }

  put(key: Uint8Array, value: Uint8Array, lease: LeaseId): void {
    const name = toLatin1(key);
    const { tree } = this;
    const old = tree.locate(key);
    const table = tree.table;
    const main = this.#writeRevision;
    const exists = old !== 0 && !table.tombstone(old);
    const create = exists ? table.create(old) : main;
    const version = ((exists ? table.version(old) : 0) + 1) as Version;
    const sub = this.#handed + this.#changes.length;
    const bytes = encodeKeyValue(key, create, main, version, value, lease);
    const record = tree.push(main, sub, false, create, version, liveBytesOf(key, value));
    this.bytes += bytes.length;
    this.#changes.push({ key: name, old, record, sub, tombstone: false, bytes, lease });
  }

  /** Deletes a key (latin1). Returns false, and changes nothing, if it is not alive. */
  delete(key: string): boolean {
    const { tree } = this;
    const old = tree.locate(key);
    if (old === 0 || tree.table.tombstone(old)) return false;
    const sub = this.#handed + this.#changes.length;
    const bytes = encodeTombstone(key);
    const record = tree.push(this.#writeRevision, sub, true, 0 as Revision, 0 as Version, 0);
    this.#changes.push({ key, old, record, sub, tombstone: true, bytes, lease: noLease });
    return true;
  }

  /**
   * Stores the pending rows and lease changes, and returns them in order. They cannot be rolled
   * back afterwards. A long operation calls this in every turn.
   */
  handOn(): readonly KeyChange[] {
    const changes = this.#changes;
    const main = this.#writeRevision;
    const leases = this.#leases;
    const { table } = this.tree;
    for (const { key, sub, tombstone, bytes, lease, old } of changes) {
      this.#values.put(main, sub, tombstone, bytes);
      if (old !== 0) this.#values.replaced?.(table.main(old), table.sub(old));
      else if (lease === noLease) continue;
      // A restored key may carry the id of a lease that no longer exists (put with ignoreLease).
      const attached = lease === noLease || leases.has(lease) ? lease : noLease;
      if (leases.leaseOf(key) !== attached) leases.attach(attached, key);
    }
    this.#changes = [];
    this.#handed += changes.length;
    return changes;
  }

  /** Undoes the pending writes, newest first. */
  rollback(): void {
    for (let i = this.#changes.length - 1; i >= 0; i--) {
      const { key, old } = this.#changes[i]!;
      this.tree.undo(key, old);
    }
    this.#changes = [];
  }

  get #writeRevision(): Revision {
    return (this.#begin + 1) as Revision;
  }
}

/** The distinct rows that an operation needed and did not find in memory. */
export class MissingRows {
  readonly #rows = new Map<string, RowRef>();
  /** The operation stopped at its limit of bytes, so it lacks rows that are not listed. */
  isCut = false;

  get none(): boolean {
    return this.#rows.size === 0 && !this.isCut;
  }

  add(row: RowRef): void {
    this.#rows.set(`${row.main}.${row.sub}`, row);
  }

  clear(): void {
    this.isCut = false;
    if (this.#rows.size > 0) this.#rows.clear();
  }

  answer(): Missing {
    return { kind: "missing", rows: [...this.#rows.values()] };
  }
}
