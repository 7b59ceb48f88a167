/**
 * Raises the members' memory requests ahead of the data. See
 * src/operator/cluster/plan/sizes/DESIGN.md#memory.
 *
 * This applies to clusters without spec.resources. The operator first resizes the running pods in
 * place. It then records the request in status.memoryRequestMiB (it "latches" it), and at last
 * writes it to the StatefulSets' templates. If a pod does not fit, it lowers the requests again.
 */

import { explainStop, type Problem, render, withLines } from "../../../types/index.ts";
import {
  latchedMemoryRequestMiB,
  podName,
  type SetSpec,
  withMemoryRequest,
} from "../../objects/index.ts";
import type { ObservedMember } from "../../observe/types.ts";
import { lacksCapacity, neededMemoryMiB, raisedFromMiB } from "../../observe/workloads/memory.ts";
import {
  deleteStep,
  type Facts,
  hasQuorum,
  isBriefOutage,
  isHealthy,
  isRemoved,
  msSince,
  stepPlan,
} from "../facts/facts.ts";
import { leastRequestMiB, requestObstacle } from "../facts/headroom.ts";
import type { Plan } from "../types.ts";
import { getsNoPod, isPodStale, isStatefulSetStale } from "../update/rollout.ts";
import { applyStatefulSet, onlyVoterWithoutPod } from "../update/template.ts";
import { isInMaintenanceWindow } from "../update/update-gate.ts";

const reason = "ResizingMemory";

/**
 * How long a pod stays Pending before its request is lowered. A Pending pod makes an autoscaler add
 * a node, which takes minutes.
 */
const autoscalerMs = 300_000;

const started = (facts: Facts): ObservedMember[] =>
  facts.members.filter((it) => it.statefulSet?.deleting === false && !isRemoved(facts, it));

/**
 * Sets the memory request in the template and nothing else. So a change of the spec that waits for
 * approval or for a maintenance window does not reach this member.
 */
function setRequest(facts: Facts, member: ObservedMember, requestMiB: number): Plan | undefined {
  if ((member.statefulSet?.memoryMiB ?? requestMiB) === requestMiB) return undefined;
  // `recorded` is the whole spec that the operator last wrote to the StatefulSet. Without it, the
  // step would apply the cluster's present spec.
  if (member.recorded === undefined && isStatefulSetStale(facts, member)) return undefined;
  const step = applyStatefulSet(facts, member, member.recorded);
  if (step?.kind !== "apply") return undefined;
  const object = {
    ...step.object,
    spec: withMemoryRequest(step.object.spec as SetSpec, requestMiB),
  };
  const message = `the next pod of ${member.name} requests ${requestMiB}Mi of memory`;
  return stepPlan({ ...step, object }, reason, message);
}

/**
 * The observation tries each resize as a server-side dry run (`observed.resizes`). Undefined unless
 * that has succeeded.
 */
function resize(
  facts: Facts,
  { name, pod }: ObservedMember,
  requestMiB: number | undefined,
): Plan | undefined {
  if (!requestMiB || !pod?.memory || facts.observed.resizes?.get(name)?.kind !== "possible")
    return undefined;
  const fromMiB = pod.memory.askedMiB;
  const step = {
    kind: "resizePod",
    name: podName(name),
    uid: pod.uid,
    fromMiB,
    requestMiB,
  } as const;
  const verb = requestMiB > fromMiB ? "raising" : "lowering";
  return stepPlan(step, reason, `${verb} the memory request of ${name} to ${requestMiB}Mi`);
}

/**
 * Why the member has no running pod: the scheduler lacks memory, or admission has refused the pod
 * with the flag `refusal`.
 */
function shortage(
  facts: Facts,
  member: ObservedMember,
  refusal: "isForMemory" | "isOverQuota",
): string | undefined {
  if (member.pod !== undefined)
    return member.pod.deleting ? undefined : member.pod.memory?.insufficientMemory;
  const fault = facts.observed.podFault;
  if (!getsNoPod(facts, member) || fault?.reason !== "PodRefused") return undefined;
  return fault[refusal] ? render(fault.message) : undefined;
}

