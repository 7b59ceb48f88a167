/** Tells which of a cluster's histories and backups came later, and which are alive. Does no I/O. */

import { sequenceOf } from "../catalog/family.ts";
import { clusterPrefix, shortHash } from "../object-keys.ts";
import type { BackupOrigin, Manifest, SeenEnd } from "../types.ts";
import { type ArchiveContents, type ArchivedHistory, manifestsOf } from "./contents.ts";
import { byEnd } from "./runs.ts";

/** Clocks that differ by less than this agree. */
export const toleranceMs = 2000;
/** Without a recorded end, only times show growth. They may be this far apart. */
const unrecordedMarginMs = 10_000;
/** An archiver that stops has one segment under way, and one filling. */
const lateSegmentsMax = 2;
/** The bounds keep a record small, and a manifest within a Job's report. */
const recordedMax = { history: 200, backup: 6 };
const parentsMax = { history: 16, backup: 8 };

export function endOf({ id, segments, rejected, bases }: ArchivedHistory): SeenEnd {
  const ends = [segments.at(-1), rejected.at(-1)].filter((it) => it !== undefined);
  const { last = 0, endMs = 0, revision = 0 } = ends.sort(byEnd).at(-1) ?? {};
  // Segments know no revision before the history's first entry.
  const ofBase = bases.findLast(({ index }) => index <= last)?.manifest.revision;
  return { history: id, last, endMs, revision: revision || (ofBase ?? 0) };
}

/** The time, raised above the sequence of all that is stored. */
export const nextSequence = (contents: ArchiveContents, nowMs: number): number =>
  [...contents.histories, ...manifestsOf(contents)].reduce(
    (most, it) => Math.max(most, sequenceOf(it) + 1),
    Math.round(nowMs),
  );

/** The origin of something that begins now. `others` are in order, and the last ones are kept. */
export function newOrigin(
  kind: "history" | "backup",
  contents: ArchiveContents,
  nowMs: number,
  known: {
    readonly parents: readonly string[] | undefined;
    readonly continues?: readonly string[];
    readonly others: readonly SeenEnd[];
  },
): BackupOrigin {
  const nearest = (ids: readonly string[]) => [...new Set(ids)].slice(0, parentsMax[kind]);
  return {
    sequence: nextSequence(contents, nowMs),
    ...(known.parents && { parents: nearest(known.parents) }),
    ...(known.continues?.length && { continues: nearest(known.continues) }),
    others: known.others.slice(-recordedMax[kind]),
  };
}

/** Stands for a cluster among the parents, if a backup of it belongs to no history. */
export const parentIdOf = (prefix: string, lineage: string): string =>
  `backup-${shortHash(`${prefix}${lineage}`)}`;

export const backupParentOf = ({ cluster, lineage }: Manifest): string =>
  parentIdOf(clusterPrefix(cluster.namespace, cluster.name), lineage);

/** Stands among the parents of a standby that was promoted, which tells it from a restored copy. */
export const promotionMark = (history: string, revision: number): string =>
  `promoted-${history}-${revision}`;

/** The history that was left and its last revision, if this parent is such a mark. */
export function promotionIn(parent: string): { history: string; revision: number } | undefined {
  const [, history, revision] = /^promoted-(\w+)-(\d+)$/.exec(parent) ?? [];
  return history === undefined ? undefined : { history, revision: Number(revision) };
}

/** Late: it has entries that a stopping archiver has stored, and that happened before. */
export type Growth = "None" | "Late" | "Grown";

/** What a history has stored since something began at `sinceMs`, and saw it end at `was`. */
export function growthOf(
  history: ArchivedHistory,
  was: SeenEnd | undefined,
  sinceMs: number,
): Growth {
  const end = endOf(history);
  if (was === undefined) return end.endMs > sinceMs + unrecordedMarginMs ? "Grown" : "None";
  const added = history.segments.filter(
    ({ last, endMs }) => last > was.last || (last === was.last && endMs > was.endMs),
  );
  if (added.length === 0) return "None";
  // Each archiver of the history stores the next entry once.
  const firsts = added.filter((it) => it.level === 0 && it.after <= was.last && was.last < it.last);
  const lateMax = lateSegmentsMax * Math.max(1, firsts.length);
  if (added.length > lateMax || end.endMs > sinceMs + toleranceMs) return "Grown";
  return end.last > was.last ? "Late" : "None";
}

