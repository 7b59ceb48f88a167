/**
 * Latches the data that a new cluster's seed gets, and runs the lookup until there is some. That
 * serves spec.bootstrap.restore and the sides of a pair.
 */

import {
  type Advice,
  advise,
  type BootstrapRestore,
  type Explained,
  explain,
  type Job,
  type Message,
  type ResolvedSource,
  repairRemedy,
  type SourceLocation,
  type Transition,
  targetOf,
} from "../../../types/index.ts";
import { bootstrapRequest, revisionBump } from "../../objects/index.ts";
import { problemOfLastAttempt } from "../facts/degraded.ts";
import { type Facts, stepPlan, stopPlan, waitPlan } from "../facts/facts.ts";
import { beginTransition, isInProgress } from "../facts/phases.ts";
import { syncJob } from "../job.ts";
import type { Plan } from "../types.ts";
import type { NoBackup } from "./look-up.ts";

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

export const sourceMissing = (why: Message, ...choices: Advice[]): Plan =>
  stopPlan(
    "RestoreSourceMissing",
    explain(why, "Nothing was restored; spec.bootstrap.restore may be changed", ...choices),
  );

export const fixLookUp = advise`${repairRemedy("FixJob", "Fix that, and the Job tries again")}`;

/** Records in status.transition which data the seed gets, and so begins the restore. */
export function latchSource(
  facts: Facts,
  restore: BootstrapRestore,
  source: Omit<ResolvedSource, "location" | "uri"> & { readonly location: SourceLocation },
  note?: Message,
  more: Partial<Pick<Transition, "request" | "site">> = {},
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
    ...more,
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

/**
 * Runs `job` again and again, and reports why it has found no backup. A side of a pair has other
 * choices than spec.bootstrap.restore, and gives them in `ofPair`.
 */
export function awaitLookUp(facts: Facts, job: Job, result: NoBackup, ofPair?: Explained): Plan {
  const { kind, next } = result;
  const { message } = ofPair ?? result;
  if (kind !== "running" && next === undefined) {
    if (ofPair !== undefined) return stopPlan("RestoreSourceMissing", ofPair);
    return kind === "retrying" ? sourceMissing(message, fixLookUp) : sourceMissing(message);
  }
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
