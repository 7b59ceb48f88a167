// Generated from crds/ and tools/generate/type-hints.yaml by `npm run generate`. Do not edit.
// Times are RFC 3339. src/operator/DESIGN.md#terms and docs/concepts.md define the terms.

import type {
  V1EnvFromSource,
  V1PodSecurityContext,
  V1SecurityContext,
  V1Volume,
  V1VolumeMount,
} from "@kubernetes/client-node";
import type { BackupDestination } from "../../../backup/index.ts";
import type {
  V1Affinity,
  V1Container,
  V1EnvVar,
  V1ResourceRequirements,
  V1Toleration,
  V1TopologySpreadConstraint,
} from "../../runtime/objects.ts";

/** Names an object in the namespace of the object that refers to it. */
export interface ObjectRef {
  readonly name: string;
}

/**
 * How the stored backup is verified. Checksum reads it back and compares its hash. Restore also
 * starts a temporary member from it and compares revision and HashKV with the cluster's.
 */
export type Verification = "None" | "Checksum" | "Restore";

/** Keys of age. At least one field is set. */
export interface BackupEncryption {
  /** Public keys. The private key of any one of them opens a backup. */
  readonly recipients?: readonly string[];
  /** A Secret with more public keys, one in each line. */
  readonly recipientsSecretRef?: {
    readonly name: string;
    /** The default is recipients. */
    readonly key?: string;
  };
  /**
   * A Secret with private keys, as age-keygen writes them. Without other recipients, backups are
   * encrypted to these keys.
   */
  readonly identitySecretRef?: {
    readonly name: string;
    /** The default is identity. */
    readonly key?: string;
  };
}

/**
 * Forbids deleting each backup for a time. The bucket or container must have object locks turned
 * on.
 */
export interface BackupLock {
  /** A duration from 1h to 36500d, such as 30d. It begins when the backup is stored. */
  readonly period: string;
  /**
   * An administrator of the storage can lift Governance, which is the default. Nobody can lift
   * Compliance.
   */
  readonly mode?: "Governance" | "Compliance";
}

/** How the pods of backup and restore Jobs are run. */
export interface JobSettings {
  /**
   * Labels for the pods of the Jobs, for example to turn off sidecar injection. The operator's
   * labels win.
   */
  readonly labels?: Readonly<Record<string, string>>;
  readonly annotations?: Readonly<Record<string, string>>;
  /** Resources of the Job's container. The default requests 50m CPU and 128Mi of memory. */
  readonly resources?: V1ResourceRequirements;
  readonly tolerations?: readonly V1Toleration[];
  readonly nodeSelector?: Readonly<Record<string, string>>;
  readonly imagePullSecrets?: readonly ObjectRef[];
  /** The pod's security context. Each field replaces its default. */
  readonly securityContext?: V1PodSecurityContext;
  /** The security context of Quoin's container. Each field replaces its default. */
  readonly containerSecurityContext?: V1SecurityContext;
  /** The pod's ServiceAccount, for example one with an IAM role. It must exist. */
  readonly serviceAccountName?: string;
  /** The default is false. Quoin needs no API token. */
  readonly automountServiceAccountToken?: boolean;
  readonly schedulerName?: string;
  readonly runtimeClassName?: string;
  readonly priorityClassName?: string;
  /** The default is 30. */
  readonly terminationGracePeriodSeconds?: number;
  /** Containers that run first. One with restartPolicy Always keeps running beside Quoin's. */
  readonly initContainers?: readonly V1Container[];
  /** Additional volumes, as in a pod. */
  readonly volumes?: readonly V1Volume[];
  /** Additional mounts of Quoin's container. */
  readonly volumeMounts?: readonly V1VolumeMount[];
  /** Variables of Quoin's container. */
  readonly env?: readonly V1EnvVar[];
  /**
   * Secrets and ConfigMaps whose keys become variables of Quoin's container. No key may start with
   * ETCD_.
   */
  readonly envFrom?: readonly V1EnvFromSource[];
  /**
   * Size limit of the temporary space that verification by Restore uses. The default is twice the
   * cluster's storage.size. A Kubernetes quantity.
   */
  readonly scratchSize?: string;
}

export interface EtcdBackupSpec {
  /** The EtcdCluster to back up, in the same namespace. */
  readonly clusterRef: ObjectRef;
  /** Where backup files (artifacts) are stored. Set exactly one of pvc, s3, gcs and azure. */
  readonly destination: BackupDestination;
  /** How the snapshot is compressed. The default is zstd. */
  readonly compression?: "none" | "gzip" | "zstd";
  /**
   * How the stored backup is verified. Checksum reads it back and compares its hash. Restore also
   * starts a temporary member from it and compares revision and HashKV with the cluster's. The
   * default is Checksum.
   */
  readonly verify?: Verification;
  /** Encrypts backups with age before they leave the Job. Set at least one field. */
  readonly encryption?: BackupEncryption;
  /**
   * Forbids deleting each backup for a time. The bucket or container must have object locks turned
   * on.
   */
  readonly lock?: BackupLock;
  /**
   * Time limit for one backup, including all attempts and the verification. The value 3600 gives an
   * hour for each 2 GiB of the cluster's quota. The default is 3600.
   */
  readonly activeDeadlineSeconds?: number;
  /** Settings for the pods of the Jobs, in addition to the cluster's spec.job. */
  readonly job?: JobSettings;
  /**
   * Whether the stored backup is kept or deleted when this object is deleted. The default is
   * Retain.
   */
  readonly deletionPolicy?: "Retain" | "Delete";
}

/** A backup is kept if any rule selects it. The newest verified one is always kept. */
export interface BackupRetention {
  /** Keeps this many of the newest backups. */
  readonly keepLast?: number;
  /**
   * Keeps every backup younger than this duration, such as 30d, 4w or 36h. With 1m to 24m, which
   * may mean months, no backup is deleted.
   */
  readonly maxAge?: string;
  /**
   * Keeps the first verified backup of each of this many days that have one, and the two newest
   * backups. Days are in UTC.
   */
  readonly keepDaily?: number;
  /** Like keepDaily, for weeks from Monday. */
  readonly keepWeekly?: number;
  /** Like keepDaily, for months. */
  readonly keepMonthly?: number;
}

/**
 * Reads all stored backups of this schedule again, to find damage. Condition BackupsIntact has the
 * result.
 */
export interface BackupReverify {
  /**
   * As in a CronJob: five cron fields (minute, hour, day of month, month, day of week), a macro
   * such as @daily, or @every with a duration. It is in the time zone of the schedule.
   */
  readonly schedule: string;
  /** The default is Checksum. Restore of encrypted backups needs encryption.identitySecretRef. */
  readonly verify?: "Checksum" | "Restore";
}

