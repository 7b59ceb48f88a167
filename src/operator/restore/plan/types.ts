/** The plan of an EtcdRestore, and what its parts share. */
import {
  conditionOf,
  type EtcdCluster,
  type EtcdRestoreStatus,
  hasReason,
  type KubeObject,
  type Transition,
} from "../../types/index.ts";
import type { ObservedRestore } from "../observe.ts";
import { inPhase } from "./status.ts";

export interface RestorePlan {
  readonly status: EtcdRestoreStatus;
  /** Created after status is written. It is not an error if the object exists. */
  readonly make?: KubeObject;
  /** Deleted after status is written, unless it has changed since it was read. */
  readonly remove?: KubeObject;
  /** After status is written, delete the Job that searched the storage for the backup. */
  readonly deletesLookUpJob?: boolean;
  /** Absent once the restore has ended. */
  readonly requeueMs?: number;
}

export const soonMs = 1_000;
export const laterMs = 10_000;

export function end(
  observed: ObservedRestore,
  phase: "Failed" | "Rejected",
  message: string,
  more: Partial<EtcdRestoreStatus> = {},
): RestorePlan {
  return { status: inPhase(observed.restore, phase, message, observed.now, more) };
}

export const awaitPreFlight = (
  { restore, now }: ObservedRestore,
  message: string,
): RestorePlan => ({
  status: inPhase(restore, "PreFlight", `${message} Nothing was changed so far.`, now),
  requeueMs: laterMs,
});

export const uidOf = (cluster: EtcdCluster | undefined): Pick<EtcdRestoreStatus, "targetUID"> =>
  cluster?.metadata.uid === undefined ? {} : { targetUID: cluster.metadata.uid };

/**
 * Why the cluster makes no progress, as a suffix for a message. `transition` is this restore, once
 * it runs.
 */
export function problemSuffix(cluster: EtcdCluster, transition?: Transition): string {
  if (cluster.spec.paused === true) {
    return "; waiting: spec.paused of the cluster is true, and nothing is changed until it is removed";
  }
  // Degraded may show the lost quorum instead. But the restore waits for the user's choice of a side.
  const lost = cluster.status?.problems?.find((it) => hasReason(it, "TurnLost"));
  if (lost !== undefined) return `; now: ${lost.message}`;
  const degraded = conditionOf(cluster, "Degraded");
  if (degraded?.status !== "True") return "";
  // Any other problem is that of the restore's own Job or seed, or holds it up.
  if (degraded.reason !== "QuorumLost") return `; now: ${degraded.message}`;
  // The incident's message would advise the restore that is running.
  if (transition !== undefined && transition.phase !== "Growing")
    return "; clients are not served until the switch";
  const { namespace, name } = cluster.metadata;
  return `; the cluster reports QuorumLost\n- If that lasts, run kubectl quoin -n ${namespace} status ${name}`;
}
