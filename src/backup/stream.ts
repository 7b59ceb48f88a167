/** Checks, compresses and decompresses a snapshot as a stream, in bounded memory. */

import { createHash } from "node:crypto";
import type { Transform } from "node:stream";
import { pipeline } from "node:stream/promises";
import { constants, createGzip, createZstdCompress } from "node:zlib";
import { HashedTail } from "../client/index.ts";
import { isAgeFile, isArmored } from "../lib/secrets/age-file.ts";
import { SnapshotError, unpacked } from "../storage/snapshot/index.ts";
import { withoutArmor } from "./encryption/armor.ts";
import { BackupError } from "./errors.ts";
import type { Manifest } from "./types.ts";

const hashBytes = 32;
/** Large chunks mean fewer calls to the compressor's threads and to the storage. */
const chunkBytes = 256 * 1024;

/** A piece of Maintenance.Snapshot. */
export interface SnapshotPiece {
  readonly blob: Uint8Array;
  readonly remainingBytes: number;
}

/** Filled in by `checkedSnapshot`. Final once the stream has been read to its end. */
export interface PassedSnapshot {
  /** The trailing sha256 included. */
  bytes: number;
}

/**
 * Yields the snapshot's bytes. At the end it throws BackupError HashMismatch if the length is not
 * the announced one or the trailing sha256 is wrong.
 */
export async function* checkedSnapshot(
  pieces: AsyncIterable<SnapshotPiece>,
  passed: PassedSnapshot,
): AsyncGenerator<Uint8Array> {
  const tail = new HashedTail();
  let announced: number | undefined;
  for await (const { blob, remainingBytes } of pieces) {
    announced ??= blob.byteLength + Number(remainingBytes);
    passed.bytes += blob.byteLength;
    tail.update(blob);
    yield blob;
  }
  // The announced size does not include the trailing sha256.
  if (announced === undefined || passed.bytes !== announced + hashBytes) {
    throw broken(
      `${passed.bytes} bytes arrived but ${(announced ?? 0) + hashBytes} were announced`,
    );
  }
  if (!tail.matches()) throw broken("the sha256 at its end does not match the received bytes");
}

const broken = (what: string): BackupError =>
  new BackupError(
    "HashMismatch",
    `The snapshot arrived incomplete or damaged: ${what}. Nothing was stored and the cluster is untouched; ` +
      "the next run may succeed. If this repeats, check the network and the member's disk.",
    { transient: true },
  );

/** Copies the input into 256 KiB chunks. The source may reuse a buffer once the next is pulled. */
export async function* gathered(source: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  let buffer = Buffer.allocUnsafeSlow(chunkBytes);
  let used = 0;
  for await (const chunk of source) {
    for (let at = 0; at < chunk.byteLength;) {
      const some = chunk.subarray(at, at + chunkBytes - used);
      buffer.set(some, used);
      used += some.byteLength;
      at += some.byteLength;
      if (used < chunkBytes) continue;
      yield buffer;
      buffer = Buffer.allocUnsafeSlow(chunkBytes);
      used = 0;
    }
  }
  if (used > 0) yield buffer.subarray(0, used);
}

/** Calls `count` with the size of each chunk that passes. */
export async function* counted(
  chunks: AsyncIterable<Uint8Array>,
  count: (bytes: number) => void,
): AsyncGenerator<Uint8Array> {
  for await (const chunk of chunks) {
    count(chunk.byteLength);
    yield chunk;
  }
}

/** Fast levels (gzip 1, zstd 3), so that compression is not the bottleneck. */
function compressor(compression: Exclude<Manifest["compression"], "none">): Transform {
  if (compression === "gzip") return createGzip({ level: 1, chunkSize: chunkBytes });
  return createZstdCompress({
    chunkSize: chunkBytes,
    params: { [constants.ZSTD_c_checksumFlag]: 1 },
  });
}

/** Compresses `source` into `sink`, with backpressure. `encrypt` transforms the compressed bytes. */
export async function compressInto(
  source: AsyncIterable<Uint8Array>,
  compression: Manifest["compression"],
  sink: (chunk: Uint8Array) => Promise<void>,
  encrypt?: (chunks: AsyncIterable<Uint8Array>) => AsyncIterable<Uint8Array>,
): Promise<void> {
  const store = async (packed: AsyncIterable<Uint8Array>): Promise<void> => {
    const chunks = gathered(packed);
    for await (const chunk of encrypt ? gathered(encrypt(chunks)) : chunks) await sink(chunk);
  };
  if (compression === "none") await store(source);
  else await pipeline(gathered(source), compressor(compression), store);
}

/** The compression that the key's extension suggests. */
export const compressionOfKey = (key: string): Manifest["compression"] => {
  if (/\.gz(\.age)?$/.test(key)) return "gzip";
  return /\.zst(\.age)?$/.test(key) ? "zstd" : "none";
};

/** Size and hash of an object as it is stored. */
export interface StoredBytes {
  readonly sizeBytes: number;
  readonly sha256: string;
}

/** Yields the chunks, and calls `onEnd` after the last. */
export async function* measured(
  stored: AsyncIterable<Uint8Array>,
  onEnd: (stored: StoredBytes) => void,
): AsyncGenerator<Uint8Array> {
  const hash = createHash("sha256");
  let sizeBytes = 0;
  for await (const chunk of stored) {
    hash.update(chunk);
    sizeBytes += chunk.byteLength;
    yield chunk;
  }
  onEnd({ sizeBytes, sha256: hash.digest("hex") });
}

/**
 * Yields the snapshot in a stored object, and calls `onEnd` after the last byte. An age file goes
 * through `decrypt` first. Throws BackupError InvalidSnapshot when it does not decompress.
 */
export async function* decompressed(
  stored: AsyncIterable<Uint8Array>,
  onEnd: (stored: StoredBytes) => void,
  decrypt?: (chunks: AsyncIterable<Uint8Array>) => AsyncIterable<Uint8Array>,
): AsyncGenerator<Uint8Array> {
  let seen!: StoredBytes;
  const outer = gathered(
    measured(stored, (bytes) => {
      seen = bytes;
    }),
  );
  try {
    let chunks = outer;
    let first = await outer.next();
    if (decrypt !== undefined && first.done !== true && isAgeFile(first.value)) {
      const encrypted = after(first.value, outer);
      chunks = gathered(decrypt(isArmored(first.value) ? withoutArmor(encrypted) : encrypted));
      first = await chunks.next();
    }
    if (first.done !== true) yield* unpacked("The stored object", first.value, chunks);
  } catch (error) {
    if (!(error instanceof SnapshotError)) throw error;
    throw new BackupError("InvalidSnapshot", `${error.message}. Nothing was changed.`);
  } finally {
    await outer.return(undefined);
  }
  onEnd(seen);
}

/** Yields `first`, then the rest. */
export async function* after<T>(first: T, rest: AsyncIterable<T>): AsyncGenerator<T> {
  yield first;
  yield* rest;
}
