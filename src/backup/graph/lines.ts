/**
 * Groups a folder's objects into lines, and compares two lines of one folder (DESIGN.md#lines).
 * Does no I/O.
 */

import { manifestsOf, recordedEnd } from "../archive/index.ts";
import { hasManifest } from "../catalog/catalog.ts";
import { sequenceOf } from "../catalog/manifests.ts";
import type { Manifest } from "../types.ts";
import { linkedLineages } from "./inferred/families.ts";
import { unrecordedLines } from "./inferred/lines.ts";
import { growthOf } from "./logs.ts";
import {
  areAtTwoPlaces,
  beganEmpty,
  beginMsOf,
  endMsOf,
  isBackup,
  isHistory,
  overlap,
  placeOf,
  unique,
} from "./states.ts";
import type { Graph, Line, StoredName } from "./types.ts";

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
    site: states.findLast(({ origin }) => origin?.site)?.origin?.site,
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

const hourMs = 3_600_000;
export const weekMs = 7 * 24 * hourMs;
/** Enough to show a schedule beside a few backups by hand. */
const pausesMax = 5;
/** With only one pause to go by, a wrong clock must not set the wait to years. */
const usualPauseMsMax = 5 * weekMs;

const hoursBetween = (earlierMs: number, laterMs: number): number =>
  Math.max(0, Math.round((laterMs - earlierMs) / hourMs));

/** The hours between the last backups, newest first. `backups` are of one line, oldest first. */
function pausesOf(backups: readonly Manifest[]): readonly number[] {
  const times = backups.slice(-pausesMax - 1).map(beginMsOf);
  const stored = times.slice(1).map((ms, at) => hoursBetween(times[at] ?? ms, ms));
  return backups.at(-1)?.origin?.pausesHours ?? stored.reverse();
}

/** What the line's next backup records as `pausesHours`. */
export function nextPauses({ backups }: Line, nowMs: number): number[] {
  const last = backups.at(-1);
  if (last === undefined) return [];
  return [hoursBetween(beginMsOf(last), nowMs), ...pausesOf(backups)].slice(0, pausesMax);
}

/**
 * How long the cluster that took these backups must be silent until it counts as gone: a week, or
 * two of its usual pauses if that is longer. The usual pause is the second longest of the last ones.
 * So neither backups by hand nor one outage or jump of a clock change it.
 */
export function silenceMsOf(backups: readonly Manifest[]): number {
  const [longest = 0, usual = longest] = pausesOf(backups).toSorted((a, b) => b - a);
  return Math.max(weekMs, 2 * Math.min(usual * hourMs, usualPauseMsMax));
}

/**
 * When these lines have last stored, by the writer's clock or by the storage's, whichever is
 * earlier. So a writer whose clock is ahead cannot shorten another cluster's silence.
 */
export function storedUntilMs({ own }: Graph, lines: readonly Line[]): number {
  const earlierOf = (writersMs: number, storagesMs = 0): number =>
    storagesMs > 0 ? Math.min(writersMs, storagesMs) : writersMs;
  const manifests = new Set(lines.flatMap(({ backups }) => backups));
  const backups = own.contents.backups
    .filter(hasManifest)
    .filter(({ manifest }) => manifests.has(manifest));
  const ends = lines.flatMap((it) => it.histories).flatMap(({ segments }) => segments.slice(-1));
  return [
    ...backups.map(({ manifest, artifact }) =>
      earlierOf(beginMsOf(manifest), artifact?.modifiedMs),
    ),
    ...ends.map(({ endMs, modifiedMs }) => earlierOf(endMs, modifiedMs)),
  ].reduce((most, it) => Math.max(most, it), 0);
}

/** Whether the line has only run at other addresses or in other sites than the last of `earlier`. */
export const isElsewhere = (line: Line, earlier: Line): boolean =>
  areAtTwoPlaces(line, earlier) &&
  line.states.every(
    (it) => it.origin?.places === undefined || areAtTwoPlaces(placeOf(it), earlier),
  );
