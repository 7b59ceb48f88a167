/** Names for the fields that several specs have in common. */
import type {
  BackupEncryption,
  BootstrapRestore,
  ClusterJobSettings,
  EtcdBackupScheduleSpec,
  EtcdBackupSpec,
  EtcdRestoreSpec,
  JobSettings,
  PodOptions,
  PrefixQuota,
} from "./generated/spec.ts";

type Common<A, B> = Pick<A, keyof A & keyof B>;

/** What one backup and a schedule have in common. */
export type BackupOptions = Common<EtcdBackupSpec, EtcdBackupScheduleSpec>;

/** The settings shared by EtcdRestore and by EtcdCluster's spec.bootstrap.restore. */
export type RestoreSettings = Common<EtcdRestoreSpec, BootstrapRestore>;

export type PodLabelsAndAnnotations = Pick<JobSettings, "labels" | "annotations">;

/** The other fields that spec.pod and every `job` have in common, under Kubernetes' own names. */
export type PodExtras = Omit<Common<ClusterJobSettings, PodOptions>, keyof PodLabelsAndAnnotations>;

export type SecretKeyRef = NonNullable<BackupEncryption["identitySecretRef"]>;

/** These two fields name a rule of spec.quotas. */
export type QuotaName = Pick<PrefixQuota, "prefix" | "eachChild">;
