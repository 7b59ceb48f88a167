/** Reads a data directory without changing it. */
import {
  type Cluster,
  clusterFromRows,
  decodeContext,
  emptyCluster,
} from "../../core/membership/index.ts";
import { type Entry, EntryType } from "../../core/raft/index.ts";
import type { Index, Term } from "../../core/types.ts";
import { messageOf } from "../../lib/caught.ts";
import type { Clock, Disk, Engine, Faults, Logger } from "../../ports/index.ts";
import { raftpb } from "../../proto/index.ts";
import { Backend, BackendError, type BackendMeta } from "../../storage/backend/index.ts";
import { findEngineDir, SnapshotError, Snapshotter } from "../../storage/snapshot/index.ts";
import {
  type ChooseSnapshot,
  commitAfterGap,
  readLog,
  type WalContents,
  WalError,
} from "../../storage/wal/index.ts";
import { scanMembers } from "../apply/state-machine.ts";
import { BootError } from "../errors.ts";
import { formerPrefix, memberDir, snapDirOf, tokenPath, walDirOf } from "../paths.ts";
import { decodeLogged } from "../requests.ts";
import { refuseGap } from "./damage.ts";

export type DataDirErrorCode =
  /** The directory holds no member data. */
  | "empty"
  /** The data was not written by Quoin, or was written by a newer release. */
  | "foreign"
  /** The log or the engine is damaged, or they do not match. */
  | "damaged"
  /** A member runs on it. */
  | "busy"
  /** The member was removed from its cluster, so its data is out of date. */
  | "removed"
  /** The token, or the directory in which force-new keeps the former state, is already in use. */
  | "exists";

/** Exit codes of `quoin util`. They do not overlap with those in errors.ts. */
const exitCodes: Readonly<Record<DataDirErrorCode, number>> = {
  empty: 80,
  foreign: 81,
  damaged: 82,
  busy: 83,
  removed: 84,
  exists: 85,
};

/** A data directory cannot be used; the message says why, what is safe and what to do. */
export class DataDirError extends Error {
  override readonly name = "DataDirError";
  readonly code: DataDirErrorCode;

  constructor(code: DataDirErrorCode, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }

  get exitCode(): number {
    return exitCodes[this.code];
  }
}

/** The ports needed to read a data directory. */
export interface DataDirPorts {
  readonly disk: Disk;
  readonly logger: Logger;
  readonly faults: Faults;
  readonly clock: Clock;
  /** Opens an engine that exists, without its lock and without writing. */
  readonly openEngineReadOnly: (dir: string) => Promise<Engine>;
}

export interface DataDir {
  readonly log: WalContents;
  /** Undefined for a member that has never run. */
  readonly engineDir: string | undefined;
  /** The database of a received snapshot that boot would install instead of the engine. */
  readonly received: string | undefined;
  /** The engine's metadata. Undefined if there is no engine. */
  readonly meta: BackendMeta | undefined;
  /** The membership at the engine's applied index. */
  readonly cluster: Cluster;
  /** Index up to which the state is in the engine, or in the received database. */
  readonly applied: Index;
  readonly last: { readonly term: Term; readonly index: Index };
  readonly token: string | undefined;
}

/** Rejects with DataDirError. */
export async function readDataDir(dataDir: string, p: DataDirPorts): Promise<DataDir> {
  try {
    return await read(dataDir, p);
  } catch (error) {
    throw asDataDirError(error, dataDir);
  }
}

