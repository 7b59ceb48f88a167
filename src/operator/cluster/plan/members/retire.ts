/**
 * Replaces a voter that is not lost: one that stays sick, or one that has other storage than the spec
 * asks for. This stage latches the member in `replacing` and removes it. The stages for scaling add
 * its successor, before the removal if `places` says so. See
 * src/operator/cluster/DESIGN.md#sick-members.
 */

import { isHandingOver, type Replacing } from "../../../types/index.ts";
import { causeSick, causeStorage, wantedQuotaBytes } from "../../objects/index.ts";
import type { ObservedMember } from "../../observe/types.ts";
import { areOthersHealthy, type Facts, isHealthy, stepPlan, waitPlan } from "../facts.ts";
import { isRetirement, lossOf } from "../loss.ts";
import { isUnderWay } from "../recovery/phases.ts";
import type { LatchSet, Plan } from "../types.ts";
import { isRolledOut } from "../update/rollout.ts";
import { handOver } from "../update/template.ts";
import { isMembershipSettled } from "./hibernation.ts";
import { misfits, oversized, sizeProblem } from "./other-storage.ts";
import { hasVotingSuccessor, isDueAsSick, sicknessOf, symptomOf } from "./sick.ts";

const reason = "ReplacingMember";

const latch = (set: LatchSet, message: string): Plan =>
  stepPlan({ kind: "latch", set }, reason, message);

/** Needs a live member list. */
export function retire(f: Facts): Plan | undefined {
  const { replacing, removing } = f.status;
  const m = f.voters.find(({ name }) => name === replacing?.member);
  if (replacing !== undefined && (m === undefined || !isRetirement(replacing))) return undefined;
  // A second operator may be removing it, so no other member must leave in its place.
  if (m !== undefined && removing === m.name && f.voterCount > f.cluster.spec.replicas) {
    const removal = remove(f, m);
    if (removal !== undefined) return removal;
  }
  const next = nextToLeave(f, m);
  if (next?.member === replacing?.member && next?.cause === replacing?.cause) {
    return m && remove(f, m);
  }
  const message = next ? `replacing ${next.member}: ${next.message}` : `${m?.name} stays`;
  return latch(
    { replacing: next, ...(m && removing === m.name && { removing: undefined }) },
    message,
  );
}

/** `present` is the member that is latched. A lost member is replaced first, and then a sick one. */
function nextToLeave(f: Facts, present: ObservedMember | undefined): Replacing | undefined {
  if (f.voters.some((m) => lossOf(f.cluster, m) !== undefined)) return undefined;
  const since = f.context.now;
  // Surplus members leave by scaling, and missing ones join first.
  const isWhole = f.voterCount === f.cluster.spec.replicas && f.status.removing === undefined;
  const due = present || isWhole ? f.voters.filter((m) => isDueAsSick(f, m)) : [];
  const [slow] = hasVotingSuccessor(f) && present ? [present] : isBusyOtherwise(f) ? [] : due;
  const sick = due.find((m) => !isHealthy(m)) ?? slow;
  if (sick !== undefined) {
    return { member: sick.name, cause: causeSick, message: symptomOf(f, sick), since };
  }
  // A new member starts with the spec's template, so a change that is held back or fails must not spread.
  const mayBegin = isWhole && isMembershipSettled(f) && isRolledOut(f) && f.strangers.length === 0;
  const mayGoOn = present !== undefined && f.status.replacing?.cause === causeStorage;
  if (!(mayBegin || mayGoOn) || isBusyOtherwise(f) || sizeProblem(f) !== undefined)
    return undefined;
  const turn = (m: ObservedMember): number =>
    m === present ? -2 : sicknessOf(f, m) ? -1 : Number(m === f.leader);
  const [m] = misfits(f).sort((a, b) => turn(a) - turn(b));
  const message = "its volume is not what spec.storage asks for";
  return m && { member: m.name, cause: causeStorage, message, since };
}

/** These need a settled membership, or replace the volumes anyway. A replacement of a member that serves gives way. */
function isBusyOtherwise({ cluster, status: { transition } }: Facts): boolean {
  if (cluster.spec.hibernation?.enabled === true || isHandingOver(cluster)) return true;
  return transition !== undefined && isUnderWay(transition);
}

/** Undefined while its successor has to join first, or another member is not healthy. */
function remove(f: Facts, m: ObservedMember): Plan | undefined {
  if (m.peer === undefined || f.voterCount < f.places || !areOthersHealthy(f, m)) return undefined;
  if (f.status.removing !== m.name) {
    // Clear `joining` of a member that has just been promoted, so that it is not added again.
    const joined = f.status.joining === m.name && { joining: undefined };
    return latch({ removing: m.name, ...joined, ...lowerQuota(f, m) }, `${m.name} will be removed`);
  }
  if (m === f.leader) {
    return (
      handOver(f, m) ?? waitPlan(reason, `waiting for a member that can lead in place of ${m.name}`)
    );
  }
  const step = { kind: "memberRemove", member: m.name, id: m.peer.id } as const;
  return stepPlan(step, reason, `removing ${m.name}`);
}

/** The default quota follows the size when the last larger volume leaves. A rolling change applies it. */
function lowerQuota(f: Facts, m: ObservedMember): LatchSet {
  const [last, another] = oversized(f);
  const quota = wantedQuotaBytes(f.cluster);
  const isLast = last === m.volume && another === undefined && sizeProblem(f) === undefined;
  return isLast && quota < (f.status.defaultQuotaBytes ?? 0) ? { defaultQuotaBytes: quota } : {};
}
