/**
 * Finds where the data of one name may have come from another name. Does no I/O.
 *
 * A reference is one of the strings by which a cluster remembers its parents (parents.ts).
 *
 * Terms: src/backup/graph/DESIGN.md#terms
 */

import { newestFirst, sequenceOf } from "../catalog/manifests.ts";
import { lineageRef, lineageRefsOf, parentsOf } from "./parents.ts";
import { clusterIdOf, isBackup, unique } from "./states.ts";
import type { Line, StoredState } from "./types.ts";

/** An object with which a cluster began to store, as far as retention has left it. */
export interface Start {
  readonly line: Line;
  readonly state: StoredState;
}

/** Every history, and the oldest backup of each cluster that has none, oldest first. `lines` are those of one folder. */
export function startsIn(lines: readonly Line[]): Start[] {
  const logs = lines.flatMap((line) => line.histories.map((state) => ({ line, state })));
  // The line identifies a cluster. For older releases, which record none, the cluster ID has to do,
  // although a restore with an old token repeats it.
  const clusterOf = ({ line, state }: Start): string =>
    line.isInferred ? clusterIdOf(state) : line.id;
  const archived = new Set(logs.map(clusterOf));
  const backups = lines
    .flatMap((line) => line.backups.map((state) => ({ line, state })))
    .filter((it) => !archived.has(clusterOf(it)))
    .sort((a, b) => newestFirst(a.state, b.state));
  const oldest = new Map(backups.map((it) => [clusterOf(it), it]));
  return [...oldest.values(), ...logs].sort((a, b) => sequenceOf(a.state) - sequenceOf(b.state));
}

/** The references that a cluster which was restored from this object has among its parents. */
export const refsTo = ({ line, state }: Start): string[] =>
  unique([
    isBackup(state) ? lineageRef(line.prefix, state.lineage) : state.id,
    state.origin?.identity?.id,
  ]);

/** The references that a cluster which was restored from any object of this line may have among its parents. */
export const refsToLine = (line: Line): string[] =>
  unique([
    ...line.histories.map(({ id }) => id),
    ...line.backups.flatMap(({ archive }) => archive?.histories ?? []),
    ...lineageRefsOf(line),
    ...line.ids,
  ]);

/**
 * The line of the nearest parent that is stored, either under the start's own name or among
 * `sources`. `starts` are all starts of the own name.
 *
 * Say B was promoted from A, and C is then restored in place from B. C names both as parents. The
 * nearest is B, so C gets no edge from A.
 */
export function nearestParent(
  { state }: Start,
  starts: readonly Start[],
  sources: readonly Line[],
): Line | undefined {
  const earlier = starts.filter((it) => sequenceOf(it.state) < sequenceOf(state));
  const byRef = new Map([
    ...earlier.flatMap((start) => refsTo(start).map((ref) => [ref, start.line] as const)),
    ...sources.flatMap((line) => refsToLine(line).map((ref) => [ref, line] as const)),
  ]);
  return parentsOf(state)
    .map((ref) => byRef.get(ref))
    .find((it) => it !== undefined);
}
