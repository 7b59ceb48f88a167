// Generated from crds/ and tools/generate/type-hints.yaml by `npm run generate`. Do not edit.
// Times are RFC 3339. src/operator/DESIGN.md#terms and docs/concepts.md define the terms.

import type {
  ArchivePoint,
  BackupSizes,
  DataMark,
  Lock,
  PassedVerification,
  ReachedPoint,
  StoredHead,
} from "../../../backup/index.ts";
import type { Condition } from "../conditions/conditions.ts";
import type { ClusterProblem } from "../conditions/problems.ts";
import type { Reason } from "../conditions/reasons.ts";
import type { BackupOptions } from "../spec-parts.ts";
import type {
  ArchiveStatus,
  ClusterStandby,
  EarlierSearch,
  LatchedRestore,
  RestoreLocation,
  TlsSetting,
  TlsSource,
  TlsStage,
} from "../status-parts.ts";
import type { BackupEncryption, RetentionPolicy, SourceLocation, TlsMode } from "./spec.ts";

export type BackupPhase = "Pending" | "Running" | "Succeeded" | "Failed" | "Unknown";

/** A backup's stored file. */
export interface BackupArtifact {
  /**
   * Such as s3://bucket/key or pvc://claim/path. It names the source.location of an EtcdRestore.
   */
  readonly uri: string;
  /** Stored bytes. */
  readonly sizeBytes: number;
  /** A restore is sized by these. */
  readonly sizes?: BackupSizes;
  /** sha256:<hex> of the stored bytes. */
  readonly checksum: string;
  readonly revision: number;
  readonly compactRevision: number;
  readonly hashKV: number;
  /** Hexadecimal. */
  readonly clusterID: string;
  /** The public keys that the backup is encrypted to. A long key is abbreviated. */
  readonly recipients?: readonly string[];
  readonly lock?: Lock;
}

/** How far a backup, a restore or a joining member is. */
export interface WorkProgress {
  /** Such as upload, verify, download or install. */
  readonly step: string;
  /** The member that copies the data. */
  readonly member?: string;
  readonly doneBytes?: number;
  readonly totalBytes?: number;
  /** A replay of the log counts entries instead of bytes. */
  readonly doneEntries?: number;
  readonly totalEntries?: number;
  /** An estimate for this step, from its rate so far. */
  readonly remainingSeconds?: number;
}

export interface EtcdBackupStatus {
  readonly observedGeneration?: number;
  readonly phase?: BackupPhase;
  /** Name of the Job, which is also this object's. */
  readonly job?: string;
  readonly startTime?: string;
  readonly completionTime?: string;
  /** The stored backup. */
  readonly artifact?: BackupArtifact;
  /**
   * The cluster's status.lineage at the time of the backup. It tells apart clusters that had the
   * same name.
   */
  readonly lineage?: string;
  /**
   * The verification that the backup has passed. Set only after the stored object was read again or
   * booted.
   */
  readonly verified?: PassedVerification;
  /** The cluster had no quorum, so acknowledged writes may be missing. */
  readonly possiblyStale?: boolean;
  /** The backup is stored, but a restore may refuse or may not give the wanted data. */
  readonly warning?: string;
  /**
   * What a restore would have taken just after this backup. Newest means this backup or a later
   * state. Unverified and Other come with a warning.
   */
  readonly outlook?: string;
  /** Stands for the Kubernetes that the backup was taken in. */
  readonly site?: string;
  /** How far the Job's present step is. */
  readonly progress?: WorkProgress;
  /** When progress last advanced. */
  readonly waitingSince?: string;
  /** Why the backup has not succeeded. */
  readonly reason?: Reason<"backup", "Complete">;
  readonly message?: string;
  readonly conditions?: readonly Condition<"backup">[];
}

/**
 * The newest state that this schedule has stored. The cluster's status.afterLoss is predicted from
 * it.
 */
export interface StoredStatus {
  /** After an edit of the destination, it is the old one until the new one has a state. */
  readonly folder: string;
  /** Absent while the archive grows. archive.completeTime then has the time. */
  readonly time?: string;
  /** Set for a backup. */
  readonly key?: string;
  /** Set for a backup. */
  readonly revision?: number;
  /** Set for the archive. */
  readonly history?: string;
  readonly lineage?: string;
  /** Stands for the Kubernetes that has stored it. */
  readonly site?: string;
  readonly encrypted?: boolean;
  /** A backup's public keys. A long key is abbreviated. */
  readonly recipients?: readonly string[];
  /** Why a restore would not take it unasked: Unverified or Ambiguous. */
  readonly problem?: "Unverified" | "Ambiguous";
}

/** The last check of spec.reverify that went through all backups. */
export interface ReverifyStatus {
  readonly startTime: string;
  /** Number of intact backups. */
  readonly passed: number;
  /** Number of damaged backups. */
  readonly damaged: number;
  /** The newest five. */
  readonly damagedKeys: readonly string[];
}

/** The last Job of spec.copy that has ended. */
export interface CopyStatus {
  readonly jobUID: string;
  /**
   * Stands for the newest backup and the settings that the Job had. The backup counts by its UID. A
   * new Job is due when the digest changes.
   */
  readonly digest: string;
  readonly endTime: string;
  readonly message: string;
  /** Set if a plain restore from the second storage would refuse, or lack the newest backup. */
  readonly restoreProblem?: string;
  readonly consecutiveFailures: number;
  readonly lastSuccessfulTime?: string;
}

/** The backup that the schedule owes. Absent once it or a later one has succeeded. */
export interface DueBackup {
  /** Immediate, Restored, Moved or Woken. */
  readonly cause: "Immediate" | "Restored" | "Moved" | "Woken";
  readonly since: string;
  /** The EtcdBackup of the present or next try. */
  readonly backup: string;
  /** The tries end after 30 failures. */
  readonly failures: number;
  readonly retryTime?: string;
}

