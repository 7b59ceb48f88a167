/**
 * The records of the v2 tree. A path is a latin1 string of bytes that begins with a slash and has no empty,
 * `.` or `..` element. A path of one element is a root: a directory that always exists and cannot be changed.
 */
import type { TextMap } from "../../lib/collections/text-map.ts";

/** A key or a directory. */
export interface V2Node {
  readonly path: string;
  /** Undefined for a directory. */
  readonly value: Uint8Array | undefined;
  readonly createdIndex: number;
  readonly modifiedIndex: number;
  /** Unix time; undefined for a node without a TTL. */
  readonly expiresMs: number | undefined;
}

/** Stored events depend on this order. */
export const writeActions = [
  "set",
  "create",
  "update",
  "compareAndSwap",
  "delete",
  "compareAndDelete",
] as const;

export type WriteAction = (typeof writeActions)[number];

/** A change that a client asks for. An action ignores the fields that do not apply to it. */
export interface V2Write {
  readonly action: WriteAction;
  readonly path: string;
  readonly value?: Uint8Array | undefined;
  /** Creates a directory, or allows the deletion of an empty one. */
  readonly dir?: boolean;
  readonly recursive?: boolean;
  /** Creates a child of `path` whose name is the index of this write. */
  readonly inOrder?: boolean;
  /** Keeps the value and wakes no watcher. */
  readonly refresh?: boolean;
  readonly ttlMs?: number | undefined;
  readonly prevValue?: Uint8Array | undefined;
  /** In decimal, because a failed comparison quotes all 64 bits. */
  readonly prevIndex?: string | undefined;
}

/** One change of the tree. At least one of `node` and `prevNode` is present. */
export interface V2Event {
  readonly kind: "event";
  readonly index: number;
  readonly action: WriteAction | "expire";
  readonly path: string;
  /** Undefined when the node was removed. */
  readonly node: V2Node | undefined;
  readonly prevNode: V2Node | undefined;
  readonly refresh: boolean;
  /** The leader's Unix time. The TTLs that the event shows count from it. */
  readonly timeMs: number;
  /** Empty for an expiry. */
  readonly requestId: string;
}

export interface V2Read {
  readonly path: string;
  readonly recursive?: boolean;
  /** Makes the read linearizable. */
  readonly quorum?: boolean;
  /** Also lists the names that begin with an underscore. */
  readonly hidden?: boolean;
}

/** A node and what is below it, at one index. */
export interface V2Listing {
  readonly kind: "listing";
  readonly index: number;
  readonly node: V2Node;
  /** By the path of their directory, sorted by name. An empty directory has no entry. */
  readonly children: Pick<TextMap<readonly V2Node[]>, "get" | "values">;
}

/** Keys of the store from `start` up to but excluding `end`, in latin1. */
export interface RowRange {
  readonly start: string;
  readonly end: string;
}

/** The v3 store at one revision. Keys are latin1 strings. */
export interface Rows {
  get(key: string): Uint8Array | undefined;
  has(key: string): boolean;
  count(range: RowRange): number;
  /** The first `limit` keys of the range. */
  keys(range: RowRange, limit: number): string[];
}
