/**
 * Plans a handover: follows the members' record, and runs the Job that closes or reopens them. See
 * src/operator/cluster/plan/pair/DESIGN.md#handovers.
 *
 * The members' record is the state of the handover in their replicated store, and status.handover
 * follows it. With `ifVoided`, the cluster reopens only if the Job can void the handover.
 *
 * In status.handover, `stored` means that the storage has the cluster's last entry. `bumped` means
 * that the cluster had closed, and therefore raised its revision when it reopened.
 */

import {
  type ClusterHandover,
  type EtcdBackupSchedule,
  failureOf,
  handoverReport,
  hasOwnData,
  hasReason,
  hasSucceeded,
  isClosed,
  isHandingOver,
  type Job,
  lastReopening,
} from "../../../types/index.ts";
import {
  buildHandoverJob,
  handoverCommand,
  needsNewSecrets,
  type PodActivity,
  reopeningClaimId,
} from "../../objects/index.ts";
import type { ObservedStandaloneJob } from "../../observe/types.ts";
import { type Facts, hasQuorum, stepPlan, waitPlan } from "../facts/facts.ts";
import { isBeforeSwitch } from "../facts/phases.ts";
import { deleteJobStep, deletionCauses, hasEnded, type JobRules, syncJob } from "../job.ts";
import { isMembershipSettled } from "../members/hibernation.ts";
import type { LatchSet, Plan } from "../types.ts";
import { consentTime } from "./consent-time.ts";

/** The CRD has the same limit. */
const usedMax = 100;
/** How long a consent to reopen waits for a Job that would void the handover, and gets no pod. */
const stuckMsMax = 60_000;

/** Adds the ID to status.usedHandovers, so that it acts only once even if it stays in the spec. */
export const markUsed = ({ status }: Facts, id: string): LatchSet => ({
  usedHandovers: [...new Set([id, ...(status.usedHandovers ?? [])])].slice(0, usedMax),
});

const reasonIn = ({ phase }: Pick<ClusterHandover, "phase">) =>
  phase === "Reopening" || phase === "Reopened" ? "Reopening" : "HandingOver";

/** `why` also becomes the message of a handover that has ended without closing the cluster. */
function enter(facts: Facts, next: Omit<ClusterHandover, "since">, why: string): Plan {
  const { message: _, ifVoided, ...rest } = next;
  const kept = { ...rest, ...(ifVoided && next.phase === "Reopening" && { ifVoided }) };
  const isOver = next.phase === "Withdrawn" || next.phase === "Failed";
  const handover = { ...kept, since: facts.context.now, ...(isOver && { message: why }) };
  const reopenedRevision = lastReopening(facts.cluster);
  const set = {
    handover: { ...handover, ...(reopenedRevision && { reopenedRevision }) },
    ...markUsed(facts, next.id),
    ...(next.phase === "Reopened" && next.bumped && reopenedEpoch(facts)),
  };
  return stepPlan({ kind: "latch", set }, reasonIn(next), `handover ${next.id}: ${why}`);
}

/**
 * For a side of a pair (spec.pair), which claims a numbered epoch in the storage whenever it begins
 * to serve. status.turn stores that epoch. The reopening Job has claimed one, unless a consent let
 * it continue without the storage. The number is left out here: `claimLate` repeats the claim with
 * the same ID, and records the answer.
 */
function reopenedEpoch(facts: Facts): LatchSet {
  const { cluster, intent } = facts;
  const { handover } = facts.status;
  if (intent.kind !== "Pair" || handover?.phase !== "Reopening") return {};
  return {
    turn: {
      claim: reopeningClaimId(cluster, handover),
      ...(!handover.ifVoided && { forcedAt: consentTime(facts) }),
    },
  };
}

/**
 * Returns a step or nothing, never a wait, so that repairs continue during a handover. report.ts
 * describes what the handover waits for.
 */
export function runHandover(facts: Facts): Plan | undefined {
  return (
    recordCloseOrReopening(facts) ??
    (isVoiding(facts) ? recordVoidingResult(facts) : recordJobResult(facts)) ??
    recordSpecRequest(facts) ??
    runJob(facts)
  );
}

/** Whether the cluster must not serve, because the standby has taken over or still may. */
export const staysClosed = ({ status: { handover } }: Facts): boolean =>
  handover?.phase === "Closed" || handover?.phase === "HandedOver" || handover?.ifVoided === true;

/**
 * Whether a recovery may have reopened a closed cluster by accident.
 *
 * A close is an entry in the Raft log, so only a quorum is sure to have it. For example, a and b
 * commit the close, the standby takes over, and both a and b are lost. The user recovers from c,
 * whose log ends before the close. c would start open, and take writes beside the standby: split
 * brain. So `keepClosed` closes it again, and the Services do not select it before that.
 */
