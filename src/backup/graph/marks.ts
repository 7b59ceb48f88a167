/**
 * Compares states that may lie in different storages. Does no I/O.
 *
 * A Job reads one storage, and its report has little room. So it sums up each state as a *mark*, and
 * the operator compares the marks.
 */

import type { ReachedPoint } from "../archive-types.ts";
import type { DataMark, Manifest } from "../types.ts";

type Marked = Pick<Manifest, "lineage" | "ancestors" | "origin" | "revision" | "startTime">;

/** The mark of a backup, or of the state that a replay from that backup has `reached`. */
export function markOf(
  backup: Marked,
  reached?: Pick<ReachedPoint, "revision" | "time">,
): DataMark {
  const { lineage, ancestors, origin } = backup;
  return {
    lineage,
    ...(ancestors && { ancestors }),
    ...(origin?.identity && { id: origin.identity.id }),
    ...(origin?.identity?.parents && { parents: origin.identity.parents }),
    ...(origin?.line && { since: new Date(origin.line.since).toISOString() }),
    revision: reached?.revision ?? backup.revision,
    time: reached?.time ?? backup.startTime,
  };
}

const descendsFrom = (later: DataMark, earlier: DataMark): boolean =>
  later.parents?.includes(earlier.id ?? "") === true ||
  later.ancestors?.includes(earlier.lineage) === true;

/**
 * Whether a cluster that starts with `start` gives up nothing of `stored`, apart from what a restore
 * has already replaced. False if `stored` is newer or unrelated.
 *
 * Revisions order the states of one cluster. A restore begins a new cluster, which covers the
 * earlier one only if that has stored nothing since.
 */
export function covers(start: DataMark, stored: DataMark): boolean {
  const isSameLineage = start.lineage === stored.lineage;
  const haveIds = start.id !== undefined && stored.id !== undefined;
  if (haveIds ? start.id === stored.id : isSameLineage) return start.revision >= stored.revision;
  if (descendsFrom(stored, start) || !(isSameLineage || descendsFrom(start, stored))) return false;
  return Date.parse(stored.time) <= Date.parse(start.since ?? start.time);
}

/** The mark that covers all others, and of several the latest. Undefined if none does. */
export const newestOf = <Mark extends DataMark>(marks: readonly Mark[]): Mark | undefined =>
  marks
    .filter((it) => marks.every((other) => covers(it, other)))
    .sort((a, b) => Date.parse(b.time) - Date.parse(a.time))[0];