/**
 * The cluster and the destination as they were last seen. A change can make the schedule take a
 * backup out of turn.
 */
export interface ExtraStatus {
  readonly clusterID: string;
  /** A digest of the destination's address. */
  readonly storage: string;
  readonly hibernated?: boolean;
  /** The backup that the schedule owes. Absent once it or a later one has succeeded. */
  readonly due?: DueBackup;
}

export interface EtcdBackupScheduleStatus {
  readonly observedGeneration?: number;
  readonly cronJob?: string;
  /** When the CronJob last started a backup. */
  readonly lastScheduleTime?: string;
  /** When the newest successful backup ended. */
  readonly lastSuccessfulTime?: string;
  /**
   * When the newest verified backup began. rpoSeconds counts from here. That backup has every write
   * that was acknowledged before this time.
   */
  readonly lastVerifiedTime?: string;
  /** The newest verified EtcdBackup. A scheduleRef restores it. */
  readonly lastVerifiedBackup?: string;
  /** What the newest successful backup stored. */
  readonly lastArtifact?: BackupArtifact;
  readonly consecutiveFailures?: number;
  /**
   * The newest state that this schedule has stored. The cluster's status.afterLoss is predicted
   * from it.
   */
  readonly stored?: StoredStatus;
  /** The last check of spec.reverify that went through all backups. */
  readonly reverify?: ReverifyStatus;
  /** The EtcdBackups that are damaged or may be. They do not count as verified. */
  readonly suspectBackups?: readonly string[];
  /** The last Job of spec.copy that has ended. */
  readonly copy?: CopyStatus;
  /**
   * The cluster and the destination as they were last seen. A change can make the schedule take a
   * backup out of turn.
   */
  readonly extra?: ExtraStatus;
  /**
   * The last report of the archiver of spec.continuous. It stays when the archiver or the cluster
   * is gone.
   */
  readonly archive?: ArchiveStatus;
  readonly conditions?: readonly Condition<"schedule">[];
}

/** The Services that spec.clientService and spec.memberServices describe. */
export interface ServiceStatus {
  readonly name: string;
  /** The member behind a member Service. Absent while none is assigned. */
  readonly member?: string;
  /** Absent while the Service has neither a host nor an address. */
  readonly url?: string;
}

/** Addresses that Kubernetes assigned to those Services. The members' certificate includes them. */
export interface ExternalAddresses {
  readonly loadBalancers?: readonly string[];
  /** For type NodePort, the nodes on which members run or ran. The newest first. */
  readonly nodes?: readonly string[];
}

/**
 * The ClusterIssuers, Service types and endpoints of an import that the cluster was allowed to use.
 * It keeps them if the operator's untrustedNamespaces no longer allows them. Absent only in the
 * status of an older operator or CRD.
 */
export interface ClusterGrant {
  /** The field of the spec. */
  readonly field: "tls.client.issuerRef" | "tls.peer.issuerRef" | "clientService.type" | "memberServices.type" | "bootstrap.import.endpoints";
  /** An issuer as Kind.group/name, a type or a URL. */
  readonly value: string;
}

/** What the cluster first started with. Absent for a standby, an import and adopted volumes. */
export interface FirstStart {
  /**
   * When it started. Absent if an older operator did not record that, and EarlierDataFound is then
   * only a Warning.
   */
  readonly time?: string;
  /** The restored data. Absent if the cluster started empty. */
  readonly data?: {
    /** The backup, or the base of the replayed log. */
    readonly uri: string;
    /** Its last revision, before the bump. Absent for a file without a manifest. */
    readonly revision?: number;
    /** The time of that state. */
    readonly time?: string;
    /**
     * Silent or Lost if another Kubernetes wrote it: that site's log had stopped growing, or a user
     * has consented. Unknown if the data does not record its site. Absent for this site's data, and
     * for that of another name.
     */
    readonly site?: "Silent" | "Lost" | "Unknown";
    /** Whose data it is. */
    readonly mark?: DataMark;
  };
  /**
   * The last 32 folders that have no earlier data, or whose data was given up. They are not read
   * again.
   */
  readonly settled?: readonly string[];
  /** The last four states of other clusters that restores in place have brought. */
  readonly restoredSince?: readonly DataMark[];
}

/** The last result for each folder. */
export interface Survey {
  /** The folder. */
  readonly uri: string;
  /** When its Job ended. */
  readonly time: string;
  /** The UID of its Job. */
  readonly job: string;
  /** Identifies the settings of its Job. */
  readonly digest: string;
  /** Why the folder could not be read. */
  readonly problem?: string;
  /**
   * The stored states that no other has superseded. A failed survey keeps what the one before it
   * has found.
   */
  readonly heads?: readonly StoredHead[];
}

/**
 * The restore, promotion or recovery that made the present members. Absent if they began in another
 * way.
 */
export interface DataOrigin {
  /** The clusterToken of those members. */
  readonly token: string;
  /** Backup, Archive, Promotion or Recovery. */
  readonly kind: "Backup" | "Archive" | "Promotion" | "Recovery";
  /** When their first member began to serve. */
  readonly time: string;
  /** The backup's key, the cluster of the archive, or the member whose disk was kept. */
  readonly from?: string;
  /** The time of the restored state, if it is known. */
  readonly stateTime?: string;
}

