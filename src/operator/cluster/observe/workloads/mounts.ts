/**
 * Explains why a pod's volumes do not mount. The pod's status only says ContainerCreating, both for
 * an image pull and for a missing Secret. The cause is in the kubelet's Events.
 */

import type { Pod } from "../../../types/index.ts";
import { ownContainer } from "../../objects/index.ts";
import { type EventSource, type KubeEvent, lastEvent, noteMax } from "./events.ts";
import type { LogContext } from "./job-progress.ts";
import { withWholeReports } from "./reports.ts";

/** Longer than a mount takes on a busy node. */
const mountMs = 30_000;

/**
 * If a pod has waited longer than `mountMs` and its last Event is a warning, copies that warning
 * into its container's waiting state. Pods stay unchanged if Events cannot be read. Rejects only
 * when `signal` is aborted.
 */
export function withMountWarnings(
  pods: readonly Pod[],
  nowMs: number,
  source: EventSource,
): Promise<Pod[]> {
  return Promise.all(
    pods.map(async (pod) => {
      const event = isWaiting(pod, nowMs)
        ? await lastEvent(pod, `regarding.uid=${pod.metadata.uid ?? ""}`, source)
        : undefined;
      return event?.type === "Warning" ? waitingFor(pod, event) : pod;
    }),
  );
}

/** Adds what the status of a Job's or an archiver's pods lacks: warnings, and the ends of reports. */
export const completePods = async (
  pods: readonly Pod[],
  nowMs: number,
  source: EventSource & LogContext,
): Promise<Pod[]> => withWholeReports(await withMountWarnings(pods, nowMs, source), source);

function isWaiting(pod: Pod, nowMs: number): boolean {
  const waiting = ownContainer(pod)?.state?.waiting;
  // With init containers, every container waits as PodInitializing until the volumes are mounted.
  const first = pod.status?.initContainerStatuses?.[0]?.state?.waiting;
  if (waiting?.reason !== "ContainerCreating" && first?.reason !== "PodInitializing") return false;
  const scheduled = pod.status?.conditions?.find((it) => it.type === "PodScheduled");
  const sinceMs = Date.parse(String(scheduled?.lastTransitionTime ?? ""));
  return scheduled?.status === "True" && nowMs - sinceMs > mountMs;
}

function waitingFor(pod: Pod, { reason, note }: KubeEvent): Pod {
  const container = ownContainer(pod);
  const message = (note ?? "").slice(0, noteMax);
  const waiting = { reason: reason ?? "Waiting", ...(message ? { message } : {}) };
  const containerStatuses = pod.status?.containerStatuses?.map((status) =>
    status === container ? { ...status, state: { ...status.state, waiting } } : status,
  );
  return { ...pod, status: { ...pod.status, ...(containerStatuses && { containerStatuses }) } };
}
