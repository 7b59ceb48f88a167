/** Reduces Kubernetes objects to the fields that planning needs. Pure. */
import { isDiskFull } from "../../../../lib/caught.ts";
import {
  controllerOf,
  isControlledBy,
  type KubeObject,
  type Pod,
  type StatefulSet,
  type Volume,
} from "../../../types/index.ts";
import {
  annotationClass,
  annotationEnlargedAt,
  annotationInitialCluster,
  annotationPeerScheme,
  annotationRequiredScc,
  annotationRole,
  annotationSize,
  annotationSource,
  annotationTemplate,
  containerName,
  isReady,
  labelComponent,
  labelMember,
  labelServes,
  labelToken,
  labelZone,
  ownContainer,
  quotaInArgs,
  setDigest,
  templateMemoryMiB,
} from "../../objects/index.ts";
import { expansionOf } from "../growth.ts";
import type { ObservedPod, ObservedSet, ObservedVolume, PeerUrlScheme } from "../types.ts";
import { awaitsGate, exitOf, unreachableOf } from "./loss.ts";
import { podMemory } from "./memory.ts";

/** A pod may be unschedulable for a moment while its volume is made. */
const unschedulableMs = 30_000;

const justCreatedOrDeletedMs = 60_000;

const lastChangeMs = (pod: Pod): number =>
  Date.parse(pod.metadata.deletionTimestamp ?? pod.metadata.creationTimestamp ?? "");

export const memberOf = (object: KubeObject): string => object.metadata.labels?.[labelMember] ?? "";

export const isMemberPod = (pod: Pod): boolean =>
  pod.metadata.labels?.[labelComponent] === "member";

const isDeleting = (object: KubeObject): boolean => object.metadata.deletionTimestamp !== undefined;

export function reduceVolume(volume: Volume, ownerUid: string): ObservedVolume {
  const initialCluster = volume.metadata.annotations?.[annotationInitialCluster];
  const source = volume.metadata.annotations?.[annotationSource];
  return {
    name: volume.metadata.name,
    uid: volume.metadata.uid ?? "",
    resourceVersion: volume.metadata.resourceVersion ?? "",
    role: volume.metadata.annotations?.[annotationRole] === "seed" ? "seed" : "member",
    token: volume.metadata.labels?.[labelToken] ?? "",
    ...(source ? { source } : {}),
    ...(initialCluster ? { initialCluster } : {}),
    peerScheme: volume.metadata.annotations?.[annotationPeerScheme],
    ...(volume.spec?.volumeName ? { boundTo: volume.spec.volumeName } : {}),
    size: volume.spec?.resources?.requests?.["storage"] ?? "",
    capacity: volume.status?.capacity?.["storage"],
    expansion: expansionOf(volume.status),
    enlargedAt: volume.metadata.annotations?.[annotationEnlargedAt],
    sizeAskedByOperator: volume.metadata.annotations?.[annotationSize],
    classAskedByOperator: volume.metadata.annotations?.[annotationClass],
    storageClass: volume.spec?.storageClassName,
    owned: isControlledBy(volume, ownerUid),
    deleting: isDeleting(volume),
    lost: volume.status?.phase === "Lost",
  };
}

/**
 * The scheme of the members' peer URLs, as a volume records it for a cluster that adopts it. It is
 * that of the volume's --initial-cluster, unless a switch of TLS has changed it since.
 */
export function peerUrlSchemeOf({
  initialCluster,
  peerScheme,
}: Pick<ObservedVolume, "initialCluster" | "peerScheme">): PeerUrlScheme {
  if (peerScheme === undefined) return initialCluster?.includes("=https://") ? "https" : "http";
  return peerScheme === "http" || peerScheme === "both" ? peerScheme : "https";
}

export function reduceSet(set: StatefulSet, ownerUid: string): ObservedSet {
  const { metadata, spec } = set.spec?.template ?? {};
  const own = spec?.containers.find(({ name }) => name === containerName);
  const hasAssignedIds =
    metadata?.annotations?.[annotationRequiredScc] !== undefined &&
    spec?.securityContext?.fsGroup === undefined;
  return {
    ...(hasAssignedIds && { hasAssignedIds }),
    uid: set.metadata.uid ?? "",
    digest: setDigest(set),
    controlled: isControlledBy(set, ownerUid),
    controller: controllerOf(set),
    image: own?.image,
    memoryMiB: templateMemoryMiB(metadata),
    quotaBytes: quotaInArgs(own?.args),
    clientTls: own?.args?.some((arg) => arg.startsWith("--listen-client-urls=https:")),
    deleting: isDeleting(set),
  };
}

/** `stuck` begins with Kubernetes' reason, if there is one. */
export function stuckFacts(
  stuck: string | undefined,
): Pick<ObservedPod, "stuck" | "unschedulable"> {
  if (!stuck) return {};
  return stuck.startsWith("Unschedulable") ? { stuck, unschedulable: true } : { stuck };
}

