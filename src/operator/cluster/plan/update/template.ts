/**
 * Plans the members' StatefulSets and restarts: missing and edited ones, and rolling changes. See
 * src/operator/cluster/DESIGN.md#rolling-changes.
 */

import { isMixed, type Problem } from "../../../types/index.ts";
import {
  annotationTemplate,
  buildStatefulSet,
  podName,
  type SetRecord,
} from "../../objects/index.ts";
import type { ObservedMember } from "../../observe/types.ts";
import {
  deleteStep,
  type Facts,
  hasQuorum,
  isBroken,
  isHealthy,
  isRemoved,
  isWell,
  staysDown,
  stepPlan,
  waitPlan,
} from "../facts.ts";
import { isInPreferredZone } from "../members/zones.ts";
import type { Plan, Step } from "../types.ts";
import {
  getsNoPod,
  heldTemplate,
  isStale,
  podStale,
  restartsFirst,
  setStale,
  surplus,
} from "./rollout.ts";
import { heldChange } from "./update-gate.ts";

/**
 * Applies the recorded StatefulSet `given`, or else one built from the spec. Needs a join order.
 */
export function applySet(f: Facts, m: ObservedMember, given?: SetRecord): Step | undefined {
  const joinOrder = m.volume?.joinOrder;
  if (m.volume === undefined || joinOrder === undefined || m.volume.deleting) return undefined;
  const { token, name: claim } = m.volume;
  const order = { member: m.name, token, joinOrder, claim };
  const built = buildStatefulSet(f.cluster, order, f.context.defaultImage);
  const uid = m.statefulSet?.uid;
  if (given === undefined) return { kind: "apply", object: built, uid };
  const metadata = { ...built.metadata, annotations: { [annotationTemplate]: given.digest } };
  return { kind: "apply", object: { ...built, metadata, spec: given.spec }, uid };
}

/** Undoes manual changes. It needs no quorum and restarts no member. */
export function editedSets(f: Facts): Plan | undefined {
  const present = f.members.filter((m) => !isRemoved(f, m));
  for (const m of [...present, ...(f.observed.next?.members ?? [])]) {
    if (m.edit === undefined || m.statefulSet?.controlled !== true || m.statefulSet.deleting)
      continue;
    const step = applySet(f, m, m.given);
    const what = m.edit === "stopped" ? "scaled to 0" : "changed";
    const message = `StatefulSet ${m.name} was ${what} by hand and is set back; to keep such a change, set spec.paused first`;
    if (step !== undefined) return stepPlan(step, "UndoingEdit", message);
  }
  return undefined;
}

/** Next step to give one member its new template: first the StatefulSet, then the pod. */
export function rollPod(f: Facts, m: ObservedMember): Plan | undefined {
  if (setStale(f, m)) {
    const step = applySet(f, m);
    if (step !== undefined)
      return stepPlan(step, "Updating", `applying the new template to ${m.name}`);
  }
  return restartPod(m);
}

function restartPod(m: ObservedMember): Plan | undefined {
  if (m.pod === undefined || !podStale(m)) return undefined;
  const isNew = m.statefulSet?.digest !== m.pod.digest;
  const message = `restarting ${m.name}${isNew ? " with its new template" : ""}`;
  return stepPlan(deleteStep("Pod", podName(m.name), m.pod.uid), "Updating", message);
}

/** The only voter, if it has no pod on a node. No other member is of use until it is back. */
export function lockedOutVoter(f: Facts): ObservedMember | undefined {
  const [only, second] = f.status.members?.filter((m) => m.id !== undefined && !m.learner) ?? [];
  if (second !== undefined || hasQuorum(f) || isMixed(f.cluster)) return undefined;
  return f.members.find(
    (m) => m.name === only?.name && m.statefulSet && !m.pod?.node && !m.pod?.running,
  );
}

/**
 * Creates the StatefulSet of a member that has a join order but no StatefulSet. This starts new
 * members, and repairs after an operator crash, a manual deletion or an adoption.
 */
export function missingSets(f: Facts): Plan | undefined {
  if (lockedOutVoter(f) !== undefined) return undefined;
  for (const m of f.members) {
    if (m.statefulSet !== undefined || m.volume?.joinOrder === undefined) continue;
    if (isRemoved(f, m) || f.status.removing === m.name) continue;
    const step = applySet(f, m, m.given);
    if (step !== undefined) return stepPlan(step, "StartingMember", `starting ${m.name}`);
  }
  return undefined;
}

