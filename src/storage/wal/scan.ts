// Scans the WAL's records, verifies checksums, and distinguishes a torn write from damage.

import { replaceMemberAdvice } from "../../lib/advice.ts";
import type { Disk, File } from "../../ports/index.ts";
import { ProtoError, walpb } from "../../proto/index.ts";
import { crc32c } from "./crc32c.ts";
import { decodeFrameHeader, frameHeaderBytes, RecordType, recordHeadMax } from "./format.ts";
import type { SegmentName } from "./segments.ts";
import { WalError } from "./types.ts";

/** The end of the valid log. The last segment must be truncated to `offset`. */
export interface LogEnd {
  readonly offset: number;
  readonly crc: number;
  /** Describes the torn write, if the log ends with one. */
  readonly torn: string | undefined;
  /** Bytes other than zeros follow the torn write. They may be whole records. */
  readonly hasRemnant: boolean;
}

/** Where the current record begins, and the checksum of the log before it. */
export interface ScanPlace {
  readonly segment: SegmentName;
  readonly offset: number;
  readonly crc: number;
}

/**
 * Receives every record but the crc ones, in order; throws WalError through `bad`. `place` is valid
 * only during the call.
 */
type OnRecord = (
  type: number,
  data: Uint8Array,
  bad: (what: string) => WalError,
  place: ScanPlace,
) => void;

const chunkBytes = 1024 * 1024;
const sectorBytes = 512;
/** How far the scan looks for a remnant. */
const gapBytesMax = 64 * 1024;
const advice = `The disk has lost or changed data. ${replaceMemberAdvice}`;

/**
 * Reads all segments in order and checks the crc chain. A bad record counts as torn only in the
 * last segment, and only if its head agrees with its length, and one of its sectors is all zeros or
 * its frame ends beyond the file (etcd: decoder.go isTornEntry, repair.go). Anything else rejects
 * with WalError.
 */
export async function scanLog(
  disk: Disk,
  dir: string,
  segments: readonly SegmentName[],
  onRecord: OnRecord,
): Promise<LogEnd> {
  let end: LogEnd = { offset: 0, crc: 0, torn: undefined, hasRemnant: false };
  for (let i = 0; i < segments.length; i++) {
    const segment = segments[i] as SegmentName;
    const file = await disk.open(`${dir}/${segment.name}`, { readOnly: true });
    try {
      const scan = new SegmentScan(segment, file, await file.size(), end.crc, i === 0);
      end = await scan.run(i === segments.length - 1, onRecord);
      // A segment gets its name only when its head is durable, so this is never a torn write.
      if (i > 0 && end.offset === 0) {
        throw new WalError("corrupt", file.path, 0, "the segment's first record is lost", advice);
      }
    } finally {
      await file.close();
    }
  }
  return end;
}

class SegmentScan implements ScanPlace {
  readonly segment: SegmentName;
  readonly #file: File;
  readonly #size: number;
  readonly #isFirst: boolean;
  #crc: number;
  #offset = 0;
  #chunk: Uint8Array = new Uint8Array(0);
  #chunkAt = 0;

  constructor(segment: SegmentName, file: File, size: number, crc: number, isFirst: boolean) {
    this.segment = segment;
    this.#file = file;
    this.#size = size;
    this.#crc = crc;
    this.#isFirst = isFirst;
  }

  get offset(): number {
    return this.#offset;
  }

  get crc(): number {
    return this.#crc;
  }

