// Unsigned integers of up to 64 bits as protobuf and RocksDB write them: seven bits a byte, the lowest first.

/** Returns the position after the number. */
export function putVarint(to: Uint8Array, from: number, number: number): number {
  let at = from;
  let rest = number;
  for (; rest >= 128; rest = Math.floor(rest / 128)) to[at++] = rest | 128;
  to[at] = rest;
  return at + 1;
}

export function varintSize(number: number): number {
  let size = 1;
  for (let rest = number; rest >= 128; rest /= 128) size++;
  return size;
}

export function varints(...numbers: readonly number[]): Buffer {
  const bytes = Buffer.allocUnsafe(10 * numbers.length);
  let at = 0;
  for (const number of numbers) at = putVarint(bytes, at, number);
  return bytes.subarray(0, at);
}

/** Reads from `at` on. Bytes beyond the end count as zero, and leave `at` above the length. */
export class Cursor {
  readonly bytes: Uint8Array;
  at: number;

  constructor(bytes: Uint8Array, at = 0) {
    this.bytes = bytes;
    this.at = at;
  }

  number(): number {
    let number = 0;
    for (let weight = 1; ; weight *= 128) {
      const byte = this.bytes[this.at++] ?? 0;
      number += (byte & 127) * weight;
      if (byte < 128) return number;
    }
  }

  take(length: number): Uint8Array {
    this.at += length;
    return this.bytes.subarray(this.at - length, this.at);
  }
}
