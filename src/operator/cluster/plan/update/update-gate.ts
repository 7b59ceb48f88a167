/**
 * Holds a rolling change back for the user's approval or for a maintenance window. See
 * src/operator/cluster/DESIGN.md#held-changes.
 */

import type { Problem } from "../../../types/index.ts";
import { type Facts, waitPlan } from "../facts.ts";
import type { Plan } from "../types.ts";
import { allowsRestarts, hasKnownZone, windowText } from "./maintenance-windows.ts";
import { setStale } from "./rollout.ts";

const isPending = (f: Facts): boolean => f.members.some((m) => setStale(f, m));

const updated = (f: Facts): string[] =>
  f.members.filter((m) => m.statefulSet?.digest === f.digest).map((m) => m.name);

/** For status.awaitingApproval. Going back to the template that all members had needs none. */
export function awaitingApproval(f: Facts): string | undefined {
  const { type, approved } = f.cluster.spec.updateStrategy ?? {};
  if (type !== "Supervised" || [approved, f.status.provenTemplate].includes(f.digest)) {
    return undefined;
  }
  return isPending(f) && updated(f).length > 0 ? f.digest : undefined;
}

export const isInMaintenanceWindow = (f: Facts): boolean =>
  allowsRestarts(f.cluster, Date.parse(f.context.now));

/** Why no further member gets the spec's template now. Undefined if nothing holds it back. */
export function heldChange(f: Facts): Plan | undefined {
  if (awaitingApproval(f) !== undefined) {
    const { name, namespace } = f.cluster.metadata;
    const message = `the change has reached ${updated(f).join(", ")}. To continue, set spec.updateStrategy.approved to "${f.digest}", or run kubectl quoin -n ${namespace} approve ${name}`;
    return { reason: "AwaitingApproval", message, busy: false, requeueMs: 15_000 };
  }
  const { maintenanceWindows: windows = [] } = f.cluster.spec;
  if (!isPending(f) || isInMaintenanceWindow(f)) return undefined;
  const message = `members restart for the changed spec in the next maintenance window: ${windows.map(windowText).join("; ")}`;
  return { ...waitPlan("AwaitingWindow", message, 15_000), isScheduled: true };
}

/** The API server and the operator may know different zones. This stops no repair. */
export function maintenanceWindowProblem(f: Facts): Problem | undefined {
  const window = f.cluster.spec.maintenanceWindows?.find((it) => !hasKnownZone(it));
  if (window === undefined) return undefined;
  const message = `use a time zone such as Europe/Berlin in spec.maintenanceWindows: the operator does not know "${window.timeZone}", so that window never opens`;
  return { reason: "InvalidSpec", message };
}
