/** A reusable buffer for one key, and the loops that compare and copy short runs of bytes. */

/** A key as bytes, or as a latin1 string. */
export type Key = Uint8Array | string;

const usualBytes = 1024;

/** The key is the first `length` bytes of `bytes` and of `view`. */
export class KeyBuffer {
  bytes = new Uint8Array(usualBytes);
  view = new DataView(this.bytes.buffer);
  length = 0;
  /** The last result of `exact`. Neighbouring keys often have the same length. */
  #exact = this.bytes;

  /** Makes room for a key, and discards the content. Memory for a huge key is not kept. */
  resize(length: number): void {
    this.length = length;
    const needed = Math.max(length, usualBytes);
    if (needed <= this.bytes.length && this.bytes.length <= 16 * needed) return;
    this.bytes = new Uint8Array(needed);
    this.view = new DataView(this.bytes.buffer);
    this.#exact = this.bytes;
  }

  /** A view of just the key, valid until the buffer changes. */
  exact(): Uint8Array {
    if (this.#exact.length !== this.length) this.#exact = this.bytes.subarray(0, this.length);
    return this.#exact;
  }

  set(key: Key): this {
    if (typeof key === "string") return this.#setText(key);
    this.resize(key.length);
    this.bytes.set(key);
    return this;
  }

  #setText(key: string): this {
    const { length } = key;
    this.resize(length);
    const { bytes } = this;
    for (let i = 0; i < length; i++) bytes[i] = key.charCodeAt(i);
    return this;
  }
}

// These loops take four bytes at a time. For the length of a key, that is faster than a native call.

/** The byte order of two runs of `length` bytes: negative, zero or positive. */
export function compareRuns(
  a: DataView,
  aAt: number,
  b: DataView,
  bAt: number,
  length: number,
): number {
  let i = 0;
  for (; i + 4 <= length; i += 4) {
    const x = a.getUint32(aAt + i);
    const y = b.getUint32(bAt + i);
    if (x !== y) return x < y ? -1 : 1;
  }
  for (; i < length; i++) {
    const difference = a.getUint8(aAt + i) - b.getUint8(bAt + i);
    if (difference !== 0) return difference;
  }
  return 0;
}

/** The runs must not overlap. */
export function copyRun(
  from: DataView,
  fromAt: number,
  to: DataView,
  toAt: number,
  length: number,
): void {
  let i = 0;
  for (; i + 4 <= length; i += 4) to.setInt32(toAt + i, from.getInt32(fromAt + i, true), true);
  for (; i < length; i++) to.setUint8(toAt + i, from.getUint8(fromAt + i));
}
