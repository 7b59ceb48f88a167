/** Turns what a Job says into a message of the operator. */
import type { BackupErrorCode } from "../../../backup/index.ts";
import { upgradeImage } from "../cluster/old-image.ts";
import { type Explanation, withLines } from "../conditions/message.ts";
import { advise } from "../conditions/remedy.ts";
import { inResourceTerms } from "./archive.ts";

const summaries: Readonly<Record<BackupErrorCode, string>> = {
  InvalidConfig: "a setting of the Job is not valid",
  ClusterUnreachable: "the Job cannot reach the cluster",
  SnapshotFailed: "the cluster has sent no whole snapshot",
  AccessDenied: "the Job is denied access",
  BucketMissing: "the storage does not exist",
  DestinationFull: "the storage is full",
  DestinationUnreachable: "the Job cannot reach the storage",
  DestinationFailed: "the storage refuses a request",
  AlreadyExists: "the Job would overwrite something",
  ArtifactMissing: "the storage lacks an object",
  ArtifactArchived: "an object is in a cold storage tier",
  ObjectLocked: "an object in the storage is locked",
  KeyMissing: "no given private key opens the backup",
  NoVerifiedBackup: "the storage has no verified backup",
  AmbiguousSource: "the storage has the data of several clusters",
  TargetUnavailable: "the storage does not have the wanted state",
  HashMismatch: "the data does not match its checksum",
  InvalidSnapshot: "the data cannot be read as a backup",
  NotEnoughSpace: "the Job has too little disk space",
  DrillFailed: "the trial restore has failed",
  HandoverUsed: "the handover conflicts with an earlier one",
  HandedOver: "a standby has taken over",
  SidesDiverged: "each side may have writes that the other lacks",
  OtherSideSilent: "the other side has stored nothing",
  TurnTaken: "other members have a newer epoch",
  Interrupted: "the Job was stopped",
};

/** A Job's text may be long, and may quote a storage. So the first line comes from its reason. */
export function failureMessage(report: {
  readonly reason?: string | undefined;
  readonly message: string;
}): Explanation {
  const { reason = "", message } = report;
  if (reason === "ImageTooOld") {
    const upgrade = advise`To go on, ${upgradeImage}`;
    return withLines("the Job's image is too old", `It said: ${message}`, upgrade);
  }
  const summary = Object.hasOwn(summaries, reason)
    ? summaries[reason as BackupErrorCode]
    : "the Job has failed";
  return withLines(summary, inResourceTerms(message));
}
