/**
 * Tracks a rolling change: its progress, its failure, and which members it may restart.
 *
 * A StatefulSet or pod is stale if its digest is not `facts.templateDigest`.
 *
 * Terms: src/operator/DESIGN.md#terms
 */

import {
  advise,
  explain,
  type FailedTemplate,
  type Problem,
  repairRemedy,
} from "../../../types/index.ts";
import {
  graceSeconds,
  graceSecondsDefault,
  initialMemoryMiB,
  quorum,
} from "../../objects/index.ts";
import type { ObservedMember } from "../../observe/types.ts";
import { lacksAccess } from "../facts/credentials.ts";
import { type Facts, isHealthy, isInPreferredZone, isRemoved } from "../facts/facts.ts";
import { lossOf } from "../facts/loss.ts";

/** A member that is unhealthy for this long has failed to start, even if its pod shows no cause. */
const startMsMax = 180_000;
/** Longer than the old pod's default grace period. */
const podMsMax = 45_000;

/** Its StatefulSet has another template than the spec asks for. */
export const isStatefulSetStale = (facts: Facts, member: ObservedMember): boolean =>
  member.statefulSet !== undefined &&
  !member.statefulSet.deleting &&
  member.statefulSet.digest !== facts.templateDigest;

/** Its pod has another template than its StatefulSet. */
export const isPodStale = (member: ObservedMember): boolean =>
  member.pod !== undefined &&
  !member.pod.deleting &&
  (member.statefulSet?.digest !== member.pod.digest || member.restartDue === true);

export const isStale = (facts: Facts, member: ObservedMember): boolean =>
  isStatefulSetStale(facts, member) || isPodStale(member);

/** It has the spec's template and is not healthy. Neither its node nor its data is the cause. */
const isDownWithTemplate = (facts: Facts, member: ObservedMember): boolean =>
  member.statefulSet?.digest === facts.templateDigest &&
  !isPodStale(member) &&
  !isHealthy(member) &&
  !isRemoved(facts, member) &&
  member.pod?.unreachable === undefined &&
  member.goneNode === undefined &&
  lossOf(facts.cluster, member) === undefined;

function isOverdue(facts: Facts, member: ObservedMember, limitMs = startMsMax): boolean {
  const since = facts.status.members?.find(({ name }) => name === member.name)?.unhealthySince;
  if (since === undefined || member.pod?.justCreatedOrDeleted === true) return false;
  // A member is also unhealthy while its old pod stops, which the spec may allow to take longer.
  const extraMs = 1000 * Math.max(0, graceSeconds(facts.cluster) - graceSecondsDefault);
  return Date.parse(facts.context.now) - Date.parse(since) > limitMs + extraMs;
}

/** Its StatefulSet makes no pod, as when admission refuses the template. */
export const getsNoPod = (facts: Facts, member: ObservedMember): boolean =>
  member.pod === undefined && isOverdue(facts, member, podMsMax);

function doesNotStart(facts: Facts, member: ObservedMember): boolean {
  if (!isDownWithTemplate(facts, member) || member.pod?.deleting === true) return false;
  // The operator has raised this pod's memory request by itself, and will lower it again. The spec
  // is not at fault.
  if (member.pod?.memory?.insufficientMemory && member.pod.memory.templateMiB > initialMemoryMiB)
    return false;
  return (
    member.pod?.stuck !== undefined ||
    (member.probe === undefined && !lacksAccess(facts) && isOverdue(facts, member))
  );
}

const isRestarting = (facts: Facts, member: ObservedMember): boolean =>
  isDownWithTemplate(facts, member) && !doesNotStart(facts, member) && !isOverdue(facts, member);

/** Every voter is healthy and has the spec's template. */
export const isRolledOut = (facts: Facts): boolean =>
  facts.voters.length > 0 &&
  facts.voters.every((it) => isHealthy(it) && it.pod?.digest === facts.templateDigest);

/** For status.provenTemplate: the digest with which all voters were last healthy. */
export const provenTemplate = (facts: Facts): string | undefined =>
  isRolledOut(facts) ? facts.templateDigest : facts.status.provenTemplate;

/**
 * For status.failedTemplate. The record outlives its member. It ends when the spec asks for another
 * template, when that member starts after all, or when every member runs with the template.
 */
