/** Finds the clusters that may have been alive beside a line (DESIGN.md#points). Does no I/O. */

import { restoresOf, targetsOf } from "./graph.ts";
import { hasStoredSince, lastMsOf } from "./lines.ts";
import type { Graph, Line } from "./types.ts";

/**
 * The lines among `lines` that may have been alive at any point of `line`. Only records rule a line
 * out: it was replaced before `line` began, or it was restored from `line` after that had stopped
 * storing.
 *
 * Times rule nothing out, because a cluster also runs before its first backup and after its last.
 * Say production loses its link to the storage, just as an unrelated cluster begins to archive under
 * its name. The storage then looks as if one had followed the other.
 */
export function rivalsOf(graph: Graph, line: Line, lines: readonly Line[]): Line[] {
  const descendants = restoresOf(graph, line);
  const hasEndedBefore = (other: Line): boolean =>
    targetsOf(graph, other, "replaced").some(
      (it) => it.since <= line.since && !hasStoredSince(other, it),
    );
  const hasBegunAfter = (other: Line): boolean =>
    descendants.includes(other) && !hasStoredSince(line, other);
  return lines.filter((it) => it !== line && !hasEndedBefore(it) && !hasBegunAfter(it));
}

/** Whether the storage shows that `rival` ran beside `line`, and has stored both before and after this time. */
export function wasAliveAt(rival: Line, line: Line, timeMs: number): boolean {
  const ranBeside =
    rival.since < line.since ? hasStoredSince(rival, line) : hasStoredSince(line, rival);
  return ranBeside && rival.since <= timeMs && timeMs <= lastMsOf(rival);
}