/**
 * Resizes pods back to the request in their templates, if a member gets no pod. A raise that has
 * not reached the template was never granted to all members at once, so it may be what keeps that
 * member out.
 */
function revertRaise(facts: Facts): Plan | undefined {
  if (!facts.members.some(lacksCapacity)) return undefined;
  return started(facts)
    .map((it) => resize(facts, it, raisedFromMiB(it)))
    .find(Boolean);
}

/**
 * Starts a member that gets no pod with the lowest request. It first sets status.memoryRefusal, so
 * that no member restarts for more memory until the spec changes.
 */
function startWithLess(facts: Facts, member: ObservedMember, cause: string): Plan | undefined {
  // Do not wait during a scale-down. It removes unhealthy members first, so it would take the
  // Pending member even if that is the only one in its zone.
  const canWait =
    facts.members.includes(member) &&
    facts.voterCount <= facts.targetVoters &&
    (hasQuorum(facts) || isBriefOutage(facts));
  if (canWait && msSince(facts, member.pod?.createdAt) < autoscalerMs) return undefined;
  const leastMiB = leastRequestMiB(facts.observed);
  const requestMiB =
    (member.pod ? member.pod.memory?.templateMiB : member.statefulSet?.memoryMiB) ?? 0;
  if (requestMiB <= leastMiB) return undefined;
  const { generation = 0 } = facts.cluster.metadata;
  if (facts.status.memoryRefusal?.generation !== generation) {
    const message = `${member.name} could not start with a request of ${requestMiB}Mi (${cause})`;
    return stepPlan(
      { kind: "latch", set: { memoryRefusal: { message, generation } } },
      reason,
      message,
    );
  }
  if (member.pod === undefined || member.statefulSet?.memoryMiB !== leastMiB)
    return setRequest(facts, member, leastMiB);
  const step = deleteStep("Pod", podName(member.name), member.pod.uid);
  return stepPlan(step, reason, `starting ${member.name} with a request of ${leastMiB}Mi`);
}

/** Lowers memory requests if a member gets no pod for lack of memory. It needs no quorum. */
export function lowerMemory(facts: Facts): Plan | undefined {
  if (latchedMemoryRequestMiB(facts.cluster) === undefined) return undefined;
  // `observed.next` has the new members of a restore or a recovery in progress.
  for (const member of [...started(facts), ...(facts.observed.next?.members ?? [])]) {
    const cause = shortage(facts, member, "isForMemory");
    const plan = cause && (revertRaise(facts) ?? startWithLess(facts, member, cause));
    if (plan) return plan;
  }
  return undefined;
}

/**
 * Stops a joining member while the only voter gets no pod. If the voter's pod is evicted, a joining
 * member's pending pod may take the capacity that it has freed. The cluster would then never serve
 * again, because no member can join without the voter.
 */
export function yieldToVoter(facts: Facts): Plan | undefined {
  const voter = onlyVoterWithoutPod(facts);
  if (!voter?.volume) return undefined;
  if (!voter.pod?.unschedulable && !shortage(facts, voter, "isOverQuota")) return undefined;
  const { name, statefulSet } = started(facts).find((it) => it !== voter) ?? {};
  if (name === undefined || statefulSet === undefined) return undefined;
  const step = deleteStep("StatefulSet", name, statefulSet.uid);
  return stepPlan(
    step,
    "StartingMember",
    `stopping ${name} until the only voter ${voter.name} has its pod`,
  );
}

/**
 * Requests rise only while every member has its pod. For example, a and b share a node, and b
 * restarts. The node then has enough free memory to grant a larger request to a. But b's new pod
 * needs that memory, and would stay Pending. The same holds for the replacement of a lost b.
 */