/** What the same manifests and Secrets would give if the namespace were lost now. */
export interface AfterLoss {
  /**
   * Newest means that the newest stored state comes back unasked. Waits means that the cluster
   * waits for a person. Empty means that it starts without data, and Older that it starts with an
   * earlier state.
   */
  readonly outcome: "Newest" | "Waits" | "Empty" | "Older";
  /** Names the cause of any outcome but Newest. */
  readonly reason?: "AmbiguousSource" | "DataOfOtherSite" | "ImageTooOld" | "Import" | "IssuerRefused" | "KeyMissing" | "LeftoverSource" | "NewDestination" | "NoBootstrap" | "NoSchedule" | "NothingStored" | "NotVerified" | "OnlyVolumes" | "PublicKeysOnly" | "SecretMissing" | "Standby";
  /** Says the same in words. */
  readonly message: string;
  /** Where the newest state is. Set only for Newest. */
  readonly folder?: string;
  /**
   * What you can mend today, and how. While it is set, BackupReady of the cluster's schedules is
   * False.
   */
  readonly problem?: string;
}

/**
 * Assigned if pods leave their user and group ids to admission, as on OpenShift. Absent if they run
 * as 65532.
 */
export type PodIds = "Assigned";

/** The TLS modes that clients and peers use now. Absent if the cluster never had TLS. */
export interface LatchedTls {
  readonly client: TlsMode;
  readonly peer: TlsMode;
  /** Has no effect. An earlier operator may have set it. */
  readonly awaitsSpec?: boolean;
  /**
   * The name that a certificate must be valid for on the peer port. The operator sets it only once
   * the members' certificate is known to have that name.
   */
  readonly peerHostname?: string;
}

/** The common names of the certificates that connected in the last 24 hours. At most 256. */
export interface SeenClient {
  readonly name: string;
  /** Updated at most once an hour. */
  readonly lastSeen: string;
  /**
   * The client used the JSON gateway. The gateway refuses such a certificate once authentication is
   * on.
   */
  readonly gateway?: boolean;
  /** When it last did. Updated at most once an hour. */
  readonly gatewayLastSeen?: string;
}

/**
 * The state of authentication, and the clients that connect. The controller in auth/ writes it. The
 * cluster's controller carries it over.
 */
export interface AuthStatus {
  /**
   * Whether the members require authentication, whoever enabled it. Absent if that is not known.
   */
  readonly enabled?: boolean;
  /**
   * The spec has enabled authentication. After a restore it is enabled again without the client
   * check. Set if authentication has been on, and spec.auth.enabled is still true.
   */
  readonly enforced?: boolean;
  /** What keeps authentication from following the spec. */
  readonly reason?: Reason<"cluster", "status.auth">;
  readonly message?: string;
  /** The common names of the certificates that connected in the last 24 hours. At most 256. */
  readonly clients?: readonly SeenClient[];
  /** Names from before this time are not known. */
  readonly clientsSince?: string;
  /** The names in clients that have no user and are not ignored. */
  readonly clientsWithoutUser?: readonly string[];
  /**
   * Set during a restore, once the restored data has the present users and roles. It is the
   * restore's new cluster token. The restore waits briefly for this before it completes.
   */
  readonly appliedToken?: string;
  /** The users that are not the operator's and have no EtcdUser. At most 256. */
  readonly usersWithoutResource?: readonly string[];
  /**
   * The users that the operator deletes once their EtcdUser is gone. The operator records a name
   * here before it creates it, in place of a finalizer.
   */
  readonly users?: readonly string[];
  /**
   * The roles that the operator deletes once their EtcdRole is gone. The operator records a name
   * here before it creates it, in place of a finalizer.
   */
  readonly roles?: readonly string[];
  /**
   * The users and roles that the operator has deleted. It deletes them again if a restore brings
   * them back.
   */
  readonly deleted?: {
    /** The token of the cluster that was last found to lack them. */
    readonly token: string;
    /** The last 1024, oldest first. */
    readonly users?: readonly string[];
    /** The last 1024, oldest first. */
    readonly roles?: readonly string[];
  };
}

/** How the members serve this port. */
export interface TlsPortStatus {
  /**
   * Plain, BothPreferPlain, BothPreferTLS or TLS. With both, the name says which scheme the
   * members' URLs have.
   */
  readonly stage: TlsStage;
  /** The mode and the references of the certificates in use, as in spec.tls. */
  readonly source: TlsSource;
  /** A source that is trusted already, and signs next. */
  readonly next?: TlsSource | undefined;
  /** A source that signed before, and is still trusted. */
  readonly former?: TlsSource | undefined;
  /** A source whose certificates are being issued or checked. No member uses it. */
  readonly pending?: TlsSource | undefined;
  /**
   * The stage and the sources that some members may still have. Absent once all have the present
   * ones.
   */
  readonly previous?: TlsSetting | undefined;
  /** When all members had this stage and these sources. */
  readonly since?: string | undefined;
  /** The source whose Secrets have the names without a suffix. It is the port's first source. */
  readonly firstSource?: string | undefined;
  /**
   * True if the port has refused plain text since it last had no TLS. If allowPlaintext is omitted,
   * plain text then stays refused.
   */
  readonly refusedPlaintext?: boolean | undefined;
}

/**
 * The sources of certificates, and the progress of a switch of TLS. A port that is absent is as
 * status.tls says.
 */
export interface TlsPorts {
  /** How the members serve this port. */
  readonly client?: TlsPortStatus;
  /** How the members serve this port. */
  readonly peer?: TlsPortStatus;
}

/**
 * The clients that connected without TLS in the last five minutes. Present while the cluster has
 * client TLS and accepts plain text too.
 */
export interface PlainClients {
  /** The number of IP addresses. Each member reports up to 256. */
  readonly count: number;
  /** The first 16 addresses. */
  readonly addresses: readonly string[];
}

