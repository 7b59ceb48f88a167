/**
 * Encodes the MANIFEST of a new RocksDB folder: a log of edits, each a list of tags with their
 * values. Source: RocksDB 10.5, db/version_edit.{h,cc} and db/log_format.h.
 */

import { varints } from "../../lib/varint.ts";
import { crc32c } from "../wal/index.ts";
import { keySuffix } from "./table-encoder.ts";

export interface WrittenTable {
  readonly number: number;
  readonly size: number;
  readonly firstKey: Uint8Array;
  readonly lastKey: Uint8Array;
}

export const manifestNumber = 1;
export const manifestName = "MANIFEST-000001";

const Tag = { comparator: 1, log: 2, nextFile: 3, lastSequence: 4, newFile: 100 } as const;
const Fragment = { whole: 1, first: 2, middle: 3, last: 4 } as const;
const bottomLevel = 6;
const logBlockBytes = 32 * 1024;
const fragmentHeadBytes = 7;

/** The tables must ascend in their numbers and in their keys. */
export function encodeManifest(tables: readonly WrittenTable[]): Buffer {
  const nextFile = (tables.at(-1)?.number ?? manifestNumber) + 1;
  const edit = Buffer.concat([
    varints(Tag.comparator),
    sized(Buffer.from("leveldb.BytewiseComparator")),
    varints(Tag.log, 0, Tag.nextFile, nextFile, Tag.lastSequence, 0),
    ...tables.flatMap(({ number, size, firstKey, lastKey }) => [
      varints(Tag.newFile, bottomLevel, number, size),
      sized(firstKey, keySuffix),
      sized(lastKey, keySuffix),
      // The table's lowest and highest sequence number.
      varints(0, 0),
    ]),
  ]);
  return Buffer.concat([...fragmentsOf(edit)]);
}

function sized(...parts: readonly Uint8Array[]): Buffer {
  const bytes = Buffer.concat(parts);
  return Buffer.concat([varints(bytes.length), bytes]);
}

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
