/**
 * Reports the fields of single steps, spec.handover and bootstrap.restore.standby, beside
 * spec.pair. See src/operator/cluster/plan/pair/DESIGN.md#pairs.
 *
 * They start no step in a pair, but a runbook may set one in an emergency. A field that has done
 * its work stays in many manifests, and is not reported.
 */

import {
  type Advice,
  advise,
  asksToReopen,
  consentRemedy,
  consentsTo,
  type Explained,
  editRemedy,
  explain,
  explainStop,
  type FoundProblem,
  fieldBlockingHandover,
  hasOwnData,
  isClosed,
  isHandingOver,
  newPromote,
} from "../../../types/index.ts";
import { type Facts, stepPlan } from "../facts/facts.ts";
import { standbyTransition } from "../facts/phases.ts";
import { stepsIntent } from "../intent/steps.ts";
import type { PairIntent } from "../intent/types.ts";
import type { Plan } from "../types.ts";

const standby = "spec.bootstrap.restore.standby";

/** Records that this standby's spec has no standby.promote, so that a later one is known as new. */
export function recordNoPromote({ cluster, status: { pair } }: Facts): Plan | undefined {
  if (pair?.start !== "Standby" || pair.heedsPromote) return undefined;
  if (cluster.spec.bootstrap?.restore?.standby?.promote !== undefined) return undefined;
  const set = { pair: { ...pair, heedsPromote: true } };
  return stepPlan({ kind: "latch", set }, "Standby", "this side is the standby of its pair");
}

export function stepFieldProblem(facts: Facts): FoundProblem | undefined {
  const { intent, life, status } = facts;
  if (intent.kind !== "Pair" || status.demotion !== undefined) return undefined;
  const advice = hasOwnData(life) ? adviceWithData(facts, intent) : standbyAdvice(facts, intent);
  return advice && { reason: "HandoverBlocked", severity: "Warning", ...advice };
}

const ignored = (field: string, instead: Advice): Explained =>
  explain(
    `${field} has no effect beside spec.pair`,
    advise`To end this warning, ${editRemedy({ [field]: null })}`,
    instead,
  );

const toSwitchOver = (primary: string): Advice =>
  advise`To switch over, set spec.pair.primary to ${primary} on both sides`;

function standbyAdvice(facts: Facts, pair: PairIntent): Explained | undefined {
  if (standbyTransition(facts) === undefined) return undefined;
  const { cluster } = facts;
  const promote = newPromote(cluster);
  const action = promote === "Force" ? "force" : "promote";
  if (promote !== undefined && !consentsTo(action, cluster) && !consentsTo("force", cluster))
    return ignored(`${standby}.promote`, advise`To promote, ${consentRemedy(action, cluster)}`);
  if (stepsIntent(facts.observed).takeOver === undefined) return undefined;
  return ignored(`${standby}.takeOver`, toSwitchOver(pair.side));
}

function adviceWithData(
  { cluster, observed, status }: Facts,
  pair: PairIntent,
): Explained | undefined {
  const { demote, handover } = stepsIntent(observed);
  const { toFollow, toForceOpen, toReopen } = pair.advice;
  if (demote === "GivingUp" && pair.demote === undefined)
    return ignored(`${standby}.replaces`, advise`To become the standby, ${toFollow}`);
  if (demote === "AfterHandover" && pair.keepsClosed) {
    const release = editRemedy({ "spec.pair.keepClosed": null });
    return ignored(`${standby}.replaces`, advise`To become the standby, ${release}`);
  }
  if (asksToReopen(cluster) && isHandingOver(cluster)) {
    const isForced = status.handover?.phase === "Reopening" && !status.handover.ifVoided;
    if (isForced || consentsTo("reopen", cluster)) return undefined;
    return ignored(
      "spec.handover",
      isClosed(cluster)
        ? advise`To reopen, make sure that ${pair.otherSide} does not serve, and ${toForceOpen}`
        : advise`To keep serving, ${toReopen}`,
    );
  }
  const field = fieldBlockingHandover(cluster);
  if (field !== undefined && !pair.isPrimary && !isHandingOver(cluster)) {
    const message = explainStop(
      `${field} keeps this side from handing over to ${pair.otherSide}`,
      `set spec.pair.primary on both sides to the side that should serve, and then remove ${field}`,
    );
    return { message };
  }
  if (handover === undefined || status.usedHandovers?.includes(handover.id)) return undefined;
  return ignored("spec.handover", toSwitchOver(pair.otherSide));
}
