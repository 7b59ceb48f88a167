/**
 * The ends of keys that are too long for a page. A tail is a chain of blocks:
 *
 *     | next block, i32 | bytes from here to the key's end, i32 | bytes |
 */
import { type BlockId, BlockPool } from "./block-pool.ts";
import { compareRuns, copyRun, type KeyBuffer } from "./key-buffer.ts";

const nextAt = 0;
const lengthAt = 4;
const headerBytes = 8;

export class KeyTails {
  readonly pool: BlockPool;
  /** Key bytes in one block. */
  readonly #room: number;

  constructor(blockBytes: number, chunkBits: number) {
    this.pool = new BlockPool(blockBytes, chunkBits);
    this.#room = blockBytes - headerBytes;
  }

  /** Stores the key's bytes from `from` on. There must be at least one. */
  add(key: KeyBuffer, from: number): BlockId {
    const { pool } = this;
    const first = pool.take();
    for (let id = first, at = from; id !== 0; at += this.#room) {
      const left = key.length - at;
      const next = left > this.#room ? pool.take() : 0;
      const view = pool.view(id);
      const base = pool.offset(id);
      view.setInt32(base + nextAt, next, true);
      view.setInt32(base + lengthAt, left, true);
      copyRun(key.view, at, view, base + headerBytes, Math.min(left, this.#room));
      id = next;
    }
    return first;
  }

  length(tail: BlockId): number {
    return this.pool.view(tail).getInt32(this.pool.offset(tail) + lengthAt, true);
  }

  /** The order of the tail and the key's bytes from `from` on. */
  compare(tail: BlockId, key: KeyBuffer, from: number): number {
    const { pool } = this;
    for (let id = tail, at = from; id !== 0 && at < key.length; id = this.#next(id)) {
      const length = Math.min(this.length(id), this.#room, key.length - at);
      const order = compareRuns(pool.view(id), pool.offset(id) + headerBytes, key.view, at, length);
      if (order !== 0) return order;
      at += length;
    }
    return this.length(tail) - (key.length - from);
  }

  /** Copies the tail into the key, from `from` on. The key must have room. */
  read(tail: BlockId, key: KeyBuffer, from: number): void {
    const { pool } = this;
    for (let id = tail, at = from; id !== 0; id = this.#next(id), at += this.#room) {
      const length = Math.min(this.length(id), this.#room);
      copyRun(pool.view(id), pool.offset(id) + headerBytes, key.view, at, length);
    }
  }

  release(tail: BlockId): void {
    for (let id = tail; id !== 0;) {
      const next = this.#next(id);
      this.pool.release(id);
      id = next;
    }
  }

  #next(id: BlockId): BlockId {
    return this.pool.view(id).getInt32(this.pool.offset(id) + nextAt, true);
  }
}
