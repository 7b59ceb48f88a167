/** Deals with spec.handover and bootstrap.restore.standby beside spec.pair. See src/operator/cluster/DESIGN.md#pairs. */

import {
  type FoundProblem,
  hasFormed,
  holdingField,
  isHandingOver,
  isPrimary,
  otherSideOf,
  sideOf,
} from "../../../types/index.ts";
import { type Facts, stepPlan } from "../facts.ts";
import { takeOverId } from "../recovery/standby-spec.ts";
import type { Plan } from "../types.ts";
import { newHandover } from "./close.ts";

/** `promote` names no members, so only its absence shows that a later one is meant for this standby. */
export function heedPromote({ stored, status: { pair } }: Facts): Plan | undefined {
  if (pair?.start !== "Standby" || pair.heedsPromote) return undefined;
  if (stored.spec.bootstrap?.restore?.standby?.promote !== undefined) return undefined;
  const set = { pair: { ...pair, heedsPromote: true } };
  return stepPlan({ kind: "latch", set }, "Standby", "this side is the standby of its pair");
}

/** Only a warning, because the field may be left over in a manifest. */
export function stepFieldProblem(f: Facts): FoundProblem | undefined {
  const message = f.stored.spec.pair && adviceOn({ ...f, cluster: f.stored });
  return message ? { reason: "HandoverBlocked", severity: "Warning", message } : undefined;
}

function adviceOn(f: Facts): string | undefined {
  const { cluster, status } = f;
  const instead = (field: string, primary: string | undefined): string =>
    `remove ${field}: it has no effect beside spec.pair. To switch over, set spec.pair.primary to ${primary} on both sides, or use a plugin of 0.12 or later`;
  if (hasFormed(status)) {
    const field = holdingField(cluster);
    if (field !== undefined && !isPrimary(cluster) && !isHandingOver(cluster))
      return `set spec.pair.primary on both sides to the side that should serve, and then remove ${field}: that field keeps this side from handing over to ${otherSideOf(cluster)}`;
    return newHandover(f) && instead("spec.handover", otherSideOf(cluster));
  }
  if (status.pair?.start !== "Standby") return undefined;
  if (cluster.spec.bootstrap?.restore?.standby?.promote && !status.pair.heedsPromote)
    return "remove spec.bootstrap.restore.standby.promote, also from Git: it was set before this side became a standby, and has no effect. To promote this side, set it again once this warning has gone";
  return takeOverId(f) && instead("spec.bootstrap.restore.standby.takeOver", sideOf(cluster));
}
