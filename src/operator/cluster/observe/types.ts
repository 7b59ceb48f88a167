/**
 * The result of observing a cluster, as plain records, so that planning needs no I/O.
 * Terms: src/operator/DESIGN.md#terms
 */
import type { HandoverStatus, JobReport } from "../../../backup/index.ts";
import type {
  EtcdMemberList,
  EtcdStatus,
  HandoverRecord,
  MemberLogPosition,
  QuotaList,
  SeedAccess,
  SourceSurvey,
} from "../../etcd/index.ts";
import type {
  Confinement,
  DisruptionBudget,
  EtcdBackup,
  EtcdBackupSchedule,
  EtcdCluster,
  FailedRestore,
  Labels,
  Message,
  NetworkPolicy,
  PastRestore,
  Service,
  StrandedPod,
  Transition,
  WorkProgress,
} from "../../types/index.ts";
import type { ClusterRecord, SecretVersions, SetRecord } from "../objects/index.ts";
import type { LastBackup } from "./last-backup.ts";
import type { NamedSecrets } from "./recovery/named-secrets.ts";
import type { Resolution } from "./recovery/source.ts";
import type { ObservedStandby } from "./recovery/standby.ts";
import type { ObservedTls } from "./secrets.ts";
import type { ObservedServices } from "./services.ts";

export interface ObservedVolume {
  /** Name of the PersistentVolumeClaim. */
  readonly name: string;
  readonly uid: string;
  /** Deletion is refused when the volume was changed since. */
  readonly resourceVersion: string;
  readonly role: "seed" | "member";
  readonly token: string;
  /** Digest of the data source of a seed's volume. Absent: an empty keyspace. */
  readonly source?: string;
  /** The member's --initial-cluster. The member may not start until this is set. */
  readonly initialCluster?: string;
  /** See `annotationPeerScheme`. */
  readonly peerScheme?: string | undefined;
  /** Name of its PersistentVolume. */
  readonly boundTo?: string;
  /** The requested size. */
  readonly size: string;
  /** What the storage has provided; absent until the PVC is bound. */
  readonly capacity?: string | undefined;
  readonly expansion?: Expansion | undefined;
  /**
   * The size that the operator last asked for. `size` is larger if admission, an autoscaler or a
   * user has raised the request since.
   */
  readonly sizeAskedByOperator?: string | undefined;
  /** When the operator last asked for a larger size (RFC 3339). */
  readonly enlargedAt?: string | undefined;
  /**
   * The class that the spec named when the PVC was created. Admission may have set another
   * `storageClass`.
   */
  readonly classAskedByOperator?: string | undefined;
  readonly storageClass?: string | undefined;
  /** Whether deleting the cluster deletes it. */
  readonly owned: boolean;
  readonly deleting: boolean;
  /** Kubernetes says that the disk behind it is gone (phase Lost). */
  readonly lost: boolean;
}

/** The progress of a PVC's expansion, from its conditions. */
export interface Expansion {
  readonly message: string;
  /** RFC 3339. */
  readonly since: string;
  /** Only the file system has yet to grow, and the node has reported no error. */
  readonly awaitsMount: boolean;
}

/**
 * A member's StatefulSet. Here and below, `controlled` means that this EtcdCluster is the
 * controlling owner.
 */
export interface ObservedSet {
  readonly uid: string;
  /** Digest of the spec its template was built from. */
  readonly digest: string;
  readonly controlled: boolean;
  /** Its controller, such as "EtcdCluster a", if it has one. */
  readonly controller?: string | undefined;
  /** See `isOrphanOf`. */
  readonly orphan?: boolean;
  /** The template's image, client TLS setting and source of user ids. An adopting cluster keeps them. */
  readonly image?: string | undefined;
  readonly clientTls?: boolean | undefined;
  readonly hasAssignedIds?: boolean;
  /** The template's memory request, if the operator adjusts it to the size of the data. */
  readonly memoryMiB?: number | undefined;
  readonly quotaBytes?: number | undefined;
  readonly deleting: boolean;
}

/** The memory request of a pod. */
export interface PodMemory {
  /** The request in the template that the pod was made from. */
  readonly templateMiB: number;
  /** The request in the pod's spec. */
  readonly askedMiB: number;
  /** The request that the pod's node has allocated. */
  readonly grantedMiB: number;
  /** Why its node does not grant more. */
  readonly pending?: string | undefined;
  /** The scheduler's message, if it finds no node and names memory as a cause. */
  readonly insufficientMemory?: string | undefined;
}