export function mayHaveMissedClose(facts: Facts): boolean {
  const { transition } = facts.status;
  // The survivor runs from phase Growing on. A second recovery may replace that record before the
  // survivor is closed, and then fail, which leaves the survivor running. So on a closed cluster,
  // every recovery that has not completed counts.
  const isRecovered =
    transition?.kind === "Recovery" &&
    (transition.phase === "Growing" ||
      (transition.phase !== "Completed" && isClosed(facts.cluster)));
  return isRecovered && staysClosed(facts);
}

export function keepClosed(facts: Facts): Plan | undefined {
  const handover = facts.status.handover;
  if (handover === undefined || !mayHaveMissedClose(facts)) return undefined;
  const { record } = facts.observed.handover ?? {};
  const { live } = facts.observed;
  if (live === undefined || record?.phase === "Closed") return undefined;
  if (record === undefined) return waitPlan("Recovering", "reading whether the survivor is closed");
  if (record.phase === "Reopened" && record.id === handover.id) return undefined;
  const step = { kind: "close", id: handover.id, after: record.index } as const;
  return stepPlan(
    step,
    "Recovering",
    `closing the survivor, which has missed handover ${handover.id}`,
  );
}

function recordCloseOrReopening(facts: Facts): Plan | undefined {
  const { record } = facts.observed.handover ?? {};
  const handover = facts.status.handover;
  if (record === undefined) return undefined;
  const { id, standby, revision } = record;
  if (record.phase !== "Closed") {
    if (handover === undefined || !isClosed({ status: { handover } })) return undefined;
    const bumped = revision > (handover.revision ?? revision);
    const why = `the cluster serves again, from revision ${revision}`;
    return enter(facts, { ...handover, phase: "Reopened", revision, bumped }, why);
  }
  const own = handover?.id === id ? handover : undefined;
  if (own && isClosed({ status: { handover: own } })) return undefined;
  const phase = own?.phase === "Reopening" ? "Reopening" : "Closed";
  const next = { ...own, id, ...(standby && { standby }), phase, revision } as const;
  return enter(facts, next, `the cluster is closed at revision ${revision}`);
}

/** The Job, if it runs the command of the present phase. */
export function presentJob(facts: Facts): ObservedStandaloneJob | undefined {
  const { job } = facts.observed.handover ?? {};
  const handover = facts.status.handover;
  return handover &&
    job?.controlled &&
    job.source === handoverCommand(handover, isVoiding(facts)).join(" ")
    ? job
    : undefined;
}

/**
 * Whether the handover has to be ended in the storage, because the members have lost their quorum.
 * They may have closed without the operator seeing it, so only the storage knows whether the
 * standby has taken over. The same Job confirms a takeover that the handover's Job has missed.
 */
export function isVoiding(facts: Facts): boolean {
  const { handover, incident, demotion, transition } = facts.status;
  if (!handover?.standby || !incident || demotion || hasQuorum(facts)) return false;
  if (!isHandingOver(facts.cluster) || handover.phase === "HandedOver") return false;
  if (transition?.kind === "Recovery" && isBeforeSwitch(facts, transition)) return false;
  const isTaken = handoverSchedule(facts)?.status?.archive?.turn?.handover === handover.id;
  return isWithdrawn(facts) || handover.phase === "Reopening" || isTaken;
}

/**
 * Records the result of the Job that voids the handover. If the members come back closed later,
 * `recordCloseOrReopening` makes the handover Closed again.
 */
function recordVoidingResult(facts: Facts): Plan | undefined {
  const handover = facts.status.handover;
  if (handover === undefined) return undefined;
  const job = presentJob(facts);
  const { stuck, idleMs = 0 } = job ?? {};
  const report = handoverReport(job);
  const result = report?.kind === "Ended" ? report.result : undefined;
  const hasTried =
    (report && !hasReason(failureOf(job), "Interrupted")) ||
    (stuck && idleMs > stuckMsMax) ||
    handoverSchedule(facts) === undefined;
  const isForced = handover.phase === "Reopening" && !handover.ifVoided;
  if (result?.outcome === "Voided" || (isForced && hasTried)) {
    const { revision: _r, stored: _s, ...open } = handover;
    const risk = result ? "has taken over" : "may still take over";
    const how =
      result?.outcome === "Voided"
        ? "voided in the storage, because the quorum is lost"
        : `given up by consent, but ${handover.standby} ${risk}. Stop that cluster before this one serves`;
    return enter(facts, { ...open, phase: "Withdrawn" }, how);
  }
  if (result === undefined) return undefined;
  const taken = {
    ...handover,
    phase: "HandedOver",
    stored: true,
    revision: result.revision,
  } as const;
  return enter(facts, taken, `${handover.standby} has taken over`);
}

