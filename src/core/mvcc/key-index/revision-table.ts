/**
 * Every revision of every key, outside V8's heap. A record has 32 bytes, little-endian:
 *
 *     | main f64 | sub x 2 + tombstone, u32 | previous record i32 | create f64 | version f64 |
 *
 * The revisions of one key form a chain from newest to oldest; the key tree holds the newest.
 * A record carries creation and version, so generations need no structure of their own: they are
 * delimited by tombstones, whose version is 0.
 */
import { assert } from "../../../lib/assert.ts";
import type { Revision, Version } from "../../types.ts";
import { type BlockId, BlockPool } from "./block-pool.ts";

/** A record's number; 0 is none. */
export type RecordId = BlockId;

const mainAt = 0;
const subAt = 8;
const prevAt = 12;
const createAt = 16;
const versionAt = 24;
const recordBytes = 32;
const chunkBits = 14;
const chunkMask = (1 << chunkBits) - 1;
const maxSub = 0x7fff_ffff;

/** Like `BlockPool.offset`, but with constants: a range reads several fields of every key. */
const offsetOf = (id: RecordId): number => (id & chunkMask) * recordBytes;

export class RevisionTable {
  readonly pool = new BlockPool(recordBytes, chunkBits);
  readonly #views = this.pool.views;

  /** Records in use. */
  get size(): number {
    return this.pool.size;
  }

  /** A new newest record on top of `prev`. */
  push(
    main: Revision,
    sub: number,
    tombstone: boolean,
    create: Revision,
    version: Version,
    prev: RecordId,
  ): RecordId {
    assert(sub <= maxSub, "too many changes in one revision");
    const id = this.pool.take();
    const view = this.#views[id >>> chunkBits]!;
    const base = offsetOf(id);
    view.setFloat64(base + mainAt, main, true);
    view.setUint32(base + subAt, sub * 2 + (tombstone ? 1 : 0), true);
    view.setInt32(base + prevAt, prev, true);
    view.setFloat64(base + createAt, create, true);
    view.setFloat64(base + versionAt, version, true);
    return id;
  }

  main(id: RecordId): Revision {
    return this.#views[id >>> chunkBits]!.getFloat64(offsetOf(id) + mainAt, true) as Revision;
  }

  create(id: RecordId): Revision {
    return this.#views[id >>> chunkBits]!.getFloat64(offsetOf(id) + createAt, true) as Revision;
  }

  version(id: RecordId): Version {
    return this.#views[id >>> chunkBits]!.getFloat64(offsetOf(id) + versionAt, true) as Version;
  }

  sub(id: RecordId): number {
    return this.#views[id >>> chunkBits]!.getUint32(offsetOf(id) + subAt, true) >>> 1;
  }

  tombstone(id: RecordId): boolean {
    return (this.#views[id >>> chunkBits]!.getUint8(offsetOf(id) + subAt) & 1) === 1;
  }

  prev(id: RecordId): RecordId {
    return this.#views[id >>> chunkBits]!.getInt32(offsetOf(id) + prevAt, true);
  }

  /** Detaches the records older than `id`. The caller must release them. */
  cut(id: RecordId): void {
    this.link(id, 0);
  }

  /** Sets the record's `prev` link. Used on detached chains. */
  link(id: RecordId, prev: RecordId): void {
    this.#views[id >>> chunkBits]!.setInt32(offsetOf(id) + prevAt, prev, true);
  }

  /** The newest record of the chain at or below main revision `at`, tombstone or not; 0 if none. */
  at(head: RecordId, at: number): RecordId {
    let id = head;
    while (id !== 0 && this.main(id) > at) id = this.prev(id);
    return id;
  }

  /** Like `at`, but 0 for a tombstone too. */
  liveAt(head: RecordId, at: number): RecordId {
    for (let id = head; id !== 0; ) {
      const view = this.#views[id >>> chunkBits]!;
      const base = offsetOf(id);
      if (view.getFloat64(base + mainAt, true) <= at) {
        return (view.getUint8(base + subAt) & 1) === 0 ? id : 0;
      }
      id = view.getInt32(base + prevAt, true);
    }
    return 0;
  }

  /** The record must not be read afterwards. */
  release(id: RecordId): void {
    this.pool.release(id);
  }
}
