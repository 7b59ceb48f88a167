/**
 * Builds status.stored: the newest state that the schedule is known to have stored. Pure. The
 * cluster's status.afterLoss is predicted from it.
 */
import { folderName, storageKey } from "../../cluster/objects/index.ts";
import type { EtcdBackup, StoredStatus } from "../../types/index.ts";
import { clusterPath } from "../objects/storage-jobs.ts";
import type { ObservedSchedule } from "../observe/observe.ts";
import { archiveStatus } from "./archive-status.ts";
import { suspectPredicate } from "./reverify.ts";

const startOf = ({ status }: EtcdBackup): number => Date.parse(status?.startTime ?? "");

/**
 * The value outlives the EtcdBackups, as the stored files do. After an edit of the destination, it
 * names the old folder until the new one has a state.
 */
export function storedStatus(
  observed: ObservedSchedule,
  newestSuccess: EtcdBackup | undefined,
  isArchiving: boolean,
): StoredStatus | undefined {
  const stored = newestStored(observed, newestSuccess, isArchiving);
  const site = stored && laterSite(observed, stored, newestSuccess);
  return site ? { ...stored, site } : stored;
}

/**
 * A lookup passes over a safety backup. But it gives a state the last site that its members have
 * recorded in the folder, also in a safety backup.
 */
function laterSite(
  { schedule, finalAndSafety = [] }: ObservedSchedule,
  { folder, time = "", lineage }: StoredStatus,
  newestSuccess: EtcdBackup | undefined,
): string | undefined {
  if (folder !== folderName(schedule.spec.destination, clusterPath(schedule))) return undefined;
  const later = finalAndSafety
    .filter((it) => it.status?.lineage === lineage && startOf(it) >= Date.parse(time))
    .sort((a, b) => startOf(a) - startOf(b));
  // A restore in place keeps the lineage, and changes the cluster ID.
  const clusterID = (newestSuccess ?? later[0])?.status?.artifact?.clusterID;
  return later.findLast((it) => it.status?.artifact?.clusterID === clusterID)?.status?.site;
}

function newestStored(
  observed: ObservedSchedule,
  newestSuccess: EtcdBackup | undefined,
  isArchiving: boolean,
): StoredStatus | undefined {
  const { spec, status: old = {} } = observed.schedule;
  const folder = folderName(spec.destination, clusterPath(observed.schedule));
  const backup = newestSuccess && ofBackup(observed, newestSuccess);
  const archive = isArchiving ? ofArchive(observed, folder, backup) : undefined;
  // The archiver of the old destination reports until it is replaced.
  const isOfOldFolder = old.stored?.folder !== folder && old.stored?.history === archive?.history;
  if (archive !== undefined && !isOfOldFolder) return archive;
  const before = old.stored && { time: old.archive?.completeTime ?? "", ...old.stored };
  if (backup === undefined || before === undefined)
    return backup ?? (before?.time ? before : old.stored);
  // The old destination's archive may end a moment after the new one's first backup has begun.
  if (before.folder !== backup.folder && before.history !== undefined) return backup;
  // A time from a clock that ran ahead must not hide the later backups.
  const beforeMs = Date.parse(before.time);
  return beforeMs > Date.parse(backup.time ?? "") && beforeMs <= observed.nowMs ? before : backup;
}

function ofBackup(observed: ObservedSchedule, backup: EtcdBackup): StoredStatus | undefined {
  const { artifact, startTime, lineage, site, verified, outlook } = backup.status ?? {};
  if (artifact === undefined || startTime === undefined) return undefined;
  const { destination } = backup.spec;
  const { uri, revision, recipients } = artifact;
  const key = storageKey(destination, uri);
  // A running archiver's log may have covered an unverified backup, and the outlook then says so.
  const isUsable =
    (verified !== undefined || outlook === "Newest") && !suspectPredicate(observed)(backup);
  const problem = outlook === "Other" ? "Ambiguous" : isUsable ? undefined : "Unverified";
  return {
    folder: folderName(destination, clusterPath(observed.schedule)),
    time: startTime,
    revision,
    ...(key && { key }),
    ...(lineage && { lineage }),
    ...(site && { site }),
    ...(recipients && { encrypted: true, recipients }),
    ...(problem && { problem }),
  };
}

/** Has no time, which would change with every segment. */
function ofArchive(
  observed: ObservedSchedule,
  folder: string,
  backup: StoredStatus | undefined,
): StoredStatus | undefined {
  const { history, completeTime, hasRestoreProblem } = archiveStatus(observed) ?? {};
  if (history === undefined || completeTime === undefined) return undefined;
  const { lineage, site } = observed.cluster?.status ?? {};
  const isAmbiguous =
    hasRestoreProblem || (backup?.folder === folder && backup.problem === "Ambiguous");
  return {
    folder,
    history,
    ...(lineage && { lineage }),
    ...(site && { site }),
    ...(observed.schedule.spec.encryption && { encrypted: true }),
    ...(isAmbiguous && { problem: "Ambiguous" }),
  };
}
