// Reads the rows of one table file (format.ts), and checks every block.

import { type FileHandle, open } from "node:fs/promises";
import { compareBytes, emptyBytes, toLatin1 } from "../../lib/bytes/bytes.ts";
import { Cursor } from "../../lib/bytes/varint.ts";
import { poolReads } from "../../pool/index.ts";
import { awaitedLater, type Row, type ScanRange } from "../../ports/index.ts";
import {
  BlockName,
  checksumOf,
  decodeFooter,
  footerBytes,
  type Handle,
  keySuffixBytes,
  Property,
  RowType,
  takeHandle,
  trailerBytes,
} from "./format.ts";

/** The value of a row that a table marks as deleted. Compare it by identity. */
export const deleted: Uint8Array = new Uint8Array(0);

/** One read is handled in one turn. The first is small, because most kinds have few rows. */
const readBytesMax = 512 * 1024;
const firstReadBytes = 32 * 1024;

interface Layout {
  readonly salt: number;
  readonly index: Handle;
  /** The bytes that follow each key in the index. */
  readonly indexSuffixBytes: number;
  /** The blocks after the data blocks, in the file's order, and the footer. */
  readonly others: readonly Handle[];
  readonly footer: Buffer;
}

/** Consecutive blocks, and the memory that holds them. */
interface BlockBatch {
  readonly bytes: Buffer;
  readonly memory: Buffer;
  readonly blocks: readonly Handle[];
}

export class Table {
  readonly #path: string;
  readonly #file: FileHandle;
  #layout!: Layout;

  private constructor(path: string, file: FileHandle) {
    this.#path = path;
    this.#file = file;
  }

  /** Rejects if the file is missing or damaged, or uses a feature that only RocksDB can read. */
  static async open(path: string): Promise<Table> {
    const table = new Table(path, await open(path));
    try {
      table.#layout = await table.#readLayout();
      return table;
    } catch (error) {
      await table.close();
      throw error;
    }
  }

