/**
 * The records that enter and leave the multi-version store.
 *
 * Requests carry the field names of etcdserverpb (lowerCamelCase, every field present), so the
 * records that src/proto decodes pass structurally. Enumerations are plain numbers: what a client
 * sent is validated by the check functions, not by the type.
 */
import type { LeaseId, Revision } from "../types.ts";

/** etcdserverpb.RangeRequest.SortOrder. */
export const SortOrder = { None: 0, Ascend: 1, Descend: 2 } as const;
/** etcdserverpb.RangeRequest.SortTarget. */
export const SortTarget = { Key: 0, Version: 1, Create: 2, Mod: 3, Value: 4 } as const;
/** etcdserverpb.Compare.CompareResult. */
export const CompareResult = { Equal: 0, Greater: 1, Less: 2, NotEqual: 3 } as const;
/** etcdserverpb.Compare.CompareTarget. */
export const CompareTarget = { Version: 0, Create: 1, Mod: 2, Value: 3, Lease: 4 } as const;
/** etcdserverpb.WatchCreateRequest.FilterType. */
export const WatchFilter = { NoPut: 0, NoDelete: 1 } as const;

/** etcdserverpb.PutRequest. */
export interface PutRequest {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  readonly lease: LeaseId;
  readonly prevKv: boolean;
  readonly ignoreValue: boolean;
  readonly ignoreLease: boolean;
}

/** etcdserverpb.RangeRequest; `rangeEnd` empty means the single key, one zero byte means "to the end". */
export interface RangeRequest {
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
  readonly limit: number;
  readonly revision: number;
  readonly sortOrder: number;
  readonly sortTarget: number;
  readonly serializable: boolean;
  readonly keysOnly: boolean;
  readonly countOnly: boolean;
  readonly minModRevision: number;
  readonly maxModRevision: number;
  readonly minCreateRevision: number;
  readonly maxCreateRevision: number;
}

/** etcdserverpb.DeleteRangeRequest. */
export interface DeleteRangeRequest {
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
  readonly prevKv: boolean;
}

/** etcdserverpb.Compare; of the oneof members at most one is set, an absent one compares as zero. */
export interface Compare {
  readonly result: number;
  readonly target: number;
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
  readonly version: number | undefined;
  readonly createRevision: number | undefined;
  readonly modRevision: number | undefined;
  readonly value: Uint8Array | undefined;
  readonly lease: LeaseId | undefined;
}

/** etcdserverpb.RequestOp: one of the four. */
export interface RequestOp {
  readonly requestRange: RangeRequest | undefined;
  readonly requestPut: PutRequest | undefined;
  readonly requestDeleteRange: DeleteRangeRequest | undefined;
  readonly requestTxn: TxnRequest | undefined;
}

/** etcdserverpb.TxnRequest. */
export interface TxnRequest {
  readonly compare: readonly Compare[];
  readonly success: readonly RequestOp[];
  readonly failure: readonly RequestOp[];
  /**
   * Only in a txn that was flattened (src/proto/deep-txn.ts). This txn takes neither branch, unless
   * the earlier txn at position `sibling` among the same operations has taken the named one.
   */
  readonly onlyIf?: { readonly sibling: number; readonly succeeded: boolean } | undefined;
}

/** Why an operation was refused; the names are those of etcd's rpctypes errors. */
export type MvccErrorCode =
  | "ErrEmptyKey"
  | "ErrKeyNotFound"
  | "ErrValueProvided"
  | "ErrLeaseProvided"
  | "ErrTooManyOps"
  | "ErrDuplicateKey"
  | "ErrInvalidSortOption"
  | "ErrCompacted"
  | "ErrFutureRev"
  | "ErrNoSpace"
  | "ErrLeaseNotFound";

/** The operation was rejected and had no effect. */
export interface MvccError {
  readonly kind: "error";
  readonly code: MvccErrorCode;
}

/** One row of the history. Rows that are asked for are never tombstones. */
export interface RowRef {
  readonly main: Revision;
  readonly sub: number;
}

/**
 * The operation needs values that are not in memory, and had no effect. Load these rows into the
 * ValueStore and call again while they are there. The next call may need more rows, e.g. once a txn
 * has chosen its branch.
 */
export interface Missing {
  readonly kind: "missing";
  readonly rows: readonly RowRef[];
}

