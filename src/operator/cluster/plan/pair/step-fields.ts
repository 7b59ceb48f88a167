/**
 * Deals with spec.handover and bootstrap.restore.standby beside spec.pair. See
 * src/operator/cluster/plan/pair/DESIGN.md#pairs.
 *
 * Those two fields ask for the steps of a switchover one by one, while spec.pair only names the
 * cluster that should serve. Users' runbooks may still set them after spec.pair was added.
 */

import type { FoundProblem } from "../../../types/index.ts";
import { type Facts, stepPlan } from "../facts/facts.ts";
import type { Plan } from "../types.ts";

/**
 * Records in status that standby.promote counts from now on. The field does not say which standby
 * it is meant for, so one that is left over from an earlier promotion would promote this standby at
 * once. It counts only after the operator has seen this standby's spec without it.
 */
export function enablePromoteField({ intent, status: { pair } }: Facts): Plan | undefined {
  if (pair?.start !== "Standby" || pair.heedsPromote) return undefined;
  if (intent.kind === "Pair" ? intent.hasPromoteField : intent.promote) return undefined;
  const set = { pair: { ...pair, heedsPromote: true } };
  return stepPlan({ kind: "latch", set }, "Standby", "this side is the standby of its pair");
}

/** Only a warning, because the field may be left over in a manifest. */
export function stepFieldProblem({ intent }: Facts): FoundProblem | undefined {
  const message = intent.kind === "Pair" && intent.warning;
  return message ? { reason: "HandoverBlocked", severity: "Warning", message } : undefined;
}
