/** When a restore in place or a recovery is accepted. The status offers them, and the operator and the plugin accept them, by these. */
import { isStandby } from "./archive.ts";
import type { EtcdCluster } from "./cluster.ts";
import { isHibernatedOrWaking } from "./cluster.ts";
import { isHandingOver } from "./handover.ts";
import { isImporting } from "./import.ts";
import { isFinal } from "./restore.ts";

/** A transition that is Growing has switched already, and may never get its members. */
function isReplacingMembers({ status }: EtcdCluster): boolean {
  const { phase = "Completed" } = status?.transition ?? {};
  return !isFinal(phase) && phase !== "Growing";
}

/** The import of a snapshot is an ordinary cluster once it has formed, and may never get all members. */
export const isImportInTheWay = (cluster: EtcdCluster): boolean =>
  isImporting(cluster) &&
  !(cluster.status?.import?.phase === "Copying" && cluster.status.clusterID !== undefined);

export function restoreObstacle(
  cluster: EtcdCluster,
): "Hibernated" | "Standby" | "Handover" | "Import" | "Transition" | undefined {
  // A restore that waited would replace the data, without a safety backup, whenever the cluster wakes.
  if (isHibernatedOrWaking(cluster)) return "Hibernated";
  if (isStandby(cluster)) return "Standby";
  // A restore drops the record that keeps a closed cluster from taking writes.
  if (isHandingOver(cluster)) return "Handover";
  if (isImportInTheWay(cluster)) return "Import";
  return isReplacingMembers(cluster) ? "Transition" : undefined;
}

interface IncidentState {
  readonly survivor?: string;
  readonly members: readonly { readonly name: string; readonly state: string }[];
}

export const possibleSurvivors = ({ members }: IncidentState): string[] =>
  members.filter(({ state }) => state !== "Destroyed").map(({ name }) => name);

/** `survivor` is the member that the consent names. */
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
