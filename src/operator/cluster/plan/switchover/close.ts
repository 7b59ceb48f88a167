/**
 * Plans a handover: follows the members' record, and runs the Job that closes or reopens them. See
 * src/operator/cluster/DESIGN.md#handovers.
 */

import {
  type ClusterHandover,
  type EtcdBackupSchedule,
  hasFormed,
  hasReason,
  isClosed,
  isHandingOver,
  lastReopening,
} from "../../../types/index.ts";
import {
  annotationTemplate,
  buildHandoverJob,
  handoverCommand,
  reopeningClaimId,
} from "../../objects/index.ts";
import type { ObservedLookUp } from "../../observe/types.ts";
import { deleteStep, type Facts, hasQuorum, stepPlan, waitPlan } from "../facts.ts";
import { isMembershipSettled } from "../members/hibernation.ts";
import { isBeforeSwitch } from "../recovery/phases.ts";
import type { LatchSet, Plan } from "../types.ts";

/** The definition has the same limit. */
const usedMax = 100;
/** How long a consent to reopen waits for a Job that would void the handover, and gets no pod. */
const stuckMsMax = 60_000;

export const markUsed = ({ status }: Facts, id: string): LatchSet => ({
  usedHandovers: [...new Set([id, ...(status.usedHandovers ?? [])])].slice(0, usedMax),
});

const reasonIn = ({ phase }: Pick<ClusterHandover, "phase">) =>
  phase === "Reopening" || phase === "Reopened" ? "Reopening" : "HandingOver";

/** `why` also becomes the message of a handover that has ended without closing the cluster. */
function enter(f: Facts, next: Omit<ClusterHandover, "since">, why: string): Plan {
  const { message: _, ifVoided, ...rest } = next;
  const kept = { ...rest, ...(ifVoided && next.phase === "Reopening" && { ifVoided }) };
  const hasEnded = next.phase === "Withdrawn" || next.phase === "Failed";
  const handover = { ...kept, since: f.context.now, ...(hasEnded && { message: why }) };
  const reopenedRevision = lastReopening(f.cluster);
  const set = {
    handover: { ...handover, ...(reopenedRevision && { reopenedRevision }) },
    ...markUsed(f, next.id),
    ...(next.phase === "Reopened" && next.bumped && reopenedTurn(f)),
  };
  return stepPlan({ kind: "latch", set }, reasonIn(next), `handover ${next.id}: ${why}`);
}

/** The Job has claimed a turn, unless a consent let it go on without. A later claim with the same ID tells. */
function reopenedTurn({ cluster, context, intent, status: { handover: h } }: Facts): LatchSet {
  if (intent.kind !== "Pair" || h?.phase !== "Reopening") return {};
  return {
    turn: { claim: reopeningClaimId(cluster, h), ...(!h.ifVoided && { forcedAt: context.now }) },
  };
}

/** It only takes steps, so that repairs go on while a handover waits. report.ts says what it waits for. */
export function handover(f: Facts): Plan | undefined {
  return (
    followMembers(f) ??
    (isVoiding(f) ? followVoiding(f) : followJob(f)) ??
    followSpec(f) ??
    runJob(f)
  );
}

export const staysClosed = ({ status: { handover: h } }: Facts): boolean =>
  h?.phase === "Closed" || h?.phase === "HandedOver" || h?.ifVoided === true;

/** A recovery's survivor may lack the entry that closed the cluster. Its clients must not get it back. */
export function mayHaveMissedClose(f: Facts): boolean {
  const { transition } = f.status;
  // A second recovery may have replaced one that was Growing, and may fail.
  const isRecovered =
    transition?.kind === "Recovery" &&
    (transition.phase === "Growing" || (transition.phase !== "Completed" && isClosed(f.cluster)));
  return isRecovered && staysClosed(f);
}

export function keepClosed(f: Facts): Plan | undefined {
  const h = f.status.handover;
  if (h === undefined || !mayHaveMissedClose(f)) return undefined;
  const { record } = f.observed.handover ?? {};
  const { live } = f.observed;
  if (live === undefined || record?.phase === "Closed") return undefined;
  if (record === undefined) return waitPlan("Recovering", "reading whether the survivor is closed");
  if (record.phase === "Reopened" && record.id === h.id) return undefined;
  const step = { kind: "close", id: h.id, after: record.index } as const;
  return stepPlan(step, "Recovering", `closing the survivor, which has missed handover ${h.id}`);
}

