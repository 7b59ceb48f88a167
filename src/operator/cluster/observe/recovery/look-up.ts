/** Reads the Job that searches a storage for an EtcdCluster or an EtcdRestore. */

import { orUndefined } from "../../../runtime/index.ts";
import {
  isControlledBy,
  type Job,
  type KubeObject,
  type Pod,
  resources,
} from "../../../types/index.ts";
import { lookUpJobName, ownContainer } from "../../objects/index.ts";
import type { ObserveContext } from "../context.ts";
import type { ObservedLookUp } from "../types.ts";
import { podRefusal } from "../workloads/events.ts";
import { withMountWarnings } from "../workloads/mounts.ts";
import { digestJob } from "../workloads/reduce.ts";

/** A kubelet that rejects or evicts a pod gives it a reason. */
const isPlaced = (pod: Pod): boolean => ownContainer(pod) !== undefined && !pod.status?.reason;

/** Rejects with KubeError when the API server does not answer. */
export async function observeLookUp(
  owner: KubeObject,
  c: Pick<ObserveContext, "api" | "clock" | "signal">,
  name = lookUpJobName(owner),
): Promise<ObservedLookUp | undefined> {
  const { api, signal } = c;
  const { namespace, uid = "" } = owner.metadata;
  const job = await orUndefined(api.get<Job>(resources.jobs, namespace, name, signal));
  if (job === undefined) return undefined;
  const labelSelector = `batch.kubernetes.io/job-name=${name}`;
  const { items } = await api.list<Pod>(resources.pods, { namespace, labelSelector, signal });
  const nowMs = c.clock.wallMs();
  const own = items.filter((pod) => isControlledBy(pod, job.metadata.uid ?? ""));
  const observed = digestJob(job, await withMountWarnings(own, nowMs, c), uid, nowMs);
  const refusal = observed.state === "running" ? await podRefusal(job, own, c) : undefined;
  const ends = own.map((pod) => ownContainer(pod)?.state?.terminated?.finishedAt);
  const times = [job.metadata.creationTimestamp, ...ends].map((it) => Date.parse(String(it)) || 0);
  return {
    ...observed,
    ...(refusal === undefined ? {} : { stuck: refusal }),
    ...((observed.state === "complete" || own.some(isPlaced)) && { placed: true }),
    name,
    idleMs: nowMs - Math.max(...times),
  };
}
