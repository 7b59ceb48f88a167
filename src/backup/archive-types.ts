/**
 * What the archive's programs report to the operator. All times are RFC 3339.
 * Terms: src/backup/archive/DESIGN.md#terms
 */

/** The state that a restore asks for. With none of the first three, it is the newest archived one. */
import type { Span } from "./wording.ts";
export interface ArchiveTarget {
  readonly targetTime?: string;
  readonly targetRevision?: number;
  /** The last entry of the log to replay. It needs `history`. */
  readonly targetIndex?: number;
  /** Chooses among histories that have the same revision. */
  readonly history?: string;
}

/** A target that names one state, however the archive grows. Exactly one `target` field is set. */
export interface ArchivePoint extends ArchiveTarget {
  readonly history: string;
  /** The time of that state, if it is known without a replay. */
  readonly time?: string;
}

/** The state at which a replay ended. */
export interface ReachedPoint {
  readonly history: string;
  readonly index: number;
  /** Before the bump. */
  readonly revision: number;
  readonly time: string;
  /** Set if the target lies among writes whose times are uncertain. The replay ended before them. */
  readonly uncertain?: TimeRange;
}

export interface TimeRange {
  readonly from: string;
  readonly to: string;
}

/** Why a time cannot be restored, in the words of the list of backups, of Events and of the plugin. */
export const gapCauses = {
  /** The members no longer had the log. */
  FellBehind: "the archiver fell behind",
  /** By a restore or a recovery. A handover has this cause too. */
  Replaced: "the cluster's data was replaced",
  /** That begins a new history. */
  EncryptionChanged: "encryption was switched on or off",
  Missing: "a segment or a base is not in the storage",
} as const;

/** A time that cannot be restored. */
export interface Gap extends TimeRange {
  readonly cause: keyof typeof gapCauses;
}

/** Whether the gap follows from what the user has asked for. It then raises no alert. */
export const isExpectedGap = ({ cause }: Pick<Gap, "cause">): boolean =>
  cause === "Replaced" || cause === "EncryptionChanged";

/** A status has only the newest gaps. */
export const reportedGapsMax = 5;

/**
 * A hundred years, which stands for "delete nothing". The operator sets this window during a
 * restore, which may need any base.
 */
export const endlessWindowMs = 36_500 * 86_400_000;

/** A standby's problem that is no failure with a code. Its status line has either as `problem-reason`. */
export type StandbyReason =
  | "InvalidRequest"
  | "DataDiffers"
  | "OtherHistory"
  | "SourceReplaced"
  | "CannotTakeOver"
  | "TooSlow"
  | "NoArchive";

/** Replays from one base to the next have given that base's revision and HashKV. */
export interface ProvenRange extends TimeRange {
  /** How long the newest of them took to load its base and replay the log. */
  readonly restoreSeconds: number;
}

/** The `msg` of the log lines whose field `status` is an ArchiverStatus, a StandbyStatus or a HandoverStatus. */
export const archiverStatusMessage = "archive status";
export const standbyStatusMessage = "standby status";
export const handoverStatusMessage = "handover status";

export interface ArchiverStatus {
  /**
   * Starting: it has not reached a member and the storage yet. TakingBase: the history has no base
   * yet. Unsupported: the members' release cannot send its log. Failing: see `problem`. HandedOver: a
   * standby has taken over from the closed cluster, so nothing more is stored.
   */
  readonly state:
    | "Starting"
    | "TakingBase"
    | "Archiving"
    | "Unsupported"
    | "Failing"
    | "HandedOver";
  readonly problem?: string;
  readonly history?: string;
  readonly firstRestorableTime?: string;
  /** The newest time that the storage alone accounts for. */
  readonly lastRestorableTime?: string;
  /**
   * Every write that was acknowledged before this time can be restored. On an idle cluster it runs
   * ahead of `lastRestorableTime`, and both stand for the same state.
   */
  readonly completeTime?: string;
  readonly lastRevision?: number;
  /** The time of the newest verified base of `history`. */
  readonly verifiedBaseTime?: string;
  /** The newest five, newest first. */
  readonly gaps?: readonly Gap[];
  readonly proven?: ProvenRange;
  /** Why the newest proof has failed. Absent once a later one has passed. */
  readonly proofProblem?: string;
  /** Why no proof runs. */
  readonly unproven?: "NoDrill" | "NoPrivateKey";
  /**
   * Set while a new base, merging or expiry keeps failing, while clocks disagree, while a needed
   * record is in a cold tier, and while a plain restore would not give this cluster's newest state.
   * The log is still archived.
   */
  readonly upkeepProblem?: string;
  /** `upkeepProblem` as data, if it has an option. */
  readonly upkeepFacts?: readonly Span[];
  /** A plain restore would not give this cluster's newest state. `upkeepProblem` says why. */
  readonly hasRestoreProblem?: boolean;
  readonly successor?: Successor;
  /** The newest epoch of the cluster's pair. Absent outside a pair, and while the storage fails. */
  readonly turn?: NewestEpoch;
}

