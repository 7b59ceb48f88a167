/** The graph of a storage (DESIGN.md). */

import type { ArchiveContents, ArchivedHistory, HandoverNote } from "../archive/index.ts";
import type { LineRecord, Manifest } from "../types.ts";

/** A backup, or a history. */
export type StoredState = Manifest | ArchivedHistory;

/** The lineage that a command or an object has, and those that it was restored from. */
export type Labels = Pick<Manifest, "lineage" | "ancestors">;

/** What has been read of one cluster name. */
export interface StoredName {
  /** `<namespace>/<cluster>/`. */
  readonly prefix: string;
  readonly contents: ArchiveContents;
  /** The handovers that standbys have taken from this name. Only some questions need them. */
  readonly takeovers?: readonly HandoverNote[];
  /** The name is a side of a pair, and the user has given up the writes of its last cluster. */
  readonly isGivenUp?: boolean;
}

/** A node: the backups and histories of one cluster under one name, with no restore or fork between them. */
export interface Line {
  /** Unique within its folder. */
  readonly id: string;
  readonly prefix: string;
  /**
   * When the line began: the sequence (a time that never goes back) of its first object. Retention
   * may have deleted that object.
   */
  readonly since: number;
  /**
   * What its writers have recorded. The parent and the replaced lines that this names may be
   * deleted by now.
   */
  readonly record: LineRecord | undefined;
  /** It has neither a record nor an ID, so only its lineage has grouped it. */
  readonly isInferred: boolean;
  /** Oldest first. */
  readonly states: readonly [StoredState, ...StoredState[]];
  readonly newest: StoredState;
  readonly backups: readonly Manifest[];
  readonly histories: readonly ArchivedHistory[];
  /** The IDs of its data. It has several only if an upgrade has replaced a late ID. */
  readonly ids: readonly string[];
  readonly lineages: readonly string[];
  /** Its lineages, and those that restores link to them through `ancestors`. */
  readonly family: ReadonlySet<string>;
  /**
   * Hashes of the client addresses from which it stored last: the stored `places`. Empty if none
   * are recorded.
   */
  readonly addressHashes: readonly string[];
  /** The Kubernetes that has recorded itself last. Undefined on the command line, and before 0.17. */
  readonly site: string | undefined;
}

/** Where a standby left its source's log. */
export interface PromotionPoint {
  readonly history: string;
  readonly revision: number;
}

/** How `to` is related to `from`. DESIGN.md#edges has the evidence for each kind. */
export type Edge = {
  readonly from: Line;
  readonly to: Line;
  /** The object of `to` that shows the edge. */
  readonly start: StoredState;
  /** No recorded ID proves it. */
  readonly isInferred: boolean;
} & (
  | { readonly kind: "continued" | "restored" | "forked" | "replaced" }
  | { readonly kind: "promoted" | "handedOver"; readonly point: PromotionPoint }
);

export interface Graph {
  /** The cluster name that the command was given. */
  readonly own: StoredName;
  /**
   * The other names that the caller has read, because a restore or a promotion may link them to
   * `own`.
   */
  readonly relatives: readonly StoredName[];
  /** The lines of `own`, in the order in which they began. */
  readonly lines: readonly Line[];
  /** Each has at least one end among `lines`. */
  readonly edges: readonly Edge[];
  /** The backups of `own` that are verified, and show no damage. */
  readonly verified: ReadonlySet<Manifest>;
}
