/**
 * The edges that labels suggest, for etcd and for releases before IDs (../DESIGN.md#inference).
 * Does no I/O.
 */

import type { HistoryRecord } from "../../archive/index.ts";
import { areOneFamily } from "../lines.ts";
import { nearestParent, startsIn } from "../starts.ts";
import { beganEmpty, clusterIdOf, overlap } from "../states.ts";
import type { Edge, Graph, Line, StoredState } from "../types.ts";

/** `lines` are those of one folder, in order. */
export function inferredWithin(lines: readonly Line[]): Edge[] {
  return lines.flatMap((to) => {
    const edges = (kind: "restored" | "replaced", sources: readonly Line[]): Edge[] =>
      sources.map((from) => ({ kind, from, to, start: to.states[0], isInferred: true }));
    const earlier = lines.filter(({ since }) => since < to.since);
    // Releases before IDs count a whole family as one cluster, and their retention has pruned it as one.
    // No other inference may add such an edge, because it lets retention delete.
    const replaced = earlier.filter((it) => to.isInferred && it.isInferred && areOneFamily(it, to));
    return [
      ...edges("restored", likelyParents(to, earlier).slice(-1)),
      ...edges("replaced", replaced),
    ];
  });
}

function likelyParents(line: Line, earlier: readonly Line[]): Line[] {
  const { record, newest, ids, lineages } = line;
  const isFork = earlier.some((it) => overlap(it.ids, ids));
  if (record?.parent !== undefined || isFork || beganEmpty(newest)) return [];
  // An emptied cluster keeps its lineage and its ancestors. So ancestors show a restore only with a
  // new lineage.
  const hasNewLineage = !earlier.some((it) => overlap(it.lineages, lineages));
  const [nearest] = newest.ancestors ?? [];
  const identity = newest.origin?.identity;
  // Lines whose ID this one names already have a recorded edge. Another line can still be the real
  // parent, because etcd passes on the ID in a snapshot, and may have run between the two.
  const unnamed = earlier.filter((it) => !overlap(it.ids, identity?.parents ?? []));
  if (hasNewLineage && nearest !== undefined)
    return unnamed.filter((it) => it.lineages.includes(nearest));
  // The members know that they were restored, but etcd's snapshot had no ID to record as the
  // parent.
  const isFromEtcd = identity?.parentRevision !== undefined && identity.parents === undefined;
  return isFromEtcd ? earlier.filter((it) => it.ids.length === 0 && areOneFamily(it, line)) : [];
}

/** Without an ID, the same cluster ID at the same addresses suggests the same cluster. */
export const inferredContinuations = (sources: readonly Line[], targets: readonly Line[]): Edge[] =>
  sources.flatMap((from) =>
    targets
      .filter((to) => from.since <= to.since && (from.ids.length === 0 || to.ids.length === 0))
      .filter((to) => looksAlike(from.newest, to.newest))
      .map((to): Edge => ({ kind: "continued", from, to, start: to.states[0], isInferred: true })),
  );

/**
 * Whether only an equal cluster ID and equal addresses link two lines. Clusters that were set up
 * from one configuration have those in common too.
 */
export const onlyLookAlike = ({ edges }: Graph, a: Line, b: Line): boolean =>
  edges
    .filter(
      ({ kind, from, to }) =>
        kind === "continued" && [a, b].every((it) => it === from || it === to),
    )
    .every(({ isInferred }) => isInferred);

export const looksAlike = (a: StoredState | HistoryRecord, b: StoredState): boolean =>
  clusterIdOf(a) === clusterIdOf(b) && overlap(a.origin?.places ?? [], b.origin?.places ?? []);

/** The restores from one folder to another that only `ancestors` show. */
export function inferredAcross(sources: readonly Line[], targets: readonly Line[]): Edge[] {
  const starts = startsIn(targets);
  return starts.flatMap((start) => {
    const { line: to, state } = start;
    // An emptied cluster still names its ancestors.
    if (beganEmpty(state) || nearestParent(start, starts, sources) !== undefined) return [];
    // Default lineages repeat under other names. An ancestor that the target's own name has is
    // taken to mean that line, and not the source's.
    const ancestors = (state.ancestors ?? []).filter(
      (it) => it === state.lineage || !targets.some(({ lineages }) => lineages.includes(it)),
    );
    return sources
      .filter(({ lineages }) => lineages.some((it) => ancestors.includes(it)))
      .map((from): Edge => ({ kind: "restored", from, to, start: state, isInferred: true }));
  });
}
