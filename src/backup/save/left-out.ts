/**
 * Notices that the newest backups are of a cluster or a schedule that `copy` does not follow. Does
 * no I/O.
 * Terms: src/backup/graph/DESIGN.md#terms
 */

import { newestFirst, sequenceOf } from "../catalog/manifests.ts";
import {
  defaultCommandOf,
  type Graph,
  hasStoredSince,
  lineOf,
  restoresOf,
  type SelectedStates,
} from "../graph/index.ts";
import type { Manifest } from "../types.ts";
import { type JobText, say, variant } from "../wording.ts";

interface LeftOut {
  readonly message: JobText;
  /**
   * The given default schedule has stored nothing since the other cluster began. The copy then
   * fails, because it would never copy a new backup again.
   */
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
  // Prefer a backup with a quorum, because a schedule may still be saving a member that was left
  // behind without one.
  const last = selected.find((it) => !it.possiblyStale) ?? selected[0];
  if (last === undefined) return undefined;
  const own = lineOf(graph, last);
  const command = defaultCommandOf(last);
  const descendants = restoresOf(graph, own).filter(
    (it) => !lines.includes(it) && !hasStoredSince(own, it),
  );
  // The same `save` command gets another default schedule if the cluster was emptied or is a
  // drill's. So default schedules are compared by their command.
  const hasSameFlags = (backup: Manifest): boolean =>
    command === undefined
      ? backup.schedule === last.schedule
      : defaultCommandOf(backup) === command;
  const newer = backups
    .slice(0, backups.indexOf(last))
    .filter((it) => !states.has(it) && it.schedule && !it.possiblyStale && !it.archive?.extra)
    .filter((it) => hasSameFlags(it) || descendants.includes(lineOf(graph, it)));
  const successor = newer.find((it) => lineOf(graph, it).since > sequenceOf(last));
  const newest = successor ?? newer[0];
  if (newest === undefined || copied.has(newest.key)) return undefined;
  // The operator sets these flags itself.
  const copyWith = `copy with --schedule=${newest.schedule} --lineage=${newest.lineage} from now on`;
  if (!hasSameFlags(newest)) {
    const advice = variant(` If the schedule has changed, ${copyWith}.`);
    const message = say`The cluster was restored, and has no backup with this schedule yet, so ${newest.key} was not copied. Take one.${advice}`;
    return { hasStopped: false, message };
  }
  const label = newest.schedule === last.schedule ? "lineage" : "schedule";
  const advice = variant(
    `If its cluster has replaced this one, ${copyWith}. Otherwise give it a --cluster of its own`,
    "If it is of another cluster, give that one a name or a prefix of its own",
  );
  return {
    hasStopped: successor !== undefined && command !== undefined,
    message: say`The newer backup ${newest.key} was not copied, because it has another ${label}. ${advice}, and delete its backups under this name.`,
  };
}

/** A cluster may have several schedules on purpose, so this is no warning. */
export function aboutOtherSchedules(
  graph: Graph,
  sources: readonly Manifest[],
): string | undefined {
  const [last] = sources.toSorted(newestFirst);
  if (last === undefined) return undefined;
  const newer = lineOf(graph, last).backups.filter(
    (it) => newestFirst(it, last) < 0 && it.schedule !== last.schedule && !it.archive?.extra,
  );
  const newest = newer.at(-1);
  if (newest === undefined) return undefined;
  return `Newer backups of this cluster that were not copied, because they have another schedule or none: ${newer.length}. The newest is ${newest.key}.`;
}