/**
 * The memory that the namespace's ResourceQuotas and LimitRanges still allow. A value is infinite
 * if nothing limits it, and can be negative after a quota was lowered.
 */
export interface Headroom {
  readonly freeRequestsMiB: number;
  readonly freeLimitsMiB: number;
  /** These two hold for each pod. */
  readonly limitMaxMiB: number;
  readonly limitPerRequestMax: number;
}

/** The API server's answer to a dry run that changes a running pod's memory request. */
export type ResizeAnswer =
  | { readonly kind: "possible" }
  /** Kubernetes is too old, or the operator lacks the right. */
  | { readonly kind: "unsupported" }
  | { readonly kind: "refused"; readonly message: string };

export interface ObservedPod {
  readonly uid: string;
  /** RFC 3339. */
  readonly createdAt?: string | undefined;
  readonly ip?: string;
  readonly node?: string | undefined;
  /** From its own label. `ObservedNodes` has the zone of a pod without one. */
  readonly zone?: string | undefined;
  /** The addresses of its node. */
  readonly hostIps?: readonly string[];
  readonly ready: boolean;
  /** Its containers are ready, and only a readiness gate keeps it from being ready too. */
  readonly awaitsReadinessGate?: boolean;
  /** It has the label that the Services of spec.serviceAliases select. */
  readonly hasAliasLabel?: boolean;
  readonly deleting: boolean;
  readonly digest: string;
  /** Why its container does not run, e.g. "CrashLoopBackOff"; absent while it runs or starts. */
  readonly stuck?: string;
  /** It is stuck because the scheduler finds no node for it. */
  readonly unschedulable?: true;
  /** Created or deleted less than a minute ago, so not being ready is expected. */
  readonly justCreatedOrDeleted: boolean;
  /** Absent unless the operator adjusts the pod's memory request to the size of the data. */
  readonly memory?: PodMemory | undefined;
  /** Its container runs. */
  readonly running?: boolean;
  /** How often its container was started again. */
  readonly restarts: number;
  /**
   * The container's last exit, and whether it runs again. The codes are in src/server/errors.ts.
   */
  readonly exit?: { readonly code: number; readonly message: string; readonly running: boolean };
  /** That exit was for lack of space on its volume. */
  readonly outOfSpace?: true;
  /** Time of the container's last exit (RFC 3339), if that was an OOM kill. */
  readonly oomKilledAt?: string;
  /** Its node does not answer: since when (RFC 3339), and for how long at this observation. */
  readonly unreachable?: { readonly since: string; readonly ms: number };
}

export interface ObservedJob {
  readonly name: string;
  readonly uid: string;
  readonly digest: string;
  readonly state: "running" | "complete" | "failed";
  readonly controlled: boolean;
  readonly orphan?: boolean;
  readonly deleting: boolean;
  /** RFC 3339. */
  readonly startTime?: string;
  readonly endTime?: string;
  /** Kubernetes' reason of a failure, such as DeadlineExceeded. */
  readonly failure?: string;
  readonly stranded?: StrandedPod;
  /** It is being deleted in the foreground, and one of its pods does not go away. */
  readonly isDeletionStuck?: true;
  /** It has no pod that works, and one was evicted or has failed after running for a while. */
  readonly hasLostPod?: true;
  /** Why its newest pod does not run. */
  readonly stuck?: string;
  /** It is stuck because the scheduler finds no node for its pod. */
  readonly unschedulable?: true;
  /** How often its newest pod's container was started again. */
  readonly restarts?: number;
  /** The flag at which that container has ended, because its image does not have it. */
  readonly unknownFlag?: string;
  /** Digest of what it fills the volume with; absent: an empty keyspace. */
  readonly source?: string;
  /** Of a standby's or a handover's Job: its Secrets, as they were when it was created. */
  readonly secretVersions?: SecretVersions | undefined;
  /** A success if any run has reported one, and otherwise the last report. */
  readonly report?: JobReport;
  /** How its newest pod exited, if it left no report. */
  readonly exitMessage?: string;
}

/** A Job's pod that is being deleted or has lost its Job, and may still run. */
export interface LeavingPod {
  readonly name: string;
  /** The claims that it may write. */
  readonly claims: readonly string[];
  readonly stranded: StrandedPod | undefined;
  /** It has no owner and is not being deleted, as after a namespace restore. */
  readonly isOrphan?: true;
}

