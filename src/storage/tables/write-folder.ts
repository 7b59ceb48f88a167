// Makes a RocksDB folder from sorted rows, by writing its files (src/storage/tables/DESIGN.md#writing).

import { randomInt } from "node:crypto";
import { awaitedLater } from "../../lib/caught.ts";
import type { Disk, File, Row } from "../../ports/index.ts";
import { tableName } from "./format.ts";
import { encodeManifest, manifestName, manifestNumber, type WrittenTable } from "./manifest.ts";
import { TableEncoder } from "./table-encoder.ts";

/** The size of the tables that RocksDB's merges write. */
const defaultTableBytes = 64 * 2 ** 20;
/** Each piece is synced by itself. So a running member's log never waits behind a whole table. */
const pieceBytes = 4 * 2 ** 20;
const piecesInFlight = 2;
/** A piece ends with the block that takes it to its size. */
const bufferBytes = pieceBytes + 64 * 1024;

interface OpenTable {
  readonly number: number;
  readonly file: File;
  readonly encoder: TableEncoder;
}

/**
 * Creates `dir` and makes it durable. Keys must ascend and stay valid. A value may change once the
 * next chunk is requested. After a rejection, no file is open, and the folder is of no use.
 */
export async function writeFolder(
  disk: Disk,
  dir: string,
  chunks: AsyncIterable<readonly Row[]>,
  tableBytes = defaultTableBytes,
): Promise<void> {
  await disk.mkdir(dir);
  const tables = await new TablesWriter(disk, dir).write(chunks, tableBytes);
  await writeFile(disk, `${dir}/${manifestName}`, encodeManifest(tables));
  await writeFile(disk, `${dir}/CURRENT`, Buffer.from(`${manifestName}\n`));
  await disk.syncDir(dir);
}

async function writeFile(disk: Disk, path: string, bytes: Uint8Array): Promise<void> {
  const file = await disk.open(path, { create: true });
  await file.writeDurably([bytes], 0).finally(() => file.close());
}

/** Encodes the next piece while the disk writes the last ones. */
class TablesWriter {
  readonly #disk: Disk;
  readonly #dir: string;
  readonly #written: WrittenTable[] = [];
  /** Oldest first. Each resolves with its buffer, which can then be used again. */
  readonly #writes: Promise<Buffer>[] = [];
  /** Each file is closed after its last write. */
  readonly #closes: Promise<void>[] = [];
  #table: OpenTable | undefined;
  /** The buffer that the encoder fills. */
  #buffer: Buffer = Buffer.allocUnsafeSlow(bufferBytes);

  constructor(disk: Disk, dir: string) {
    this.#disk = disk;
    this.#dir = dir;
  }

  async write(chunks: AsyncIterable<readonly Row[]>, tableBytes: number): Promise<WrittenTable[]> {
    try {
      for await (const rows of chunks) {
        for (const [key, value] of rows) {
          const table = this.#table ?? (await this.#begin());
          table.encoder.add(key, value);
          if (table.encoder.size >= tableBytes) await this.#end(table);
          else if (table.encoder.readyBytes >= pieceBytes) await this.#send(table);
        }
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
    this.#table = { number, file, encoder: new TableEncoder(randomInt(1, 2 ** 32), this.#buffer) };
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
    const { size, lastKey, firstKey = lastKey } = encoder;
    const keys = { firstKey: Uint8Array.from(firstKey), lastKey: Uint8Array.from(lastKey) };
    this.#written.push({ number, size, ...keys });
    this.#close(table);
  }

  #close({ file }: OpenTable): void {
    this.#table = undefined;
    this.#closes.push(awaitedLater(Promise.allSettled(this.#writes).then(() => file.close())));
  }
}
