// Makes a RocksDB folder from sorted rows, by writing its files (src/storage/tables/DESIGN.md#writing).

import { randomInt } from "node:crypto";
import { awaitedLater, type Disk, type File, type Row } from "../../ports/index.ts";
import { tableName } from "./format.ts";
import { encodeManifest, type ManifestTable, manifestName, manifestNumber } from "./manifest.ts";
import { TableEncoder } from "./table-encoder.ts";

/** The size of the tables that RocksDB's merges write. */
export const defaultTableBytes = 64 * 2 ** 20;
/** Each piece is synced by itself. So a running member's log never waits behind a whole table. */
export const pieceBytes = 4 * 2 ** 20;
export const piecesInFlight = 2;
export const bottomLevel = 6;
/** A piece ends with the block that takes it to its size. */
const bufferBytes = pieceBytes + 64 * 1024;

interface OpenTable {
  readonly number: number;
  readonly file: File;
  readonly encoder: TableEncoder;
}

/**
 * Creates `dir` and makes it durable. The byte `prefix` precedes every key. The keys must
 * ascend. No chunk is kept. After a rejection, no file is open, and the folder is of no use.
 */
export async function writeFolder(
  disk: Disk,
  dir: string,
  prefix: number,
  chunks: AsyncIterable<readonly Row[]>,
  tableBytes = defaultTableBytes,
): Promise<void> {
  await disk.mkdir(dir);
  const tables = await new TablesWriter(disk, dir, prefix).write(chunks, tableBytes);
  await finishFolder(disk, dir, tables);
}

/** Makes `dir`, whose tables are durable, a RocksDB folder. */
export async function finishFolder(
  disk: Disk,
  dir: string,
  tables: readonly ManifestTable[],
): Promise<void> {
  await writeFile(disk, `${dir}/${manifestName}`, encodeManifest(tables));
  await writeFile(disk, `${dir}/CURRENT`, Buffer.from(`${manifestName}\n`));
  await disk.syncDir(dir);
}

async function writeFile(disk: Disk, path: string, bytes: Uint8Array): Promise<void> {
  const file = await disk.open(path, { create: true });
  await file.writeDurably([bytes], 0).finally(() => file.close());
}

/** Adds rows from `from` on until a piece or the table is full. Returns the next row. */
function fill(
  encoder: TableEncoder,
  rows: readonly Row[],
  from: number,
  tableBytes: number,
): number {
  let at = from;
  do {
    const row = rows[at++] as Row;
    encoder.add(row[0], row[1]);
  } while (at < rows.length && encoder.size < tableBytes && encoder.readyBytes < pieceBytes);
  return at;
}

/** Encodes the next piece while the disk writes the last ones. */
class TablesWriter {
  readonly #disk: Disk;
  readonly #dir: string;
  readonly #prefix: number;
  readonly #written: ManifestTable[] = [];
  /** Oldest first. Each resolves with its buffer, which can then be used again. */
  readonly #writes: Promise<Buffer>[] = [];
  /** Each file is closed after its last write. */
  readonly #closes: Promise<void>[] = [];
  #table: OpenTable | undefined;
  /** The buffer that the encoder fills. */
  #buffer: Buffer = Buffer.allocUnsafeSlow(bufferBytes);

  constructor(disk: Disk, dir: string, prefix: number) {
    this.#prefix = prefix;
    this.#disk = disk;
    this.#dir = dir;
  }

  async write(chunks: AsyncIterable<readonly Row[]>, tableBytes: number): Promise<ManifestTable[]> {
    try {
      for await (const rows of chunks) {
        for (let at = 0; at < rows.length;) {
          const table = this.#table ?? (await this.#begin());
          at = fill(table.encoder, rows, at, tableBytes);
          if (table.encoder.size >= tableBytes) await this.#end(table);
          else if (table.encoder.readyBytes >= pieceBytes) await this.#send(table);
        }
        this.#table?.encoder.copyLastKey();
      }
      if (this.#table !== undefined) await this.#end(this.#table);
      await Promise.all([...this.#writes, ...this.#closes]);
      return this.#written;
    } finally {
      if (this.#table !== undefined) this.#close(this.#table);
      await Promise.allSettled(this.#closes);
    }
  }

  async #begin(): Promise<OpenTable> {
    const number = manifestNumber + 1 + this.#written.length;
    const file = await this.#disk.open(`${this.#dir}/${tableName(number)}`, { create: true });
    this.#table = {
      number,
      file,
      encoder: new TableEncoder(randomInt(1, 2 ** 32), this.#prefix, this.#buffer),
    };
    return this.#table;
  }

  async #send({ file, encoder }: OpenTable): Promise<void> {
    const oldest = this.#writes.length >= piecesInFlight ? this.#writes.shift() : undefined;
    const filled = this.#buffer;
    this.#buffer = (await oldest) ?? Buffer.allocUnsafeSlow(bufferBytes);
    const { bytes, at } = encoder.take(this.#buffer);
    this.#writes.push(awaitedLater(file.writeDurably([bytes], at).then(() => filled)));
  }

  async #end(table: OpenTable): Promise<void> {
    const { number, encoder } = table;
    encoder.finish();
    await this.#send(table);
    this.#written.push({
      level: bottomLevel,
      number,
      size: encoder.size,
      ...encoder.keys,
      sequences: [0, 0],
    });
    this.#close(table);
  }

  #close({ file }: OpenTable): void {
    this.#table = undefined;
    this.#closes.push(awaitedLater(Promise.allSettled(this.#writes).then(() => file.close())));
  }
}
