/**
 * Reduces a Job and its pods to the fields that planning needs, for every kind of Job. Pure. See
 * src/operator/DESIGN.md#jobs.
 */
import { type JobReport, parseJobReport } from "../../../../backup/index.ts";
import {
  controllerOf,
  isControlledBy,
  type Job,
  type KubeObject,
  type Pod,
  type StrandedPod,
} from "../../../types/index.ts";
import {
  annotationSource,
  annotationTemplate,
  containerName,
  ownContainer,
  recordedSecretVersions,
} from "../../objects/index.ts";
import type { LeavingPod, ObservedJob } from "../types.ts";
import { isOverdue } from "./loss.ts";
import { stuckFacts, stuckReason } from "./reduce.ts";
import { cutReportText, isCut } from "./reports.ts";

/** A sidecar that exits with the main container does so within this time. */
const sidecarExitMs = 30_000;

/** For this long after its container's end, a Job waits for the rest of a report that was cut. */
const reportWaitMs = 120_000;

/** A pod that fails within this time after its start has failed at once. */
const atOnceMs = 60_000;

/** The library's types say Date, but the JSON has strings. NaN if there is no time. */
const msOf = (time: unknown): number => Date.parse(String(time));

export const createdMs = ({ metadata }: KubeObject): number =>
  msOf(metadata.creationTimestamp) || 0;

const terminated = (pod: Pod) => ownContainer(pod)?.state?.terminated;

export const podsOfJob = (job: Job, pods: readonly Pod[]): Pod[] =>
  pods.filter((pod) => isControlledBy(pod, job.metadata.uid ?? ""));

interface JobEnd {
  readonly state: "complete" | "failed";
  /** Kubernetes' reason, such as DeadlineExceeded. */
  readonly reason?: string | undefined;
  /** RFC 3339. */
  readonly time?: string | undefined;
}

const outcomes = new Map<string, JobEnd["state"]>([
  ["SuccessCriteriaMet", "complete"],
  ["Complete", "complete"],
  ["FailureTarget", "failed"],
  ["Failed", "failed"],
]);

/**
 * How the Job has ended, or undefined while Kubernetes may still start a pod of it. Kubernetes sets
 * Complete or Failed only once no pod terminates any more, and on a dead node that is never. It
 * announces the outcome at once, by SuccessCriteriaMet or FailureTarget.
 */
export function jobEnd({ spec, status }: Job, pods: readonly Pod[] = []): JobEnd | undefined {
  for (const { type, status: value, reason, lastTransitionTime } of status?.conditions ?? []) {
    const state = value === "True" ? outcomes.get(type) : undefined;
    if (state) return { state, reason, time: lastTransitionTime && String(lastTransitionTime) };
  }
  // The Job's failure policy is about to fail the Job for such an exit code.
  const finalCodes = (spec?.podFailurePolicy?.rules ?? [])
    .filter(({ action }) => action === "FailJob")
    .flatMap(({ onExitCodes }) => onExitCodes?.values ?? []);
  const isFinal = pods.some((pod) => finalCodes.includes(terminated(pod)?.exitCode ?? 0));
  return isFinal ? { state: "failed" } : undefined;
}

/** `pods` are the Job's own. */
export function reduceJob(
  job: Job,
  pods: readonly Pod[],
  ownerUid: string,
  nowMs: number,
): ObservedJob {
  const { name, uid = "", annotations, deletionTimestamp, finalizers } = job.metadata;
  const newestFirst = pods.toSorted((a, b) => createdMs(b) - createdMs(a));
  const [pod] = newestFirst;
  const end = pod && awaitsReport(pod, nowMs) ? undefined : jobEnd(job, pods);
  const stuck = pod && (stuckReason(pod, nowMs) ?? sidecarBlockingJob(pod, nowMs));
  const report = reportOf(newestFirst);
  const restarts = pod && ownContainer(pod)?.restartCount;
  const unknownFlag = pod && unknownFlagOf(pod);
  const exitMessage = pod && exitMessageOf(pod);
  const source = annotations?.[annotationSource];
  const secretVersions = recordedSecretVersions(annotations);
  const stranded = newestFirst.map((it) => strandedPod(it, nowMs)).find(Boolean);
  const isDeletionStuck =
    finalizers?.includes("foregroundDeletion") && pods.some((it) => isOverdue(it, nowMs));
  return {
    name,
    uid,
    digest: annotations?.[annotationTemplate] ?? "",
    state: end?.state ?? "running",
    controlled: isControlledBy(job, ownerUid),
    deleting: deletionTimestamp !== undefined,
    ...(job.status?.startTime && { startTime: String(job.status.startTime) }),
    ...(end?.time && { endTime: end.time }),
    ...(end?.state === "failed" && end.reason && { failure: end.reason }),
    ...(end?.state !== "complete" && stuckFacts(stuck)),
    ...(stranded && { stranded }),
    ...(isDeletionStuck && { isDeletionStuck }),
    ...(end === undefined && hasLostPod(job, pods) && { hasLostPod: true }),
    ...(restarts ? { restarts } : {}),
    ...(unknownFlag && { unknownFlag }),
    ...(source && { source }),
    ...(secretVersions && { secretVersions }),
    ...(report && { report }),
    ...(exitMessage && { exitMessage }),
  };
}

