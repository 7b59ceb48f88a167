/** Builds status.afterLoss. Pure. */
import { type AfterLoss, isStandby, render } from "../../../types/index.ts";
import type { Facts } from "../facts/facts.ts";
import { predictLoss } from "./predict.ts";
import type { LossFacts } from "./types.ts";

function lossFactsOf({ cluster, observed, context }: Facts): LossFacts {
  const { schedules = [], sourceSchedule, namedSecrets: secrets, confinement } = observed;
  return {
    cluster,
    schedules,
    sourceSchedule,
    secrets,
    confinement,
    defaultImage: context.defaultImage,
  };
}

/** Undefined for a cluster that is still getting its first data. Its conditions say what it does. */
export function afterLossOf(facts: Facts): AfterLoss | undefined {
  if (facts.life.kind !== "Formed" && !isStandby(facts.cluster)) return undefined;
  const { problem, ...prediction } = predictLoss(lossFactsOf(facts));
  return { ...prediction, ...(problem && { problem: render(problem.message) }) };
}