/**
 * The newest epoch of a pair, as one side sees it (epochs/DESIGN.md). Reports and status call an
 * epoch a `turn`.
 */
export interface NewestEpoch {
  /** 0 if the storage has no epoch. */
  readonly number: number;
  /**
   * `<namespace>/<name>`. Absent if there is no epoch, or the stored claim of that epoch is
   * damaged.
   */
  readonly side?: string;
  /**
   * The epoch has an intact claim. Otherwise only the outcome of a handover or a promotion shows
   * the epoch.
   */
  readonly claimed?: boolean;
  /** The handover by which the other side has taken over from this one. */
  readonly handover?: string;
  /** The last revision of this side's present cluster that the other side is known to have. */
  readonly sharedRevision?: number;
  /**
   * The other side has stored log of this epoch within the last half minute. If this side has the
   * epoch: the other side has stored new writes within the last minute.
   */
  readonly storing?: boolean;
}

/**
 * An epoch of a pair that a set of members has claimed in the storage, and in which it may serve.
 */
export interface ClaimedEpoch {
  readonly number: number;
  /** The members must have at least this revision before they serve. */
  readonly revision?: number | undefined;
  /** When the epoch's claim was last read from the storage. */
  readonly time: string;
}

/**
 * The operator passes these as variables, which an older image ignores. Without them, nothing
 * claims or watches epochs.
 */
export const pairVariables = {
  otherSide: "BACKUP_OTHER_SIDE",
  claim: "BACKUP_CLAIM_ID",
  token: "BACKUP_CLAIM_TOKEN",
  chosenAt: "BACKUP_CLAIM_CHOSEN_AT",
  consentTimeFile: "BACKUP_CONSENT_TIME_FILE",
} as const;

/** "true" stands for `reopen --force`. An older image refuses that flag, and reopens without it. */
export const forceReopenVariable = "BACKUP_FORCE_REOPEN";

/**
 * A standby that was promoted although its source, the archived cluster, has not closed to clients.
 * Both may be serving.
 */
export interface Successor {
  /** `<namespace>/<name>`. It may be the archived cluster's own name. */
  readonly cluster: string;
  /** Its newest history, if it archives. */
  readonly history?: string;
  /** The last revision of the archived cluster that the successor has. */
  readonly revision: number;
}

/** A promotion without a handover. IfSourceStopped waits while the archive grows. */
export type Promotion = "IfSourceStopped" | "Force";

/**
 * The content of the promotion file (--promote-file) that makes the standby of this name wait for a
 * handover.
 */
export const takeOverText = (id: string, standby: string): string => `TakeOver ${id} ${standby}`;

/** In place of an ID: the standby of a pair waits for whichever handover names it. */
export const anyHandover = "*";

/** A handover's ID is part of keys in the storage. */
export const handoverIdPattern = /^[A-Za-z0-9]([A-Za-z0-9._-]{0,61}[A-Za-z0-9])?$/;

export interface HandoverStatus {
  /**
   * Preparing: the cluster still serves. Closed: it serves no client. Stored: the storage also has its
   * last entry, so the standby can take over without it.
   */
  readonly state: "Preparing" | "Closed" | "Stored";
  /** What the command waits for, or why its last attempt failed. */
  readonly problem?: string;
  /** The cluster's last revision, once it is closed. */
  readonly revision?: number;
}

/** How a handover has ended. */
export interface HandoverResult {
  readonly id: string;
  /** What this storage shows. Voided does not rule out a takeover through a replica of the storage. */
  readonly outcome: "Taken" | "Voided" | "Unknown";
  /** The source's revision: its last one, or after `reopen` the one at which it continued. */
  readonly revision: number;
  /** Set if this run of `reopen` has made the revision jump. */
  readonly bumped?: true;
}

export interface StandbyStatus {
  /**
   * AwaitingConsent: a promotion is asked for, but the archive still grows. AwaitingHandover: it
   * has caught up, and is ready to take over.
   */
  readonly state:
    | "Loading"
    | "Following"
    | "AwaitingConsent"
    | "AwaitingHandover"
    | "Promoting"
    | "Failing";
  readonly problem?: string;
  readonly history?: string;
  readonly revision?: number;
  /** Sentences about newer writes that the storage shows, and that a promotion would leave behind. */
  readonly lacks?: string;
  /** `<namespace>/<name>` of a cluster that has taken over from the source, and has stored its writes. */
  readonly successor?: string;
  /** The standby has every write that was acknowledged before this time. */
  readonly replayedTime?: string;
  /** How far `replayedTime` is behind what the source should have stored by now. */
  readonly lagSeconds?: number;
  /** Live: segments arrive by their deadlines. Silent: a segment is overdue. Absent while the storage fails. */
  readonly source?: "Live" | "Silent";
  /** Until this time the source counts as alive, even if it stores nothing more. */
  readonly growsUntil?: string;
  /** The source has outlived the request IfSourceStopped. It has no effect until it is withdrawn and made again. */
  readonly promotionLapsed?: boolean;
  /** The time of the newest base whose revision and HashKV the standby has matched. */
  readonly provenTime?: string;
}