/**
 * Copies each backup to a second storage, with a Job of its own. Condition Copied has the result.
 */
export interface BackupCopy {
  /** The second storage. Set exactly one of pvc, s3, gcs and azure. */
  readonly destination: BackupDestination;
  /**
   * Forbids deleting each backup for a time. The bucket or container must have object locks turned
   * on.
   */
  readonly lock?: BackupLock;
  /** Which backups are kept in the second storage. Without a rule, all are kept. */
  readonly retention?: BackupRetention;
}

/**
 * Archives the cluster's log between the backups, so that any second of the window can be restored.
 * The operator runs the Deployment NAME-archiver. Condition Archiving and status.archive have the
 * result.
 */
export interface ContinuousBackup {
  /**
   * How often new writes are stored. A disaster loses the writes of about this time. The default is
   * 10.
   */
  readonly intervalSeconds?: number;
  /**
   * How far back every second stays restorable, such as 7d or 36h. Retention keeps the backups that
   * the window needs. The default is 168h.
   */
  readonly window?: string;
  /**
   * Resources of the archiver's container, which also takes backups. The default is job.resources.
   */
  readonly resources?: V1ResourceRequirements;
}

export interface EtcdBackupScheduleSpec {
  /** The EtcdCluster to back up, in the same namespace. */
  readonly clusterRef: ObjectRef;
  /** Where backup files (artifacts) are stored. Set exactly one of pvc, s3, gcs and azure. */
  readonly destination: BackupDestination;
  /** How the snapshot is compressed. The default is zstd. */
  readonly compression?: "none" | "gzip" | "zstd";
  /**
   * How the stored backup is verified. Checksum reads it back and compares its hash. Restore also
   * starts a temporary member from it and compares revision and HashKV with the cluster's. The
   * default is Checksum.
   */
  readonly verify?: Verification;
  /** Encrypts backups with age before they leave the Job. Set at least one field. */
  readonly encryption?: BackupEncryption;
  /**
   * Forbids deleting each backup for a time. The bucket or container must have object locks turned
   * on.
   */
  readonly lock?: BackupLock;
  /**
   * Time limit for one backup, including all attempts and the verification. The value 3600 gives an
   * hour for each 2 GiB of the cluster's quota. The default is 3600.
   */
  readonly activeDeadlineSeconds?: number;
  /** Settings for the pods of the Jobs, in addition to the cluster's spec.job. */
  readonly job?: JobSettings;
  /**
   * As in a CronJob: five cron fields (minute, hour, day of month, month, day of week), a macro
   * such as @daily, or @every with a duration.
   */
  readonly schedule: string;
  /** Time zone of the schedule. The default is that of the kube-controller-manager, usually UTC. */
  readonly timeZone?: string;
  /** While true, no new backup and no new check of reverify starts. A running Job continues. */
  readonly suspend?: boolean;
  /**
   * Takes one backup as soon as the schedule is created, unless it is created suspended. A restored
   * cluster and a new destination are backed up at once without it.
   */
  readonly immediate?: boolean;
  /**
   * How late a backup may start after its scheduled time. A later one is skipped. The default is
   * 3600.
   */
  readonly startingDeadlineSeconds?: number;
  /**
   * Which of this cluster's backups are kept in the destination. A backup is kept if any rule
   * selects it. The newest verified backup is always kept. Without a rule, all backups are kept.
   */
  readonly retention?: BackupRetention;
  /**
   * Reads all stored backups of this schedule again, to find damage. Condition BackupsIntact has
   * the result.
   */
  readonly reverify?: BackupReverify;
  /**
   * Copies each backup to a second storage, with a Job of its own. Condition Copied has the result.
   */
  readonly copy?: BackupCopy;
  /**
   * Archives the cluster's log between the backups, so that any second of the window can be
   * restored. The operator runs the Deployment NAME-archiver. Condition Archiving and
   * status.archive have the result.
   */
  readonly continuous?: ContinuousBackup;
  /**
   * How many successful EtcdBackup objects are kept. It does not affect stored backups. The newest
   * verified EtcdBackup is always kept. The default is 3.
   */
  readonly successfulBackupsHistoryLimit?: number;
  /** How many failed EtcdBackup objects are kept. The default is 3. */
  readonly failedBackupsHistoryLimit?: number;
  /**
   * The maximum age of the newest verified backup (recovery point objective). BackupReady is False
   * when the backup is older. With continuous, status.archive.completeTime counts if it is newer.
   * The minimum is 60, or 30 with continuous. Without this field, BackupReady is False after two
   * missed runs.
   */
  readonly rpoSeconds?: number;
}

/** The image of the members and their Jobs. */
export interface ImageSpec {
  /** Image name without tag or digest. The default comes from the operator's --server-image. */
  readonly repository?: string;
  /**
   * Takes precedence over spec.version. If they name different versions, the cluster warns with
   * VersionConflict. The default is spec.version, or else the tag of the operator's --server-image.
   */
  readonly tag?: string;
  /** Takes precedence over the tag. */
  readonly digest?: string;
  readonly pullPolicy?: "Always" | "IfNotPresent" | "Never";
  /** Names of Secrets in the cluster's namespace. */
  readonly pullSecrets?: readonly string[];
}

export type RetentionPolicy = "Retain" | "Delete";

/** The members' volumes. */
export interface StorageSpec {
  /**
   * Size of each member's volume. A larger size grows the volumes where the StorageClass allows
   * expansion. A smaller one replaces the members one at a time, if the data fits. A Kubernetes
   * quantity.
   */
  readonly size: string;
  /**
   * Lets the volumes and the quota double whenever the data fills half of the quota, up to volumes
   * of this size. The StorageClass must allow expansion. Removing the field keeps what has grown.
   */
  readonly maxSize?: string;
  /**
   * The StorageClass of the volumes. Naming another one replaces the members one at a time.
   * Removing the field keeps the volumes.
   */
  readonly storageClassName?: string;
  /** When volumes are deleted. */
  readonly retentionPolicy?: {
    /**
     * Whether the volumes are kept when the EtcdCluster is deleted. The default is Retain. A change
     * to Retain is applied at once, even while the cluster is paused. status.whenDeleted shows the
     * policy in effect.
     */
    readonly whenDeleted?: RetentionPolicy;
    /**
     * Whether a volume is kept when its member leaves by scaling down, or for another class or
     * size. The default is Delete.
     */
    readonly whenScaled?: RetentionPolicy;
  };
}