  async run(isLast: boolean, onRecord: OnRecord): Promise<LogEnd> {
    const bad = (what: string): WalError =>
      new WalError("corrupt", this.#file.path, this.#offset, what, advice);
    for (;;) {
      const left = this.#size - this.#offset;
      if (left === 0) return this.#end(undefined);
      if (left < frameHeaderBytes) {
        if (isLast) return this.#end("the file ends within a frame header");
        throw bad("the file ends within a frame header");
      }
      // A record and the rest of its sector come from one read, because a running member may be appending.
      if (!this.#holds(sectorBytes)) await this.#load(sectorBytes);
      const header = decodeFrameHeader(this.#chunk, this.#offset - this.#chunkAt);
      if (header.size === 0) return isLast ? await this.#endAtZero(bad) : this.#end(undefined);
      const frame = frameHeaderBytes + header.size + header.pad;
      if (frame > left) {
        await this.#load(Math.min(left, chunkBytes));
        const there = this.#bytes(Math.min(left, chunkBytes));
        if (isLast && hasTrueLength(there, this.#offset, header.size)) {
          return this.#end(`a record of ${header.size} bytes runs past the end of the file`);
        }
        throw bad(`a record claims ${header.size} bytes where ${left} are left`);
      }
      if (!this.#holds(frame + sectorBytes)) await this.#load(frame + sectorBytes);
      const problem = this.#record(this.#bytes(frame), header.size, onRecord, bad);
      if (problem !== undefined) {
        const there = this.#bytes(frame + sectorBytes);
        const isTorn =
          isLast &&
          hasTrueLength(there, this.#offset, header.size) &&
          hasZeroSector(there, this.#offset, frameHeaderBytes + header.size);
        if (isTorn) return this.#end(problem, await this.#hasRemnant(frame));
        throw bad(problem);
      }
      this.#offset += frame;
    }
  }

  /** A sector is written whole, so nothing follows the log's end within its sector. */
  async #endAtZero(bad: (what: string) => WalError): Promise<LogEnd> {
    const there = this.#bytes(sectorBytes);
    if (!isZero(there, 0, sectorEnd(there, this.#offset, 0))) throw bad("a record has no length");
    const hasRemnant = await this.#hasRemnant(0);
    return this.#end(hasRemnant ? "other bytes follow a sector of zeros" : undefined, hasRemnant);
  }

  /** Verifies one record and passes it to `onRecord`. Returns the problem, if any. */
  #record(
    frame: Uint8Array,
    size: number,
    onRecord: OnRecord,
    bad: (what: string) => WalError,
  ): string | undefined {
    let record: walpb.Record;
    try {
      record = walpb.decodeRecord(frame.subarray(frameHeaderBytes, frameHeaderBytes + size));
    } catch (error) {
      if (error instanceof ProtoError) return `the record cannot be decoded (${error.message})`;
      throw error;
    }
    if (record.type === RecordType.crc) {
      const isHead = this.#offset === 0 && this.#isFirst;
      if (!isHead && record.crc !== this.#crc) {
        return "the segment does not continue the checksum of the previous segment";
      }
      this.#crc = record.crc;
      return undefined;
    }
    const crc = crc32c(record.data, this.#crc);
    if (crc !== record.crc) return "the record's checksum is wrong";
    onRecord(record.type, record.data, bad, this);
    this.#crc = crc;
    return undefined;
  }

  #end(torn: string | undefined, hasRemnant = false): LogEnd {
    return { offset: this.#offset, crc: this.#crc, torn, hasRemnant };
  }

  /** Whether anything but zeros follows the next `skipped` bytes. */
  async #hasRemnant(skipped: number): Promise<boolean> {
    const length = skipped + gapBytesMax;
    if (!this.#holds(length)) await this.#load(length);
    const there = this.#bytes(length);
    return !isZero(there, skipped, there.byteLength);
  }

  /** Whether the chunk has `length` bytes at the present offset, or all up to the end of the file. */
  #holds(length: number): boolean {
    return Math.min(this.#size, this.#offset + length) <= this.#chunkAt + this.#chunk.byteLength;
  }

  async #load(length: number): Promise<void> {
    this.#chunk = await this.#file.read(this.#offset, Math.max(length, chunkBytes));
    this.#chunkAt = this.#offset;
  }

  /** Bytes of the chunk; they stay valid, since chunks are never reused. */
  #bytes(length: number): Uint8Array {
    const from = this.#offset - this.#chunkAt;
    return this.#chunk.subarray(from, from + length);
  }
}

/**
 * Whether a bad frame's length can be the one that was written. A length field lies
 * within one sector and is never torn, so the surviving part of the record's head must agree with
 * it. The file may end within the head, or the head's second sector may be lost. A disagreement
 * means a corrupt length, and truncating there would lose valid records.
 */
function hasTrueLength(there: Uint8Array, offset: number, size: number): boolean {
  const head = there.subarray(frameHeaderBytes, frameHeaderBytes + recordHeadMax);
  if (isZero(head, 0, head.byteLength)) return true;
  const inSector = sectorBytes - ((offset + frameHeaderBytes) % sectorBytes);
  const isLost = inSector < head.byteLength && isZero(head, inSector, head.byteLength);
  return agrees(isLost ? head.subarray(0, inSector) : head, size);
}

/** Whether a Record of `size` bytes can begin with `head`, which may be truncated. */
function agrees(head: Uint8Array, size: number): boolean {
  let p = 0;
  const isNext = (byte: number): boolean => p >= head.byteLength || head[p++] === byte;
  /** Undefined when the number does not end within `head`. */
  const varint = (): number | undefined => {
    let value = 0;
    for (let scale = 1; p < head.byteLength; scale *= 128) {
      const byte = head[p++] as number;
      value += (byte & 127) * scale;
      if (byte < 128) return value;
    }
    return undefined;
  };
  if (!isNext(8)) return false;
  // A crc record is never torn: it begins a segment, and segments are created atomically.
  if (varint() === RecordType.crc) return false;
  if (!isNext(16)) return false;
  varint();
  if (!isNext(26)) return false;
  const length = varint();
  return length === undefined || p + length === size;
}

/** Whether the frame of `length` bytes has zeros from its header or a sector's beginning to that sector's end. */
function hasZeroSector(there: Uint8Array, offset: number, length: number): boolean {
  for (let from = frameHeaderBytes; from < length; from = sectorEnd(there, offset, from)) {
    if (isZero(there, from, sectorEnd(there, offset, from))) return true;
  }
  return false;
}

/** Where the sector of byte `at` ends. `there` begins at `offset` in its file. */
const sectorEnd = (there: Uint8Array, offset: number, at: number): number =>
  Math.min(there.byteLength, at + sectorBytes - ((offset + at) % sectorBytes));

function isZero(bytes: Uint8Array, from: number, to: number): boolean {
  for (let i = from; i < to; i++) if (bytes[i] !== 0) return false;
  return true;
}