function recordJobResult(facts: Facts): Plan | undefined {
  const handover = facts.status.handover;
  const job = presentJob(facts);
  if (handover === undefined || job === undefined) return undefined;
  const { record, logged: statusInJobLog } = facts.observed.handover ?? {};
  const report = handoverReport(job);
  const result = report?.kind === "Ended" ? report.result : undefined;
  if ((handover.phase === "Closed" || handover.ifVoided) && result?.outcome === "Taken")
    return enter(
      facts,
      { ...handover, phase: "HandedOver", stored: true },
      `${handover.standby} has taken over`,
    );
  if (handover.phase === "Reopening") {
    if (result === undefined || record === undefined || record.phase === "Closed") return undefined;
    // The members may have closed and reopened between two reconciles.
    const { bumped = false, revision } = result;
    const why = bumped
      ? `the cluster serves again, from revision ${revision}`
      : "voided before it closed the cluster";
    return enter(
      facts,
      { ...handover, phase: "Reopened", bumped, ...(bumped && { revision }) },
      why,
    );
  }
  // HandoverUsed: the ID was used, voided or replaced, so the standby can no longer take over.
  const isUsed = hasReason(failureOf(job), "HandoverUsed");
  if (handover.phase === "Closed" && facts.intent.kind === "Pair" && isUsed)
    return enter(
      facts,
      { ...handover, phase: "Reopening", ifVoided: true },
      "nobody can take it any more",
    );
  if (handover.phase !== "Preparing") return undefined;
  if (record !== undefined) {
    const isOver = report && (report.kind !== "Failed" || isUsed);
    return isOver ? enter(facts, { ...handover, phase: "Failed" }, report.message) : undefined;
  }
  // The members may have been lost just after they closed.
  const revision = result?.outcome === "Taken" ? result.revision : statusInJobLog?.revision;
  if (revision === undefined) return undefined;
  return enter(
    facts,
    { ...handover, phase: "Closed", revision },
    `the cluster is closed at revision ${revision}`,
  );
}

/** The spec no longer asks for a handover that has not closed the cluster. */
export const isWithdrawn = ({ cluster, intent, status }: Facts): boolean =>
  isHandingOver(cluster) && !isClosed(cluster) && intent.handover?.id !== status.handover?.id;

/** The handover that the spec asks for, unless its ID has acted before. */
export const newHandover = ({ intent, status }: Facts) =>
  status.usedHandovers?.includes(intent.handover?.id ?? "") ? undefined : intent.handover;

function recordSpecRequest(facts: Facts): Plan | undefined {
  const { handover, demotion } = facts.status;
  const { job, record } = facts.observed.handover ?? {};
  const asked = facts.intent.handover;
  if (demotion !== undefined) return undefined;
  if (handover !== undefined && isHandingOver(facts.cluster)) {
    if (isWithdrawn(facts) && !job?.controlled && record !== undefined)
      return enter(
        facts,
        { ...handover, phase: "Withdrawn" },
        "withdrawn before it closed the cluster",
      );
    if (asked?.id !== handover.id || asked.reopen === undefined) return undefined;
    const ifVoided = asked.reopen === "IfVoided";
    if (handover.phase === "Reopening" && (ifVoided || !handover.ifVoided)) return undefined;
    return enter(
      facts,
      { ...handover, phase: "Reopening", ifVoided },
      "voiding it, so that the cluster serves",
    );
  }
  if (asked === undefined || newHandover(facts) === undefined) return undefined;
  const { id, standby, schedule } = asked;
  // A manifest from before a disaster or a demotion must not close the cluster that comes after it.
  if (!hasOwnData(facts.life))
    return enter(
      facts,
      { id, standby, phase: "Withdrawn" },
      "it was set before the cluster had formed",
    );
  // Without a quorum the handover could not proceed, and would only block a restore.
  if (asked.reopen !== undefined || !hasQuorum(facts)) return undefined;
  const next = { id, standby, ...(schedule && { schedule }) };
  return enter(facts, { ...next, phase: "Preparing" }, `waiting until ${standby} can take over`);
}

/** The schedule whose storage the Job uses. */
export function handoverSchedule(facts: Facts): EtcdBackupSchedule | undefined {
  const { schedules = [] } = facts.observed.handover ?? {};
  const asked = facts.intent.handover;
  const handover = facts.status.handover;
  const name =
    asked !== undefined && asked.id === handover?.id ? asked.schedule : handover?.schedule;
  if (name === undefined) return schedules.length === 1 ? schedules[0] : undefined;
  return schedules.find(({ metadata }) => metadata.name === name);
}

