/** Finds the members that get a larger request or a larger file system only by a restart. */

import { latchedMemoryRequestMiB } from "../../objects/index.ts";
import type { Observed, ObservedMember } from "../../observe/types.ts";
import { restartObstacle } from "./headroom.ts";
import { allowsRestarts } from "./maintenance-windows.ts";

/** A kubelet that can grow a mounted file system has done so by then. */
export const expansionMsMax = 300_000;

/**
 * Whether the member's StatefulSet has a larger memory request than its pod, and Kubernetes cannot
 * resize the pod in place. status.memoryRefusal forbids the restart, because a pod with a raised
 * request did not start before.
 */
function lacksMemory({ cluster, resizes }: Observed, member: ObservedMember): boolean {
  const requestMiB = latchedMemoryRequestMiB(cluster) ?? 0;
  return (
    resizes?.get(member.name)?.kind === "unsupported" &&
    cluster.status?.memoryRefusal === undefined &&
    member.statefulSet?.memoryMiB === requestMiB &&
    member.pod?.memory !== undefined &&
    Math.max(member.pod.memory.templateMiB, member.pod.memory.grantedMiB) < requestMiB
  );
}

/**
 * Whether the volume's file system has waited so long to grow that only a new mount helps. A pod
 * that is newer than the PVC's condition has mounted the volume again, so it restarts no more.
 */
function awaitsMount({ pod, volume }: ObservedMember, nowMs: number): boolean {
  if (!volume?.expansion?.awaitsMount || volume.deleting || !pod?.running) return false;
  // An older operator has asked for this expansion. Upgrading the operator must not restart a
  // member.
  if (volume.enlargedAt === undefined) return false;
  const sinceMs = Date.parse(volume.expansion.since);
  return Date.parse(pod.createdAt ?? "") <= sinceMs && nowMs - sinceMs >= expansionMsMax;
}

export function restartsForSize(observed: Observed, member: ObservedMember, now: string): boolean {
  const nowMs = Date.parse(now);
  const remounts = awaitsMount(member, nowMs) && allowsRestarts(observed.cluster, nowMs);
  return (remounts || lacksMemory(observed, member)) && restartObstacle(observed) === undefined;
}
