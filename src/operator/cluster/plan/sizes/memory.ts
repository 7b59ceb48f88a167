/** Raises the members' memory requests ahead of the data. See src/operator/cluster/DESIGN.md#memory. */

import type { Problem } from "../../../types/index.ts";
import {
  firstMemoryMiB,
  followingMemoryMiB,
  podName,
  withMemoryRequest,
} from "../../objects/index.ts";
import type { ObservedMember } from "../../observe/types.ts";
import { neededMemoryMiB } from "../../observe/workloads/memory.ts";
import { deleteStep, type Facts, isHealthy, isRemoved, stepPlan } from "../facts.ts";
import type { Plan } from "../types.ts";
import { getsNoPod, podStale, setStale } from "../update/rollout.ts";
import { applySet } from "../update/template.ts";
import { isInWindow } from "../update/update-gate.ts";

const reason = "ResizingMemory";

const started = (f: Facts): ObservedMember[] =>
  f.members.filter((m) => m.statefulSet?.deleting === false && !isRemoved(f, m));

/** Changes nothing else in the template, so a change that is held back does not spread. */
function setRequest(f: Facts, m: ObservedMember, requestMiB: number): Plan | undefined {
  if ((m.statefulSet?.memoryMiB ?? requestMiB) === requestMiB) return undefined;
  if (m.given === undefined && setStale(f, m)) return undefined;
  const step = applySet(
    f,
    m,
    m.given && { ...m.given, spec: withMemoryRequest(m.given.spec, requestMiB) },
  );
  return (
    step && stepPlan(step, reason, `the next pod of ${m.name} requests ${requestMiB}Mi of memory`)
  );
}

/** Why a raised request keeps the member from starting. */
function shortage(f: Facts, m: ObservedMember): string | undefined {
  const requestMiB = (m.pod ? m.pod.memory?.templateMiB : m.statefulSet?.memoryMiB) ?? 0;
  if (requestMiB <= firstMemoryMiB || m.pod?.deleting) return undefined;
  const trouble = f.observed.podTrouble;
  const isRefused =
    getsNoPod(f, m) && trouble?.reason === "PodRefused" && trouble.message.includes("memory");
  const cause = isRefused ? trouble.message : m.pod?.memory?.unplaced;
  return cause && `${m.name} could not start with a request of ${requestMiB}Mi (${cause})`;
}

/** Starts a member that finds no room with the first request instead. It needs no quorum. */
export function lowerMemory(f: Facts): Plan | undefined {
  const requestMiB = followingMemoryMiB(f.cluster);
  if (requestMiB === undefined) return undefined;
  for (const m of [...started(f), ...(f.observed.next?.members ?? [])]) {
    const message = shortage(f, m);
    if (message === undefined) continue;
    if (requestMiB > firstMemoryMiB) {
      const memoryRefusal = { message, generation: f.cluster.metadata.generation ?? 0 };
      return stepPlan(
        { kind: "latch", set: { memoryRequestMiB: firstMemoryMiB, memoryRefusal } },
        reason,
        message,
      );
    }
    const lowering = setRequest(f, m, requestMiB);
    if (lowering !== undefined) return lowering;
    if (m.pod === undefined || m.statefulSet?.memoryMiB !== requestMiB) continue;
    const step = deleteStep("Pod", podName(m.name), m.pod.uid);
    return stepPlan(step, reason, `starting ${m.name} with a request of ${requestMiB}Mi`);
  }
  return undefined;
}

/** Resizes the running pods. New pods get the request once all have it, or if only a restart can give it. */
export function raiseMemory(f: Facts): Plan | undefined {
  const requestMiB = neededMemoryMiB(f.observed);
  if (requestMiB === undefined) return undefined;
  const answer = (m: ObservedMember): string | undefined => f.observed.resizes?.get(m.name)?.kind;
  const { name, pod } = started(f).find((m) => answer(m) === "possible") ?? {};
  if (name !== undefined && pod !== undefined) {
    const step = { kind: "resizePod", name: podName(name), uid: pod.uid, requestMiB } as const;
    return stepPlan(step, reason, `raising the memory request of ${name} to ${requestMiB}Mi`);
  }
  const { memoryRefusal } = f.status;
  if (requestMiB === followingMemoryMiB(f.cluster) && memoryRefusal === undefined) return undefined;
  const mayRestart = isInWindow(f) && memoryRefusal?.generation !== f.cluster.metadata.generation;
  const gets = (m: ObservedMember): boolean =>
    m.probe !== undefined &&
    ((m.pod?.memory?.grantedMiB ?? requestMiB) >= requestMiB ||
      (mayRestart && answer(m) === "unsupported"));
  if (!started(f).every(gets)) return undefined;
  const set = { memoryRequestMiB: requestMiB, memoryRefusal: undefined };
  return stepPlan({ kind: "latch", set }, reason, `new pods request ${requestMiB}Mi of memory`);
}

/** Brings the templates to status.memoryRequestMiB. A rolling change does that too. */
export function templateMemory(f: Facts): Plan | undefined {
  const requestMiB = followingMemoryMiB(f.cluster);
  if (requestMiB === undefined || !f.voters.every(isHealthy)) return undefined;
  return f.voters
    .filter((m) => !podStale(m) && !setStale(f, m))
    .map((m) => setRequest(f, m, requestMiB))
    .find((plan) => plan !== undefined);
}

export function memoryProblem(f: Facts): Problem<"MemoryNotGranted"> | undefined {
  const neededMiB = neededMemoryMiB(f.observed);
  if (neededMiB === undefined) return undefined;
  const [cause = f.status.memoryRefusal?.message] = started(f).flatMap(({ name, pod }) => {
    const answer = f.observed.resizes?.get(name);
    const why = answer?.kind === "refused" ? answer.message : pod?.memory?.pending;
    const isShort = (pod?.memory?.grantedMiB ?? neededMiB) < neededMiB;
    return why !== undefined && isShort ? `${name} does not get it (${why})` : [];
  });
  if (cause === undefined) return undefined;
  const message = `make room for the members, or set spec.resources: the data needs a memory request of ${neededMiB}Mi, and ${cause}. The member runs with less, so a node that is short of memory may evict it`;
  return { reason: "MemoryNotGranted", message };
}