/** The answer of an operation: its result, an error, or the rows it lacks. */
export type Outcome<T> = T | MvccError | Missing;

export interface RangeResult {
  readonly kind: "range";
  /** Encoded mvccpb.KeyValue, exactly as stored (value emptied when keysOnly). */
  readonly kvs: readonly Uint8Array[];
  /** The number of keys in the range at that revision, ignoring limit and filters. */
  readonly count: number;
  readonly more: boolean;
  /** For the header: the current revision, also for a read at an old one. */
  readonly revision: Revision;
}

export interface PutResult {
  readonly kind: "put";
  /** The previous encoded mvccpb.KeyValue, if it was requested and the key existed. */
  readonly prevKv: Uint8Array | undefined;
  readonly revision: Revision;
}

export interface DeleteResult {
  readonly kind: "deleteRange";
  readonly deleted: number;
  readonly prevKvs: readonly Uint8Array[];
  readonly revision: Revision;
}

/**
 * An operation that spans several event-loop turns. Each `next` does one turn's work. If it yields
 * rows, load them before continuing. If it yields undefined, let other work run first. Call
 * `return` to abandon it.
 */
export type InTurns<T> = Generator<Missing | undefined, T, void>;

/** A long read adds the bytes of the rows that it keeps for its result, as it finds them. */
export interface Gatherer {
  gatheredBytes: number;
}

/** Exactly one field is set. */
export interface LongRequest {
  readonly range?: RangeRequest;
  readonly deleteRange?: DeleteRangeRequest | undefined;
  readonly txn?: TxnRequest | undefined;
}

/** Exactly one field is set. `keys` (latin1) is for a lease revoke, and is deleted in order. */
export interface LongWrite {
  readonly deleteRange?: DeleteRangeRequest | undefined;
  readonly txn?: TxnRequest | undefined;
  readonly keys?: readonly string[];
}

export interface TxnResult {
  readonly kind: "txn";
  readonly succeeded: boolean;
  readonly responses: readonly OpResult[];
  /** For the header. A nested txn has none in etcd (its header is present but empty): 0 there. */
  readonly revision: Revision;
}

export type OpResult = RangeResult | PutResult | DeleteResult | TxnResult;

export interface CompactResult {
  readonly kind: "compact";
  /** The store's current revision, for the header. */
  readonly revision: Revision;
  /** The compact revision before this one; -1 if there was none. */
  readonly previous: number;
}

/** A row that compaction removes; its key is `encodeRevisionKey(main, sub, tombstone)`. */
export interface CompactedRow extends RowRef {
  readonly tombstone: boolean;
}

/** One slice of physical compaction. */
export interface CompactStep {
  /** Rows that no reader can reach any more, to be deleted from disk and memory tier. */
  readonly rows: readonly CompactedRow[];
  /** Set once every row up to this revision has been handed out (etcd's finishedCompactRev). */
  readonly finished: Revision | undefined;
  /** True while there is no work, or a pinned reader holds the rest back. */
  readonly idle: boolean;
}

/**
 * The in-memory values: encoded mvccpb.KeyValue by revision. Both calls are synchronous. A row
 * given to `put` stays readable at least until the engine has it.
 */
export interface ValueStore {
  /** The encoded KeyValue of a row that exists, or undefined when it is not in memory. */
  get(main: Revision, sub: number): Uint8Array | undefined;
  /** A new row; called in revision order when a write has been merged. The bytes may be kept. */
  put(main: Revision, sub: number, tombstone: boolean, bytes: Uint8Array): void;
  /** A hint for caches: the row's key has a later revision. The row must stay readable. */
  replaced?(main: Revision, sub: number): void;
}

/** The lease operations that the store needs (see core/lease's Lessor). Keys are latin1 strings. */
export interface LeaseTable {
  /** The number of keys that have a lease. */
  readonly attachedCount: number;
  has(id: LeaseId): boolean;
  /** The lease the key is attached to, or noLease. */
  leaseOf(key: string): LeaseId;
  /** Moves the key from whatever lease it has to `id`; noLease only detaches. */
  attach(id: LeaseId, key: string): void;
}

/** Keeps physical compaction below `revision` until released. Releasing twice does nothing. */
export interface Pin {
  readonly revision: Revision;
  release(): void;
}

