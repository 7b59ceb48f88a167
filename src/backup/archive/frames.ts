/**
 * A segment is a sequence of frames. Numbers are 32 bits, big-endian:
 *
 *   "QUOINLOG" | format | header's length | body's length | header | body | sha256 of all before it
 *
 * That envelope is the same in every format, so damage is never taken for a newer format. In format 1 the
 * header is JSON. The body is compressed, then encrypted. Inside it are the header's sha256 and each LogBatch
 * with its length. Format 2 has the same bytes, and says that a replay must apply quotas.
 *
 * Terms: src/backup/archive/DESIGN.md#terms
 */

import { createHash } from "node:crypto";
import { promisify } from "node:util";
import { gunzip, gzip, zstdCompress, zstdDecompress } from "node:zlib";
import { messageOf } from "../../lib/caught.ts";
import { quoinpb } from "../../proto/index.ts";
import {
  absentOr,
  checksum,
  count,
  encryptionShape,
  is,
  objectOf,
  parseObject,
  type Shape,
  text,
  timeMsMax,
  upTo,
  wrongField,
} from "../catalog/shapes.ts";
import type { Keyring } from "../encryption/keyring.ts";
import { BackupError, isOf } from "../errors.ts";
import type { Manifest } from "../types.ts";

/** Where a history's log ends. */
export interface HistoryEnd {
  readonly last: quoinpb.Position;
  /** After the entry `last`. 0 if it is unknown. */
  readonly revision: number;
  /** Every entry that was committed before this time is in the log. 0 if that is not known. */
  readonly endMs: number;
}

export interface FrameHeader extends HistoryEnd, Pick<Manifest, "compression" | "encryption"> {
  readonly history: string;
  /** The entry before the frame's first. */
  readonly after: quoinpb.Position;
  readonly dueMs: number;
  /** The body's size before compression. */
  readonly plainBytes: number;
}

export interface SegmentFrame {
  readonly header: FrameHeader;
  /** All of the frame, as it is stored. */
  readonly bytes: Buffer;
}

/** Describes the damage in a segment. The caller adds what that means for the user. */
export class SegmentDamage extends Error {}

const magic = Buffer.from("QUOINLOG");
/** A frame gets the lowest format that its batches allow. */
export const formatMax = 2;
const startBytes = magic.length + 12;
const hashBytes = 32;
const headerBytesMax = 64 << 10;
/** A frame is cut at a few MiB, but holds at least one batch, and a batch at least one request. */
const bodyBytesMax = 256 << 20;

const sha256 = (bytes: Uint8Array): Buffer => createHash("sha256").update(bytes).digest();

function uint32(value: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32BE(value);
  return bytes;
}

interface BodyCodec {
  pack(plain: Buffer): Promise<Buffer>;
  unpack(packed: Buffer, limit: { maxOutputLength: number }): Promise<Buffer>;
}

const codecs: Readonly<Record<Manifest["compression"], BodyCodec>> = {
  none: { pack: async (plain) => plain, unpack: async (packed) => packed },
  gzip: { pack: (plain) => promisify(gzip)(plain, { level: 1 }), unpack: promisify(gunzip) },
  zstd: { pack: promisify(zstdCompress), unpack: promisify(zstdDecompress) },
};

async function* once(bytes: Uint8Array): AsyncGenerator<Uint8Array> {
  yield bytes;
}

const joined = async (chunks: AsyncIterable<Uint8Array>): Promise<Buffer> =>
  Buffer.concat(await Array.fromAsync(chunks));

export async function encodeFrame(
  fields: Omit<FrameHeader, "plainBytes" | "encryption">,
  batches: readonly quoinpb.LogBatch[],
  keys: Keyring,
): Promise<Buffer> {
  const parts = batches.map(quoinpb.encodeLogBatch).flatMap((it) => [uint32(it.length), it]);
  const plainBytes = parts.reduce((sum, it) => sum + it.length, hashBytes);
  const { encryption } = keys;
  const header = Buffer.from(JSON.stringify({ ...fields, plainBytes, encryption }));
  const packed = await codecs[fields.compression].pack(Buffer.concat([sha256(header), ...parts]));
  const body = encryption === undefined ? packed : await joined(keys.encrypt(once(packed)));
  if (header.length > headerBytesMax || Math.max(plainBytes, body.length) > bodyBytesMax) {
    throw new BackupError(
      "InvalidConfig",
      `The log after entry ${fields.after.index} was not archived: it has a request of over 256 MiB, or ` +
        "too many recipients. Lower --max-request-bytes or use fewer recipients.",
    );
  }
  const format = batches.reduce((most, it) => Math.max(most, it.format), 1);
  const sizes = [format, header.length, body.length].map(uint32);
  const frame = Buffer.concat([magic, ...sizes, header, body, Buffer.alloc(hashBytes)]);
  sha256(frame.subarray(0, -hashBytes)).copy(frame, frame.length - hashBytes);
  return frame;
}

