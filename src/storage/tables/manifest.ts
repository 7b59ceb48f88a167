/**
 * Encodes the MANIFEST of a new RocksDB folder: a log of edits, each a list of tags with their
 * values. Source: RocksDB 10.5, db/version_edit.{h,cc} and db/log_format.h.
 */

import { varints } from "../../lib/bytes/varint.ts";
import { crc32c } from "../wal/index.ts";

export interface ManifestTable {
  readonly level: number;
  readonly number: number;
  readonly size: number;
  /** The first and the last key, each with its suffix. */
  readonly smallest: Uint8Array;
  readonly largest: Uint8Array;
  /** The lowest and the highest sequence number. They order the tables of level 0. */
  readonly sequences: readonly [number, number];
}

export const manifestNumber = 1;
export const manifestName = "MANIFEST-000001";

const Tag = { comparator: 1, log: 2, nextFile: 3, lastSequence: 4, newFile: 100 } as const;
const Fragment = { whole: 1, first: 2, middle: 3, last: 4 } as const;
const logBlockBytes = 32 * 1024;
const fragmentHeadBytes = 7;

/** The tables must ascend in their numbers. */
export function encodeManifest(tables: readonly ManifestTable[]): Buffer {
  const lastSequence = tables.reduce((last, { sequences }) => Math.max(last, sequences[1]), 0);
  const nextFile = (tables.at(-1)?.number ?? manifestNumber) + 1;
  const edit = Buffer.concat([
    varints(Tag.comparator),
    sized(Buffer.from("leveldb.BytewiseComparator")),
    varints(Tag.log, 0, Tag.nextFile, nextFile, Tag.lastSequence, lastSequence),
    ...tables.flatMap(({ level, number, size, smallest, largest, sequences }) => [
      varints(Tag.newFile, level, number, size),
      sized(smallest),
      sized(largest),
      varints(...sequences),
    ]),
  ]);
  return Buffer.concat([...fragmentsOf(edit)]);
}

const sized = (bytes: Uint8Array): Buffer => Buffer.concat([varints(bytes.length), bytes]);

/** A log's first record, with one fragment in each block: | CRC-32C u32 | length u16 | type u8 | bytes | */
function* fragmentsOf(record: Buffer): Generator<Buffer> {
  const room = logBlockBytes - fragmentHeadBytes;
  for (let at = 0; at < record.length; at += room) {
    const part = record.subarray(at, at + room);
    const types = at === 0 ? [Fragment.first, Fragment.whole] : [Fragment.middle, Fragment.last];
    const head = Buffer.alloc(fragmentHeadBytes);
    head[6] = types[at + room >= record.length ? 1 : 0]!;
    head.writeUInt16LE(part.length, 4);
    head.writeUInt32LE(masked(crc32c(part, crc32c(head.subarray(6), 0))), 0);
    yield* [head, part];
  }
}

/** RocksDB stores every CRC in this form (util/crc32c.h). */
const masked = (crc: number): number => (((crc >>> 15) | (crc << 17)) + 0xa282ead8) >>> 0;
