/** Tells whether a cluster runs an image from before the previous release, and what to do then. */
import { isTooOld, previousRelease } from "../../../lib/version.ts";
import { type Remedy, repairRemedy } from "../conditions/remedy.ts";
import type { EtcdCluster } from "./cluster.ts";

/** The one remedy for `ImageTooOld`, on every resource. */
export const upgradeImage: Remedy = repairRemedy(
  "UpgradeImage",
  `set the EtcdCluster's spec.version or spec.image to Quoin ${previousRelease} or later`,
);

/**
 * The cluster's version, if it is too old. A tag need not be Quoin's version, so it counts only
 * while no member has reported one, as in a standby.
 */
export function tooOldVersion({ status }: EtcdCluster): string | undefined {
  const reported = (status?.members ?? []).flatMap((it) => it.version || []);
  return (reported.length > 0 ? reported : [status?.version]).find(isTooOld);
}
