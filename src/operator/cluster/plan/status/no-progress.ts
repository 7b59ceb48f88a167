/**
 * Reports a busy plan whose message has not changed for a while. So no stage needs a timeout of its
 * own.
 */

import {
  conditionOf,
  type Problem,
  prefixed,
  progressText,
  render,
  standstillMs,
  type WorkProgress,
} from "../../../types/index.ts";
import { scaledByQuota } from "../../objects/index.ts";
import { type Facts, msSince } from "../facts/facts.ts";
import type { Plan } from "../types.ts";

/**
 * For status.waitingSince: since when the plan has had this message. Work that advances changes its
 * message, which has the bytes done. The estimate of the remaining time is ignored. A wait with a
 * known end (`isScheduled`) does not count.
 */
export function waitingSince(facts: Facts, plan: Plan): string | undefined {
  if (!plan.busy || plan.isScheduled === true) return undefined;
  const last = conditionOf(facts.cluster, "Progressing");
  const isSame =
    last?.message === render(plan.message) ||
    (last?.reason === plan.reason && differsInEstimate(facts.status.progress, plan.progress));
  return (isSame ? facts.status.waitingSince : undefined) ?? facts.context.now;
}

/** Whether the work stands still, and only the estimate of its remaining time has changed. */
function differsInEstimate(
  last: WorkProgress | undefined,
  next: WorkProgress | undefined,
): boolean {
  if (last === undefined || next === undefined) return false;
  const { remainingSeconds: before, ...done } = last;
  const { remainingSeconds: now, ...doneNow } = next;
  return before !== now && progressText(done) === progressText(doneNow);
}

export function noProgress(facts: Facts, plan: Plan): Problem | undefined {
  const since = waitingSince(facts, plan);
  if (since === undefined || msSince(facts, since) < scaledByQuota(facts.cluster, standstillMs))
    return undefined;
  const message = prefixed(`no progress since ${since}: `, plan.message);
  return { reason: "NoProgress", message };
}
