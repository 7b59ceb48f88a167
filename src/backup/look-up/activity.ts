/**
 * Finds out whether the log of another site still grows (../archive/DESIGN.md#open-logs).
 */

import {
  type ArchivedHistory,
  type ArchiveStore,
  dueMsOf,
  endOf,
  type HandoverNote,
  lastTakeovers,
  type Segment,
  SegmentDeadlines,
  wasStopped,
} from "../archive/index.ts";
import { isHibernationBackup } from "../catalog/manifests.ts";
import { isHistory, isLater, type Line, shareBase, type Tip } from "../graph/index.ts";
import type { Job } from "../job.ts";
import type { StoredHead } from "../types.ts";
import { awaitSegment, waitMsMax } from "./waiting.ts";

/** The lines whose next segment was awaited, as they were before the wait. By their ID. */
export type WatchedLines = ReadonlyMap<string, Line>;

/**
 * Waits until each open log among `tips` has grown, or is overdue. Like a promotion, it counts the
 * deadlines from now, so that no clock has to be right.
 */
export async function watchLogs(
  store: ArchiveStore,
  tips: readonly Tip[],
  job: Job,
): Promise<WatchedLines> {
  const logs = tips.filter((it): it is Tip<ArchivedHistory> => isHistory(it.state));
  const takeovers = logs.length === 0 ? [] : await lastTakeovers(store);
  const deadlines = new SegmentDeadlines();
  for (const history of logs.flatMap(({ line }) => line.histories)) deadlines.note(history);
  const watched = new Map<string, Line>();
  for (const { line, state } of logs) {
    if (!isOpen(line, state) || takeovers.some((it) => hasEnded(it, line))) continue;
    // The cluster may be alive in a history that has no base yet, or in that of a second schedule.
    const current = line.histories.filter((it) => isLater(it, state) || shareBase(it, state));
    const leftMs = deadlines.untilAt(current) - performance.now();
    if (leftMs > waitMsMax) continue;
    job.logger.info("waiting to see whether another site still archives", {
      history: state.id,
      seconds: Math.ceil(leftMs / 1000),
    });
    const known = state.segments.at(-1);
    const wait = { isReached: (it: Segment) => it !== known, untilMs: job.nowMs() + leftMs };
    await job.steps.run("wait-for-log", () => awaitSegment(store, state, wait, job));
    watched.set(line.id, line);
  }
  return watched;
}

/** `tip` must have been read after `watchLogs` has ended. */
export function activityOf({ line, state }: Tip, watched: WatchedLines): StoredHead["activity"] {
  const before = watched.get(line.id);
  if (before === undefined || !isHistory(state)) return undefined;
  if (line.histories.some((it) => hasGrown(it, before))) return "Growing";
  // A new backup shows a live cluster too.
  const hasSaved = line.backups.some(({ key }) => !before.backups.some((it) => it.key === key));
  return !hasSaved && isOpen(line, state) ? "Silent" : undefined;
}

function hasGrown(history: ArchivedHistory, before: Line): boolean {
  const earlier = before.histories.find(({ id }) => id === history.id);
  if (earlier === undefined) return true;
  const from = endOf(earlier);
  const to = endOf(history);
  return to.last > from.last || to.endMs > from.endMs;
}

const hasEnded = ({ history }: HandoverNote, { histories }: Line): boolean =>
  histories.some(({ id }) => id === history);

/** Whether nothing shows that the log was ended on purpose, or that its cluster has outlived it. */
function isOpen({ prefix, backups, histories }: Line, log: ArchivedHistory): boolean {
  const later = histories.filter((it) => it === log || isLater(it, log));
  if (later.some((it) => wasStopped(prefix, it))) return false;
  const newest = backups.at(-1);
  if (newest === undefined) return true;
  // The archiver may have failed, or been killed before it could store its note.
  const dueMs = Math.max(endOf(log).endMs, ...later.map(dueMsOf));
  return !isHibernationBackup(newest) && Date.parse(newest.startTime) <= dueMs;
}
