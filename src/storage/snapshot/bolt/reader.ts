// Reads and validates bbolt files.

import { asBuffer, toLatin1 } from "../../../lib/bytes/bytes.ts";
import { isAgeFile } from "../../../lib/secrets/age-file.ts";
import type { Disk, File, Row } from "../../../ports/index.ts";
import { SnapshotError } from "../types.ts";
import {
  type BoltMeta,
  bucketHeaderBytes,
  decodeMetaPage,
  defaultPageBytes,
  elementBytes,
  hasSha256,
  PageFlag,
  pageHeaderBytes,
  readPageHeader,
  readU64LE,
  sha256Bytes,
} from "./format.ts";
import { damaged, LeafDecoder, useAnother } from "./leaf.ts";
import { ReadAhead } from "./read-ahead.ts";

const depthMax = 64;

export interface Bucket {
  readonly name: string;
  /** The id of the root page, or the page itself for an inline bucket. */
  readonly root: number | Buffer;
}

/** The first leaves of a bucket, which were decoded already and need not be in the file. */
export interface TakenLeaves {
  readonly ids: number[];
  readonly decoder: LeafDecoder;
}

export interface RowsHow {
  /** The bucket must begin with these leaves. */
  readonly taken?: TakenLeaves | undefined;
  /** The rows of a chunk are valid only until the next chunk is requested. */
  readonly passing?: boolean;
}

/**
 * Reads bucket by bucket in key order, in bounded memory. A damaged structure causes a
 * SnapshotError, never a crash or an endless loop. Rows are views of read buffers.
 */
export class BoltReader {
  readonly #file: File;
  readonly meta: BoltMeta;
  readonly #name: string;
  readonly #ahead: ReadAhead;
  #bytesRead = 0;

  private constructor(file: File, name: string, meta: BoltMeta) {
    this.#file = file;
    this.#name = name;
    this.#ahead = new ReadAhead(file);
    this.meta = meta;
  }

  /** Rejects with SnapshotError if the file is not a bbolt file or is truncated. */
  static async open(disk: Disk, path: string): Promise<BoltReader> {
    const file = await disk.open(path, { readOnly: true });
    return await BoltReader.over(file, path).catch(async (error: unknown) => {
      await file.close();
      throw error;
    });
  }

  /** Like `open`, for a file that is open already. Errors call it `name`. */
  static async over(file: File, name: string): Promise<BoltReader> {
    const size = await file.size();
    if (size === 0) throw new SnapshotError("corrupt", `${name} is empty. ${useAnother}`);
    const meta = await readMeta(file);
    if (meta === undefined || meta.pageBytes < 512 || meta.pageBytes > 65536) {
      if (isAgeFile(await file.read(0, 64))) {
        const advice = "Decrypt it first: age -d -i KEY_FILE -o NEW_FILE FILE";
        throw new SnapshotError("corrupt", `${name} is encrypted with age. ${advice}`);
      }
      throw new SnapshotError(
        "corrupt",
        `${name} is not an etcd snapshot: it is not a bbolt file, or its first two pages are damaged. ` +
          "If it is an archive, unpack it. Use a file that `etcdctl snapshot save` wrote",
      );
    }
    const want = meta.highWater * meta.pageBytes;
    if (size < want) {
      throw new SnapshotError(
        "corrupt",
        `${name} was cut off: it has ${size} bytes and should have ${want} or more. ${useAnother}`,
      );
    }
    return new BoltReader(file, name, meta);
  }

  /** The size of the database, without a trailing sha256. */
  get sizeBytes(): number {
    return this.meta.highWater * this.meta.pageBytes;
  }

  /** Bytes of all pages read so far; stays below sizeBytes when each bucket is read once. */
  get bytesRead(): number {
    return this.#bytesRead;
  }