  /**
   * The newest version of each key in the range, ascending. No chunk is empty. Rejects like RocksDB
   * if a block is damaged.
   */
  async *scan(range: ScanRange): AsyncGenerator<readonly Row[]> {
    const { salt, index, indexSuffixBytes } = this.#layout;
    const blocks = blocksOf(await this.#block(index, salt), indexSuffixBytes, range);
    const decoder = new RowDecoder();
    for await (const batch of this.#batches(blocks, range.passing === true)) {
      const rows: Row[] = [];
      for (const block of batch.blocks) decoder.decode(block, rows);
      const inRange = within(rows, range);
      if (inRange.length > 0) yield inRange;
    }
  }

  /** The whole file. Rejects like `scan`. */
  async *bytes(): AsyncGenerator<Uint8Array> {
    const { salt, index, indexSuffixBytes, others, footer } = this.#layout;
    const data = blocksOf(await this.#block(index, salt), indexSuffixBytes);
    for (const blocks of [data, others.values()]) {
      for await (const { bytes } of this.#batches(blocks, false)) yield bytes;
    }
    yield footer;
  }

  /** Reads and checks consecutive blocks. With `passing`, a batch is valid only until the next is requested. */
  async *#batches(
    handles: Iterator<Handle>,
    passing: boolean,
  ): AsyncGenerator<{ readonly bytes: Buffer; readonly blocks: readonly Buffer[] }> {
    let next = this.#readBatch(handles, firstReadBytes, undefined);
    let spare: Buffer | undefined;
    try {
      for (let batch = await next; batch !== undefined; batch = await next) {
        next = awaitedLater(this.#readBatch(handles, readBytesMax, spare));
        const { bytes, memory } = batch;
        const from = (batch.blocks[0] as Handle).at;
        const blocks = batch.blocks.map((block) =>
          this.#checked(bytes.subarray(block.at - from), block, this.#layout.salt),
        );
        yield { bytes, blocks };
        if (passing) spare = memory;
      }
    } finally {
      await next.catch(() => undefined);
    }
  }

  close(): Promise<void> {
    return this.#file.close();
  }

  async #readLayout(): Promise<Layout> {
    const at = (await this.#file.stat()).size - footerBytes;
    const footer = await this.#read(Buffer.alloc(footerBytes), at);
    const decoded = decodeFooter(footer, at);
    if (decoded === undefined) throw new Error(`${this.#path} has an unknown footer`);
    const { salt, metaindexBytes: size } = decoded;
    const metaindex = { at: at - trailerBytes - size, size };
    const blocks = named(await this.#block(metaindex, salt));
    const handleOf = (name: string): Handle =>
      takeHandle(new Cursor(blocks.get(name) ?? emptyBytes));
    const properties = named(await this.#block(handleOf(BlockName.properties), salt));
    const flag = (name: string): number | undefined => properties.get(name)?.[0];
    const isPlain = flag(Property.indexType) === 0 && flag(Property.indexHasNoLengths) === 1;
    if (!isPlain || blocks.has(BlockName.rangeDeletions)) {
      throw new Error(`${this.#path} has range deletions or an unknown index`);
    }
    if (toLatin1(properties.get(Property.compression) ?? emptyBytes) !== "NoCompression") {
      throw new Error(`${this.#path} is compressed`);
    }
    // A scan finds blocks by the restarts of the index, so it would skip those without one.
    const index = handleOf(BlockName.index);
    const restarts = restartCount(await this.#read(Buffer.alloc(4), index.at + index.size - 4));
    if (restarts !== new Cursor(properties.get(Property.dataBlocks) ?? emptyBytes).number()) {
      throw new Error(`${this.#path} has an index without a restart for each block`);
    }
    const indexSuffixBytes = flag(Property.indexHasUserKeys) === 1 ? 0 : keySuffixBytes;
    const others = [...Array.from(blocks.keys(), handleOf), metaindex].sort((a, b) => a.at - b.at);
    return { salt, index, indexSuffixBytes, others, footer };
  }

  /** Takes about `bytes` of blocks, and reads them into `spare` if they fit. Undefined after the last. */
  async #readBatch(
    all: Iterator<Handle>,
    bytes: number,
    spare: Buffer | undefined,
  ): Promise<BlockBatch | undefined> {
    const blocks: Handle[] = [];
    let size = 0;
    for (let next = all.next(); next.done !== true; next = all.next()) {
      blocks.push(next.value);
      size = next.value.at + next.value.size + trailerBytes - (blocks[0] as Handle).at;
      if (size >= bytes) break;
    }
    if (blocks[0] === undefined) return undefined;
    const fits = spare !== undefined && spare.length >= size;
    const memory = fits ? spare : Buffer.allocUnsafeSlow(size + (size >>> 4));
    return { bytes: await this.#read(memory.subarray(0, size), blocks[0].at), memory, blocks };
  }

  async #block(block: Handle, salt: number): Promise<Buffer> {
    const bytes = await this.#read(Buffer.allocUnsafeSlow(block.size + trailerBytes), block.at);
    return this.#checked(bytes, block, salt);
  }

  async #read(buffer: Buffer, at: number): Promise<Buffer> {
    for (let have = 0; have < buffer.length;) {
      const { bytesRead } = await poolReads.run(() =>
        this.#file.read(buffer, have, buffer.length - have, at + have),
      );
      if (bytesRead === 0) throw this.#corruption("truncated block read", at);
      have += bytesRead;
    }
    return buffer;
  }

  /** Returns the block at the start of `bytes`, without its trailer. */
  #checked(bytes: Buffer, { at, size }: Handle, salt: number): Buffer {
    if (checksumOf(bytes.subarray(0, size + 1), at, salt) !== bytes.readUInt32LE(size + 1)) {
      throw this.#corruption("block checksum mismatch", at);
    }
    if (bytes[size] !== 0) throw new Error(`${this.#path} is compressed`);
    return bytes.subarray(0, size);
  }

  /** With the binding's words and code, which the member takes for damage. */
  #corruption(what: string, at: number): Error {
    return Object.assign(new Error(`${what} in ${this.#path} offset ${at}`), { code: "EIO" });
  }
}

const restartCount = (block: Buffer): number => block.readUInt32LE(block.length - 4);
const entriesEnd = (block: Buffer): number => block.length - 4 * (restartCount(block) + 1);

/** The entries of the metaindex or the properties. */
function named(block: Buffer): Map<string, Uint8Array> {
  const entries = new Map<string, Uint8Array>();
  let name = "";
  for (const cursor = new Cursor(block); cursor.at < entriesEnd(block);) {
    const shared = cursor.number();
    const rest = cursor.number();
    const valueBytes = cursor.number();
    name = name.slice(0, shared) + toLatin1(cursor.take(rest));
    entries.set(name, cursor.take(valueBytes));
  }
  return entries;
}

/** The data blocks that may hold keys of the range, or all. */
function* blocksOf(index: Buffer, suffixBytes: number, range?: ScanRange): Generator<Handle> {
  const restartsAt = entriesEnd(index);
  const entry = (i: number): { readonly key: Uint8Array; readonly block: Handle } => {
    // An index entry is a restart, so its first byte is 0.
    const cursor = new Cursor(index, index.readUInt32LE(restartsAt + 4 * i) + 1);
    const key = cursor.take(cursor.number() - suffixBytes);
    cursor.at += suffixBytes;
    return { key, block: takeHandle(cursor) };
  };
  const count = restartCount(index);
  const first = range ? countBelow(count, (i) => entry(i).key, range.gte) : 0;
  const last = range ? countBelow(count, (i) => entry(i).key, range.lt) : count;
  for (let i = first; i <= last && i < count; i++) yield entry(i).block;
}

/** How many of `count` ascending keys are below `bound`. */
export function countBelow(
  count: number,
  keyAt: (i: number) => Uint8Array,
  bound: Uint8Array,
): number {
  let low = 0;
  let high = count;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (compareBytes(keyAt(middle), bound) < 0) low = middle + 1;
    else high = middle;
  }
  return low;
}

function within(rows: readonly Row[], { gte, lt }: ScanRange): readonly Row[] {
  const keyAt = (i: number): Uint8Array => (rows[i] as Row)[0];
  return rows.slice(countBelow(rows.length, keyAt, gte), countBelow(rows.length, keyAt, lt));
}

/** Takes consecutive data blocks. The versions of one key follow each other, newest first. */
class RowDecoder {
  /** The last entry's key, with its suffix. */
  #key = new Uint8Array(64);
  #length = 0;

