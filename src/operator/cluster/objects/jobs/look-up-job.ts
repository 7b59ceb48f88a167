/**
 * Builds the Job that finds a backup in a storage, which the operator cannot read itself. See
 * src/operator/cluster/plan/seed/DESIGN.md#lookups.
 */

import {
  type BackupDestination,
  controllerRef,
  type EtcdCluster,
  type Job,
  type KubeObject,
  type Labels,
  type ResolvedSource,
  type RestoreSettings,
  type V1EnvVar,
  type V1JobSpec,
} from "../../../types/index.ts";
import { digestOf } from "../digest.ts";
import { annotationTemplate, clusterLabels, inNamespace, labelComponent } from "../names.ts";
import {
  jobPodMetadata,
  openShiftMetadata,
  podSpec,
  serverContainer,
  serverImage,
} from "../pod.ts";
import { withVolumeJobExtras } from "../pod-extras.ts";
import { keyAccess, storageAccess } from "../storage-access.ts";
import { siteEnv } from "./backup-pod.ts";
import { restorePodSpec, restoreTriesMax } from "./seed-job.ts";

/** A storage, and what a Job needs to read it. */
export interface StorageReader extends Pick<RestoreSettings, "encryption" | "job"> {
  readonly storage: BackupDestination;
}

export interface BackupSearch extends StorageReader {
  /** The command of `quoin backup`, and its flags apart from those of the storage and the keys. */
  readonly command: readonly string[];
  readonly env?: readonly V1EnvVar[];
  /**
   * The schedule's status says that its archived log reaches this time. If the Job finds only an
   * older backup, the plan refuses that, because restoring it would silently lose writes.
   */
  readonly archivedUntil?: string;
  /** The schedule's newest verified EtcdBackup. The Job then only looks for something later. */
  readonly known?: { readonly source: ResolvedSource; readonly takenAt?: string | undefined };
}

/** Has the UID, so that the Job of an earlier object of the same name is never read. */
export const lookUpJobName = ({ metadata }: KubeObject): string => `look-up-${metadata.uid}`;

/** How long a restore into a running cluster waits for this Job. */
export const lookUpMsMax = 300_000;

/** Kubernetes removes a Job that has ended if the operator does not. */
const leftoverSeconds = 600;

/** The kubelet repeats a failed lookup with its back-off, until `owner` or the deadline ends it. */
export function buildLookUpJob(
  owner: KubeObject,
  cluster: EtcdCluster,
  search: BackupSearch,
  defaultImage: string,
  activeDeadlineSeconds?: number,
): Job {
  const labels = { ...clusterLabels(cluster), [labelComponent]: "look-up-job" };
  const spec: V1JobSpec = {
    backoffLimit: restoreTriesMax,
    ttlSecondsAfterFinished: leftoverSeconds,
    ...(activeDeadlineSeconds === undefined ? {} : { activeDeadlineSeconds }),
    template: searchPod(cluster, search, serverImage(cluster, defaultImage), labels, "OnFailure"),
  };
  return {
    apiVersion: "batch/v1",
    kind: "Job",
    metadata: {
      name: lookUpJobName(owner),
      ...inNamespace(owner),
      labels,
      annotations: { [annotationTemplate]: digestOf(spec) },
      ownerReferences: [controllerRef(owner)],
    },
    spec,
  };
}

/** Without requests, the pod would be evicted first from a full node. */
const defaultResources = { requests: { cpu: "50m", memory: "128Mi" } };

/**
 * The cluster without the members' affinity, resources and init containers. A pod that mounts no
 * member's volume needs none of them.
 */
export function withoutMemberSettings(cluster: EtcdCluster): EtcdCluster {
  const { affinity: _a, initContainers: _i, ...pod } = cluster.spec.pod ?? {};
  const resources = cluster.spec.job?.resources ?? defaultResources;
  return { ...cluster, spec: { ...cluster.spec, pod, resources } };
}

/**
 * Has the service account and the settings of a restore's pod, so that it can read the same
 * storage.
 */
export function searchPod(
  cluster: EtcdCluster,
  search: BackupSearch,
  image: string,
  labels: Labels,
  restartPolicy: "OnFailure" | "Never",
): V1JobSpec["template"] {
  const { storage, encryption, job: own, command, env = [] } = search;
  const reduced = withoutMemberSettings(cluster);
  const { pod = {}, job } = reduced.spec;
  const flags = [...storageAccess(storage).args, ...keyAccess(encryption, "read").args];
  const container = serverContainer(reduced, image, ["backup", ...command, ...flags]);
  const { topologySpreadConstraints: _t, ...placed } = podSpec(reduced, "", {
    ...container,
    env: [],
    volumeMounts: [],
  });
  const settings = { ...search, source: { location: storage } };
  const spec = restorePodSpec({ ...placed, restartPolicy, volumes: [] }, settings, [
    ...env,
    ...siteEnv(cluster),
  ]);
  const marks = [openShiftMetadata(cluster.status?.podIds), { labels: pod.labels ?? {} }, job, own];
  return {
    metadata: jobPodMetadata(labels, ...marks),
    spec: withVolumeJobExtras(spec, reduced, own),
  };
}