  async buckets(): Promise<Bucket[]> {
    const found: Bucket[] = [];
    const decoder = new LeafDecoder(this.#name, undefined);
    for await (const leaves of this.#leaves([this.meta.root], 0, [], false)) {
      for (const [key, value] of decoder.rows(leaves)) {
        const name = toLatin1(key);
        if (value.byteLength < bucketHeaderBytes) {
          throw this.#corrupt(`the root holds ${JSON.stringify(name)}, which is not a bucket`);
        }
        const root = readU64LE(asBuffer(value), 0);
        found.push({ name, root: root || asBuffer(value.subarray(bucketHeaderBytes)) });
      }
    }
    return found;
  }

  /** Rows of a bucket in key order, a few pages at a time. */
  async *rows({ name, root }: Bucket, how: RowsHow = {}): AsyncGenerator<readonly Row[]> {
    const { taken, passing = false } = how;
    const decoder = taken?.decoder ?? new LeafDecoder(this.#name, name);
    const left = taken?.ids.toReversed() ?? [];
    const all =
      typeof root === "number" ? this.#leaves([root], 0, left, passing) : [[this.#inline(root)]];
    for await (const leaves of all) {
      if (left.length > 0) break;
      yield decoder.rows(leaves);
    }
    if (left.length > 0) throw this.#corrupt(`bucket ${name} does not lead to page ${left.at(-1)}`);
  }

  /** Call this before closing a file that was given to `over`. */
  idle(): Promise<void> {
    return this.#ahead.idle();
  }

  async close(): Promise<void> {
    await this.idle();
    await this.#file.close();
  }

  /** The leaves below these pages. If a page is the last of `skipped`, it is taken from there and not read. */
  async *#leaves(
    ids: number[],
    depth: number,
    skipped: number[],
    passing: boolean,
    // One walk of a sound tree meets no page twice. A reader may make any number of walks.
    walk = { pagesLeft: this.meta.highWater },
  ): AsyncGenerator<Buffer[]> {
    const { pageBytes, highWater } = this.meta;
    walk.pagesLeft -= ids.length;
    if (depth > depthMax || walk.pagesLeft < 0) throw this.#corrupt("its pages form a cycle");
    const stray = ids.find((id) => id < 2 || id >= highWater);
    if (stray !== undefined) throw this.#corrupt(`it refers to page ${stray} of ${highWater}`);
    let next = 0;
    for (; next < ids.length && ids[next] === skipped.at(-1); next++) skipped.pop();
    const offsets = ids.slice(next).map((id) => id * pageBytes);
    for await (const starts of this.#ahead.from(offsets, pageBytes, passing)) {
      const leaves: Buffer[] = [];
      for (const start of starts) {
        const id = ids[next++] as number;
        const bytes = this.#sizeOf(id, start);
        const isRead = bytes <= start.length;
        const page = isRead
          ? start.subarray(0, bytes)
          : asBuffer(await this.#file.read(id * pageBytes, bytes));
        const isLeaf = readPageHeader(page, 0).flags === PageFlag.leaf;
        if (isLeaf) leaves.push(page);
        // A page that took its own read may be large.
        if (leaves.length > 0 && !(isLeaf && isRead)) yield leaves.splice(0);
        if (!isLeaf) yield* this.#leaves(this.#children(page), depth + 1, skipped, passing, walk);
      }
      if (leaves.length > 0) yield leaves;
    }
  }

  #children(page: Buffer): number[] {
    const { id, flags, count } = readPageHeader(page, 0);
    if (flags !== PageFlag.branch) {
      throw this.#corrupt(`page ${id} has flags ${flags} but should be a branch or a leaf`);
    }
    if (pageHeaderBytes + count * elementBytes > page.byteLength) {
      throw this.#corrupt(`page ${id} claims ${count} children`);
    }
    return Array.from({ length: count }, (_, i) =>
      readU64LE(page, pageHeaderBytes + i * elementBytes + 8),
    );
  }

  #inline(page: Buffer): Buffer {
    if (page.byteLength < pageHeaderBytes) throw this.#corrupt("an inline bucket is too short");
    const { flags } = readPageHeader(page, 0);
    if (flags !== PageFlag.leaf) throw this.#corrupt("an inline bucket is not a leaf");
    return page;
  }

  /** The size of a page, given bytes that begin with it. It counts as read. */
  #sizeOf(id: number, start: Buffer): number {
    const { pageBytes, highWater } = this.meta;
    const header = readPageHeader(start, 0);
    if (header.id !== id || id + header.overflow >= highWater) {
      throw this.#corrupt(`page ${id} says it is page ${header.id}`);
    }
    const bytes = (header.overflow + 1) * pageBytes;
    this.#bytesRead += bytes;
    return bytes;
  }

  #corrupt(what: string): SnapshotError {
    return damaged(this.#name, what);
  }
}

/** Returns the newer valid meta page. The offset of the second depends on the page size. */
async function readMeta(file: File): Promise<BoltMeta | undefined> {
  const first = decodeMetaPage(asBuffer(await file.read(0, defaultPageBytes)));
  const sizes = first === undefined ? [4096, 8192, 16384, 65536] : [first.pageBytes];
  for (const size of sizes) {
    const second = decodeMetaPage(asBuffer(await file.read(size, defaultPageBytes)));
    if (second !== undefined)
      return first === undefined || second.txid > first.txid ? second : first;
  }
  return first;
}

/** Returns the size of the database, and the trailing sha256 if there is one. */
export async function readSha256(
  file: File,
): Promise<{ databaseBytes: number; sha256: Uint8Array | undefined }> {
  const size = await file.size();
  if (!hasSha256(size)) return { databaseBytes: size, sha256: undefined };
  const databaseBytes = size - sha256Bytes;
  return { databaseBytes, sha256: await file.read(databaseBytes, sha256Bytes) };
}
