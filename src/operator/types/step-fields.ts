/**
 * What spec.handover and bootstrap.restore.standby mean beside spec.pair, for the scripts and plugins that
 * still set them. These functions take the stored cluster. See src/operator/cluster/DESIGN.md#pairs.
 */
import { type EtcdCluster, hasFormed } from "./cluster.ts";
import { isHandedOver } from "./handover.ts";
import { consentFor, consentsTo, type PairAction, type PairSpec } from "./pair.ts";

/** `standby.promote`, unless it is older than this side's time as a standby. */
export const heededPromote = ({ spec, status }: EtcdCluster): string | undefined =>
  status?.pair?.heedsPromote ? spec.bootstrap?.restore?.standby?.promote : undefined;

const asksToReopen = ({ spec, status }: EtcdCluster): boolean =>
  spec.handover?.reopen === true && spec.handover.id === status?.handover?.id;

/** The field that has let this side serve. Whoever set it may not know `primary`, so no handover begins beside it. */
export function holdingField(cluster: EtcdCluster): string | undefined {
  if (heededPromote(cluster) !== undefined) return "spec.bootstrap.restore.standby.promote";
  return asksToReopen(cluster) ? "spec.handover" : undefined;
}

/** `pair` with the consent that those fields give. */
export function withStepConsent(cluster: EtcdCluster, pair: PairSpec): PairSpec {
  const { replaces } = cluster.spec.bootstrap?.restore?.standby ?? {};
  const isReplaced = replaces !== undefined && replaces === cluster.status?.clusterID;
  // A used consent may stay in the spec, and must not hide a later one.
  const asked: [PairAction, boolean][] = hasFormed(cluster.status)
    ? [
        ["follow", isReplaced && !isHandedOver(cluster)],
        ["reopen", asksToReopen(cluster)],
      ]
    : [
        ["force", heededPromote(cluster) === "Force"],
        ["promote", heededPromote(cluster) === "IfSourceStopped"],
      ];
  const [action] = asked.find(([it, isAsked]) => isAsked || consentsTo(it, cluster)) ?? [];
  return {
    ...pair,
    ...(action && { consent: consentFor(action, cluster) }),
    ...(isReplaced && { keepClosed: false }),
  };
}
