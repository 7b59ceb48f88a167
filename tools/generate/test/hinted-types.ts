// Generated from crds/ and tools/generate/type-hints.yaml by `npm run generate`. Do not edit.
// The compiler fails here if a handwritten type and the schema that it stands for differ.

import type {
  ArchivePoint,
  BackupDestination,
  BackupSizes,
  Lock,
  PassedVerification,
  ReachedPoint,
} from "../../../src/backup/index.ts";
import type { Condition } from "../../../src/operator/types/conditions/conditions.ts";
import type { ClusterProblem } from "../../../src/operator/types/conditions/problems.ts";
import type { Reason } from "../../../src/operator/types/conditions/reasons.ts";
import type {
  ArchiveStatus,
  ClusterStandby,
  TlsStage,
} from "../../../src/operator/types/status-parts.ts";
import type { TlsMode } from "../../../src/operator/types/generated/spec.ts";
import type { Mismatch, NoMismatch } from "./schema-fit.ts";

/**
 * EtcdBackup.spec.destination, EtcdBackupSchedule.spec.destination,
 * EtcdBackupSchedule.spec.copy.destination, EtcdRestore.spec.safetyBackup.destination
 */
export type EtcdBackup_spec_destination = NoMismatch<Mismatch<BackupDestination, {
  readonly pvc?: {
    readonly claimName: string;
    readonly subPath?: string;
  };
  readonly s3?: {
    readonly endpoint?: string;
    readonly bucket: string;
    readonly prefix?: string;
    readonly region?: string;
    readonly forcePathStyle?: boolean;
    readonly credentialsSecretRef?: {
      readonly name: string;
    };
    readonly kmsKeyID?: string;
    readonly storageClass?: string;
    readonly caSecretRef?: {
      readonly name: string;
    };
  };
  readonly gcs?: {
    readonly bucket: string;
    readonly prefix?: string;
    readonly endpoint?: string;
    readonly gkeEnvironment?: boolean;
    readonly credentialsSecretRef?: {
      readonly name: string;
    };
    readonly caSecretRef?: {
      readonly name: string;
    };
  };
  readonly azure?: {
    readonly storageAccount: string;
    readonly container: string;
    readonly prefix?: string;
    readonly endpoint?: string;
    readonly inheritFromAzureAD?: boolean;
    readonly credentialsSecretRef?: {
      readonly name: string;
    };
    readonly caSecretRef?: {
      readonly name: string;
    };
  };
}>>;

/** EtcdCluster.spec.bootstrap.restore.source.location.pvc, EtcdRestore.spec.source.location.pvc */
export type EtcdCluster_spec_bootstrap_restore_source_location_pvc = NoMismatch<Mismatch<Required<BackupDestination>["pvc"], {
  readonly claimName: string;
  readonly subPath?: string;
}>>;

/** EtcdCluster.spec.bootstrap.restore.source.location.s3, EtcdRestore.spec.source.location.s3 */
export type EtcdCluster_spec_bootstrap_restore_source_location_s3 = NoMismatch<Mismatch<Required<BackupDestination>["s3"], {
  readonly endpoint?: string;
  readonly bucket: string;
  readonly prefix?: string;
  readonly region?: string;
  readonly forcePathStyle?: boolean;
  readonly credentialsSecretRef?: {
    readonly name: string;
  };
  readonly kmsKeyID?: string;
  readonly storageClass?: string;
  readonly caSecretRef?: {
    readonly name: string;
  };
}>>;

/** EtcdCluster.spec.bootstrap.restore.source.location.gcs, EtcdRestore.spec.source.location.gcs */
export type EtcdCluster_spec_bootstrap_restore_source_location_gcs = NoMismatch<Mismatch<Required<BackupDestination>["gcs"], {
  readonly bucket: string;
  readonly prefix?: string;
  readonly endpoint?: string;
  readonly gkeEnvironment?: boolean;
  readonly credentialsSecretRef?: {
    readonly name: string;
  };
  readonly caSecretRef?: {
    readonly name: string;
  };
}>>;