export const recordedEnd = (origin: BackupOrigin | undefined, id: string): SeenEnd | undefined =>
  origin?.others?.find(({ history }) => history === id);

/** What `earlier` has stored since `later` began. Both are of one name. */
export function growthSince(earlier: ArchivedHistory, later: ArchivedHistory): Growth {
  const { origin, beginTime } = later;
  // A whole list lacks only the histories that began at the same moment.
  const lengthMax = recordedMax[later.record === undefined ? "backup" : "history"];
  const isWhole = (origin?.others?.length ?? lengthMax) < lengthMax;
  const nothing = isWhole ? { history: earlier.id, last: 0, endMs: 0, revision: 0 } : undefined;
  return growthOf(earlier, recordedEnd(origin, earlier.id) ?? nothing, Date.parse(beginTime));
}

export const isLater = (a: ArchivedHistory, b: ArchivedHistory): boolean =>
  (sequenceOf(a) - sequenceOf(b) || a.id.localeCompare(b.id)) > 0;

/** Whether both were alive at once. */
export const areConcurrent = (a: ArchivedHistory, b: ArchivedHistory): boolean =>
  a !== b && (isLater(a, b) ? growthSince(b, a) : growthSince(a, b)) === "Grown";

/** A restore or a recovery ends every hold, so histories that share a base have one log. */
export const shareBase = (a: ArchivedHistory, b: ArchivedHistory): boolean =>
  a.id === b.id ||
  a.bases.some(({ manifest }) => b.bases.some((it) => it.manifest.key === manifest.key));

type Recorded = Pick<Manifest, "origin">;

/** Whether their writers have recorded two lines. */
export const areApart = ({ origin: a }: Recorded, { origin: b }: Recorded): boolean =>
  a?.line !== undefined && b?.line !== undefined && a.line.id !== b.line.id;

/** Whether their writers have recorded one line of a cluster with an ID. A copied disk has another place. */
const areOfOneCluster = ({ origin: a }: Recorded, { origin: b }: Recorded): boolean =>
  a?.identity !== undefined &&
  a.line !== undefined &&
  a.line.id === b?.line?.id &&
  a.places?.some((it) => b.places?.includes(it)) === true;

/** Whether `a` is of another line than `b`, and that line began first. Without an ID, a restore can pass for its parent. */
const isOfOlderLine = (a: Recorded, b: Recorded): boolean =>
  a.origin?.identity !== undefined &&
  areApart(a, b) &&
  (a.origin.line?.since ?? 0) < (b.origin?.line?.since ?? 0);

/** Whether `later` began on the running cluster of `earlier`, with its data unchanged. */
const continues = (later: ArchivedHistory, earlier: ArchivedHistory): boolean =>
  later.origin?.continues?.includes(earlier.id) ??
  (later.record === undefined && areOfOneCluster(later, earlier));

export const areOneLine = (a: ArchivedHistory, b: ArchivedHistory): boolean =>
  shareBase(a, b) || continues(a, b) || continues(b, a);

/** Whether a revision means one state in both. A folder that was put back can continue a history too. */
export const shareRevisions = (a: ArchivedHistory, b: ArchivedHistory): boolean =>
  shareBase(a, b) || (areOneLine(a, b) && areOfOneCluster(a, b));

/** Whether `later` has taken the place of `earlier`. */
function ends(
  later: ArchivedHistory,
  earlier: ArchivedHistory,
  all: readonly ArchivedHistory[],
): boolean {
  if (!isLater(later, earlier) || growthSince(earlier, later) === "Grown") return false;
  // If one of two live clusters begins a history after a gap, the other stays a head.
  const isRivalOf = (it: ArchivedHistory): boolean =>
    continues(later, it) && areConcurrent(it, earlier) && !areOneLine(it, earlier);
  return areOneLine(later, earlier) || !(isOfOlderLine(later, earlier) || all.some(isRivalOf));
}

