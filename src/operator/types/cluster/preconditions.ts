/**
 * Decides whether a restore in place or a quorum recovery may start. The advice in status, the
 * operator and the plugin all use these functions, so that nothing is offered and then refused.
 */
import { isStandby } from "../backup/archive.ts";
import { isFinal } from "../backup/restore.ts";
import { isHandingOver } from "../pair/handover.ts";
import type { EtcdCluster } from "./cluster.ts";
import { isHibernatedOrWaking } from "./cluster.ts";
import { isImporting } from "./import.ts";
import { lifeOf } from "./life.ts";

/**
 * Whether a restore or a recovery is under way. One in phase Growing does not count: clients
 * already use its first member, and it would block the next one for ever if the other members never
 * start.
 */
function isReplacingMembers({ status }: EtcdCluster): boolean {
  const { phase = "Completed" } = status?.transition ?? {};
  return !isFinal(phase) && phase !== "Growing";
}

/**
 * Whether an import blocks a restore or a recovery. The import of a snapshot no longer does once
 * the cluster has formed. It is an ordinary cluster then, and may never get all its members.
 */
export const isImportInTheWay = (cluster: EtcdCluster): boolean =>
  isImporting(cluster) &&
  !(cluster.status?.import?.phase === "Copying" && lifeOf(cluster).kind === "Formed");

export function restoreObstacle(
  cluster: EtcdCluster,
): "Hibernated" | "Standby" | "Handover" | "Import" | "Transition" | undefined {
  // A restore that waited would replace the data, without a safety backup, whenever the cluster wakes.
  if (isHibernatedOrWaking(cluster)) return "Hibernated";
  if (isStandby(cluster)) return "Standby";
  // A handover closes the cluster by a record in its data. A restore would drop that record, and
  // the cluster would take writes beside the standby that has taken over.
  if (isHandingOver(cluster)) return "Handover";
  if (isImportInTheWay(cluster)) return "Import";
  return isReplacingMembers(cluster) ? "Transition" : undefined;
}

interface IncidentState {
  readonly survivor?: string;
  readonly members: readonly { readonly name: string; readonly state: string }[];
}

/** The members from whose volume a recovery could rebuild the cluster. */
export const possibleSurvivors = ({ members }: IncidentState): string[] =>
  members.filter(({ state }) => state !== "Destroyed").map(({ name }) => name);

/**
 * Why a recovery cannot start, if so. `survivor` is the member that the user names in
 * spec.quorumRecovery. NotOffered: neither the user nor the incident names one.
 */
export function recoveryRefusal(
  cluster: EtcdCluster,
  incident: IncidentState,
  survivor?: string,
): "Paused" | "NoVolume" | "UnknownSurvivor" | "NotOffered" | "Transition" | undefined {
  const left = possibleSurvivors(incident);
  if (cluster.spec.paused === true) return "Paused";
  if (left.length === 0) return "NoVolume";
  if (survivor !== undefined && !left.includes(survivor)) return "UnknownSurvivor";
  if ((survivor ?? incident.survivor) === undefined) return "NotOffered";
  return isReplacingMembers(cluster) ? "Transition" : undefined;
}
