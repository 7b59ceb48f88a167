/**
 * The port for an ordered key-value engine (RocksDB in production). Batches are atomic and become
 * durable in order. `flush` makes all earlier batches durable. A crash may lose a suffix of the
 * unflushed batches.
 */
import type { StreamReader } from "./stream-reader.ts";

export type WriteOp =
  | { readonly kind: "put"; readonly key: Uint8Array; readonly value: Uint8Array }
  | { readonly kind: "delete"; readonly key: Uint8Array }
  /** Removes keys in [from, to). */
  | { readonly kind: "deleteRange"; readonly from: Uint8Array; readonly to: Uint8Array };

export type Row = readonly [key: Uint8Array, value: Uint8Array];

/**
 * Keys in [gte, lt), ascending unless `reverse`. `chunkRows` limits a chunk (default 512). With
 * `passing`, a chunk's values are valid only until the next chunk is requested.
 */
export interface ScanRange {
  readonly gte: Uint8Array;
  readonly lt: Uint8Array;
  readonly reverse?: boolean;
  readonly chunkRows?: number;
  readonly passing?: boolean;
}

interface EngineReads {
  /** Values in the order of the keys; undefined where there is none. */
  getMany(keys: readonly Uint8Array[]): Promise<(Uint8Array | undefined)[]>;
  scan(range: ScanRange): AsyncIterable<readonly Row[]>;
}

export interface Engine extends EngineReads {
  /** One batch at a time: the caller waits for the promise before the next call. */
  write(ops: readonly WriteOp[]): Promise<void>;
  flush(): Promise<void>;
  /** A pinned view of all batches whose `write` has resolved. */
  snapshot(): EngineSnapshot;
  /** Like `snapshot`, for ascending scans of many rows. It takes longer to open, and may hold later batches. */
  bulkSnapshot(): Promise<EngineScans>;
  /**
   * Frees the disk space of deleted rows, and returns whether there was enough of it to try. One call
   * at a time. Absent if deleted rows take no space.
   */
  reclaim?(request: Reclaim): Promise<boolean>;
  /** Bytes on disk, roughly. */
  sizeBytes(): Promise<number>;
  close(): Promise<void>;
}

export interface Reclaim {
  /** "automatic" acts only on much garbage. "offline" leaves no room on the disk for other writers. */
  readonly kind: "automatic" | "asked" | "offline";
  /** The rows that `live` describes. All others count as live. */
  readonly range: ScanRange;
  /** The current bytes of their keys and values, their number, and a count that rises with each deletion. */
  readonly live: () => { bytes: number; rows: number; deletedRows: number };
  /** Resolves when the snapshots that are open now are released, and the deletions so far are written. */
  readonly readersGone: () => Promise<void>;
}

export interface EngineScans extends Pick<EngineReads, "scan"> {
  /** The same rows as files, if they are read from files. */
  readonly copy?: (() => EngineCopy) | undefined;
  release(): Promise<void>;
}

export interface EngineCopy {
  readonly sizeBytes: number;
  /** The chunks stay valid. Like a scan, this rejects before it would yield damaged bytes. */
  chunks(): AsyncIterable<Uint8Array>;
}

export interface EngineSnapshot extends EngineReads, EngineScans {}

/**
 * Creates an engine in `dir`, which must not exist, from rows in ascending order. It is durable and
 * closed when this resolves. The byte `prefix` precedes every key. A chunk need stay valid only until
 * the next is requested. After a rejection the folder is of no use.
 */
export type LoadEngine = (
  dir: string,
  prefix: number,
  chunks: AsyncIterable<readonly Row[]>,
) => Promise<void>;

/** Like LoadEngine, from an EngineCopy. It reads exactly the copy's bytes, and does not check them. */
export type ReceiveEngine = (dir: string, stream: StreamReader) => Promise<void>;