/** Server options. Each sets the etcd flag of the same name. */
export interface EtcdOptions {
  /** The quota of the database. The default is status.defaultQuotaBytes. */
  readonly quotaBackendBytes?: number;
  /** Compacts old revisions by their age or by their number. */
  readonly autoCompactionMode?: "periodic" | "revision";
  /**
   * What is kept: hours or a duration if periodic, otherwise a number of revisions. 0 keeps all.
   */
  readonly autoCompactionRetention?: string;
  /**
   * Compacts the oldest revisions when the data fills 75 % of the quota, if that frees space. The
   * default is true if status.podDefaults is 3 or more.
   */
  readonly quotaCompaction?: boolean;
  /** Applied entries after which old log entries are deleted. The default is 10000. */
  readonly snapshotCount?: number;
  /** Milliseconds between the leader's heartbeats. The default is 100. */
  readonly heartbeatInterval?: number;
  /** Milliseconds without a leader before an election. The default is 1000. */
  readonly electionTimeout?: number;
  /** The largest request. The default is 1572864. */
  readonly maxRequestBytes?: number;
  /** Most operations in a transaction. The default is 128. */
  readonly maxTxnOps?: number;
  /**
   * Most threads that serve client connections beside the main thread. Default: up to 3, by the
   * cores and the memory limit. Its flag is --quoin-client-threads.
   */
  readonly clientThreads?: number;
  /** The default is info. */
  readonly logLevel?: "debug" | "info" | "warn" | "error";
  /**
   * Serves the v2 HTTP API on the client port. It has its own users: v3 authentication does not
   * protect it.
   */
  readonly enableV2?: boolean;
}

/**
 * Settings for the pods of this cluster's Jobs, including backups. Members do not get them. A Job
 * that mounts a member's volume keeps the security contexts and the scheduler of spec.pod.
 */
export interface ClusterJobSettings {
  /**
   * Labels for the pods of the Jobs, for example to turn off sidecar injection. The operator's
   * labels win.
   */
  readonly labels?: Readonly<Record<string, string>>;
  readonly annotations?: Readonly<Record<string, string>>;
  /**
   * For the Jobs that save and delete backups. A Job that mounts a member's volume has
   * spec.resources.
   */
  readonly resources?: V1ResourceRequirements;
  /** The pod's security context. Each field replaces its default. */
  readonly securityContext?: V1PodSecurityContext;
  /** The security context of Quoin's container. Each field replaces its default. */
  readonly containerSecurityContext?: V1SecurityContext;
  /** The pod's ServiceAccount, for example one with an IAM role. It must exist. */
  readonly serviceAccountName?: string;
  /** The default is false. Quoin needs no API token. */
  readonly automountServiceAccountToken?: boolean;
  readonly schedulerName?: string;
  readonly runtimeClassName?: string;
  readonly priorityClassName?: string;
  /** The default is 30. */
  readonly terminationGracePeriodSeconds?: number;
  /** Containers that run first. One with restartPolicy Always keeps running beside Quoin's. */
  readonly initContainers?: readonly V1Container[];
  /** Additional volumes, as in a pod. */
  readonly volumes?: readonly V1Volume[];
  /** Additional mounts of Quoin's container. */
  readonly volumeMounts?: readonly V1VolumeMount[];
  /** Variables of Quoin's container. */
  readonly env?: readonly V1EnvVar[];
  /**
   * Secrets and ConfigMaps whose keys become variables of Quoin's container. No key may start with
   * ETCD_.
   */
  readonly envFrom?: readonly V1EnvFromSource[];
}

export interface ProbeTimings {
  readonly initialDelaySeconds?: number;
  readonly periodSeconds?: number;
  readonly timeoutSeconds?: number;
  readonly failureThreshold?: number;
}

/** Timings of the member's probes. Each field replaces its default. */
export interface Probes {
  /**
   * By default every second, with a timeout of 3 seconds and 1800 failures. It must allow for the
   * longest start.
   */
  readonly startup?: ProbeTimings;
  /** By default every 10 seconds, with a timeout of 5 seconds and 6 failures. */
  readonly liveness?: ProbeTimings;
  /** By default every second, with a timeout of 3 seconds and 5 failures. */
  readonly readiness?: ProbeTimings;
}

/** Settings for the members' pods. A change restarts the members one at a time. */
export interface PodOptions {
  readonly labels?: Readonly<Record<string, string>>;
  readonly annotations?: Readonly<Record<string, string>>;
  /** A pod's affinity. The API server validates it when the StatefulSet is written. */
  readonly affinity?: V1Affinity;
  readonly nodeSelector?: Readonly<Record<string, string>>;
  readonly tolerations?: readonly V1Toleration[];
  readonly topologySpreadConstraints?: readonly V1TopologySpreadConstraint[];
  /** The pod's security context. Each field replaces its default. */
  readonly securityContext?: V1PodSecurityContext;
  /** The security context of Quoin's container. Each field replaces its default. */
  readonly containerSecurityContext?: V1SecurityContext;
  /** The pod's ServiceAccount, for example one with an IAM role. It must exist. */
  readonly serviceAccountName?: string;
  /** The default is false. Quoin needs no API token. */
  readonly automountServiceAccountToken?: boolean;
  readonly schedulerName?: string;
  readonly runtimeClassName?: string;
  readonly priorityClassName?: string;
  /** The default is 30. */
  readonly terminationGracePeriodSeconds?: number;
  /** Additional volumes, as in a pod. */
  readonly volumes?: readonly V1Volume[];
  /** Additional mounts of Quoin's container. */
  readonly volumeMounts?: readonly V1VolumeMount[];
  /**
   * Secrets and ConfigMaps whose keys become variables of Quoin's container. No key may start with
   * ETCD_.
   */
  readonly envFrom?: readonly V1EnvFromSource[];
  /** Containers that run beside the member. Jobs do not get them. */
  readonly containers?: readonly V1Container[];
  /**
   * Containers that run first, also in Jobs that mount a member's volume. One with restartPolicy
   * Always keeps running beside Quoin's.
   */
  readonly initContainers?: readonly V1Container[];
  /** Timings of the member's probes. Each field replaces its default. */
  readonly probes?: Probes;
  /** Variables of Quoin's container. */
  readonly env?: readonly V1EnvVar[];
}

