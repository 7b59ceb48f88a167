/**
 * Plans spec.bootstrap.restore. It has the phases of an in-place restore, except Switching, and
 * uses the cluster's own token and seed.
 *
 * status.transition records the restore and its phase: Restoring fills the volume of the first
 * member (the seed), Validating checks that member, and Growing adds the others. The operator
 * writes a member's --initial-cluster on its volume once the member may start. To latch a decision
 * is to write it to status before acting on it. A lookup is a Job that searches the backup storage,
 * which the operator cannot read itself.
 */

import {
  type Advice,
  advise,
  type BootstrapRestore,
  conflictingFields,
  droppedRestoreFieldAdvice,
  filledSeed,
  hasTarget,
  type Job,
  overruledFields,
  type Remedy,
  type ResolvedSource,
  repairRemedy,
  type SourceLocation,
  sideOf,
  type Transition,
  targetOf,
  usedTakeOver,
} from "../../../types/index.ts";
import {
  type BackupSearch,
  bootstrapRequest,
  buildLookUpJob,
  revisionBump,
  storageUri,
  volumeName,
} from "../../objects/index.ts";
import { problemOfLastAttempt } from "../degraded.ts";
import { emptyStartIn } from "../empty-start/record.ts";
import { onceClaimed } from "../epochs/gate.ts";
import { type Facts, stepPlan, stopPlan, waitPlan } from "../facts.ts";
import { syncJob } from "../job.ts";
import { markUsed } from "../switchover/close.ts";
import type { Plan } from "../types.ts";
import { lookUp, type NoBackup } from "./look-up.ts";
import {
  beginTransition,
  expectationOf,
  inheritedAncestors,
  isInProgress,
  latchPhase,
  seedProblem,
  warningOf,
  withNote,
  withWarning,
} from "./phases.ts";
import { refusedSize } from "./restore-size.ts";
import { awaitSeedAccess, returnedUsers } from "./seed-access.ts";
import { standbyMisuse } from "./standby.ts";

/** The bootstrap restore, until the cluster has formed. */
export function bootstrapTransition(facts: Facts): Transition | undefined {
  const transition = facts.status.transition;
  if (
    transition === undefined ||
    !isInProgress(transition) ||
    transition.token !== facts.status.clusterToken
  )
    return undefined;
  return facts.life.kind === "Formed" ? undefined : transition;
}

/**
 * Latches the backup to restore, or that there is none. Follows changes of the spec until the
 * seed's volume is filled.
 */
export function bootstrapSource(facts: Facts): Plan | undefined {
  const transition = bootstrapTransition(facts);
  const other = facts.status.transition;
  if (other !== undefined && isInProgress(other) && other.token !== facts.status.clusterToken) {
    return removeLookUp(facts) ?? waitPlan("Restoring", `${other.request} is under way`);
  }
  const seed = facts.members.find((it) => it.name === facts.status.seed);
  if (seed?.volume?.initialCluster !== undefined) return undefined;
  // An older CRD may have dropped fields of the restore. One that keeps spec.pair has all of those
  // fields.
  const dropped =
    facts.intent.kind === "Pair" ? undefined : droppedRestoreFieldAdvice(facts.cluster);
  if (dropped !== undefined) return stopPlan("DefinitionOutdated", dropped, 5_000);
  const misuse = standbyMisuse(facts);
  if (misuse !== undefined) return misuse;
  const restore = facts.intent.restore;
  const latched = transition?.request ?? facts.status.startedEmpty;
  if (latched === (restore && bootstrapRequest(restore))) return removeLookUp(facts);
  if (facts.status.startedEmpty !== undefined) {
    const step = { kind: "latch", set: { startedEmpty: undefined } } as const;
    return stepPlan(step, "Bootstrapping", "spec.bootstrap.restore has changed");
  }
  if (restore === undefined) {
    const step = { kind: "latch", set: { transition: undefined } } as const;
    return stepPlan(
      step,
      "Bootstrapping",
      "spec.bootstrap.restore was removed: the cluster starts empty",
    );
  }
  const kept = transition && keepSource(facts, transition, restore);
  if (kept !== undefined) return kept;
  const found = facts.intent.source;
  if (found === undefined) return waitPlan("Restoring", "looking for the backup");
  if (found.kind === "found") return latchSource(facts, restore, found.source);
  if (found.kind === "follow") return latchSource(facts, restore, found);
  if (found.kind === "search") return searchStorage(facts, restore, found.search);
  return removeLookUp(facts) ?? sourceMissing(`${found.reason}: ${found.message}`);
}

