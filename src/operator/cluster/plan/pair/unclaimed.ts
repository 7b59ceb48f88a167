/**
 * Reports members that serve although they have no epoch. Such a side cannot tell that the other
 * one has taken over, and so does not close. gate.ts reports new members, which wait instead.
 */

import { features, neededRelease } from "../../../../backup/index.ts";
import {
  type Advice,
  advise,
  type FoundProblem,
  failureOf,
  hasReason,
  isClosed,
} from "../../../types/index.ts";
import { type Facts, hasQuorum, msSince } from "../facts/facts.ts";
import { claimObstacle, epochSchedule, jobOfClaim, lateClaim, newMembers } from "./claims.ts";
import { competingEpoch } from "./lost.ts";

/** A claim normally needs a Job's start, and at most one poll of the archiver. */
const claimMsMax = 60_000;

export function unclaimedProblem(facts: Facts): FoundProblem | undefined {
  const { intent, cluster, context, epoch } = facts;
  if (intent.kind !== "Pair" || facts.life.kind !== "Formed" || isClosed(cluster)) return undefined;
  if (!hasQuorum(facts) || newMembers(facts) !== undefined) return undefined;
  const params = lateClaim(facts);
  if (params === undefined && (epoch.kind === "Claimed" || competingEpoch(facts))) return undefined;
  const doBothServe = epochSchedule(facts)?.status?.archive?.turn?.storing === true;
  const severity = doBothServe ? "Critical" : "Warning";
  const obstacle = jobObstacle(facts);
  const last = facts.status.problems?.find((it) => hasReason(it, "TurnNotClaimed"));
  // A Job that fails is replaced again and again. Its problem stays meanwhile, so that an alert can
  // fire. The problem of new members, from before their consent, is an Error.
  const isReported = last !== undefined && last.severity !== "Error";
  if (obstacle === undefined && params !== undefined && last?.severity === severity) return last;
  const isOverdue = msSince(facts, context.withoutEpochSince ?? context.now) >= claimMsMax;
  if (obstacle === undefined && !isReported && !isOverdue) return undefined;
  const danger = doBothServe
    ? "both sides serve, and neither closes before this one has an epoch"
    : "this side serves without an epoch, so it would not close if the other side were promoted";
  const remedy = obstacle ?? (params ? "wait for its Job" : withoutJob(facts));
  return { reason: "TurnNotClaimed", severity, ...advise`${danger}. To claim one, ${remedy}` };
}

function jobObstacle(facts: Facts): Advice | string | undefined {
  const job = jobOfClaim(facts, lateClaim(facts));
  const failure = failureOf(job);
  const needed = failure && neededRelease(failure, "turns");
  return needed ? `set spec.version or spec.image to ${needed}` : claimObstacle(job);
}

function withoutJob(facts: Facts): string {
  const schedule = epochSchedule(facts);
  if (schedule === undefined) return "correct the pair's schedule";
  return `get the archiver of schedule ${schedule.metadata.name} to report the epochs. It must be able to read _pairs/ in the storage, and the image and the CRDs must be of Quoin ${features.turns} or later`;
}