async function read(dataDir: string, p: DataDirPorts): Promise<DataDir> {
  const walDir = walDirOf({ dataDir, walDir: undefined });
  const snapDir = snapDirOf(dataDir);
  const { disk } = p;
  if (!(await disk.exists(memberDir(dataDir)))) {
    throw new DataDirError(
      "empty",
      `${dataDir} holds no member data: it is new or was emptied${await formerHint(dataDir, disk)}`,
    );
  }
  if (!(await disk.exists(walDir))) {
    throw new DataDirError(
      "damaged",
      `${memberDir(dataDir)} has no log in wal/, and the remaining data cannot be used without it; ` +
        `if the member has a separate --wal-dir, copy that folder to ${walDir}`,
    );
  }
  const engineDir = await findEngineDir(disk, snapDir);
  const engine = engineDir === undefined ? undefined : await readEngine(engineDir, p);
  const applied = engine?.meta.appliedIndex ?? 0;
  const snapshotter = new Snapshotter(disk, p.logger, snapDir);
  let received: string | undefined;
  const choose: ChooseSnapshot = async (valid) => {
    for (const marker of [...valid].reverse()) {
      if (marker.index <= applied) return marker;
      received = await snapshotter.databasePath(marker.index);
      if (received !== undefined) return marker;
    }
    throw new DataDirError(
      "damaged",
      `${dataDir}: the engine has applied index ${applied}, but the log begins above it: the ` +
        "engine lost data; choose another survivor",
    );
  };
  const found = await readLog(disk, walDir, choose, applied, { appliedBytes: 0 });
  const log = found.contents;
  if (engine !== undefined && received === undefined)
    refuseGap(log, await commitAfterGap(disk, walDir, found), engine.meta, walDir);
  const { snapshot, entries } = log;
  const end = entries.at(-1) ?? snapshot;
  const from = received === undefined ? applied : snapshot.index;
  if (from > end.index) {
    throw new DataDirError(
      "damaged",
      `${dataDir}: the engine has applied index ${from}, the log ends at ${end.index}: they are ` +
        "from different members, or one lost data; choose another survivor",
    );
  }
  const cluster = emptyCluster();
  if (engine !== undefined) {
    const state = clusterFromRows(log.metadata.clusterId, engine.rows);
    if (!state.ok) throw new DataDirError("damaged", `${engineDir}: ${state.error}`);
    cluster.replace(state.value);
  }
  return {
    log,
    engineDir,
    received,
    meta: engine?.meta,
    cluster,
    applied: from as Index,
    last: { term: end.term, index: end.index },
    token: await readToken(dataDir, disk),
  };
}

/** Advice for a force-new that crashed between its two renames or was only partly undone. */
async function formerHint(dataDir: string, disk: Disk): Promise<string> {
  if (!(await disk.exists(dataDir))) return "";
  const former = (await disk.list(dataDir)).find((name) => name.startsWith(formerPrefix));
  if (former === undefined) return "";
  return `; ${former} is its state from before force-new: run force-new again with the same token, or rename it back to member`;
}

async function readEngine(dir: string, p: DataDirPorts) {
  const engine = await p.openEngineReadOnly(dir).catch((error: unknown) => {
    const why = messageOf(error);
    throw new DataDirError("damaged", `cannot open the engine in ${dir}: ${why}`);
  });
  try {
    const { clock, faults, logger } = p;
    const onFatal = (): void => undefined;
    const backend = await Backend.open({ engine, clock, faults, logger, onFatal });
    return { meta: backend.meta, rows: await scanMembers(backend) };
  } finally {
    await engine.close();
  }
}

async function readToken(dataDir: string, disk: Disk): Promise<string | undefined> {
  const path = tokenPath(memberDir(dataDir));
  if (!(await disk.exists(path))) return undefined;
  const file = await disk.open(path, { readOnly: true });
  try {
    const text = Buffer.from(await file.read(0, 1024))
      .toString("utf8")
      .trim();
    return text === "" ? undefined : text;
  } finally {
    await file.close();
  }
}

/** Wraps problems with the data in a DataDirError. Other errors (EIO, EACCES) pass through. */
function asDataDirError(error: unknown, dataDir: string): unknown {
  if (error instanceof DataDirError || !(error instanceof Error)) return error;
  if (error instanceof BackendError || isForeign(error)) {
    return new DataDirError("foreign", `${dataDir}: ${error.message}`, { cause: error });
  }
  if (error instanceof WalError || error instanceof SnapshotError || error instanceof BootError) {
    return new DataDirError("damaged", error.message, { cause: error });
  }
  return error;
}

const isForeign = (error: Error): boolean =>
  error instanceof SnapshotError && error.code === "foreign";

/** The membership at index `commit`: the engine's rows plus the log's later changes. */
export function committedMembers(dir: DataDir, commit: number): Cluster {
  const { cluster } = dir;
  for (const entry of dir.log.entries) {
    if (entry.index > dir.applied && entry.index <= commit) applyToMembers(cluster, entry);
  }
  return cluster;
}

/** Returns whether the entry is a valid change of a member. */
export function applyToMembers(cluster: Cluster, { type, data }: Entry): boolean {
  if (type === EntryType.ConfChange) {
    const change = raftpb.decodeConfChange(data);
    const readable = change.type === 1 || decodeContext(change.context) !== undefined;
    if (!readable || cluster.validateConfChange(change) !== undefined) return false;
    cluster.applyConfChange(change);
    return true;
  }
  const set = type === EntryType.Normal ? decodeLogged(data).clusterMemberAttrSet : undefined;
  if (set === undefined || cluster.member(set.memberId) === undefined) return false;
  const { name = "", clientUrls = [] } = set.memberAttributes ?? {};
  cluster.setAttributes(set.memberId, { name, clientURLs: clientUrls });
  return true;
}
