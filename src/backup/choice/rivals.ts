/**
 * Decides whether a time or a revision may mean another cluster's data (../graph/DESIGN.md#points).
 * Does no I/O.
 */

import { utcText } from "../../lib/text/moment.ts";
import { type ArchivedHistory, endOf } from "../archive/index.ts";
import {
  beginMsOf,
  childrenOf,
  divergedFrom,
  type Graph,
  type Line,
  lineOf,
  rivalsOf,
  wasAliveAt,
} from "../graph/index.ts";
import { type JobText, option, say } from "../wording.ts";
import { choiceOfLog } from "./log-end.ts";
import { choiceOfBackup, type ResolvedTarget, SeveralClusters } from "./resolved.ts";
import { choiceOfLine, describeChild, listed } from "./sentences.ts";

/** For a revision, this is the end of the segment that has it. */
function timeMsOf({ point, history, throughIndex, base }: ResolvedTarget): number {
  if (point.time !== undefined) return Date.parse(point.time);
  return history.segments.find(({ last }) => last >= throughIndex)?.endMs ?? base.timeMs;
}

/** Throws AmbiguousSource if one of `lines` surely ran at the point too, and has data to choose. */
export function assertAloneAt(
  graph: Graph,
  resolved: ResolvedTarget,
  lines: readonly Line[],
): void {
  const { history } = resolved;
  const own = lineOf(graph, history);
  const timeMs = timeMsOf(resolved);
  const choices = rivalsOf(graph, own, lines)
    .filter((it) => wasAliveAt(it, own, timeMs))
    .flatMap((rival) => {
      const before = rival.backups.findLast(
        (it) => graph.verified.has(it) && beginMsOf(it) <= timeMs,
      );
      return before ? choiceOfBackup(before) : (choiceOfLine(graph, rival) ?? []);
    });
  if (choices.length === 0) return;
  const what = `Several clusters of this name were alive at ${utcText(timeMs)}`;
  throw new SeveralClusters(what, [...choices, choiceOfLog(history)]);
}

/** Warns of the clusters among `lines` that may have been alive beside this history. */
export function aboutRivals(
  graph: Graph,
  history: ArchivedHistory,
  lines: readonly Line[],
): JobText[] {
  const own = lineOf(graph, history);
  const rivals = rivalsOf(graph, own, lines).map(
    (it) => choiceOfLine(graph, it) ?? withoutBase(it.histories.at(-1) as ArchivedHistory),
  );
  // Without IDs, two clusters can share a line.
  const diverged = divergedFrom(history, own.histories).map((it) =>
    it.stretches.length > 0 ? choiceOfLog(it) : withoutBase(it),
  );
  const others = [...rivals, ...diverged].reverse();
  if (others.length === 0) return [];
  return [
    say`This data is from history ${history.id}. Another cluster of this name may have been alive at that point, so check which one your clients used: ${listed(others)}.`,
  ];
}

const withoutBase = (history: ArchivedHistory): string =>
  `history ${history.id} has cluster ${history.clusterID} until ${utcText(endOf(history).endMs)}, but no base`;

/** Warns of the clusters of other names to which the clients may have moved before the point. */
export function aboutChildrenAt(graph: Graph, resolved: ResolvedTarget): JobText[] {
  const children = childrenOf(graph, resolved.history)
    .filter(({ beginMs, hasOutlived }) => hasOutlived && beginMs <= timeMsOf(resolved))
    .map((it) => say`${option("cluster", it.name)} (${describeChild(it)})`);
  if (children.length === 0) return [];
  return [
    say`A cluster that was made from this one may have been alive at that point, so check which one your clients used: ${listed(children)}.`,
  ];
}