/** Stops all members and keeps their volumes. */
export interface HibernationSpec {
  /**
   * While true, the members are stopped and backup schedules pause. Set it to false to start them
   * again.
   */
  readonly enabled?: boolean;
  /** Takes a last backup. The members stop only after it has succeeded. */
  readonly backup?: {
    /** The EtcdBackupSchedule of this cluster that takes the backup. */
    readonly scheduleRef: ObjectRef;
  };
}

/**
 * Makes this cluster one of two that share an archive. One serves, and the other is its standby.
 * Both get the same value. A new cluster takes its role and its data from the storage of its
 * schedule, and from bootstrap only if nothing is stored. Beside this field, handover and the
 * fields of bootstrap.restore.standby start nothing. Use primary and consent.
 */
export interface PairSpec {
  /**
   * The namespace and name of both clusters, such as shop/orders. Only the first may begin without
   * stored data.
   */
  readonly sides: readonly string[];
  /**
   * The side that should serve. Once both sides name the standby, it takes over without losing a
   * write.
   */
  readonly primary: string;
  /**
   * The EtcdBackupSchedule whose storage both sides use. By default it is the cluster's only one
   * with continuous.
   */
  readonly scheduleRef?: ObjectRef;
  /**
   * Keeps this side closed after its handover, with its members. It becomes the standby once this
   * is removed.
   */
  readonly keepClosed?: boolean;
  /**
   * Allows one step that can lose writes. The cluster's status gives the value. It works once, and
   * only on that side. `consentFor` builds the value.
   */
  readonly consent?: string;
}

/**
 * Closes the cluster, so that a standby takes over without losing a write. It waits until that
 * standby has takeOver with the same ID. Removing the field withdraws a handover that has not
 * closed the cluster yet, but never opens a closed one.
 */
export interface HandoverSpec {
  /**
   * Names this handover. Each ID acts once. The user chooses it. Since it acts once, the field may
   * stay in Git.
   */
  readonly id: string;
  /** The standby's namespace and name, such as west/main. */
  readonly standby: string;
  /**
   * The EtcdBackupSchedule whose archive the standby follows. By default it is the cluster's only
   * one with continuous.
   */
  readonly scheduleRef?: ObjectRef;
  /**
   * Voids the handover and serves again. If the standby has taken over, both clusters then take
   * writes. The revision jumps if the cluster had closed.
   */
  readonly reopen?: boolean;
}

/**
 * Something to do once. A change of either field makes a new request. The field of the same name in
 * status has the outcome.
 */
export interface MemberRequest {
  /**
   * The time of the request, such as 2030-01-31T12:00:00Z. It identifies the request and does not
   * delay it. It is never compared with a clock.
   */
  readonly requestedAt: string;
  /** The only member to restart. By default all members restart. */
  readonly member?: string;
}

/** How a change of the members' pods, such as a new version, proceeds. */
export interface UpdateStrategy {
  /**
   * Unsupervised (the default) restarts all members, one at a time. Supervised restarts one member
   * and then waits for approval.
   */
  readonly type?: "Unsupervised" | "Supervised";
  /** Approves one change. Copy the value from status.awaitingApproval. */
  readonly approved?: string;
}

/**
 * The times at which healthy members may restart for a changed spec. Without any, they may restart
 * at all times. Repairs, scaling and spec.restart do not wait for a window.
 */
export interface MaintenanceWindow {
  /** The days on which the window opens. By default it opens every day. */
  readonly days?: readonly ("Mon" | "Tue" | "Wed" | "Thu" | "Fri" | "Sat" | "Sun")[];
  /** When the window opens, as HH:MM. */
  readonly start: string;
  /** When the window closes, as HH:MM. An end that is not after the start is on the next day. */
  readonly end: string;
  /** An IANA time zone, such as Europe/Berlin. The default is UTC. */
  readonly timeZone?: string;
}

/** A backup that the operator takes before it stops a cluster's members. */
export interface LastBackupSpec {
  /** An EtcdBackupSchedule of this cluster. The backup has its destination and its Job settings. */
  readonly scheduleRef: ObjectRef;
}

/** Names a Secret in the cluster's namespace. */
export interface SecretRef {
  readonly name: string;
}

/**
 * Takes over a running etcd. Its root password goes into spec.auth.secretRef. The field has no
 * effect on a cluster that has formed, and can be removed once status.import.phase is Completed.
 * The old cluster's password is that of spec.auth.secretRef, because its users move with the data.
 */
export interface BootstrapImport {
  /**
   * The old members' client URLs, such as http://etcd-0.etcd-headless.shop.svc:2379. Each must be a
   * pod of this namespace, or a host in the operator's untrustedNamespaces.allowedImportHosts. Mode
   * Join needs one for each member.
   */
  readonly endpoints: readonly string[];
  /**
   * Join (the default) replaces the old members one by one while clients keep running. Snapshot
   * copies the data once, and does not carry later writes over.
   */
  readonly mode?: "Join" | "Snapshot";
  /**
   * The StatefulSet in this namespace that runs the old members. status.import.action says when to
   * scale it.
   */
  readonly statefulSet?: string;
  /**
   * The backup that must succeed before a new member votes. Mode Join needs this or `skipBackup`.
   */
  readonly backup?: LastBackupSpec;
  /** Takes over without a backup. */
  readonly skipBackup?: boolean;
  /**
   * Lets new members replace the old ones. Until it is true, one learner follows the old cluster.
   * Setting it back to false holds the take-over where it is.
   */
  readonly takeOver?: boolean;
  /**
   * For mode Snapshot: a Secret with the old cluster's ca.crt, and with tls.crt and tls.key if that
   * cluster asks for a client certificate. Mode Join uses the certificates of spec.tls on both
   * sides.
   */
  readonly tlsSecretRef?: SecretRef;
  /**
   * For mode Snapshot: added to the snapshot's revision, with earlier revisions marked as
   * compacted. The default is 1000000000. 0 keeps the past revisions.
   */
  readonly revisionBump?: number;
}

/**
 * Makes the cluster a standby. One pod replays the source's archived log as it grows, and no member
 * runs until promote is set or it takes over. Write standby as {} to follow.
 */
export interface StandbySpec {
  /**
   * The ID of the source's spec.handover. The standby starts its members once it has the closed
   * source's last entry, and its revisions continue without a jump. It needs write access to the
   * storage.
   */
  readonly takeOver?: string;
  /**
   * Turns this cluster into a standby after another one has taken over from it. Quote its
   * status.clusterID; any other value has no effect. The members stop, and their volumes are
   * detached and kept. After a completed handover, the volumes that the completed handover before
   * it has left are deleted. This is the user's consent to give up the cluster's data. The
   * cluster's next members have another ID, so a value that stays in Git acts only once.
   */
  readonly replaces?: string;
  /**
   * Replays the rest of the log and starts the members. IfSourceStopped waits while the archive
   * still grows, and lapses if it still does after five minutes. Force does not wait, so writes to
   * a source that still runs are lost. A new cluster must not have this field yet.
   */
  readonly promote?: "IfSourceStopped" | "Force";
}