/**
 * EtcdCluster.spec.bootstrap.restore.source.location.azure, EtcdRestore.spec.source.location.azure
 */
export type EtcdCluster_spec_bootstrap_restore_source_location_azure = NoMismatch<Mismatch<Required<BackupDestination>["azure"], {
  readonly storageAccount: string;
  readonly container: string;
  readonly prefix?: string;
  readonly endpoint?: string;
  readonly inheritFromAzureAD?: boolean;
  readonly credentialsSecretRef?: {
    readonly name: string;
  };
  readonly caSecretRef?: {
    readonly name: string;
  };
}>>;

/**
 * EtcdBackup.status.artifact.sizes, EtcdBackupSchedule.status.lastArtifact.sizes,
 * EtcdCluster.status.transition.sizes, EtcdRestore.status.source.sizes
 */
export type EtcdBackup_status_artifact_sizes = NoMismatch<Mismatch<BackupSizes, {
  readonly snapshotBytes?: number;
  readonly liveBytes?: number;
  readonly quotaBytes?: number;
}>>;

/** EtcdBackup.status.artifact.lock, EtcdBackupSchedule.status.lastArtifact.lock */
export type EtcdBackup_status_artifact_lock = NoMismatch<Mismatch<Lock, {
  readonly mode?: string;
  readonly until?: string;
}>>;

/** EtcdBackup.status.verified */
export type EtcdBackup_status_verified = NoMismatch<Mismatch<PassedVerification, {
  readonly kind?: string;
  readonly time?: string;
  readonly decryption?: string;
}>>;

/** EtcdBackup.status.reason */
export type EtcdBackup_status_reason = NoMismatch<Mismatch<Reason<"backup", "Complete">, string>>;

/** EtcdBackup.status.conditions */
export type EtcdBackup_status_conditions = NoMismatch<Mismatch<Condition<"backup">, {
  readonly type: string;
  readonly status: "True" | "False" | "Unknown";
  readonly reason: string;
  readonly message: string;
  readonly observedGeneration?: number;
  readonly lastTransitionTime: string;
}>>;

/** EtcdBackupSchedule.status.extra.due.cause */
export type EtcdBackupSchedule_status_extra_due_cause = NoMismatch<Mismatch<"Immediate" | "Restored" | "Moved" | "Woken", string>>;

/** EtcdBackupSchedule.status.archive */
export type EtcdBackupSchedule_status_archive = NoMismatch<Mismatch<ArchiveStatus, {
  readonly history?: string;
  readonly firstRestorableTime?: string;
  readonly lastRestorableTime?: string;
  readonly completeTime?: string;
  readonly lagSeconds?: number;
  readonly lastRevision?: number;
  readonly verifiedBaseTime?: string;
  readonly gaps?: readonly {
    readonly from?: string;
    readonly to?: string;
    readonly cause?: string;
  }[];
  readonly proven?: {
    readonly from?: string;
    readonly to?: string;
    readonly restoreSeconds?: number;
  };
  readonly proofProblem?: string;
  readonly unproven?: string;
  readonly upkeepProblem?: string;
  readonly hasRestoreProblem?: boolean;
  readonly successor?: {
    readonly cluster?: string;
    readonly history?: string;
    readonly revision?: number;
  };
  readonly turn?: {
    readonly number?: number;
    readonly side?: string;
    readonly claimed?: boolean;
    readonly handover?: string;
    readonly sharedRevision?: number;
    readonly storing?: boolean;
  };
}>>;

/** EtcdBackupSchedule.status.conditions */
export type EtcdBackupSchedule_status_conditions = NoMismatch<Mismatch<Condition<"schedule">, {
  readonly type: string;
  readonly status: "True" | "False" | "Unknown";
  readonly reason: string;
  readonly message: string;
  readonly observedGeneration?: number;
  readonly lastTransitionTime: string;
}>>;

