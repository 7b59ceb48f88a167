/**
 * Imports a received snapshot into a new engine while the old engine keeps serving
 * (src/server/snapshots/DESIGN.md#installing-a-snapshot).
 */
import { History } from "../../core/mvcc/index.ts";
import type { Snapshot } from "../../core/raft/index.ts";
import type { Index } from "../../core/types.ts";
import { assert } from "../../lib/assert.ts";
import { type Disk, pause } from "../../ports/index.ts";
import { Backend, type BackendMeta } from "../../storage/backend/index.ts";
import {
  Arrival,
  appliedIndexOf,
  checkSeal,
  importArrival,
  importSnapshot,
  isLoadedDatabase,
  isOutOfSpace,
  prepareEngineDir,
  type Snapshotter,
  seal,
  snapshotStatus,
  swapEngineDir,
} from "../../storage/snapshot/index.ts";
import { withLabelKey } from "../apply/identity.ts";
import type { MemberOptions, MemberPorts } from "../options.ts";
import { correctionsFrom } from "./older-etcd.ts";

/** A snapshot whose database file was received completely. */
export interface Received {
  readonly snapshotter: Snapshotter;
  readonly snapDir: string;
  readonly at: Index;
  /** From the leader's message. Without it, an import reads the `.snap` file. */
  readonly snapshot?: Snapshot | undefined;
}

/** How often to check a full disk again, and how often to repeat the warning. */
const retryMs = 5_000;
const reminderMs = 60_000;
/** An engine stores up to two memtables of rows twice: in its own log and in a table. */
const engineLogBytesMax = 64 * 2 ** 20;
/** Space reserved for the WAL and the current engine. */
const reserveBytesMax = 16 * 2 ** 20;

/** Both margins shrink on a small disk, like the memtables and the log. */
async function marginsOf(disk: Disk, dir: string) {
  const sizeBytes = (await disk.sizeBytes(dir)) || Number.POSITIVE_INFINITY;
  return {
    engineLogBytes: Math.min(engineLogBytesMax, Math.ceil(sizeBytes / 64)),
    reserveBytes: Math.min(reserveBytesMax, Math.ceil(sizeBytes / 16)),
  };
}

export async function openBackend(o: MemberOptions, p: MemberPorts, dir: string): Promise<Backend> {
  return await Backend.open({
    engine: await p.openEngine(dir),
    clock: p.clock,
    faults: p.faults,
    logger: p.logger,
    onFatal: p.onFatal,
    measures: p.measures,
    slabBytes: o.slabBytes,
    ...o.writeBehind,
    ...(o.tierBytes === undefined ? {} : { tierBytesMax: o.tierBytes }),
  });
}

interface ImportHow {
  readonly stopping: AbortSignal | undefined;
  /** Called once if space is short, after the received file has been verified. */
  readonly makeSpace?: () => Promise<void>;
  /** Whether to build the history as well, which takes the memory of another key index. */
  readonly withHistory: boolean;
  /** Told how much of the file has been imported. */
  readonly count?: (doneBytes: number, totalBytes: number) => void;
}

/** A new engine with all rows of a received database. */
export interface Imported {
  readonly dir: string;
  /** The history of the imported revisions. Undefined without `withHistory`, and for a loaded database. */
  readonly history: History | undefined;
}

/**
 * Imports the received database into a new engine directory, or clones it if it is loaded. On a full disk, it deletes the partial
 * import and waits for space. If `stopping` is aborted meanwhile, it rejects with that signal's
 * reason.
 */
export async function importReceived(
  received: Received,
  p: MemberPorts,
  { stopping, makeSpace, withHistory, count }: ImportHow,
): Promise<Imported> {
  const { snapDir, at } = received;
  const path = await pathOf(received);
  const isLoaded = await isLoadedDatabase(p.disk, path);
  let spare = makeSpace;
  let warnedMs = Number.NEGATIVE_INFINITY;
  for (;;) {
    const dir = await prepareEngineDir(p.disk, snapDir, at);
    // Each attempt starts a new history, so that rows of a failed attempt are discarded.
    const history = withHistory && !isLoaded ? new History() : undefined;
    const lacking = isLoaded
      ? await orLacking(received, p, dir, () => p.cloneEngine(path, dir))
      : await tryImport(received, p, dir, history, count);
    if (lacking === undefined) return { dir, history };
    if (spare !== undefined) {
      if (!isLoaded) {
        await checkSeal(p.disk, path, stopping);
        await snapshotStatus(p.disk, path);
      }
      await spare();
      spare = undefined;
      continue;
    }
    if (p.clock.nowMs() - warnedMs >= reminderMs) {
      warnedMs = p.clock.nowMs();
      p.logger.warn(
        "no space to install the snapshot that was received; free space or enlarge the volume, or " +
          "restart the member, which then deletes its old state to free space",
        { "snapshot-index": at, path: snapDir, ...lacking },
      );
    }
    await pause(p.clock, retryMs, stopping);
    stopping?.throwIfAborted();
  }
}

interface Lacking {
  readonly "needed-bytes": number;
  readonly "free-bytes": number;
}

/** Reports if the disk is too small for an engine of `bytes`, plus `more` databases of that size. */
async function lackingFor(
  disk: Disk,
  snapDir: string,
  bytes: number,
  more = 0,
): Promise<Lacking | undefined> {
  const { engineLogBytes, reserveBytes } = await marginsOf(disk, snapDir);
  const needed = bytes * (1 + more) + Math.min(bytes, engineLogBytes) + reserveBytes;
  const free = await disk.freeBytes(snapDir);
  return free >= needed ? undefined : { "needed-bytes": needed, "free-bytes": free };
}

