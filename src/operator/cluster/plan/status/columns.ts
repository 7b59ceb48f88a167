/**
 * Summarises a cluster's role and backups for `kubectl get`. No decision depends on these fields.
 */

import {
  conditionOf,
  type EtcdClusterStatus,
  hasReason,
  isClosed,
  isIdleWithCluster,
  isStandby,
  scheduleProblems,
} from "../../../types/index.ts";
import type { Facts } from "../facts/facts.ts";
import type { Plan } from "../types.ts";

export function columns(facts: Facts, plan: Plan): Pick<EtcdClusterStatus, "role" | "backups"> {
  const role = roleOf(facts, plan);
  return { ...(role && { role }), backups: backupsOf(facts) };
}

/**
 * What the cluster is now, whatever spec.pair.primary asks for. Closed: it serves no client, so
 * that a standby can take over. Superseded: it is not closed, although another cluster has taken
 * its place.
 */
function roleOf({ cluster, life }: Facts, { problems = [] }: Plan): EtcdClusterStatus["role"] {
  if (isClosed(cluster)) return "Closed";
  if (problems.some((it) => hasReason(it, "TurnLost", "SuccessorFound"))) return "Superseded";
  if (life.kind !== "Formed") return isStandby(cluster) ? "Standby" : undefined;
  return cluster.spec.pair && "Primary";
}

/**
 * The worst problem of the cluster's schedules. "Idle": none fails, but none is ready or the
 * cluster takes no backups now, as when it is hibernated.
 */
function backupsOf({ observed: { schedules = [] } }: Facts): string {
  if (schedules.length === 0) return "None";
  const problems = schedules.flatMap(scheduleProblems);
  const failing = problems.filter((it) => !isIdleWithCluster(it));
  // A schedule that is new or suspended must not hide one that fails.
  const worst = failing.find((it) => !hasReason(it, "NeverBackedUp", "Suspended")) ?? failing[0];
  if (worst !== undefined) return worst.reason;
  const isReady = schedules.some((it) => conditionOf(it, "BackupReady")?.status === "True");
  return isReady && problems.length === 0 ? "OK" : "Idle";
}
