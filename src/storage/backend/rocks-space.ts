/** Keeps RocksDB's disk overhead in proportion to the size of the disk. */
import { readdir, rm, stat, statfs, truncate } from "node:fs/promises";
import { dirname, join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import type RocksDB from "rocksdb-native";
import { isDiskFull } from "../../lib/caught.ts";
import type { SpaceReserve, WriteOp } from "../../ports/index.ts";

const memtableBytesMin = 256 * 1024;
const memtableBytesMax = 32 * 1024 * 1024;
const memtablesPerDisk = 128;
/** Twice the number at which RocksDB begins to merge. It would slow writes down only at 20. */
export const unmergedTablesMax = 8;
/**
 * The free space that bulk work leaves, and the size of the reserve. After a failure, the engine flushes
 * two memtables and begins a new log. The reserve counts as free, so it must be no larger than this.
 */
export const spareMemtables = 4;
const mergePollMs = 10;
const flushPollMs = 1;
/** RocksDB checks every 5 s whether it has space to resume, and then flushes. */
const resumeMs = 20_000;
/** A flush that fails keeps a job of RocksDB busy for a second, and RocksDB resumes only while it has no job. */
const retryMs = 3000;
/** What a memtable needs for an entry besides its value, with a short key. */
const entryBytes = 64;
/** RocksDB takes a memtable for full a little below its size. */
const fullShare = 0.75;
/** XFS creates a file only if it has some hundred kilobytes free. */
const newFileBytes = 1024 * 1024;

/** An open engine, for work on its tables. */
export interface EngineFiles {
  /** Throws once the engine is closed. */
  readonly db: () => RocksDB;
  readonly dir: string;
  readonly memtableBytes: number;
  readonly reserve: SpaceReserve | undefined;
  /** Writes the memtable as a table. If the disk is full, it uses the reserve. */
  readonly flush: () => Promise<void>;
}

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

/** Undefined if the file system reports no size. */
export async function freeBytesAt(
  dir: string,
  reserve: SpaceReserve | undefined,
): Promise<number | undefined> {
  const { bavail, blocks, frsize } = await statfs(dir);
  return blocks === 0 ? undefined : bavail * frsize + ((await reserve?.heldBytesAt(dir)) ?? 0);
}

/**
 * Call this before RocksDB may begin a new log, as it does for each flush. If it cannot create that file, it
 * never resumes. So the reserve cannot wait for this failure. Never rejects.
 */
export async function makeRoomForLog(
  dir: string,
  reserve: SpaceReserve | undefined,
): Promise<void> {
  if (reserve === undefined) return;
  try {
    for (;;) {
      const { bfree, frsize } = await statfs(dir);
      if (bfree * frsize >= newFileBytes || !(await reserve.release(1))) return;
    }
  } catch {
    // The engine's own call reports a broken disk.
  }
}

/** The call still waits inside RocksDB, so it must not be repeated. */
export class MergeStuck extends Error {
  constructor() {
    super("ENOSPC: no space left for the storage engine to merge its tables");
  }
}

/** Whether the engine's owner can do without it until the disk has room again. */
export type WaitsForSpace = () => boolean;

/** RocksDB refuses all writes once one has found the disk full, and resumes by itself when there is space. */
export class FullDiskRetry {
  readonly #dir: string;
  readonly #memtableBytes: number;
  readonly #reserve: SpaceReserve | undefined;
  readonly #waitsForSpace: WaitsForSpace | undefined;
  /** Calls that fail together share one release, and so one deadline. */
  #untilMs = 0;
  /** When the disk was last seen without the room that RocksDB needs to resume. */
  #fullAtMs = Number.NEGATIVE_INFINITY;
  /** All calls are repeated at the same moment, so that RocksDB is left alone in between. */
  #pause: Promise<void> | undefined;

  constructor(
    dir: string,
    memtableBytes: number,
    options: { reserve?: SpaceReserve | undefined; waitsForSpace?: WaitsForSpace | undefined },
  ) {
    this.#dir = dir;
    this.#memtableBytes = memtableBytes;
    this.#reserve = options.reserve;
    this.#waitsForSpace = options.waitsForSpace;
  }

  /** `call` must be safe to repeat. Without a reserve and `waitsForSpace`, its first failure is final. */
  async run<T>(call: () => Promise<T>): Promise<T> {
    for (;;) {
      try {
        return await call();
      } catch (error) {
        if (!isDiskFull(error) || error instanceof MergeStuck) throw error;
        await this.release();
        if (!(await this.#mayResume())) throw error;
        this.#pause ??= pause(retryMs).finally(() => {
          this.#pause = undefined;
        });
        await this.#pause;
      }
    }
  }

  async #mayResume(): Promise<boolean> {
    if (await this.#lacksRoom()) this.#fullAtMs = performance.now();
    const nowMs = performance.now();
    if (nowMs < this.#untilMs) return true;
    // After some failures RocksDB never resumes. So the wait ends once there has been room for a while.
    return nowMs < this.#fullAtMs + resumeMs && this.#waitsForSpace?.() === true;
  }

  async #lacksRoom(): Promise<boolean> {
    const freeBytes = await freeBytesAt(this.#dir, undefined).catch(() => undefined);
    return freeBytes !== undefined && freeBytes < spareMemtables * this.#memtableBytes;
  }

  /** The engine cannot tell how much it needs, so it gets the whole reserve. */
  async release(): Promise<void> {
    const wasHeld = await this.#reserve?.release(Number.POSITIVE_INFINITY).catch(() => false);
    if (wasHeld) this.#untilMs = performance.now() + resumeMs;
  }
}

export const count = async (db: RocksDB, name: string): Promise<number> =>
  Number(await db.getProperty(`rocksdb.${name}`));

interface GateEvents {
  /** A flush or a merge has failed. A failed merge makes no write fail. */
  readonly onFailure: () => Promise<void>;
  /** The next write may begin a new memtable and a new log. */
  readonly onNearlyFull: () => Promise<void>;
}

/**
 * Holds a write back while both memtables are full. RocksDB would do that itself, but if the flush
 * then finds the disk full, that write waits for free space and never fails. A later write fails at once.
 */
export class FlushGate {
  readonly #db: RocksDB;
  readonly #memtableBytes: number;
  readonly #events: GateEvents;
  /** Written since RocksDB last had nothing to flush. */
  #bytes = 0;
  /** RocksDB's count of failures at that time. */
  #errors = 0;
  /** This much more can be written before the memtable may be full. */
  #safeBytes = 0;

  constructor(db: RocksDB, memtableBytes: number, events: GateEvents) {
    this.#db = db;
    this.#events = events;
    this.#memtableBytes = memtableBytes;
  }

  /** Call this before each write. It asks RocksDB only if a memtable may have filled. */
  async admit(ops: readonly WriteOp[]): Promise<void> {
    if (this.#bytes >= this.#memtableBytes / 2) await this.#awaitRoom();
    if (this.#safeBytes <= 0) {
      // The sizes below are estimates, so only half of the room counts.
      this.#safeBytes = (await this.#roomBytes()) / 2;
      if (this.#safeBytes <= 0) await this.#events.onNearlyFull();
    }
    for (const op of ops) {
      const bytes = entryBytes + (op.kind === "put" ? op.key.byteLength + op.value.byteLength : 0);
      this.#bytes += bytes;
      this.#safeBytes -= bytes;
    }
  }

  async #roomBytes(): Promise<number> {
    return fullShare * this.#memtableBytes - (await count(this.#db, "cur-size-active-mem-table"));
  }

  async #awaitRoom(): Promise<void> {
    const db = this.#db;
    while ((await count(db, "num-immutable-mem-table")) > 0) {
      if ((await this.#roomBytes()) > 0) return;
      if ((await count(db, "background-errors")) > this.#errors) return;
      await pause(flushPollMs);
    }
    const errors = await count(db, "background-errors");
    if (errors > this.#errors) await this.#events.onFailure();
    this.#errors = errors;
    this.#bytes = 0;
  }
}

/** On small disks, waits until RocksDB's compaction has caught up with the flushes, or has failed. */
export async function waitForMerge(db: RocksDB, memtableBytes: number): Promise<void> {
  if (memtableBytes >= memtableBytesMax) return;
  // A merge that lacks room counts as running while RocksDB tries it again and again.
  const errors = await count(db, "background-errors");
  while (
    (await count(db, "num-files-at-level0")) >= unmergedTablesMax &&
    (await count(db, "background-errors")) === errors &&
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