/** A Job that belongs to no member, such as one that searches the storage or runs a handover. */
export interface ObservedStandaloneJob extends ObservedJob {
  /** A pod of it was admitted, and a node has accepted it. */
  readonly scheduled?: true;
  /** Time since its last run ended, or since it was created. */
  readonly idleMs: number;
  /** For a claim, while none of its pods has a node: how long it has waited for one, at least. */
  readonly nodeWaitMs?: number;
}

/** A Job that runs `quoin util inspect`, with its report or its error. */
export interface ObservedInspection extends ObservedJob {
  readonly found?:
    | InspectedDisk
    | { readonly error: { readonly code: string; readonly message: string } };
}

/** The part of an inspection's report that ranks survivors. */
export interface InspectedDisk extends MemberLogPosition {
  readonly clusterID: string;
  readonly commitIndex: number;
  /** `revision` is the one at this entry. */
  readonly appliedIndex: number;
  readonly learner: boolean;
  readonly removed: boolean;
}

/** An entry of the live member list. */
export interface ListedMember {
  /** Hexadecimal. */
  readonly id: string;
  /** Empty until the member has started once. */
  readonly name: string;
  readonly peerUrl: string;
  readonly learner: boolean;
}

/** A member's own answer to Status. */
export type Probe = Omit<EtcdStatus, "clusterId" | "memberId" | "learner">;

/**
 * The Node of a local volume does not exist: since when (RFC 3339), and for how long at this
 * observation.
 */
export interface GoneNode {
  readonly host: string;
  readonly since: string;
  readonly ms: number;
}

/** Everything that belongs to one member name. */
export interface ObservedMember {
  readonly name: string;
  readonly volume?: ObservedVolume;
  readonly statefulSet?: ObservedSet;
  /** The spec that the operator last wrote to its StatefulSet. */
  readonly recorded?: SetRecord;
  /** Its StatefulSet was scaled to 0 by hand, or changed in another way. */
  readonly edit?: "stopped" | "changed";
  /** Its pod is older than a `kubectl rollout restart`, or was made from an edited template. */
  readonly restartDue?: boolean;
  readonly pod?: ObservedPod;
  /** Only looked for while its pod is unschedulable. */
  readonly goneNode?: GoneNode;
  readonly job?: ObservedJob;
  /** The Job that inspects its volume during a recovery. */
  readonly inspect?: ObservedInspection;
  /** Its entry in the member list, matched by peer host:port. */
  readonly peer?: ListedMember;
  readonly probe?: Probe;
  /** Why the member's pod gave no answer to Status. */
  readonly probeError?: string;
}

/** "both": the peer URLs were being changed, so each may have either scheme. */
export type PeerUrlScheme = "http" | "both" | "https";

/** A volume that carries the cluster's name but not its token. */
export interface ForeignVolume {
  readonly name: string;
  readonly uid: string;
  readonly token: string;
  readonly member: string;
  /**
   * Whether the operator has written an --initial-cluster on it. Without one, no member has ever
   * started on it.
   */
  readonly hasInitialCluster: boolean;
  readonly peerUrlScheme: PeerUrlScheme;
  readonly record?: ClusterRecord;
  /** The PVC is not bound to a PersistentVolume. */
  readonly unbound?: boolean;
}

/** The members that share one token, and their answers. */
export interface ObservedIncarnation {
  /** Sorted by name. */
  readonly members: readonly ObservedMember[];
  /** Set if a member returned a linearizable member list, which proves a quorum. */
  readonly live?: {
    /** Hexadecimal. */
    readonly clusterId: string;
    readonly peers: readonly ListedMember[];
  };
  /** The members' error text if they have a quorum but reject the operator's credentials. */
  readonly denied?: string;
}

/** An EtcdRestore that can start: its source is resolved and its safety backup done or skipped. */
export interface RestoreRequest
  extends Required<Pick<Transition, "request" | "restore">>,
    Pick<Transition, "requestedSource" | "lineages" | "sizes"> {
  /** The revision that the backup recorded. */
  readonly revision?: number;
}

