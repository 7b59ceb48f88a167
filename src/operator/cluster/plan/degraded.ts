/** Composes the message of condition Degraded, and reads it back in the next reconcile. */

import { conditionOf, type FoundProblem, type Problem } from "../../types/index.ts";
import type { Facts } from "./facts.ts";
import type { Plan } from "./types.ts";

/** No problem's own message has this text, so the cause can be taken off again. */
const afterCause = "; also: ";

/** The cause comes first, because the message may end with a command to copy. */
export function withCause({ reason, message }: Problem, cause: FoundProblem | undefined): Problem {
  const isOther = cause !== undefined && cause.reason !== reason;
  return { reason, message: isOther ? cause.message + afterCause + message : message };
}

/** For a problem that is reported again. It lacks the cause, which each reconcile adds anew. */
export const lastMessage = (f: Facts): string =>
  conditionOf(f.cluster, "Degraded")?.message.split(afterCause).at(-1) ?? "";

/** A step's failure stays in status while the same step is tried again. */
export function lastFailure(f: Facts, plan: Plan): Problem | undefined {
  const last = conditionOf(f.cluster, "Degraded");
  const isSame = last?.reason === "StepFailed" && last.message.startsWith(`${plan.message}: `);
  if (!isSame || plan.step === undefined) return undefined;
  return { reason: "StepFailed", message: last.message };
}
