/**
 * The errors that end a Job.
 * Terms: src/backup/DESIGN.md#terms
 */

import { messageOf } from "../lib/caught.ts";
import { type JobText, joined, listCommand, say, variant } from "./wording.ts";

export type BackupErrorCode =
  /** A flag or an environment variable is invalid. */
  | "InvalidConfig"
  | "ClusterUnreachable"
  | "SnapshotFailed"
  | "AccessDenied"
  | "BucketMissing"
  | "DestinationFull"
  | "DestinationUnreachable"
  /** The storage refused for a reason that has no code here; the message quotes it. */
  | "DestinationFailed"
  | "AlreadyExists"
  | "ArtifactMissing"
  /** In an archive storage class: it must be restored there before it can be read. */
  | "ArtifactArchived"
  /** A lock or a write-once rule of the storage forbids replacing or deleting an object. */
  | "ObjectLocked"
  /** No given private key opens an encrypted backup. */
  | "KeyMissing"
  /** The storage holds objects of the cluster, but no verified backup. */
  | "NoVerifiedBackup"
  /** Unrelated clusters of one name have backups. */
  | "AmbiguousSource"
  /** The archive does not have the wanted time or revision. The message names the nearest ones. */
  | "TargetUnavailable"
  | "HashMismatch"
  /** Not a snapshot, or of a version that cannot be read. Also any object that is `tooLarge`. */
  | "InvalidSnapshot"
  | "NotEnoughSpace"
  | "DrillFailed"
  /** The handover's ID was used before, or another handover has closed the cluster. */
  | "HandoverUsed"
  /** A standby has taken over from the cluster, which therefore stores nothing more. */
  | "HandedOver"
  /** Both sides of a pair may have writes that the other lacks. */
  | "SidesDiverged"
  /** The other side of a pair should serve, and has stored nothing to follow. */
  | "OtherSideSilent"
  /** Another set of members has a newer epoch in the pair. Released names call an epoch a turn. */
  | "TurnTaken"
  /** SIGTERM: deadline, drain or deletion. */
  | "Interrupted";

/** Ends a Job; the message says what happened, what is safe and what to do. */
export class BackupError extends Error {
  override readonly name = "BackupError";
  readonly code: BackupErrorCode;
  /** Whether trying again may help. */
  readonly transient: boolean;
  /** The message, with its options and choices. Build on this, or the operator shows flags. */
  text: JobText;
  /** What went wrong, without what follows from it. For a caller that goes on all the same. */
  readonly summary: string;

  constructor(
    code: BackupErrorCode,
    text: JobText,
    { transient = false, summary = String(text) } = {},
  ) {
    super(String(text));
    this.text = text;
    this.summary = summary;
    this.code = code;
    this.transient = transient;
  }

  /** Adds a fact to the message. */
  add(sentence: string): void {
    this.text = joined([this.text, sentence]);
    this.message = String(this.text);
  }
}

/**
 * A trial restore or a replay of the log has shown that the stored data itself is wrong. The
 * released code for that is DrillFailed.
 */
export class WrongContent extends BackupError {
  constructor(message: string) {
    super("DrillFailed", message);
  }
}

/** Whether an error is a BackupError with one of these codes. */
export const isOf = (error: unknown, codes: readonly BackupErrorCode[]): error is BackupError =>
  error instanceof BackupError && codes.includes(error.code);

export const summaryOf = (error: unknown): string =>
  error instanceof BackupError ? error.summary : messageOf(error);

/** Whether the error means that the storage is full. */
export const isFull = (error: unknown): boolean => isOf(error, ["DestinationFull"]);

/** The name of a new object is taken. */
export const alreadyExists = (key: string): BackupError =>
  new BackupError(
    "AlreadyExists",
    `There is an object ${key} already, and it was left as it is. Run the backup again: each run has ` +
      "a key of its own.",
  );

/** There is no such object. */
export const artifactMissing = (key: string, uri: string): BackupError =>
  new BackupError(
    "ArtifactMissing",
    say`There is no ${key} in ${uri}. Nothing was changed; check the destination, and that the key leaves out its prefix. ${listCommand} shows the keys.`,
  );

/** An object that is larger than anything a backup writes under such a key. */
export const tooLarge = (key: string, maxBytes: number): BackupError =>
  new BackupError(
    "InvalidSnapshot",
    `${key} has more than ${maxBytes} bytes, so it is not what a backup wrote there. It was left as it is.`,
  );

/** The code of a system or Node error, such as ENOSPC or ERR_TLS_..., if it has one. */
export function codeOf(error: unknown): string | undefined {
  const code = (error as { readonly code?: unknown } | null)?.code;
  return typeof code === "string" ? code : undefined;
}

/** The codes that say that a stored backup is no longer as it was written. */
export const changedCodes = ["HashMismatch", "InvalidSnapshot", "ArtifactMissing"] as const;

/** Whether the object is not what was stored. */
export const isChanged = (error: unknown): error is BackupError => isOf(error, changedCodes);

/**
 * Whether the stored object is at fault. A trial restore may also fail for reasons of this machine.
 */
export const isDamage = (error: unknown): error is BackupError =>
  error instanceof WrongContent || isChanged(error);

/** Whether a listing has failed for a reason that a retry would not fix. */
export const isRefusedListing = (error: unknown): error is BackupError =>
  isOf(error, ["AccessDenied", "InvalidConfig", "BucketMissing"]);

/** Ends a refusal. The operator says this in its own words, for the cluster or for the restore. */
export const nothingRestored = variant(" Nothing was restored.");

export const targetUnavailable = (text: JobText): BackupError =>
  new BackupError("TargetUnavailable", say`${text}${nothingRestored}`);