/** The present incarnation (status.clusterToken) and the cluster's other objects. */
export interface Observed extends ObservedIncarnation, ObservedServices {
  readonly cluster: EtcdCluster;
  /**
   * What --untrusted-namespaces allows this cluster to ask for. Undefined if everything is allowed.
   */
  readonly confinement?: Confinement | undefined;
  readonly peerService?: Service;
  readonly clientService?: Service;
  readonly budget?: DisruptionBudget;
  /** Of the seeds' Jobs, whether or not those still exist. */
  readonly leavingPods?: readonly LeavingPod[];
  /** Absent for a cluster without TLS. */
  readonly tls?: ObservedTls;
  /** The operator has a password to log in with. */
  readonly hasPassword?: boolean;
  /** Of the Secrets that a standby's or a handover's Job reads at its start. */
  readonly secretVersions?: SecretVersions;
  /** Read only while the spec takes client TLS off or to mode Secret. */
  readonly certificateUsers?: readonly CertificateUser[];
  /** What is wrong with the Secret that spec.auth names. */
  readonly userProblem?: Message;
  /** How many volumes of lost members are kept; counted only while a member looks lost. */
  readonly keptLostVolumes?: number;
  /** The same for members that were replaced as sick. `keptLostVolumes` leaves them out. */
  readonly keptSickVolumes?: number;
  readonly nodes?: ObservedNodes | undefined;
  /** Whether deleting the cluster now would delete any volume, including a detached one. */
  readonly ownsAnyVolume: boolean;
  /** Why a volume cannot grow to `storageSize`, by the name of its PVC. */
  readonly growthRefusals?: ReadonlyMap<string, string>;
  /** By member, for the pods that `resizeTargets` names. */
  readonly resizes?: ReadonlyMap<string, ResizeAnswer>;
  /** Read only if `needsHeadroom`. */
  readonly headroom?: Headroom | undefined;
  /** The leader's quotas by prefix. Undefined if it was not asked, or did not answer. */
  readonly quotas?: QuotaList | "unsupported" | "denied" | undefined;
  /** Why a pod is missing or waits, according to Kubernetes' Events. */
  readonly podFault?: PodFault | undefined;
  /** Volumes of neither incarnation. */
  readonly foreignVolumes: readonly ForeignVolume[];
  /** The incarnation of status.transition, until it becomes the present one. */
  readonly next?: ObservedIncarnation;
  /** Read while a seed is validated. `others` leaves out the users that have an EtcdUser. */
  readonly seedAccess?: SeedAccess | undefined;
  /** Why the seed does not show its users to the operator. */
  readonly seedDenied?: string | undefined;
  /** The EtcdRestore that is next to run on this cluster. */
  readonly request?: RestoreRequest;
  /** The EtcdRestore of the running transition has spec.cancel. */
  readonly isCancelled?: boolean;
  /** An EtcdRestore has made this cluster, and has not ended. */
  readonly isMadeByRestore?: boolean;
  /** The progress of the Job that restores a backup. */
  readonly seedProgress?: WorkProgress | undefined;
  /** Read instead of `seedProgress` while the cluster is a standby. */
  readonly standby?: ObservedStandby & { readonly roomJob?: ObservedStandaloneJob | undefined };
  /** Set while a promoted standby grows, if no schedule stores it beside its source. */
  readonly promotionWarning?: string | undefined;
  readonly import?: ObservedImport | undefined;
  readonly handover?: ObservedHandover;
  /** The backup that a hibernation waits for. */
  readonly lastBackup?: LastBackup | undefined;
  /** Restores in place that the volumes or completed EtcdRestores know of. */
  readonly pastRestores?: readonly PastRestore[];
  readonly failedRestores?: readonly FailedRestore[];
  /**
   * The backup or archive that spec.bootstrap.restore leads to. Absent once status.transition has
   * recorded it, and in a formed cluster that is not to become a standby.
   */
  readonly bootstrapSource?: Resolution;
  /** Searches the storage for the backup to start from, or for the other side of a pair. */
  readonly lookUpJob?: ObservedStandaloneJob | undefined;
  /** Claims the right to serve (the epoch) for this side of a pair. */
  readonly claimJob?: ObservedStandaloneJob | undefined;
  /** Each reads one folder for the guard. */
  readonly surveyJobs?: readonly ObservedStandaloneJob[];
  /** All schedules of the cluster, by name. */
  readonly schedules?: readonly EtcdBackupSchedule[];
  /** For status.afterLoss: the Secrets that the manifests name. They may be five minutes old. */
  readonly namedSecrets?: NamedSecrets | undefined;
  /** For status.afterLoss: the schedule of another cluster that source.scheduleRef names. */
  readonly sourceSchedule?: EtcdBackupSchedule | undefined;
  /** All backups of the cluster. Empty unless an incident is open. */
  readonly backups?: readonly EtcdBackup[];
  /**
   * HashKV by member, all at one revision. Read only at the end of a transition, and in an import.
   */
  readonly hashes?: { readonly revision: number; readonly byMember: ReadonlyMap<string, number> };
  /** Why the last attempt to read `hashes` ended without them. */
  readonly hashFailure?: string | undefined;
}