export function failedTemplate(facts: Facts): FailedTemplate | undefined {
  const known =
    facts.status.failedTemplate?.digest === facts.templateDigest
      ? facts.status.failedTemplate
      : undefined;
  const failing = facts.members.find((it) => doesNotStart(facts, it));
  const proven = provenTemplate(facts) ?? facts.templateDigest;
  const isChanged =
    proven !== facts.templateDigest || facts.members.some((it) => isStatefulSetStale(facts, it));
  if (!isChanged) return undefined;
  if (failing !== undefined) {
    const message = failing.pod?.stuck ?? (failing.pod ? "it does not answer" : "it gets no pod");
    return { digest: facts.templateDigest, member: failing.name, message };
  }
  return facts.members.some((it) => it.name === known?.member && isHealthy(it)) ? undefined : known;
}

/** What to do about a failed template. */
export const correctTemplate = advise`To start it, ${repairRemedy("CorrectSpec", "correct the change or take it back")}`;

/**
 * Set if a member did not start with the spec's template, and no other member may restart for it.
 * That applies to one or two voters, where a failed restart ends the quorum.
 */
export function failedTemplateProblem(facts: Facts): Problem<"TemplateFailed"> | undefined {
  const voters =
    facts.voterCount || (facts.status.members ?? []).filter((it) => !it.learner).length;
  const failed = voters <= 2 ? failedTemplate(facts) : undefined;
  if (failed === undefined) return undefined;
  const advice = explain(
    `${failed.member} did not start with the changed spec`,
    `Cause: ${failed.message}`,
    "No other member restarts for it, since another failure would stop all writes",
    correctTemplate,
    advise`If the cause has passed, any change of spec.pod.annotations tries again`,
  );
  return { reason: "TemplateFailed", ...advice };
}

/**
 * The voters beyond the wanted number, in the order in which they leave.
 *
 * The order must stay the same from one reconcile to the next, because a rolling change skips the
 * members that will leave. So each is chosen among those that the earlier ones leave behind. For
 * example, five voters shrink to three, with two in zone x, two in y and one in z. The first to
 * leave is from x or y. The second is chosen among the remaining four, so it comes from the other
 * of those zones, and each zone keeps one voter.
 */
export function surplus(facts: Facts): ObservedMember[] {
  const isRolling = facts.voters.some((it) => isStale(facts, it));
  const zoneOf = ({ name }: ObservedMember): string | undefined =>
    facts.observed.nodes?.zones.get(name);
  /**
   * The member with the lowest score leaves. The criteria are the digits of one number, so each
   * outweighs all later ones. Unknown zones count as one zone.
   */
  const scoreToStay = (member: ObservedMember, rest: readonly ObservedMember[]): number =>
    [
      member.name !== facts.status.removing,
      isHealthy(member) || member === facts.leader || (isRolling && isRestarting(facts, member)),
      lossOf(facts.cluster, member) === undefined,
      member.probe?.sick === undefined,
      rest.filter((other) => zoneOf(other) !== zoneOf(member)).length,
      rest.filter((other) => other.pod?.node !== member.pod?.node).length,
      // Members that a rolling change has reached stay, so that the choice holds during that change.
      !isStale(facts, member),
      !isStatefulSetStale(facts, member),
      zoneOf(member) !== undefined,
      isInPreferredZone(facts, member),
      // A leader transfers its leadership before it restarts, and that must not change who stays.
      member === facts.leader && !isPodStale(member),
      member.name === facts.status.seed,
    ].reduce<number>((sum, digit) => rest.length * sum + Number(digit), 0);
  const leaving: ObservedMember[] = [];
  for (let count = facts.voterCount; count > facts.targetVoters; count--) {
    const rest = facts.voters.filter((it) => !leaving.includes(it));
    const order = rest.toSorted(
      (a, b) => scoreToStay(a, rest) - scoreToStay(b, rest) || (a.name < b.name ? 1 : -1),
    );
    leaving.push(...order.slice(0, 1));
  }
  return leaving;
}

/** Whether the members that stay restart while the surplus ones still help to keep the quorum. */
export function restartsFirst(facts: Facts): boolean {
  if (facts.status.removing !== undefined || failedTemplate(facts) !== undefined) return false;
  if (facts.voterCount - 1 < quorum(facts.voterCount)) return false;
  return facts.voters.every((it) => isHealthy(it) || isRestarting(facts, it));
}
