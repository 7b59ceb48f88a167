/** A replay's folder: the engine, and a record without which the engine is of no use. */
import { dirname } from "node:path";
import type { History } from "../../core/mvcc/index.ts";
import type { Disk } from "../../ports/index.ts";
import { childOf, loadRocksEngine } from "../../storage/backend/index.ts";
import {
  importChecked,
  isOutOfSpace,
  RestoredIndex,
  SnapshotError,
} from "../../storage/snapshot/index.ts";
import { type LoadOptions, ReplayError } from "./types.ts";

export interface ReplayRecord {
  /** The engine has made this applied index durable. */
  readonly index: number;
  readonly note: string;
}

export const engineDirOf = (dir: string): string => `${dir}/db`;
const recordPathOf = (dir: string): string => `${dir}/record`;

/** Undefined if there is none, or one that cannot be parsed. */
export async function readRecord(disk: Disk, dir: string): Promise<ReplayRecord | undefined> {
  if (!(await disk.exists(recordPathOf(dir)))) return undefined;
  const file = await disk.open(recordPathOf(dir), { readOnly: true });
  const bytes = await file.read(0, await file.size()).finally(() => file.close());
  try {
    const { index, note } = JSON.parse(Buffer.from(bytes).toString()) as Partial<ReplayRecord>;
    return typeof index === "number" && typeof note === "string" ? { index, note } : undefined;
  } catch {
    return undefined;
  }
}

/** Replaces the record atomically and durably. */
export async function writeRecord(disk: Disk, dir: string, record: ReplayRecord): Promise<void> {
  const unfinished = `${recordPathOf(dir)}.tmp`;
  await disk.remove(unfinished);
  const file = await disk.open(unfinished, { create: true });
  await file.writeDurably([Buffer.from(JSON.stringify(record))], 0).finally(() => file.close());
  await disk.rename(unfinished, recordPathOf(dir));
  await disk.syncDir(dir);
}

export async function removeRecord(disk: Disk, dir: string): Promise<void> {
  await disk.remove(recordPathOf(dir));
  await disk.syncDir(dir);
}

/** The record goes first, so that a half-deleted engine is never resumed. */
export async function removeFolder(disk: Disk, dir: string): Promise<void> {
  if (!(await disk.exists(dir))) return;
  await removeRecord(disk, dir);
  await disk.removeAll(dir);
}

/** Replaces the folder with the base's rows, and resolves to their index. A failure leaves no folder. */
export async function loadBase(o: LoadOptions): Promise<History> {
  const { disk, dir } = o;
  await removeFolder(disk, dir);
  await disk.mkdir(dir);
  try {
    const { history, index } = await importBase(o);
    await disk.syncDir(dir);
    await writeRecord(disk, dir, { index, note: o.note ?? "" });
    await disk.syncDir(dirname(dir));
    return history;
  } catch (error) {
    const isFull = await isOutOfSpace(error, disk, dir);
    await disk.removeAll(dir);
    if (!isFull) throw error;
    throw new SnapshotError(
      "full",
      `no space left on device: ${dir} cannot hold ${o.path}. Nothing was left behind. Free space ` +
        "or use a larger volume",
    );
  }
}

async function importBase(o: LoadOptions): Promise<{ history: History; index: number }> {
  const { disk, dir, openEngine, signal } = o;
  const index = new RestoredIndex(o.memoryBytes);
  const historyOrThrow = (): History => {
    signal?.throwIfAborted();
    if (index.history !== undefined) return index.history;
    throw new ReplayError(
      "memory",
      `the key index of ${o.path} does not fit into memory. A replay needs as much memory as a member`,
    );
  };
  const target = { dir: engineDirOf(dir), loadEngine: loadRocksEngine(disk), openEngine };
  const meta = await importChecked(o, dir, target, {
    // The ID goes at once, because an older release that finishes the replay would keep it.
    meta: (stored, origin) => ({ ...stored, identity: childOf(origin.identity, 0) }),
    history: index,
    nextTurn: async () => void historyOrThrow(),
    onProgress: (done, total) => o.progress?.("reading", done, total),
  });
  return { history: historyOrThrow(), index: meta.appliedIndex };
}
