/**
 * Reports a pod that admission or the scheduler keeps out, and how to fix that. These checks need
 * no quorum.
 *
 * `observed.next` has the members that a restore or recovery starts beside the present ones.
 *
 * Terms: src/operator/DESIGN.md#terms
 */

import {
  advise,
  commandRemedy,
  explain,
  hasOwnData,
  type Problem,
  repairRemedy,
  sideOf,
} from "../../types/index.ts";
import { restoreResourcesAdvice, seedJobName } from "../objects/index.ts";
import type { ObservedJob, ObservedMember } from "../observe/types.ts";
import { type Facts, isRemoved } from "./facts/facts.ts";
import { goneNodeText } from "./facts/loss.ts";
import type { Diagnosis } from "./types.ts";

const freeCapacity = repairRemedy("RunPod", "make room on a node");

export function podProblem({ observed: { podFault: found } }: Facts): Problem | undefined {
  if (found === undefined) return undefined;
  if (found.reason !== "PodRefused") return { reason: found.reason, ...explain(found.message) };
  const admit = repairRemedy(
    "RunPod",
    "Change that policy, or satisfy it in spec.resources, spec.pod or spec.job",
  );
  return {
    reason: found.reason,
    ...explain(
      found.message,
      advise`${admit}`,
      found.isOfRestore && advise`${restoreResourcesAdvice}`,
    ),
  };
}

const hasDisk = ({ volume }: ObservedMember): boolean => volume !== undefined && !volume.lost;

export function pendingPod(facts: Facts): Diagnosis | undefined {
  const pending = facts.members.filter((it) => it.pod?.unschedulable && !isRemoved(facts, it));
  const members = pending.filter((it) => it.goneNode === undefined);
  const nextSeed = facts.observed.next?.members.find((it) => it.pod?.unschedulable && hasDisk(it));
  const member = members.find(hasDisk) ?? nextSeed ?? members[0];
  if (member === undefined) return withoutNode(facts, pending);
  if (member.goneNode !== undefined) return strandedSeed(facts, member);
  if (!hasDisk(member)) {
    const advice = explain(
      `${member.name} cannot start, because its volume is gone`,
      "The operator can replace it only while the others have a quorum. Without one, follow problem QuorumLost",
    );
    return { reason: "MemberPending", ...advice, members };
  }
  // Without a member list, a voter would look like a member that has yet to be added.
  const isJoining =
    facts.observed.live !== undefined && !facts.voters.includes(member) && member !== nextSeed;
  const elsewhere =
    isJoining &&
    member.volume?.capacity !== undefined &&
    advise`It has no vote yet, so deleting its volume loses no write. If that is in the wrong zone, run kubectl -n ${facts.cluster.metadata.namespace} delete pvc ${member.volume.name}`;
  const advice = explain(
    `${member.name} waits for a node`,
    member.pod?.stuck,
    advise`To start it, ${freeCapacity}, or change spec.resources or spec.pod`,
    elsewhere,
  );
  return { reason: "MemberPending", ...advice, members };
}

const goneNodeCause = (member: ObservedMember): string =>
  `${member.name} cannot start, because ${goneNodeText(member)}`;

/**
 * For the seed of a restore or recovery whose Node is gone. A recovery gets no advice here, because
 * problem QuorumLost names the other disks.
 */
function strandedSeed(facts: Facts, seed: ObservedMember): Diagnosis {
  const cancel = commandRemedy(sideOf(facts.cluster), ["restore", "--cancel"]);
  const isRestore = facts.status.transition?.kind === "Restore";
  const advice = explain(
    goneNodeCause(seed),
    isRestore && advise`Before you restore again, ${cancel}`,
  );
  return { reason: "MemberPending", ...advice, members: [] };
}

/**
 * For pending members whose Nodes are gone, so that free capacity would not help. A voter is
 * reported as NodeUnreachable, MemberLost or QuorumLost instead.
 */
function withoutNode(facts: Facts, pending: readonly ObservedMember[]): Diagnosis | undefined {
  const hasData = hasOwnData(facts.life);
  if (hasData && facts.observed.live === undefined) return undefined;
  const members = pending.filter((it) => !facts.voters.includes(it));
  const [member] = members;
  if (member === undefined) return undefined;
  const cause = goneNodeCause(member);
  if (hasData) {
    const advice = explain(
      cause,
      "It has no vote yet, and is replaced after spec.repair.gracePeriod",
    );
    return { reason: "MemberPending", ...advice, members };
  }
  // The PVC comes first, or the operator would create the StatefulSet again.
  const command = `run kubectl -n ${facts.cluster.metadata.namespace} delete pvc/${member.volume?.name} statefulset/${member.name}`;
  const dropSeed = repairRemedy("DeleteSeed", command, "the data on that volume");
  const advice = explain(cause, advise`To form the cluster on another node, ${dropSeed}`);
  return { reason: "MemberPending", ...advice, members };
}

export function seedJobProblem(
  seed: string,
  { stuck, unschedulable }: ObservedJob,
  isRestore: boolean,
): Problem {
  const advice = explain(
    `seed Job ${seedJobName(seed)} does not start`,
    stuck,
    unschedulable &&
      advise`To start it, ${freeCapacity}, or change spec.resources, spec.pod or spec.storage`,
    isRestore && advise`${restoreResourcesAdvice}`,
  );
  return { reason: "SeedJobStuck", ...advice };
}

/** For a plan that stops before it reaches the seed, as under spec.paused. */
export function stuckSeedJob(facts: Facts): Problem | undefined {
  const members = [...facts.members, ...(facts.observed.next?.members ?? [])];
  const member = members.find(({ job }) => job?.stuck !== undefined && job.report === undefined);
  if (member?.job?.stuck === undefined) return undefined;
  return seedJobProblem(member.name, member.job, facts.status.transition?.kind === "Restore");
}
