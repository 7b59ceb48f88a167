/** Scales the cluster one member at a time, and sets the owner of its volumes. */

import { deletesVolumes, quorum } from "../../objects/index.ts";
import type { ObservedMember } from "../../observe/types.ts";
import {
  type Facts,
  isHealthy,
  staysDown,
  stepPlan,
  volumeStep,
  waitPlan,
} from "../facts/facts.ts";
import type { Plan } from "../types.ts";
import { surplus } from "../update/rollout.ts";
import { update } from "../update/template.ts";
import { growthBlocked } from "./join.ts";

/** Records the name of the next member in status.joining. join.ts does the rest. */
export function scaleUp(facts: Facts): Plan | undefined {
  if (facts.voterCount >= facts.targetVoters || facts.voterCount === 0) return undefined;
  const blocked = growthBlocked(facts);
  if (blocked !== undefined) return blocked;
  const { member } = facts.context.randomNames;
  const message = `${facts.voterCount} of ${facts.targetVoters} members: ${member} joins next`;
  return stepPlan({ kind: "latch", set: { joining: member } }, "ScalingUp", message);
}

/**
 * The voter to remove next when the cluster shrinks. There is none while a member joins, because
 * that join is cancelled first, or while the members that stay have to restart first.
 */
export function surplusVoter(facts: Facts): ObservedMember | undefined {
  const [member] = surplus(facts);
  if (member === undefined || member.name === facts.status.removing) return member;
  const isJoining =
    facts.status.joining !== undefined || facts.observed.live?.peers.some((it) => it.learner);
  return isJoining || update(facts) || reasonToWait(facts, member) ? undefined : member;
}

/**
 * Why the surplus voter does not leave yet. A removal cannot be undone, so neither a failure to
 * read the Nodes nor a restart may decide which zone loses a member.
 */
function reasonToWait(facts: Facts, member: ObservedMember): string | undefined {
  if (isHealthy(member)) return facts.observed.nodes?.failure;
  return staysDown(facts, member) ? undefined : `${member.name} leaves first if it stays unhealthy`;
}

/** Says why no surplus voter leaves. */
export function awaitSurplus(facts: Facts): Plan | undefined {
  const [member] = surplus(facts);
  if (member === undefined) return undefined;
  const risk = `without ${member.name} fewer than ${quorum(facts.voterCount - 1)} healthy members would remain`;
  return waitPlan("ScalingDown", `waiting: ${reasonToWait(facts, member) ?? risk}`);
}

/** Makes the cluster the owner of volumes that are to be deleted with it. */
export function ownVolumes(facts: Facts): Plan | undefined {
  if (!deletesVolumes(facts.cluster)) return undefined;
  for (const { name, volume } of facts.voters) {
    if (volume === undefined || volume.deleting || volume.owned) continue;
    const step = volumeStep(volume.name, volume.uid, { kind: "own" });
    return stepPlan(
      step,
      "TendingVolumes",
      `the volume of ${name} will be deleted with the cluster`,
    );
  }
  return undefined;
}
