/**
 * Nominates a voter that is not lost: one that stays sick, or one that has other storage than the
 * spec asks for. See src/operator/cluster/DESIGN.md#sick-members.
 */

import { isHandingOver } from "../../../types/index.ts";
import { causeSick, causeStorage } from "../../objects/index.ts";
import type { ObservedMember } from "../../observe/types.ts";
import { type Facts, isHealthy } from "../facts.ts";
import { isRetirement, lossOf } from "../loss.ts";
import { isUnderWay } from "../recovery/phases.ts";
import { isRolledOut } from "../update/rollout.ts";
import { isMembershipSettled } from "./hibernation.ts";
import type { Nominee } from "./leave.ts";
import { sizeProblem, votersOnOtherStorage } from "./other-storage.ts";
import { hasVotingSuccessor, isDueAsSick, sicknessOf, symptomOf } from "./sick.ts";

export function retiringVoter(f: Facts): Nominee | undefined {
  const { replacing, removing } = f.status;
  const { replicas } = f.cluster.spec;
  const latched = f.voters.find(({ name }) => name === replacing?.member);
  if (replacing === undefined) {
    // Surplus members leave by scaling, and missing ones join first.
    if (f.voterCount !== replicas || removing !== undefined) return undefined;
  } else {
    if (latched === undefined || !isRetirement(replacing)) return undefined;
    // A second operator may be removing this member, so no other must leave in its place.
    if (removing === latched.name && f.voterCount > replicas)
      return { member: latched, cause: replacing.cause, what: replacing.message };
  }
  if (f.voters.some((m) => lossOf(f.cluster, m) !== undefined)) return undefined;
  const sick = sickVoter(f, latched);
  if (sick !== undefined) return { member: sick, cause: causeSick, what: symptomOf(f, sick) };
  const member = nextOnOtherStorage(f, latched);
  return (
    member && { member, cause: causeStorage, what: "its volume is not what spec.storage asks for" }
  );
}

function sickVoter(f: Facts, latched: ObservedMember | undefined): ObservedMember | undefined {
  const due = f.voters.filter((m) => isDueAsSick(f, m));
  const stalled = due.find((m) => !isHealthy(m));
  if (stalled !== undefined) return stalled;
  if (hasVotingSuccessor(f)) return latched;
  return isBusyOtherwise(f) ? undefined : due[0];
}

function nextOnOtherStorage(
  f: Facts,
  latched: ObservedMember | undefined,
): ObservedMember | undefined {
  // A new member starts with the spec's template, so a change that is held back or fails must not spread.
  const mayBegin = isMembershipSettled(f) && isRolledOut(f) && f.strangers.length === 0;
  // If the cluster shrinks meanwhile, the zones decide who leaves.
  const mayGoOn = f.status.replacing?.cause === causeStorage && f.voterCount <= f.targetVoters;
  if (!(mayBegin || mayGoOn) || isBusyOtherwise(f) || sizeProblem(f)) return undefined;
  const due = votersOnOtherStorage(f);
  if (latched !== undefined && due.includes(latched)) return latched;
  const leaderLast = due.toSorted((a, b) => Number(a === f.leader) - Number(b === f.leader));
  return leaderLast.find((m) => sicknessOf(f, m)) ?? leaderLast[0];
}

/**
 * Hibernation, a switchover and a transition need a settled membership, or replace the volumes
 * anyway. So they go before the replacement of a member that still serves.
 */
function isBusyOtherwise({ cluster, status: { transition } }: Facts): boolean {
  if (cluster.spec.hibernation?.enabled === true || isHandingOver(cluster)) return true;
  return transition !== undefined && isUnderWay(transition);
}
