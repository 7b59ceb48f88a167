/**
 * Reads from Events why a pod is missing or waiting. The result is only reported, except that it
 * may lower a memory request. The API server does not cache Events, so each read decodes all Events
 * of the namespace. Read them rarely.
 */

import { type KubeApi, KubeError } from "../../../runtime/index.ts";
import {
  isControlledBy,
  type Job,
  type KubeObject,
  type Pod,
  resources,
  type StatefulSet,
  type Volume,
  withCause,
} from "../../../types/index.ts";
import { containerName, isReady, podName } from "../../objects/index.ts";
import type { PodFault } from "../types.ts";
import type { Objects } from "./incarnations.ts";
import { jobEnd } from "./jobs.ts";

export const noteMax = 500;
/** A new StatefulSet or Job may take this long for its pod before its Events are read. */
const startMs = 6000;
/** A PVC may wait this long for its provisioner before its Events are read. */
const bindingMs = 20_000;
/** For this long after an eviction, it is reported as the reason why the member is not ready. */
const evictionMs = 600_000;

/** An events.k8s.io/v1 Event. Kubelets use the older API, which sets different time fields. */
export interface KubeEvent extends KubeObject {
  readonly type?: string;
  readonly reason?: string;
  readonly note?: string;
  readonly eventTime?: string | null;
  readonly deprecatedLastTimestamp?: string | null;
  readonly series?: { readonly lastObservedTime?: string } | null;
}

export interface EventSource {
  readonly api: Pick<KubeApi, "list">;
  readonly signal?: AbortSignal;
}

/** The first cause that is found. Nothing is read while every pod is ready. */
export async function findPodFault(
  { sets, jobs, pods, volumes }: Objects,
  nowMs: number,
  source: EventSource,
): Promise<PodFault | undefined> {
  const isLate = ({ metadata }: KubeObject): boolean =>
    !(Math.abs(nowMs - Date.parse(metadata.creationTimestamp ?? "")) < startMs);
  const running = jobs.filter((it) => jobEnd(it) === undefined);
  const owners = [...sets.filter((it) => it.spec?.replicas !== 0), ...running];
  for (const owner of owners.filter(isLate)) {
    const refusal = await podRefusal(owner, pods, source);
    const message = `${owner.kind} ${owner.metadata.name} gets no pod: ${refusal}`;
    if (refusal !== undefined)
      return { ...refusedPod(refusal), message, isOfRestore: isOfRestore(owner) };
  }
  const awaited = volumes.filter((volume) => pods.some((pod) => mayWaitFor(pod, volume)));
  const found = await Promise.all([
    ...awaited.map((volume) => unbound(volume, nowMs, source)),
    ...sets.filter(isLate).map((set) => evicted(set, pods, nowMs, source)),
  ]);
  return found.find((it) => it !== undefined);
}

/**
 * Classifies why the API server has refused a pod. `message` is Kubernetes' own. The names of
 * objects are removed before it is searched for "memory", because a name may contain that word.
 */
export const refusedPod = (message: string): PodFault => ({
  reason: "PodRefused",
  message,
  isOverQuota: message.includes("exceeded quota"),
  isForMemory: /(?<!limits\.)memory/.test(
    message.replace(/(pods?|StatefulSet) "?[-a-z0-9]+"? (?=in |failed|is forbidden)/gi, ""),
  ),
});

/**
 * Whether the pod may be waiting for this volume. False if the scheduler finds no node for another
 * reason, which the pod's own condition then names.
 */
function mayWaitFor({ status }: Pod, { metadata }: Volume): boolean {
  if (status?.phase !== "Pending") return false;
  // The scheduler leaves its last refusal in the condition while it waits for a provisioner.
  if (metadata.annotations?.["volume.kubernetes.io/selected-node"] !== undefined) return true;
  const refusal = status.conditions?.find((it) => it.reason === "Unschedulable")?.message;
  return refusal === undefined || /volume/i.test(refusal);
}

/**
 * A restore's Job gets advice on its own resources, because spec.resources would change the members
 * too.
 */
function isOfRestore({ spec }: StatefulSet | Job): boolean {
  const args = spec?.template.spec?.containers.find((it) => it.name === containerName)?.args ?? [];
  return args[1] === "restore" || args[1] === "standby";
}

/**
 * Why the API server refuses the pod of a StatefulSet or Job; undefined if it has one that has not
 * failed.
 */
export async function podRefusal(
  owner: KubeObject,
  pods: readonly Pod[],
  source: EventSource,
): Promise<string | undefined> {
  const { uid = "", deletionTimestamp } = owner.metadata;
  const hasPod = pods.some((pod) => isControlledBy(pod, uid) && pod.status?.phase !== "Failed");
  if (hasPod || deletionTimestamp !== undefined) return undefined;
  const event = await lastEvent(owner, `regarding.uid=${uid}`, source);
  return event?.reason === "FailedCreate" ? noteOf(event) : undefined;
}

async function unbound(
  volume: Volume,
  nowMs: number,
  source: EventSource,
): Promise<PodFault | undefined> {
  const { name, uid, creationTimestamp = "" } = volume.metadata;
  if (volume.spec?.volumeName || nowMs - Date.parse(creationTimestamp) < bindingMs)
    return undefined;
  // A PVC without any class gets no warning, only FailedBinding.
  const filter = volume.spec?.storageClassName ? "type=Warning" : "reason=FailedBinding";
  const event = await lastEvent(volume, `regarding.uid=${uid},${filter}`, source);
  return (
    event && {
      reason: "VolumeUnbound",
      message: withCause(`volume ${name} is not bound`, noteOf(event)),
    }
  );
}

/** The StatefulSet replaces an evicted pod at once, so only the Event is left. */
async function evicted(
  set: StatefulSet,
  pods: readonly Pod[],
  nowMs: number,
  source: EventSource,
): Promise<PodFault | undefined> {
  const name = podName(set.metadata.name);
  if (pods.some((pod) => pod.metadata.name === name && isReady(pod))) return undefined;
  const event = await lastEvent(set, `regarding.name=${name},reason=Evicted`, source);
  if (event === undefined || nowMs - timeOf(event) > evictionMs) return undefined;
  return { reason: "MemberEvicted", message: withCause(`pod ${name} was evicted`, noteOf(event)) };
}

const noteOf = ({ note = "" }: KubeEvent): string => note.slice(0, noteMax);

/** The newest matching Event in the object's namespace; undefined also if Events cannot be read. */
export async function lastEvent(
  { metadata: { namespace } }: KubeObject,
  fieldSelector: string,
  { api, signal }: EventSource,
): Promise<KubeEvent | undefined> {
  try {
    const { items } = await api.list<KubeEvent>(resources.events, {
      namespace,
      fieldSelector,
      signal,
    });
    return items.reduce<KubeEvent | undefined>(
      (last, event) => (last === undefined || timeOf(event) >= timeOf(last) ? event : last),
      undefined,
    );
  } catch (error) {
    signal?.throwIfAborted();
    if (error instanceof KubeError) return undefined;
    throw error;
  }
}

const timeOf = (event: KubeEvent): number =>
  Date.parse(
    event.series?.lastObservedTime ?? event.deprecatedLastTimestamp ?? event.eventTime ?? "",
  ) || 0;
