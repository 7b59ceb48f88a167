/**
 * Reads the fields of an EtcdCluster for a switchover. See
 * src/operator/cluster/plan/pair/DESIGN.md#handovers.
 */
import type { ClusterHandover, Demotion } from "../generated/status.ts";

type WithHandover =
  | { readonly status?: { readonly handover?: ClusterHandover; readonly demotion?: Demotion } }
  | undefined;

/** A standby has taken over, so the cluster stores no more backups. */
export const isHandedOver = (cluster: WithHandover): boolean =>
  cluster?.status?.handover?.phase === "HandedOver";

/**
 * Whether the cluster refuses all clients on purpose, for a handover or a demotion.
 * `handover.revision` shows that, because it is set only once the members have closed.
 */
export function isClosed(cluster: WithHandover): boolean {
  const { handover, demotion } = cluster?.status ?? {};
  return (
    demotion !== undefined || (handover?.revision !== undefined && handover.phase !== "Reopened")
  );
}

/** The revision from which the cluster continued when it last reopened. */
export function lastReopening(cluster: WithHandover): number | undefined {
  const { phase, bumped, revision, reopenedRevision } = cluster?.status?.handover ?? {};
  return phase === "Reopened" && bumped ? revision : reopenedRevision;
}

/**
 * Whether the cluster has reopened after the last write that its successor has. The user then chose
 * to keep the clients on this cluster, so it must not be advised to follow the successor. Always
 * false if the successor is known from a pair's epoch (`turn`).
 */
export function hasReopenedSince(
  cluster: WithHandover,
  successor: { readonly revision: number; readonly turn?: number },
): boolean {
  return successor.turn === undefined && successor.revision < (lastReopening(cluster) ?? 0);
}

/** The cluster is closed, or may be closed at any moment. */
export function isHandingOver(cluster: WithHandover): boolean {
  const phase = cluster?.status?.handover?.phase;
  return isClosed(cluster) || phase === "Preparing" || phase === "Reopening";
}

/**
 * The entry of status.usedHandovers for a takeover. It has a prefix, because its ID is that of
 * another cluster's handover and may equal one of this cluster's own.
 */
export const usedTakeOver = (id: string): string => `takeOver/${id}`;
