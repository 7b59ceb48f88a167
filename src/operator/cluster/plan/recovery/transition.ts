/**
 * Builds a new incarnation for a restore or a recovery, validates it, and switches to it. The
 * phases are described in src/operator/cluster/plan/recovery/DESIGN.md#transitions.
 *
 * status.transition records the phase: Restoring fills the seed's volume, Validating runs the seed
 * alone, Switching stops the old members, and Growing adds the others.
 */

import {
  areUsersPending,
  cancelledMessage,
  explain,
  explainStop,
  failureOf,
  filledSeed,
  hasReason,
  isTransient,
  type Message,
  restoreObstacle,
  type Transition,
  withLines,
} from "../../../types/index.ts";
import {
  podName,
  revisionBump,
  scaledByQuota,
  seedJobName,
  sourceDigest,
} from "../../objects/index.ts";
import type { ObservedIncarnation, ObservedMember } from "../../observe/types.ts";
import { lastFailure } from "../facts/degraded.ts";
import {
  deleteStep,
  deleteVolumeStep,
  type Facts,
  stepPlan,
  volumeStep,
  waitPlan,
} from "../facts/facts.ts";
import {
  beginTransition,
  completePhase,
  expectationOf,
  failureAdvice,
  inheritedAncestors,
  isInProgress,
  latchPhase,
  msInPhase,
  reasonOf,
  seedProblem,
  seedSourceOf,
  withNote,
  withWarning,
} from "../facts/phases.ts";
import { bringUpSeed, type NewIncarnation } from "../forming/bootstrap.ts";
import { syncJob } from "../job.ts";
import { onceClaimed } from "../pair/gate.ts";
import { largerSize, refusedSize } from "../seed/restore-size.ts";
import { awaitSeedAccess, prepareSeed, returnedUsers, seedDenial } from "../seed/seed-access.ts";
import type { Plan } from "../types.ts";
import { replacedDataNote } from "./log-figures.ts";

/**
 * A restore fails if its pod or Job is stuck for this long. The serving members are not affected.
 */
const stuckMsMax = 30 * 60_000;
/** How often a container may restart after a transient failure. */
const triesMax = 5;

/** Runs a transition up to the switch. finishTransition() ends it. */
export function runTransition(facts: Facts): Plan | undefined {
  const transition = facts.status.transition;
  const next: ObservedIncarnation = facts.observed.next ?? { members: [] };
  if (transition === undefined || !isInProgress(transition)) {
    if (transition?.phase !== "Failed") return takeRequest(facts);
    // A recovery's volume is the survivor's, and may be the only copy of the data.
    const hasNoVolume = next.members.every((it) => it.volume?.deleting !== false);
    const mayDelete = transition.kind === "Restore" || hasNoVolume;
    const cleanUp = mayDelete ? removeLeftovers(transition, next) : undefined;
    return cleanUp ?? takeRequest(facts);
  }
  if (transition.token === facts.status.clusterToken) return takeRequest(facts);
  return transition.phase === "Switching"
    ? switchOver(facts, transition)
    : prepareIncarnation(facts, transition, next);
}

/**
 * Copies the next EtcdRestore into status.transition. After that, deleting the EtcdRestore does not
 * stop the restore.
 */
function takeRequest(facts: Facts): Plan | undefined {
  const { request: asked } = facts.observed;
  if (asked === undefined || restoreObstacle(facts.cluster) !== undefined) return undefined;
  const { revision, ...what } = asked;
  const expected =
    revision === undefined ? {} : { revision: revision + revisionBump(what.restore) };
  const hasMismatch = facts.status.problems?.some(({ reason }) => reason === "HashMismatch");
  const warning =
    "HashKV differs between the present members, which go on serving if this restore fails";
  return withWarning(
    beginTransition(facts, { kind: "Restore", ...what, expected }),
    hasMismatch ? warning : undefined,
  );
}

/** Whether the present incarnation still serves and is managed during this transition. */
export const keepsServing = (transition: Transition | undefined): boolean =>
  transition?.kind === "Restore" &&
  (transition.phase === "Restoring" || transition.phase === "Validating");

