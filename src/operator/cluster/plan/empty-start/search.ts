/** Searches one folder at a time for the data that the cluster's name had before its empty start. */

import { type JobReport, neededRelease } from "../../../../backup/index.ts";
import type { EarlierSearch, Job } from "../../../types/index.ts";
import {
  annotationTemplate,
  buildLookUpJob,
  earlierJobName,
  flagsOf,
  lookUpMsMax,
} from "../../objects/index.ts";
import { deleteStep, type Facts, msSince, stepPlan } from "../facts.ts";
import { isUnderWay } from "../recovery/phases.ts";
import type { Plan } from "../types.ts";
import { foldersToSearch, type SearchedFolder } from "./record.ts";

const reason = "SearchingStorage";

/** Data that was found may be deleted or moved, and its problem must then end. */
const repeatMs = { Found: 3_600_000, Failed: 600_000, ImageTooOld: Number.POSITIVE_INFINITY };

export const lastSearch = ({ status }: Facts, { uri }: SearchedFolder): EarlierSearch | undefined =>
  status.emptyStart?.searches?.find((it) => it.uri === uri);

/** It only takes steps, so the cluster never waits for a storage. */
export function searchEarlier(f: Facts): Plan | undefined {
  const job = f.observed.earlierJob;
  const { transition, emptyStart } = f.status;
  if (job?.deleting || (transition && isUnderWay(transition))) return undefined;
  const folders = foldersToSearch(f);
  const due = folders.filter((it) => isDue(f, it));
  if (job === undefined) {
    const [next] = due;
    return (
      next &&
      stepPlan(
        { kind: "create", object: searchJob(f, next) },
        reason,
        `looking for earlier data in ${next.uri}`,
      )
    );
  }
  const folder = due.find((it) => searchDigest(f, it) === job.digest);
  if (folder === undefined)
    return stepPlan(deleteStep("Job", job.name, job.uid), "CleaningUp", `deleting Job ${job.name}`);
  const { report } = job;
  if (report === undefined && job.state === "running") return undefined;
  const { earlier } = (report?.outcome === "Succeeded" ? report : lastSearch(f, folder)) ?? {};
  const search = {
    uri: folder.uri,
    time: f.context.now,
    digest: searchDigest(f, folder),
    result: resultOf(report),
    ...(earlier && { earlier }),
  };
  const searches = folders.flatMap((it) => (it === folder ? search : (lastSearch(f, it) ?? [])));
  const message = `searched ${folder.uri}: ${report?.message ?? job.stuck ?? "the Job has no result"}`;
  return stepPlan(
    { kind: "latch", set: { emptyStart: { ...emptyStart, searches } } },
    reason,
    message,
  );
}

function isDue(f: Facts, folder: SearchedFolder): boolean {
  const last = lastSearch(f, folder);
  if (last === undefined) return true;
  if (last.result === "Nothing") return false;
  return last.digest !== searchDigest(f, folder) || msSince(f, last.time) >= repeatMs[last.result];
}

function resultOf(report: JobReport | undefined): EarlierSearch["result"] {
  if (report?.outcome === "Succeeded") return report.earlier ? "Found" : "Nothing";
  return report && neededRelease(report, "earlier") ? "ImageTooOld" : "Failed";
}

function searchJob(f: Facts, { storage, cluster, settings }: SearchedFolder): Job {
  const command = ["newest", ...flagsOf({ cluster, beforeLineage: f.status.lineage })];
  const search = { storage, command, ...(settings.job && { job: settings.job }) };
  const job = buildLookUpJob(
    f.cluster,
    f.cluster,
    search,
    f.context.defaultImage,
    lookUpMsMax / 1000,
  );
  return { ...job, metadata: { ...job.metadata, name: earlierJobName(f.cluster) } };
}

const searchDigest = (f: Facts, folder: SearchedFolder): string =>
  searchJob(f, folder).metadata.annotations?.[annotationTemplate] ?? "";