/** The log with the whole report may be readable in the next reconcile. */
function awaitsReport(pod: Pod, nowMs: number): boolean {
  const end = terminated(pod);
  return isCut(end?.message, pod) && Math.abs(nowMs - msOf(end?.finishedAt)) < reportWaitMs;
}

/** A success if any run has reported one, and otherwise the last report. */
function reportOf(newestFirst: readonly Pod[]): JobReport | undefined {
  const reports = newestFirst
    .flatMap((pod) => [ownContainer(pod)?.state, ownContainer(pod)?.lastState])
    .flatMap((state) => parseJobReport(state?.terminated?.message ?? "") ?? []);
  return reports.find((it) => it.outcome === "Succeeded") ?? reports[0];
}

function exitMessageOf(pod: Pod): string | undefined {
  const end = terminated(pod);
  if (end === undefined || parseJobReport(end.message ?? "") !== undefined) return undefined;
  if (isCut(end.message, pod)) return cutReportText(pod);
  const output = end.message?.trim();
  const how = end.reason && end.reason !== "Error" ? end.reason : `exit code ${end.exitCode}`;
  return output ? `${how}: ${output.slice(-300)}` : how;
}

function unknownFlagOf(pod: Pod): string | undefined {
  const end = terminated(pod) ?? ownContainer(pod)?.lastState?.terminated;
  return /unknown flag: (--[\w-]+)/.exec(end?.message ?? "")?.[1];
}

/** Detects a sidecar that keeps a Job from finishing after the Job's own container has exited. */
function sidecarBlockingJob(pod: Pod, nowMs: number): string | undefined {
  const end = terminated(pod);
  const other = pod.status?.containerStatuses?.find((it) => it.state?.running !== undefined);
  if (end === undefined || other === undefined) return undefined;
  if (!(nowMs - msOf(end.finishedAt) > sidecarExitMs)) return undefined;
  return `its work is done, but container ${other.name} is still running; keep that container out of Jobs with spec.job.labels or spec.job.annotations`;
}

const hasPodEnded = ({ status }: Pod): boolean =>
  status?.phase === "Failed" || status?.phase === "Succeeded";

/** Whether Quoin's container runs, or may still be started. None is restarted after a success. */
const mayRun = (pod: Pod): boolean => !hasPodEnded(pod) && terminated(pod)?.exitCode !== 0;

/** A pod whose node has not ended it in time. It may still run behind a partition. */
export function strandedPod(pod: Pod, nowMs: number): StrandedPod | undefined {
  const node = pod.spec?.nodeName;
  return node && isOverdue(pod, nowMs) && !hasPodEnded(pod)
    ? { name: pod.metadata.name, node }
    : undefined;
}

/** The names of the claims that Quoin's container mounts for writing. */
export function writtenClaims({ spec }: Pod): string[] {
  const mounts = spec?.containers.find((it) => it.name === containerName)?.volumeMounts ?? [];
  return (spec?.volumes ?? [])
    .filter(({ name }) => mounts.some((it) => it.name === name && !it.readOnly))
    .flatMap((it) => it.persistentVolumeClaim?.claimName ?? []);
}

/**
 * The pods among those of `jobs` that are on their way out, and may still write. A Job that was
 * deleted in the background is gone before its pods are deleted.
 */
export function leavingPods(
  jobs: readonly Job[],
  pods: readonly Pod[],
  nowMs: number,
): LeavingPod[] {
  const owned = new Set(jobs.flatMap((job) => podsOfJob(job, pods)));
  return pods
    .filter((pod) => mayRun(pod) || strandedPod(pod, nowMs))
    .filter((pod) => pod.metadata.deletionTimestamp || !owned.has(pod))
    .map((pod) => ({
      name: pod.metadata.name,
      claims: writtenClaims(pod),
      stranded: strandedPod(pod, nowMs),
      ...(!controllerOf(pod) && !pod.metadata.deletionTimestamp && { isOrphan: true }),
    }));
}

/**
 * Whether the Job has no pod that works or has succeeded, and has lost one that did not fail at
 * once. A pod that is gone was evicted. Only `status.failed` still counts it.
 */
function hasLostPod({ status }: Job, pods: readonly Pod[]): boolean {
  const isLost = (pod: Pod): boolean =>
    pod.status?.phase === "Failed" || (pod.metadata.deletionTimestamp !== undefined && mayRun(pod));
  if (!pods.every(isLost) || status?.succeeded) return false;
  return Math.max(status?.failed ?? 0, pods.length) > pods.filter(hasFailedAtOnce).length;
}

/** All these times are from the node's clock. An evicted container may have no `finishedAt`. */
function hasFailedAtOnce(pod: Pod): boolean {
  const { startTime, conditions = [] } = pod.status ?? {};
  const ready = conditions.find((it) => it.type === "Ready");
  const endMs = msOf(terminated(pod)?.finishedAt) || msOf(ready?.lastTransitionTime);
  return pod.metadata.deletionTimestamp === undefined && !(endMs - msOf(startTime) >= atOnceMs);
}