/** A seed whose volume was lost before it served is filled again, once its StatefulSet is gone. */
export function refillSeed(facts: Facts): Plan | undefined {
  const transition = bootstrapTransition(facts);
  const { volume, statefulSet } = facts.members.find((it) => it.name === transition?.seed) ?? {};
  if (transition?.phase !== "Validating" || (volume ?? statefulSet) !== undefined) return undefined;
  const reset = { ...transition, expected: {}, phases: [] };
  return latchPhase(
    facts,
    reset,
    "Restoring",
    `the volume of ${transition.seed} is gone: filling a new one`,
  );
}

/**
 * Keeps the latched source if the spec mixes the fields of two restores, as after a manifest was
 * merged into a restore in progress. The restore would otherwise switch to other data.
 */
function keepSource(
  facts: Facts,
  transition: Transition,
  restore: BootstrapRestore,
): Plan | undefined {
  const latched = transition.restore?.source.location;
  const asked = restore.source.location;
  const conflicting = conflictingFields(restore);
  const surplus = conflicting ?? overruledFields(restore).join(" and ");
  if (latched === undefined || asked === undefined || surplus === "") return undefined;
  const uriOf = (location: SourceLocation): string =>
    storageUri(location, location.key ?? location.cluster ?? sideOf(facts.cluster));
  const isSameLineage = asked.key !== undefined || asked.lineage === latched.lineage;
  if (conflicting === undefined && isSameLineage && uriOf(asked) === uriOf(latched))
    return undefined;
  const message = `spec.bootstrap.restore mixes two restores, so the source stays ${uriOf(latched)}. To change it, remove ${surplus}`;
  const set = { transition: { ...transition, request: bootstrapRequest(restore) } };
  const plan = stepPlan({ kind: "latch", set }, "Restoring", message);
  return { ...plan, warning: { reason: "RestoreWarning", message } };
}

const sourceMissing = (why: string | Advice): Plan =>
  stopPlan(
    "RestoreSourceMissing",
    advise`${why}. Nothing was restored; spec.bootstrap.restore may be changed.`,
  );

/** Records in status.transition which data the seed gets, and so begins the restore. */
export function latchSource(
  facts: Facts,
  restore: BootstrapRestore,
  source: Omit<ResolvedSource, "location" | "uri"> & { readonly location: SourceLocation },
  note?: string,
): Plan {
  const { location, revision, encryption, lineages, point, sizes } = source;
  const { ifNoBackup: _, ...settings } = restore;
  const target = targetOf(restore.standby ? restore.source : point);
  const what = {
    kind: "Restore",
    request: bootstrapRequest(restore),
    restore: {
      ...(encryption && { encryption }),
      ...settings,
      // Only a marker. The plan reads `promote` and `takeOver` from the spec, so that setting them
      // changes no digest and replaces no Job.
      ...(restore.standby && { standby: {} }),
      source: { location, ...target },
    },
    expected: revision === undefined ? {} : { revision: revision + revisionBump(restore) },
    ...(lineages && { lineages }),
    ...(sizes && { sizes }),
  } as const;
  return beginTransition(
    facts,
    what,
    {
      token: facts.status.clusterToken ?? "",
      seed: facts.status.seed ?? "",
    },
    note,
  );
}

function searchStorage(facts: Facts, restore: BootstrapRestore, search: BackupSearch): Plan {
  const job = buildLookUpJob(facts.cluster, facts.cluster, search, facts.context.defaultImage);
  const result = lookUp(search, job, facts.observed.lookUpJob);
  if (result.kind === "found") {
    return withWarning(latchSource(facts, restore, result.source, result.note), result.warning);
  }
  if (
    result.kind === "empty" &&
    restore.ifNoBackup === "StartEmpty" &&
    !hasTarget(restore.source)
  ) {
    const emptyStart = emptyStartIn(facts, search.storage, restore.source.location?.cluster);
    const set = { transition: undefined, startedEmpty: bootstrapRequest(restore), emptyStart };
    const why = `${storageUri(search.storage, "")} has nothing of this cluster, and ifNoBackup is StartEmpty`;
    const plan = stepPlan({ kind: "latch", set }, "Bootstrapping", `starting empty: ${why}`);
    const { warning } = result;
    return warning ? { ...plan, warning: { reason: "RestoreWarning", message: warning } } : plan;
  }
  return awaitLookUp(facts, job, result);
}

