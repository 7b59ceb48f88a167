/** Finds the clusters that may have been alive beside a line (DESIGN.md#points). Does no I/O. */

import { replacementsOf, restoresOf } from "./graph.ts";
import { hasStoredSince, lastMsOf } from "./lines.ts";
import type { Graph, Line } from "./types.ts";

/**
 * The lines among `lines` that may have been alive at any point of `line`. Only a replacement rules a
 * line out: it was replaced before `line` began, or it comes from a line that has replaced `line`.
 *
 * Times rule nothing out, because a cluster also runs before its first backup and after its last.
 * Say production loses its link to the storage, just as an unrelated cluster begins to archive under
 * its name. The storage then looks as if one had followed the other.
 */
export function rivalsOf(graph: Graph, line: Line, lines: readonly Line[]): Line[] {
  const later = new Set(
    replacementsOf(graph, line).flatMap((it) => [it, ...restoresOf(graph, it)]),
  );
  const hasEndedBefore = (other: Line): boolean =>
    replacementsOf(graph, other).some(({ since }) => since <= line.since);
  return lines.filter((it) => it !== line && !later.has(it) && !hasEndedBefore(it));
}

/** Whether the storage shows that `rival` ran beside `line`, and has stored both before and after this time. */
export function wasAliveAt(rival: Line, line: Line, timeMs: number): boolean {
  const ranBeside =
    rival.since < line.since ? hasStoredSince(rival, line) : hasStoredSince(line, rival);
  return ranBeside && rival.since <= timeMs && timeMs <= lastMsOf(rival);
}
