/** Keeps RocksDB's disk overhead in proportion to the size of the disk. */
import { readdir, rm, stat, statfs, truncate } from "node:fs/promises";
import { dirname, join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import type RocksDB from "rocksdb-native";
import type { WriteOp } from "../../ports/index.ts";

const memtableBytesMin = 256 * 1024;
const memtableBytesMax = 32 * 1024 * 1024;
const memtablesPerDisk = 128;
/** Twice the number at which RocksDB begins to merge. It would slow writes down only at 20. */
export const unmergedTablesMax = 8;
const mergePollMs = 10;
const flushPollMs = 1;
/** What a memtable needs for an entry besides its value, with a short key. */
const entryBytes = 64;

/**
 * The size of a memtable for an engine in `dir`, whose parent exists. RocksDB reserves as much on the disk
 * for each of its logs, and gathers four tables of that size before it drops deleted rows.
 */
export async function memtableBytesFor(dir: string): Promise<number> {
  const found = await statfs(dirname(dir)).catch(() => undefined);
  if (found === undefined || found.blocks === 0) return memtableBytesMax;
  const share = Math.floor((found.blocks * found.frsize) / memtablesPerDisk);
  return Math.min(memtableBytesMax, Math.max(memtableBytesMin, share));
}

export const count = async (db: RocksDB, name: string): Promise<number> =>
  Number(await db.getProperty(`rocksdb.${name}`));

/**
 * Holds a write back while both memtables are full. RocksDB would do that itself, but if the flush
 * then finds the disk full, that write waits for free space and never fails. A later write fails at once.
 */
export class FlushGate {
  readonly #db: RocksDB;
  readonly #memtableBytes: number;
  /** Written since RocksDB last had nothing to flush. */
  #bytes = 0;
  /** RocksDB's count of failures at that time. */
  #errors = 0;

  constructor(db: RocksDB, memtableBytes: number) {
    this.#db = db;
    this.#memtableBytes = memtableBytes;
  }

  /** Call this before each write. It asks RocksDB only if a memtable may have filled. */
  async admit(ops: readonly WriteOp[]): Promise<void> {
    if (this.#bytes >= this.#memtableBytes / 2) await this.#awaitRoom();
    for (const op of ops) {
      this.#bytes += entryBytes + (op.kind === "put" ? op.key.byteLength + op.value.byteLength : 0);
    }
  }

  async #awaitRoom(): Promise<void> {
    const db = this.#db;
    while ((await count(db, "num-immutable-mem-table")) > 0) {
      // RocksDB takes a memtable for full a little below its size.
      if ((await count(db, "cur-size-active-mem-table")) < 0.75 * this.#memtableBytes) return;
      if ((await count(db, "background-errors")) > this.#errors) return;
      await pause(flushPollMs);
    }
    this.#errors = await count(db, "background-errors");
    this.#bytes = 0;
  }
}

/** On small disks, waits until RocksDB's compaction has caught up with the flushes. */
export async function waitForMerge(db: RocksDB, memtableBytes: number): Promise<void> {
  if (memtableBytes >= memtableBytesMax) return;
  while (
    (await count(db, "num-files-at-level0")) >= unmergedTablesMax &&
    (await count(db, "num-running-compactions")) > 0
  ) {
    await pause(mergePollMs);
  }
}

/**
 * Empties RocksDB's diagnostic file LOG when it takes more than `bytesMax`. It grows by 6 KB a flush and by
 * statistics every ten minutes, and the binding has no option to bound it. RocksDB writes on at its old
 * offset, so the file begins with a hole. Never rejects.
 */
export async function trimInfoLog(dir: string, bytesMax: number): Promise<void> {
  const path = join(dir, "LOG");
  try {
    if ((await stat(path)).blocks * 512 > bytesMax) await truncate(path);
  } catch {
    // The rows do not depend on this file.
  }
}

/** Each open renames LOG to LOG.old.TIME, and RocksDB would keep a thousand of these. Never rejects. */
export async function removeOldInfoLogs(dir: string): Promise<void> {
  try {
    for (const name of await readdir(dir)) {
      if (name.startsWith("LOG.old.")) await rm(join(dir, name));
    }
  } catch {
    // A new engine has no folder yet; the open that follows reports any other cause.
  }
}
