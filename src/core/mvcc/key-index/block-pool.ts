/**
 * Memory outside V8's heap, in numbered blocks of one size. Blocks lie in chunks that never move or
 * grow, so no allocation copies anything, and an offset within a chunk is always a small integer.
 *
 * A new block comes from the lowest chunk with room. High chunks therefore empty when the data
 * shrinks, and an empty chunk is given back.
 */
import { assert } from "../../../lib/assert.ts";

/** A block's number; 0 is none. */
export type BlockId = number;

const noBytes = new Uint8Array(0);
const noView = new DataView(noBytes.buffer);

/**
 * No other thread reads a chunk. It is shared because V8 counts ordinary buffers towards twice the
 * heap's limit, and collects garbage without pause beyond that. In a container that is half the memory.
 */
const newChunk = (bytes: number): Uint8Array => new Uint8Array(new SharedArrayBuffer(bytes));

export class BlockPool {
  /** By chunk. A block is in chunk `id >>> chunkBits`. A chunk that was given back has no bytes. */
  readonly views: DataView[] = [];
  readonly #bytes: Uint8Array[] = [];
  /** By chunk: the blocks in use. */
  readonly #used: number[] = [];
  /** By chunk: the first released block. Each begins with the number of the next. */
  readonly #released: BlockId[] = [];
  readonly #blockBytes: number;
  readonly #headBytes: number;
  readonly #chunkBits: number;
  readonly #chunkMask: number;
  /** All chunks below this one are full. */
  #open = 0;
  /** One empty chunk is kept, so that use at a chunk's boundary does not allocate each time. */
  #spare: Uint8Array | undefined;
  #size = 0;

  /** A chunk has 2 ** `chunkBits` blocks, after `headBytes` that are the caller's. */
  constructor(blockBytes: number, chunkBits: number, headBytes = 0) {
    assert(blockBytes >= 4 && chunkBits >= 1, "the blocks or chunks are too small");
    this.#blockBytes = blockBytes;
    this.#headBytes = headBytes;
    this.#chunkBits = chunkBits;
    this.#chunkMask = 2 ** chunkBits - 1;
  }

  /** Blocks in use. */
  get size(): number {
    return this.#size;
  }

  /** The memory of the blocks in use. */
  get usedBytes(): number {
    return this.#size * this.#blockBytes;
  }

  /** The memory of all chunks. */
  get heldBytes(): number {
    return this.#bytes.reduce((sum, bytes) => sum + bytes.length, this.#spare?.length ?? 0);
  }

  /** The block's chunk. */
  view(id: BlockId): DataView {
    return this.views[id >>> this.#chunkBits]!;
  }

  /** The block's chunk. */
  bytes(id: BlockId): Uint8Array {
    return this.#bytes[id >>> this.#chunkBits]!;
  }

  /** Where the block begins in its chunk. */
  offset(id: BlockId): number {
    return this.#headBytes + (id & this.#chunkMask) * this.#blockBytes;
  }

  /** A block with arbitrary content. */
  take(): BlockId {
    const used = this.#used;
    let chunk = this.#open;
    while (chunk < used.length && used[chunk]! > this.#chunkMask) chunk++;
    this.#open = chunk;
    if (chunk === used.length || used[chunk] === 0) this.#addChunk(chunk);
    let id = this.#released[chunk]!;
    // Without released blocks, the used ones are the first of the chunk.
    if (id === 0) id = (chunk << this.#chunkBits) + used[chunk]!;
    else this.#released[chunk] = this.view(id).getInt32(this.offset(id), true);
    used[chunk]!++;
    this.#size++;
    return id;
  }

  /** The block must not be read afterwards. */
  release(id: BlockId): void {
    const chunk = id >>> this.#chunkBits;
    this.view(id).setInt32(this.offset(id), this.#released[chunk]!, true);
    this.#released[chunk] = id;
    this.#size--;
    if (chunk < this.#open) this.#open = chunk;
    if (--this.#used[chunk]! > 0) return;
    this.#spare = this.#bytes[chunk];
    this.#bytes[chunk] = noBytes;
    this.views[chunk] = noView;
  }

  #addChunk(chunk: number): void {
    const blocks = this.#chunkMask + 1;
    assert((chunk + 1) * blocks <= 2 ** 31, "the key index is full");
    const bytes = this.#spare ?? newChunk(this.#headBytes + blocks * this.#blockBytes);
    this.#spare = undefined;
    this.#bytes[chunk] = bytes;
    this.views[chunk] = new DataView(bytes.buffer);
    this.#released[chunk] = 0;
    // Block 0 counts as used, so that it is never taken.
    this.#used[chunk] = chunk === 0 ? 1 : 0;
  }
}