/**
 * The fullest member's use of the quota. Refreshed once a minute, and at once after a large change.
 */
export interface QuotaStatus {
  readonly limitBytes: number;
  readonly usedBytes: number;
  readonly usedPercent: number;
  /** The revision of the last compaction that the quota caused. */
  readonly compactedRevision?: number;
}

/**
 * The quotas that are or were in spec.quotas. The operator changes no others. The operator records
 * a rule before setting it, so that it can remove the rule once the spec lacks it. Removed rules
 * come last, the newest first.
 */
export interface ManagedQuota {
  readonly prefix: string;
  readonly eachChild?: boolean;
  /**
   * The cluster token under which it was removed. If a restore brings it back, it is removed again.
   * If the rule exists again under the same token, someone set it by hand, and it stays.
   */
  readonly removedFrom?: string;
}

/** Present while spec.finalBackup is set. */
export interface FinalBackupStatus {
  /** Whether deleting the cluster now would start a backup. */
  readonly ready: boolean;
  readonly message: string;
  /** The schedule that `options` came from. */
  readonly schedule?: string;
  /**
   * A copy of the schedule's backup settings. It is used if the schedule is deleted first. A
   * schedule is often deleted together with its cluster, and the final backup still needs a
   * destination.
   */
  readonly options?: BackupOptions;
}

/**
 * In-place restores before the one in transition. A new EtcdRestore with one of these names does
 * not restore this cluster again. The newest first.
 */
export interface PastRestore {
  /** Name of the EtcdRestore. */
  readonly name: string;
  readonly time: string;
  /** Its spec.source, as JSON. Absent where an older operator kept none. */
  readonly requestedSource?: string;
  readonly location?: SourceLocation;
}

/** The member that is being replaced. Cleared when the new member is a voter. */
export interface Replacing {
  readonly member: string;
  /**
   * Why the member is replaced. Unless that is StorageChanged, its volume is kept with this value
   * in the label quoin.dev/lost.
   */
  readonly cause: string;
  readonly message: string;
  readonly since: string;
}

/**
 * The pod template with which a member failed to start. A cluster of one or two members restarts no
 * other member for it. Cleared when the spec asks for another template or that member starts.
 */
export interface FailedTemplate {
  readonly digest: string;
  readonly member: string;
  readonly message: string;
}

/** Present from the start of a hibernation until a quorum answers again. */
export interface HibernationStatus {
  readonly phase: "BackingUp" | "Stopping" | "Hibernated" | "Waking";
  /** When the phase began. */
  readonly since: string;
  /** The EtcdBackup that is taken before the members stop. */
  readonly backup?: string;
  /** The EtcdBackupSchedule that takes it. */
  readonly schedule?: string;
}

/** What the storage has shown about this side of a pair. */
export interface PairStatus {
  /** How the present members begin. New follows spec.bootstrap. */
  readonly start?: "New" | "Restore" | "Standby";
  /**
   * This standby was seen without standby.promote, so that field is not left over. The operator
   * reports bootstrap.restore.standby.promote only if this is set.
   */
  readonly heedsPromote?: boolean;
  /**
   * This side has given up writes, and the storage may not show that yet. It will follow the other
   * side.
   */
  readonly yields?: boolean;
  /**
   * The highest epoch that the storage had when the data was chosen. The lookup Job that decided
   * `start` has read it.
   */
  readonly lastTurn?: number;
  /** The other side and the storage for which lastTurn counts. `epochScope` builds the value. */
  readonly scope?: string;
}

/**
 * This side's last claim of an epoch in its pair. Only the side with the latest epoch may serve,
 * which prevents a split brain. `turn` is the stored name for an epoch.
 */
export interface ClusterEpoch {
  /** The claim's ID. */
  readonly claim: string;
  /**
   * Absent until the storage shows the claim. Without it, the claim has not been made yet, or its
   * result has not been read.
   */
  readonly number?: number;
  /** The other side and the storage for which the number counts. `epochScope` builds the value. */
  readonly scope?: string;
  /** When the operator last saw the claim succeed. */
  readonly confirmedAt?: string;
  /** The time of the consent by which the members serve. They claim once the storage answers. */
  readonly forcedAt?: string;
}

/** The last handover that the operator has taken from the spec, or has found on the members. */
export interface ClusterHandover {
  readonly id: string;
  readonly standby?: string;
  /** From spec.handover.scheduleRef. That field may be removed while the cluster is closed. */
  readonly schedule?: string;
  /** Withdrawn and Failed mean that this handover has not closed the cluster. */
  readonly phase: "Preparing" | "Closed" | "HandedOver" | "Reopening" | "Reopened" | "Withdrawn" | "Failed";
  /** When the phase began. */
  readonly since: string;
  /** The cluster's last revision. After a reopening, the one at which it continued. */
  readonly revision?: number;
  /**
   * The storage has the last entry, so the standby can take over without this cluster. For phase
   * Closed.
   */
  readonly stored?: boolean;
  /**
   * Nobody has consented to this reopening, so the cluster stays closed unless the handover is
   * void. For phase Reopening. The cluster reopens only if it voids the handover before the standby
   * takes it.
   */
  readonly ifVoided?: boolean;
  /**
   * Whether the reopening made the revision jump. For phase Reopened. The revision jumps if the
   * cluster had closed.
   */
  readonly bumped?: boolean;
  /**
   * The revision with which the cluster last reopened, after an earlier handover had closed it. It
   * is carried over from that handover. See `hasReopenedSince`.
   */
  readonly reopenedRevision?: number;
  /** What the handover waits for, or why it has failed. */
  readonly message?: string;
}

