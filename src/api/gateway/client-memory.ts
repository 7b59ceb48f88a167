/** Limits the memory that HTTP clients hold with unfinished requests or unread responses. */
import { discarded } from "../../collector/index.ts";

/** Blocks grow up to this size. A larger piece gets a block of exactly its own size. */
const blockBytes = 64 * 1024;

/**
 * Counts the memory of many requests or responses. Above the limit the largest is dropped, so small
 * ones succeed whatever other clients hold.
 */
export class ClientMemory {
  readonly #bytesMax: number;
  readonly #holders = new Set<HeldBytes>();
  #bytes = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /** Registers a request or response. `end` runs at most once, if it is dropped to free memory. */
  open(end: () => void): HeldBytes {
    const holder = new HeldBytes(this, end);
    this.#holders.add(holder);
    return holder;
  }

  /** Called by a HeldBytes when it closes. */
  closed(holder: HeldBytes): void {
    this.#holders.delete(holder);
  }

  /** Called by a HeldBytes when its memory changes by `bytes`, which may be negative. */
  changed(bytes: number): void {
    this.#bytes += bytes;
    while (bytes > 0 && this.#bytes > this.#bytesMax) {
      let largest: HeldBytes | undefined;
      for (const one of this.#holders) if (one.held > (largest?.held ?? 0)) largest = one;
      if (largest === undefined) return;
      largest.giveUp();
    }
  }
}

/**
 * The memory of one request or response. Pushed pieces are copied, because a view would retain the
 * whole socket read.
 */
export class HeldBytes {
  readonly #memory: ClientMemory;
  readonly #end: () => void;
  #blocks: Buffer<ArrayBuffer>[] = [];
  /** Bytes in use in the last block. */
  #used = 0;
  #isOver = false;
  /** Bytes that were pushed and not taken. */
  length = 0;
  /** Bytes of memory. */
  held = 0;

  constructor(memory: ClientMemory, end: () => void) {
    this.#memory = memory;
    this.#end = end;
  }

  /** Given up or closed. */
  get isOver(): boolean {
    return this.#isOver;
  }

  /** Copies the piece; one that comes after `close` is dropped. */
  push(piece: Uint8Array): void {
    if (this.#isOver) return;
    const last = this.#blocks.at(-1);
    const fits = Math.min(piece.length, last === undefined ? 0 : last.length - this.#used);
    last?.set(piece.subarray(0, fits), this.#used);
    this.#used += fits;
    this.length += piece.length;
    if (fits === piece.length) return;
    const rest = piece.subarray(fits);
    const block = Buffer.allocUnsafeSlow(Math.max(rest.length, Math.min(this.held, blockBytes)));
    block.set(rest);
    this.#blocks.push(block);
    this.#used = rest.length;
    this.hold(this.held + block.length);
  }

  /** Returns all bytes and empties the buffer. */
  take(): Buffer {
    const whole = Buffer.concat(this.#blocks, this.length);
    this.#drop();
    return whole;
  }

  /** Sets the total memory that is counted, which its owner may keep elsewhere. */
  hold(bytes: number): void {
    if (this.#isOver) return;
    const more = bytes - this.held;
    this.held = bytes;
    if (more !== 0) this.#memory.changed(more);
  }

  /** Ends the request or response to free memory for others. */
  giveUp(): void {
    discarded(this.held);
    this.close();
    this.#end();
  }

  /** Empties the buffer. Returns how many bytes it had. */
  clear(): number {
    const { length } = this;
    // Free the blocks now. They have aged, so the garbage collector would come late.
    for (const block of this.#blocks) block.buffer.transfer(0);
    this.#drop();
    return length;
  }

  close(): void {
    this.clear();
    this.#isOver = true;
    this.#memory.closed(this);
  }

  #drop(): void {
    this.#blocks = [];
    this.#used = 0;
    this.length = 0;
    this.hold(0);
  }
}