function prepareIncarnation(facts: Facts, transition: Transition, next: ObservedIncarnation): Plan {
  if (facts.observed.isCancelled) return latchPhase(facts, transition, "Failed", cancelledMessage);
  const seed = next.members.find((it) => it.name === transition.seed);
  if (transition.phase === "Restoring" && seed?.volume?.initialCluster !== undefined) {
    const message = `${transition.seed} has its data: starting it alone to validate it`;
    const report = filledSeed(seed.job);
    const plan = latchPhase(
      facts,
      transition,
      "Validating",
      message,
      expectationOf(transition, report),
    );
    return withWarning(plan, report?.warning);
  }
  if (transition.kind === "Recovery") {
    // A recovery never gives up: the survivor's volume is the only copy, and waiting loses nothing.
    // bringUpSeed() reports any problem.
    if (seed?.volume === undefined || seed.volume.deleting)
      return reassignSurvivorVolume(facts, transition);
  } else {
    const failure = refusedSize(facts, transition, seed) ?? reasonToGiveUp(facts, transition, seed);
    if (failure !== undefined) return fail(facts, transition, failure);
  }
  const { token, seed: name } = transition;
  const incarnation: NewIncarnation = {
    ...next,
    token,
    seed: name,
    source: seedSourceOf(facts, transition),
    reason: reasonOf(transition),
  };
  const plan =
    prepareSeed(facts, transition) ??
    bringUpSeed(facts, incarnation) ??
    awaitSeedAccess(facts, transition) ??
    validate(facts, transition, next);
  // The API server may refuse the Job for its `job` settings, which an EtcdRestore cannot change.
  const hasNoJob =
    transition.phase === "Restoring" && seed?.volume !== undefined && seed.job === undefined;
  const isOverdue =
    transition.kind === "Restore" && hasNoJob && msInPhase(facts, transition) > stuckMsMax;
  const refusal = isOverdue ? lastFailure(facts, plan) : undefined;
  return refusal === undefined ? plan : fail(facts, transition, refusal.message);
}

/** Why the restore should fail instead of waiting for its seed. */
function reasonToGiveUp(
  facts: Facts,
  transition: Transition,
  seed: ObservedMember | undefined,
): Message | undefined {
  const job = seed?.volume?.initialCluster === undefined ? seed?.job : undefined;
  const failure = failureOf(job);
  const failed = job?.state === "failed" || (job?.restarts ?? 0) >= triesMax;
  if (failure !== undefined && hasReason(failure, "NotEnoughSpace"))
    return explainStop(
      failureAdvice(failure),
      `raise spec.storage.size to ${largerSize(facts)} or more`,
    );
  if (failure !== undefined && (failed || !isTransient(failure))) return failureAdvice(failure);
  if (job?.state === "failed") return `Job ${seedJobName(transition.seed)} failed without a report`;
  const { statefulSet, volume, pod } = seed ?? {};
  if (statefulSet !== undefined && (volume === undefined || volume.deleting)) {
    return `the volume of ${transition.seed} vanished`;
  }
  const stuck = pod?.stuck ?? job?.stuck;
  const { next, seedAccess } = facts.observed;
  const isSilent = transition.phase === "Validating" && (next?.live === undefined || !seedAccess);
  const waited =
    msInPhase(facts, transition) > scaledByQuota(facts.cluster, stuckMsMax) &&
    (stuck !== undefined || isSilent);
  if (waited || (stuck !== undefined && (pod?.restarts ?? 0) >= triesMax)) {
    const denial = next && seedDenial(facts, next);
    return denial ?? `${transition.seed}: ${stuck ?? "it does not answer"}`;
  }
  return undefined;
}

/**
 * Stops the survivor and assigns its volume to the new seed. The PVC keeps its name. The seed Job
 * then runs `quoin util force-new` on it.
 */
function reassignSurvivorVolume(facts: Facts, transition: Transition): Plan {
  const survivor = facts.members.find((it) => it.name === transition.survivor);
  const { statefulSet, pod, volume } = survivor ?? {};
  if (survivor === undefined || volume === undefined || volume.deleting) {
    const message = `the volume of ${transition.survivor} is gone: the cluster was not changed`;
    return latchPhase(facts, transition, "Failed", message, {}, { incident: undefined });
  }
  if (statefulSet !== undefined && !statefulSet.deleting) {
    const step = deleteStep("StatefulSet", survivor.name, statefulSet.uid);
    return stepPlan(
      step,
      reasonOf(transition),
      `stopping survivor ${survivor.name}: its volume stays`,
    );
  }
  if (statefulSet !== undefined || pod !== undefined) {
    return waitPlan(reasonOf(transition), `waiting for pod ${podName(survivor.name)} to end`, 500);
  }
  const source = sourceDigest(seedSourceOf(facts, transition)) ?? "";
  const change = {
    kind: "assign",
    member: transition.seed,
    token: transition.token,
    source,
  } as const;
  const message = `assigning the volume of ${survivor.name} to ${transition.seed}`;
  return stepPlan(volumeStep(volume.name, volume.uid, change), reasonOf(transition), message);
}

/** Validates the new seed, and enters Switching if it passes. */
function validate(facts: Facts, transition: Transition, next: ObservedIncarnation): Plan {
  const problem =
    seedProblem(transition, next) ??
    (next.live?.clusterId === facts.status.clusterID ? "it has the old cluster's id" : undefined);
  if (next.live === undefined || problem !== undefined) {
    const message = `${transition.seed} has not passed its validation: ${problem}`;
    if (transition.kind === "Restore") return fail(facts, transition, message);
    return {
      ...waitPlan(reasonOf(transition), message),
      problem: { reason: "RecoveryStuck", message },
    };
  }
  const { clusterId } = next.live;
  const message = `${transition.seed} is validated as cluster ${clusterId}: stopping the old members and keeping their volumes`;
  const noted = withNote(transition, returnedUsers(facts, transition));
  return onceClaimed(
    facts,
    latchPhase(facts, noted, "Switching", message, { clusterID: clusterId }),
  );
}

