/**
 * Every revision of every key, outside V8's heap. A record has 32 bytes, little-endian:
 *
 *     | main f64 | sub x 2 + tombstone, u32 | previous record i32 | create u53 | bytes u27 | version u48 |
 *
 * The revisions of one key form a chain from newest to oldest; the key tree holds the newest.
 * A record carries creation and version, so generations need no structure of their own: they are
 * delimited by tombstones, whose version and bytes are 0.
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
/** The word there begins with the last five bits of `create`. */
const bytesAt = 22;
const versionAt = 26;
export const recordBytes = 32;
const bytesMax = 2 ** 27 - 1;
const two32 = 2 ** 32;
const chunkBits = 14;
const chunkMask = (1 << chunkBits) - 1;
const maxSub = 0x7fff_ffff;

/** Like `BlockPool.offset`, but with constants: a range reads several fields of every key. */
const offsetOf = (id: RecordId): number => (id & chunkMask) * recordBytes;

/** What a key with its value counts for a quota. More than 128 MiB count as that much. */
export const liveBytesOf = (key: Uint8Array, value: Uint8Array): number =>
  Math.min(key.length + value.length, bytesMax);

export class RevisionTable {
  readonly pool = new BlockPool(recordBytes, chunkBits);
  readonly #views = this.pool.views;

  /** Records in use. */
  get size(): number {
    return this.pool.size;
  }

  /** A new newest record on top of `prev`. `bytes` come from `liveBytesOf`. */
  push(
    main: Revision,
    sub: number,
    tombstone: boolean,
    create: Revision,
    version: Version,
    bytes: number,
    prev: RecordId,
  ): RecordId {
    assert(sub <= maxSub, "too many changes in one revision");
    const id = this.pool.take();
    const view = this.#views[id >>> chunkBits]!;
    const base = offsetOf(id);
    view.setFloat64(base + mainAt, main, true);
    view.setUint32(base + subAt, sub * 2 + (tombstone ? 1 : 0), true);
    view.setInt32(base + prevAt, prev, true);
    // Each setter keeps only the low bits of its number's whole part.
    view.setUint32(base + createAt, create, true);
    view.setUint16(base + createAt + 4, create / two32, true);
    view.setUint32(base + bytesAt, (bytes << 5) | (((create / two32) >>> 16) & 31), true);
    view.setUint32(base + versionAt, version, true);
    view.setUint16(base + versionAt + 4, version / two32, true);
    return id;
  }

  main(id: RecordId): Revision {
    return this.#views[id >>> chunkBits]!.getFloat64(offsetOf(id) + mainAt, true) as Revision;
  }

  create(id: RecordId): Revision {
    const view = this.#views[id >>> chunkBits]!;
    const at = offsetOf(id) + createAt;
    return (view.getUint32(at, true) +
      (view.getUint32(at + 4, true) & 0x1f_ffff) * two32) as Revision;
  }

  version(id: RecordId): Version {
    const view = this.#views[id >>> chunkBits]!;
    const at = offsetOf(id) + versionAt;
    return (view.getUint32(at, true) + view.getUint16(at + 4, true) * two32) as Version;
  }

  bytes(id: RecordId): number {
    return this.#views[id >>> chunkBits]!.getUint32(offsetOf(id) + bytesAt, true) >>> 5;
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
    for (let id = head; id !== 0;) {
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