/**
 * Present while standby.replaces turns the cluster into a standby. The revisions, history and
 * backup become status.abandoned. The fields of `AbandonedWrites` are set only if the successor
 * took over without a completed handover.
 */
export interface Demotion {
  readonly phase: "Closing" | "BackingUp" | "Stopping";
  /** When the phase began. */
  readonly since: string;
  /** The EtcdBackupSchedule whose archiver has found the successor. */
  readonly schedule?: string;
  readonly fromRevision?: number;
  readonly toRevision?: number;
  readonly history?: string;
  readonly backup?: string;
}

/** Writes that only this cluster had when it last became a standby without a completed handover. */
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

/** The last spec.restart that the operator has taken, and its outcome. */
export interface RestartStatus {
  /** It is never compared with a clock. */
  readonly requestedAt: string;
  readonly member?: string;
  readonly phase: "Running" | "Completed" | "Failed";
  readonly message: string;
  /** When the phase began. */
  readonly since: string;
  /** The pods that the restart replaces. */
  readonly podUIDs?: readonly string[];
}

/** The last spec.leaderChange that the operator has taken, and its outcome. */
export interface LeaderChangeStatus {
  /** It is never compared with a clock. */
  readonly requestedAt: string;
  readonly member?: string;
  readonly phase: "Running" | "Completed" | "Failed";
  readonly message: string;
  /** When the phase began. */
  readonly since: string;
  /** The member that is to lead. */
  readonly target?: string;
}

/**
 * A change to one of your objects that the import waits for. kubectl quoin import makes it for you.
 * Each reconcile computes it anew, so the operator withdraws it as soon as the change is no longer
 * safe.
 */
export interface ImportAction {
  /** The change as a kubectl command. */
  readonly command: string;
  readonly scale?: {
    readonly statefulSet: string;
    readonly replicas: number;
  };
  /** Replaces the whole selector. */
  readonly select?: {
    readonly service: string;
    readonly selector: Readonly<Record<string, string>>;
  };
}

/** The progress of spec.bootstrap.import. */
export interface ImportStatus {
  /**
   * Checking, Following, TakingOver or Completed. Returning during a deletion, and Copying in mode
   * Snapshot. In Following a new learner copies the data, in TakingOver the new members replace the
   * old, and in Returning a cancelled import is undone.
   */
  readonly phase: "Checking" | "Following" | "TakingOver" | "Returning" | "Copying" | "Completed";
  /** When the phase began. */
  readonly since: string;
  readonly sourceVersion?: string;
  /** The number of old members when the check passed. */
  readonly sourceReplicas?: number;
  /** The selectors that the Services of spec.serviceAliases had before, for the way back. */
  readonly selectors?: Readonly<Record<string, Readonly<Record<string, string>>>>;
  /** The first new member had the old cluster's data at this revision. */
  readonly comparedRevision?: number;
  /** The EtcdBackup that succeeded before the take-over. */
  readonly backup?: string;
  /** The revision that mode Snapshot copied. */
  readonly snapshotRevision?: number;
  /** A later revision that the old cluster was seen at. Those writes were not copied. */
  readonly movedRevision?: number;
  /** The old members that are still in the member list. Each reconcile computes it anew. */
  readonly oldMembers?: readonly string[];
  /**
   * A change to one of your objects that the import waits for. kubectl quoin import makes it for
   * you.
   */
  readonly action?: ImportAction;
}

export type RestorePhase = "Pending" | "PreFlight" | "SafetyBackup" | "Restoring" | "Validating" | "Switching" | "Growing" | "Completed" | "Failed" | "Rejected";

export interface PhaseTime {
  readonly phase: RestorePhase;
  readonly startTime: string;
  readonly completionTime?: string;
  readonly message?: string;
}

/**
 * The running restore or quorum recovery, or the last one that ended. It builds a new incarnation
 * with its own token, seed and volumes, and stays until the next one starts. See
 * src/operator/cluster/plan/recovery/DESIGN.md#transitions.
 */
export interface Transition {
  readonly kind: "Restore" | "Recovery";
  /** <namespace>/<name>/<uid> of an EtcdRestore, bootstrap/<digest>, or an incident. */
  readonly request: string;
  /** Digests of the EtcdRestore names that the restored backup has recorded. */
  readonly usedRestores?: readonly string[];
  /**
   * The lineage of the restored backup, then its ancestors. Complete once the seed has its data.
   */
  readonly lineages?: readonly string[];
  readonly phase: RestorePhase;
  /** The new cluster token. */
  readonly token: string;
  /** The first new member. */
  readonly seed: string;
  /** Hexadecimal. Set when the new seed has been validated. */
  readonly clusterID?: string;
  /** What is restored. Absent in a recovery. */
  readonly restore?: LatchedRestore;
  /** The state at which the replay of the archived log ended. Set once the seed has its data. */
  readonly reached?: ReachedPoint;
  /** Whose data is restored, and up to where. Set once the seed has its data. */
  readonly mark?: DataMark;
  /** The EtcdRestore's spec.source, as JSON. */
  readonly requestedSource?: string;
  /** The Kubernetes that wrote the backup, if the lookup of a new cluster has found it. */
  readonly site?: string;
  /**
   * The sizes of the backup, if they were known before the restore. The operator checks by them
   * that the backup fits. They are kept out of `restore`, because the seed's volume carries a
   * digest of `restore`, and the operator replaces the volume if that digest changes.
   */
  readonly sizes?: BackupSizes;
  /** The cluster ID and minimum revision that the restored member must report. */
  readonly expected?: {
    readonly revision?: number;
    readonly clusterID?: string;
  };
  /** The member whose disk a recovery keeps. */
  readonly survivor?: string;
  readonly phases: readonly PhaseTime[];
  readonly message?: string;
}

