/** The errors that stop a member from starting, and their exit codes. */
import { LostEntries } from "../core/raft/index.ts";

/** Each reason has its own exit code, which the operator reads. */
export type BootErrorCode =
  /** The flags contradict each other. */
  | "config"
  /** No data, and the running cluster could not be joined. */
  | "join"
  /** The running cluster knows this member, but its data is gone. */
  | "emptied"
  /** The member was removed from the cluster. */
  | "removed"
  /** The data directory should be empty but is not. */
  | "exists"
  /** Only part of the data is there. */
  | "half"
  /** The engine is behind the start of the log, or the log lacks acknowledged entries. */
  | "behind"
  /** Engine and log do not belong together. */
  | "mismatch"
  /** Log or engine are damaged: bytes or files were lost or changed. */
  | "corrupt"
  /** The data is another cluster's, another member's or a real etcd's. */
  | "foreign"
  /** --force-new-cluster was given, but another member may still be running. */
  | "alive"
  /** The running cluster is etcd before 3.5, or has data of etcd's v2 API. */
  | "unsupported";

/** The advice for "unsupported". */
export const moveBySnapshot =
  "remove this member, restore a snapshot into a new cluster (`etcdctl snapshot save`, " +
  "`etcdutl snapshot restore`), and copy any v2 keys with `quoin util v2-copy`";

/** Exit codes by reason; 1 is any other failure, 2 a bad flag. */
export const exitCodes: Readonly<Record<BootErrorCode, number>> = {
  // etcd also exits with 1 for problems that it finds after parsing its flags.
  config: 1,
  join: 70,
  removed: 71,
  exists: 72,
  half: 73,
  behind: 74,
  mismatch: 75,
  emptied: 76,
  corrupt: 77,
  foreign: 78,
  alive: 79,
  unsupported: 80,
};

/** The exit code for an error. Lost entries have the same code at boot and while running. */
export function exitCodeOf(error: unknown): number {
  if (error instanceof BootError) return exitCodes[error.code];
  return error instanceof LostEntries ? exitCodes.behind : 1;
}

/** The member cannot start; the message says why and what to do. */
export class BootError extends Error {
  override readonly name = "BootError";
  readonly code: BootErrorCode;

  constructor(code: BootErrorCode, message: string, cause?: unknown) {
    super(message, { cause });
    this.code = code;
  }
}

/** The registry rejected the member, or the discovery flags are unusable. */
export class DiscoveryError extends BootError {
  constructor(cause: Error) {
    super("config", `failed to join discovery cluster (${cause.message})`, cause);
  }
}
