/** Compares archived logs with each other, and with backups (DESIGN.md#logs). Does no I/O. */

import {
  type ArchivedHistory,
  endOf,
  hasAllEnds,
  recordedEnd,
  toleranceMs,
} from "../archive/index.ts";
import { sequenceOf } from "../catalog/manifests.ts";
import type { Manifest, SeenEnd } from "../types.ts";
import { beginMsOf, isBackup, overlap } from "./states.ts";
import type { StoredState } from "./types.ts";

/** Without a recorded end, growth is judged by the clocks of two machines, which may differ by this much. */
const unrecordedMarginMs = 10_000;
/**
 * An archiver that stops may still store two segments: the one that it is uploading, and the one
 * that it is filling.
 */
const lateSegmentsMax = 2;

/**
 * Late: a stopping archiver has stored a few more entries, but they were written before the
 * compared moment.
 */
type Growth = "None" | "Late" | "Grown";

/**
 * How far a history has grown since another history or a backup began at `sinceMs`. `seenEnd` is
 * where the history ended then, as that other object has recorded it.
 *
 * Growth is the evidence that two clusters were alive at once, so it must not be confused with the
 * last uploads of a cluster that has stopped. Say A's log ends at entry 100 when its restored copy
 * B begins at 12:00. One more segment of A, with the entries up to 105 from 11:59, is Late. A third
 * new segment from the same archiver, or one that ends at 12:01, is Grown. That also holds for
 * segments without entries, because an idle cluster is alive too.
 */
export function growthOf(
  history: ArchivedHistory,
  seenEnd: SeenEnd | undefined,
  sinceMs: number,
): Growth {
  const end = endOf(history);
  if (seenEnd === undefined) return end.endMs > sinceMs + unrecordedMarginMs ? "Grown" : "None";
  const added = history.segments.filter(
    ({ last, endMs }) => last > seenEnd.last || (last === seenEnd.last && endMs > seenEnd.endMs),
  );
  if (added.length === 0) return "None";
  // Each archiver stores the first new entry once, so these segments count the archivers.
  const firstSegments = added.filter(
    (it) => it.level === 0 && it.after <= seenEnd.last && seenEnd.last < it.last,
  );
  const lateMax = lateSegmentsMax * Math.max(1, firstSegments.length);
  if (added.length > lateMax || end.endMs > sinceMs + toleranceMs) return "Grown";
  return end.last > seenEnd.last ? "Late" : "None";
}

/** What `earlier` has stored since `later` began. Both are of one name. */
export function growthSince(earlier: ArchivedHistory, later: ArchivedHistory): Growth {
  const { origin, beginTime } = later;
  // A history that has lost its record uses the origin of a base, which lists fewer ends.
  const hasAllHistories = hasAllEnds(later.record === undefined ? "backup" : "history", origin);
  // If a complete list does not name `earlier`, both began at the same moment. So `earlier` was
  // empty then.
  const emptyEnd = hasAllHistories
    ? { history: earlier.id, last: 0, endMs: 0, revision: 0 }
    : undefined;
  const seenEnd = recordedEnd(origin, earlier.id) ?? emptyEnd;
  // Merging hides how many segments were added, so only their times can show growth. A clock that
  // was ahead may have dated the start of `later`, so the end of its log limits that time.
  const isMerged =
    seenEnd !== undefined &&
    earlier.segments.some(({ level, last }) => level > 0 && last > seenEnd.last);
  const laterEndMs = isMerged ? endOf(later).endMs : 0;
  const beginMs = Date.parse(beginTime);
  return growthOf(earlier, seenEnd, laterEndMs > 0 ? Math.min(beginMs, laterEndMs) : beginMs);
}

/** Whether the history has kept growing after `later` began. Both are of one name. */
export function hasGrownSince(history: ArchivedHistory, later: StoredState): boolean {
  const growth = isBackup(later)
    ? growthOf(history, recordedEnd(later.origin, history.id), beginMsOf(later))
    : growthSince(history, later);
  return growth === "Grown";
}

export const isLater = (a: ArchivedHistory, b: ArchivedHistory): boolean =>
  (sequenceOf(a) - sequenceOf(b) || a.id.localeCompare(b.id)) > 0;

/** Whether both were alive at once. */
export const areConcurrent = (a: ArchivedHistory, b: ArchivedHistory): boolean =>
  a !== b && (isLater(a, b) ? hasGrownSince(b, a) : hasGrownSince(a, b));

