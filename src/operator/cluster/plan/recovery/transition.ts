/**
 * Builds a new incarnation for a restore or a recovery, validates it, and switches to it. The
 * phases are described in src/operator/cluster/DESIGN.md#transitions.
 */

import {
  cancelledMessage,
  hasReason,
  restoreObstacle,
  type Transition,
} from "../../../types/index.ts";
import { forQuota, podName, revisionBump, seedJobName, sourceDigest } from "../../objects/index.ts";
import type { ObservedIncarnation, ObservedMember } from "../../observe/types.ts";
import { lastFailure } from "../degraded.ts";
import {
  deleteStep,
  deleteVolumeStep,
  type Facts,
  stepPlan,
  volumeStep,
  waitPlan,
} from "../facts.ts";
import { bringUpSeed, type NewIncarnation } from "../members/bootstrap.ts";
import { onceClaimed } from "../turns/gate.ts";
import type { Plan } from "../types.ts";
import { leftBehind } from "./log-figures.ts";
import {
  beginTransition,
  completePhase,
  expectationOf,
  failureAdvice,
  inherited,
  isTransient,
  isUnderWay,
  latchPhase,
  msInPhase,
  reasonOf,
  seedProblem,
  sourceOf,
  warningOf,
  withNote,
  withWarning,
} from "./phases.ts";
import { largerSize, refusedSize } from "./restore-size.ts";
import { awaitSeedAccess, prepareSeed, returnedUsers, seedDenial } from "./seed-access.ts";

/**
 * A restore fails if its pod or Job is stuck for this long. The serving members are not affected.
 */
const stuckMsMax = 30 * 60_000;
/** How often a container may restart after a transient failure. */
const triesMax = 5;

/** Runs a transition up to the switch. finishTransition() ends it. */
export function transition(f: Facts): Plan | undefined {
  const t = f.status.transition;
  const next: ObservedIncarnation = f.observed.next ?? { members: [] };
  if (t === undefined || !isUnderWay(t)) {
    const leftovers =
      t?.phase === "Failed" &&
      (t.kind === "Restore" || next.members.every((m) => m.volume?.deleting !== false))
        ? removeLeftovers(t, next)
        : undefined;
    return leftovers ?? takeRequest(f);
  }
  if (t.token === f.status.clusterToken) return takeRequest(f);
  return t.phase === "Switching" ? switchOver(f, t) : beside(f, t, next);
}

/** Latches the request. After that, deleting the EtcdRestore does not stop the restore. */
function takeRequest(f: Facts): Plan | undefined {
  const { request: asked } = f.observed;
  if (asked === undefined || restoreObstacle(f.cluster) !== undefined) return undefined;
  const { revision, ...what } = asked;
  const expected =
    revision === undefined ? {} : { revision: revision + revisionBump(what.restore) };
  const hasMismatch = f.status.problems?.some(({ reason }) => reason === "HashMismatch");
  const warning =
    "HashKV differs between the present members, which go on serving if this restore fails";
  return withWarning(
    beginTransition(f, { kind: "Restore", ...what, expected }),
    hasMismatch ? warning : undefined,
  );
}

/** Whether the present incarnation still serves and is managed during this transition. */
export const isBeside = (t: Transition | undefined): boolean =>
  t?.kind === "Restore" && (t.phase === "Restoring" || t.phase === "Validating");

function beside(f: Facts, t: Transition, next: ObservedIncarnation): Plan {
  if (f.observed.isCancelled) return latchPhase(f, t, "Failed", cancelledMessage);
  const seed = next.members.find((m) => m.name === t.seed);
  if (t.phase === "Restoring" && seed?.volume?.joinOrder !== undefined) {
    const message = `${t.seed} has its data: starting it alone to validate it`;
    const report = seed.job?.report;
    const plan = latchPhase(f, t, "Validating", message, expectationOf(t, report));
    return withWarning(plan, warningOf(report));
  }
  if (t.kind === "Recovery") {
    // A recovery never gives up: the survivor's volume is the only copy, and waiting loses nothing.
    // bringUpSeed() reports any problem.
    if (seed?.volume === undefined || seed.volume.deleting) return takeOver(f, t);
  } else {
    const hopeless = refusedSize(f, t, seed) ?? reasonToGiveUp(f, t, seed);
    if (hopeless !== undefined) return fail(f, t, hopeless);
  }
  const { token, seed: name } = t;
  const incarnation: NewIncarnation = {
    ...next,
    token,
    seed: name,
    source: sourceOf(t),
    reason: reasonOf(t),
  };
  const plan =
    prepareSeed(f, t) ??
    bringUpSeed(f, incarnation) ??
    awaitSeedAccess(f, t) ??
    validate(f, t, next);
  // The API server may refuse the Job for its `job` settings, which an EtcdRestore cannot change.
  const hasNoJob = t.phase === "Restoring" && seed?.volume !== undefined && seed.job === undefined;
  const isOverdue = t.kind === "Restore" && hasNoJob && msInPhase(f, t) > stuckMsMax;
  const refusal = isOverdue ? lastFailure(f, plan) : undefined;
  return refusal === undefined ? plan : fail(f, t, refusal.message);
}