/** Fails a restore. The serving members are unchanged, and removeLeftovers() cleans up. */
function fail(facts: Facts, transition: Transition, why: Message): Plan {
  const safe = "The cluster was not changed. Once the cause is fixed, create a new EtcdRestore";
  return latchPhase(facts, transition, "Failed", explain(why, safe).message);
}

/**
 * Deletes the objects of a failed restore, whose volume holds only a copy. Those of a recovery go
 * only if their volume is lost.
 */
function removeLeftovers({ kind }: Transition, next: ObservedIncarnation): Plan | undefined {
  const clean = (step: Parameters<typeof stepPlan>[0], what: string) =>
    stepPlan(step, "CleaningUp", `the ${kind.toLowerCase()} failed: deleting its ${what}`);
  for (const { name, statefulSet, job, volume } of next.members) {
    if (statefulSet && !statefulSet.deleting) {
      return clean(deleteStep("StatefulSet", name, statefulSet.uid), `StatefulSet ${name}`);
    }
    const state = syncJob(undefined, job);
    if (state.kind === "Delete") return clean(state.step, `Job ${state.job.name}`);
    if (volume && !volume.deleting) return clean(deleteVolumeStep(volume), `volume ${volume.name}`);
  }
  return undefined;
}

/** Deletes the old StatefulSets, waits for their pods, then switches in one status write. */
function switchOver(facts: Facts, transition: Transition): Plan {
  for (const member of facts.members) {
    if (member.statefulSet === undefined || member.statefulSet.deleting) continue;
    const step = deleteStep("StatefulSet", member.name, member.statefulSet.uid);
    return stepPlan(
      step,
      reasonOf(transition),
      `stopping old member ${member.name}: its volume is kept`,
    );
  }
  const left = facts.members.find(isLeaving);
  if (left !== undefined) {
    return waitPlan(reasonOf(transition), `waiting for pod ${podName(left.name)} to end`, 500);
  }
  const message = `switched to ${transition.seed}: adding the other members`;
  const switched = latchPhase(
    facts,
    withNote(transition, replacedDataNote(facts, transition)),
    "Growing",
    message,
    {},
    {
      clusterToken: transition.token,
      clusterID: transition.clusterID,
      seed: transition.seed,
      ...inheritedAncestors(facts, transition),
      joining: undefined,
      removing: undefined,
      replacing: undefined,
      incident: undefined,
    },
  );
  return onceClaimed(facts, switched);
}

/**
 * Whether the switch has to wait for this old member. A pod on a dead node never goes away, so it
 * is ignored after a minute. Its token is obsolete by the switch.
 */
const isLeaving = (member: ObservedMember): boolean =>
  member.statefulSet !== undefined ||
  (member.pod !== undefined && (!member.pod.deleting || member.pod.justCreatedOrDeleted));

/** If the members still fail to give their hashes after this time, the comparison is skipped. */
const compareMsMax = 30 * 60_000;

/** Completes the transition once all members are healthy and have the same HashKV. */
export function finishTransition(facts: Facts): Plan | undefined {
  const transition = facts.status.transition;
  if (
    transition === undefined ||
    !isInProgress(transition) ||
    transition.token !== facts.status.clusterToken
  )
    return undefined;
  if (facts.healthyVoters < facts.cluster.spec.replicas || facts.learners.length > 0)
    return undefined;
  if (areUsersPending(facts.status, Date.parse(facts.context.now)))
    return waitPlan(reasonOf(transition), "applying the users and roles", 500);
  const { hashes, hashFailure } = facts.observed;
  if (hashes === undefined) {
    if (!hashFailure || msInPhase(facts, transition) < scaledByQuota(facts.cluster, compareMsMax)) {
      return waitPlan(reasonOf(transition), "comparing the members' HashKV", 500);
    }
    const message = `${facts.voterCount} members serve; they did not answer HashKV in time (${hashFailure}): compare them with etcdctl endpoint hashkv --cluster`;
    return completePhase(facts, transition, message);
  }
  if (new Set(hashes.byMember.values()).size === 1) {
    const message = `${facts.voterCount} members serve; HashKV at revision ${hashes.revision} is the same on all`;
    return completePhase(facts, transition, message);
  }
  const list = [...hashes.byMember].map(([name, hash]) => `${name} ${hash}`).join(", ");
  const message = explainStop(
    withLines(
      `HashKV at revision ${hashes.revision} differs between members (${list})`,
      "The old volumes are kept, labelled quoin.dev/detached-from",
    ),
    "check the data before you write",
  );
  return {
    ...waitPlan(reasonOf(transition), message, 10_000),
    problem: { reason: "HashMismatch", message },
  };
}
