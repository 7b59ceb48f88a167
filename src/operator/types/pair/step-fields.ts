/**
 * Reads the older switchover fields of a cluster that also has spec.pair.
 *
 * spec.pair only says which of two clusters should serve. Before it existed, users asked for each
 * step by a field: spec.handover closes or reopens a cluster, and bootstrap.restore.standby.promote
 * starts a standby. Scripts and older plugins still set those. See
 * src/operator/cluster/plan/pair/DESIGN.md#pairs.
 */
import type { EtcdCluster } from "../cluster/cluster.ts";

/** `standby.promote`, unless it is left over from before this side became a standby. */
export const effectivePromote = ({ spec, status }: EtcdCluster): string | undefined =>
  status?.pair?.heedsPromote ? spec.bootstrap?.restore?.standby?.promote : undefined;

export const asksToReopen = ({ spec, status }: EtcdCluster): boolean =>
  spec.handover?.reopen === true && spec.handover.id === status?.handover?.id;

/**
 * The older field by which this side was promoted or reopened, if it is still set. The operator
 * begins no handover until the field is removed. The script that set the field may have left
 * spec.pair.primary at the other side, and this side would then hand back at once.
 */
export function fieldBlockingHandover(cluster: EtcdCluster): string | undefined {
  if (effectivePromote(cluster) !== undefined) return "spec.bootstrap.restore.standby.promote";
  return asksToReopen(cluster) ? "spec.handover" : undefined;
}
