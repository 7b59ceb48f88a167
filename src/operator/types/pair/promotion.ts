/** A request to promote a standby once its source has stopped. See src/operator/cluster/plan/pair/DESIGN.md#the-standby. */
import type { EtcdCluster } from "../cluster/cluster.ts";
import { consentsTo } from "./pair.ts";
import { effectivePromote } from "./step-fields.ts";

/** The paths of the fields that ask for such a promotion. Empty if another field forces it. */
export function promotionFields(cluster: EtcdCluster): string[] {
  const { pair, bootstrap } = cluster.spec;
  const promote = pair ? effectivePromote(cluster) : bootstrap?.restore?.standby?.promote;
  if (promote === "Force" || consentsTo("force", cluster)) return [];
  return [
    ...(promote === "IfSourceStopped" ? ["spec.bootstrap.restore.standby.promote"] : []),
    ...(consentsTo("promote", cluster) ? ["spec.pair.consent"] : []),
  ];
}

/** Whether the spec still has a request that the source has outlived. That request has no effect. */
export const hasLapsedPromotion = (cluster: EtcdCluster): boolean =>
  cluster.status?.standby?.promotionLapsed === true && promotionFields(cluster).length > 0;
