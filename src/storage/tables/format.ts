/**
 * RocksDB's table files, as the pinned binding writes them: block-based, format version 6, XXH3
 * checksums, no compression. Source: RocksDB 10.5, table/format.{h,cc} and table/block_based/.
 *
 *     file    | data blocks | index block | other blocks | metaindex block | footer |
 *     block   | entries | offset of each restart, u32 | their number, u32 | compression u8 | checksum u32 |
 *     entry   | bytes shared with the previous key | length of the rest | value length | rest | value |
 *     footer  | checksum type u8 | second magic u32 | checksum u32 | salt u32 | metaindex size u32 |
 *             | zeros | version u32 | magic u64 |
 *
 * Lengths are varints, and other numbers are little-endian. A restart is an entry that shares no bytes.
 * A row's key is followed by 8 bytes: its type and its sequence number. The metaindex gives the
 * other blocks' handles by name. The index has one entry for each data block, without a value length:
 * a key that no key of the block exceeds, and the block's handle.
 */
import { xxh3 } from "@node-rs/xxhash";
import type { Cursor } from "../../lib/bytes/varint.ts";

export const footerBytes = 53;
/** Compression and checksum. A handle's size leaves them out. */
export const trailerBytes = 5;
export const keySuffixBytes = 8;
export const RowType = { deletion: 0, value: 1 } as const;

export const BlockName = {
  index: "rocksdb.index",
  properties: "rocksdb.properties",
  rangeDeletions: "rocksdb.range_del",
} as const;

/** The properties that say how to read the table. */
export const Property = {
  compression: "rocksdb.compression",
  dataBlocks: "rocksdb.num.data.blocks",
  indexType: "rocksdb.block.based.table.index.type",
  indexHasUserKeys: "rocksdb.index.key.is.user.key",
  indexHasNoLengths: "rocksdb.index.value.is.delta.encoded",
} as const;

const xxh3Type = 4;
const secondMagic = 0x007a003e;
const version = 6;
const magic = 0x88e241b785f4cff7n;
const lastBytePrime = 0x6b9083d9;

/** Where a block is in its file. */
export interface Handle {
  readonly at: number;
  readonly size: number;
}

export const tableName = (number: number): string => `${String(number).padStart(6, "0")}.sst`;

/** Three times as fast as the package's one-shot function. */
let hasher: xxh3.Xxh3 | undefined;

/** `bytes` end with the compression byte. The position `at` counts, so that a misplaced block fails. */
export function checksumOf(bytes: Uint8Array, at: number, salt: number): number {
  const last = bytes.length - 1;
  hasher ??= xxh3.Xxh3.withSeed();
  hasher.reset();
  const hash = Number(BigInt.asUintN(32, hasher.update(bytes.subarray(0, last)).digest()));
  const position = salt ^ ((at % 2 ** 32) + Math.floor(at / 2 ** 32));
  return ((hash ^ Math.imul(bytes[last]!, lastBytePrime)) + position) >>> 0;
}

interface Footer {
  /** Not 0. */
  readonly salt: number;
  readonly metaindexBytes: number;
}

export function encodeFooter({ salt, metaindexBytes }: Footer, at: number): Buffer {
  const footer = Buffer.alloc(footerBytes);
  footer[0] = xxh3Type;
  footer.writeUInt32LE(secondMagic, 1);
  footer.writeUInt32LE(salt, 9);
  footer.writeUInt32LE(metaindexBytes, 13);
  footer.writeUInt32LE(version, 41);
  footer.writeBigUInt64LE(magic, 45);
  footer.writeUInt32LE(checksumOf(footer, at, salt), 5);
  return footer;
}

/** Undefined for a footer that is damaged or of another format. */
export function decodeFooter(bytes: Buffer, at: number): Footer | undefined {
  const footer = { salt: bytes.readUInt32LE(9), metaindexBytes: bytes.readUInt32LE(13) };
  return bytes.equals(encodeFooter(footer, at)) ? footer : undefined;
}

export const takeHandle = (cursor: Cursor): Handle => ({
  at: cursor.number(),
  size: cursor.number(),
});