const haveAllTheirPods = (facts: Facts): boolean =>
  (facts.status.replacing === undefined || started(facts).length >= facts.cluster.spec.replicas) &&
  !facts.members.some(lacksCapacity) &&
  started(facts).every(({ pod }) => pod?.running && !pod.deleting);

/**
 * Resizes the running pods. New pods get the request once all have it, or if only a restart can
 * give it.
 */
export function raiseMemory(facts: Facts): Plan | undefined {
  const requestMiB = neededMemoryMiB(facts.observed);
  if (requestMiB === undefined || !haveAllTheirPods(facts)) return undefined;
  if (requestObstacle(facts.observed, requestMiB) !== undefined) return undefined;
  const raise = started(facts)
    .map((it) => resize(facts, it, requestMiB))
    .find(Boolean);
  if (raise !== undefined) return raise;
  const answer = (member: ObservedMember): string | undefined =>
    facts.observed.resizes?.get(member.name)?.kind;
  const { memoryRefusal } = facts.status;
  if (requestMiB === latchedMemoryRequestMiB(facts.cluster) && memoryRefusal === undefined)
    return undefined;
  const mayRestart =
    isInMaintenanceWindow(facts) && memoryRefusal?.generation !== facts.cluster.metadata.generation;
  const mayGetRequest = (member: ObservedMember): boolean =>
    member.probe !== undefined &&
    ((member.pod?.memory?.grantedMiB ?? requestMiB) >= requestMiB ||
      (mayRestart && answer(member) === "unsupported"));
  if (!started(facts).every(mayGetRequest)) return undefined;
  const set = { memoryRequestMiB: requestMiB, memoryRefusal: undefined };
  return stepPlan({ kind: "latch", set }, reason, `new pods request ${requestMiB}Mi of memory`);
}

/**
 * Sets each template's memory request to what its pod has been granted, or to the latched request
 * that its next pod is to get.
 */
export function templateMemory(facts: Facts): Plan | undefined {
  const latchedMiB = latchedMemoryRequestMiB(facts.cluster);
  const neededMiB = neededMemoryMiB(facts.observed);
  if (latchedMiB === undefined || neededMiB === undefined) return undefined;
  if (facts.voterCount < facts.targetVoters || !facts.voters.every(isHealthy)) return undefined;
  const leastMiB = facts.status.memoryRefusal === undefined ? latchedMiB : 0;
  const requestMiB = ({ pod }: ObservedMember): number =>
    Math.max(leastMiB, Math.min(neededMiB, Math.floor(pod?.memory?.grantedMiB ?? latchedMiB)));
  return facts.voters
    .filter((it) => !isPodStale(it) && !isStatefulSetStale(facts, it))
    .map((it) => setRequest(facts, it, requestMiB(it)))
    .find(Boolean);
}

export function memoryProblem(facts: Facts): Problem<"MemoryNotGranted"> | undefined {
  const neededMiB = neededMemoryMiB(facts.observed);
  if (neededMiB === undefined) return undefined;
  const [refusal] = started(facts).flatMap(({ name, pod }) => {
    const answer = facts.observed.resizes?.get(name);
    const why = answer?.kind === "refused" ? answer.message : pod?.memory?.pending;
    const isShort = (pod?.memory?.grantedMiB ?? neededMiB) < neededMiB;
    return why !== undefined && isShort ? `${name} does not get it (${why})` : [];
  });
  const cause =
    requestObstacle(facts.observed, neededMiB) ?? refusal ?? facts.status.memoryRefusal?.message;
  if (cause === undefined) return undefined;
  const risk = facts.members.some(lacksCapacity)
    ? ""
    : ". The member runs with less, so a node that is short of memory may evict it";
  const message = explainStop(
    withLines(
      `the data needs a memory request of ${neededMiB}Mi, which not every member gets`,
      `Cause: ${cause}${risk}`,
    ),
    "make room for the members, or set spec.resources",
  );
  return { reason: "MemoryNotGranted", message };
}
