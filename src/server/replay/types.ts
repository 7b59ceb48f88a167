/** The options, results and errors of a replay. */
import type { KvStore } from "../../core/mvcc/index.ts";
import type { rpcpb } from "../../proto/index.ts";
import type { Backend } from "../../storage/backend/index.ts";
import type { NewMemberOptions, SnapshotRestoreOptions } from "../../storage/snapshot/index.ts";
import type { StateMachine } from "../apply/state-machine.ts";
import type { MemberOptions, MemberPorts } from "../options.ts";

export interface ReplayOptions
  extends Pick<MemberPorts, "clock" | "disk" | "faults" | "logger" | "openEngine">,
    Pick<MemberOptions, "checkpointRows" | "keysOfTurn"> {
  /** The replay's own folder. Put it on the new member's file system, so that `finish` copies no rows. */
  readonly dir: string;
  /** Memory for recent values. Default: 32 MiB. */
  readonly tierBytes?: number | undefined;
  /** Aborting ends all work with the signal's reason. Call `close` afterwards. */
  readonly signal?: AbortSignal;
}

/** The base is the file `path`, or `stream`. */
export interface LoadOptions
  extends ReplayOptions,
    Pick<SnapshotRestoreOptions, "path" | "stream" | "memoryBytes" | "progress"> {
  /** The caller's own text, such as the history that the base belongs to. */
  readonly note?: string;
}

export interface FinishOptions
  extends Pick<
      NewMemberOptions,
      "dataDir" | "walDir" | "name" | "initialCluster" | "peerUrls" | "past"
    >,
    Pick<SnapshotRestoreOptions, "access"> {
  readonly token: string;
  /** Added to the revision and to v2's index. Unless it is 0, the history is marked as compacted. */
  readonly revisionBump?: number;
  /** May add durable files to the folder that becomes `member`. */
  readonly beforePublishing?: (dir: string) => Promise<void>;
}

/** The last entry that was applied, and the revision after it. */
export interface ReplayPosition {
  readonly index: number;
  readonly term: number;
  readonly revision: number;
}

/** Stop after the entry with this index, or after the entry that makes this revision. */
export type ReplayUntil = { readonly index: number } | { readonly revision: number };

/** Gets each request that is not refused at once, with the revision before it. It may get one twice in a row. */
export type RequestObserver = (request: rpcpb.InternalRaftRequest, revision: number) => void;

/** What readers may use. If `kv` reports missing rows, `fetch` them and read again in the same turn. */
export interface ReplayedState extends Pick<StateMachine, "fetch" | "handover" | "keysOfTurn"> {
  readonly kv: Pick<
    KvStore,
    "revision" | "compactRevision" | "keyCount" | "range" | "rangeInTurns" | "lookUp"
  >;
  readonly backend: Pick<Backend, "hold" | "scan" | "scanRev" | "view">;
  readonly auth: { readonly store: { readonly enabled: boolean } };
}

/**
 * hole: entries are missing before the batch. passed: the replay is beyond the target, or a bump skips it.
 * diverged: the result differs from the source's. memory: the key index does not fit.
 */
type ReplayErrorCode = "hole" | "passed" | "diverged" | "memory";

/** After "hole" and "passed", nothing has changed and the replay can go on. */
export class ReplayError extends Error {
  override readonly name = "ReplayError";
  readonly code: ReplayErrorCode;

  constructor(code: ReplayErrorCode, message: string) {
    super(message);
    this.code = code;
  }
}