/**
 * A storage. With key, a Quoin backup or an etcd snapshot file in it. Without key, the newest
 * verified backup or archived state that it holds of a cluster.
 */
export interface SourceLocation {
  /** A volume. */
  readonly pvc?: Required<BackupDestination>["pvc"];
  /** A bucket of S3 or a compatible server. */
  readonly s3?: Required<BackupDestination>["s3"];
  /** A bucket of Google Cloud Storage. */
  readonly gcs?: Required<BackupDestination>["gcs"];
  /** A container of Azure Blob Storage. */
  readonly azure?: Required<BackupDestination>["azure"];
  /**
   * Path of the file, relative to the prefix or the subPath. It is the end of the URI in a backup's
   * status.
   */
  readonly key?: string;
  /** Checksum of the stored file. The default comes from the manifest. */
  readonly checksum?: string;
  /**
   * Without key, the cluster that was backed up, as NAMESPACE/NAME. The default is this namespace
   * and the name of the cluster that is restored.
   */
  readonly cluster?: string;
  /**
   * Without key, chooses among unrelated clusters that had the same name. kubectl quoin backup list
   * shows the lineages.
   */
  readonly lineage?: string;
}

export interface RestoreSource {
  readonly backupRef?: ObjectRef;
  /** The newest verified backup of this schedule, or its newest archived state. */
  readonly scheduleRef?: ObjectRef;
  /**
   * Restores the state at this time, such as 2026-12-26T13:05:00Z, from the archive of a schedule
   * with continuous. Without a target, the newest archived state is restored.
   */
  readonly targetTime?: string;
  /** Restores the state at this revision from the archive. */
  readonly targetRevision?: number;
  /**
   * The last log entry to replay. An EtcdRestore gives it to its new cluster, to fix the newest
   * archived state. It needs `history`.
   */
  readonly targetIndex?: number;
  /**
   * Chooses among the archive's histories, which may have the same revisions. kubectl quoin backup
   * list shows them. A standby moves to this history, even if it must drop its data for that.
   */
  readonly history?: string;
  /**
   * A storage. With key, a Quoin backup or an etcd snapshot file in it. Without key, the newest
   * verified backup or archived state that it holds of a cluster.
   */
  readonly location?: SourceLocation;
}

/**
 * Starts the cluster from the newest state in the storages of its schedules. With a source, it
 * starts from a backup of any cluster, or from an etcd snapshot file. It can be changed until the
 * first member's volume is filled. Later changes have no effect.
 */
export interface BootstrapRestore {
  /**
   * Makes the cluster a standby. One pod replays the source's archived log as it grows, and no
   * member runs until promote is set or it takes over. Write standby as {} to follow.
   */
  readonly standby?: StandbySpec;
  /**
   * Wait (the default) keeps looking for a backup. StartEmpty starts an empty cluster if every
   * storage was read and holds nothing of the cluster, so that one manifest serves the first day
   * and a disaster.
   */
  readonly ifNoBackup?: "Wait" | "StartEmpty";
  /**
   * The backup to restore. Without backupRef, scheduleRef and location, the cluster's schedules
   * give the storages, the keys and the job settings.
   */
  readonly source: RestoreSource;
  /**
   * Added to the restored revision, so that no client sees one revision with two contents. After an
   * earlier restore, a replay of the archive counts from the highest stored revision. Default
   * 1000000000.
   */
  readonly revisionBump?: number;
  /**
   * The keys of a backup that is encrypted with age. The default is the encryption of the source's
   * EtcdBackup.
   */
  readonly encryption?: BackupEncryption;
  /**
   * Accepts a file that does not end with a SHA-256 hash, such as a db file copied from an etcd
   * data directory.
   */
  readonly skipHashCheck?: boolean;
  /**
   * Settings for the pod of the restore Job, in addition to the cluster's spec.pod and spec.job.
   */
  readonly job?: JobSettings;
}

/**
 * Your consent to recover from a lost quorum. One member's disk is kept with its whole log. Writes
 * that only other members held are lost. The consent works once, and only while it quotes
 * status.incident.id. Read status.incident first, which shows each member's state and what would be
 * lost. The operator never sets this field.
 */
export interface QuorumRecovery {
  /** The current value of status.incident.id. */
  readonly incident: string;
  /**
   * The member whose disk is kept, even if an archive or a backup has later writes. The default is
   * the member with the longest log on its disk.
   */
  readonly survivor?: string;
}

/** How lost and sick members are replaced while the cluster has a quorum. */
export interface RepairOptions {
  /**
   * Replaces members whose volume or data is lost, or whose node is dead. The default is true. If
   * false, a lost member stays in the cluster, and condition Degraded reports MemberLost.
   */
  readonly automatic?: boolean;
  /**
   * Also replaces a member that has been sick for the grace period, unless automatic is false. The
   * default is true if status.resilienceDefaults is set.
   */
  readonly sickMembers?: boolean;
  /**
   * How long a node may be unreachable or gone, or a member sick, before the member is replaced, in
   * h, m and s. The default is 10m. A member whose data is lost is replaced without this wait.
   */
  readonly gracePeriod?: string;
}

/**
 * Limits on the live data under key prefixes. Quotas that were set by hand for other prefixes stay.
 * The first quota ends the live way back to etcd for good. `prefix` and `eachChild` name a rule.
 */
export interface PrefixQuota {
  /** The keys that the limits apply to. */
  readonly prefix: string;
  /** Every `<prefix><name>/` has the limits to itself. The default is false. */
  readonly eachChild?: boolean;
  /** Of live keys and their values, such as 100Mi. A Kubernetes quantity. */
  readonly bytes?: string;
  /** Most live keys. */
  readonly keys?: number;
  /** Writes over a limit are counted and logged, but not refused. */
  readonly reportOnly?: boolean;
}

/**
 * Labels, annotations and further keys for the Secret `<name>-client`, for example to have it
 * copied to other namespaces. The other Secrets have no template, because they must not leave the
 * namespace.
 */
export interface ClientSecretTemplate {
  /**
   * Further names for the Secret's keys, such as `etcd-client.crt: tls.crt`. The usual names stay.
   */
  readonly extraKeys?: Readonly<Record<string, "ca.crt" | "tls.crt" | "tls.key" | "endpoints">>;
  readonly labels?: Readonly<Record<string, string>>;
  readonly annotations?: Readonly<Record<string, string>>;
}

