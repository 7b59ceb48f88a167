// CRC-32C, the checksum of the WAL, `.snap` files and HashKV. Node's zlib.crc32c gives the same
// sums, but is slower than the addon on large buffers. With it, HashKV took 7 % more CPU over values of
// 64 KiB, and 21 % more over values of 1 MB (Node 26.15, x64).

import { crc32c as native } from "@node-rs/crc32";

/**
 * Below this size JavaScript is faster than the native call: 150 ns against 900 ns for 64 B, but
 * 670 ns against 450 ns for 320 B.
 */
const nativeFrom = 256;

const tables: readonly Uint32Array[] = buildTables();
const [t0, t1, t2, t3, t4, t5, t6, t7] = tables as [
  Uint32Array,
  Uint32Array,
  Uint32Array,
  Uint32Array,
  Uint32Array,
  Uint32Array,
  Uint32Array,
  Uint32Array,
];

/** CRC-32C (Castagnoli) of `bytes`, continuing from `seed` (0 to begin), as Go's crc32.Update. */
export function crc32c(bytes: Uint8Array, seed: number): number {
  return crc32cRange(bytes, 0, bytes.byteLength, seed);
}

/** As `crc32c` of the bytes [from, to). */
export function crc32cRange(b: Uint8Array, from: number, to: number, seed: number): number {
  if (to - from >= nativeFrom) return native(b.subarray(from, to), seed);
  let c = ~seed;
  let i = from;
  for (; i + 8 <= to; i += 8) {
    c ^= at(b, i) | (at(b, i + 1) << 8) | (at(b, i + 2) << 16) | (at(b, i + 3) << 24);
    c =
      at(t7, c & 255) ^
      at(t6, (c >>> 8) & 255) ^
      at(t5, (c >>> 16) & 255) ^
      at(t4, c >>> 24) ^
      at(t3, at(b, i + 4)) ^
      at(t2, at(b, i + 5)) ^
      at(t1, at(b, i + 6)) ^
      at(t0, at(b, i + 7));
  }
  for (; i < to; i++) c = at(t0, (c ^ at(b, i)) & 255) ^ (c >>> 8);
  return ~c >>> 0;
}

const at = (a: Uint8Array | Uint32Array, i: number): number => a[i] as number;

/** Slicing by eight (Kounavis and Berry, 2005): table k advances a byte by k more zero bytes. */
function buildTables(): Uint32Array[] {
  const first = new Uint32Array(256);
  for (let i = 0; i < 256; i++) {
    let c = i;
    for (let bit = 0; bit < 8; bit++) c = c & 1 ? (c >>> 1) ^ 0x82f63b78 : c >>> 1;
    first[i] = c;
  }
  const all = [first];
  for (let k = 1; k < 8; k++) {
    const before = all[k - 1] as Uint32Array;
    all.push(before.map((c) => (c >>> 8) ^ (first[c & 255] as number)));
  }
  return all;
}