const votes = (m: ObservedMember): boolean =>
  m.pod?.deleting === false && m.probe?.leader !== undefined;

/** Gives a broken member the new template at once, since that may fix it. Skips leaving members. */
export function retemplateBroken(f: Facts): Plan | undefined {
  const leaving = surplus(f);
  for (const m of f.members) {
    if (m.statefulSet === undefined || !(isBroken(f, m) || getsNoPod(f, m))) continue;
    if (isRemoved(f, m) || leaving.includes(m)) continue;
    // If only another container fails, the member still counts for the quorum.
    if (votes(m) && !f.voters.every(votes)) continue;
    if (setStale(f, m) && heldTemplate(f) !== undefined) continue;
    // A member that is only restarting must not get a change that is held back.
    const roll = heldChange(f) && !staysDown(f, m) ? restartPod(m) : rollPod(f, m);
    if (roll !== undefined) return roll;
  }
  return undefined;
}

const stuckText = (m: ObservedMember): string => (m.pod?.stuck ? ` (${m.pod.stuck})` : "");

/**
 * Restarts one member at a time, and only while all others are healthy. The leader goes last, after
 * transferring its leadership. Surplus members are not restarted.
 */
export function update(f: Facts): Plan | undefined {
  // While a change is held back, pods still restart with the templates that they have been given.
  const mayRetemplate = heldChange(f) === undefined;
  const isDue = (m: ObservedMember): boolean => (mayRetemplate ? isStale(f, m) : podStale(m));
  if (!f.voters.some(isDue)) return undefined;
  // Add missing members first. They start with the new template and help to keep the quorum: two
  // members of three cannot afford a restart.
  if (f.voterCount < f.targetVoters) return undefined;
  const leaving = surplus(f);
  if (leaving.length > 0 && !restartsFirst(f)) return undefined;
  const isHeld = heldTemplate(f) !== undefined;
  const stale = f.voters.filter(
    (m) => isDue(m) && !leaving.includes(m) && !(isHeld && m.pod?.digest !== f.digest),
  );
  const next =
    stale.find((m) => m.pod === undefined) ??
    stale.find((m) => m !== f.leader && !setStale(f, m)) ??
    stale.find((m) => m !== f.leader) ??
    stale[0];
  if (next === undefined) return leaving.length > 0 ? lastRestart(f) : undefined;
  const others = f.voters.filter((m) => m !== next && !isHealthy(m));
  if (others.length > 0 || f.strangers.length > 0) {
    const names = [...others.map((m) => m.name), ...f.strangers.map((s) => s.id)].join(", ");
    return {
      ...waitPlan(
        "Updating",
        `waiting for ${names} to become healthy before ${next.name} restarts`,
      ),
      // Report a problem only if a member stays down for longer than a restart takes.
      ...(others.some((m) => staysDown(f, m)) ? { problem: unhealthyProblem(others) } : {}),
    };
  }
  const gated = f.voters.find((m) => m !== next && m.pod?.gated);
  if (gated !== undefined) {
    return waitPlan(
      "Updating",
      `waiting for the readiness gate of ${gated.name} before ${next.name} restarts`,
    );
  }
  if (mayRetemplate && setStale(f, next)) return rollPod(f, next);
  return (next === f.leader ? transferLeadership(f, next) : undefined) ?? restartPod(next);
}

/** Surplus members stay until the last restart has succeeded. */
function lastRestart(f: Facts): Plan | undefined {
  const m = f.voters.find((voter) => !isHealthy(voter));
  return m && waitPlan("Updating", `waiting for ${m.name} to become healthy before members leave`);
}

const unhealthyProblem = (members: readonly ObservedMember[]): Problem => ({
  reason: "MemberUnhealthy",
  message: `not healthy: ${members.map((m) => `${m.name}${stuckText(m)}`).join(", ")}`,
});

/** Moves the leadership to a voter that is well: a restarted one, in the preferred zone if possible. Undefined if there is none. */
export function transferLeadership(f: Facts, from: ObservedMember): Plan | undefined {
  const candidates = f.voters
    .filter((m) => m !== from && isWell(m))
    .sort((a, b) => Number(isInPreferredZone(f, b)) - Number(isInPreferredZone(f, a)));
  const successor = candidates.find((m) => m.pod?.digest === f.digest) ?? candidates[0];
  if (successor?.peer === undefined) return undefined;
  return stepPlan(
    { kind: "moveLeader", from: from.name, to: successor.name, id: successor.peer.id },
    "MovingLeader",
    `moving the leadership from ${from.name} to ${successor.name}`,
  );
}
