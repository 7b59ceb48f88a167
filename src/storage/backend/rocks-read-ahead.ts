// Brings RocksDB's tables into the page cache once gets need them (src/storage/backend/DESIGN.md#reading-ahead).

import { open } from "node:fs/promises";
import { totalmem } from "node:os";
import { join } from "node:path";
import { poolReads } from "../../pool/index.ts";
import { runsOf, tableName } from "../tables/index.ts";
import { count, type EngineFiles } from "./rocks-space.ts";

/** As much as a merge has in flight. */
const pieceBytes = 1024 * 1024;
/** Cloud volumes count up to this much as one operation, so reading ahead costs about as many as the gets. */
const bytesPerGet = 256 * 1024;
/** The credit at which the tables are looked at: about one table. */
const leastCreditBytes = 256 * bytesPerGet;

/** What the process leaves to the page cache, in its cgroup or on its machine. */
const cacheRoomBytes = (): number =>
  Math.min(process.constrainedMemory() || Infinity, totalmem()) - process.memoryUsage.rss();

type Tables = Pick<EngineFiles, "db" | "dir">;

export class ReadAhead {
  readonly #engine: Tables;
  readonly #roomBytes: () => number;
  /** What the gets have earned, less what was read. */
  #creditBytes = 0;
  #isReading = false;
  /** The numbers of the live tables that were read. */
  #read = new Set<number>();
  /** RocksDB's version of the tables when none was last left to read. */
  #doneVersion: number | undefined;

  constructor(engine: Tables, roomBytes = cacheRoomBytes) {
    this.#engine = engine;
    this.#roomBytes = roomBytes;
  }

  /** Call this with the number of keys of each get, which need not wait for it. Never rejects. */
  async earn(gets: number): Promise<void> {
    this.#creditBytes += gets * bytesPerGet;
    if (this.#isReading || this.#creditBytes < leastCreditBytes) return;
    this.#isReading = true;
    try {
      while (this.#creditBytes > 0) {
        const table = await this.#nextTable();
        if (table === undefined) break;
        this.#creditBytes -= table.size;
        this.#read.add(table.number);
        await this.#readTable(table.number, table.size);
      }
    } catch {
      // A merge has deleted the table, or the engine is closed. The gets themselves report a failing disk.
    }
    // Credit is not saved for later tables, which no get may need.
    this.#creditBytes = Math.min(this.#creditBytes, 0);
    this.#isReading = false;
  }

  /** The newest table that was not read. Undefined also if the tables would push each other out of the cache. */
  async #nextTable(): Promise<{ readonly number: number; readonly size: number } | undefined> {
    const { db } = this.#engine;
    const version = await count(db(), "current-super-version-number");
    if (version === this.#doneVersion) return undefined;
    const tables = runsOf(String(await db().getProperty("rocksdb.sstables"))).flat();
    this.#read = new Set(tables.map((table) => table.number).filter((it) => this.#read.has(it)));
    const fits = tables.reduce((bytes, table) => bytes + table.size, 0) <= this.#roomBytes();
    const next = fits ? tables.find((table) => !this.#read.has(table.number)) : undefined;
    if (next === undefined) this.#doneVersion = version;
    return next;
  }

  async #readTable(number: number, sizeBytes: number): Promise<void> {
    const { db, dir } = this.#engine;
    await using file = await poolReads.run(() => open(join(dir, tableName(number))));
    const piece = Buffer.allocUnsafeSlow(Math.min(pieceBytes, sizeBytes));
    for (let at = 0; at < sizeBytes; at += pieceBytes) {
      // Throws once the engine is closed.
      db();
      await poolReads.run(() => file.read(piece, 0, piece.byteLength, at));
    }
  }
}
