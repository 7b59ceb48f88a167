// Decides whether a scan of many rows reads RocksDB's tables by itself, and opens them.

import { errorOf } from "../../lib/caught.ts";
import { TableSet } from "../tables/index.ts";
import {
  count,
  type EngineFiles,
  freeBytesAt,
  spareMemtables,
  unmergedTablesMax,
} from "./rocks-space.ts";

/** A merge deletes a listed table only if it ends in the moment before the table is opened. */
const attempts = 3;
/** The binding's time depends on the number of rows more than on their bytes. */
const fewRowsMax = 20_000;

export class BulkTables {
  readonly #engine: EngineFiles;
  readonly #onError: ((error: Error) => void) | undefined;
  /** Each flush blocks a thread of the pool, so only one runs, and all who came meanwhile share the next. */
  #running: Promise<unknown> = Promise.resolve();
  #next: Promise<boolean> | undefined;

  /** `onError` is told of each error that leaves the reading to the binding. */
  constructor(engine: EngineFiles, onError?: (error: Error) => void) {
    this.#engine = engine;
    this.#onError = onError;
  }

  /**
   * The tables, with all batches that were written before this call. Undefined if the binding must
   * do the reading (src/storage/tables/DESIGN.md#reading). It then also reports any damage.
   */
  async open(): Promise<TableSet | undefined> {
    const { db, dir } = this.#engine;
    if ((await this.#isSmall()) || !(await this.#flushed())) return undefined;
    for (let attempt = 1; ; attempt++) {
      const listing = String(await db().getProperty("rocksdb.sstables"));
      try {
        return await TableSet.open(dir, listing);
      } catch (error) {
        const isGone = (error as NodeJS.ErrnoException).code === "ENOENT";
        if (isGone && attempt < attempts) continue;
        this.#onError?.(errorOf(error));
        return undefined;
      }
    }
  }

  /** The binding reads a small engine in less time than a flush takes. */
  async #isSmall(): Promise<boolean> {
    const { db, memtableBytes } = this.#engine;
    return (
      (await count(db(), "total-sst-files-size")) < memtableBytes / 4 &&
      (await count(db(), "estimate-num-keys")) <= fewRowsMax
    );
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
    const { db, dir, memtableBytes, reserve, flush } = this.#engine;
    // More tables of level 0 would slow writes down.
    if ((await count(db(), "num-files-at-level0")) >= unmergedTablesMax) return false;
    // A full disk would stop the engine, and a full member must still give its backup. The new table
    // may start a merge, which writes up to all tables again before it deletes any.
    const mergeBytes = await count(db(), "total-sst-files-size");
    const freeBytes = (await freeBytesAt(dir, reserve)) ?? 0;
    if (freeBytes < mergeBytes + spareMemtables * memtableBytes) return false;
    await flush();
    return true;
  }
}
