/**
 * The options of the commands of `quoin backup`. `flags/` reads them from a command line.
 * Terms: src/backup/DESIGN.md#terms
 */

import type { ArchiveTarget } from "./archive-types.ts";
import type { DestinationOptions } from "./storage/destination.ts";
import type { Lock, WantedAccess } from "./types.ts";

type Compression = "none" | "gzip" | "zstd";
type Verify = "None" | "Checksum" | "Restore";

/** `<namespace>/<name>`. */
export interface NamespacedName {
  readonly namespace: string;
  readonly name: string;
}

export interface ClientTlsFiles {
  readonly caFile?: string;
  readonly certFile?: string;
  readonly keyFile?: string;
}

/** Keys of age, or the files that hold them. */
export interface KeyOptions {
  readonly recipients: readonly string[];
  readonly recipientFiles: readonly string[];
  readonly identityFiles: readonly string[];
}

/**
 * An artifact is kept if any rule selects it. A rule that is absent or 0 selects nothing. Without
 * any rule, all artifacts are kept. Days, ISO weeks and months are in UTC.
 */
export interface RetentionRules {
  /** Keep this many of the newest artifacts. */
  readonly keepLast?: number | undefined;
  /** Keep all artifacts up to this age. */
  readonly maxAgeMs?: number | undefined;
  /** Keep one artifact for each of the last N days, weeks or months that have any. */
  readonly keepDaily?: number | undefined;
  readonly keepWeekly?: number | undefined;
  readonly keepMonthly?: number | undefined;
}

/** The lineage of a command line without --lineage, until the command has asked the cluster. */
export const unknownLineage = "";

/** How far back an archiver keeps the log without --window. */
export const defaultWindowMs = 7 * 86_400_000;

/** Whose backups a Job stores, and how long they are kept. */
export interface KeepingOptions {
  readonly cluster: NamespacedName;
  readonly lineage: string;
  /** The lineages that the cluster was restored from. */
  readonly ancestors?: readonly string[];
  /** The Kubernetes that the Job runs in, from $BACKUP_SITE. */
  readonly site?: string;
  /** As in BackupOrigin, from $BACKUP_USED_RESTORES. */
  readonly usedRestores?: string;
  /** `<namespace>/<name>`, as manifests have it. */
  readonly schedule?: string;
  /** Undefined when no rule is given. */
  readonly retention?: RetentionRules;
  /**
   * A retention flag was empty, as from an unset variable. Nobody knows what it would keep, so the
   * run deletes nothing.
   */
  readonly deletesNothing?: true;
  readonly lock?: { readonly mode: Lock["mode"]; readonly periodMs: number };
  /** An unfinished upload of this age counts as left by a dead run, and is removed. */
  readonly sweepAfterMs: number;
  /** How far back every second of the log archive stays restorable. */
  readonly windowMs?: number;
}

/** Selects backups without a key. */
export interface BackupChoice {
  readonly cluster: NamespacedName;
  readonly schedule?: string;
  readonly lineage?: string;
  /**
   * Both names of a pair, if the lookup of that pair has already chosen `cluster`. The restore then
   * does not refuse because one side has taken over from the other.
   */
  readonly sides?: readonly string[];
}

/**
 * The flags of `newest --other-side`, which asks whether this side of a pair should serve or
 * follow.
 */
export interface PairQuestion {
  readonly other: NamespacedName;
  /** The user's consent: whose data counts if the storage does not show which side served last. */
  readonly keep?: "own" | "other";
  /**
   * This side may start an empty cluster if neither side has stored anything. Otherwise the lookup
   * waits for the other side.
   */
  readonly mayBegin: boolean;
}

/** Both are `<namespace>/<name>`. */
export interface PairNames {
  readonly side: string;
  readonly otherSide: string;
}

/** A set of members that claims an epoch. */
export interface Claimant {
  readonly id: string;
  readonly token: string;
}

export interface EpochClaimOptions extends PairNames, Claimant, Pick<SourceCluster, "clusterId"> {
  readonly kind: "claim";
  /** The members' present revision, if one has answered. */
  readonly revision?: number;
  /**
   * How far beyond the revisions of earlier epochs the new one must begin. 0 if the members
   * continue their revisions.
   */
  readonly bump: number;
  /** The last epoch that the claim may follow. Without it, the claim follows any epoch of its own side. */
  readonly after?: number;
  /**
   * The members start on volumes that an earlier cluster has left. The claim is then refused if
   * this side's newest epoch has another token.
   */
  readonly isAdopted: boolean;
  /**
   * When the user started the members without a claim (RFC 3339). The late claim may then follow
   * any epoch but one that a user has chosen after this time.
   */
  readonly forcedAt?: string;
  /** When the user began the restore in place or the recovery that claims (RFC 3339). */
  readonly chosenAt?: string;
}

/** The running cluster that a snapshot is taken from. */
export interface SourceCluster {
  readonly endpoints: readonly string[];
  /** PEM files for https. If undefined, the system's CAs and no client certificate are used. */
  readonly tls?: ClientTlsFiles;
  readonly user?: { readonly name: string; readonly password: string };
  /** If undefined, any cluster id is accepted. */
  readonly clusterId?: bigint;
}

