/**
 * Compares states that may lie in different storages. Does no I/O.
 *
 * A Job reads one storage, and its report has little room. So it sums up each state as a *mark*, and
 * the operator compares the marks.
 */

import type { ReachedPoint } from "../archive-types.ts";
import { beganEmpty } from "../catalog/manifests.ts";
import type { DataMark, Manifest } from "../types.ts";

type Marked = Pick<Manifest, "lineage" | "ancestors" | "origin" | "revision" | "startTime"> &
  Partial<Pick<Manifest, "archive">> & { readonly cluster?: { readonly clusterID: string } };

/** The mark of a backup, or of the state that a replay from that backup has `reached`. */
export function markOf(
  backup: Marked,
  reached?: Pick<ReachedPoint, "revision" | "time"> & { readonly index?: number },
): DataMark {
  const { lineage, ancestors, cluster, origin } = backup;
  const { identity, line, entry = backup.archive } = origin ?? {};
  const isFork = identity && !identity.isLate && line && line.id !== identity.id;
  const sinceMs = line?.since ?? origin?.firstMs;
  const index = (reached ?? entry)?.index;
  return {
    lineage,
    ...(ancestors && { ancestors }),
    ...(cluster && { clusterID: cluster.clusterID }),
    ...(identity && { id: identity.id }),
    ...(identity?.parents && { parents: identity.parents }),
    ...(identity?.isLate && { isLate: true }),
    ...(isFork && { fork: line.id }),
    ...(((beganEmpty(backup) && !isFork) || line?.isNew) && { isNew: true }),
    ...(sinceMs !== undefined && { since: new Date(sinceMs).toISOString() }),
    revision: reached?.revision ?? backup.revision,
    ...(index !== undefined && { index }),
    time: reached?.time ?? backup.startTime,
  };
}

/**
 * Whether a cluster that starts with `start` gives up nothing of `stored`, apart from what a restore
 * has already replaced. False if `stored` is newer or unrelated, and if the marks do not show that.
 */
export function covers(start: DataMark, stored: DataMark): boolean {
  if (stored.lineage === "") return start === stored;
  if (start.id !== undefined && start.id === stored.id && start.fork === stored.fork)
    return reaches(start, stored);
  if (!looksLikeOneCluster(start, stored)) return hasReplaced(start, stored);
  // An emptied or recovered cluster looks the same, so the times must not contradict the revisions.
  const isInOrder = start.revision === stored.revision || !isAfter(stored.time, start.time);
  return reaches(start, stored) && isInOrder && (!start.isNew || stored.isNew === true);
}

const isAfter = (a: string, b: string): boolean => Date.parse(a) > Date.parse(b);

/** Orders two states of one cluster, whatever the clocks say. */
const reaches = (start: DataMark, stored: DataMark): boolean =>
  start.revision >= stored.revision &&
  (start.index === undefined || start.index >= (stored.index ?? 0));

/** Whether their labels are equal, and no IDs prove a difference. */
const looksLikeOneCluster = (a: DataMark, b: DataMark): boolean =>
  a.lineage === b.lineage &&
  a.clusterID === b.clusterID &&
  [a, b].some(({ id, isLate }) => id === undefined || isLate);

const hasParent = ({ parents }: DataMark, { id }: DataMark): boolean =>
  id !== undefined && parents?.includes(id) === true;

/** IDs come first, because `ancestors` may name all lineages of a family. */
function mayContinue(later: DataMark, earlier: DataMark): boolean {
  if (hasParent(later, earlier)) return true;
  if (later.isNew || hasParent(earlier, later) || earlier.ancestors?.includes(later.lineage))
    return false;
  return later.lineage === earlier.lineage || later.ancestors?.includes(earlier.lineage) === true;
}

/**
 * Whether a restore or a recovery has put `later` in the place of `earlier`, which has stored nothing
 * since. Otherwise both were alive at once, and a later time never decides between two clusters.
 */
function hasReplaced(later: DataMark, earlier: DataMark): boolean {
  const { since } = later;
  if (since === undefined || !mayContinue(later, earlier)) return false;
  // `since` is a sequence. It is never too early, but a clock that was once ahead makes it too late.
  if (isAfter(earlier.since ?? earlier.time, since)) return false;
  return !isAfter(earlier.time, since) && !isAfter(earlier.time, later.time);
}

/** The mark that covers all others, and of several the latest. Undefined if none does. */
export const newestOf = <Mark extends DataMark>(marks: readonly Mark[]): Mark | undefined =>
  marks
    .filter((it) => marks.every((other) => covers(it, other)))
    .sort((a, b) => Date.parse(b.time) - Date.parse(a.time))[0];
