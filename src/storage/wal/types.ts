// Options, contents and errors of the WAL.

import type { ConfState, Entry, HardState, LogPosition } from "../../core/raft/types.ts";
import type { ClusterId, Index, MemberId, Term } from "../../core/types.ts";
import type { Disk, Faults, Logger } from "../../ports/index.ts";

/** The log's member and cluster. Stored at the start of every segment. */
export interface WalMetadata {
  readonly nodeId: MemberId;
  readonly clusterId: ClusterId;
}

/** A marker in the log: a snapshot of the state at this index exists. */
export interface WalSnapshot {
  readonly index: Index;
  readonly term: Term;
  readonly confState: ConfState | undefined;
}

/** Receives durations for etcd_disk_wal_fsync_duration_seconds and the bytes written. */
interface WalObserver {
  synced(seconds: number, bytes: number): void;
}

export interface WalOptions {
  readonly disk: Disk;
  readonly faults: Faults;
  readonly logger: Logger;
  /** Monotonic milliseconds, for the observer and the warning about slow disks. */
  readonly nowMs: () => number;
  readonly observer?: WalObserver;
  /** Where a segment is cut; etcd's 64,000,000. Smaller on small disks. */
  readonly segmentBytes?: number;
  /** Makes the entries below the marker readable too. */
  readonly readsOldEntries?: boolean;
  /** Of the entries that the engine has applied, `open` returns only about this many bytes. */
  readonly appliedBytes?: number;
  /** The same for all committed entries. `read` gives those that are left out and not applied. */
  readonly committedBytes?: number | undefined;
}

/** What a log held when it was opened. */
export interface WalContents {
  readonly metadata: WalMetadata;
  /** The last one saved; all zero when there was none. */
  readonly hardState: HardState;
  /** What precedes `entries`: the chosen snapshot, or the last entry that was left out. */
  readonly base: LogPosition;
  /** Without holes; later ones replaced earlier ones. The one at the commit index is never left out. */
  readonly entries: Entry[];
  /** The snapshot that was chosen; index 0 for a log read from its beginning. */
  readonly snapshot: WalSnapshot;
}

/**
 * Picks the snapshot to start from. `valid` holds the markers that are committed or belong to a
 * received snapshot, oldest first. The first has index 0 unless old segments were released.
 */
export type ChooseSnapshot = (valid: readonly WalSnapshot[]) => Promise<WalSnapshot> | WalSnapshot;

type WalDamage =
  /** `create` found an existing log. */
  | "exists"
  /** A bad record before the tail, or one that no torn write explains. */
  | "corrupt"
  /** A segment is missing in the sequence, or the folder holds none. */
  | "missing"
  /** Segments of different members or clusters in one folder. */
  | "metadata"
  /** Entries between the chosen snapshot and the first one in the log are missing. */
  | "hole"
  /** The chosen snapshot has no marker in the log, or one of another term. */
  | "snapshot";

/** The log cannot be used; says which file, where, and what to do. Never repaired silently. */
export class WalError extends Error {
  override readonly name = "WalError";
  readonly kind: WalDamage;
  readonly path: string;
  /** Byte offset of the bad record in the file; -1 when the file as a whole is meant. */
  readonly offset: number;

  constructor(kind: WalDamage, path: string, offset: number, what: string, advice: string) {
    super(`${path}${offset < 0 ? "" : ` at offset ${offset}`}: ${what}. ${advice}`);
    this.kind = kind;
    this.path = path;
    this.offset = offset;
  }
}