/** Authentication of clients. EtcdUser and EtcdRole objects define the users and roles. */
export interface AuthSpec {
  /**
   * With true, a new cluster has authentication from its start. A running cluster gets it once
   * every certificate name of the last 24 hours has a user. False disables it. If omitted, the
   * operator leaves authentication as it is.
   */
  readonly enabled?: boolean;
  /**
   * Certificate names that may lose their access when authentication is enabled. The empty string
   * stands for certificates without a common name.
   */
  readonly ignoredClients?: readonly string[];
  /**
   * Enables authentication in a running cluster without checking who connects. One without client
   * TLS needs this, because its members cannot tell clients apart.
   */
  readonly skipClientCheck?: boolean;
  /**
   * A Secret in this namespace with the username and the password that the operator and backup Jobs
   * log in with. The user needs the role root. If enabled is true, the operator creates that user.
   * With client TLS the Secret is optional, because the operator's certificate names a user.
   */
  readonly secretRef?: SecretRef;
}

/**
 * Settings for the Service NAME-client, which leads to all ready members. The members' certificate
 * includes its host, its external-dns host names and its addresses. A change restarts no member.
 */
export interface ClientServiceSpec {
  /** The default is ClusterIP. */
  readonly type?: "ClusterIP" | "NodePort" | "LoadBalancer";
  /** The DNS name that clients outside Kubernetes use. The operator creates no DNS record. */
  readonly host?: string;
  /** By default Kubernetes chooses one. */
  readonly nodePort?: number;
  readonly labels?: Readonly<Record<string, string>>;
  readonly annotations?: Readonly<Record<string, string>>;
  /** Kubernetes does not change the class of an existing load balancer. */
  readonly loadBalancerClass?: string;
  /** The networks that may connect, in CIDR notation. */
  readonly loadBalancerSourceRanges?: readonly string[];
  readonly allocateLoadBalancerNodePorts?: boolean;
  readonly externalTrafficPolicy?: "Cluster" | "Local";
  /** If omitted, an existing Service keeps its policy, and a new one gets status.ipFamilyPolicy. */
  readonly ipFamilyPolicy?: "SingleStack" | "PreferDualStack" | "RequireDualStack";
  /** Kubernetes does not change the first family of an existing Service. */
  readonly ipFamilies?: readonly ("IPv4" | "IPv6")[];
}

/**
 * If set, even to {}, each voting member gets a Service NAME-member-INDEX, counted from 0. A
 * replaced member's Service moves to the new member and keeps its address. {index} in hostTemplate
 * and in annotation values stands for the index. The members' certificate includes the hosts and
 * addresses. A change restarts no member.
 */
export interface MemberServicesSpec {
  /** The default is ClusterIP. */
  readonly type?: "ClusterIP" | "NodePort" | "LoadBalancer";
  /** The DNS names that clients outside Kubernetes use, such as etcd-{index}.example.com. */
  readonly hostTemplate?: string;
  /** The node ports by index. Kubernetes chooses those of further Services. */
  readonly nodePorts?: readonly number[];
  readonly labels?: Readonly<Record<string, string>>;
  readonly annotations?: Readonly<Record<string, string>>;
  /** Kubernetes does not change the class of an existing load balancer. */
  readonly loadBalancerClass?: string;
  /** The networks that may connect, in CIDR notation. */
  readonly loadBalancerSourceRanges?: readonly string[];
  readonly allocateLoadBalancerNodePorts?: boolean;
  readonly externalTrafficPolicy?: "Cluster" | "Local";
  /** If omitted, an existing Service keeps its policy, and a new one gets status.ipFamilyPolicy. */
  readonly ipFamilyPolicy?: "SingleStack" | "PreferDualStack" | "RequireDualStack";
  /** Kubernetes does not change the first family of an existing Service. */
  readonly ipFamilies?: readonly ("IPv4" | "IPv6")[];
}

/**
 * Where certificates come from. Operator: a certificate authority for this cluster, kept in a
 * Secret. CertManager: the issuer in issuerRef. Secret: the Secret in secretRef. Disabled: no TLS.
 */
export type TlsMode = "Operator" | "CertManager" | "Secret" | "Disabled";

/** An issuer of cert-manager. */
export interface IssuerRef {
  readonly name: string;
  /** Issuer (the default) or ClusterIssuer. */
  readonly kind?: string;
  /** Default cert-manager.io. */
  readonly group?: string;
}

/** TLS between clients and members. Clients must present a certificate. */
export interface ClientTls {
  /**
   * Where certificates come from. Operator: a certificate authority for this cluster, kept in a
   * Secret. CertManager: the issuer in issuerRef. Secret: the Secret in secretRef. Disabled: no
   * TLS.
   */
  readonly mode?: TlsMode;
  /** An issuer of cert-manager. */
  readonly issuerRef?: IssuerRef;
  /** A Secret in this namespace with tls.crt, tls.key and ca.crt. */
  readonly secretRef?: SecretRef;
  /**
   * The client certificate of the operator and its Jobs, in a Secret with the same keys as
   * secretRef. With authentication enabled, its common name must be a user with the role root.
   * Applications never get it.
   */
  readonly clientSecretRef?: SecretRef;
  /**
   * The client certificate for applications, in a Secret with the same keys as secretRef. The
   * operator copies it into Secret <cluster>-client. If omitted, that Secret has only ca.crt and
   * endpoints.
   */
  readonly applicationSecretRef?: SecretRef;
  /**
   * Whether clients may also connect without TLS and without a certificate. status.plainClients
   * counts them. A running cluster switches TLS on only with this field. If omitted, a new cluster
   * refuses them, and any other keeps its present setting. A change restarts the members one at a
   * time.
   */
  readonly allowPlaintext?: boolean;
  /**
   * When the issuer changes, applications get this long to load the new CA, and as long again to
   * load their new certificate. The default is 1h.
   */
  readonly issuerOverlap?: string;
  /**
   * Additional DNS names and IP addresses for the members' certificate, such as a load balancer's.
   */
  readonly extraHosts?: readonly string[];
}

/** TLS between members. Each member must present a certificate from the peer authority. */
export interface PeerTls {
  /**
   * Where certificates come from. Operator: a certificate authority for this cluster, kept in a
   * Secret. CertManager: the issuer in issuerRef. Secret: the Secret in secretRef. Disabled: no
   * TLS.
   */
  readonly mode?: TlsMode;
  /** An issuer of cert-manager. */
  readonly issuerRef?: IssuerRef;
  /** A Secret in this namespace with tls.crt, tls.key and ca.crt. */
  readonly secretRef?: SecretRef;
}