/**
 * Histories that share a base archive one log. A backup is a base of the histories for which its
 * member kept its log (a hold), and a restore or a recovery ends all holds.
 */
export const shareBase = (a: ArchivedHistory, b: ArchivedHistory): boolean =>
  a.id === b.id ||
  a.bases.some(({ manifest }) => b.bases.some((it) => it.manifest.key === manifest.key));

type Recorded = Pick<Manifest, "origin">;

/** Whether their writers have recorded two lines. */
const areOfTwoLines = ({ origin: a }: Recorded, { origin: b }: Recorded): boolean =>
  a?.line !== undefined && b?.line !== undefined && a.line.id !== b.line.id;

/**
 * Whether both were stored by one cluster: it has an ID, and they have the same line and a common
 * address. A copied disk may have the same line, but has another address.
 */
const areOfOneCluster = ({ origin: a }: Recorded, { origin: b }: Recorded): boolean =>
  a?.identity !== undefined &&
  a.line !== undefined &&
  a.line.id === b?.line?.id &&
  overlap(a.places ?? [], b.places ?? []);

/**
 * Whether `a` is of another line than `b`, and that line began first. `a` must have an ID, because
 * without one a restored cluster can be mistaken for its parent.
 */
const isOfEarlierLine = (a: Recorded, b: Recorded): boolean =>
  a.origin?.identity !== undefined &&
  areOfTwoLines(a, b) &&
  (a.origin.line?.since ?? 0) < (b.origin?.line?.since ?? 0);

/** Whether `later` began on the running cluster of `earlier`, with its data unchanged. */
const continues = (later: ArchivedHistory, earlier: ArchivedHistory): boolean =>
  later.origin?.continues?.includes(earlier.id) ??
  (later.record === undefined && areOfOneCluster(later, earlier));

/** Whether both archive one log, as before and after a gap, or for two schedules. */
export const isSameLog = (a: ArchivedHistory, b: ArchivedHistory): boolean =>
  shareBase(a, b) || continues(a, b) || continues(b, a);

/**
 * Whether a revision means the same state in both. `isSameLog` is not enough, because a rolled-back
 * data directory can also continue a history, and then reuses its revisions for other writes.
 */
export const shareRevisions = (a: ArchivedHistory, b: ArchivedHistory): boolean =>
  shareBase(a, b) || (isSameLog(a, b) && areOfOneCluster(a, b));

/** Whether `later` has superseded `earlier`, so that the end of `earlier` is no longer a head. */
function hasEnded(
  later: ArchivedHistory,
  earlier: ArchivedHistory,
  all: readonly ArchivedHistory[],
): boolean {
  if (!isLater(later, earlier) || growthSince(earlier, later) === "Grown") return false;
  if (isSameLog(later, earlier)) return true;
  // A replaced cluster that returns does not end the cluster that has replaced it.
  if (isOfEarlierLine(later, earlier)) return false;
  // If one of two live clusters begins a history after a gap, the other stays alive.
  return !all.some(
    (it) => continues(later, it) && areConcurrent(it, earlier) && !isSameLog(it, earlier),
  );
}

/** The restorable histories that no later restorable one has superseded, in their order. */
export function liveHistories(histories: readonly ArchivedHistory[]): ArchivedHistory[] {
  const usable = histories.filter(({ stretches }) => stretches.length > 0);
  return usable.filter((it) => !usable.some((later) => hasEnded(later, it, histories)));
}

/** For each log among `histories`, the one that reaches furthest. */
export function furthestOfEachLog(histories: readonly ArchivedHistory[]): ArchivedHistory[] {
  const lastOf = ({ stretches }: ArchivedHistory): number => stretches.at(-1)?.run.last ?? 0;
  const isAhead = (a: ArchivedHistory, b: ArchivedHistory): boolean =>
    lastOf(a) > lastOf(b) || (lastOf(a) === lastOf(b) && isLater(a, b));
  return histories.filter(
    (it) => !histories.some((other) => isSameLog(it, other) && isAhead(other, it)),
  );
}

/** One history for each log that nothing has ended. */
export const liveLogs = (histories: readonly ArchivedHistory[]): ArchivedHistory[] =>
  furthestOfEachLog(liveHistories(histories));

/**
 * The histories of diverged clusters: they were alive beside this one, have another log, and are
 * not superseded.
 */
