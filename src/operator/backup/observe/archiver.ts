/**
 * Reads the Deployment, the pod and the log of the archiver, which stores a cluster's log for
 * spec.continuous. The archiver reports its status only in its own log. See ../DESIGN.md#archiver.
 */
import { type ArchiverStatus, type JobReport, parseJobReport } from "../../../backup/index.ts";
import {
  labelCluster,
  ownContainer,
  type SecretVersions,
  selectorText,
} from "../../cluster/objects/index.ts";
import { readJobLog, readSecretVersions } from "../../cluster/observe/index.ts";
import { completePods } from "../../cluster/observe/workloads/mounts.ts";
import { stuckReason } from "../../cluster/observe/workloads/reduce.ts";
import { type KubeApi, KubeError, type KubeReader, orUndefined } from "../../runtime/index.ts";
import {
  conditionOf,
  type Deployment,
  type EtcdBackupSchedule,
  type Pod,
  resources,
  type Volume,
} from "../../types/index.ts";
import { type ArchiverInput, archiverSecrets } from "../objects/archiver.ts";
import { archiverName, archiverSelector } from "../objects/names.ts";
import { loggedStatus } from "./archiver-log.ts";

export interface ObservedArchiver {
  readonly deployment?: Deployment | undefined;
  /** The API server's answer, if the operator may not read Deployments. */
  readonly forbidden?: string;
  readonly pod?: ArchiverPod | undefined;
  /** Absent without a cluster, because the pod's Secrets depend on it. */
  readonly mounted?: ArchiverMounts | undefined;
  /** The EtcdCluster is gone, and so are all its StatefulSets and pods. Read only while the archiver runs. */
  readonly isClusterGone?: boolean;
}

export interface ArchiverPod {
  /** Its container has run for long enough to have logged a status. */
  readonly isReportDue: boolean;
  /** From the last `reportSeconds` of its log. */
  readonly status?: ArchiverStatus | undefined;
  /** The termination message of its container's last exit. */
  readonly exit?: JobReport | undefined;
  /** When its container was last killed for lack of memory, if that was its last exit. */
  readonly outOfMemoryMs?: number | undefined;
  /** Why it does not run. */
  readonly stuck?: string | undefined;
}

/** The Secrets and the PVC that the pod uses. The operator has no watch of these. */
export interface ArchiverMounts {
  readonly secrets: SecretVersions;
  /**
   * Only one pod can mount the storage's PVC. An archiver would then lock out every backup Job,
   * so none runs.
   */
  readonly isReadWriteOncePod: boolean;
}

/** Remembers `ArchiverMounts` for `mountsCacheMs`, so that most checks need no live reads for it. */
export interface ArchiverMemory {
  last?: { readonly mounted: ArchiverMounts; readonly atMs: number } | undefined;
}

interface ArchiverContext {
  readonly api: KubeReader;
  readonly live: KubeApi;
  readonly memory: ArchiverMemory;
  readonly nowMs: number;
  readonly signal: AbortSignal;
}

/** The archiver logs its status at least every 10 s. The node's clock decides which lines are this new. */
export const reportSeconds = 30;
const linesMax = 100;
const mountsCacheMs = 30_000;

/**
 * Reads nothing for a schedule without an archiver, so that such schedules work with older RBAC
 * rules. After spec.continuous is removed, condition Archiving shows that a Deployment may be left.
 * `input` is undefined without a cluster. Throws KubeError.
 */
export async function observeArchiver(
  schedule: EtcdBackupSchedule,
  input: ArchiverInput | undefined,
  context: ArchiverContext,
): Promise<ObservedArchiver | undefined> {
  const { namespace, name } = schedule.metadata;
  const { continuous } = schedule.spec;
  if ((continuous ?? conditionOf(schedule, "Archiving")) === undefined) return undefined;
  let deployment: Deployment | undefined;
  try {
    deployment = await orUndefined(
      context.api.get<Deployment>(
        resources.deployments,
        namespace,
        archiverName(name),
        context.signal,
      ),
    );
  } catch (error) {
    if (isForbidden(error)) return { forbidden: error.message };
    throw error;
  }
  if (continuous === undefined) return { deployment };
  const [pod, mounted] = await Promise.all([
    deployment && observePod(schedule, context),
    input && observeMounts(input, context),
  ]);
  const runsWithoutCluster = input === undefined && Boolean(deployment?.spec?.replicas);
  return {
    deployment,
    pod,
    mounted,
    isClusterGone: runsWithoutCluster && !(await hasMembers(schedule, context)),
  };
}

/** Members outlive an EtcdCluster that was deleted with --cascade=orphan. */
async function hasMembers(
  { metadata: { namespace }, spec }: EtcdBackupSchedule,
  { api, signal }: ArchiverContext,
): Promise<boolean> {
  const labelSelector = selectorText({ [labelCluster]: spec.clusterRef.name });
  const lists = await Promise.all(
    [resources.statefulSets, resources.pods].map((resource) =>
      api.list(resource, { namespace, labelSelector, signal }),
    ),
  );
  return lists.some(({ items }) => items.length > 0);
}

const isForbidden = (error: unknown): error is KubeError =>
  error instanceof KubeError && error.status === 403;

async function observePod(
  { metadata: { namespace, name } }: EtcdBackupSchedule,
  { api, live, nowMs, signal }: ArchiverContext,
): Promise<ArchiverPod | undefined> {
  const labelSelector = selectorText(archiverSelector(name));
  const { items } = await api.list<Pod>(resources.pods, { namespace, labelSelector, signal });
  const createdAt = (pod: Pod): string => pod.metadata.creationTimestamp ?? "";
  const newest = items
    .filter((it) => it.metadata.deletionTimestamp === undefined && it.status?.phase !== "Failed")
    .sort((a, b) => createdAt(a).localeCompare(createdAt(b)))
    .slice(-1);
  const [pod] = await completePods(newest, nowMs, { api: live, signal });
  if (pod === undefined) return undefined;
  const { state, lastState } = ownContainer(pod) ?? {};
  const end = state?.terminated ?? lastState?.terminated;
  const lines = await readJobLog([pod], linesMax, { api: live, signal }, reportSeconds);
  return {
    isReportDue: nowMs - Date.parse(String(state?.running?.startedAt)) > reportSeconds * 1000,
    status: loggedStatus(lines),
    exit: parseJobReport(end?.message ?? ""),
    outOfMemoryMs: end?.reason === "OOMKilled" ? Date.parse(String(end.finishedAt)) : undefined,
    stuck: stuckReason(pod, nowMs),
  };
}

async function observeMounts(
  input: ArchiverInput,
  context: ArchiverContext,
): Promise<ArchiverMounts> {
  const { memory, live, nowMs, signal } = context;
  if (memory.last && nowMs - memory.last.atMs < mountsCacheMs) return memory.last.mounted;
  const { metadata, spec } = input.schedule;
  const names = archiverSecrets(input);
  const secrets = await readSecretVersions(metadata.namespace, names, { api: live, signal });
  const { pvc } = spec.destination;
  const claim =
    pvc &&
    (await orUndefined(
      live.get<Volume>(resources.volumes, metadata.namespace, pvc.claimName, signal),
    ).catch((error) => {
      if (isForbidden(error)) return undefined;
      throw error;
    }));
  const isReadWriteOncePod = claim?.spec?.accessModes?.includes("ReadWriteOncePod") === true;
  memory.last = { mounted: { secrets, isReadWriteOncePod }, atMs: nowMs };
  return memory.last.mounted;
}