/**
 * Restores in place that failed or were rejected. Their names do not run on an EtcdCluster that was
 * created again. Such a restore changed nothing, so its name may be tried again on the same
 * EtcdCluster.
 */
export interface FailedRestore {
  readonly name: string;
  readonly clusterUID: string;
  readonly time: string;
}

/** Describes a lost quorum. Cleared when the cluster has a quorum again. */
export interface Incident {
  /** The value to put into spec.quorumRecovery.incident. */
  readonly id: string;
  readonly since: string;
  readonly message: string;
  /** The member that recovery would keep. */
  readonly survivor?: string;
  readonly members: readonly {
    readonly name: string;
    /**
     * Healthy or Answering: the member answers. Stopped: its volume exists, but no process runs on
     * it. Unreachable: it may still be running. Destroyed: its volume or its data is gone.
     */
    readonly state: "Healthy" | "Answering" | "Stopped" | "Unreachable" | "Destroyed";
    readonly lastLogTerm?: number;
    readonly lastLogIndex?: number;
    /** The revision at the last durable log entry. */
    readonly revision?: number;
    /** When the position was read. Absent while the member answers. */
    readonly logReadAt?: string;
    readonly message?: string;
  }[];
}

export interface MemberStatus {
  readonly name: string;
  /** Hexadecimal, as etcdctl prints it. Absent until the cluster knows the member. */
  readonly id?: string;
  readonly pod?: string;
  readonly leader: boolean;
  readonly learner: boolean;
  readonly healthy: boolean;
  /**
   * Hash of the spec that the operator last wrote to the member's StatefulSet. The spec itself is
   * recorded on its volume.
   */
  readonly statefulSetHash?: string;
  /** Absent while it is healthy. */
  readonly unhealthySince?: string;
  /**
   * Set while the member is not healthy, and behind the leader by more than two seconds of writes
   * or 5,000 revisions.
   */
  readonly behindSince?: string;
  /** Set while the member reports that it is sick, or has not answered since it did. */
  readonly sick?: {
    /** DiskHung, DiskSlow or ApplyBehind. */
    readonly cause: string;
    readonly since: string;
  };
  readonly version?: string;
  /** Refreshed at most once a minute. The last value is kept while the member is unreachable. */
  readonly raftTerm?: number;
  /** Refreshed at most once a minute. The last value is kept while the member is unreachable. */
  readonly raftIndex?: number;
  /** Refreshed at most once a minute. The last value is kept while the member is unreachable. */
  readonly dbSizeBytes?: number;
  /** Refreshed at most once a minute. The last value is kept while the member is unreachable. */
  readonly diskFreeBytes?: number;
  /** Refreshed at most once a minute. The last value is kept while the member is unreachable. */
  readonly diskSizeBytes?: number;
  /**
   * Term of the last durable log entry that the member reported. An incident ranks members by this
   * term and lastLogIndex.
   */
  readonly lastLogTerm?: number;
  readonly lastLogIndex?: number;
  /** The revision at the last durable log entry. */
  readonly revision?: number;
  /** When the member reported this position. */
  readonly logReadAt?: string;
}