/** Why the restore should fail instead of waiting for its seed. */
function reasonToGiveUp(
  f: Facts,
  t: Transition,
  seed: ObservedMember | undefined,
): string | undefined {
  const job = seed?.volume?.joinOrder === undefined ? seed?.job : undefined;
  const failure = job?.report?.outcome === "Failed" ? job.report : undefined;
  const failed = job?.state === "failed" || (job?.restarts ?? 0) >= triesMax;
  if (failure !== undefined && hasReason(failure, "NotEnoughSpace"))
    return `raise spec.storage.size to ${largerSize(f)} or more: ${failureAdvice(failure)}`;
  if (failure !== undefined && (failed || !isTransient(failure))) return failureAdvice(failure);
  if (job?.state === "failed") return `Job ${seedJobName(t.seed)} failed without a report`;
  const { statefulSet, volume, pod } = seed ?? {};
  if (statefulSet !== undefined && (volume === undefined || volume.deleting)) {
    return `the volume of ${t.seed} vanished`;
  }
  const stuck = pod?.stuck ?? job?.stuck;
  const { next, seedAccess } = f.observed;
  const isSilent = t.phase === "Validating" && (next?.live === undefined || !seedAccess);
  const waited =
    msInPhase(f, t) > forQuota(f.cluster, stuckMsMax) && (stuck !== undefined || isSilent);
  if (waited || (stuck !== undefined && (pod?.restarts ?? 0) >= triesMax)) {
    const denial = next && seedDenial(f, next);
    return denial ?? `${t.seed}: ${stuck ?? "it does not answer"}`;
  }
  return undefined;
}

/**
 * Stops the survivor and assigns its volume to the new seed. The claim keeps its name. The seed Job
 * then runs `quoin util force-new` on it.
 */
function takeOver(f: Facts, t: Transition): Plan {
  const survivor = f.members.find((m) => m.name === t.survivor);
  const { statefulSet, pod, volume } = survivor ?? {};
  if (survivor === undefined || volume === undefined || volume.deleting) {
    const message = `the volume of ${t.survivor} is gone: the cluster was not changed`;
    return latchPhase(f, t, "Failed", message, {}, { incident: undefined });
  }
  if (statefulSet !== undefined && !statefulSet.deleting) {
    const step = deleteStep("StatefulSet", survivor.name, statefulSet.uid);
    return stepPlan(step, reasonOf(t), `stopping survivor ${survivor.name}: its volume stays`);
  }
  if (statefulSet !== undefined || pod !== undefined) {
    return waitPlan(reasonOf(t), `waiting for pod ${podName(survivor.name)} to end`, 500);
  }
  const source = sourceDigest(sourceOf(t)) ?? "";
  const change = { kind: "assign", member: t.seed, token: t.token, source } as const;
  const message = `assigning the volume of ${survivor.name} to ${t.seed}`;
  return stepPlan(volumeStep(volume.name, volume.uid, change), reasonOf(t), message);
}

/** Validates the new seed, and enters Switching if it passes. */
function validate(f: Facts, t: Transition, next: ObservedIncarnation): Plan {
  const problem =
    seedProblem(t, next) ??
    (next.live?.clusterId === f.status.clusterID ? "it has the old cluster's id" : undefined);
  if (next.live === undefined || problem !== undefined) {
    const message = `${t.seed}: ${problem}`;
    if (t.kind === "Restore") return fail(f, t, message);
    return { ...waitPlan(reasonOf(t), message), problem: { reason: "RecoveryStuck", message } };
  }
  const { clusterId } = next.live;
  const message = `${t.seed} is validated as cluster ${clusterId}: stopping the old members and keeping their volumes`;
  const noted = withNote(t, returnedUsers(f, t));
  return onceClaimed(f, latchPhase(f, noted, "Switching", message, { clusterID: clusterId }));
}

/** Fails a restore. The serving members are unchanged, and removeLeftovers() cleans up. */
function fail(f: Facts, t: Transition, why: string): Plan {
  const safe = "The cluster was not changed. Fix the cause, then create a new EtcdRestore.";
  return latchPhase(f, t, "Failed", `${why.replace(/\.?$/, ".")} ${safe}`);
}

