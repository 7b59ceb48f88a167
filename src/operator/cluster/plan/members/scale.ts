/** Scales the cluster one member at a time, and sets the owner of its volumes. */

import { deletesVolumes, quorum } from "../../objects/index.ts";
import type { ObservedMember } from "../../observe/types.ts";
import { type Facts, isHealthy, staysDown, stepPlan, volumeStep, waitPlan } from "../facts.ts";
import type { Plan } from "../types.ts";
import { surplus } from "../update/rollout.ts";
import { update } from "../update/template.ts";
import { growthBlocked } from "./join.ts";

/** Latches the name of the next member. join.ts does the rest. */
export function scaleUp(f: Facts): Plan | undefined {
  if (f.voterCount >= f.targetVoters || f.voterCount === 0) return undefined;
  const blocked = growthBlocked(f);
  if (blocked !== undefined) return blocked;
  const { member } = f.context.fresh;
  const message = `${f.voterCount} of ${f.targetVoters} members: ${member} joins next`;
  return stepPlan({ kind: "latch", set: { joining: member } }, "ScalingUp", message);
}

/** Nominates the next surplus voter. A join is cancelled first, and the members that stay may restart first. */
export function surplusVoter(f: Facts): ObservedMember | undefined {
  const [member] = surplus(f);
  if (member === undefined || member.name === f.status.removing) return member;
  const isJoining = f.status.joining !== undefined || f.observed.live?.peers.some((p) => p.learner);
  return isJoining || update(f) || doubt(f, member) ? undefined : member;
}

/** A removal cannot be undone, so a passing trouble must not decide which zone loses a member. */
function doubt(f: Facts, member: ObservedMember): string | undefined {
  if (isHealthy(member)) return f.observed.nodes?.failure;
  return staysDown(f, member) ? undefined : `${member.name} leaves first if it stays unhealthy`;
}

/** Says why no surplus voter leaves. */
export function awaitSurplus(f: Facts): Plan | undefined {
  const [member] = surplus(f);
  if (member === undefined) return undefined;
  const risk = `without ${member.name} fewer than ${quorum(f.voterCount - 1)} healthy members would remain`;
  return waitPlan("ScalingDown", `waiting: ${doubt(f, member) ?? risk}`);
}

/** Makes the cluster the owner of volumes that are to be deleted with it. */
export function ownVolumes(f: Facts): Plan | undefined {
  if (!deletesVolumes(f.cluster)) return undefined;
  for (const { name, volume } of f.voters) {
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
