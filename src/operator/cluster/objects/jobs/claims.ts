/**
 * Names the claims of a pair's epochs, and passes them to pods. See
 * src/operator/cluster/plan/pair/DESIGN.md#claims.
 *
 * A claim has an ID, so that repeating it takes no further epoch.
 */

import type { V1EnvVar } from "@kubernetes/client-node";
import { pairVariables } from "../../../../backup/index.ts";
import { type ClusterHandover, type EtcdCluster, otherSideOf } from "../../../types/index.ts";
import { digestOf } from "../digest.ts";

/**
 * The ID of the claim for the members with this --initial-cluster-token. A new EtcdCluster that
 * adopts volumes keeps their token, so the ID also has the UID of the resource.
 */
export const claimId = ({ metadata }: EtcdCluster, token: string | undefined): string =>
  digestOf([metadata.uid, token]).slice(0, 8);

/**
 * The ID of a claim that the user's consent forces. It differs from `id`, because the storage lets
 * no claim be forced once the other side has claimed a later epoch over it.
 */
export const forcedClaimId = (id: string): string => `${id}/forced`;

/**
 * The ID with which a cluster that was closed for a handover claims an epoch to serve again. With
 * `ifVoided`, it reopens only if the standby has not taken over. Otherwise the user has consented.
 */
export function reopeningClaimId(cluster: EtcdCluster, { id, ifVoided }: ClusterHandover): string {
  const claim = `${claimId(cluster, cluster.status?.clusterToken)}/${id}`;
  return ifVoided ? claim : forcedClaimId(claim);
}

/**
 * Lets a pod of `quoin backup` watch its pair's epochs, and with `claim` take one. Empty without a
 * pair.
 */
export function pairEnv(cluster: EtcdCluster, claim?: string): V1EnvVar[] {
  const otherSide = otherSideOf(cluster);
  if (otherSide === undefined) return [];
  const watching = [{ name: pairVariables.otherSide, value: otherSide }];
  if (claim === undefined) return watching;
  return [
    ...watching,
    { name: pairVariables.claim, value: claim },
    { name: pairVariables.token, value: cluster.status?.clusterToken ?? "" },
  ];
}
