/**
 * Reports a switchover whose pause does not end. See
 * src/operator/cluster/plan/pair/DESIGN.md#handovers.
 *
 * In a switchover, the source closes to clients (a handover), and its standby, the successor, then
 * starts its first member, the seed. In between, neither cluster serves.
 */

import {
  advise,
  commandRemedy,
  type Explained,
  explain,
  filledSeed,
  type Problem,
  repairRemedy,
  sideOf,
  usedTakeOver,
} from "../../../types/index.ts";
import { scaledByQuota } from "../../objects/index.ts";
import { type Facts, msSince } from "../facts/facts.ts";
import { msInPhase, standbyTransition } from "../facts/phases.ts";
import { unreachableStorageAdvice } from "./report.ts";

/** A longer pause is reported. Each side's part of a takeover normally needs only seconds. */
const pauseMsMax = 60_000;

/**
 * For a source that stays closed, or whose reopening hangs. If the handover names no standby, the
 * operator has closed the cluster by itself, which is no switchover.
 */
function onSource(facts: Facts): Explained | undefined {
  const { handover, demotion } = facts.status;
  if (handover?.standby === undefined || handover.revision === undefined || demotion)
    return undefined;
  if (handover.phase !== "Closed" && handover.phase !== "Reopening") return undefined;
  if (msSince(facts, handover.since) < pauseMsMax) return undefined;
  return explain(
    `this cluster is still closed for handover ${handover.id}, and ${handover.standby} is not known to serve`,
    advise`To find the cause, look at the status of ${handover.standby}`,
    unreachableStorageAdvice(facts),
  );
}

/**
 * For a successor whose seed is not validated in time, so that the client Service selects nothing.
 * A promotion is left out, because it has closed no source.
 */
function onSuccessor(facts: Facts): Explained | undefined {
  const transition = facts.status.transition;
  if (transition?.restore?.standby === undefined || transition.phase !== "Validating")
    return undefined;
  const { job, pod } = facts.members.find((it) => it.name === transition.seed) ?? {};
  const id = filledSeed(job)?.handover?.id;
  const limitMs = pod?.running ? scaledByQuota(facts.cluster, pauseMsMax) : pauseMsMax;
  if (id === undefined || msInPhase(facts, transition) < limitMs) return undefined;
  return explain(
    `the source has closed for handover ${id}, but this cluster does not serve yet`,
    advise`To finish the takeover, ${repairRemedy("RunPod", `get ${transition.seed} to serve`)}`,
    advise`To go back, which loses no write, ${facts.intent.kind === "Pair" ? "" : "delete this cluster and "}reopen its source`,
  );
}

/**
 * The seed has lost its volume after the takeover, and a new one cannot take that handover again.
 * In a pair, the source reports it.
 */
function afterLostTakeover(facts: Facts): Explained | undefined {
  const { usedHandovers: [last] = [], abandoned } = facts.status;
  const hasTaken = last?.startsWith(usedTakeOver("")) && abandoned === undefined;
  if (
    facts.intent.kind === "Pair" ||
    !standbyTransition(facts) ||
    !hasTaken ||
    facts.intent.promote
  )
    return undefined;
  const promote = commandRemedy(
    sideOf(facts.cluster),
    ["promote", "--force"],
    "any writes since the source has closed",
  );
  return explain(
    "this standby had taken over, and has lost that volume",
    advise`Unless the source was reopened, ${promote}`,
  );
}

export function nobodyServes(facts: Facts): Problem | undefined {
  const advice = onSource(facts) ?? onSuccessor(facts) ?? afterLostTakeover(facts);
  return advice && { reason: "NobodyServes", ...advice };
}
