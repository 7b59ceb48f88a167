/**
 * Nominates a voter that is not lost: one that stays sick, or one that has other storage than the
 * spec asks for. See src/operator/cluster/plan/members/DESIGN.md#sick-members.
 *
 * A sick member reports a slow or hung disk, or slow applies. "Other storage" is a volume that is
 * too large or has another class. This file only chooses the voter to replace, and leave.ts removes
 * it.
 */

import { isHandingOver } from "../../../types/index.ts";
import { causeSick, causeStorage } from "../../objects/index.ts";
import type { ObservedMember } from "../../observe/types.ts";
import { type Facts, isHealthy } from "../facts/facts.ts";
import { isForSicknessOrStorage, lossOf } from "../facts/loss.ts";
import { isInProgress } from "../facts/phases.ts";
import { isRolledOut } from "../update/rollout.ts";
import { isMembershipSettled } from "./hibernation.ts";
import type { Nominee } from "./leave.ts";
import { sizeProblem, votersOnOtherStorage } from "./other-storage.ts";
import { hasVotingReplacement, isDueAsSick, sicknessOf, symptomOf } from "./sick.ts";

export function retiringVoter(facts: Facts): Nominee | undefined {
  const { replacing, removing } = facts.status;
  const { replicas } = facts.cluster.spec;
  // The voter whose replacement has begun.
  const latched = facts.voters.find(({ name }) => name === replacing?.member);
  if (replacing === undefined) {
    // Surplus members leave by scaling, and missing ones join first.
    if (facts.voterCount !== replicas || removing !== undefined) return undefined;
  } else {
    if (latched === undefined || !isForSicknessOrStorage(replacing)) return undefined;
    // Two operator processes may both believe that they lead, and the other one may be removing
    // this member. So no other member must leave in its place.
    if (removing === latched.name && facts.voterCount > replicas)
      return { member: latched, cause: replacing.cause, what: replacing.message };
  }
  if (facts.voters.some((it) => lossOf(facts.cluster, it) !== undefined)) return undefined;
  const sick = sickVoter(facts, latched);
  if (sick !== undefined) return { member: sick, cause: causeSick, what: symptomOf(facts, sick) };
  const member = nextOnOtherStorage(facts, latched);
  return (
    member && { member, cause: causeStorage, what: "its volume is not what spec.storage asks for" }
  );
}

function sickVoter(facts: Facts, latched: ObservedMember | undefined): ObservedMember | undefined {
  const due = facts.voters.filter((it) => isDueAsSick(facts, it));
  const stalled = due.find((it) => !isHealthy(it));
  if (stalled !== undefined) return stalled;
  if (hasVotingReplacement(facts)) return latched;
  return hasMoreUrgentWork(facts) ? undefined : due[0];
}

function nextOnOtherStorage(
  facts: Facts,
  latched: ObservedMember | undefined,
): ObservedMember | undefined {
  // A new member starts with the spec's template, so a change that is held back or fails must not spread.
  const mayBegin = isMembershipSettled(facts) && isRolledOut(facts) && facts.unmanaged.length === 0;
  // If spec.replicas is lowered meanwhile, nominate nobody. The scale-down (`surplus`) then chooses
  // who leaves, and prefers the zone with the most members.
  const mayContinue =
    facts.status.replacing?.cause === causeStorage && facts.voterCount <= facts.targetVoters;
  if (!(mayBegin || mayContinue) || hasMoreUrgentWork(facts) || sizeProblem(facts))
    return undefined;
  const due = votersOnOtherStorage(facts);
  if (latched !== undefined && due.includes(latched)) return latched;
  const leaderLast = due.toSorted(
    (a, b) => Number(a === facts.leader) - Number(b === facts.leader),
  );
  return leaderLast.find((it) => sicknessOf(facts, it)) ?? leaderLast[0];
}

/**
 * Hibernation, a switchover and a transition need a settled membership, or replace the volumes
 * anyway. So they go before the replacement of a member that still serves.
 */
function hasMoreUrgentWork({ cluster, status: { transition } }: Facts): boolean {
  if (cluster.spec.hibernation?.enabled === true || isHandingOver(cluster)) return true;
  return transition !== undefined && isInProgress(transition);
}
