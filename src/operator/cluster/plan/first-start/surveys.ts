/**
 * Runs a Job for each folder, and records the results in status.guard. See
 * src/operator/cluster/plan/first-start/DESIGN.md#surveys.
 */

import type { StoredHead } from "../../../../backup/index.ts";
import { timeText } from "../../../runtime/index.ts";
import { type Job, type Survey, surveyReport } from "../../../types/index.ts";
import { buildSurveyJob, type Folder, surveyJobName } from "../../objects/index.ts";
import type { ObservedStandaloneJob } from "../../observe/types.ts";
import { type Facts, msSince, stepPlan } from "../facts/facts.ts";
import { currentJob, deleteJobStep, hasEnded, jobDigest } from "../job.ts";
import type { Plan } from "../types.ts";
import { foldersToSurvey, isBeforeStart, surveysOfIdleFolders } from "./record.ts";

const reason = "SearchingStorage";

/** An older result lets no cluster start. */
const validMs = 120_000;

/**
 * When a survey is repeated. Before the start, the next result comes while the last one is still
 * valid, so that a long download ends without a wait. Afterwards, the data that was found may be
 * deleted or moved, and EarlierDataFound must then end.
 */
const repeatMs = {
  beforeStart: { read: 60_000, failed: 20_000 },
  afterStart: { read: 3_600_000, failed: 600_000 },
};

const problemLengthMax = 1_000;

/** A stored state, and where it is. */
export interface FoundHead extends StoredHead {
  readonly folder: Folder;
}

/** What is known of one folder. */
export interface FolderFinding {
  readonly folder: Folder;
  /** From the last survey that has read the folder. */
  readonly heads: readonly FoundHead[];
  /**
   * `Old` means that the last result may still stop a cluster, but lets none start. So a stop stays
   * in status while its survey is repeated.
   */
  readonly state: "Read" | "Old" | "Pending" | "Unreadable";
  /** Why it is `Unreadable`. */
  readonly problem?: string;
  readonly job: ObservedStandaloneJob | undefined;
}

const wantedJob = ({ cluster, context }: Facts, folder: Folder): Job =>
  buildSurveyJob(cluster, folder, context.defaultImage, context.now);

const lastSurvey = ({ status }: Facts, { uri }: Folder): Survey | undefined =>
  status.guard?.surveys?.find((it) => it.uri === uri);

const jobOf = ({ observed, cluster }: Facts, folder: Folder): ObservedStandaloneJob | undefined =>
  observed.surveyJobs?.find((it) => it.name === surveyJobName(cluster, folder));

/** A clock that was set back must not make a result last longer. */
const ageMs = (facts: Facts, { time }: Survey): number => Math.abs(msSince(facts, time));

export const findingsOf = (facts: Facts): FolderFinding[] =>
  foldersToSurvey(facts).map((folder) => findingOf(facts, folder));

function findingOf(facts: Facts, folder: Folder): FolderFinding {
  const wanted = wantedJob(facts, folder);
  const job = currentJob(wanted, jobOf(facts, folder));
  const last = lastSurvey(facts, folder);
  const known = { folder, job, heads: (last?.heads ?? []).map((it) => ({ ...it, folder })) };
  const current = last?.digest === jobDigest(wanted) ? last : undefined;
  const isValid = current && (!isBeforeStart(facts) || ageMs(facts, current) < validMs);
  if (isValid && current.problem === undefined) return { ...known, state: "Read" };
  const problem = job?.stuck ? `Job ${job.name} does not run: ${job.stuck}` : current?.problem;
  if (problem) return { ...known, state: "Unreadable", problem };
  return { ...known, state: current ? "Old" : "Pending" };
}

/** Returns a step or nothing, never a wait, so that the surveys run beside all other work. */
export function runSurveys(facts: Facts): Plan | undefined {
  const folders = foldersToSurvey(facts);
  const names = folders.map((it) => surveyJobName(facts.cluster, it));
  const surplus = facts.observed.surveyJobs?.find((it) => !it.deleting && !names.includes(it.name));
  const steps = folders.flatMap((folder) => surveyStep(facts, folder) ?? []);
  return steps[0] ?? (surplus && removeJob(surplus));
}

const removeJob = (job: ObservedStandaloneJob): Plan =>
  stepPlan(deleteJobStep(job, { inBackground: true }), "CleaningUp", `deleting Job ${job.name}`);

function surveyStep(facts: Facts, folder: Folder): Plan | undefined {
  const wanted = wantedJob(facts, folder);
  const job = jobOf(facts, folder);
  const last = lastSurvey(facts, folder);
  if (job === undefined) {
    const periods = isBeforeStart(facts) ? repeatMs.beforeStart : repeatMs.afterStart;
    const isDue =
      last?.digest !== jobDigest(wanted) ||
      ageMs(facts, last) >= (last.problem === undefined ? periods.read : periods.failed);
    const message = `looking for earlier data in ${folder.uri}`;
    return isDue ? stepPlan({ kind: "create", object: wanted }, reason, message) : undefined;
  }
  if (job.deleting) return undefined;
  if (currentJob(wanted, job) === undefined || last?.job === job.uid) return removeJob(job);
  return surveyReport(job) || hasEnded(job) ? record(facts, folder, job) : undefined;
}

function record(facts: Facts, folder: Folder, job: ObservedStandaloneJob): Plan {
  const report = surveyReport(job);
  const said = report?.message ?? `Job ${job.name} has ended without a result`;
  const cause = report?.kind === "Failed" && report.reason ? `${report.reason}: ${said}` : said;
  const heads = report?.kind === "Read" ? report.heads : lastSurvey(facts, folder)?.heads;
  const problem = report?.kind === "Read" ? undefined : cause.slice(0, problemLengthMax);
  const survey: Survey = {
    uri: folder.uri,
    // The Job may have ended long ago, while no operator ran.
    time: timeText(Date.parse(facts.context.now) - (problem ? 0 : Math.max(0, job.idleMs))),
    job: job.uid,
    digest: job.digest,
    ...(heads && { heads }),
    ...(problem && { problem }),
  };
  const open = foldersToSurvey(facts).flatMap((other) =>
    other.uri === folder.uri ? survey : (lastSurvey(facts, other) ?? []),
  );
  const kept = surveysOfIdleFolders(facts).filter(({ uri }) => !open.some((it) => it.uri === uri));
  const surveys = [...open, ...kept];
  const set = { guard: { ...facts.status.guard, surveys } };
  return stepPlan({ kind: "latch", set }, reason, `searched ${folder.uri}: ${cause}`);
}
