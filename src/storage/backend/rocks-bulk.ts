// Decides whether a scan of many rows reads RocksDB's tables by itself, and opens them.

import type RocksDB from "rocksdb-native";
import { errorOf } from "../../lib/caught.ts";
import type { SpaceReserve } from "../../ports/index.ts";
import { TableSet } from "../tables/index.ts";
import { count, freeBytesAt, makeRoomForLog, unmergedTablesMax } from "./rocks-space.ts";

/** A merge deletes a listed table only if it ends in the moment before the table is opened. */
const attempts = 3;

export class BulkTables {
  readonly #db: RocksDB;
  readonly #dir: string;
  readonly #memtableBytes: number;
  readonly #onError: ((error: Error) => void) | undefined;
  readonly #reserve: SpaceReserve | undefined;
  /** Each flush blocks a thread of the pool, so only one runs, and all who came meanwhile share the next. */
  #running: Promise<unknown> = Promise.resolve();
  #next: Promise<boolean> | undefined;

  /** `onError` is told of each error that leaves the reading to the binding. */
  constructor(
    db: RocksDB,
    dir: string,
    memtableBytes: number,
    reserve: SpaceReserve | undefined,
    onError?: (error: Error) => void,
  ) {
    this.#reserve = reserve;
    this.#onError = onError;
    this.#db = db;
    this.#dir = dir;
    this.#memtableBytes = memtableBytes;
  }

  /**
   * The tables, with all batches that were written before this call. Undefined if the binding must
   * do the reading (src/storage/tables/DESIGN.md#reading). It then also reports any damage.
   */
  async open(): Promise<TableSet | undefined> {
    // The binding reads a small engine in less time than a flush takes.
    if ((await count(this.#db, "total-sst-files-size")) < this.#memtableBytes / 4) return undefined;
    if (!(await this.#flushed())) return undefined;
    for (let attempt = 1; ; attempt++) {
      const listing = String(await this.#db.getProperty("rocksdb.sstables"));
      try {
        return await TableSet.open(this.#dir, listing);
      } catch (error) {
        const isGone = (error as NodeJS.ErrnoException).code === "ENOENT";
        if (isGone && attempt < attempts) continue;
        this.#onError?.(errorOf(error));
        return undefined;
      }
    }
  }

  #flushed(): Promise<boolean> {
    if (this.#next !== undefined) return this.#next;
    this.#next = this.#running.then(() => {
      this.#next = undefined;
      return this.#flush().catch((error: unknown) => {
        this.#onError?.(errorOf(error));
        return false;
      });
    });
    this.#running = this.#next;
    return this.#next;
  }

  async #flush(): Promise<boolean> {
    // More tables of level 0 would slow writes down.
    if ((await count(this.#db, "num-files-at-level0")) >= unmergedTablesMax) return false;
    // A full disk would stop the engine, and a full member must still give its backup. The new table
    // may start a merge, which writes up to all tables again before it deletes any.
    const mergeBytes = await count(this.#db, "total-sst-files-size");
    const freeBytes = (await freeBytesAt(this.#dir, this.#reserve)) ?? 0;
    if (freeBytes < mergeBytes + 4 * this.#memtableBytes) return false;
    await makeRoomForLog(this.#dir, this.#reserve);
    await this.#db.flush();
    return true;
  }
}
