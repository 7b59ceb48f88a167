// The states and versions that the commands read, and the questions that a storage answers.

import type { ClusterIds } from "../../../backup/reading/index.ts";
import type { mvccpb } from "../../../client/index.ts";

export type { ClusterIds };

/** One version of a key. A deletion has version 0, and its revision in `modRevision`. */
export type KeyVersion = mvccpb.KeyValue;

export const isDeletion = (kv: KeyVersion): boolean => kv.version === 0;

/** No page is empty. */
export type Pages = AsyncIterable<readonly KeyVersion[]>;

/** The keys that a command works on. `text` can hold any bytes (lib/bytes/byte-text.ts). */
export interface Selection {
  readonly text: string;
  readonly isPrefix: boolean;
}

/** What the archive can replay to. */
export type Target =
  | { readonly kind: "revision"; readonly revision: number }
  | { readonly kind: "time"; readonly time: string };

export type Snapshot =
  /** `key` may be "newest". */
  | { readonly kind: "backup"; readonly key: string }
  | { readonly kind: "file"; readonly path: string };

export type Source = { readonly kind: "now" } | Target | Snapshot;

/** Where a state comes from. IDs are hexadecimal. */
export interface StateOrigin extends Partial<ClusterIds> {
  /** Such as "the cluster", or a backup's URI. */
  readonly name: string;
  readonly revision: number;
  readonly time?: string;
  readonly backupKey?: string;
  /** For a snapshot file, which does not record its cluster's ID. */
  readonly memberIds?: readonly string[];
  /** For a snapshot that has neither a sha256 at its end nor a manifest. */
  readonly isUnchecked?: true;
}

export interface KeyState {
  readonly origin: StateOrigin;
  /** The number of keys, if it is known before they are read. */
  readonly count?: number;
  /** In key order. They can be read once. */
  readonly pages: Pages;
}

/** Who made a revision. */
export interface Author {
  /** Empty without authentication, and for a lease that expired or that root revoked. */
  readonly user: string;
  readonly endsLease?: true;
  /** The revision at which an earlier user of this name was deleted, if the replay has seen that. */
  readonly reusedAfter?: number;
}

/** One user's changes of the running cluster, in the revisions after `after`, through `through`. */
export interface UserChanges extends ClusterIds {
  readonly user: string;
  readonly after: number;
  readonly through: number;
  readonly keptAfter: number;
  /** Of the cluster's versions after `keptAfter`, and then of its keys at `through`. */
  readonly digest: string;
}

export interface ExportHead {
  readonly origin: StateOrigin;
  /** With deletions. */
  readonly versions: number;
  readonly leases: number;
  readonly bytes: number;
}

/** A question to a storage. It survives JSON. */
export type Question =
  /** Answered by `versions` if they are wanted, then by one `origin`, then by `keys` if they are wanted. A target has only keys. */
  | {
      readonly kind: "read";
      readonly source: Target | Snapshot;
      readonly selection: Selection;
      readonly wantsVersions: boolean;
      readonly wantsKeys: boolean;
    }
  /** The `versions` after the target's revision, through the revision `through`. */
  | {
      readonly kind: "follow";
      readonly source: Target;
      readonly selection: Selection;
      readonly through: number;
    }
  /** One `export`, and then the snapshot's `bytes`. */
  | { readonly kind: "export"; readonly source: Target | Snapshot; readonly selection: Selection }
  /** `authored` for those of the revisions, written as `7,9-12`, that the archive has. Others may be among them. */
  | ({
      readonly kind: "authors";
      readonly revisions: string;
      readonly selection: Selection;
    } & ClusterIds)
  /** One `origin`, and then the `keys` as they would be without these changes. */
  | ({ readonly kind: "without"; readonly selection: Selection } & UserChanges)
  /**
   * One `origin` if the archive knows this cluster's revision at that time without a replay. If the
   * IDs fit several stored clusters, that needs `isComparedLater`.
   */
  | ({
      readonly kind: "locate";
      readonly time: string;
      readonly isComparedLater?: boolean;
    } & ClusterIds)
  /** One `times`. */
  | ({ readonly kind: "times"; readonly revisions: readonly number[] } & ClusterIds);

export type AnswerPart =
  | { readonly kind: "versions" | "keys"; readonly page: readonly KeyVersion[] }
  /** There is one author for each version. */
  | {
      readonly kind: "authored";
      readonly page: readonly KeyVersion[];
      readonly authors: readonly Author[];
    }
  | ({ readonly kind: "export" } & ExportHead)
  | { readonly kind: "bytes"; readonly chunk: Uint8Array }
  | { readonly kind: "origin"; readonly origin: StateOrigin }
  /** Milliseconds since the epoch for each revision, or 0 if the archive does not know. */
  | { readonly kind: "times"; readonly timesMs: readonly number[] }
  | {
      readonly kind: "progress";
      readonly what: string;
      readonly done: number;
      readonly total: number;
      /** Absent for bytes. */
      readonly things?: string;
    }
  | { readonly kind: "warning"; readonly text: string };

/** Throws CommandError. */
export type AskStorage = (question: Question) => AsyncIterable<AnswerPart>;
