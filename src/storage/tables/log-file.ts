/**
 * RocksDB's format for files that grow by records: the MANIFEST and its own logs. A record is split
 * into fragments where it crosses a block. Source: RocksDB 10.5, db/log_format.h and db/log_reader.cc.
 *
 *     fragment | CRC-32C of type and bytes, u32 | length u16 | type u8 | bytes |
 */

import { open } from "node:fs/promises";
import { crc32c } from "../wal/index.ts";

const Fragment = { whole: 1, first: 2, middle: 3, last: 4 } as const;
const blockBytes = 32 * 1024;
const headBytes = 7;
const typeAt = 6;
const readBytes = 32 * blockBytes;

/** Encodes the first record of a file. */
export function* fragmentsOf(record: Buffer): Generator<Buffer> {
  const room = blockBytes - headBytes;
  for (let at = 0; at < record.length; at += room) {
    const part = record.subarray(at, at + room);
    const types = at === 0 ? [Fragment.first, Fragment.whole] : [Fragment.middle, Fragment.last];
    const head = Buffer.alloc(headBytes);
    head[typeAt] = types[at + room >= record.length ? 1 : 0]!;
    head.writeUInt16LE(part.length, 4);
    head.writeUInt32LE(masked(crc32c(part, crc32c(head.subarray(typeAt), 0))), 0);
    yield* [head, part];
  }
}

/** RocksDB stores every CRC in this form (util/crc32c.h). */
const masked = (crc: number): number => (((crc >>> 15) | (crc << 17)) + 0xa282ead8) >>> 0;

/**
 * Passes on the first `keptBytes` of each whole record. Resolves with the first flaw, if there is one.
 * A file may end within a record or in zeros, as after a crash. That is no flaw.
 */
export async function readRecords(
  path: string,
  keptBytes: number,
  onRecord: (record: Buffer) => void,
): Promise<string | undefined> {
  await using file = await open(path);
  const reader = new RecordReader(keptBytes, onRecord);
  const buffer = Buffer.allocUnsafeSlow(readBytes);
  for (let at = 0; ; at += readBytes) {
    const { bytesRead } = await file.read(buffer, 0, readBytes, at);
    for (let from = 0; from < bytesRead; from += blockBytes) {
      const flaw = reader.take(buffer.subarray(from, Math.min(bytesRead, from + blockBytes)));
      if (flaw !== undefined) return `${flaw} in the block at byte ${at + from}`;
    }
    if (bytesRead < readBytes) return undefined;
  }
}

class RecordReader {
  readonly #keptBytes: number;
  readonly #onRecord: (record: Buffer) => void;
  /** Copies of the fragments of the record that has begun. Empty between records. */
  #parts: Buffer[] = [];
  #partsBytes = 0;
  /** RocksDB skips the rest of a block after a head of zeros, and would go on with the next block. */
  #hasSkipped = false;

  constructor(keptBytes: number, onRecord: (record: Buffer) => void) {
    this.#keptBytes = keptBytes;
    this.#onRecord = onRecord;
  }

  /** Returns the block's flaw, if it has one. Only the file's last block is short. */
  take(block: Buffer): string | undefined {
    for (let at = 0; at + headBytes <= block.length;) {
      const type = block[at + typeAt] as number;
      const length = block.readUInt16LE(at + 4);
      const end = at + headBytes + length;
      if (type === 0 && length === 0) {
        this.#hasSkipped = true;
        break;
      }
      if (this.#hasSkipped) return "a record follows zeros";
      // RocksDB's reader never returns from the types of a recycled log.
      if (type < Fragment.whole || type > Fragment.last) return `a record has the type ${type}`;
      if (end > block.length) return block.length < blockBytes ? undefined : "a record is too long";
      const crc = masked(crc32c(block.subarray(at + typeAt, end), 0));
      if (crc !== block.readUInt32LE(at)) return "a record's checksum is wrong";
      this.#add(type, block.subarray(at + headBytes, end));
      at = end;
    }
    return undefined;
  }

  #add(type: number, bytes: Buffer): void {
    const kept = Buffer.from(bytes.subarray(0, this.#keptBytes - this.#partsBytes));
    this.#parts.push(kept);
    this.#partsBytes += kept.length;
    if (type === Fragment.first || type === Fragment.middle) return;
    this.#onRecord(Buffer.concat(this.#parts));
    this.#parts = [];
    this.#partsBytes = 0;
  }
}
