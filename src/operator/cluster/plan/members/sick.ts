/**
 * Reports sick members, and decides whether one is due to be replaced. See
 * src/operator/cluster/DESIGN.md#sick-members.
 */

import { timeText } from "../../../runtime/index.ts";
import { droppedAdvice, isMixed, type MemberStatus } from "../../../types/index.ts";
import { causeSick, labelDetached, labelLost } from "../../objects/index.ts";
import type { ObservedMember } from "../../observe/types.ts";
import { areOthersHealthy, type Facts, isHealthy, msSince } from "../facts.ts";
import { graceMs } from "../loss.ts";
import type { Diagnosis } from "../types.ts";

/** After this many replacements, new volumes evidently do not help. Lost members have their own limit. */
export const sickVolumesMax = 3;

const symptoms = new Map([
  ["DiskHung", "a write to its disk does not return"],
  ["DiskSlow", "its disk is much slower than the others'"],
  ["ApplyBehind", "it applies writes much later than the others"],
]);

/** For status.members. A sick member that falls silent stays sick, until it has a new pod. */
export function sicknessOf(f: Facts, { name, pod, probe }: ObservedMember): MemberStatus["sick"] {
  const last = f.status.members?.find((m) => m.name === name)?.sick;
  if (probe?.sick === undefined) {
    // `log` is from the page that would have reported the sickness.
    return probe?.log === undefined && pod?.young === false ? last : undefined;
  }
  const beganMs = Date.parse(f.context.now) - 1000 * Math.floor(probe.sick.seconds);
  return { cause: probe.sick.cause, since: last?.since ?? timeText(beganMs) };
}

/** Completes the sentence "member a-x is sick: ". */
export function symptomOf(f: Facts, m: ObservedMember): string {
  const { cause = "", since } = sicknessOf(f, m) ?? {};
  return `${symptoms.get(cause) ?? "it says so"} (${cause} since ${since})`;
}

/** The member's own clock has to agree, because it may have been well between two observations. */
function staysSick(f: Facts, m: ObservedMember): boolean {
  const sick = sicknessOf(f, m);
  const ownMs = 1000 * (m.probe?.sick?.seconds ?? Number.POSITIVE_INFINITY);
  return sick !== undefined && Math.min(msSince(f, sick.since), ownMs) >= graceMs(f.cluster);
}

/**
 * Whether the successor of a sick member votes. That member then leaves even if it says that it is
 * well, because it cannot prove its sickness until the new voter has reported faster syncs.
 */
export const hasVotingSuccessor = (f: Facts): boolean =>
  f.status.replacing?.cause === causeSick && f.voterCount > f.cluster.spec.replicas;

/** Why this member would not be replaced even after the grace period. Undefined if it would. */
function obstacle(f: Facts, m: ObservedMember): string | undefined {
  const { spec, metadata } = f.cluster;
  const { automatic, sickMembers = f.status.resilienceDefaults !== undefined } = spec.repair ?? {};
  if (automatic === false) return "spec.repair.automatic is false";
  if (!sickMembers) return "spec.repair.sickMembers is not true";
  const isDefault = spec.repair?.sickMembers === undefined;
  const dropped = isDefault ? droppedAdvice(f.cluster, "spec.repair.sickMembers") : undefined;
  if (dropped !== undefined) return dropped;
  if (isMixed(f.cluster)) return "the import has to end first";
  if ((f.observed.sickVolumes ?? 0) >= sickVolumesMax) {
    return `${f.observed.sickVolumes} sick members were replaced already, so look for a common cause; then delete their volumes (kubectl get pvc -l ${labelDetached}=${metadata.name},${labelLost}=${causeSick})`;
  }
  if (m.peer?.learner === true) return undefined;
  if (f.voterCount < 3) return "that needs at least three members";
  if (f.voterCount < spec.replicas) return "a missing member has to join first";
  // Its successor goes on joining. The removal waits until the others are healthy.
  const { member, cause } = f.status.replacing ?? {};
  if (member === m.name && cause === causeSick && isHealthy(m)) return undefined;
  if (!areOthersHealthy(f, m)) return "another member is not healthy";
  const isAlone = f.voters.every((other) => other === m || sicknessOf(f, other) === undefined);
  return isAlone || hasVotingSuccessor(f)
    ? undefined
    : "several members are sick, which suggests a common cause";
}

export const isDueAsSick = (f: Facts, m: ObservedMember): boolean =>
  staysSick(f, m) && obstacle(f, m) === undefined;

/** Needs a live member list. The message has no changing numbers, since each would cause a status write. */
export function sickProblem(f: Facts): Diagnosis | undefined {
  const [m, ...others] = [...f.voters, ...f.learners]
    .filter((it) => sicknessOf(f, it) !== undefined)
    .sort((a, b) => Number(isHealthy(a)) - Number(isHealthy(b)));
  if (m === undefined) return undefined;
  const also = others.length === 0 ? "" : ` (sick too: ${others.map((it) => it.name).join(", ")})`;
  const why = obstacle(f, m);
  const next = staysSick(f, m)
    ? "a new member takes its place, and its volume is kept"
    : "it is replaced if that lasts for spec.repair.gracePeriod";
  const message = `member ${m.name} is sick: ${symptomOf(f, m)}${also}; ${f.healthyVoters} of ${f.voterCount} members serve; ${why === undefined ? next : `it is not replaced: ${why}`}`;
  return { reason: "MemberSick", message, members: [m, ...others] };
}
