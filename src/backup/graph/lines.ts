/**
 * Groups a folder's objects into lines, and compares two lines of one folder (DESIGN.md#lines).
 * Does no I/O.
 */

import { manifestsOf, recordedEnd } from "../archive/index.ts";
import { sequenceOf } from "../catalog/manifests.ts";
import type { Manifest } from "../types.ts";
import { linkedLineages } from "./inferred/families.ts";
import { unrecordedLines } from "./inferred/lines.ts";
import { growthOf } from "./logs.ts";
import { beganEmpty, beginMsOf, endMsOf, isBackup, isHistory, overlap, unique } from "./states.ts";
import type { Line, StoredName } from "./types.ts";

/** In the order in which they began. */
export function linesIn({ prefix, contents }: StoredName): Line[] {
  const manifests = manifestsOf(contents);
  const all = [...contents.histories, ...manifests].sort((a, b) => sequenceOf(a) - sequenceOf(b));
  const unrecorded = unrecordedLines(all);
  return [...Map.groupBy(all, (it) => it.origin?.line?.id ?? unrecorded(it))]
    .map(([id, states]) => lineOf(prefix, id, states as unknown as Line["states"], manifests))
    .sort((a, b) => a.since - b.since);
}

function lineOf(
  prefix: string,
  id: string,
  states: Line["states"],
  known: readonly Manifest[],
): Line {
  const record = states.find(({ origin }) => origin?.line)?.origin?.line;
  const lastOfEachLineage = [...new Map(states.map((it) => [it.lineage, it])).values()];
  const ids = unique(states.map(({ origin }) => origin?.identity?.id));
  return {
    id,
    prefix,
    since: record?.since ?? sequenceOf(states[0]),
    record,
    isInferred: record === undefined && !ids.includes(id),
    states,
    newest: states.at(-1) ?? states[0],
    backups: states.filter(isBackup),
    histories: states.filter(isHistory),
    ids,
    lineages: lastOfEachLineage.map(({ lineage }) => lineage),
    family: new Set(lastOfEachLineage.flatMap((it) => [...linkedLineages(it, known)])),
    addressHashes: states.findLast(({ origin }) => origin?.places)?.origin?.places ?? [],
  };
}

/** Whether their lineages are equal, or are linked through `ancestors`. */
export const areOneFamily = (a: Line, b: Line): boolean =>
  b.lineages.some((it) => a.family.has(it)) || a.lineages.some((it) => b.family.has(it));

/** Whether the cluster began without stored data, as after an emptied disk. */
const isNew = ({ states }: Line): boolean =>
  states.some((it) => beganEmpty(it) || it.origin?.line?.isNew);

/**
 * Whether one line may be the continuation of the other. A family is not enough, because an emptied
 * cluster keeps its `--lineage`. A fork repeats the empty start of its original.
 */
export function areContinuous(a: Line, b: Line): boolean {
  const later = a.since < b.since ? b : a;
  return a === b || (areOneFamily(a, b) && (!isNew(later) || overlap(a.ids, b.ids)));
}

/** Whether any time of it can be restored from the log. */
export const hasLog = ({ histories }: Line): boolean =>
  histories.some(({ stretches }) => stretches.length > 0);

/** The time of its newest data. */
export const lastMsOf = ({ states }: Line): number =>
  states.reduce((most, it) => Math.max(most, endMsOf(it)), 0);

/**
 * Whether `earlier` has taken a backup since `later` began. A backup without a quorum does not
 * count, because such a member accepts no writes.
 */
export const hasSavedSince = (earlier: Line, later: Line): boolean =>
  earlier.backups.some((it) => !it.possiblyStale && sequenceOf(it) >= later.since);

/**
 * Whether `earlier` has stored a backup or more log since `later` began. Then both clusters were
 * alive at once.
 */
export function hasStoredSince(earlier: Line, later: Line): boolean {
  const [first] = later.states;
  return (
    hasSavedSince(earlier, later) ||
    earlier.histories.some(
      (it) => growthOf(it, recordedEnd(first.origin, it.id), beginMsOf(first)) === "Grown",
    )
  );
}
