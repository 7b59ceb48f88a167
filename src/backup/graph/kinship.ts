/**
 * Decides whether two objects have a common ancestor, in cases where no graph contains both. Does
 * no I/O.
 * Terms: src/backup/graph/DESIGN.md#terms
 */

import type { ArchivedHistory, HistoryRecord } from "../archive/index.ts";
import type { DataIdentity, Manifest } from "../types.ts";
import { looksAlike } from "./inferred/edges.ts";
import { sharesAncestryWithoutId } from "./inferred/shared-past.ts";
import { linesIn } from "./lines.ts";
import { ancestryOf, shareBase } from "./logs.ts";
import { lineageRef, parentsOf } from "./parents.ts";
import { refsToLine } from "./starts.ts";
import { beganEmpty, overlap, unique } from "./states.ts";
import type { StoredName } from "./types.ts";

/** A history or a backup that is about to be stored. */
export type PlannedState = Pick<Manifest, "lineage" | "ancestors" | "origin">;

/**
 * Returns a cheap test for a single record of another name. Only a name with a record that passes
 * is read in full. The test may also pass for a name that turns out to be unrelated.
 */
export function relativeTest(
  own: StoredName,
  planned: readonly PlannedState[],
): (prefix: string, nameRecord: HistoryRecord | Manifest) => boolean {
  const lines = linesIn(own);
  const states = [...lines.flatMap((it) => it.states), ...planned];
  const refs = new Set([...lines.flatMap(refsToLine), ...states.flatMap(parentsOf)]);
  // Users choose lineages freely, so an equal lineage under two names is no link. One side must
  // name the other's lineage as an ancestor.
  const lineages = new Set(states.map(({ lineage }) => lineage));
  const ancestors = new Set(states.flatMap((it) => it.ancestors ?? []));
  return (prefix, nameRecord) => {
    const theirs = unique([
      "id" in nameRecord ? nameRecord.id : undefined,
      lineageRef(prefix, nameRecord.lineage),
      nameRecord.origin?.identity?.id,
      ...parentsOf(nameRecord),
    ]);
    return (
      theirs.some((it) => refs.has(it)) ||
      lines.some(({ newest }) => looksAlike(nameRecord, newest)) ||
      ancestors.has(nameRecord.lineage) ||
      (nameRecord.ancestors ?? []).some((it) => lineages.has(it))
    );
  };
}

/** What a standby has loaded. The storage may no longer have either. */
export interface LoadedLog {
  readonly history: string;
  /** Of its base. */
  readonly manifest: Manifest;
}

/** Whether the history has data of the standby's source, or of an ancestor of that. */
export function sharesAncestry(
  history: ArchivedHistory,
  loaded: LoadedLog,
  all: readonly ArchivedHistory[],
): boolean {
  const own = all.find(({ id }) => id === loaded.history);
  const theirs = history.origin?.identity;
  const ours = loaded.manifest.origin?.identity;
  if (theirs !== undefined && ours !== undefined) {
    const idsOf = ({ id, parents = [] }: DataIdentity): string[] => [id, ...parents];
    if (overlap(idsOf(theirs), idsOf(ours))) return true;
    if (beganEmpty(history)) return false;
  }
  if (history.record === undefined && history.origin === undefined) {
    // The record is lost, and the first base names no parents. Only a later base can prove anything.
    if (own !== undefined && shareBase(history, own)) return true;
    const origin = history.bases.find((it) => it.manifest.origin)?.manifest.origin;
    return origin !== undefined && sharesAncestry({ ...history, origin }, loaded, all);
  }
  const followed = own === undefined ? [loaded.history] : ancestryOf(own, all);
  return sharesAncestryWithoutId(history, loaded.manifest, followed, all);
}
