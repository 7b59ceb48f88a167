/**
 * Reports a member that runs, but does not catch up with the leader.
 * Terms: src/operator/DESIGN.md#terms
 */

import { advise, explain, type Problem, standstillMs } from "../../../types/index.ts";
import { scaledByQuota } from "../../objects/index.ts";
import type { ObservedMember } from "../../observe/types.ts";
import { type Facts, isHealthy, msSince } from "../facts/facts.ts";

/**
 * A member that trails the leader by more is behind. `seconds` applies if the rate of writes is
 * known.
 */
const lagMax = { revisions: 5000, seconds: 2 };

/**
 * The revisions that the leader writes in `lagMax.seconds`, up to `lagMax.revisions`. The rate
 * comes from the leader's earlier revision in status. A fixed number would not do: with large
 * values, a few revisions are much data.
 */
function lagRevisionsMax(facts: Facts, leaderRevision: number): number {
  const { revision, logReadAt } =
    facts.status.members?.find(({ name }) => name === facts.leader?.name) ?? {};
  const seconds = msSince(facts, logReadAt) / 1000;
  if (revision === undefined || !(seconds > 0)) return lagMax.revisions;
  return Math.min(lagMax.revisions, (lagMax.seconds * (leaderRevision - revision)) / seconds);
}

/** Undefined if the member or the leader has not answered. */
export function isBehind(facts: Facts, member: ObservedMember): boolean | undefined {
  const [own, leaderRevision] = [member, facts.leader ?? facts.oldMembers[0]].map(
    (it) => it?.probe?.revision,
  );
  if (own === undefined || leaderRevision === undefined) return undefined;
  return own > 1 && leaderRevision - own > Math.max(0, lagRevisionsMax(facts, leaderRevision));
}

/**
 * For status.members. A member that copies its first snapshot does not count, because
 * status.progress shows that.
 */
export function behindSince(facts: Facts, member: ObservedMember): string | undefined {
  if (isHealthy(member) || member.pod === undefined) return undefined;
  const last = facts.status.members?.find(({ name }) => name === member.name)?.behindSince;
  const behind = isBehind(facts, member);
  // An overloaded member may miss a probe.
  if (behind === undefined) return last;
  return behind ? (last ?? facts.context.now) : undefined;
}

export function behindProblem(facts: Facts): Problem | undefined {
  for (const member of facts.members.filter(
    ({ probe }) => probe?.leader !== undefined && !probe.sick,
  )) {
    const since = behindSince(facts, member);
    if (since === undefined || msSince(facts, since) < scaledByQuota(facts.cluster, standstillMs))
      continue;
    const advice = explain(
      `${member.name} has not caught up with the leader since ${since}`,
      advise`To let it catch up, give it more CPU or a faster disk, or let the clients write less`,
    );
    return { reason: "MemberBehind", ...advice };
  }
  return undefined;
}
