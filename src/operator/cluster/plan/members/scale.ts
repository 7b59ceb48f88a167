/** Scales the cluster one member at a time, and sets the owner of its volumes. */

import { deletesVolumes, quorum } from "../../objects/index.ts";
import { type Facts, isHealthy, stepPlan, volumeStep, waitPlan } from "../facts.ts";
import type { Plan } from "../types.ts";
import { surplus } from "../update/rollout.ts";
import { handOver } from "../update/template.ts";
import { growthBlocked } from "./join.ts";

/** Latches the name of the next member. join.ts does the rest. */
export function scaleUp(f: Facts): Plan | undefined {
  if (f.voterCount >= f.places || f.voterCount === 0) return undefined;
  const blocked = growthBlocked(f);
  if (blocked !== undefined) return blocked;
  const { member } = f.context.fresh;
  const message = `${f.voterCount} of ${f.places} members: ${member} joins next`;
  return stepPlan({ kind: "latch", set: { joining: member } }, "ScalingUp", message);
}

/** Removes a surplus member, after moving the leadership away from it. Clean-up does the rest. */
export function scaleDown(f: Facts): Plan | undefined {
  const chosen = f.voters.find((m) => m.name === f.status.removing);
  if (f.voterCount <= f.places) {
    if (chosen === undefined) return undefined;
    const step = { kind: "latch", set: { removing: undefined } } as const;
    return stepPlan(step, "ScalingUp", `the removal of ${chosen.name} is cancelled`);
  }
  const [victim] = surplus(f);
  if (victim?.peer === undefined) return undefined;
  const rest = f.voters.filter((m) => m !== victim);
  if (rest.filter(isHealthy).length < quorum(f.voterCount - 1)) {
    const message = `waiting: without ${victim.name} fewer than ${quorum(f.voterCount - 1)} healthy members would remain`;
    return waitPlan("ScalingDown", message);
  }
  if (chosen === undefined) {
    const step = { kind: "latch", set: { removing: victim.name } } as const;
    return stepPlan(step, "ScalingDown", `${victim.name} will be removed`);
  }
  const move = victim === f.leader ? handOver(f, victim) : undefined;
  if (move !== undefined) return move;
  const step = { kind: "memberRemove", member: victim.name, id: victim.peer.id } as const;
  return stepPlan(step, "ScalingDown", `removing ${victim.name}`);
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
