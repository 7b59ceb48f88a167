/**
 * Finds the line of an object that records none, because an older release wrote it or its Job could
 * not list. Does no I/O.
 * Terms: src/backup/graph/DESIGN.md#terms
 */

import { sequenceOf } from "../../catalog/manifests.ts";
import { lineageRef } from "../parents.ts";
import { clusterIdOf, isBackup, isHistory, revisionOf } from "../states.ts";
import type { StoredState } from "../types.ts";

/** The line of all data that has no ID, until a writer finds two clusters under one lineage. */
export const lineOfLineage = (lineage: string): string => lineageRef("", lineage);

/** Returns a function that gives the ID of an object's line. `all` is ordered by sequence. */
export function unrecordedLines(all: readonly StoredState[]): (state: StoredState) => string {
  const recorded = all.filter(({ origin }) => origin?.line);
  const archivedAs = archiveLineages(all);
  return (state) => {
    // A fork has the same ID and labels as its original. So an object joins only a line that had
    // begun by its time.
    const lineWith = (matches: (other: StoredState) => boolean): string | undefined =>
      recorded.findLast((it) => matches(it) && (it.origin?.line?.since ?? 0) <= sequenceOf(state))
        ?.origin?.line?.id;
    const identity = state.origin?.identity;
    if (identity !== undefined) {
      const byId = lineWith((it) => it.origin?.identity?.id === identity.id);
      if (byId !== undefined || !identity.isLate) return byId ?? identity.id;
    }
    const byLabels = lineWith(
      (it) => it.lineage === state.lineage && clusterIdOf(it) === clusterIdOf(state),
    );
    const byClusterId = lineWith((it) => isAfterDowngrade(state, it));
    return byLabels ?? byClusterId ?? lineOfLineage(archivedAs.get(state.lineage) ?? state.lineage);
  };
}

/**
 * Whether an older release of the backup tool has stored `state` for the cluster of `recorded`.
 *
 * A cluster that is restored in place inherits its parent's default lineage. After a downgrade, the
 * tool knows nothing of that, and uses the cluster ID as the lineage. If the peers are on loopback,
 * that name ends in a part of the address hash.
 */
function isAfterDowngrade(state: StoredState, recorded: StoredState): boolean {
  const { line, places = [] } = recorded.origin ?? {};
  const clusterId = clusterIdOf(recorded);
  if (line?.replaces === undefined || clusterIdOf(state) !== clusterId) return false;
  const names = [clusterId, ...places.map((it) => `${clusterId}-${it.slice(0, 6)}`)];
  // An emptied cluster has the same cluster ID too. It shows by a later object with a lower
  // revision.
  const order = sequenceOf(state) - sequenceOf(recorded);
  return names.includes(state.lineage) && order * (revisionOf(state) - revisionOf(recorded)) >= 0;
}

/** One cluster may have been saved under one lineage and archived under another. Maps the first to the second. */
function archiveLineages(all: readonly StoredState[]): ReadonlyMap<string, string> {
  const histories = new Map(all.filter(isHistory).map((it) => [it.id, it]));
  const archivedAs = new Map<string, string>();
  for (const { lineage, archive, origin } of all.filter(isBackup)) {
    if (archive === undefined || origin?.line !== undefined) continue;
    const lineages = archive.histories.flatMap((id) => histories.get(id)?.lineage ?? []);
    if (lineages[0] && !lineages.includes(lineage)) archivedAs.set(lineage, lineages[0]);
  }
  return archivedAs;
}
