/** The plan of an EtcdRestore, and what its parts share. */
import {
  advise,
  commandRemedy,
  conditionOf,
  type EtcdCluster,
  type EtcdRestoreStatus,
  explain,
  hasReason,
  type KubeObject,
  type Message,
  type MessageLine,
  prefixed,
  sideOf,
  type Transition,
  withoutChoices,
} from "../../types/index.ts";
import type { ObservedRestore } from "../observe.ts";
import { inPhase } from "./status.ts";

export interface RestorePlan {
  readonly status: EtcdRestoreStatus;
  /** Created after status is written. It is not an error if the object exists. */
  readonly make?: KubeObject;
  /** Deleted after status is written, unless it has changed since it was read. */
  readonly remove?: KubeObject;
  /** The new cluster. It gets its own UID as the consent to start with the chosen state. */
  readonly consentFor?: EtcdCluster;
  /** After status is written, delete the Job that searched the storage for the backup. */
  readonly deletesLookUpJob?: boolean;
  /** Absent once the restore has ended. */
  readonly requeueMs?: number;
}

export const soonMs = 1_000;
export const laterMs = 10_000;

/** `summary` and `lines` are those of `explain`. */
export function end(
  { restore, now }: ObservedRestore,
  phase: "Failed" | "Rejected",
  summary: Message,
  ...lines: readonly MessageLine[]
): RestorePlan {
  return { status: inPhase(restore, phase, explain(summary, ...lines).message, now) };
}

export const unchanged = "Nothing was changed";
export const tryAgain = `${unchanged}. Once the cause is fixed, create a new EtcdRestore`;

export const awaitPreFlight = (
  { restore, now }: ObservedRestore,
  message: Message,
): RestorePlan => ({
  status: inPhase(restore, "PreFlight", explain(message, `${unchanged} so far`).message, now),
  requeueMs: laterMs,
});

export const uidOf = (cluster: EtcdCluster | undefined): Pick<EtcdRestoreStatus, "targetUID"> =>
  cluster?.metadata.uid === undefined ? {} : { targetUID: cluster.metadata.uid };

/**
 * Adds to a message why the cluster makes no progress. `transition` is this restore, once it runs.
 */
export const withClusterProblem = (
  message: Message,
  cluster: EtcdCluster,
  transition?: Transition,
): Message => explain(message, ...clusterProblem(cluster, transition)).message;

function clusterProblem(cluster: EtcdCluster, transition?: Transition): MessageLine[] {
  if (cluster.spec.paused === true)
    return ["The cluster is paused", advise`To go on, remove spec.paused from the EtcdCluster`];
  // Degraded may show the lost quorum instead. But the restore waits for the user's choice of a side.
  const lost = cluster.status?.problems?.find((it) => hasReason(it, "TurnLost"));
  if (lost !== undefined) return [prefixed("The cluster reports TurnLost: ", lost.message)];
  const problem = conditionOf(cluster, "Degraded");
  if (problem?.status !== "True") return [];
  // This is the failure of the restore's own Job, so its choices are the restore's.
  if (problem.reason === "RestoreFailed")
    return [prefixed("The cluster reports RestoreFailed: ", problem.message)];
  const showStatus = commandRemedy(sideOf(cluster), ["status"]);
  // Any other problem holds the restore up.
  if (problem.reason !== "QuorumLost") {
    return [
      prefixed(`The cluster reports ${problem.reason}: `, withoutChoices(problem.message)),
      advise`To see what to do, ${showStatus}`,
    ];
  }
  // The incident's message would advise the restore that is running.
  if (transition !== undefined && transition.phase !== "Growing")
    return ["Clients are not served until the switch"];
  return ["The cluster reports QuorumLost", advise`If that lasts, ${showStatus}`];
}
