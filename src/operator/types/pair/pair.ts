/**
 * Reads spec.pair: the sides, the primary and the consents. See
 * src/operator/cluster/plan/pair/DESIGN.md#pairs.
 */

import type { KubeObject } from "../../runtime/objects.ts";
import { lifeOf } from "../cluster/life.ts";
import { editRemedy, type Remedy } from "../conditions/remedy.ts";
import type { PairSpec } from "../generated/spec.ts";
import type { ClusterHandover } from "../generated/status.ts";

/**
 * What a consent can allow.
 * - promote: a standby serves once its source has stopped.
 * - force: a side serves although the other side may still do so.
 * - reopen: a side that has closed for a handover serves again.
 * - follow: a side gives up the writes that only it has, and becomes the standby.
 */
export type PairAction = "promote" | "force" | "reopen" | "follow";

/** The fields of an EtcdCluster that the functions below read. */
interface PairSide extends Pick<KubeObject, "metadata"> {
  readonly spec: { readonly pair?: PairSpec };
  readonly status?: {
    readonly clusterToken?: string;
    readonly clusterID?: string;
    readonly seed?: string;
    readonly handover?: ClusterHandover;
  };
}

/**
 * The value of spec.pair.consent that allows this action.
 *
 * Both sides may get the same spec from Git, and a consent may stay there long after it was used.
 * So the value contains the start of this side's token, or the ID of its handover. For example,
 * `force-1a2b3c4d` lets only the side with that token serve. It means nothing to the other side, or
 * to this side once it has new members with a new token.
 */
export function consentFor(action: PairAction, cluster: PairSide): string {
  const { status } = cluster;
  if (action === "reopen") return `${action}-${status?.handover?.id}`;
  // A side has the same token before it first serves and afterwards. A consent to follow from
  // before must not give up the writes that it takes later, so that consent has a suffix.
  const suffixes = { New: "-adopted", Adopting: "-adopted", Seeding: "-start", Formed: "" };
  const stage = action === "follow" ? suffixes[lifeOf(cluster).kind] : "";
  return `${action}-${status?.clusterToken?.slice(0, 8)}${stage}`;
}

export const consentsTo = (action: PairAction, cluster: PairSide): boolean =>
  cluster.spec.pair?.consent === consentFor(action, cluster);

export const sideOf = ({ metadata }: PairSide): string => `${metadata.namespace}/${metadata.name}`;

export const otherSideOf = (cluster: PairSide): string | undefined =>
  cluster.spec.pair?.sides.find((side) => side !== sideOf(cluster));

/** Whether the spec asks this side to serve. It may not serve yet. */
export const isPrimary = (cluster: PairSide): boolean =>
  cluster.spec.pair?.primary === sideOf(cluster);

/**
 * The edit that consents to this action. It also sets spec.pair.primary if that names the wrong
 * side, because a serving side that is not the primary would hand over as soon as it can.
 */
export function consentRemedy(
  action: PairAction,
  cluster: PairSide,
  value = consentFor(action, cluster),
): Remedy {
  const own = sideOf(cluster);
  const other = otherSideOf(cluster) ?? own;
  const primary = action === "follow" ? other : own;
  const set = {
    "spec.pair.consent": value,
    ...(cluster.spec.pair?.primary !== primary && { "spec.pair.primary": primary }),
  };
  // These two go on without the storage.
  const archived = action === "force" || action === "reopen" ? ", archived or not" : "";
  return editRemedy(
    set,
    `any writes that only ${action === "follow" ? own : other} has${archived}`,
  );
}