function followMembers(f: Facts): Plan | undefined {
  const { record } = f.observed.handover ?? {};
  const h = f.status.handover;
  if (record === undefined) return undefined;
  const { id, standby, revision } = record;
  if (record.phase !== "Closed") {
    if (h === undefined || !isClosed({ status: { handover: h } })) return undefined;
    const bumped = revision > (h.revision ?? revision);
    const why = `the cluster serves again, from revision ${revision}`;
    return enter(f, { ...h, phase: "Reopened", revision, bumped }, why);
  }
  const own = h?.id === id ? h : undefined;
  if (own && isClosed({ status: { handover: own } })) return undefined;
  const phase = own?.phase === "Reopening" ? "Reopening" : "Closed";
  const next = { ...own, id, ...(standby && { standby }), phase, revision } as const;
  return enter(f, next, `the cluster is closed at revision ${revision}`);
}

/** The Job, if it runs the command of the present phase. */
export function presentJob(f: Facts): ObservedLookUp | undefined {
  const { job } = f.observed.handover ?? {};
  const h = f.status.handover;
  return h && job?.controlled && job.source === handoverCommand(h, isVoiding(f)).join(" ")
    ? job
    : undefined;
}

/**
 * Whether the handover has to end without the members, who have lost their quorum. They may have closed
 * unseen, so only the storage can tell. That is also how a takeover is confirmed if the Job has missed it.
 */
export function isVoiding(f: Facts): boolean {
  const { handover: h, incident, demotion, transition } = f.status;
  if (!h?.standby || !incident || demotion || hasQuorum(f)) return false;
  if (!isHandingOver(f.cluster) || h.phase === "HandedOver") return false;
  if (transition?.kind === "Recovery" && isBeforeSwitch(f, transition)) return false;
  const isTaken = handoverSchedule(f)?.status?.archive?.turn?.handover === h.id;
  return isWithdrawn(f) || h.phase === "Reopening" || isTaken;
}

/** Members that return closed make the handover Closed again. */
function followVoiding(f: Facts): Plan | undefined {
  const h = f.status.handover;
  if (h === undefined) return undefined;
  const { report, stuck, idleMs = 0 } = presentJob(f) ?? {};
  const result = report?.handover;
  const hasTried =
    (report && !hasReason(report, "Interrupted")) ||
    (stuck && idleMs > stuckMsMax) ||
    handoverSchedule(f) === undefined;
  const isForced = h.phase === "Reopening" && !h.ifVoided;
  if (result?.outcome === "Voided" || (isForced && hasTried)) {
    const { revision: _r, stored: _s, ...open } = h;
    const risk = result ? "has taken over" : "may still take over";
    const how =
      result?.outcome === "Voided"
        ? "voided in the storage, because the quorum is lost"
        : `given up by consent, but ${h.standby} ${risk}. Stop that cluster before this one serves`;
    return enter(f, { ...open, phase: "Withdrawn" }, how);
  }
  if (result === undefined) return undefined;
  const taken = { ...h, phase: "HandedOver", stored: true, revision: result.revision } as const;
  return enter(f, taken, `${h.standby} has taken over`);
}

function followJob(f: Facts): Plan | undefined {
  const h = f.status.handover;
  const job = presentJob(f);
  if (h === undefined || job === undefined) return undefined;
  const { record, logged } = f.observed.handover ?? {};
  const { report } = job;
  const result = report?.outcome === "Succeeded" ? report.handover : undefined;
  if ((h.phase === "Closed" || h.ifVoided) && result?.outcome === "Taken")
    return enter(f, { ...h, phase: "HandedOver", stored: true }, `${h.standby} has taken over`);
  if (h.phase === "Reopening") {
    if (result === undefined || record === undefined || record.phase === "Closed") return undefined;
    // The members may have closed and reopened between two looks.
    const { bumped = false, revision } = result;
    const why = bumped
      ? `the cluster serves again, from revision ${revision}`
      : "voided before it closed the cluster";
    return enter(f, { ...h, phase: "Reopened", bumped, ...(bumped && { revision }) }, why);
  }
  if (h.phase === "Closed" && f.intent.kind === "Pair" && hasReason(report, "HandoverUsed"))
    return enter(f, { ...h, phase: "Reopening", ifVoided: true }, "nobody can take it any more");
  if (h.phase !== "Preparing") return undefined;
  if (record !== undefined) {
    const isOver = report && (report.outcome === "Succeeded" || hasReason(report, "HandoverUsed"));
    return isOver ? enter(f, { ...h, phase: "Failed" }, report.message) : undefined;
  }
  // The members may have been lost just after they closed.
  const revision = result?.outcome === "Taken" ? result.revision : logged?.revision;
  if (revision === undefined) return undefined;
  return enter(
    f,
    { ...h, phase: "Closed", revision },
    `the cluster is closed at revision ${revision}`,
  );
}

/** The spec no longer asks for a handover that has not closed the cluster. */
export const isWithdrawn = ({ cluster, intent, status }: Facts): boolean =>
  isHandingOver(cluster) && !isClosed(cluster) && intent.handover?.id !== status.handover?.id;

