/** The edges that recorded IDs prove (DESIGN.md#edges). Does no I/O. */

import { type HandoverNote, hasClosedSource } from "../archive/index.ts";
import { promotionsIn } from "./parents.ts";
import { nearestParent, startsIn } from "./starts.ts";
import { overlap } from "./states.ts";
import type { Edge, Line } from "./types.ts";

/** `lines` are those of one folder, in order. */
export function edgesWithin(lines: readonly Line[]): Edge[] {
  return lines.flatMap((to, at) => {
    const { parent, replaces = [] } = to.record ?? {};
    const edges = (kind: "restored" | "forked" | "replaced", sources: readonly Line[]): Edge[] =>
      sources.map((from) => ({ kind, from, to, start: to.states[0], isInferred: false }));
    const earlier = lines.slice(0, at);
    const originals = earlier.filter((it) => overlap(it.ids, to.ids));
    // A later line may have got the name of a parent that was deleted. A fork repeats the parents of its original.
    const named = earlier.filter(({ id }) => id === parent);
    const parents = named.length > 0 || originals.length > 0 ? named : parentById(to, earlier);
    const replaced = lines.filter(({ id }) => replaces.includes(id));
    return [
      ...edges("forked", originals),
      ...edges("restored", parents),
      ...edges("replaced", replaced),
    ];
  });
}

/** The writer records no parent that its own storage lacks. A second storage may have that all the same. */
function parentById({ newest }: Line, earlier: readonly Line[]): Line[] {
  const parents = newest.origin?.identity?.parents ?? [];
  return parents.flatMap((id) => earlier.findLast(({ ids }) => ids.includes(id)) ?? []).slice(0, 1);
}

/** One ID under two names. The edge leads to the line that began later. */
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

/** The promotions that the data of `targets` has gone through. `takeovers` are those from the sources' name. */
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