export const divergedFrom = (
  history: ArchivedHistory,
  histories: readonly ArchivedHistory[],
): ArchivedHistory[] =>
  histories.filter(
    (other) =>
      areConcurrent(other, history) &&
      !isSameLog(other, history) &&
      !histories.some((later) => hasEnded(later, other, histories)),
  );

/**
 * The history's ID, and then those of its ancestors, nearest first. Two histories are related if
 * these lists overlap. If a history records no parents, all earlier ones count as its ancestors.
 */
export function ancestryOf(history: ArchivedHistory, all: readonly ArchivedHistory[]): string[] {
  const earlier = all.filter((it) => isLater(history, it)).map(({ id }) => id);
  return [history.id, ...(history.origin?.parents ?? earlier.reverse())];
}

/**
 * Orders a backup whose Job could not list the storage, and so recorded no ends. It came after
 * `revision` of `other` if it is of the same data with a higher revision, or was restored from that
 * data at or after that revision.
 *
 * The backup's data ID is compared with the line ID of `other`. So a fork never matches: it shares
 * its original's data ID, and their revisions cannot be compared.
 */
export function followsById(
  backup: Manifest,
  { origin: other }: Recorded,
  revision: number,
): boolean {
  const { identity, others } = backup.origin ?? {};
  const id = other?.line?.id;
  if (others !== undefined || identity === undefined || id === undefined) return false;
  if (identity.id === id) return backup.revision > revision;
  return identity.parents?.[0] === id && (identity.parentRevision ?? 0) >= revision;
}

/** Diverged: the backup is of another cluster, which was alive beside the history's. */
export type BackupOrder = "Earlier" | "Later" | "Diverged";

/** Orders a backup against the end of a history. `all` has the histories that the backup may name. */
export function orderAgainstLog(
  backup: Manifest,
  history: ArchivedHistory,
  all: readonly ArchivedHistory[],
): BackupOrder {
  const { archive, origin, cluster, revision, key } = backup;
  if (history.basesOfOtherLog.includes(key)) return "Earlier";
  const named = all.filter(({ id }) => archive?.histories.includes(id));
  const seenEnd = recordedEnd(origin, history.id);
  // A base of the same log is ordered by its index, unless its member has shown another log. A
  // rolled-back data directory may still be a base of a history that ended before the rollback's
  // point.
  if (!seenEnd?.differs && named.some((it) => shareBase(it, history)))
    return (archive?.index ?? 0) > endOf(history).last ? "Later" : "Earlier";
  if (seenEnd === undefined) return isLaterUnseen(backup, history) ? "Later" : "Earlier";
  // The backup is a base of a history that this one had replaced, so the replaced cluster is still
  // running.
  if (named.some((it) => isLater(history, it) && !isSameLog(it, history))) return "Diverged";
  if (isOfEarlierLine(backup, history)) return "Diverged";
  const growth = growthOf(history, seenEnd, Date.parse(backup.startTime));
  if (growth === "None") return "Later";
  const isOfOtherCluster =
    seenEnd.differs || cluster.clusterID !== history.clusterID || areOfTwoLines(backup, history);
  if (isOfOtherCluster) return growth === "Late" ? "Later" : "Diverged";
  // The backup is of this cluster, from a member without the hold. So revisions can be compared.
  return revision > (history.runs.at(-1)?.revision ?? 0) ? "Later" : "Earlier";
}

/** Orders a backup that records no end of the history. Its time decides only if nothing else can. */
function isLaterUnseen(backup: Manifest, history: ArchivedHistory): boolean {
  const end = endOf(history);
  if (end.revision > 0 && followsById(backup, history, end.revision)) return true;
  // Its Job recorded every history that it saw, so this one began after the backup.
  if (hasAllEnds("backup", backup.origin)) return false;
  if (history.origin !== undefined && sequenceOf(history) > sequenceOf(backup)) return false;
  return Date.parse(backup.startTime) > end.endMs;
}

/**
 * Whether the cluster of `head` seems to have started empty: it has the lineage of `earlier`, but
 * no common ancestor with any other log.
 */
export function seemsEmptied(
  head: ArchivedHistory,
  earlier: ArchivedHistory,
  all: readonly ArchivedHistory[],
): boolean {
  if (head.lineage !== earlier.lineage || areOfOneCluster(head, earlier)) return false;
  const ancestry = ancestryOf(head, all);
  return !all.some((it) => !isSameLog(it, head) && overlap(ancestryOf(it, all), ancestry));
}