export interface TxnOptions {
  /** No client waits for the result, so ranges and previous values can be skipped. */
  readonly skipRanges?: boolean;
}

/** A running HashKV: feed every row of the history in order up to `revision`, then take the digest. */
export interface HashJob {
  readonly kind: "hash";
  /** hash_revision of the answer. */
  readonly revision: Revision;
  /** compact_revision of the answer; -1 before any compaction. */
  readonly compactRevision: number;
  /** Current revision when the job began, for the header. */
  readonly currentRevision: Revision;
  /** One row; `revisionKey` is its 17 or 18 bytes. Rows above `revision` are ignored. */
  row(revisionKey: Uint8Array, encoded: Uint8Array): void;
  /** Ends the job (its pin is released) and returns the CRC-32C. */
  digest(): number;
  /** Ends the job without a result. */
  abort(): void;
}

/** CRC-32C of `bytes`, continuing from `seed` (0 to begin). */
export type Crc32c = (bytes: Uint8Array, seed: number) => number;

/** The stored metadata for a restore. A compact revision is 0 or -1 if its row is absent. */
export interface RestoreMeta {
  readonly finishedCompactRevision: number;
  readonly scheduledCompactRevision: number;
  /** If set, 0 stands for a compaction at revision 0. */
  readonly isCompactedAtZero?: boolean;
  /** A floor for the current revision, when the metadata knows one; else 0. */
  readonly currentRevision: number;
}

export interface KvStoreOptions {
  readonly values: ValueStore;
  readonly leases: LeaseTable;
  readonly crc32c: Crc32c;
  /**
   * Called when watches.syncUnsynced may have something to do again: a watcher fell behind or
   * started in the past, or a stream with such watchers was read. It must only schedule.
   */
  readonly onWatchWork?: () => void;
  /** Bytes of keys and values that one turn of an operation handles. Default: no limit. */
  readonly bytesOfTurn?: number;
  /** Memory for the scans of watchers that catch up. Default: they grow with the index. */
  readonly watchScanBytes?: number | undefined;
  /** Memory for the queues of all watch streams together. Default: 32 MiB. */
  readonly watchQueueBytes?: number | undefined;
}

/** etcdserverpb.WatchCreateRequest. */
export interface WatchCreateRequest {
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
  readonly startRevision: number;
  readonly progressNotify: boolean;
  readonly filters: readonly number[];
  readonly prevKv: boolean;
  readonly watchId: number;
  readonly fragment: boolean;
}

/** One etcdserverpb.WatchResponse. The API layer adds cluster id, member id and term. */
export interface WatchRecord {
  readonly watchId: number;
  /** header.revision; 0 in the cancellation for a compacted start, as in etcd. */
  readonly revision: number;
  readonly created: boolean;
  readonly canceled: boolean;
  readonly compactRevision: number;
  readonly cancelReason: string;
  readonly fragment: boolean;
  /** Encoded mvccpb.Event, shared by all watchers: write tag 0x5a and the length before each. */
  readonly events: readonly Uint8Array[];
  /** The events were read from the history. Otherwise other watchers are likely to get the same ones now. */
  readonly isOld?: boolean;
}

export interface WatchStreamOptions {
  /** Responses of watchers with `fragment` are split above this many bytes. */
  readonly maxRequestBytes: number;
  /** The limit on queued event bytes. Beyond it, watchers catch up from the history instead. */
  readonly budgetBytes: number;
  /** Whether the client has stopped reading. Compaction then keeps no rows for the stream's watchers. */
  readonly isUnread?: () => boolean;
  /** A monotonic clock, which limits how long a compaction keeps such rows. */
  readonly nowMs?: () => number;
  /**
   * Called when the queue becomes non-empty, possibly during a write. It must only schedule work,
   * and must not call into the store.
   */
  readonly onReadable: () => void;
  /** A watcher was added (1) or removed (-1). `key` is the start of its range, as latin1. */
  readonly onWatcher?: (key: string, change: 1 | -1) => void;
}

/** One round of catching up. */
export type SyncResult =
  /** Nothing to do until the next write, or until a stream has been read. */
  | { readonly kind: "idle" }
  /** The budget is used up. Call again in a later turn. */
  | { readonly kind: "more" }
  | Missing;
