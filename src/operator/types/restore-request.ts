/** The EtcdRestore resource, as its CRD describes it. */
import type { ReachedPoint } from "../../backup/index.ts";
import type { KubeObject } from "../runtime/objects.ts";
import type { BackupDestination, ObjectRef } from "./backup.ts";
import type { EtcdClusterSpec } from "./cluster.ts";
import type { Condition } from "./conditions.ts";
import type { WorkProgress } from "./progress.ts";
import type { PhaseTime, ResolvedSource, RestorePhase, RestoreSettings } from "./restore.ts";

export interface EtcdRestoreSpec extends RestoreSettings {
  readonly mode: "NewCluster" | "InPlace";
  /** InPlace: the cluster whose data is replaced. NewCluster: name of the cluster to make. */
  readonly clusterRef: ObjectRef;
  /** NewCluster: its spec without bootstrap. */
  readonly clusterSpec?: EtcdClusterSpec;
  /**
   * InPlace: the backup taken before the restore. Its default destination is the source's storage.
   */
  readonly safetyBackup?: { readonly skip?: boolean; readonly destination?: BackupDestination };
  /** InPlace: fails the restore if it has not reached Switching. The only field that can change. */
  readonly cancel?: boolean;
}

export interface EtcdRestoreStatus {
  readonly observedGeneration?: number;
  readonly phase?: RestorePhase;
  /** The current state, and what to do after a failure. */
  readonly message?: string;
  readonly startTime?: string;
  readonly completionTime?: string;
  readonly phases?: readonly PhaseTime[];
  /** UID of the target cluster. A later cluster with the same name is never changed. */
  readonly targetUID?: string;
  /** The backup that spec.source resolved to. It changes only with a new cluster's spec. */
  readonly source?: ResolvedSource;
  /** Set if the archived log was replayed. */
  readonly reached?: ReachedPoint;
  /** Name of the EtcdBackup taken before the restore. */
  readonly safetyBackup?: string;
  readonly newClusterToken?: string;
  readonly progress?: WorkProgress;
  readonly conditions?: readonly Condition<"restore">[];
}

export type EtcdRestore = KubeObject<EtcdRestoreSpec, EtcdRestoreStatus> & {
  readonly spec: EtcdRestoreSpec;
};

/** On a cluster that an EtcdRestore made: the request. */
export const annotationRestoredBy = "quoin.dev/restored-by";

export const restoredBy = (cluster: KubeObject): string | undefined =>
  cluster.metadata.annotations?.[annotationRestoredBy];