export interface ObservedNodes {
  /** Set if a zone is unknown because of a transient error. Missing rights do not count as one. */
  readonly failure?: string | undefined;
  /** By member, where it is known. */
  readonly zones: ReadonlyMap<string, string>;
  /** Whether Kubernetes has a zone, or a node, besides the first member's. Undefined if unknown. */
  readonly hasOtherZone: boolean | undefined;
  readonly hasOtherNode: boolean | undefined;
}

export interface ObservedHandover {
  /** The cluster's schedules that have spec.continuous. */
  readonly schedules: readonly EtcdBackupSchedule[];
  readonly job?: ObservedStandaloneJob | undefined;
  /** The last status in the log of the Job's present run. */
  readonly logged?: HandoverStatus | undefined;
  /**
   * The members' own state of the handover, which says whether they are closed to clients. Read
   * after the Job, while the cluster is closed or may be. Absent without a quorum.
   */
  readonly record?: HandoverRecord | undefined;
  /** The EtcdBackup of status.demotion. */
  readonly backup?: EtcdBackup | undefined;
  /**
   * The detached volumes that the previous handover has left (status.handedOverToken). Read while
   * the cluster becomes a standby again, which deletes them.
   */
  readonly volumesOfLastHandover?: readonly { readonly name: string; readonly uid: string }[];
}

export interface PodFault {
  readonly reason: "PodRefused" | "MemberEvicted" | "VolumeUnbound";
  readonly message: Message;
  /** A ResourceQuota has refused the pod. */
  readonly isOverQuota?: boolean;
  /**
   * The refusal is about memory, and not only about a quota's `limits.memory`. A pod with a lower
   * request may be admitted.
   */
  readonly isForMemory?: boolean;
  /** The refused pod is that of a restore or a standby, whose resources have their own field. */
  readonly isOfRestore?: boolean;
}

/** An EtcdUser that logs in by certificate. */
export interface CertificateUser {
  /** The resource's name. */
  readonly name: string;
  /** The operator provides its certificate. */
  readonly isIssued: boolean;
}

/** What the endpoints of spec.bootstrap.import answer. */
export interface OldCluster {
  /** The endpoints of the spec that the operator may not dial. `errors` says why. */
  readonly forbidden?: readonly string[];
  /** `answers` and `errors` are keyed by the URL that was dialled. */
  readonly answers: ReadonlyMap<string, EtcdStatus>;
  readonly errors: ReadonlyMap<string, string>;
  /** Linearizable, so it proves a quorum. */
  readonly list?: EtcdMemberList | undefined;
  /** The members' error text if they reject the operator's credentials. */
  readonly denied?: string | undefined;
  /** Read in phase Checking. */
  readonly survey?: SourceSurvey | undefined;
  /** The Secret of tlsSecretRef has a client certificate. */
  readonly hasCertificate?: boolean;
}

/** A member of the etcd that is being imported. Its name is its id until it has started. */
export interface OldMember extends ListedMember {
  /** Both are absent unless one of the spec's endpoints answered as this member. */
  readonly endpoint?: string | undefined;
  readonly probe?: EtcdStatus | undefined;
}

export interface ObservedImport {
  readonly old?: OldCluster | undefined;
  /** Empty without a live member list. */
  readonly members: readonly OldMember[];
  /** spec.replicas of the old StatefulSet, if that is named and exists. */
  readonly replicas?: number | undefined;
  /** The old StatefulSet is restarting its pods with a new template. */
  readonly isRolling?: boolean;
  /** Only during the check: the namespace's NetworkPolicies, and the labels of the old members' pods. */
  readonly network?:
    | { readonly policies: readonly NetworkPolicy[]; readonly oldPods: readonly Labels[] }
    | "Forbidden"
    | undefined;
  /** Those of spec.serviceAliases that exist. */
  readonly services?: readonly Service[];
  /** The Job that tests whether new members could reach the old members' peer ports. */
  readonly peerCheck?: ObservedStandaloneJob | undefined;
  readonly schedule?: EtcdBackupSchedule | undefined;
  readonly backup?: EtcdBackup | undefined;
  /** The namespace is being deleted. */
  readonly isNamespaceEnding?: boolean;
}
