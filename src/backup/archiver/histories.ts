/** Chooses the history that an archiver writes to, or begins one. */

import {
  type ArchiveContents,
  type ArchivedHistory,
  type ArchiveStore,
  beginHistory,
  canContinue,
  endOfHistory,
  type HistoryEnd,
  type HistoryRecord,
  newHistoryId,
  ofFamily,
  readArchive,
  startOfHistory,
} from "../archive/index.ts";
import { isOf } from "../errors.ts";
import type { ArchiveOptions } from "../options.ts";
import { lockFrom } from "../retention/upkeep.ts";
import { firstHold, releaseHolds } from "./holds.ts";
import type { ClusterSurvey, Members } from "./members.ts";

/** A history that the members cannot continue after the entry `index`. */
export interface EndedHistory {
  readonly id: string;
  readonly index: number;
  readonly cause: "FellBehind" | "Replaced";
}

export interface OpenHistory {
  readonly record: HistoryRecord;
  readonly end: HistoryEnd;
  readonly isNew: boolean;
}

/** All archivers of a cluster choose this one, so those that began two histories at once converge. */
export const newestOwn = (
  { histories }: ArchiveContents,
  { lineage, schedule }: ArchiveOptions,
  clusterID: string,
): ArchivedHistory | undefined =>
  histories.findLast(
    (it) => it.clusterID === clusterID && it.lineage === lineage && it.schedule === schedule,
  );

/** Whether the members still have the log of a stored history is not checked here. */
export async function openHistory(
  store: ArchiveStore,
  o: ArchiveOptions,
  members: Members,
  survey: ClusterSurvey,
  ended: EndedHistory | undefined,
): Promise<OpenHistory> {
  const clusterID = survey.clusterId.toString(16);
  const catalog = await readArchive(store).catch((error: unknown): ArchiveContents => {
    // A volume has no folder until the first write. A missing bucket fails that write too.
    if (isOf(error, ["BucketMissing"])) return { histories: [], backups: [], newer: [] };
    throw error;
  });
  const newest = newestOwn(catalog, o, clusterID);
  let cause: HistoryRecord["cause"] =
    ofFamily(catalog, o).histories.length === 0 ? "First" : "Replaced";
  if (newest !== undefined) {
    const stored = await storedEnd(store, newest);
    if (stored === undefined) cause = "Missing";
    // Another archiver may have come further than this one.
    else if (newest.id !== ended?.id || stored.end.last.index > ended.index) return stored;
    else cause = ended.cause;
  }
  if (survey.leader === undefined) throw new Error("A history cannot begin without a leader.");
  const id = newHistoryId();
  const start = await firstHold(members, survey.leader, id);
  const beginMs = Math.max(Date.now(), newest ? Date.parse(newest.beginTime) + 1 : 0);
  const { lineage, ancestors, schedule, intervalMs } = o;
  const fields = {
    ...{ id, clusterID, lineage, cause, intervalMs, start },
    ...(ancestors && { ancestors }),
    ...(schedule && { schedule }),
    beginTime: new Date(beginMs).toISOString(),
  };
  try {
    const record = await beginHistory(store, fields, lockFrom(o, Date.now()));
    if (newest !== undefined) await releaseHolds(members, survey, newest.id);
    return { record, end: startOfHistory(record), isNew: true };
  } catch (error) {
    await releaseHolds(members, survey, id);
    throw error;
  }
}

/** Undefined if the history is damaged, or if encryption was switched on or off. */
async function storedEnd(
  store: ArchiveStore,
  history: ArchivedHistory,
): Promise<OpenHistory | undefined> {
  const { record } = history;
  if (record === undefined || history.contradiction || !canContinue(store, history))
    return undefined;
  try {
    const { last, revision, endMs } =
      (await endOfHistory(store, history)) ?? startOfHistory(record);
    return { record, end: { last, revision, endMs }, isNew: false };
  } catch (error) {
    if (isOf(error, ["HashMismatch", "InvalidSnapshot", "ArtifactArchived"])) return undefined;
    throw error;
  }
}
