/**
 * Predicts why the namespace would refuse the members' pods. See
 * src/operator/cluster/plan/sizes/DESIGN.md#memory.
 *
 * `headroom` is the memory that the namespace's ResourceQuotas and LimitRanges still allow.
 */

import {
  initialMemoryMiB,
  latchedMemoryRequestMiB,
  memoryLimitMiB,
  quotaBytes,
} from "../../objects/index.ts";
import type { Observed } from "../../observe/types.ts";

/**
 * A raise leaves this much of a ResourceQuota, for two backup Jobs or for a member's replacement.
 */
const spareMiB = initialMemoryMiB;

const quotaAdvice = (key: string, lackingMiB: number): string | undefined =>
  lackingMiB > 0
    ? `the namespace's ResourceQuota lacks ${Math.ceil(lackingMiB)}Mi of ${key}. See kubectl describe quota`
    : undefined;

/** Why not all members can request this much. Those that have yet to join count too. */
export function requestObstacle(
  { cluster, members, headroom }: Observed,
  requestMiB: number,
): string | undefined {
  const asked = members.flatMap(({ pod }) => pod?.memory?.askedMiB ?? []);
  const moreMiB = asked.reduce((sum, it) => sum + Math.max(0, requestMiB - it), 0);
  if (headroom === undefined || moreMiB === 0) return undefined;
  const joiningMiB = Math.max(0, cluster.spec.replicas - asked.length) * requestMiB;
  return quotaAdvice("requests.memory", moreMiB + joiningMiB + spareMiB - headroom.freeRequestsMiB);
}

/**
 * Why a member that restarts with this backend quota would get no pod. The default memory limit
 * rises with that quota.
 */
export function restartObstacle(
  { cluster, members, headroom }: Observed,
  nextQuotaBytes = quotaBytes(cluster),
): string | undefined {
  if (headroom === undefined) return undefined;
  const limitMiB = memoryLimitMiB(cluster, nextQuotaBytes) ?? 0;
  const latchedMiB = latchedMemoryRequestMiB(cluster) ?? Number.POSITIVE_INFINITY;
  // A LimitRange's ratio makes a larger limit raise the lowest request too. A member's node is only
  // known to have room for what it has granted.
  const grantedMiB = members.flatMap(({ pod }) => pod?.memory?.grantedMiB ?? []);
  const isLarger = limitMiB > (memoryLimitMiB(cluster) ?? 0);
  const requestMiB = Math.min(latchedMiB, ...(isLarger ? grantedMiB : []));
  if (limitMiB > Math.min(headroom.limitMaxMiB, requestMiB * headroom.limitPerRequestMax))
    return `the namespace's LimitRange refuses a memory limit of ${limitMiB}Mi. See kubectl describe limitrange`;
  const pods = members.filter((it) => it.pod !== undefined).length;
  const moreMiB =
    Math.max(pods, cluster.spec.replicas) * limitMiB - pods * (memoryLimitMiB(cluster) ?? 0);
  return (
    quotaAdvice("limits.memory", moreMiB - headroom.freeLimitsMiB) ??
    quotaAdvice("requests.memory", -headroom.freeRequestsMiB)
  );
}

/**
 * The lowest memory request that is admitted: `initialMemoryMiB`, or more if a LimitRange bounds the
 * ratio of limit to request.
 */
export const leastRequestMiB = ({ cluster, headroom }: Observed): number =>
  Math.max(
    initialMemoryMiB,
    headroom ? Math.ceil((memoryLimitMiB(cluster) ?? 0) / headroom.limitPerRequestMax) : 0,
  );