/** EtcdCluster.status.tls.client, EtcdCluster.status.tls.peer */
export type EtcdCluster_status_tls_client = NoMismatch<Mismatch<TlsMode, string>>;

/** EtcdCluster.status.auth.reason */
export type EtcdCluster_status_auth_reason = NoMismatch<Mismatch<Reason<"cluster", "status.auth">, string>>;

/** EtcdCluster.status.tlsPorts.client.stage, EtcdCluster.status.tlsPorts.peer.stage */
export type EtcdCluster_status_tlsPorts_client_stage = NoMismatch<Mismatch<TlsStage, string>>;

/**
 * EtcdCluster.status.tlsPorts.client.since, EtcdCluster.status.tlsPorts.client.firstSource,
 * EtcdCluster.status.tlsPorts.peer.since, EtcdCluster.status.tlsPorts.peer.firstSource
 */
export type EtcdCluster_status_tlsPorts_client_since = NoMismatch<Mismatch<string | undefined, string>>;

/**
 * EtcdCluster.status.tlsPorts.client.refusedPlaintext,
 * EtcdCluster.status.tlsPorts.peer.refusedPlaintext
 */
export type EtcdCluster_status_tlsPorts_client_refusedPlaintext = NoMismatch<Mismatch<boolean | undefined, boolean>>;

/** EtcdCluster.status.standby */
export type EtcdCluster_status_standby = NoMismatch<Mismatch<ClusterStandby, {
  readonly state?: "Starting" | "Loading" | "Following" | "AwaitingConsent" | "AwaitingHandover" | "Promoting" | "Failing";
  readonly problem?: string;
  readonly history?: string;
  readonly revision?: number;
  readonly lacks?: string;
  readonly successor?: string;
  readonly replayedTime?: string;
  readonly lagSeconds?: number;
  readonly source?: "Live" | "Silent";
  readonly growsUntil?: string;
  readonly promotionLapsed?: boolean;
  readonly provenTime?: string;
}>>;

/** EtcdCluster.status.transition.reached, EtcdRestore.status.reached */
export type EtcdCluster_status_transition_reached = NoMismatch<Mismatch<ReachedPoint, {
  readonly history?: string;
  readonly index?: number;
  readonly revision?: number;
  readonly time?: string;
  readonly uncertain?: {
    readonly from?: string;
    readonly to?: string;
  };
}>>;

/** EtcdCluster.status.problems */
export type EtcdCluster_status_problems = NoMismatch<Mismatch<ClusterProblem, {
  readonly reason: string;
  readonly severity: string;
  readonly message: string;
}>>;

/** EtcdCluster.status.conditions */
export type EtcdCluster_status_conditions = NoMismatch<Mismatch<Condition, {
  readonly type: string;
  readonly status: "True" | "False" | "Unknown";
  readonly reason: string;
  readonly message: string;
  readonly observedGeneration?: number;
  readonly lastTransitionTime: string;
}>>;

/** EtcdRestore.status.source.point */
export type EtcdRestore_status_source_point = NoMismatch<Mismatch<ArchivePoint, {
  readonly history?: string;
  readonly targetTime?: string;
  readonly targetRevision?: number;
  readonly targetIndex?: number;
  readonly time?: string;
}>>;

/** EtcdRestore.status.conditions */
export type EtcdRestore_status_conditions = NoMismatch<Mismatch<Condition<"restore">, {
  readonly type: string;
  readonly status: "True" | "False" | "Unknown";
  readonly reason: string;
  readonly message: string;
  readonly observedGeneration?: number;
  readonly lastTransitionTime: string;
}>>;

/** EtcdRole.status.conditions, EtcdUser.status.conditions */
export type EtcdRole_status_conditions = NoMismatch<Mismatch<Condition<"user">, {
  readonly type: string;
  readonly status: "True" | "False" | "Unknown";
  readonly reason: string;
  readonly message: string;
  readonly observedGeneration?: number;
  readonly lastTransitionTime: string;
}>>;
