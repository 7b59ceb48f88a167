/** Adds to a plan why Kubernetes refused, evicted or killed a pod, why a running member is not ready, or why a handover is blocked. */

import type { Problem } from "../../types/index.ts";
import type { Facts } from "./facts.ts";
import { handoverProblem } from "./handover/report.ts";
import { behindProblem } from "./members/behind.ts";
import type { Plan } from "./types.ts";

/** A member restarts within seconds of an OOM kill. Status shows it long enough for an alert. */
const oomShownMs = 900_000;

/**
 * An existing problem keeps its reason. The cause is prepended, because the message may end with a
 * command to copy.
 */
export function withCause(f: Facts, plan: Plan): Plan {
  const cause = f.observed.podTrouble ?? oomKill(f) ?? behindProblem(f) ?? handoverProblem(f);
  if (cause === undefined || plan.reason === "Paused") return plan;
  const { problem } = plan;
  if (problem === undefined) return { ...plan, problem: cause };
  return { ...plan, problem: { ...problem, message: `${cause.message}; ${problem.message}` } };
}

function oomKill(f: Facts): Problem | undefined {
  const nowMs = Date.parse(f.context.now);
  const m = f.members.find(({ pod }) => nowMs - Date.parse(pod?.oomKilledAt ?? "") < oomShownMs);
  if (m === undefined) return undefined;
  const message = `${m.name} was OOMKilled at ${m.pod?.oomKilledAt}: raise the memory in spec.resources`;
  return { reason: "OutOfMemory", message };
}
