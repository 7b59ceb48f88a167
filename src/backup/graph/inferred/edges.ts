/** The edges that labels suggest, for etcd and for releases before IDs (../DESIGN.md#inference). Does no I/O. */

import { areOneFamily } from "../lines.ts";
import { nearestParent, startsIn } from "../starts.ts";
import { beganEmpty } from "../states.ts";
import type { Edge, Line } from "../types.ts";

/** `lines` are those of one folder, in order. */
export function inferredWithin(lines: readonly Line[]): Edge[] {
  return lines.flatMap((to) => {
    if (!to.isInferred) return [];
    const edges = (kind: "restored" | "replaced", sources: readonly Line[]): Edge[] =>
      sources.map((from) => ({ kind, from, to, start: to.states[0], isInferred: true }));
    const earlier = lines.filter(({ since }) => since < to.since);
    const parents = earlier.filter(({ lineages }) => lineages[0] === to.newest.ancestors?.[0]);
    // Those releases count a whole family as one cluster, and their retention has pruned it as one.
    const replaced = earlier.filter((it) => it.isInferred && areOneFamily(it, to));
    return [...edges("restored", parents), ...edges("replaced", replaced)];
  });
}

/** The restores from one folder to another that only `ancestors` show. */
export function inferredAcross(sources: readonly Line[], targets: readonly Line[]): Edge[] {
  const starts = startsIn(targets);
  return starts.flatMap((start) => {
    const { line: to, state } = start;
    // An emptied cluster still names its ancestors.
    if (beganEmpty(state) || nearestParent(start, starts, sources) !== undefined) return [];
    // Default lineages repeat under other names, so an ancestor may be of the target's own name.
    const ancestors = (state.ancestors ?? []).filter(
      (it) => it === state.lineage || !targets.some(({ lineages }) => lineages.includes(it)),
    );
    return sources
      .filter(({ lineages }) => lineages.some((it) => ancestors.includes(it)))
      .map((from): Edge => ({ kind: "restored", from, to, start: state, isInferred: true }));
  });
}