/**
 * TLS for client and peer connections. In a new cluster both modes default to Operator, unless the
 * operator runs with --default-tls=Disabled. A running cluster switches to a mode that is written
 * here, with up to three rolling restarts. If no mode is written, it keeps the one in status.tls.
 */
export interface TlsSpec {
  /** TLS between clients and members. Clients must present a certificate. */
  readonly client?: ClientTls;
  /** TLS between members. Each member must present a certificate from the peer authority. */
  readonly peer?: PeerTls;
  /**
   * The DNS domain of Kubernetes, for the full names in certificates. The default is
   * status.clusterDomain. A change restarts no member.
   */
  readonly clusterDomain?: string;
  /**
   * How long certificates are valid. The default is 90d. They are renewed after about two thirds of
   * that time.
   */
  readonly certificateDuration?: string;
  /**
   * How long the operator's certificate authorities are valid. The default is 3650d. They are
   * replaced after about two thirds of that time.
   */
  readonly authorityDuration?: string;
}

export interface EtcdClusterSpec {
  /**
   * Number of voting members. Use an odd number. 3 members survive the loss of one, and 5 survive
   * the loss of two.
   */
  readonly replicas: number;
  /**
   * Quoin's version, used as the image tag. If omitted, the cluster keeps the version in
   * status.version.
   */
  readonly version?: string;
  /** The image of the members and their Jobs. */
  readonly image?: ImageSpec;
  /** The members' volumes. */
  readonly storage: StorageSpec;
  /** Server options. Each sets the etcd flag of the same name. */
  readonly etcdOptions?: EtcdOptions;
  /** Additional server flags that have no field in etcdOptions. */
  readonly extraArgs?: readonly string[];
  /**
   * Resources of each member. The default requests 100m CPU and 256Mi of memory, which rises with
   * the data, and limits memory to 1Gi plus twice the quota. Any value, even {}, replaces the whole
   * default. Clusters without status.memoryRequestMiB keep their default.
   */
  readonly resources?: V1ResourceRequirements;
  /**
   * Settings for the pods of this cluster's Jobs, including backups. Members do not get them. A Job
   * that mounts a member's volume keeps the security contexts and the scheduler of spec.pod.
   */
  readonly job?: ClusterJobSettings;
  /** Settings for the members' pods. A change restarts the members one at a time. */
  readonly pod?: PodOptions;
  /**
   * Lets a drain evict the member of a one-member cluster. The cluster is unavailable until the pod
   * runs again. With two or more members, the disruption budget always keeps a quorum.
   */
  readonly allowSingleMemberDrain?: boolean;
  /** While true, the operator does not change the cluster but still updates its status. */
  readonly paused?: boolean;
  /** Stops all members and keeps their volumes. */
  readonly hibernation?: HibernationSpec;
  /**
   * Makes this cluster one of two that share an archive. One serves, and the other is its standby.
   * Both get the same value. A new cluster takes its role and its data from the storage of its
   * schedule, and from bootstrap only if nothing is stored. Beside this field, handover and the
   * fields of bootstrap.restore.standby start nothing. Use primary and consent.
   */
  readonly pair?: PairSpec;
  /**
   * Closes the cluster, so that a standby takes over without losing a write. It waits until that
   * standby has takeOver with the same ID. Removing the field withdraws a handover that has not
   * closed the cluster yet, but never opens a closed one.
   */
  readonly handover?: HandoverSpec;
  /** Restarts members one at a time, the leader last. Each new value is carried out once. */
  readonly restart?: MemberRequest;
  /** Moves the leadership. Each new value is carried out once. */
  readonly leaderChange?: MemberRequest;
  /**
   * The leadership returns to a healthy member whose node has this value in the label
   * topology.kubernetes.io/zone.
   */
  readonly preferredLeaderZone?: string;
  /** How a change of the members' pods, such as a new version, proceeds. */
  readonly updateStrategy?: UpdateStrategy;
  /**
   * The times at which healthy members may restart for a changed spec. Without any, they may
   * restart at all times. Repairs, scaling and spec.restart do not wait for a window.
   */
  readonly maintenanceWindows?: readonly MaintenanceWindow[];
  /** Where a new cluster gets its first data. */
  readonly bootstrap?: {
    /**
     * Takes over a running etcd. Its root password goes into spec.auth.secretRef. The field has no
     * effect on a cluster that has formed, and can be removed once status.import.phase is
     * Completed.
     */
    readonly import?: BootstrapImport;
    /**
     * What to do if a new cluster finds volumes of an earlier cluster with the same name. Refuse
     * (the default) stops with condition Degraded, reason VolumesFound. Adopt runs the cluster on
     * those volumes, and adopts the objects left by kubectl delete --cascade=orphan. Discard forms
     * a new cluster, and keeps the volumes with the label quoin.dev/detached-from.
     */
    readonly existingVolumes?: "Refuse" | "Adopt" | "Discard";
    /**
     * Starts the cluster from the newest state in the storages of its schedules. With a source, it
     * starts from a backup of any cluster, or from an etcd snapshot file. It can be changed until
     * the first member's volume is filled. Later changes have no effect.
     */
    readonly restore?: BootstrapRestore;
  };
  /**
   * While true, the API server refuses to delete the cluster or its namespace. This needs the
   * admission policies that the operator's chart installs. charts/quoin/policies/deletion.yaml
   * enforces it, and not the operator.
   */
  readonly deletionProtection?: boolean;
  /**
   * A deletion of the cluster waits until one more backup has succeeded. Remove this field to let
   * the deletion continue without it.
   */
  readonly finalBackup?: LastBackupSpec;
  /**
   * Your consent to recover from a lost quorum. One member's disk is kept with its whole log.
   * Writes that only other members held are lost. The consent works once, and only while it quotes
   * status.incident.id. Read status.incident first, which shows each member's state and what would
   * be lost. The operator never sets this field.
   */
  readonly quorumRecovery?: QuorumRecovery;
  /** How lost and sick members are replaced while the cluster has a quorum. */
  readonly repair?: RepairOptions;
  /**
   * Limits on the live data under key prefixes. Quotas that were set by hand for other prefixes
   * stay. The first quota ends the live way back to etcd for good.
   */
  readonly quotas?: readonly PrefixQuota[];
  /**
   * Labels, annotations and further keys for the Secret `<name>-client`, for example to have it
   * copied to other namespaces.
   */
  readonly clientSecretTemplate?: ClientSecretTemplate;
  /** Authentication of clients. EtcdUser and EtcdRole objects define the users and roles. */
  readonly auth?: AuthSpec;
  /**
   * Settings for the Service NAME-client, which leads to all ready members. The members'
   * certificate includes its host, its external-dns host names and its addresses. A change restarts
   * no member.
   */
  readonly clientService?: ClientServiceSpec;
  /**
   * Your own Services in this namespace that lead to the members, such as that of an imported
   * cluster. Their selector is quoin.dev/serves=NAME, which also holds after a restore. The
   * members' certificate includes their names. The operator never changes them.
   */
  readonly serviceAliases?: readonly string[];
  /**
   * If set, even to {}, each voting member gets a Service NAME-member-INDEX, counted from 0. A
   * replaced member's Service moves to the new member and keeps its address. {index} in
   * hostTemplate and in annotation values stands for the index. The members' certificate includes
   * the hosts and addresses. A change restarts no member.
   */
  readonly memberServices?: MemberServicesSpec;
  /**
   * TLS for client and peer connections. In a new cluster both modes default to Operator, unless
   * the operator runs with --default-tls=Disabled. A running cluster switches to a mode that is
   * written here, with up to three rolling restarts. If no mode is written, it keeps the one in
   * status.tls.
   */
  readonly tls?: TlsSpec;
}

