/**
 * The one way out for a voter. A cause only nominates a member. This stage latches it, checks the
 * quorum, moves the leadership and removes it. See src/operator/cluster/DESIGN.md#how-a-voter-leaves.
 */

import type { Replacing } from "../../../types/index.ts";
import { quorum } from "../../objects/index.ts";
import type { ObservedMember } from "../../observe/types.ts";
import {
  areOthersHealthy,
  type Facts,
  isHealthy,
  staysForSuccessor,
  stepPlan,
  waitPlan,
} from "../facts.ts";
import { isRetirement } from "../loss.ts";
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
export function awaited(
  f: Facts,
  member: ObservedMember,
  cause?: string,
): "successor" | "others" | undefined {
  if (!staysForSuccessor(member, cause)) {
    const healthy = f.healthyVoters - Number(isHealthy(member));
    return healthy >= quorum(f.voterCount - 1) ? undefined : "others";
  }
  // `targetVoters` counts the successor only after the latch.
  if (!isLatched(f, member, cause) || f.voterCount < f.targetVoters) return "successor";
  return areOthersHealthy(f, member) ? undefined : "others";
}

const isLatched = ({ status }: Facts, { name }: ObservedMember, cause?: string): boolean =>
  status.replacing?.member === name && status.replacing.cause === cause;

/** Needs a live member list. While a removal has to wait, the later stages run, and add the successor. */
export function leave(f: Facts, nominee?: Nominee, surplus?: ObservedMember): Plan | undefined {
  const replacing = replacementOf(f, nominee);
  const replaced =
    nominee && !awaited(f, nominee.member, nominee.cause) ? nominee.member : undefined;
  const reason = (replacing ?? f.status.replacing) ? "ReplacingMember" : "ScalingDown";
  const latch = (set: LatchSet, message: string): Plan =>
    stepPlan({ kind: "latch", set }, reason, message);
  const chosen = f.voters.find(({ name }) => name === f.status.removing);
  // A second operator may be removing a surplus voter, so no other one must leave in its place.
  const cancelled = chosen && chosen !== surplus ? { removing: undefined } : undefined;
  if (replacing !== f.status.replacing) {
    const message = replacing
      ? `replacing ${replacing.member}: ${replacing.message}`
      : `the replacement of ${f.status.replacing?.member} has ended: ${f.voterCount} members vote`;
    return latch({ replacing, ...(replaced ? removalOf(f, replaced) : cancelled) }, message);
  }
  const member = replaced ?? (surplus && !awaited(f, surplus) ? surplus : undefined);
  if (member?.peer === undefined) return cancelled && latch(cancelled, `${chosen?.name} stays`);
  const { name, peer } = member;
  if (member !== chosen) return latch(removalOf(f, member), `${name} will be removed`);
  const removal = stepPlan(
    { kind: "memberRemove", member: name, id: peer.id },
    reason,
    `removing ${name}`,
  );
  if (member !== f.leader) return removal;
  // If all others are sick, a leader that is neither lost nor surplus is the best member there is.
  const wait = waitPlan(reason, `waiting for a member that can lead in place of ${name}`);
  return transferLeadership(f, member) ?? (replaced && isRetirement(replacing) ? wait : removal);
}

/** What status.replacing should be. After the removal it stays until the successor votes. */
function replacementOf(f: Facts, nominee: Nominee | undefined): Replacing | undefined {
  const { replacing, removing } = f.status;
  const hasLeft = !f.voters.some(({ name }) => name === replacing?.member);
  const isOpen = hasLeft && (removing === replacing?.member || f.voterCount < f.targetVoters);
  const open = isOpen ? replacing : undefined;
  if (nominee === undefined) return open;
  const { member, cause, what } = nominee;
  if (isLatched(f, member, cause) || (open && staysForSuccessor(member, cause))) return replacing;
  return { member: member.name, cause, message: what, since: f.context.now };
}

/** Clears `joining` of a member that has just been promoted, so that it is not added again. */
const removalOf = (f: Facts, member: ObservedMember): LatchSet => ({
  removing: member.name,
  ...(f.status.joining === member.name && { joining: undefined }),
  ...lowerQuota(f, member),
});
