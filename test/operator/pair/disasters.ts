/** What befalls a side, and the repairs that start new members on it. */

import { isFinal, restoreObstacle } from "../../../src/operator/types/index.ts";
import { harm, votersOf } from "../recovery/losses.ts";
import type { Pair } from "./pair.ts";
import type { PairSite } from "./pair-site.ts";

/** All members vote and run, and nothing replaces them. */
function isWhole(site: PairSite): boolean {
  const { bootstrapped, transition } = site.cluster.status ?? {};
  const running = votersOf(site).filter((member) => site.runs(member));
  return (
    bootstrapped === true &&
    isFinal(transition?.phase ?? "Completed") &&
    running.length === site.cluster.spec.replicas
  );
}

/** Leaves one volume of three. */
export function loseQuorum(site: PairSite): void {
  if (isWhole(site))
    for (const member of votersOf(site).slice(1)) harm(site, member, "volume-gone");
}

/** Returns whether the status offers a recovery. */
export function recover(pair: Pair, { side, cluster }: PairSite): boolean {
  const { incident } = cluster.status ?? {};
  if (incident?.survivor === undefined || cluster.spec.quorumRecovery?.incident === incident.id)
    return false;
  pair.apply(side, { quorumRecovery: { incident: incident.id } });
  return true;
}

/** Restores the side's last archived state, where an EtcdRestore would not be rejected. */
export function restoreInPlace(site: PairSite): void {
  const source = site.bucket.restorable.findLast(({ side }) => side === site.side);
  if (!source || !site.cluster.status?.clusterID || restoreObstacle(site.cluster)) return;
  const location = { ...site.schedule.spec.destination, key: source.clusterID };
  site.request = { request: `ns/${site.next("restore")}/uid`, restore: { source: { location } } };
}

/** Creates the EtcdCluster again over its volumes. */
export function adopt(pair: Pair, site: PairSite): void {
  if (!isWhole(site)) return;
  site.recreate();
  pair.apply(site.side, { bootstrap: { existingVolumes: "Adopt" } });
}
