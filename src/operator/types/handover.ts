/** The fields of an EtcdCluster for a switchover. See src/operator/cluster/DESIGN.md#handovers. */
import type { ObjectRef } from "./backup.ts";

export interface HandoverSpec {
  /** Each ID acts once. */
  readonly id: string;
  /** `<namespace>/<name>` of the standby. */
  readonly standby: string;
  /** Default: the cluster's only schedule with `continuous`. */
  readonly scheduleRef?: ObjectRef;
  /** The consent to serve again, although the standby may have taken over. */
  readonly reopen?: boolean;
}

/** The last handover that the operator has taken from the spec, or has found on the members. */
export interface ClusterHandover {
  readonly id: string;
  readonly standby?: string;
  /** Withdrawn and Failed: this handover has not closed the cluster. */
  readonly phase:
    | "Preparing"
    | "Closed"
    | "HandedOver"
    | "Reopening"
    | "Reopened"
    | "Withdrawn"
    | "Failed";
  /** When the phase began (RFC 3339). */
  readonly since: string;
  /** The cluster's last revision. Reopened: the one that it went on with. */
  readonly revision?: number;
  /** Closed: the storage has the last entry, so the standby can take over without this cluster. */
  readonly stored?: boolean;
  /** Reopened: whether the revision has jumped, because the standby may have taken over. */
  readonly bumped?: boolean;
  /** What the handover waits for, or why it has failed. */
  readonly message?: string;
}

/** Writes that only this cluster had when it became a standby of its successor. */
export interface AbandonedWrites {
  readonly fromRevision: number;
  /** Absent if the members could not be closed, so that the last revision is unknown. */
  readonly toRevision?: number;
  /** The history of the archive that has them, as far as they were archived. */
  readonly history?: string;
  /** The EtcdBackup that has them. Retention does not delete it. */
  readonly backup?: string;
  /** Where the writes are, and what is unknown. */
  readonly message: string;
}
