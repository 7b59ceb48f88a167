/** The edges that recorded IDs prove (DESIGN.md#edges). Does no I/O. */

import { type HandoverNote, hasClosedSource } from "../archive/index.ts";
import { promotionsIn } from "./parents.ts";
import { nearestParent, startsIn } from "./starts.ts";
import { overlap } from "./states.ts";
import type { Edge, Line } from "./types.ts";

/** The forks, restores and replacements under one name. `lines` are in the order in which they began. */
export function edgesWithin(lines: readonly Line[]): Edge[] {
  return lines.flatMap((to, at) => {
    const { parent, replaces = [] } = to.record ?? {};
    const edges = (kind: "restored" | "forked" | "replaced", sources: readonly Line[]): Edge[] =>
      sources.map((from) => ({ kind, from, to, start: to.states[0], isInferred: false }));
    const earlier = lines.slice(0, at);
    const originals = earlier.filter((it) => overlap(it.ids, to.ids));
    // Only earlier lines count, because a later one may reuse the ID of a parent that was deleted.
    const named = earlier.filter(({ id }) => id === parent);
    // A copy inherits the parent IDs of the cluster that it was copied from. They are no restores of its own.
    const isFork = originals.length > 0;
    const parents = named.length > 0 || isFork ? named : parentById(to, earlier);
    const replaced = lines.filter(({ id }) => replaces.includes(id));
    return [
      ...edges("forked", originals),
      ...edges("restored", parents),
      ...edges("replaced", replaced),
    ];
  });
}

/**
 * Finds the parent by the data's IDs, for a line whose record names no stored parent. A writer
 * records only a parent that its own storage has, but a second storage that `copy` fills may still
 * have it.
 */
function parentById({ newest }: Line, earlier: readonly Line[]): Line[] {
  const parents = newest.origin?.identity?.parents ?? [];
  return parents.flatMap((id) => earlier.findLast(({ ids }) => ids.includes(id)) ?? []).slice(0, 1);
}

/** Links the lines that have one ID under two names. The edge leads to the line that began later. */
export const continuations = (sources: readonly Line[], targets: readonly Line[]): Edge[] =>
  sources.flatMap((from) =>
    targets
      .filter((to) => from.since <= to.since && overlap(from.ids, to.ids))
      .map((to): Edge => ({ kind: "continued", from, to, start: to.states[0], isInferred: false })),
  );

/** The restores from the lines of one folder to those of another. */
export function restoresAcross(sources: readonly Line[], targets: readonly Line[]): Edge[] {
  const starts = startsIn(targets);
  return starts.flatMap((start): Edge[] => {
    const from = nearestParent(start, starts, sources);
    if (from === undefined || !sources.includes(from)) return [];
    return [{ kind: "restored", from, to: start.line, start: start.state, isInferred: false }];
  });
}

/**
 * Finds the promotions that led from a history of `sources` to the data of `targets`. `takeovers`
 * are the outcomes under the sources' name. A promotion is a handover if one of them shows that the
 * source had closed at that very revision.
 */
export function promotions(
  sources: readonly Line[],
  targets: readonly Line[],
  takeovers: readonly HandoverNote[] = [],
): Edge[] {
  const planned = takeovers.filter((it) => it.standby !== undefined && hasClosedSource(it));
  return startsIn(targets).flatMap(({ line: to, state: start }) =>
    promotionsIn(start.origin?.parents).flatMap((point): Edge[] => {
      const from = sources.find(({ histories }) =>
        histories.some(({ id }) => id === point.history),
      );
      if (from === undefined) return [];
      const isPlanned = planned.some(
        ({ history, revision }) => history === point.history && revision === point.revision,
      );
      const kind = isPlanned ? "handedOver" : "promoted";
      return [{ kind, from, to, start, point, isInferred: false }];
    }),
  );
}
