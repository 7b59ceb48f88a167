/**
 * Builds the Deployment of the archiver, the pod that stores a cluster's log for spec.continuous.
 * Pure. See ../DESIGN.md#archiver.
 *
 * The window is how far back the stored log is kept. During a restore the archiver gets
 * `longestWindow`, so that it deletes nothing that the restore needs.
 */
import {
  clientTlsMounts,
  digestOf,
  inNamespace,
  labelComponent,
  pairEnv,
  type SecretVersions,
  secretsReadAtStart,
  secretVersionsAnnotation,
} from "../../cluster/objects/index.ts";
import {
  controllerRef,
  type Deployment,
  type EtcdBackupSchedule,
  type EtcdCluster,
  isStandby,
  optionsOf,
  sideOf,
  type V1Affinity,
  type V1PodSpec,
  type V1Toleration,
} from "../../types/index.ts";
import { archiveWindow, argsOf, jobPod, longestWindow, saveCommand } from "./jobs.ts";
import {
  annotationDigest,
  archiverName,
  archiverSelector,
  backupLabels,
  componentArchiver,
  labelBackupOf,
} from "./names.ts";

export interface ArchiverInput {
  readonly schedule: EtcdBackupSchedule;
  readonly cluster: EtcdCluster;
  /** The storage keys of the backups that running restores read. */
  readonly inUse?: readonly string[];
  readonly defaultImage: string;
}

export const intervalSeconds = ({ spec }: EtcdBackupSchedule): number =>
  spec.continuous?.intervalSeconds ?? 10;

/**
 * 0 or 1. In a hibernation the archiver runs until the members have stopped, so that it gets their
 * last writes. A standby has no members to archive.
 */
export const archiverReplicas = ({ spec }: EtcdBackupSchedule, cluster?: EtcdCluster): number =>
  spec.suspend === true ||
  cluster?.status?.hibernation?.phase === "Hibernated" ||
  isStandby(cluster)
    ? 0
    : 1;

export function buildArchiver(input: ArchiverInput, versions: SecretVersions = {}): Deployment {
  const { schedule, cluster } = input;
  const { name } = schedule.metadata;
  const { metadata, spec } = archiverPod(input);
  const annotations = {
    "cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes": "scratch",
    ...metadata.annotations,
    ...secretVersionsAnnotation(Object.keys(versions), versions),
  };
  const template = { metadata: { ...metadata, annotations }, spec };
  return {
    apiVersion: "apps/v1",
    kind: "Deployment",
    metadata: {
      name: archiverName(name),
      ...inNamespace(schedule),
      labels: backupLabels(cluster.metadata.name, componentArchiver, name),
      annotations: { [annotationDigest]: digestOf(template) },
      ownerReferences: [controllerRef(schedule)],
    },
    spec: {
      replicas: archiverReplicas(schedule, cluster),
      revisionHistoryLimit: 0,
      selector: { matchLabels: archiverSelector(name) },
      // A surge would keep a pod of the old spec, perhaps without encryption, until the new one starts.
      // Recreate would wait for ever for a pod on a dead node.
      strategy: { type: "RollingUpdate", rollingUpdate: { maxSurge: 0, maxUnavailable: 1 } },
      template,
    },
  };
}

/**
 * Whether the update from `live` to `next` can be put off, because the running pod still works.
 * After a restore, each joining member changes the template, and a new pod would interrupt the
 * first backup that the archiver takes. The running pod must know at least one member of `next`.
 * Apart from the members, only the window may differ, and only if `live` has the longest one.
 */
export function canKeepRunning(live: Deployment, next: Deployment): boolean {
  const flag = (of: Deployment, name: string): string =>
    argsOf(of.spec).find((it) => it.startsWith(`--${name}=`)) ?? "";
  const members = (of: Deployment) => flag(of, "endpoints").split(/[=,]/).slice(1);
  if (!members(live).some((it) => members(next).includes(it))) return false;
  const ignoredFlags = ["endpoints"];
  if (flag(live, "window") === `--window=${longestWindow}`) ignoredFlags.push("window");
  const template = ignoredFlags.reduce(
    (text, name) => text.replace(flag(next, name), flag(live, name)),
    JSON.stringify(next.spec?.template),
  );
  return digestOf(JSON.parse(template)) === live.metadata.annotations?.[annotationDigest];
}

