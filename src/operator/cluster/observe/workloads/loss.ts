/**
 * Finds signs of a lost member: how its process exited, and whether its node answers. It reads only
 * the pod, so it needs no permission to read nodes.
 */
import { timeText } from "../../../runtime/index.ts";
import type { Pod } from "../../../types/index.ts";
import { ownContainer } from "../../objects/index.ts";
import type { ObservedPod } from "../types.ts";

/** A working node removes a deleted pod within this time after its grace period. */
const overdueMs = 30_000;

/** deletionTimestamp is when the pod should be gone: the request plus the grace period. */
export const isOverdue = ({ metadata }: Pod, nowMs: number): boolean =>
  nowMs - Date.parse(metadata.deletionTimestamp ?? "") > overdueMs;

/** The container's last exit, and whether it runs again. Undefined if it never exited. */
export function exitOf(pod: Pod): ObservedPod["exit"] {
  const container = ownContainer(pod);
  const now = container?.state?.terminated;
  const last = now ?? container?.lastState?.terminated;
  if (last === undefined) return undefined;
  return {
    code: last.exitCode,
    message: lastLine(last.message ?? ""),
    running: container?.state?.running !== undefined,
  };
}

/** Whether the kubelet reports that only a readiness gate keeps the pod from being ready. */
export const awaitsGate = (pod: Pod): boolean =>
  pod.status?.conditions?.find((it) => it.type === "Ready")?.reason === "ReadinessGatesNotReady";

/**
 * Since when the pod's node has been unreachable, or undefined if the pod shows no sign of that.
 *
 * There are two signs. The first is Ready=False with ContainersReady=True, which the node
 * controller writes. A kubelet writes it only for a readiness gate, which a load balancer's
 * controller may have injected, and then gives that reason. The gate's own condition proves
 * nothing, because it also turns false on a dead node. The second sign is a deleted pod that does
 * not go away.
 */
export function unreachableOf(pod: Pod, nowMs: number): ObservedPod["unreachable"] {
  const conditions = pod.status?.conditions ?? [];
  const ready = conditions.find((it) => it.type === "Ready");
  const containers = conditions.find((it) => it.type === "ContainersReady");
  const overdue = isOverdue(pod, nowMs);
  // The first sign. `overdue` is the second.
  const isMarkedByNodeController =
    ready?.status === "False" && containers?.status === "True" && !awaitsGate(pod);
  if (!overdue && !isMarkedByNodeController) return undefined;
  const times = [
    ...(overdue ? [Date.parse(pod.metadata.deletionTimestamp ?? "")] : []),
    ...(isMarkedByNodeController ? [Date.parse(String(ready.lastTransitionTime ?? ""))] : []),
  ].filter((ms) => !Number.isNaN(ms));
  if (times.length === 0) return undefined;
  const sinceMs = Math.min(...times);
  return { since: timeText(sinceMs), ms: nowMs - sinceMs };
}

/** The server logs JSON lines. The last line with an error says why it exited. */
function lastLine(message: string): string {
  const lines = message.trim().split("\n");
  const error = lines.map(errorOf).findLast((it) => it !== undefined);
  return (error ?? lines.at(-1) ?? "").slice(-500);
}

function errorOf(line: string): string | undefined {
  try {
    const { error } = JSON.parse(line) as { error?: unknown };
    return typeof error === "string" ? error : undefined;
  } catch {
    return undefined; // Not a complete log line.
  }
}
