/** Keeps a reconcile from applying the same object for ever. See DESIGN.md#ownership. */
import { assert } from "../../lib/assert.ts";
import { isOverridden, type KubeApi } from "../runtime/index.ts";
import { resourceOf, resources } from "../types/index.ts";
import type { Observed } from "./observe/index.ts";
import { objectText, type Plan, type PlanContext, plan } from "./plan/index.ts";

/**
 * The first plan whose step would change something. An apply that admission undoes is left out,
 * because it would be planned again in every reconcile and no later stage would run.
 */
export async function planAroundOverrides(
  observed: Observed,
  context: PlanContext,
  api: KubeApi,
  signal: AbortSignal,
): Promise<Plan> {
  const overridden: string[] = [];
  for (;;) {
    const decided = plan(observed, { ...context, overridden });
    const { step } = decided;
    if (step?.kind !== "apply" || step.uid === undefined) return decided;
    const resource = resourceOf(step.object.kind);
    // A StatefulSet is compared with its record, which has the changes of admission.
    if (resource === resources.statefulSets) return decided;
    if (!(await isOverridden(api, resource, step.object, signal))) return decided;
    assert(!overridden.includes(objectText(step.object)), "an overridden object is not applied");
    overridden.push(objectText(step.object));
  }
}