export const newerFormat = (key: string, found: string): BackupError =>
  new BackupError(
    "InvalidSnapshot",
    `${key} has the archive format ${found}, which this Quoin cannot read. It was left as it is. ` +
      "Use the release that wrote it, or a newer one.",
  );

/** Yields each frame once its checksum has matched. Holds one at a time. Throws SegmentDamage. */
export async function* framesIn(
  key: string,
  stored: AsyncIterable<Uint8Array>,
): AsyncGenerator<SegmentFrame> {
  let waiting: Uint8Array[] = [];
  let have = 0;
  let wanted = startBytes;
  for await (const chunk of stored) {
    waiting.push(chunk);
    have += chunk.length;
    if (have < wanted) continue;
    let rest = Buffer.concat(waiting);
    for (wanted = frameLength(rest); rest.length >= wanted; wanted = frameLength(rest)) {
      yield parseFrame(key, rest.subarray(0, wanted));
      rest = rest.subarray(wanted);
    }
    waiting = [rest];
    have = rest.length;
  }
  if (have > 0) throw new SegmentDamage("it ends within a frame");
}

const headerLength = (frame: Buffer): number => frame.readUInt32BE(magic.length + 4);

/**
 * The length of the frame at the start of `bytes`. If `bytes` is too short for that, the length of
 * the fixed start.
 */
function frameLength(bytes: Buffer): number {
  if (bytes.length < startBytes) return startBytes;
  const header = headerLength(bytes);
  const body = bytes.readUInt32BE(magic.length + 8);
  if (
    !magic.equals(bytes.subarray(0, magic.length)) ||
    header > headerBytesMax ||
    body > bodyBytesMax
  )
    throw new SegmentDamage("it has bytes that are no frame");
  return startBytes + header + body + hashBytes;
}

const headerIn = (frame: Buffer): Buffer =>
  frame.subarray(startBytes, startBytes + headerLength(frame));

export const positionShape = objectOf({
  index: count,
  term: count,
  checksum,
  prior: absentOr(checksum),
});

const headerShape: Shape = {
  history: text,
  after: positionShape,
  last: positionShape,
  revision: count,
  endMs: upTo(timeMsMax),
  dueMs: upTo(timeMsMax),
  compression: is(/^(none|gzip|zstd)$/),
  encryption: encryptionShape,
  plainBytes: (value) => upTo(bodyBytesMax)(value) && (value as number) >= hashBytes,
};

function parseFrame(key: string, bytes: Buffer): SegmentFrame {
  if (!sha256(bytes.subarray(0, -hashBytes)).equals(bytes.subarray(-hashBytes)))
    throw new SegmentDamage("a frame does not match its sha256");
  const found = bytes.readUInt32BE(magic.length);
  if (found < 1 || found > formatMax) throw newerFormat(key, String(found));
  const fields = parseObject(headerIn(bytes)) ?? {};
  const wrong = wrongField(fields, headerShape);
  if (wrong !== undefined)
    throw new SegmentDamage(`a frame's field ${wrong} is missing or invalid`);
  return { header: fields as unknown as FrameHeader, bytes };
}

/** Rejects with SegmentDamage, or with BackupError KeyMissing. */
export async function decodeFrame(
  key: string,
  { header, bytes }: SegmentFrame,
  keys: Keyring,
): Promise<quoinpb.LogBatch[]> {
  const { encryption, compression, plainBytes } = header;
  try {
    let body = bytes.subarray(startBytes + headerLength(bytes), -hashBytes);
    if (encryption !== undefined) {
      keys.assertPrivateKey({ key, encryption });
      body = await joined(keys.decrypt({ key, encryption }, once(body)));
    }
    const plain = await codecs[compression].unpack(body, { maxOutputLength: plainBytes });
    if (
      plain.length !== plainBytes ||
      !sha256(headerIn(bytes)).equals(plain.subarray(0, hashBytes))
    )
      throw new SegmentDamage("a frame's body belongs to another header");
    const batches: quoinpb.LogBatch[] = [];
    for (let at = hashBytes; at < plain.length;) {
      const end = at + 4 + plain.readUInt32BE(at);
      batches.push(quoinpb.decodeLogBatch(plain.subarray(at + 4, end)));
      at = end;
    }
    return batches;
  } catch (error) {
    if (error instanceof SegmentDamage || isOf(error, ["KeyMissing"])) throw error;
    const why = isOf(error, ["HashMismatch"]) ? "it does not decrypt" : messageOf(error);
    throw new SegmentDamage(`a frame's body cannot be read (${why})`);
  }
}
