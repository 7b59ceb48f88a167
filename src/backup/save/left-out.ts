/** Notices that the newest backups are of a cluster or a schedule that `copy` does not follow. Does no I/O. */

import { newestFirst, sequenceOf } from "../catalog/manifests.ts";
import {
  defaultCommandOf,
  type Graph,
  hasGoneOn,
  lineOf,
  restoresOf,
  type SelectedStates,
} from "../graph/index.ts";
import type { Manifest } from "../types.ts";

interface LeftOut {
  readonly message: string;
  /** The given default schedule has stored nothing since the other cluster began. */
  readonly hasStopped: boolean;
}

/** `graph` is of the first storage, and `copied` has the keys in the second. */
export function newerLeftOut(
  graph: Graph,
  { states, lines }: SelectedStates,
  copied: ReadonlySet<string>,
): LeftOut | undefined {
  const backups = graph.lines.flatMap((it) => it.backups).sort(newestFirst);
  const selected = backups.filter((it) => states.has(it));
  // A member that was left behind without a quorum may still be saved.
  const last = selected.find((it) => !it.possiblyStale) ?? selected[0];
  if (last === undefined) return undefined;
  const own = lineOf(graph, last);
  const command = defaultCommandOf(last);
  const heirs = restoresOf(graph, own).filter((it) => !lines.includes(it) && !hasGoneOn(own, it));
  // An unchanged `save` begins another default schedule for an emptied cluster, and for a drill.
  const hasSameFlags = (backup: Manifest): boolean =>
    command === undefined
      ? backup.schedule === last.schedule
      : defaultCommandOf(backup) === command;
  const newer = backups
    .slice(0, backups.indexOf(last))
    .filter((it) => !states.has(it) && it.schedule && !it.possiblyStale && !it.archive?.extra)
    .filter((it) => hasSameFlags(it) || heirs.includes(lineOf(graph, it)));
  const successor = newer.find((it) => lineOf(graph, it).since > sequenceOf(last));
  const newest = successor ?? newer[0];
  if (newest === undefined || copied.has(newest.key)) return undefined;
  const label = newest.schedule === last.schedule ? "lineage" : "schedule";
  return {
    hasStopped: successor !== undefined && command !== undefined && hasSameFlags(successor),
    message:
      `The newer backup ${newest.key} was not copied, because it has another ${label}. If its cluster has ` +
      `replaced this one, copy with --schedule=${newest.schedule} --lineage=${newest.lineage} from now on. ` +
      "Otherwise give it a --cluster of its own, and delete its backups under this name.",
  };
}
