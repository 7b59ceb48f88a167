/** What a new history or backup records about those before it (DESIGN.md#origin). Does no I/O. */

import { sequenceOf } from "../catalog/manifests.ts";
import type { BackupOrigin, SeenEnd } from "../types.ts";
import { type ArchiveContents, type ArchivedHistory, manifestsOf } from "./contents.ts";
import { byEnd } from "./runs.ts";

/** Clocks that differ by less than this agree. */
export const toleranceMs = 2000;
/** The bounds keep a record small, and a manifest within a Job's report. */
const recordedMax = { history: 200, backup: 6 };
const parentsMax = { history: 16, backup: 8 };

/** Where the history's stored log ends. A damaged segment counts too. */
export function endOf({ id, segments, damagedSegments, bases }: ArchivedHistory): SeenEnd {
  const ends = [segments.at(-1), damagedSegments.at(-1)].filter((it) => it !== undefined);
  const { last = 0, endMs = 0, revision = 0 } = ends.sort(byEnd).at(-1) ?? {};
  // Until a history has its first entry, its segments have the revision 0. A base then supplies it.
  const ofBase = bases.findLast(({ index }) => index <= last)?.manifest.revision;
  return { history: id, last, endMs, revision: revision || (ofBase ?? 0) };
}

/**
 * The sequence number for a new history or backup: the time, raised above the sequence of all that
 * is stored.
 */
export const nextSequence = (contents: ArchiveContents, nowMs: number): number =>
  [...contents.histories, ...manifestsOf(contents)].reduce(
    (most, it) => Math.max(most, sequenceOf(it) + 1),
    Math.round(nowMs),
  );

/**
 * The `origin` field of a history or a backup that begins now. `others` are in order, and the last
 * ones are kept.
 */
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

/** Where the history `id` ended when the object with this origin began. */
export const recordedEnd = (origin: BackupOrigin | undefined, id: string): SeenEnd | undefined =>
  origin?.others?.find(({ history }) => history === id);

/** Whether the origin names every history that its writer saw. */
export const hasAllEnds = (kind: "history" | "backup", origin: BackupOrigin | undefined): boolean =>
  origin?.others !== undefined && origin.others.length < recordedMax[kind];
