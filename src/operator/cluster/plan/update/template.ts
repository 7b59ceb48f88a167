/**
 * Plans the members' StatefulSets and restarts: missing and edited ones, and rolling changes. See
 * src/operator/cluster/plan/update/DESIGN.md#rolling-changes.
 *
 * A StatefulSet or pod whose template digest is not the spec's is stale. The StatefulSets use
 * OnDelete, so the operator updates one, and then deletes its pod.
 */

import { type Problem, sharesMembersWithEtcd } from "../../../types/index.ts";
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
  isFitToLead,
  isHealthy,
  isInPreferredZone,
  isRemoved,
  staysDown,
  stepPlan,
  waitPlan,
} from "../facts/facts.ts";
import { awaitLeavingPod } from "../facts/leaving-pods.ts";
import type { Plan, Step } from "../types.ts";
import {
  failedTemplateProblem,
  getsNoPod,
  isPodStale,
  isStale,
  isStatefulSetStale,
  restartsFirst,
  surplus,
} from "./rollout.ts";
import { awaitApprovalOrWindow } from "./update-gate.ts";

/**
 * Applies `recorded`, the spec that the operator last wrote for this member, or else a StatefulSet
 * built from the cluster's spec. Undefined until the volume has the member's --initial-cluster.
 */
export function applyStatefulSet(
  facts: Facts,
  member: ObservedMember,
  recorded?: SetRecord,
): Step | undefined {
  const initialCluster = member.volume?.initialCluster;
  if (member.volume === undefined || initialCluster === undefined || member.volume.deleting)
    return undefined;
  const { token, name: claim } = member.volume;
  const params = { member: member.name, token, initialCluster, claim };
  const built = buildStatefulSet(facts.cluster, params, facts.context.defaultImage);
  const uid = member.statefulSet?.uid;
  if (recorded === undefined) return { kind: "apply", object: built, uid };
  const metadata = { ...built.metadata, annotations: { [annotationTemplate]: recorded.digest } };
  return { kind: "apply", object: { ...built, metadata, spec: recorded.spec }, uid };
}

/** Undoes manual changes. It needs no quorum and restarts no member. */
export function revertEditedStatefulSets(facts: Facts): Plan | undefined {
  const present = facts.members.filter((it) => !isRemoved(facts, it));
  for (const member of [...present, ...(facts.observed.next?.members ?? [])]) {
    if (
      member.edit === undefined ||
      member.statefulSet?.controlled !== true ||
      member.statefulSet.deleting
    )
      continue;
    const step = applyStatefulSet(facts, member, member.recorded);
    const what = member.edit === "stopped" ? "scaled to 0" : "changed";
    const message = `StatefulSet ${member.name} was ${what} by hand and is set back; to keep such a change, set spec.paused first`;
    if (step !== undefined) return stepPlan(step, "UndoingEdit", message);
  }
  return undefined;
}

/** Next step to give one member its new template: first the StatefulSet, then the pod. */
export function rollPod(facts: Facts, member: ObservedMember): Plan | undefined {
  if (isStatefulSetStale(facts, member)) {
    const step = applyStatefulSet(facts, member);
    if (step !== undefined)
      return stepPlan(step, "Updating", `applying the new template to ${member.name}`);
  }
  return restartPod(member);
}

function restartPod(member: ObservedMember): Plan | undefined {
  if (member.pod === undefined || !isPodStale(member)) return undefined;
  const isNew = member.statefulSet?.digest !== member.pod.digest;
  const message = `restarting ${member.name}${isNew ? " with its new template" : ""}`;
  return stepPlan(deleteStep("Pod", podName(member.name), member.pod.uid), "Updating", message);
}

/** The only voter, if it has no pod on a node. No other member is of use until it is back. */
export function onlyVoterWithoutPod(facts: Facts): ObservedMember | undefined {
  const [only, second] =
    facts.status.members?.filter((it) => it.id !== undefined && !it.learner) ?? [];
  if (second !== undefined || hasQuorum(facts) || sharesMembersWithEtcd(facts.cluster))
    return undefined;
  return facts.members.find(
    (it) => it.name === only?.name && it.statefulSet && !it.pod?.node && !it.pod?.running,
  );
}

/**
 * Creates the StatefulSet of a member that has an --initial-cluster but no StatefulSet. This starts
 * new members, and repairs after an operator crash, a manual deletion or an adoption.
 */
export function createMissingStatefulSets(facts: Facts): Plan | undefined {
  if (onlyVoterWithoutPod(facts) !== undefined) return undefined;
  for (const member of facts.members) {
    if (member.statefulSet !== undefined || member.volume?.initialCluster === undefined) continue;
    if (isRemoved(facts, member) || facts.status.removing === member.name) continue;
    const step = applyStatefulSet(facts, member, member.recorded);
    if (step === undefined) continue;
    return (
      awaitLeavingPod(facts, member.volume, "StartingMember") ??
      stepPlan(step, "StartingMember", `starting ${member.name}`)
    );
  }
  return undefined;
}

const votes = (member: ObservedMember): boolean =>
  member.pod?.deleting === false && member.probe?.leader !== undefined;

const containersRun = ({ pod }: ObservedMember): boolean =>
  pod?.running === true && pod.stuck === undefined;