  /** The values are views of `block`, and the keys are copies. */
  decode(block: Buffer, rows: Row[]): void {
    const { buffer, byteOffset } = block;
    for (const cursor = new Cursor(block), end = entriesEnd(block); cursor.at < end;) {
      const shared = cursor.number();
      const length = shared + cursor.number();
      const valueBytes = cursor.number();
      const isNewKey = this.#takeKey(cursor, shared, length);
      cursor.at += valueBytes;
      if (!isNewKey) continue;
      const key = Buffer.allocUnsafe(length - keySuffixBytes);
      for (let i = 0; i < key.length; i++) key[i] = this.#key[i]!;
      const type = this.#key[key.length];
      if (type === RowType.value) {
        rows.push([key, new Uint8Array(buffer, byteOffset + cursor.at - valueBytes, valueBytes)]);
      } else if (type === RowType.deletion) rows.push([key, deleted]);
      else throw new Error(`a table has a row of the unknown type ${type}`);
    }
  }

  /** Returns whether the key differs from the last one, apart from its suffix. */
  #takeKey(cursor: Cursor, shared: number, length: number): boolean {
    if (length > this.#key.length) {
      const larger = new Uint8Array(2 * length);
      larger.set(this.#key);
      this.#key = larger;
    }
    const key = this.#key;
    let isNew = length !== this.#length;
    for (let i = shared; i < length; i++) {
      const byte = cursor.bytes[cursor.at++]!;
      isNew ||= byte !== key[i] && i < length - keySuffixBytes;
      key[i] = byte;
    }
    this.#length = length;
    return isNew;
  }
}
