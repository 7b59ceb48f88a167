/** Groups what is stored under one name by the cluster that wrote it (src/backup/choice/DESIGN.md#lines). Does no I/O. */

import {
  type ArchiveContents,
  type ArchivedHistory,
  growthOf,
  manifestsOf,
  recordedEnd,
} from "../archive/index.ts";
import { type Descent, familyOf, sequenceOf } from "../catalog/family.ts";
import { type StoredState, unrecordedLines } from "../older/labels.ts";
import type { LineRecord, Manifest } from "../types.ts";

export interface Line extends LineRecord {
  /** Its backups and histories, oldest first. */
  readonly states: readonly StoredState[];
  readonly newest: StoredState;
  readonly backups: readonly Manifest[];
  readonly histories: readonly ArchivedHistory[];
  /** It has several only if an upgrade has replaced a late ID. */
  readonly ids: readonly string[];
  readonly lineages: readonly string[];
  /** Its lineages, and those that `ancestors` link to them. */
  readonly family: ReadonlySet<string>;
  /** Where it stored last. Empty if that is not recorded. */
  readonly places: readonly string[];
  /** Only labels have grouped it. */
  readonly isOlder: boolean;
}

export const unique = (all: readonly (string | undefined)[]): string[] =>
  [...new Set(all)].filter((it) => it !== undefined);

export const overlap = (a: readonly string[], b: readonly string[]): boolean =>
  a.some((it) => b.includes(it));

/** In the order in which they began. */
export function linesIn(contents: ArchiveContents): Line[] {
  const manifests = manifestsOf(contents);
  const all = [...contents.histories, ...manifests].sort((a, b) => sequenceOf(a) - sequenceOf(b));
  const unrecorded = unrecordedLines(all);
  const lines = [...Map.groupBy(all, (it) => it.origin?.line?.id ?? unrecorded(it))]
    .map(([id, states]) => lineOf(id, states, manifests))
    .sort((a, b) => a.since - b.since);
  // Older releases count the whole family as one cluster.
  const earlierIn = (own: Line): string[] =>
    lines
      .filter((it) => it.isOlder && it.since < own.since && areLinked(own, it))
      .map(({ id }) => id);
  return lines.map((it) => (it.isOlder ? { ...it, replaces: earlierIn(it) } : it));
}

function lineOf(id: string, states: readonly StoredState[], known: readonly Manifest[]): Line {
  const record = states.find(({ origin }) => origin?.line)?.origin?.line;
  const labelled = [...new Map(states.map((it) => [it.lineage, it])).values()];
  const ids = unique(states.map(({ origin }) => origin?.identity?.id));
  return {
    ...(record ?? { id, since: sequenceOf(states[0] as StoredState) }),
    ...{ states, ids, newest: states.at(-1) as StoredState },
    backups: states.filter((it) => "key" in it),
    histories: states.filter((it) => "stretches" in it),
    lineages: labelled.map(({ lineage }) => lineage),
    family: new Set(labelled.flatMap((it) => [...familyOf(it, known)])),
    places: states.findLast(({ origin }) => origin?.places)?.origin?.places ?? [],
    isOlder: record === undefined && !ids.includes(id),
  };
}

/** Whether their labels say that one may stand for the other. */
export const areLinked = (a: Line, b: Line): boolean =>
  b.lineages.some((it) => a.family.has(it)) || a.lineages.some((it) => b.family.has(it));

/** The lines that `--lineage` means. */
export const labelledBy = ({ lineage, ancestors = [] }: Descent, lines: readonly Line[]): Line[] =>
  lines.filter(({ family }) => [lineage, ...ancestors].some((it) => family.has(it)));

export const timeMsOf = (it: StoredState): number =>
  Date.parse("key" in it ? it.startTime : it.beginTime);

/** A member without a quorum takes no writes, so its backup is no sign of life. */
export const hasSavedSince = (earlier: Line, later: Line): boolean =>
  earlier.backups.some((it) => !it.possiblyStale && sequenceOf(it) >= later.since);

/** Whether `earlier` has stored anything since `later` began. */
export function hasGoneOn(earlier: Line, later: Line): boolean {
  const first = later.states[0] as StoredState;
  const hasGrown = (it: ArchivedHistory): boolean =>
    growthOf(it, recordedEnd(first.origin, it.id), timeMsOf(first)) === "Grown";
  return hasSavedSince(earlier, later) || earlier.histories.some(hasGrown);
}

/** The lines whose backups count as those of `own`. */
export const replacedBy = (own: Line, lines: readonly Line[]): Line[] =>
  lines.filter((it) => own.replaces?.includes(it.id) && !hasGoneOn(it, own));