/** The handover that the spec asks for, unless its ID has acted before. */
export const newHandover = ({ intent, status }: Facts) =>
  status.usedHandovers?.includes(intent.handover?.id ?? "") ? undefined : intent.handover;

function followSpec(f: Facts): Plan | undefined {
  const { handover: h, demotion } = f.status;
  const { job, record } = f.observed.handover ?? {};
  const asked = f.intent.handover;
  if (demotion !== undefined) return undefined;
  if (h !== undefined && isHandingOver(f.cluster)) {
    if (isWithdrawn(f) && !job?.controlled && record !== undefined)
      return enter(f, { ...h, phase: "Withdrawn" }, "withdrawn before it closed the cluster");
    if (asked?.id !== h.id || asked.reopen === undefined) return undefined;
    const ifVoided = asked.reopen === "IfVoided";
    if (h.phase === "Reopening" && (ifVoided || !h.ifVoided)) return undefined;
    return enter(
      f,
      { ...h, phase: "Reopening", ifVoided },
      "voiding it, so that the cluster serves",
    );
  }
  if (asked === undefined || newHandover(f) === undefined) return undefined;
  const { id, standby, schedule } = asked;
  // A manifest from before a disaster or a demotion must not close the cluster that comes after it.
  if (!hasFormed(f.status))
    return enter(
      f,
      { id, standby, phase: "Withdrawn" },
      "it was set before the cluster had formed",
    );
  // Without a quorum it could not go on, and would only keep a restore out.
  if (asked.reopen !== undefined || !hasQuorum(f)) return undefined;
  const next = { id, standby, ...(schedule && { schedule }) };
  return enter(f, { ...next, phase: "Preparing" }, `waiting until ${standby} can take over`);
}

/** The schedule whose storage the Job uses. */
export function handoverSchedule(f: Facts): EtcdBackupSchedule | undefined {
  const { schedules = [] } = f.observed.handover ?? {};
  const asked = f.intent.handover;
  const h = f.status.handover;
  const name = asked !== undefined && asked.id === h?.id ? asked.schedule : h?.schedule;
  if (name === undefined) return schedules.length === 1 ? schedules[0] : undefined;
  return schedules.find(({ metadata }) => metadata.name === name);
}

/** The handover, while it needs a Job. The operator's own close names no standby, so nobody takes over. */
export function runningHandover(f: Facts): ClusterHandover | undefined {
  const { handover: h, demotion } = f.status;
  if (isVoiding(f)) return h;
  if (h === undefined || demotion !== undefined || isWithdrawn(f)) return undefined;
  const isAwaited = (h.phase === "Preparing" || h.phase === "Closed") && h.standby !== undefined;
  return isAwaited || h.phase === "Reopening" ? h : undefined;
}

export const mayClose = (f: Facts): boolean =>
  isMembershipSettled(f) && f.status.hibernation === undefined;

function runJob(f: Facts): Plan | undefined {
  const { job } = f.observed.handover ?? {};
  const h = runningHandover(f);
  // A pod on a dead node never ends, and clients wait. The record keeps that pod from closing the cluster again.
  if (
    (h?.phase === "Reopening" || isVoiding(f)) &&
    job?.controlled &&
    (job.deleting || !presentJob(f))
  ) {
    const { name, uid } = job;
    const step = { kind: "delete", target: "Job", name, uid, leavesPods: true } as const;
    return stepPlan(step, "Reopening", `deleting Job ${name}, to reopen the cluster`);
  }
  if (job !== undefined && (job.deleting || !job.controlled)) return undefined;
  const remove = ({ name, uid }: ObservedLookUp, why: string): Plan =>
    stepPlan(deleteStep("Job", name, uid), "CleaningUp", `deleting Job ${name}: ${why}`);
  if (job && !(h && presentJob(f))) return remove(job, "it is no longer needed");
  const schedule = handoverSchedule(f);
  if (h === undefined || schedule === undefined) return undefined;
  if (f.observed.live === undefined && !isVoiding(f)) return undefined;
  const order = {
    handover: h,
    isVoiding: isVoiding(f),
    schedule,
    loginVersion: f.observed.loginVersion,
  };
  const object = buildHandoverJob(f.cluster, order, f.context.defaultImage);
  if (job === undefined) {
    if (h.phase === "Preparing" && !mayClose(f) && !isVoiding(f)) return undefined;
    return stepPlan(
      { kind: "create", object },
      reasonIn(h),
      `starting the Job of handover ${h.id}`,
    );
  }
  if (job.state !== "running" && job.report?.outcome !== "Succeeded")
    return remove(job, "it has ended without a result");
  const isCurrent = job.digest === object.metadata.annotations?.[annotationTemplate];
  return isCurrent ? undefined : remove(job, "its settings have changed");
}
