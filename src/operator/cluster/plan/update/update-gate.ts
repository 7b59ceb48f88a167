/**
 * Holds a rolling change back for the user's approval or for a maintenance window. See
 * src/operator/cluster/plan/update/DESIGN.md#held-changes.
 *
 * `facts.templateDigest` is a hash of the spec's pod settings, so it identifies one change. With
 * updateStrategy Supervised, one member gets the change, and the others wait until the user
 * approves that digest.
 */

import { advise, explain, explainStop, type Problem } from "../../../types/index.ts";
import { type Facts, waitPlan } from "../facts/facts.ts";
import { allowsRestarts, hasKnownZone, windowText } from "../facts/maintenance-windows.ts";
import type { Plan } from "../types.ts";
import { isStatefulSetStale } from "./rollout.ts";

const isPending = (facts: Facts): boolean =>
  facts.members.some((it) => isStatefulSetStale(facts, it));

const updated = (facts: Facts): string[] =>
  facts.members
    .filter((it) => it.statefulSet?.digest === facts.templateDigest)
    .map((it) => it.name);

/**
 * For status.awaitingApproval: the digest to approve. Going back to the last template with which
 * all members were healthy (status.provenTemplate) needs no approval.
 */
export function awaitingApproval(facts: Facts): string | undefined {
  const { type, approved } = facts.cluster.spec.updateStrategy ?? {};
  if (
    type !== "Supervised" ||
    [approved, facts.status.provenTemplate].includes(facts.templateDigest)
  ) {
    return undefined;
  }
  return isPending(facts) && updated(facts).length > 0 ? facts.templateDigest : undefined;
}

export const isInMaintenanceWindow = (facts: Facts): boolean =>
  allowsRestarts(facts.cluster, Date.parse(facts.context.now));

/** Why no further member gets the spec's template now. Undefined if nothing holds it back. */
export function awaitApprovalOrWindow(facts: Facts): Plan | undefined {
  if (awaitingApproval(facts) !== undefined) {
    const { name, namespace } = facts.cluster.metadata;
    const { message } = explain(
      `the change has reached ${updated(facts).join(", ")}, and waits for your approval`,
      advise`To continue, set spec.updateStrategy.approved to "${facts.templateDigest}"`,
      advise`Or run kubectl quoin -n ${namespace} approve ${name}`,
    );
    return { reason: "AwaitingApproval", message, busy: false, requeueMs: 15_000 };
  }
  const { maintenanceWindows: windows = [] } = facts.cluster.spec;
  if (!isPending(facts) || isInMaintenanceWindow(facts)) return undefined;
  const message = `members restart for the changed spec in the next maintenance window: ${windows.map(windowText).join("; ")}`;
  return { ...waitPlan("AwaitingWindow", message, 15_000), isScheduled: true };
}

/**
 * Reports a time zone that the API server has accepted and the operator does not know. It is only a
 * warning, so that repairs continue.
 */
export function maintenanceWindowProblem(facts: Facts): Problem | undefined {
  const window = facts.cluster.spec.maintenanceWindows?.find((it) => !hasKnownZone(it));
  if (window === undefined) return undefined;
  const message = explainStop(
    `the operator does not know "${window.timeZone}", so that window never opens`,
    "use a time zone such as Europe/Berlin in spec.maintenanceWindows",
  );
  return { reason: "InvalidSpec", message };
}