/** Reports if the disk is too small for the import plus `more` databases of the same size. */
export async function lackingSpace(
  received: Received,
  { disk }: MemberPorts,
  more = 0,
): Promise<Lacking | undefined> {
  const path = await pathOf(received);
  const bytes = (await isLoadedDatabase(disk, path)) ? 0 : await sizeOf(disk, path);
  return await lackingFor(disk, received.snapDir, bytes, more);
}

export const nextTurnOf = (p: MemberPorts) => (): Promise<void> =>
  new Promise((resolve) => {
    p.clock.soon(() => {
      p.measures?.turns?.doing("snapshot");
      resolve();
    });
  });

/** Returns undefined on success. If space is short, reports that and leaves no `dir` behind. */
async function tryImport(
  received: Received,
  p: MemberPorts,
  dir: string,
  history: History | undefined,
  count: ImportHow["count"],
): Promise<Lacking | undefined> {
  const lacking = await lackingSpace(received, p);
  if (lacking !== undefined) return lacking;
  const path = await pathOf(received);
  await checkSeal(p.disk, path, p.stopping);
  const snapshot =
    received.snapshot ??
    (await received.snapshotter.loadNewest(({ metadata }) => metadata.index === received.at));
  const changes = {
    ...(snapshot && correctionsFrom(snapshot)),
    ...(history && { history, nextTurn: nextTurnOf(p) }),
    onProgress: count,
  };
  return await orLacking(received, p, dir, async () => {
    await importSnapshot(p.disk, path, { ...p, dir }, changes);
  });
}

/** Runs `make`, and removes `dir` if it fails. */
async function orLacking(
  { snapDir }: Received,
  { disk }: MemberPorts,
  dir: string,
  make: () => Promise<void>,
): Promise<Lacking | undefined> {
  try {
    await make();
    return undefined;
  } catch (error) {
    const isFull = await isOutOfSpace(error, disk, dir);
    await disk.removeAll(dir);
    if (!isFull) throw error;
    const free = await disk.freeBytes(snapDir);
    return { "needed-bytes": free + 1, "free-bytes": free };
  }
}

/**
 * Stores a database durably. One that Quoin wrote is loaded while it arrives, if it fits on the disk.
 * This then resolves with its history. Resolves to undefined if an earlier database of that index stays.
 */
export async function storeReceived(
  { snapshotter, snapDir, at, snapshot }: Received,
  p: MemberPorts,
  body: AsyncIterable<Uint8Array>,
): Promise<Pick<Imported, "history"> | undefined> {
  const chunks = body[Symbol.asyncIterator]();
  let history: History | undefined;
  const saving = snapshotter.saveDatabase(at, async (file, dir) => {
    const arrival = new Arrival(chunks, file, "the received snapshot");
    const bytes = await arrival.reachRevisions();
    if (bytes === undefined || (await lackingFor(p.disk, snapDir, bytes)) !== undefined) {
      await arrival.finish();
      // While etcd replays its log after a restart, its file is ahead of its message. It will try again.
      if (snapshot?.data.length && (await appliedIndexOf(arrival)) > at) {
        throw new Error(`the database is newer than the snapshot at ${at}`);
      }
      await seal(file);
      return "file";
    }
    history = new History();
    await importArrival(arrival, { ...p, dir }, { history, nextTurn: nextTurnOf(p) });
    return "engine";
  });
  return (await saving.finally(() => chunks.return?.())) ? { history } : undefined;
}

/** Passes a download through, and throws before it uses the space reserved for the WAL. */
export async function* whileThereIsSpace(
  body: AsyncIterable<Uint8Array>,
  disk: Disk,
  dir: string,
  count?: (doneBytes: number) => void,
): AsyncGenerator<Uint8Array> {
  let doneBytes = 0;
  const { reserveBytes } = await marginsOf(disk, dir);
  let unchecked = Number.POSITIVE_INFINITY;
  for await (const chunk of body) {
    doneBytes += chunk.byteLength;
    count?.(doneBytes);
    unchecked += chunk.byteLength;
    if (unchecked >= reserveBytes / 4) {
      unchecked = 0;
      const free = await disk.freeBytes(dir);
      if (free < reserveBytes) {
        throw new Error(`no space for the snapshot that is being received: ${free} bytes are free`);
      }
    }
    yield chunk;
  }
}

async function pathOf({ snapshotter, at }: Received): Promise<string> {
  const path = await snapshotter.databasePath(at);
  assert(path !== undefined, `no database was received for the snapshot at ${at}`);
  return path;
}

async function sizeOf(disk: Disk, path: string): Promise<number> {
  const file = await disk.open(path, { readOnly: true });
  try {
    return await file.size();
  } finally {
    await file.close();
  }
}

/** Durably makes the engine in `dir` the current one, and opens it. `identity` is the old engine's. */
export async function openReceived(
  { snapshotter, snapDir, at }: Received,
  o: MemberOptions,
  p: MemberPorts,
  dir: string,
  { identity }: BackendMeta,
): Promise<Backend> {
  let hit = p.faults.hit("applyBeforeOpenSnapshot");
  if (hit !== undefined) await hit;
  await swapEngineDir(p.disk, snapDir, at);
  const backend = await openBackend(o, p, dir);
  // etcd and older releases send no record of the ID, an outdated one, or one without a label key.
  const sent = backend.meta.identity;
  const isSentNewer = sent !== undefined && sent.index >= (identity?.index ?? 0);
  const kept = isSentNewer ? withLabelKey(sent, identity?.labelKey) : identity;
  if (kept !== sent) {
    backend.setMeta({ identity: kept });
    backend.commit();
  }
  hit = p.faults.hit("applyAfterOpenSnapshot");
  if (hit !== undefined) await hit;
  // Only this one, because another transfer may be writing its temporary files.
  await snapshotter.removeDatabase(at);
  return backend;
}