export interface EtcdClusterStatus {
  readonly observedGeneration?: number;
  /** Members in the member list, including learners. */
  readonly replicas?: number;
  /** Members whose pod is ready. */
  readonly readyReplicas?: number;
  /** Label selector of the members' pods. */
  readonly selector?: string;
  /** The leader's name. */
  readonly leader?: string;
  /** Client URLs. */
  readonly endpoints?: readonly string[];
  /** The Services that spec.clientService and spec.memberServices describe. */
  readonly services?: readonly ServiceStatus[];
  /**
   * Addresses that Kubernetes assigned to those Services. The members' certificate includes them.
   */
  readonly externalAddresses?: ExternalAddresses;
  /**
   * The ClusterIssuers, Service types and endpoints of an import that the cluster was allowed to
   * use. It keeps them if the operator's untrustedNamespaces no longer allows them.
   */
  readonly grants?: readonly ClusterGrant[];
  /**
   * Hexadecimal. A restore or a recovery changes it. Latched when the cluster first answers. After
   * that the cluster is never bootstrapped again.
   */
  readonly clusterID?: string;
  /** The initial-cluster-token, which identifies the cluster's volumes. */
  readonly clusterToken?: string;
  /** The member that formed the cluster. Latched before anything is made. */
  readonly seed?: string;
  /** True once the cluster has had all its members. */
  readonly bootstrapped?: boolean;
  /**
   * Set if ifNoBackup let the cluster start empty. It identifies that spec.bootstrap.restore. It is
   * a digest, so that the operator notices a changed source and searches again.
   */
  readonly startedEmpty?: string;
  /** Set by earlier operators after an empty start. This one converts it to firstStart. */
  readonly emptyStart?: {
    readonly time?: string;
    readonly lookedIn?: string;
    readonly searches?: readonly EarlierSearch[];
  };
  /** What the cluster first started with. Absent for a standby, an import and adopted volumes. */
  readonly firstStart?: FirstStart;
  /**
   * What the search for earlier data of this name has found. Absent once every folder is settled,
   * and a schedule has stored in each that has data.
   */
  readonly guard?: {
    /** The last result for each folder. */
    readonly surveys?: readonly Survey[];
    /** The schedules' folders in which a lookup has found nothing, not even a deleted version. */
    readonly emptyBuckets?: readonly string[];
    /** The UIDs of the first member's Jobs that were run again, because their reports were lost. */
    readonly repeatedJobs?: readonly string[];
    /** The later states for which the lookup was last repeated. */
    readonly lookedUpFor?: readonly StoredHead[];
  };
  /**
   * Primary, Standby, Closed or Superseded. A cluster that serves outside a pair has none. Only for
   * a column of `kubectl get`.
   */
  readonly role?: "Primary" | "Standby" | "Closed" | "Superseded";
  /**
   * The reason of a schedule's failing condition. Otherwise OK, Idle while there is nothing to back
   * up, or None without a schedule. Only for a column of `kubectl get`.
   */
  readonly backups?: string;
  /**
   * The present spec.pair.consent, and when the operator first saw it. Of two sides that were
   * started by consent, the one with the later consent gets the epoch.
   */
  readonly consent?: {
    readonly value: string;
    readonly since: string;
  };
  /**
   * The last values of spec.pair.consent that have matched here, or that may be meant for other
   * members. They cause no warning. The newest first. Absent until spec.pair was first seen.
   */
  readonly settledConsents?: readonly string[];
  /** The version that applies while the spec names none. Latched at creation. */
  readonly version?: string;
  /** The image that applies while the spec names none. Latched at creation. */
  readonly image?: string;
  /** Unused. Earlier operators have set it. */
  readonly upgradeImage?: string;
  /**
   * Identifies this Kubernetes by a hash of its API server's CA. The cluster's backups record it.
   */
  readonly site?: string;
  /**
   * The restore, promotion or recovery that made the present members. Absent if they began in
   * another way.
   */
  readonly dataOrigin?: DataOrigin;
  /** What the same manifests and Secrets would give if the namespace were lost now. */
  readonly afterLoss?: AfterLoss;
  /**
   * Assigned if pods leave their user and group ids to admission, as on OpenShift. Absent if they
   * run as 65532.
   */
  readonly podIds?: PodIds;
  /**
   * The DNS domain in certificates while spec.tls names none. Absent in clusters that the operator
   * of 0.1 made, which use cluster.local.
   */
  readonly clusterDomain?: string;
  /**
   * The IP family policy for new Services. Without it, they have one IP family. Absent in clusters
   * of older operators.
   */
  readonly ipFamilyPolicy?: "PreferDualStack";
  /** The TLS modes that clients and peers use now. Absent if the cluster never had TLS. */
  readonly tls?: LatchedTls;
  /** The state of authentication, and the clients that connect. */
  readonly auth?: AuthStatus;
  /**
   * The sources of certificates, and the progress of a switch of TLS. A port that is absent is as
   * status.tls says.
   */
  readonly tlsPorts?: TlsPorts;
  /**
   * The clients that connected without TLS in the last five minutes. Present while the cluster has
   * client TLS and accepts plain text too.
   */
  readonly plainClients?: PlainClients;
  /**
   * The quota while spec.etcdOptions names none: a fifth of the volume, at most 2 GiB without
   * storage.maxSize. It grows with the volumes. Absent in clusters that the operator of 0.1 made:
   * their default is 2 GiB.
   */
  readonly defaultQuotaBytes?: number;
  /**
   * The fullest member's use of the quota. Refreshed once a minute, and at once after a large
   * change.
   */
  readonly quota?: QuotaStatus;
  /**
   * The volume size that the data has asked for under storage.maxSize. The volumes get the larger
   * of this and storage.size. Only a lower storage.maxSize lowers it.
   */
  readonly grownSizeBytes?: number;
  /**
   * The memory that a new pod requests without spec.resources. Absent in clusters of older
   * operators, whose request is fixed.
   */
  readonly memoryRequestMiB?: number;
  /**
   * Why a pod could not start with a larger request. No member restarts for memory until the spec
   * changes.
   */
  readonly memoryRefusal?: {
    readonly message: string;
    readonly generation: number;
  };
  /** The quotas that are or were in spec.quotas. The operator changes no others. */
  readonly managedQuotas?: readonly ManagedQuota[];
  /**
   * Version of the pod defaults. Version 2 sets default resources, and spreads members over nodes
   * even if a node affinity is set. Version 3 turns etcdOptions.quotaCompaction on. Absent in
   * clusters of older operators. The defaults are in cluster/objects/pod.ts.
   */
  readonly podDefaults?: number;
  /**
   * Version 1 spreads the members over zones, and turns repair.sickMembers on. Absent in clusters
   * of older operators.
   */
  readonly resilienceDefaults?: number;
  /**
   * Only in some upgraded clusters (docs/upgrade.md). If their volumes differed from spec.storage
   * at the upgrade, this has that size and class, and no member is replaced until one of them
   * changes. Empty if the volumes did not differ.
   */
  readonly toleratedStorage?: string;
  /** The actual size of the smallest volume, up to the requested size. */
  readonly volumeSize?: string;
  /**
   * What deleting the cluster now would do to its volumes. It is Delete if any volume would be
   * deleted. After changing spec.storage.retentionPolicy.whenDeleted to Retain, wait until this
   * field says Retain. It can lag behind the spec.
   */
  readonly whenDeleted?: RetentionPolicy;
  /** Present while spec.finalBackup is set. */
  readonly finalBackup?: FinalBackupStatus;
  /**
   * In-place restores before the one in transition. A new EtcdRestore with one of these names does
   * not restore this cluster again.
   */
  readonly restores?: readonly PastRestore[];
  /** The member that is being added. Written before its volume is made. */
  readonly joining?: string;
  /** The member that is being removed. Written before it is removed. */
  readonly removing?: string;
  /** The member that is being replaced. Cleared when the new member is a voter. */
  readonly replacing?: Replacing;
  /**
   * Digest of the pod template with which all voters were last healthy. A rollout is complete when
   * this equals the digest of the wanted template.
   */
  readonly provenTemplate?: string;
  /**
   * The pod template with which a member failed to start. A cluster of one or two members restarts
   * no other member for it. Cleared when the spec asks for another template or that member starts.
   */
  readonly failedTemplate?: FailedTemplate;
  /**
   * The change that has reached one member and waits for spec.updateStrategy.approved. It is the
   * digest of the pod template.
   */
  readonly awaitingApproval?: string;
  /** Present from the start of a hibernation until a quorum answers again. */
  readonly hibernation?: HibernationStatus;
  /** What the storage has shown about this side of a pair. */
  readonly pair?: PairStatus;
  /**
   * This side's last claim of an epoch in its pair. Only the side with the latest epoch may serve,
   * which prevents a split brain.
   */
  readonly turn?: ClusterEpoch;
  /** The last handover that the operator has taken from the spec, or has found on the members. */
  readonly handover?: ClusterHandover;
  /**
   * The IDs of spec.handover, and those of takeOver as takeOver/ID, that have acted. They do not
   * act again. The newest first. They keep an ID that is left in Git from acting again.
   */
  readonly usedHandovers?: readonly string[];
  /**
   * Present while standby.replaces turns the cluster into a standby. The revisions, history and
   * backup become status.abandoned.
   */
  readonly demotion?: Demotion;
  /**
   * The label quoin.dev/cluster-token of the detached volumes whose data a handover has carried
   * over. They are deleted when the cluster next becomes a standby after a completed handover.
   */
  readonly handedOverToken?: string;
  /**
   * Writes that only this cluster had when it last became a standby without a completed handover.
   */
  readonly abandoned?: AbandonedWrites;
  /** The last spec.restart that the operator has taken, and its outcome. */
  readonly restart?: RestartStatus;
  /** The last spec.leaderChange that the operator has taken, and its outcome. */
  readonly leaderChange?: LeaderChangeStatus;
  /** The cluster's first token. Backups record it, and a restore in place keeps it. */
  readonly lineage?: string;
  /**
   * The lineages of other clusters whose backups were restored into this one, the newest first.
   * Their backups count as its own.
   */
  readonly ancestors?: readonly string[];
  /** Present until a standby has been promoted. */
  readonly standby?: ClusterStandby;
  /** The progress of spec.bootstrap.import. */
  readonly import?: ImportStatus;
  /** The running restore or quorum recovery, or the last one that ended. */
  readonly transition?: Transition;
  /**
   * Digests of the EtcdRestore names that the data had used before it was restored into this
   * cluster. Those names do not run here.
   */
  readonly inheritedRestores?: readonly string[];
  /**
   * Restores in place that failed or were rejected. Their names do not run on an EtcdCluster that
   * was created again.
   */
  readonly failedRestores?: readonly FailedRestore[];
  /** How far a restore Job or a joining member is. */
  readonly progress?: WorkProgress;
  /**
   * When the operator's present work last advanced. Absent while it has none. That is when the
   * message of condition Progressing last changed. The operator reports NoProgress if this time
   * gets too old.
   */
  readonly waitingSince?: string;
  /** All that is wrong with the cluster, the worst first. Absent if there is none. */
  readonly problems?: readonly ClusterProblem[];
  /** Describes a lost quorum. Cleared when the cluster has a quorum again. */
  readonly incident?: Incident;
  /** Incidents whose consent was used. A consent works only once. */
  readonly recoveredIncidents?: readonly string[];
  readonly conditions?: readonly Condition[];
  readonly members?: readonly MemberStatus[];
}

