/**
 * The last check before a new cluster's first member may start. See
 * src/operator/cluster/plan/first-start/DESIGN.md#the-guard.
 */

import { covers, markOf } from "../../../../backup/index.ts";
import {
  advise,
  backedUpCluster,
  explain,
  type FirstStart,
  filledSeed,
  sideOf,
  type Transition,
} from "../../../types/index.ts";
import { folderName, skipsGuard, storageUri, usesSchedules } from "../../objects/index.ts";
import type { ObservedJob } from "../../observe/types.ts";
import { type Facts, stepPlan, stopPlan, waitPlan } from "../facts/facts.ts";
import { deleteJobStep } from "../job.ts";
import { bootstrapTransition } from "../seed/source.ts";
import type { Plan } from "../types.ts";
import { consentCommand, isGiven, mayGrow, type StartingData, unmatchedValue } from "./consents.ts";
import {
  awaitSurvey,
  awaitSurveys,
  type GivenUpState,
  headLines,
  headsOf,
  lossesOf,
  ownPrefixAdvice,
  stateText,
  stopStart,
} from "./objections.ts";
import { isBeforeStart, isOtherSite, sourceFolder, withSettled } from "./record.ts";
import { judgeHeads, judgeRestored, siteWarning } from "./sites.ts";
import { asksForNewest, takeNewest } from "./source-advice.ts";
import { type FolderFinding, type FoundHead, findingsOf } from "./surveys.ts";

const seedRepeatsMax = 3;

/** Passes the seed's next step on, or replaces it with what must happen first. */
export function guarded(facts: Facts, next: Plan | undefined): Plan | undefined {
  const step = next?.step;
  if (next === undefined || !isBeforeStart(facts)) return next;
  if (step?.kind === "create") return awaitOtherSite(facts) ?? next;
  if (step?.kind !== "patchVolume" || step.change.kind !== "initialCluster") return next;
  return skipsGuard(facts.cluster) ? { ...next, ...emptySide(facts) } : decide(facts, next);
}

/** The side that begins a pair is not guarded. But a folder that it gets later is surveyed. */
function emptySide(facts: Facts): Pick<Plan, "firstStart"> {
  const { intent, status, cluster } = facts;
  if (intent.kind !== "Pair" || "summary" in intent.schedule || status.pair?.start !== "New")
    return {};
  if ((bootstrapTransition(facts) ?? intent.import) !== undefined) return {};
  const shared = folderName(intent.schedule.spec.destination, sideOf(cluster));
  return { firstStart: recordOf(facts, undefined, [shared]) };
}

const isOfOwnName = ({ cluster }: Facts, { restore }: Transition): boolean =>
  restore !== undefined && backedUpCluster(cluster, restore.source) === sideOf(cluster);

/** A source with a key has had no lookup, which would have shown its lineages and its site. */
const mayBeOfOtherSite = (facts: Facts, transition: Transition): boolean =>
  isOfOwnName(facts, transition) &&
  (transition.lineages === undefined || isOtherSite(facts, transition.site));

/** Downloads nothing of another site before it may be taken. This site's own data is not delayed. */
function awaitOtherSite(facts: Facts): Plan | undefined {
  const transition = bootstrapTransition(facts);
  if (skipsGuard(facts.cluster) || transition === undefined) return undefined;
  if (!isOtherSite(facts, transition.site) || !isOfOwnName(facts, transition)) return undefined;
  const findings = findingsOf(facts);
  const wait = awaitSurveys(facts, findings);
  if (wait !== undefined) return wait;
  const heads = headsOf(findings).filter((it) => it.lineage === transition.lineages?.[0]);
  const latest = heads.filter((it) => heads.every((other) => covers(it, other)));
  const verdict = judgeHeads(facts, latest);
  return "stop" in verdict ? verdict.stop : undefined;
}

function decide(facts: Facts, start: Plan): Plan {
  const transition = bootstrapTransition(facts);
  const { job } = facts.members.find((it) => it.name === facts.status.seed) ?? {};
  const filled = filledSeed(job);
  const findings = findingsOf(facts);
  const heads = headsOf(findings);
  const wait = awaitSurveys(facts, findings);
  if (wait !== undefined) return wait;
  const isLost = transition !== undefined && job !== undefined && filled === undefined;
  if (isLost && (heads.length > 0 || mayBeOfOtherSite(facts, transition)))
    return repeatSeedJob(facts, job);
  const location = transition?.restore?.source.location;
  const uri = location && storageUri(location, location.key ?? "");
  const mark = filled?.manifest && markOf(filled.manifest, filled.reached);
  const isJudged = mark && transition && facts.status.site && isOfOwnName(facts, transition);
  const verdict = isJudged
    ? judgeRestored(facts, heads, mark, filled?.manifest?.origin?.site)
    : { site: undefined };
  if ("stop" in verdict) return verdict.stop;
  const objection = objectToLosses(facts, findings, { mark, uri });
  if (objection !== undefined) return objection;
  const old = findings.find((it) => it.state === "Old");
  if (old !== undefined) return awaitSurvey(old);
  const { site } = verdict;
  const state = mark && { revision: mark.revision, time: mark.time, mark };
  const data = uri === undefined ? undefined : { uri, ...state, ...(site && { site }) };
  // Nobody was asked about the heads of a folder without a schedule, so it is not settled.
  const read = findings.flatMap(({ state, folder }) =>
    state === "Read" && folder.schedule !== undefined ? folder.uri : [],
  );
  const firstStart = recordOf(facts, data, read);
  const message = siteWarning(firstStart);
  return {
    ...start,
    firstStart,
    ...(message && { warning: { reason: "RestoreWarning", message } }),
  };
}

