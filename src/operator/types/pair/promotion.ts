/** A request to promote a standby once its source has stopped. See src/operator/cluster/plan/pair/DESIGN.md#the-standby. */
import type { EtcdCluster } from "../cluster/cluster.ts";
import { consentsTo } from "./pair.ts";

/** The path of the field that asks for such a promotion, if one does. */
export function promotionField(cluster: EtcdCluster): string | undefined {
  const { pair, bootstrap } = cluster.spec;
  if (pair !== undefined) return consentsTo("promote", cluster) ? "spec.pair.consent" : undefined;
  const isAsked = bootstrap?.restore?.standby?.promote === "IfSourceStopped";
  return isAsked ? "spec.bootstrap.restore.standby.promote" : undefined;
}

/** Whether the spec still has a request that the source has outlived. That request has no effect. */
export const hasLapsedPromotion = (cluster: EtcdCluster): boolean =>
  cluster.status?.standby?.promotionLapsed === true && promotionField(cluster) !== undefined;