/**
 * Deletes the objects of a failed restore, whose volume holds only a copy. Those of a recovery go only if their volume is lost.
 */
function removeLeftovers({ kind }: Transition, next: ObservedIncarnation): Plan | undefined {
  const clean = (step: Parameters<typeof stepPlan>[0], what: string) =>
    stepPlan(step, "CleaningUp", `the ${kind.toLowerCase()} failed: deleting its ${what}`);
  for (const { name, statefulSet, job, volume } of next.members) {
    if (statefulSet && !statefulSet.deleting) {
      return clean(deleteStep("StatefulSet", name, statefulSet.uid), `StatefulSet ${name}`);
    }
    if (job && !job.deleting) {
      return clean(deleteStep("Job", seedJobName(name), job.uid), `Job ${seedJobName(name)}`);
    }
    if (volume && !volume.deleting) return clean(deleteVolumeStep(volume), `volume ${volume.name}`);
  }
  return undefined;
}

/** Deletes the old StatefulSets, waits for their pods, then switches in one status write. */
function switchOver(f: Facts, t: Transition): Plan {
  for (const m of f.members) {
    if (m.statefulSet === undefined || m.statefulSet.deleting) continue;
    const step = deleteStep("StatefulSet", m.name, m.statefulSet.uid);
    return stepPlan(step, reasonOf(t), `stopping old member ${m.name}: its volume is kept`);
  }
  const left = f.members.find(isLeaving);
  if (left !== undefined) {
    return waitPlan(reasonOf(t), `waiting for pod ${podName(left.name)} to end`, 500);
  }
  const message = `switched to ${t.seed}: adding the other members`;
  const switched = latchPhase(
    f,
    withNote(t, leftBehind(f, t)),
    "Growing",
    message,
    {},
    {
      clusterToken: t.token,
      clusterID: t.clusterID,
      seed: t.seed,
      ...inherited(f, t),
      joining: undefined,
      removing: undefined,
      replacing: undefined,
      incident: undefined,
    },
  );
  return onceClaimed(f, switched);
}

/**
 * A pod on a dead node never goes away. It is ignored after a minute, since its token is obsolete.
 */
const isLeaving = (m: ObservedMember): boolean =>
  m.statefulSet !== undefined || (m.pod !== undefined && (!m.pod.deleting || m.pod.young));

/** If the members still fail to give their hashes after this time, the comparison is skipped. */
const compareMsMax = 30 * 60_000;

/** An EtcdUser that cannot be applied reports that itself, and holds a restore up only this long. */
const usersMsMax = 30_000;

/** Restored data has the passwords of its time, until the controller in auth/ has set the present ones. */
function areUsersPending(f: Facts, t: Transition): boolean {
  const { enabled, appliedToken } = f.status.auth ?? {};
  const isApplied = !enabled || appliedToken === t.token;
  return t.kind === "Restore" && !isApplied && msInPhase(f, t) < usersMsMax;
}

/** Completes the transition once all members are healthy and have the same HashKV. */
export function finishTransition(f: Facts): Plan | undefined {
  const t = f.status.transition;
  if (t === undefined || !isUnderWay(t) || t.token !== f.status.clusterToken) return undefined;
  if (f.healthyVoters < f.cluster.spec.replicas || f.learners.length > 0) return undefined;
  if (areUsersPending(f, t)) return waitPlan(reasonOf(t), "applying the users and roles", 500);
  const { hashes, hashFailure } = f.observed;
  if (hashes === undefined) {
    if (!hashFailure || msInPhase(f, t) < forQuota(f.cluster, compareMsMax)) {
      return waitPlan(reasonOf(t), "comparing the members' HashKV", 500);
    }
    const message = `${f.voterCount} members serve; they did not answer HashKV in time (${hashFailure}): compare them with etcdctl endpoint hashkv --cluster`;
    return completePhase(f, t, message);
  }
  if (new Set(hashes.byMember.values()).size === 1) {
    const message = `${f.voterCount} members serve; HashKV at revision ${hashes.revision} is the same on all`;
    return completePhase(f, t, message);
  }
  const list = [...hashes.byMember].map(([name, hash]) => `${name} ${hash}`).join(", ");
  const message = `check the data before you write: HashKV at revision ${hashes.revision} differs between members (${list}); the old volumes are kept, labelled quoin.dev/detached-from`;
  return {
    ...waitPlan(reasonOf(t), message, 10_000),
    problem: { reason: "HashMismatch", message },
  };
}
