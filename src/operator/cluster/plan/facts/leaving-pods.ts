/** The wait for a seed Job's pod that has not ended. See src/operator/DESIGN.md#jobs. */

import { advise, explain, repairRemedy, strandedAdvice } from "../../../types/index.ts";
import type { ObservedVolume } from "../../observe/types.ts";
import type { Plan, PlanReason } from "../types.ts";
import { type Facts, waitPlan } from "./facts.ts";

/** Nothing may start on a volume while the pod of an earlier Job may still write it. */
export function awaitLeavingPod(
  facts: Facts,
  volume: ObservedVolume,
  reason: PlanReason,
): Plan | undefined {
  const pod = facts.observed.leavingPods?.find((it) => it.claims.includes(volume.name));
  if (pod === undefined) return undefined;
  const wait = waitPlan(reason, `waiting for pod ${pod.name} to end`, 5_000);
  if (pod.isOrphan) {
    const command = `run kubectl -n ${facts.cluster.metadata.namespace} delete pod ${pod.name}`;
    const advice = explain(
      `pod ${pod.name} belongs to no Job, and may write volume ${volume.name}`,
      advise`To go on, ${repairRemedy("RunPod", command)}`,
    );
    return { ...wait, problem: { reason: "SeedJobStuck", ...advice } };
  }
  if (pod.stranded === undefined) return { ...wait, requeueMs: 500 };
  const advice = strandedAdvice(pod.stranded, `Nothing starts on volume ${volume.name} meanwhile`);
  return { ...wait, problem: { reason: "JobNodeUnreachable", ...advice } };
}
