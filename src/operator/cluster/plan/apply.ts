/** Plans the server-side apply of a Service, a budget or a Certificate. */

import type { KubeObject, Problem } from "../../types/index.ts";
import { type Facts, stepPlan } from "./facts/facts.ts";
import type { Plan, PlanReason } from "./types.ts";

/** Such as "Service a-peer". */
export const objectText = ({ kind, metadata }: KubeObject): string => `${kind} ${metadata.name}`;

/**
 * Undefined if an admission webhook or policy would undo the apply, which would then repeat
 * forever.
 */
export function applyPlan(
  facts: Facts,
  object: KubeObject,
  live: KubeObject | undefined,
  reason: PlanReason,
  message = `applying ${objectText(object)}`,
): Plan | undefined {
  if (facts.context.overridden?.includes(objectText(object))) return undefined;
  return stepPlan({ kind: "apply", object, uid: live?.metadata.uid }, reason, message);
}

/** Names the objects whose apply was skipped in this reconcile, because admission would undo it. */
export function overrideWarning({
  context: { overridden = [] },
}: Facts): Problem<"Overridden"> | undefined {
  if (overridden.length === 0) return undefined;
  const message = `check ${overridden.join(", ")}: an admission webhook or policy changes what the operator writes there, and the change stays. If it is not intended, exempt the object from that webhook or policy`;
  return { reason: "Overridden", message };
}
