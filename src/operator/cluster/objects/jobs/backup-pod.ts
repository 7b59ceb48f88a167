/** Builds a pod that runs `quoin backup` with the settings of a backup or a schedule. Pure. */
import {
  type BackupOptions,
  type EtcdCluster,
  fieldManager,
  labelManagedBy,
  type PodIds,
  type V1EnvVar,
  type V1PodSpec,
  type V1ResourceRequirements,
} from "../../../types/index.ts";
import { containerName, labelComponent, labelInstance } from "../names.ts";
import { jobPodMetadata, openShiftMetadata, podSecurity, serverImage } from "../pod.ts";
import { withBackupJobExtras } from "../pod-extras.ts";
import { storageSize } from "../quota.ts";
import type { StorageAccess } from "../storage-access.ts";

/** The schedule an object was made for. */
export const labelSchedule = "quoin.dev/backup-schedule";
/** The cluster that is backed up. Not labelCluster: these objects are no part of the cluster. */
export const labelBackupOf = "quoin.dev/backup-of";

/** `schedule` is absent for a manual backup. */
export const backupLabels = (
  cluster: string,
  component: string,
  schedule?: string,
): Record<string, string> => ({
  "app.kubernetes.io/name": "quoin",
  [labelInstance]: cluster,
  [labelManagedBy]: fieldManager,
  [labelComponent]: component,
  [labelBackupOf]: cluster,
  ...(schedule === undefined ? {} : { [labelSchedule]: schedule }),
});

/** Where the pod's emptyDir for temporary files is mounted. */
export const scratch = "/scratch";
/** Without requests, the pod would be evicted first from a full node. */
const defaultResources = { requests: { cpu: "50m", memory: "128Mi" } };

/** Tells a Job which Kubernetes it runs in. A variable, because older images refuse an unknown flag. */
export const siteEnv = (cluster: EtcdCluster | undefined): V1EnvVar[] =>
  cluster?.status?.site ? [{ name: "BACKUP_SITE", value: cluster.status.site }] : [];

export interface BackupPodParams {
  readonly options: BackupOptions;
  readonly defaultImage: string;
  readonly cluster?: EtcdCluster | undefined;
  /**
   * "Assigned" if admission assigns the pod's user and group, as on OpenShift. If absent, the
   * operator sets them. Used only if there is no cluster whose status says so.
   */
  readonly podIds?: PodIds | undefined;
}

/**
 * `isTrialRestore` marks a Job that restores the backup to verify it, and so needs disk space for a
 * restored member.
 */
export function backupPod(
  { options, cluster, defaultImage, podIds }: BackupPodParams,
  args: readonly string[],
  access: StorageAccess,
  labels: Record<string, string>,
  isTrialRestore = false,
): { readonly metadata: ReturnType<typeof jobPodMetadata>; readonly spec: V1PodSpec } {
  const { job = {} } = options;
  const image = cluster === undefined ? defaultImage : latchedImage(cluster, defaultImage);
  const ids = cluster === undefined ? podIds : cluster.status?.podIds;
  const pull = cluster?.spec.image?.pullPolicy;
  const pullSecrets = [
    ...(job.imagePullSecrets ?? []),
    ...(cluster?.spec.image?.pullSecrets ?? []).map((name) => ({ name })),
  ];
  const pod: V1PodSpec = {
    // A new pod for each attempt: a container that starts again would overwrite the report.
    restartPolicy: "Never",
    automountServiceAccountToken: false,
    enableServiceLinks: false,
    ...(job.serviceAccountName ? { serviceAccountName: job.serviceAccountName } : {}),
    securityContext: podSecurity(ids),
    ...(pullSecrets.length > 0 ? { imagePullSecrets: pullSecrets } : {}),
    ...(job.tolerations ? { tolerations: [...job.tolerations] } : {}),
    ...(job.nodeSelector ? { nodeSelector: { ...job.nodeSelector } } : {}),
    containers: [
      {
        name: containerName,
        image,
        ...(pull ? { imagePullPolicy: pull } : {}),
        args: [...args],
        env: [...access.env],
        ...(access.envFrom.length > 0 ? { envFrom: [...access.envFrom] } : {}),
        resources: withScratch(
          job.resources ?? cluster?.spec.job?.resources ?? defaultResources,
          isTrialRestore ? cluster : undefined,
        ),
        securityContext: {
          allowPrivilegeEscalation: false,
          readOnlyRootFilesystem: true,
          capabilities: { drop: ["ALL"] },
        },
        volumeMounts: [{ name: "scratch", mountPath: scratch }, ...access.volumeMounts],
      },
    ],
    volumes: [
      { name: "scratch", emptyDir: scratchLimit(job.scratchSize, cluster) },
      ...access.volumes,
    ],
  };
  return {
    metadata: jobPodMetadata(labels, openShiftMetadata(ids), cluster?.spec.job, job),
    spec: withBackupJobExtras(pod, cluster, job),
  };
}

/**
 * GKE Autopilot refuses a pod that requests more ephemeral storage, so rounding must not exceed it.
 */
const autopilotGiBMax = 10;

/**
 * Requests ephemeral storage for a trial restore of `cluster`, unless the user has set it. Without
 * `cluster` nothing is added. The request is three times the data: the snapshot, the restored
 * member, and growth before the Job runs. It is rounded up to a power of two, so that the CronJob
 * rarely changes.
 */
function withScratch(
  resources: V1ResourceRequirements,
  cluster: EtcdCluster | undefined,
): V1ResourceRequirements {
  const { requests, limits } = resources;
  const name = "ephemeral-storage";
  if (cluster === undefined || (requests?.[name] ?? limits?.[name]) !== undefined) return resources;
  const bytes = Math.max(0, ...(cluster.status?.members ?? []).map((it) => it.dbSizeBytes ?? 0));
  const neededGiB = (3 * bytes) / 2 ** 30;
  const roundedGiB = 2 ** Math.max(0, Math.ceil(Math.log2(neededGiB)));
  const gibibytes =
    neededGiB <= autopilotGiBMax ? Math.min(roundedGiB, autopilotGiBMax) : roundedGiB;
  return { ...resources, requests: { ...requests, [name]: `${gibibytes}Gi` } };
}

/** The image that the members have run, which may differ from an untested tag in the spec. */
const latchedImage = (cluster: EtcdCluster, defaultImage: string): string =>
  cluster.status?.image ?? serverImage(cluster, defaultImage);

/** The default is twice the volume size, enough for a snapshot and a member restored from it. */
function scratchLimit(size: string | undefined, cluster: EtcdCluster | undefined) {
  if (size !== undefined) return { sizeLimit: size };
  const [, number, unit] = /^([0-9.]+)(.*)$/.exec(cluster ? storageSize(cluster) : "") ?? [];
  return number === undefined ? {} : { sizeLimit: `${2 * Number(number)}${unit}` };
}