/** It gets no retention flags, because the CronJob's Jobs apply those. */
function archiverPod({ schedule, cluster, inUse, defaultImage }: ArchiverInput) {
  const { name } = schedule.metadata;
  const { job, continuous, destination } = schedule.spec;
  const resources = continuous?.resources;
  const options = { ...optionsOf(schedule), ...(resources && { job: { ...job, resources } }) };
  const input = { cluster, options, schedule: { name }, defaultImage };
  const { flags, access } = saveCommand(input, []);
  const args = [
    "backup",
    "archive",
    ...flags,
    `--interval=${intervalSeconds(schedule)}s`,
    `--window=${archiveWindow(schedule, inUse)}`,
  ];
  const env = [...access.env, ...(mayServePair(schedule, cluster) ? pairEnv(cluster) : [])];
  const { metadata, spec } = jobPod(input, args, { ...access, env }, componentArchiver, name);
  const pod: V1PodSpec = {
    ...(options.verify === "Restore" ? spec : withoutScratch(spec)),
    restartPolicy: "Always",
    tolerations: withFastEviction(spec.tolerations),
    ...(destination.pvc && { affinity: besideJobs(cluster) }),
  };
  return { metadata, spec: pod };
}

/**
 * Whether the cluster is one of the two in spec.pair, and that field names this schedule or none.
 * The archiver then also watches the storage for a takeover by the other cluster.
 */
function mayServePair({ metadata: { name } }: EtcdBackupSchedule, cluster: EtcdCluster): boolean {
  const { sides = [], scheduleRef } = cluster.spec.pair ?? {};
  return sides.includes(sideOf(cluster)) && (scheduleRef?.name ?? name) === name;
}

/**
 * Removes the emptyDir, because `kubectl drain` refuses a pod that has one. Only the trial restore
 * of `verify: Restore` needs it.
 */
function withoutScratch(pod: V1PodSpec): V1PodSpec {
  const isScratch = ({ name }: { readonly name: string }): boolean => name === "scratch";
  if (pod.initContainers?.some((it) => it.volumeMounts?.some(isScratch))) return pod;
  const containers = pod.containers.map(({ volumeMounts = [], ...container }) => ({
    ...container,
    volumeMounts: volumeMounts.filter((it) => !isScratch(it)),
  }));
  return { ...pod, containers, volumes: (pod.volumes ?? []).filter((it) => !isScratch(it)) };
}

/** By default a pod stays on a dead node for five minutes, in which nothing would be archived. */
function withFastEviction(own: readonly V1Toleration[] = []): V1Toleration[] {
  const added = ["node.kubernetes.io/not-ready", "node.kubernetes.io/unreachable"]
    .filter((key) => !own.some((it) => it.key === key))
    .map((key) => ({ key, operator: "Exists", effect: "NoExecute", tolerationSeconds: 30 }));
  return [...own, ...added];
}

/**
 * Makes the scheduler put the Jobs on the archiver's node, because a ReadWriteOnce volume can be
 * mounted on only one node. The scheduler also applies a running pod's preferences to the pods that
 * they select, so the Jobs need no affinity of their own.
 */
function besideJobs(cluster: EtcdCluster): V1Affinity {
  const selectors = [
    { key: labelBackupOf, operator: "In", values: [cluster.metadata.name] },
    { key: labelComponent, operator: "In", values: ["look-up-job", "list-job", "seed-job"] },
  ];
  const terms = selectors.map((selector) => ({
    weight: 100,
    podAffinityTerm: {
      topologyKey: "kubernetes.io/hostname",
      labelSelector: { matchExpressions: [selector] },
    },
  }));
  return { podAffinity: { preferredDuringSchedulingIgnoredDuringExecution: terms } };
}

/** The Secrets that the archiver reads only at its start. */
export const archiverSecrets = (input: ArchiverInput): string[] =>
  secretsReadAtStart(archiverPod(input).spec, clientTlsMounts(input.cluster).volumes);
