/** Reports any work that has stood still for a while, so that no stage has to know why it can. */

import { conditionOf, estimateText, type Problem, standstillMs } from "../../types/index.ts";
import { forQuota } from "../objects/index.ts";
import { type Facts, msSince } from "./facts.ts";
import type { Plan } from "./types.ts";

/** For status.waitingSince. Work that advances changes its message, which has the bytes done. */
export function waitingSince(f: Facts, plan: Plan): string | undefined {
  if (!plan.busy || plan.isScheduled === true) return undefined;
  const last = conditionOf(f.cluster, "Progressing")?.message;
  const isSame =
    last?.replace(estimateText(f.status.progress), "") ===
    plan.message.replace(estimateText(plan.progress), "");
  return (isSame ? f.status.waitingSince : undefined) ?? f.context.now;
}

export function noProgress(f: Facts, plan: Plan): Problem | undefined {
  const since = waitingSince(f, plan);
  if (since === undefined || msSince(f, since) < forQuota(f.cluster, standstillMs))
    return undefined;
  const message = `no progress since ${since}: ${plan.message}`;
  return { reason: "NoProgress", message };
}