/** Gives a broken member the new template at once, since that may fix it. Skips leaving members. */
export function retemplateBroken(facts: Facts): Plan | undefined {
  const leaving = surplus(facts);
  for (const member of facts.members) {
    if (member.statefulSet === undefined || !(isBroken(facts, member) || getsNoPod(facts, member)))
      continue;
    if (isRemoved(facts, member) || leaving.includes(member)) continue;
    // If only another container fails, the member still counts for the quorum.
    if (votes(member) && !facts.voters.every(votes)) continue;
    // A learner that does not run has nothing to lose. It may also be why the template seems to
    // fail, because the next joining member does not answer before this one is promoted.
    const isStoppedLearner = facts.learners.includes(member) && !containersRun(member);
    const isHeldBack = isStatefulSetStale(facts, member) && !isStoppedLearner;
    if (isHeldBack && failedTemplateProblem(facts) !== undefined) continue;
    // A member that is only restarting must not get a change that waits for approval or a
    // maintenance window. Otherwise every eviction would spread that change.
    const roll =
      awaitApprovalOrWindow(facts) && !staysDown(facts, member)
        ? restartPod(member)
        : rollPod(facts, member);
    if (roll !== undefined) return roll;
  }
  return undefined;
}

const stuckText = (member: ObservedMember): string =>
  member.pod?.stuck ? ` (${member.pod.stuck})` : "";

/**
 * Restarts one member at a time, and only while all others are healthy. The leader goes last, after
 * transferring its leadership. Surplus members are not restarted.
 */
export function update(facts: Facts): Plan | undefined {
  // While a change is held back, pods still restart with the templates that they have been given.
  const mayRetemplate = awaitApprovalOrWindow(facts) === undefined;
  const isDue = (member: ObservedMember): boolean =>
    mayRetemplate ? isStale(facts, member) : isPodStale(member);
  if (!facts.voters.some(isDue)) return undefined;
  // Add missing members first. They start with the new template and help to keep the quorum: two
  // members of three cannot afford a restart.
  if (facts.voterCount < facts.targetVoters) return undefined;
  const leaving = surplus(facts);
  if (leaving.length > 0 && !restartsFirst(facts)) return undefined;
  const hasTemplateFailed = failedTemplateProblem(facts) !== undefined;
  const stale = facts.voters.filter(
    (it) =>
      isDue(it) &&
      !leaving.includes(it) &&
      !(hasTemplateFailed && it.pod?.digest !== facts.templateDigest),
  );
  const next =
    stale.find((it) => it.pod === undefined) ??
    stale.find((it) => it !== facts.leader && !isStatefulSetStale(facts, it)) ??
    stale.find((it) => it !== facts.leader) ??
    stale[0];
  if (next === undefined) return leaving.length > 0 ? lastRestart(facts) : undefined;
  const others = facts.voters.filter((it) => it !== next && !isHealthy(it));
  if (others.length > 0 || facts.unmanaged.length > 0) {
    const names = [...others.map((it) => it.name), ...facts.unmanaged.map((it) => it.id)].join(
      ", ",
    );
    return {
      ...waitPlan(
        "Updating",
        `waiting for ${names} to become healthy before ${next.name} restarts`,
      ),
      // Report a problem only if a member stays down for longer than a restart takes.
      ...(others.some((it) => staysDown(facts, it)) ? { problem: unhealthyProblem(others) } : {}),
    };
  }
  const gated = facts.voters.find((it) => it !== next && it.pod?.awaitsReadinessGate);
  if (gated !== undefined) {
    return waitPlan(
      "Updating",
      `waiting for the readiness gate of ${gated.name} before ${next.name} restarts`,
    );
  }
  if (mayRetemplate && isStatefulSetStale(facts, next)) return rollPod(facts, next);
  return (next === facts.leader ? transferLeadership(facts, next) : undefined) ?? restartPod(next);
}

/** Surplus members stay until the last restart has succeeded. */
function lastRestart(facts: Facts): Plan | undefined {
  const member = facts.voters.find((voter) => !isHealthy(voter));
  return (
    member &&
    waitPlan("Updating", `waiting for ${member.name} to become healthy before members leave`)
  );
}

const unhealthyProblem = (members: readonly ObservedMember[]): Problem => ({
  reason: "MemberUnhealthy",
  message: `not healthy: ${members.map((it) => `${it.name}${stuckText(it)}`).join(", ")}`,
});

/**
 * Moves the leadership to a voter that is well: a restarted one, in the preferred zone if possible.
 * Undefined if there is none.
 */
export function transferLeadership(facts: Facts, from: ObservedMember): Plan | undefined {
  const candidates = facts.voters
    .filter((it) => it !== from && isFitToLead(it))
    .sort((a, b) => Number(isInPreferredZone(facts, b)) - Number(isInPreferredZone(facts, a)));
  const nextLeader =
    candidates.find((it) => it.pod?.digest === facts.templateDigest) ?? candidates[0];
  if (nextLeader?.peer === undefined) return undefined;
  return stepPlan(
    { kind: "moveLeader", from: from.name, to: nextLeader.name, id: nextLeader.peer.id },
    "MovingLeader",
    `moving the leadership from ${from.name} to ${nextLeader.name}`,
  );
}
