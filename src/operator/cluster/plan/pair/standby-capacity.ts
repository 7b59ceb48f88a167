/**
 * Decides whether a standby could serve: its first member needs a pod, and its data a quota. See
 * src/operator/cluster/plan/pair/DESIGN.md#ready-to-take-over.
 *
 * In a takeover, the source closes to clients as soon as the standby answers that it is ready. If
 * the standby's first member then got no pod, neither cluster would serve. The "capacity Job"
 * (`roomJob`) tests that beforehand, with a pod like the member's.
 */

import {
  explain,
  explainStop,
  type Job,
  type Message,
  type Problem,
  withLines,
} from "../../../types/index.ts";
import {
  buildRoomJob,
  differsFromMember,
  latchedMemoryRequestMiB,
  quotaBytes,
  standbyQuotaBytes,
  standbySizeRefusal,
} from "../../objects/index.ts";
import { type Facts, stepPlan } from "../facts/facts.ts";
import { leastRequestMiB } from "../facts/headroom.ts";
import { standbyTransition } from "../facts/phases.ts";
import { quotaWarningShare } from "../facts/quota.ts";
import { hasEnded, isBuiltFrom, type JobRules, type JobState, syncJob } from "../job.ts";
import { volumeSize } from "../sizes/storage.ts";
import type { Plan } from "../types.ts";

/**
 * Whether the standby only replays the log. No check of this file may delay a promotion, or a
 * takeover that has already begun.
 */
const isWaiting = (facts: Facts): boolean =>
  standbyTransition(facts) !== undefined &&
  facts.intent.promote === undefined &&
  facts.observed.standby?.report?.state !== "Promoting";

/**
 * The Job that proves that the first member would get a pod. Undefined if the standby's own pod
 * proves that, or if no proof is needed.
 */
function wantedJob(facts: Facts): Job | undefined {
  const { name: member = "", volume } =
    facts.members.find((it) => it.name === facts.status.seed) ?? {};
  if (!isWaiting(facts) || !volume || volume.deleting || volume.initialCluster) return undefined;
  // By default the member requests less than the standby, which a LimitRange's ratio may refuse.
  const requestsTooLittle =
    leastRequestMiB(facts.observed) > (latchedMemoryRequestMiB(facts.cluster) ?? Infinity);
  if (!differsFromMember(facts.cluster) && !requestsTooLittle) return undefined;
  const params = { member, claim: volume.name, takeOver: facts.intent.takeOver };
  return buildRoomJob(facts.cluster, params, facts.context.defaultImage);
}

/** A pod that is left would hold the volume, or the member's share of a ResourceQuota. */
const rules: JobRules = {
  isSpent: (job) => hasEnded(job) && !job.scheduled,
  inBackground: true,
  hasSharedName: true,
};

const jobState = (facts: Facts): JobState =>
  syncJob(wantedJob(facts), facts.observed.standby?.roomJob, rules);

/**
 * Whether the standby may be asked to take over. The standby itself checks that its data fits the
 * quota.
 */
export function hasProvenCapacity(facts: Facts): boolean {
  if (raiseQuota(facts) !== undefined) return false;
  const wanted = wantedJob(facts);
  const job = facts.observed.standby?.roomJob;
  return wanted === undefined || (job?.scheduled === true && isBuiltFrom(job, wanted));
}

export function removeRoomJob(facts: Facts): Plan | undefined {
  const state = jobState(facts);
  if (state.kind !== "Delete") return undefined;
  return stepPlan(state.step, "Standby", `deleting Job ${state.job.name}`);
}

/**
 * Raises the quota or creates the capacity Job. It waits for the standby's first report, so that
 * the standby's pod is scheduled before that of the Job.
 */
export function proveCapacity(facts: Facts): Plan | undefined {
  if (!isWaiting(facts) || facts.observed.standby?.report === undefined) return undefined;
  const state = jobState(facts);
  const message = "trying whether the first member would get a pod";
  return (
    raiseQuota(facts) ??
    (state.kind === "Create" ? stepPlan(state.step, "Standby", message) : undefined)
  );
}

/**
 * Whether the default quota should rise now. That replaces the standby's Job by a larger one, which
 * may not be schedulable. So it happens only if the user has changed the size, or has asked for a
 * takeover. If the size of the data is unknown, a takeover raises it as a precaution.
 */
function needsQuota(facts: Facts): boolean {
  const { pod, usedBytes } = facts.observed.standby ?? {};
  const isAsked = facts.intent.takeOver !== undefined;
  if (usedBytes === undefined) return isAsked && pod?.promote === undefined;
  const isNear = usedBytes >= quotaWarningShare * quotaBytes(facts.cluster);
  return isNear && (isAsked || facts.cluster.spec.storage.maxSize === undefined);
}

function raiseQuota(facts: Facts): Plan | undefined {
  const next = standbyQuotaBytes(facts.cluster, volumeSize(facts));
  if (next <= quotaBytes(facts.cluster) || !needsQuota(facts)) return undefined;
  const message = `the volume has ${volumeSize(facts)}: the default quota grows to ${next} bytes`;
  return stepPlan({ kind: "latch", set: { defaultQuotaBytes: next } }, "TendingVolumes", message);
}

function podObstacle(facts: Facts): Message | undefined {
  const job = facts.observed.standby?.roomJob;
  if (job === undefined || job.scheduled || wantedJob(facts) === undefined) return undefined;
  if (jobState(facts).kind === "Foreign")
    return explainStop(`this cluster does not control Job ${job.name}`, `delete Job ${job.name}`);
  if (job.stuck === undefined) return undefined;
  return explainStop(
    `Job ${job.name} cannot schedule the first member's pod beside the standby's (${job.stuck})`,
    "make room, or change spec.resources or spec.pod",
  );
}

export function standbyCapacityProblem(facts: Facts): Problem | undefined {
  if (!isWaiting(facts)) return undefined;
  const { usedBytes = 0 } = facts.observed.standby ?? {};
  const [first, ...others] = [
    standbySizeRefusal(facts.cluster, usedBytes, volumeSize(facts)),
    podObstacle(facts),
  ].filter((it) => it !== undefined);
  if (first === undefined) return undefined;
  return { reason: "StandbyLacksRoom", ...explain(first, ...others.map((it) => withLines(it))) };
}