/** Runs `job` again and again, and reports why it has found no backup. */
export function awaitLookUp(facts: Facts, job: Job, result: NoBackup & Advice): Plan {
  const { kind, message, next } = result;
  const fix = repairRemedy("FixJob", "fix that, and the Job tries again");
  const advice = kind === "retrying" ? advise`${message}: ${fix}` : advise`${result}`;
  if (kind !== "running" && next === undefined)
    return facts.intent.kind === "Pair"
      ? stopPlan("RestoreSourceMissing", advice)
      : sourceMissing(advice);
  const work =
    next === "create"
      ? stepPlan({ kind: "create", object: job }, "Restoring", message)
      : ((next && removeLookUp(facts)) ?? waitPlan("Restoring", message));
  return { ...work, ...problemOfLastAttempt(facts, "RestoreSourceMissing") };
}

export function removeLookUp(facts: Facts): Plan | undefined {
  const state = syncJob(undefined, facts.observed.lookUpJob);
  if (state.kind !== "Delete") return undefined;
  return stepPlan(state.step, "CleaningUp", `deleting Job ${state.job.name}`);
}

/**
 * Enters Validating once the seed has its data, unless that data does not fit. Later changes of the
 * source are ignored.
 *
 * The same write records the ancestors: the clusters whose data the backup has. A schedule may back
 * the seed up as soon as it runs, and without them that backup would look like one of an unrelated
 * cluster.
 */
export function bootstrapFilled(facts: Facts): Plan | undefined {
  const transition = bootstrapTransition(facts);
  const seed = facts.members.find((it) => it.name === transition?.seed);
  const refusal = transition && refusedSize(facts, transition, seed);
  if (refusal !== undefined) {
    const message = `${refusal}. No cluster was formed and the backup is untouched.`;
    const wait = waitPlan("Restoring", "the backup does not fit", 10_000);
    return { ...wait, problem: { reason: "RestoreFailed", message } };
  }
  if (transition?.phase !== "Restoring" || seed?.volume?.initialCluster === undefined)
    return undefined;
  const location = transition.restore?.source.location;
  const filled = filledSeed(seed.job);
  const more = expectationOf(transition, filled);
  const uri = location?.key === undefined ? "its data" : storageUri(location, location.key);
  const content = more.reached === undefined ? uri : `the state of ${more.reached.time}`;
  const message = `${transition.seed} holds ${content}: starting and validating it`;
  const id = filled?.handover?.id;
  const set = {
    ...inheritedAncestors(facts, { ...transition, ...more }),
    ...(id && markUsed(facts, usedTakeOver(id))),
  };
  const plan = latchPhase(facts, transition, "Validating", message, more, set);
  return withWarning(plan, warningOf(filled));
}

/**
 * The command that deletes the seed, after which `refillSeed` fills a new one. It deletes the PVC
 * first, or the operator would create the StatefulSet again.
 */
function dropSeed(facts: Facts, { seed }: Transition): Remedy {
  const claim = facts.members.find((it) => it.name === seed)?.volume?.name ?? volumeName(seed);
  const command = `run kubectl -n ${facts.cluster.metadata.namespace} delete pvc/${claim} statefulset/${seed}`;
  return repairRemedy("DeleteSeed", command, "the copy on that volume");
}

/** Enters Growing once the seed answers and matches the backup. */
export function bootstrapValidated(facts: Facts): Plan | undefined {
  const transition = bootstrapTransition(facts);
  const { live } = facts.observed;
  if (transition === undefined || live === undefined) return undefined;
  const problem = seedProblem(transition, facts.observed);
  if (problem !== undefined) {
    return stopPlan(
      "RestoreInvalid",
      advise`${transition.seed} does not match the restored backup: ${problem}. The backup is untouched. To restore it again, ${dropSeed(facts, transition)}`,
    );
  }
  const wait = awaitSeedAccess(facts, transition);
  if (wait !== undefined) return wait;
  const message = `cluster ${live.clusterId} runs with the restored data: adding the other members`;
  const { clusterId: clusterID } = live;
  const validated = latchPhase(
    facts,
    withNote(transition, returnedUsers(facts, transition)),
    "Growing",
    message,
    { clusterID },
    { clusterID, ...inheritedAncestors(facts, transition) },
  );
  return onceClaimed(facts, validated);
}
