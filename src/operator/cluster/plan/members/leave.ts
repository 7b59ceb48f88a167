/**
 * Removes a voter that is lost, sick, on other storage or surplus. Each of those causes only
 * nominates a member. This stage latches it, checks the quorum, moves the leadership and removes
 * it. See src/operator/cluster/plan/members/DESIGN.md#how-a-voter-leaves.
 *
 * The order depends on whether the member still serves. Take the voters a, b and c:
 * - c has lost its data, and is down. It is removed first, since a and b are a healthy quorum of
 *   what remains. Its replacement d joins afterwards.
 * - c is only slow. Removing it first would leave two voters, and the failure of either would stop
 *   all writes. So status.replacing is latched, which raises `targetVoters` to four, and d joins. c
 *   is removed once d votes and a, b and d are all healthy.
 *
 * Until the removal, every reconcile nominates again, and drops a latch whose cause is gone.
 */

import type { Replacing } from "../../../types/index.ts";
import { quorum } from "../../objects/index.ts";
import type { ObservedMember } from "../../observe/types.ts";
import {
  areOthersHealthy,
  type Facts,
  isHealthy,
  staysUntilReplaced,
  stepPlan,
  waitPlan,
} from "../facts/facts.ts";
import { isForSicknessOrStorage } from "../facts/loss.ts";
import type { LatchSet, Plan } from "../types.ts";
import { transferLeadership } from "../update/template.ts";
import { lowerQuota } from "./other-storage.ts";

/** A voter to replace. `cause` and `what` go into status.replacing. */
export interface Nominee {
  readonly member: ObservedMember;
  readonly cause: string;
  readonly what: string;
}

/** What the removal of a voter has to wait for. A surplus voter has no `cause`. */
export function removalWaitsFor(
  facts: Facts,
  member: ObservedMember,
  cause?: string,
): "replacement" | "others" | undefined {
  if (!staysUntilReplaced(member, cause)) {
    const healthy = facts.healthyVoters - Number(isHealthy(member));
    return healthy >= quorum(facts.voterCount - 1) ? undefined : "others";
  }
  // `targetVoters` counts the replacement only after the latch.
  if (!isLatched(facts, member, cause) || facts.voterCount < facts.targetVoters)
    return "replacement";
  return areOthersHealthy(facts, member) ? undefined : "others";
}

/** Whether status.replacing already names this member and this cause. */
const isLatched = ({ status }: Facts, { name }: ObservedMember, cause?: string): boolean =>
  status.replacing?.member === name && status.replacing.cause === cause;

/**
 * Needs a live member list. While a removal has to wait, the later stages run and add the
 * replacement.
 */
export function planRemoval(
  facts: Facts,
  nominee?: Nominee,
  surplus?: ObservedMember,
): Plan | undefined {
  const replacing = replacementOf(facts, nominee);
  const replaced =
    nominee && !removalWaitsFor(facts, nominee.member, nominee.cause) ? nominee.member : undefined;
  const reason = (replacing ?? facts.status.replacing) ? "ReplacingMember" : "ScalingDown";
  const latch = (set: LatchSet, message: string): Plan =>
    stepPlan({ kind: "latch", set }, reason, message);
  const chosen = facts.voters.find(({ name }) => name === facts.status.removing);
  // Two operator processes may both believe that they lead, and the other one may be removing a
  // surplus voter. So no other voter must leave in its place.
  const cancelled = chosen && chosen !== surplus ? { removing: undefined } : undefined;
  if (replacing !== facts.status.replacing) {
    const message = replacing
      ? `replacing ${replacing.member}: ${replacing.message}`
      : `the replacement of ${facts.status.replacing?.member} has ended: ${facts.voterCount} members vote`;
    return latch({ replacing, ...(replaced ? removalOf(facts, replaced) : cancelled) }, message);
  }
  const member = replaced ?? (surplus && !removalWaitsFor(facts, surplus) ? surplus : undefined);
  if (member?.peer === undefined) return cancelled && latch(cancelled, `${chosen?.name} stays`);
  const { name, peer } = member;
  if (member !== chosen) return latch(removalOf(facts, member), `${name} will be removed`);
  const removal = stepPlan(
    { kind: "memberRemove", member: name, id: peer.id },
    reason,
    `removing ${name}`,
  );
  if (member !== facts.leader) return removal;
  // If all others are sick, a leader that is neither lost nor surplus is the best member there is.
  const wait = waitPlan(reason, `waiting for a member that can lead in place of ${name}`);
  return (
    transferLeadership(facts, member) ??
    (replaced && isForSicknessOrStorage(replacing) ? wait : removal)
  );
}

/** What status.replacing should be. After the removal it stays until the replacement votes. */
function replacementOf(facts: Facts, nominee: Nominee | undefined): Replacing | undefined {
  const { replacing, removing } = facts.status;
  const hasLeft = !facts.voters.some(({ name }) => name === replacing?.member);
  const isOpen =
    hasLeft && (removing === replacing?.member || facts.voterCount < facts.targetVoters);
  const open = isOpen ? replacing : undefined;
  if (nominee === undefined) return open;
  const { member, cause, what } = nominee;
  if (isLatched(facts, member, cause) || (open && staysUntilReplaced(member, cause)))
    return replacing;
  return { member: member.name, cause, message: what, since: facts.context.now };
}

/** Clears `joining` of a member that has just been promoted, so that it is not added again. */
const removalOf = (facts: Facts, member: ObservedMember): LatchSet => ({
  removing: member.name,
  ...(facts.status.joining === member.name && { joining: undefined }),
  ...lowerQuota(facts, member),
});
