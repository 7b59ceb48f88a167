/**
 * Finds newer data under other names, which a restore of the newest state would leave out. Does no
 * I/O.
 * Terms: src/backup/graph/DESIGN.md#terms
 */

import { utcText } from "../../lib/text/moment.ts";
import { dueMsOf, endOf, takerOf } from "../archive/index.ts";
import { BackupError } from "../errors.ts";
import {
  aliasesOf,
  childrenOf,
  endMsOf,
  type Graph,
  isBackup,
  isHistory,
  lastMsOf,
  lineOf,
  nameOf,
  onlyLookAlike,
  overlap,
  revisionOf,
  type StoredState,
  takeoverAt,
} from "../graph/index.ts";
import { type JobText, joined, option, say } from "../wording.ts";
import { type ChosenState, stateOf } from "./choose.ts";
import { keysOf, refusalToChoose } from "./resolved.ts";
import { describeChild } from "./sentences.ts";

/** Returns warnings. Throws AmbiguousSource if a cluster of another name has taken over. */
export function aboutOtherNames(graph: Graph, chosen: ChosenState, nowMs: number): JobText[] {
  const newest = stateOf(chosen);
  if (newest === undefined) return [];
  const name = nameOf(graph.own);
  const takeover = takeoverAt(graph, newest);
  const children = childrenOf(graph, newest, takeover);
  const successors = children
    .filter(({ isSuccessor }) => isSuccessor)
    .map((it) => say`${option("cluster", it.name)} has its writes (${describeChild(it)})`);
  if (takeover !== undefined || successors.length > 0) {
    const what = takeover
      ? `A standby has taken over from the newest restorable state of ${name}.`
      : `A cluster of another name has taken over from the newest restorable state of ${name}, or is a copy of it.`;
    const unstored =
      takeover &&
      successors.length === 0 &&
      `It has handed over to ${takerOf(takeover)}, which has no backup here.`;
    const cause = joined([what, unstored, ...chosen.warnings]);
    const refusal = refusalToChoose(cause, [...successors, stateBefore(newest)]);
    throw new BackupError("AmbiguousSource", refusal);
  }
  const isRunning = isHistory(newest) && dueMsOf(newest) > nowMs;
  const outliving = children
    .filter(({ hasOutlived }) => hasOutlived && !isRunning)
    .map(
      (child) =>
        say`${child.name} was made from ${name} while that went on, and has later data (${describeChild(child)}). To restore that, set ${option("cluster", child.name)}.`,
    );
  return [...newerUnderOtherNames(graph, newest), ...outliving];
}

/**
 * Warns if the same cluster has stored a higher revision under another name. Revisions of one
 * cluster compare without a clock. At another address it may be a copy of the disk, which counts
 * only if it has stored last.
 */
function newerUnderOtherNames(graph: Graph, newest: StoredState): JobText[] {
  const own = lineOf(graph, newest);
  return aliasesOf(graph, own).flatMap((line) => {
    const revision = line.states.reduce((most, it) => Math.max(most, revisionOf(it)), 0);
    const mayBeCopy = !overlap(own.addressHashes, line.addressHashes);
    if (revision <= revisionOf(newest) || (mayBeCopy && lastMsOf(line) < endMsOf(newest)))
      return [];
    const name = nameOf(line);
    const end = `revision ${revision}, ${utcText(lastMsOf(line))}`;
    if (onlyLookAlike(graph, own, line))
      return say`The name ${name} has a higher revision (${end}), with the same cluster ID and addresses. That data may be another cluster's, because equal settings give both. It matters only if you have saved this cluster with ${option("cluster", name)}.`;
    const who = mayBeCopy ? "This cluster, or a copy of its disk," : "This cluster";
    return say`${who} has newer data under the name ${name} (${end}). To restore that, set ${option("cluster", name)}.`;
  });
}

/** For the refusal: the flag that restores this name's own state, from before the takeover. */
function stateBefore(state: StoredState): JobText {
  if (isBackup(state))
    return say`${option("key", state.key)} has the state before (revision ${state.revision}, ${state.startTime})${keysOf(state)}`;
  const { revision, endMs } = endOf(state);
  return say`${option("history", state.id)} has the state before (revision ${revision}, ${utcText(endMs)})`;
}