/** A full volume has no exit code of its own, so it is recognised by the text of the error. */
export function exitFacts(exit: ObservedPod["exit"]): Pick<ObservedPod, "exit" | "outOfSpace"> {
  if (exit === undefined) return {};
  return isDiskFull(exit.message) ? { exit, outOfSpace: true } : { exit };
}

export function reducePod(pod: Pod, nowMs: number): ObservedPod {
  const stuck = stuckReason(pod, nowMs);
  const exit = exitOf(pod);
  const unreachable = unreachableOf(pod, nowMs);
  const { state, lastState } = ownContainer(pod) ?? {};
  const end = state?.terminated ?? lastState?.terminated;
  const ip = pod.status?.podIP;
  const { hostIP, hostIPs } = pod.status ?? {};
  return {
    uid: pod.metadata.uid ?? "",
    createdAt: pod.metadata.creationTimestamp,
    ...(ip ? { ip } : {}),
    node: pod.spec?.nodeName,
    zone: pod.metadata.labels?.[labelZone],
    ...(hostIP ? { hostIps: hostIPs?.map((it) => it.ip) ?? [hostIP] } : {}),
    ready: isReady(pod),
    ...(awaitsGate(pod) ? { awaitsReadinessGate: true } : {}),
    ...(pod.metadata.labels?.[labelServes] ? { hasAliasLabel: true } : {}),
    deleting: isDeleting(pod),
    digest: pod.metadata.annotations?.[annotationTemplate] ?? "",
    ...stuckFacts(stuck),
    running: state?.running !== undefined,
    memory: podMemory(pod),
    justCreatedOrDeleted: nowMs - lastChangeMs(pod) < justCreatedOrDeletedMs,
    restarts: ownContainer(pod)?.restartCount ?? 0,
    ...exitFacts(exit),
    ...(end?.reason === "OOMKilled" ? { oomKilledAt: String(end.finishedAt) } : {}),
    ...(unreachable ? { unreachable } : {}),
  };
}

const startingReasons = ["ContainerCreating", "PodInitializing"];

/**
 * Why another container keeps Quoin's from starting, or the pod from becoming ready. It no longer
 * matters once the pod is stopping or Quoin's container has ended.
 */
function otherContainerStuck(pod: Pod): string | undefined {
  if (isDeleting(pod) || ownContainer(pod)?.state?.terminated !== undefined) return undefined;
  const { initContainerStatuses = [], containerStatuses = [] } = pod.status ?? {};
  for (const { name, ready, state, lastState } of [
    ...initContainerStatuses,
    ...containerStatuses,
  ]) {
    if (name === containerName || ready) continue;
    const { waiting, terminated } = state ?? {};
    if (waiting?.reason && !startingReasons.includes(waiting.reason)) {
      const message = lastState?.terminated?.message ?? waiting.message;
      return `container ${name}: ${text(waiting.reason, message)}`;
    }
    if (terminated !== undefined && terminated.exitCode !== 0) {
      return `container ${name}: ${text(`exit code ${terminated.exitCode}`, terminated.message)}`;
    }
  }
  return undefined;
}

/** Why a container of the pod does not run; undefined while all run or are simply starting. */
export function stuckReason(pod: Pod, nowMs: number): string | undefined {
  const state = ownContainer(pod)?.state;
  const waiting = state?.waiting;
  if (waiting?.reason && !startingReasons.includes(waiting.reason)) {
    return text(waiting.reason, waiting.message ?? exitMessage(pod));
  }
  if (state?.terminated && state.terminated.exitCode !== 0) {
    return text(`exit code ${state.terminated.exitCode}`, state.terminated.message);
  }
  const other = otherContainerStuck(pod);
  if (other !== undefined) return other;
  if (pod.status?.phase === "Failed")
    return text(pod.status.reason ?? "Failed", pod.status.message);
  const scheduled = pod.status?.conditions?.find((it) => it.type === "PodScheduled");
  if (scheduled?.status !== "False") return undefined;
  const sinceMs = Date.parse(String(scheduled.lastTransitionTime ?? ""));
  if (!(nowMs - sinceMs > unschedulableMs)) return undefined;
  return text(scheduled.reason ?? "Unschedulable", scheduled.message);
}

const exitMessage = (pod: Pod): string | undefined =>
  ownContainer(pod)?.lastState?.terminated?.message;

const text = (reason: string, message: string | undefined): string =>
  message ? `${reason}: ${ending(message.trim())}` : reason;

/** Keeps the end of a long message, which usually has the cause. */
const ending = (message: string): string =>
  message.length <= 500 ? message : `... ${message.slice(-500)}`;