export interface EtcdRestoreSpec {
  /**
   * NewCluster creates the EtcdCluster named in clusterRef, which outlives this object. InPlace
   * replaces the data of that EtcdCluster. It restores to a new volume, validates the result and
   * then switches over. The old volumes are kept.
   */
  readonly mode: "NewCluster" | "InPlace";
  /** The EtcdCluster to create or to restore, in this namespace. */
  readonly clusterRef: ObjectRef;
  /**
   * For mode InPlace. True fails the restore and leaves the cluster as it was, unless the restore
   * has reached the phase Switching. Keep this object until it shows the outcome. It is the only
   * field that can change.
   */
  readonly cancel?: boolean;
  /**
   * For mode NewCluster, the spec of the EtcdCluster to create, without bootstrap.restore. It is
   * validated when the cluster is created.
   */
  readonly clusterSpec?: EtcdClusterSpec;
  /** The backup to restore. */
  readonly source: RestoreSource;
  /**
   * For mode InPlace. Allows a backup of this other cluster, as NAMESPACE/NAME. By default only the
   * backups of the cluster itself and of its pair are allowed. It does not choose the backup.
   */
  readonly sourceCluster?: string;
  /**
   * Added to the restored revision, so that no client sees one revision with two contents. After an
   * earlier restore, a replay of the archive counts from the highest stored revision. Default
   * 1000000000.
   */
  readonly revisionBump?: number;
  /**
   * The keys of a backup that is encrypted with age. The default is the encryption of the source's
   * EtcdBackup. The safety backup gets them too, unless a schedule of the cluster uses its storage.
   */
  readonly encryption?: BackupEncryption;
  /**
   * Accepts a file that does not end with a SHA-256 hash, such as a db file copied from an etcd
   * data directory.
   */
  readonly skipHashCheck?: boolean;
  /**
   * Settings for the pod of the restore Job, in addition to the cluster's spec.pod and spec.job.
   */
  readonly job?: JobSettings;
  /**
   * For mode InPlace, a backup of the current data. It is taken before the restore if the cluster
   * has a quorum.
   */
  readonly safetyBackup?: {
    /** Restores without that backup. */
    readonly skip?: boolean;
    /**
     * Where the safety backup is stored. The default is the source's storage if that is the
     * cluster's own, and otherwise the destination of the cluster's schedule.
     */
    readonly destination?: BackupDestination;
  };
}

/** All permissions of the role. The operator revokes any others. */
export interface KeyPermission {
  /** Read also allows watches. Write also allows deletes. */
  readonly access: "Read" | "Write" | "ReadWrite";
  /** One key. */
  readonly key?: string;
  /** All keys that start with this text. The empty prefix covers all keys. */
  readonly prefix?: string;
  /** The keys from one key up to another, in the order of their bytes. */
  readonly range?: {
    /** The first key. */
    readonly from: string;
    /** The first key after the range. If omitted, the range has no end. */
    readonly to?: string;
  };
}

export interface EtcdRoleSpec {
  /** The EtcdCluster in this namespace. */
  readonly clusterRef: ObjectRef;
  /** The role's name in the cluster. The default is metadata.name. */
  readonly name?: string;
  /** All permissions of the role. The operator revokes any others. */
  readonly permissions?: readonly KeyPermission[];
  /** Whether deleting this object deletes the role in the cluster. The default is Delete. */
  readonly deletionPolicy?: "Delete" | "Retain";
}

/** How the user proves its identity. */
export interface UserAuthentication {
  /**
   * With Certificate, the cluster's issuer signs a certificate for the user. With
   * ExternalCertificate, the application has its own certificate with the user's name. With
   * Password, the user logs in with a password. The default is Certificate.
   */
  readonly type?: "Certificate" | "ExternalCertificate" | "Password";
  /**
   * A Secret in this namespace with the password, of at most 72 bytes. If omitted, the operator
   * generates a password.
   */
  readonly passwordSecretRef?: {
    readonly name: string;
    /** The default is password. */
    readonly key?: string;
  };
}

/**
 * Labels and annotations for the user's Secret, for example to have it copied to other namespaces.
 */
export interface SecretTemplate {
  readonly labels?: Readonly<Record<string, string>>;
  readonly annotations?: Readonly<Record<string, string>>;
}

export interface EtcdUserSpec {
  /** The EtcdCluster in this namespace. */
  readonly clusterRef: ObjectRef;
  /**
   * The user's name in the cluster, and the common name of its certificate. The default is
   * metadata.name.
   */
  readonly name?: string;
  /** How the user proves its identity. */
  readonly authentication?: UserAuthentication;
  /**
   * The names of all its roles in the cluster. The operator revokes any others. The role root is
   * built in.
   */
  readonly roles?: readonly string[];
  /**
   * The Secret that the operator writes for applications. The default is
   * `<metadata.name>-credentials`.
   */
  readonly secretName?: string;
  /**
   * Labels and annotations for the user's Secret, for example to have it copied to other
   * namespaces.
   */
  readonly secretTemplate?: SecretTemplate;
  /** Whether deleting this object deletes the user in the cluster. The default is Delete. */
  readonly deletionPolicy?: "Delete" | "Retain";
}
