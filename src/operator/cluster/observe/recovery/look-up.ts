/**
 * Reads a Job that belongs to no member, with its pods and its report. By default that is the
 * lookup: the Job that searches the backup storage for an EtcdCluster or an EtcdRestore.
 */

import { orUndefined } from "../../../runtime/index.ts";
import { type Job, type KubeObject, type Pod, resources } from "../../../types/index.ts";
import { annotationOrderedAt, lookUpJobName, ownContainer } from "../../objects/index.ts";
import type { ObserveContext } from "../context.ts";
import type { ObservedStandaloneJob } from "../types.ts";
import { podRefusal } from "../workloads/events.ts";
import { podsOfJob, reduceJob } from "../workloads/jobs.ts";
import { completePods } from "../workloads/mounts.ts";

/**
 * Whether a node has accepted the pod. A kubelet that rejects or evicts a pod sets status.reason.
 */
const isOnNode = (pod: Pod): boolean => ownContainer(pod) !== undefined && !pod.status?.reason;

const msOf = (time: unknown): number => Date.parse(String(time));

/** NaN for a Job that is neither a claim nor a survey. */
const orderedMsOf = ({ metadata }: Job): number =>
  msOf(metadata.annotations?.[annotationOrderedAt]);

/**
 * When the Job's last run ended, or when the Job was created.
 *
 * One kind of Job claims the right to serve for one of a pair of clusters, and the operator acts
 * only on a recent result. So its age must not depend on clock skew between the operator and a
 * node. That Job has `annotationOrderedAt`, the operator's own time of creating it. The pod's run
 * time, which the node has measured, is added to that. The wait for a node is not added, so a claim
 * can only look older than it is. The plan corrects that by the last `nodeWaitMs`.
 */
function lastActiveMs(job: Job, pods: readonly Pod[]): number {
  const { metadata } = job;
  const endOf = (pod: Pod): number => msOf(ownContainer(pod)?.state?.terminated?.finishedAt);
  const orderedMs = orderedMsOf(job);
  if (Number.isNaN(orderedMs))
    return Math.max(msOf(metadata.creationTimestamp) || 0, ...pods.map((pod) => endOf(pod) || 0));
  return orderedMs + Math.max(0, ...pods.map((it) => endOf(it) - msOf(it.status?.startTime) || 0));
}

/** Rejects with KubeError when the API server does not answer. */
export async function observeStandaloneJob(
  owner: KubeObject,
  context: Pick<ObserveContext, "api" | "clock" | "signal">,
  name = lookUpJobName(owner),
): Promise<ObservedStandaloneJob | undefined> {
  const { api, signal } = context;
  const { namespace, uid = "" } = owner.metadata;
  const job = await orUndefined(api.get<Job>(resources.jobs, namespace, name, signal));
  if (job === undefined) return undefined;
  const labelSelector = `batch.kubernetes.io/job-name=${name}`;
  // A pod may get its node and run while the list is on its way, so the wait ends before the request.
  const nodeWaitMs = context.clock.wallMs() - orderedMsOf(job);
  const { items } = await api.list<Pod>(resources.pods, { namespace, labelSelector, signal });
  const nowMs = context.clock.wallMs();
  const own = podsOfJob(job, items);
  const observed = reduceJob(job, await completePods(own, nowMs, context), uid, nowMs);
  const refusal = observed.state === "running" ? await podRefusal(job, own, context) : undefined;
  const awaitsNode = observed.state === "running" && own.every((pod) => !pod.spec?.nodeName);
  return {
    ...observed,
    ...(awaitsNode && !Number.isNaN(nodeWaitMs) && { nodeWaitMs }),
    ...(refusal === undefined ? {} : { stuck: refusal }),
    ...((observed.state === "complete" || own.some(isOnNode)) && { scheduled: true }),
    idleMs: nowMs - lastActiveMs(job, own),
  };
}