/** The histories with a stretch that no later one with a stretch has ended, in their order. */
export function headsOf(histories: readonly ArchivedHistory[]): ArchivedHistory[] {
  const usable = histories.filter(({ stretches }) => stretches.length > 0);
  return usable.filter((it) => !usable.some((later) => ends(later, it, histories)));
}

/** For each line among `histories`, the one whose log reaches furthest. */
export function linesOf(histories: readonly ArchivedHistory[]): ArchivedHistory[] {
  const lastOf = ({ stretches }: ArchivedHistory): number => stretches.at(-1)?.run.last ?? 0;
  const isAhead = (a: ArchivedHistory, b: ArchivedHistory): boolean =>
    lastOf(a) > lastOf(b) || (lastOf(a) === lastOf(b) && isLater(a, b));
  return histories.filter(
    (it) => !histories.some((other) => areOneLine(it, other) && isAhead(other, it)),
  );
}

/** The histories that are alive beside this one, and have another log. */
export const rivalsOf = (
  history: ArchivedHistory,
  histories: readonly ArchivedHistory[],
): ArchivedHistory[] =>
  histories.filter(
    (it) =>
      areConcurrent(it, history) &&
      !areOneLine(it, history) &&
      !histories.some((later) => ends(later, it, histories)),
  );

/** The history's ID, and those of its ancestors from the nearest on. Its relatives have one of them among theirs. */
export function ancestryOf(history: ArchivedHistory, all: readonly ArchivedHistory[]): string[] {
  const earlier = all.filter((it) => isLater(history, it)).map(({ id }) => id);
  return [history.id, ...(history.origin?.parents ?? earlier.reverse())];
}

/**
 * Whether the Job of this backup could not list the storage, and yet the IDs show that it came after `revision` of `other`.
 * A fork has the ID of its original, so its revisions show nothing.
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

/** Rival: it is of another cluster, and the history has gone on beside that. */
export type Standing = "Earlier" | "Later" | "Rival";

/** How a backup stands to the end of a history. `all` has the histories that the backup may name. */
export function standingOf(
  backup: Manifest,
  history: ArchivedHistory,
  all: readonly ArchivedHistory[],
): Standing {
  const { archive, origin, cluster, revision, key } = backup;
  const end = endOf(history);
  if (history.unfit.includes(key)) return "Earlier";
  const named = all.filter(({ id }) => archive?.histories.includes(id));
  const was = recordedEnd(origin, history.id);
  // A folder that was put back may still fit a history of the same line that ended sooner.
  if (!was?.differs && named.some((it) => shareBase(it, history)))
    return (archive?.index ?? 0) > end.last ? "Later" : "Earlier";
  const startMs = Date.parse(backup.startTime);
  if (was === undefined) {
    if (end.revision > 0 && followsById(backup, history, end.revision)) return "Later";
    const isWhole = (origin?.others?.length ?? recordedMax.backup) < recordedMax.backup;
    const wasSeen = history.origin !== undefined && sequenceOf(history) > sequenceOf(backup);
    return !isWhole && !wasSeen && startMs > end.endMs ? "Later" : "Earlier";
  }
  // The backup is of a history that this one had replaced, so that cluster has gone on.
  if (named.some((it) => isLater(history, it) && !areOneLine(it, history))) return "Rival";
  if (isOfOlderLine(backup, history)) return "Rival";
  const growth = growthOf(history, was, startMs);
  if (growth === "None") return "Later";
  if (was.differs || cluster.clusterID !== history.clusterID || areApart(backup, history))
    return growth === "Late" ? "Later" : "Rival";
  // The backup is of this cluster, from a member without the hold. So revisions can be compared.
  return revision > (history.runs.at(-1)?.revision ?? 0) ? "Later" : "Earlier";
}
