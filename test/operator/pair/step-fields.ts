/** What a runbook for clusters without spec.pair sets in an emergency. */

import type { EtcdClusterSpec } from "../../../src/operator/types/index.ts";
import { standbySpec } from "../switchover/site.ts";
import { otherThan } from "./bucket.ts";
import type { PairSite } from "./pair-site.ts";

/** The field that would promote, reopen or demote the side now. */
export function emergencyField({ side, cluster }: PairSite): Partial<EtcdClusterSpec> {
  const { clusterID, handover } = cluster.status ?? {};
  if (clusterID === undefined) return standbySpec({ promote: "Force" });
  if (handover === undefined) return standbySpec({ replaces: clusterID });
  return { handover: { id: handover.id, standby: otherThan(side), reopen: true } };
}