/** A run that finds the volume filled reports what it holds, and downloads nothing. */
function repeatSeedJob({ status }: Facts, job: ObservedJob): Plan {
  const message = `the report of Job ${job.name} is lost: running it again`;
  const { repeatedJobs = [] } = status.guard ?? {};
  if (job.deleting) return waitPlan("Restoring", message);
  if (repeatedJobs.includes(job.uid)) return stepPlan(deleteJobStep(job), "Restoring", message);
  if (repeatedJobs.length < seedRepeatsMax) {
    const guard = { ...status.guard, repeatedJobs: [...repeatedJobs, job.uid] };
    return stepPlan({ kind: "latch", set: { guard } }, "Restoring", message);
  }
  const advice = explain(
    `Job ${job.name} keeps losing its report, so the operator cannot check the restored data`,
    "The report is in the status of the Job's pod",
    advise`To go on, let finished pods stay in this namespace, and delete Job ${job.name}`,
  );
  return stopPlan("SeedJobFailed", advice);
}

/** The lookup has read the source's own folder, if that let the cluster start empty. */
function recordOf(facts: Facts, data: FirstStart["data"], read: readonly string[]): FirstStart {
  const source = data ? undefined : sourceFolder(facts);
  const isRead = source !== undefined && facts.status.startedEmpty !== undefined;
  const start = { time: facts.context.now, ...(data && { data }) };
  return withSettled(start, [...read, ...(isRead ? [source.uri] : [])]);
}

/** Whether a lookup that began now could find `head` in place of the start. */
function isMissedByLookUp(facts: Facts, head: FoundHead, { mark }: StartingData): boolean {
  const { restore } = facts.intent;
  if (!asksForNewest(restore) || head.isUnverified || head.lineage === "") return false;
  if (mark !== undefined && !covers(head, mark)) return false;
  const location = bootstrapTransition(facts)?.restore?.source.location ?? restore.source.location;
  const isInSource = location && folderName(location, sideOf(facts.cluster)) === head.folder.uri;
  return usesSchedules(restore) || isInSource === true;
}

function objectToLosses(
  facts: Facts,
  findings: readonly FolderFinding[],
  start: StartingData,
): Plan | undefined {
  const known = facts.status.guard?.lookedUpFor ?? [];
  const isMissed = ({ head }: GivenUpState): boolean => isMissedByLookUp(facts, head, start);
  // No lookup catches up with a log that keeps growing, so one repetition is enough for that.
  const hasGrownAgain = ({ head }: GivenUpState): boolean =>
    mayGrow(head) &&
    known.some((it) => it.history === head.history && start.mark && covers(start.mark, it));
  const uncovered = lossesOf(facts, headsOf(findings), start).filter(
    (it) => !(isMissed(it) && hasGrownAgain(it)),
  );
  const missed = uncovered.filter(isMissed).map(({ head: { folder: _, ...head } }) => head);
  if (missed.some((head) => !known.some((it) => covers(it, head)))) {
    const guard = { ...facts.status.guard, lookedUpFor: missed };
    const set = { guard, transition: undefined, startedEmpty: undefined };
    const message = "the storage has a later state than the lookup has found: looking again";
    return stepPlan({ kind: "latch", set }, "Restoring", message);
  }
  const losses = uncovered.filter(({ head }) => head.folder.schedule !== undefined);
  return askAbout(facts, losses, start);
}

function askAbout(
  facts: Facts,
  losses: readonly GivenUpState[],
  start: StartingData,
): Plan | undefined {
  const heads = losses.flatMap(({ head, consent }) => (isGiven(facts, consent) ? [] : head));
  if (heads.length === 0) return undefined;
  const consents = losses.map(({ consent }) => consent);
  const goOn = consentCommand(facts, consents, "that stored data");
  const origin = start.mark ? `${stateText(start.mark)}, from ${start.uri}` : start.uri;
  // The user has chosen among a folder's rivals. Without that choice, the lookup would ask again.
  const taken = headsOf(findingsOf(facts)).filter((it) => start.mark && covers(start.mark, it));
  const isOneOfRivals = heads.some(
    ({ folder, isUnverified }) => !isUnverified && taken.some((it) => it.folder.uri === folder.uri),
  );
  const advice = explain(
    start.uri === undefined
      ? "this cluster has not started, because it would be empty, and its schedules' storages have data of its name"
      : "this cluster has not started, because its schedules' storages have newer or unrelated data of its name",
    origin && `It would start with ${origin}`,
    ...headLines(facts, heads),
    unmatchedValue(facts, consents),
    !isOneOfRivals && takeNewest(facts, heads),
    heads.some((it) => isOtherSite(facts, it.site)) && ownPrefixAdvice,
    advise`To start ${origin ? "with the chosen data" : "empty"} all the same, ${goOn}`,
  );
  return stopStart("EarlierDataFound", advice);
}
