/**
 * Reads the fields of single steps, spec.handover and bootstrap.restore.standby, of a cluster that
 * also has spec.pair. See src/operator/cluster/plan/pair/DESIGN.md#pairs.
 */
import type { EtcdCluster } from "../cluster/cluster.ts";

/** `standby.promote`, unless it is left over from before this side became a standby. */
export const newPromote = ({ spec, status }: EtcdCluster): string | undefined =>
  status?.pair?.heedsPromote ? spec.bootstrap?.restore?.standby?.promote : undefined;

export const asksToReopen = ({ spec, status }: EtcdCluster): boolean =>
  spec.handover?.reopen === true && spec.handover.id === status?.handover?.id;

/**
 * The field that asked for this side's promotion or reopening, if it is still set. The operator
 * begins no handover until the field is removed. Whoever set it wants this side to serve, and may
 * have left spec.pair.primary at the other side. This side would then hand back at once.
 */
export function fieldBlockingHandover(cluster: EtcdCluster): string | undefined {
  if (newPromote(cluster) !== undefined) return "spec.bootstrap.restore.standby.promote";
  return asksToReopen(cluster) ? "spec.handover" : undefined;
}