/**
 * The handover, while it needs a Job. The operator also closes a cluster by itself: after a lost
 * epoch, for a demotion, and in `keepClosed`. Such a close names no standby, so no Job waits for a
 * takeover.
 */
export function runningHandover(facts: Facts): ClusterHandover | undefined {
  const { handover, demotion } = facts.status;
  if (isVoiding(facts)) return handover;
  if (handover === undefined || demotion !== undefined || isWithdrawn(facts)) return undefined;
  const isAwaited =
    (handover.phase === "Preparing" || handover.phase === "Closed") &&
    handover.standby !== undefined;
  return isAwaited || handover.phase === "Reopening" ? handover : undefined;
}

/** Whether a handover's Job may start: no member joins or leaves, and the cluster is awake. */
export const mayClose = (facts: Facts): boolean =>
  isMembershipSettled(facts) && facts.status.hibernation === undefined;

/**
 * Whether a pod of the handover's Job could close the cluster. The Job then stays until its pods have
 * ended, because a handover counts as withdrawn once its Job is gone.
 */
export const mayStillClose = ({ status }: Facts): boolean => status.handover?.phase === "Preparing";

const rules: JobRules = {
  isSpent: (job) => hasEnded(job) && !hasSucceeded(job),
  hasSharedName: true,
};

/** Undefined without a schedule, or without the quorum that the command needs. */
function wantedJob(facts: Facts, handover: ClusterHandover): Job | undefined {
  const { live, secretVersions } = facts.observed;
  const schedule = handoverSchedule(facts);
  if (schedule === undefined || (live === undefined && !isVoiding(facts))) return undefined;
  const params = { handover, isVoiding: isVoiding(facts), schedule, secretVersions };
  return buildHandoverJob(facts.cluster, params, facts.context.defaultImage);
}

function runJob(facts: Facts): Plan | undefined {
  const { job } = facts.observed.handover ?? {};
  const handover = runningHandover(facts);
  // Do not wait for the old Job's pod: on a dead node it never terminates, and clients are waiting.
  // The members' record keeps that pod from closing the cluster again.
  const isUrgent = handover?.phase === "Reopening" || isVoiding(facts);
  if (isUrgent && job?.controlled && (job.deleting || !presentJob(facts))) {
    const step = deleteJobStep(job, { inBackground: true });
    return stepPlan(step, "Reopening", `deleting Job ${job.name}, to reopen the cluster`);
  }
  const isNeeded = handover !== undefined && (job === undefined || presentJob(facts) !== undefined);
  const wanted = isNeeded ? wantedJob(facts, handover) : undefined;
  // A Job that runs the right command stays while no other one could take its place.
  if (isNeeded && wanted === undefined) return undefined;
  const state = syncJob(wanted, job, { ...rules, awaitsStrandedPod: mayStillClose(facts) });
  if (state.kind === "Delete") {
    const message = `deleting Job ${state.job.name}: ${deletionCauses[state.cause]}`;
    return stepPlan(state.step, "CleaningUp", message);
  }
  if (handover === undefined) return undefined;
  if (state.kind === "Running" || state.kind === "Stuck")
    return renewSecrets(facts, handover, state.job);
  if (state.kind !== "Create") return undefined;
  if (handover.phase === "Preparing" && !mayClose(facts) && !isVoiding(facts)) return undefined;
  return stepPlan(state.step, reasonIn(handover), `starting the Job of handover ${handover.id}`);
}

function renewSecrets(
  facts: Facts,
  handover: ClusterHandover,
  job: ObservedStandaloneJob,
): Plan | undefined {
  const activity = activityOf(facts, handover, job);
  if (!needsNewSecrets(job.secretVersions, facts.observed.secretVersions, activity))
    return undefined;
  const message = `replacing Job ${job.name}, so that it reads its Secrets again`;
  return stepPlan(deleteJobStep(job, rules), reasonIn(handover), message);
}

/** Clients wait for every command but the one that prepares, which may itself wait for days. */
function activityOf(
  facts: Facts,
  { phase }: ClusterHandover,
  job: ObservedStandaloneJob,
): PodActivity {
  if (hasSucceeded(job)) return "Busy";
  const { logged } = facts.observed.handover ?? {};
  // The report of a failed run stays while the next one works.
  const trouble = logged === undefined ? (failureOf(job) ?? job.stuck) : logged.problem;
  if (trouble !== undefined) return "Failing";
  return phase === "Preparing" && !isVoiding(facts) ? "Idle" : "Busy";
}