/**
 * The backup that spec.source resolved to. It changes only if the new cluster's
 * spec.bootstrap.restore is edited.
 */
export interface ResolvedSource {
  readonly location: RestoreLocation;
  /** The keys of the EtcdBackup that stored it. */
  readonly encryption?: BackupEncryption;
  readonly uri: string;
  /**
   * Revision of the backup, before revisionBump is added. With point, the least revision that the
   * replay reaches.
   */
  readonly revision?: number;
  /**
   * The sizes of the backup, if they were known before the restore. Absent if neither a lookup nor
   * an EtcdBackup has reported them.
   */
  readonly sizes?: BackupSizes;
  /** If the backup was looked up in its storage, its lineage and then the related ones. */
  readonly lineages?: readonly string[];
  /**
   * Set if the archived log is replayed on the backup. It names one state, however the archive
   * grows.
   */
  readonly point?: ArchivePoint;
}

export interface EtcdRestoreStatus {
  readonly observedGeneration?: number;
  readonly phase?: RestorePhase;
  /** The current state of the restore, and what to do if it has failed. */
  readonly message?: string;
  readonly startTime?: string;
  readonly completionTime?: string;
  readonly phases?: readonly PhaseTime[];
  /** UID of the target cluster. A later cluster with the same name is never changed. */
  readonly targetUID?: string;
  /**
   * The backup that spec.source resolved to. It changes only if the new cluster's
   * spec.bootstrap.restore is edited.
   */
  readonly source?: ResolvedSource;
  /** The state at which the replay of the archived log ended. */
  readonly reached?: ReachedPoint;
  /** Name of the EtcdBackup that was taken before the restore. */
  readonly safetyBackup?: string;
  /** The new initial-cluster-token. Members with another token cannot join. */
  readonly newClusterToken?: string;
  /** How far the safety backup, the restore Job or a joining member is. */
  readonly progress?: WorkProgress;
  readonly conditions?: readonly Condition<"restore">[];
}

export interface EtcdRoleStatus {
  readonly observedGeneration?: number;
  readonly conditions?: readonly Condition<"user">[];
}

export interface EtcdUserStatus {
  readonly observedGeneration?: number;
  /** The Secret to mount. It is set once the Secret exists. */
  readonly secretName?: string;
  readonly conditions?: readonly Condition<"user">[];
}