export interface SaveOptions extends KeepingOptions, SourceCluster {
  readonly kind: "save";
  /** `<namespace>/<name>`. */
  readonly backup: string;
  readonly compression: Compression;
  readonly verify: Verify;
  readonly scratchDir: string;
  /**
   * The archiver takes this backup as a base (--extra). The manifest stores that as
   * `archive.extra`.
   */
  readonly isArchiverBase?: true;
  /** The lineage was found for the data with this ID, so other data must not be stored under it. */
  readonly dataId?: string;
  /** The archived log is not proven, even with `verify: "Restore"`. */
  readonly skipsProof?: true;
}

export interface ArchiveOptions extends Omit<SaveOptions, "kind" | "isArchiverBase" | "dataId"> {
  readonly kind: "archive";
  readonly intervalMs: number;
  readonly windowMs: number;
  /** The given flags that `save` knows, for taking a base. */
  readonly saveArgs: readonly string[];
  readonly pair?: PairNames;
  /**
   * Set only without `--lineage`. It is called before each new history, and rejects if another
   * cluster now answers at the endpoints.
   */
  readonly beforeHistory?: () => Promise<void>;
}

export interface CopyOptions extends KeepingOptions {
  readonly kind: "copy";
  readonly to: DestinationOptions;
  readonly onlyEncrypted: boolean;
  readonly schedule: string;
}

export interface ListJobOptions {
  readonly kind: "list";
  readonly cluster?: NamespacedName;
  readonly output: "table" | "json";
}

/** The first member of a new cluster. */
export interface SeedOptions {
  readonly dataDir: string;
  readonly name: string;
  readonly initialCluster: string;
  readonly token: string;
  readonly peerUrls: readonly string[];
  readonly revisionBump: number;
  /** Who gets the role root in the restored data, so that the operator can log in. */
  readonly access?: WantedAccess & Pick<SaveOptions, "user">;
}

export interface PullOptions extends SourceCluster, SeedOptions {
  readonly kind: "pull";
}

export interface RestoreJobOptions extends SeedOptions {
  readonly kind: "restore";
  /** A key, or the newest verified backup of this choice. */
  readonly source: string | BackupChoice;
  /** Hexadecimal, without `sha256:`. */
  readonly sha256?: string;
  readonly skipHashCheck: boolean;
  readonly isDryRun?: true;
  /** Undefined when none of its flags is given. Beside a key, it has a history and one target. */
  readonly target?: ArchiveTarget;
}

export interface StandbyOptions extends SeedOptions {
  readonly kind: "standby";
  readonly source: BackupChoice;
  /** The quota that its member will have. */
  readonly quotaBytes?: number;
  /** How often it polls for new segments. */
  readonly intervalMs: number;
  readonly promoteFile: string;
  /** The history to move to, even if the standby must drop its data for that. */
  readonly history?: string;
  /** In a pair: the standby's own `<namespace>/<name>`. */
  readonly side?: string;
  /**
   * The members that a promotion will create, for the claim of their epoch. Used only with `side`.
   */
  readonly claimant?: Claimant;
  /** The file in which the operator says when the user asked for the promotion. */
  readonly consentTimeFile?: string;
}

interface HandoverOptions extends SourceCluster, Pick<BackupChoice, "cluster"> {
  readonly id: string;
}

export interface HandOverOptions extends HandoverOptions {
  readonly kind: "hand-over";
  readonly standby: string;
}

export interface ReopenOptions extends HandoverOptions, Pick<SeedOptions, "revisionBump"> {
  readonly kind: "reopen";
  /**
   * Whether `--cluster` was given. Only then is a handover voided that the members have not
   * announced yet.
   */
  readonly namesCluster: boolean;
  /**
   * The user's consent: a closed cluster reopens although the storage does not show that the
   * handover is void.
   */
  readonly force?: true;
  /** For the operator: a takeover is a result and no failure, and the run waits for the storage. */
  readonly ifVoided?: true;
  /** The members are lost, so only the storage is changed. */
  readonly onlyVoid?: true;
  readonly pair?: PairNames & Claimant & Pick<EpochClaimOptions, "chosenAt">;
}

export interface NewestOptions extends BackupChoice, Pick<RestoreJobOptions, "target"> {
  readonly kind: "newest";
  readonly pair?: PairQuestion;
  readonly survey?: SurveyQuestion;
}

/** The cluster that asks what its name had before it. */
export interface SurveyQuestion extends Pick<KeepingOptions, "site"> {
  readonly lineage: string;
  /** A volume has no folder until the first write, so a missing one is empty. */
  readonly isVolume?: boolean;
}

interface VerifyOptions {
  readonly kind: "verify";
  /** A key, or all backups of this choice. */
  readonly source: string | BackupChoice;
  readonly verify: Exclude<Verify, "None">;
  readonly scratchDir: string;
}

export type CommandOptions =
  | SaveOptions
  | ArchiveOptions
  | CopyOptions
  | ListJobOptions
  | RestoreJobOptions
  | StandbyOptions
  | HandOverOptions
  | ReopenOptions
  | EpochClaimOptions
  | VerifyOptions
  | NewestOptions
  | { readonly kind: "delete"; readonly key: string; readonly lineage: string };

export type JobOptions = CommandOptions & {
  readonly destination: DestinationOptions;
  /** Undefined when no key is given. */
  readonly keys?: KeyOptions;
  /** The command line names no cluster. The storage's only one is meant. */
  readonly lacksCluster?: true;
};
