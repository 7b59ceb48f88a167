/** Turns `--lineage` and `--schedule` into lines and objects (DESIGN.md#labels). Does no I/O. */

import { type ArchivedHistory, manifestsOf } from "../archive/index.ts";
import { ancestorsMax, newestFirst } from "../catalog/manifests.ts";
import type { Manifest } from "../types.ts";
import { defaultCommandOf } from "./default-schedule.ts";
import { continuesInPlaceOf, lineOf, restoresOf, withReplaced } from "./graph.ts";
import { linkedLineages, splitsIn } from "./inferred/families.ts";
import { hasStoredSince } from "./lines.ts";
import type { Graph, Labels, Line, StoredState } from "./types.ts";

/** As `--schedule` and `--lineage`. */
export interface Narrowing {
  readonly schedule?: string | undefined;
  readonly lineage?: string | undefined;
  readonly ancestors?: readonly string[];
}

export interface SelectedStates extends Pick<Narrowing, "schedule" | "lineage"> {
  /** Each has at least one of `states`. */
  readonly lines: readonly Line[];
  readonly states: ReadonlySet<StoredState>;
}

/**
 * Selects the lines and objects that a reading command considers. It begins with those that have
 * the labels, and then follows restores: to a cluster that has replaced a selected one under a new
 * lineage, and to the default schedule of a restored cluster.
 */
export function select(graph: Graph, narrowing: Narrowing): SelectedStates {
  const { schedule, lineage, ancestors = [] } = narrowing;
  const descendants = new Set(schedule === undefined ? [] : descendantsOfSchedule(graph, schedule));
  const labelled = new Set(
    lineage === undefined ? graph.lines : linesOfFamily(graph.lines, { lineage, ancestors }),
  );
  // A set's iterator also visits what is added meanwhile.
  for (const line of labelled) {
    for (const later of graph.lines)
      if (continuesInPlaceOf(graph, later, line) && !hasStoredSince(line, later))
        labelled.add(later);
  }
  const isScheduled = (state: StoredState): boolean =>
    (schedule ?? state.schedule) === state.schedule || descendants.has(state);
  const lines = graph.lines.filter((it) => labelled.has(it) && it.states.some(isScheduled));
  return {
    schedule,
    lineage,
    lines,
    states: new Set(lines.flatMap((it) => it.states.filter(isScheduled))),
  };
}

/**
 * The objects of clusters that were restored from the cluster with this default schedule. A default
 * schedule is named after its lineage, so a cluster that is restored on new machines gets another
 * one. If the original has stored again since, the restored cluster is a drill, and is left out.
 */
function descendantsOfSchedule({ lines }: Graph, schedule: string): StoredState[] {
  return lines.flatMap((line) =>
    line.states.filter((state) => {
      const command = defaultCommandOf(state);
      const isOfSchedule = (lineage: string): boolean =>
        command !== undefined && defaultCommandOf({ lineage, schedule }) === command;
      const ancestor = state.ancestors?.find(isOfSchedule);
      if (ancestor === undefined) return false;
      return !lines.some((it) => it.lineages.includes(ancestor) && hasStoredSince(it, line));
    }),
  );
}

export const linesOfFamily = (
  lines: readonly Line[],
  { lineage, ancestors = [] }: Labels,
): Line[] => lines.filter(({ family }) => [lineage, ...ancestors].some((it) => family.has(it)));

/**
 * The lines of other lineages that were restored from this lineage. `guessed` has those with no
 * recorded parent or replaced line, and their descendants.
 */
export function descendantsOf(
  graph: Graph,
  { lineage }: Labels,
): Record<"proven" | "guessed", readonly Line[]> {
  const own = graph.lines.filter(({ lineages }) => lineages.includes(lineage));
  const restored = own.flatMap((it) => restoresOf(graph, it));
  // The lineage's own backups may all be deleted.
  const descendants = graph.lines.filter(
    (it) => !own.includes(it) && (restored.includes(it) || it.newest.ancestors?.includes(lineage)),
  );
  const unproven = descendants.filter(
    (it) => it.record?.parent === undefined && it.record?.replaces === undefined,
  );
  const guessed = new Set(unproven.flatMap((it) => [it, ...restoresOf(graph, it)]));
  return {
    proven: descendants.filter((it) => !guessed.has(it)),
    guessed: descendants.filter((it) => guessed.has(it)),
  };
}

/** The lineages that a writer with these labels counts as its own. */
export const familyOf = ({ own }: Graph, labels: Labels): ReadonlySet<string> =>
  linkedLineages(labels, manifestsOf(own.contents));

/** The histories of the writer's family. With a `schedule`, only that schedule's. */
export function historiesOfFamily(
  graph: Graph,
  labels: Labels & Pick<Narrowing, "schedule">,
): ArchivedHistory[] {
  const family = familyOf(graph, labels);
  return graph.own.contents.histories.filter(
    ({ lineage, schedule }) => family.has(lineage) && (labels.schedule ?? schedule) === schedule,
  );
}

/** The backups that no retention of this backup's cluster will delete, whatever its schedule and rules. */
export function unprunedBy(graph: Graph, backup: Manifest): ReadonlySet<Manifest> {
  const own = lineOf(graph, backup);
  const replaced = withReplaced(graph, [own]);
  const family = familyOf(graph, backup);
  const stays = (line: Line, { lineage, origin }: Manifest): boolean => {
    // Another program may save the running cluster under its own lineage, and prune that.
    if (line === own) return !family.has(lineage) && origin?.line === undefined;
    return !replaced.includes(line) || !family.has(lineage);
  };
  // A cluster that was restored from this one prunes its own.
  const descendants = restoresOf(graph, own);
  const lines = graph.lines.filter((it) => !descendants.includes(it));
  return new Set(lines.flatMap((line) => line.backups.filter((it) => stays(line, it))));
}

/**
 * The backups that show that a family has split into two live clusters. Retention keeps them,
 * because without them the two clusters would count as one family again, and delete each other's
 * backups.
 */
export const evidenceOfSplits = ({ own }: Graph): ReadonlySet<Manifest> =>
  new Set(splitsIn(manifestsOf(own.contents)).values());

/** The manifest for a report. Its `ancestors` are the family's other lineages, newest first. */
export function withFamily(graph: Graph, chosen: Manifest): Manifest {
  const family = familyOf(graph, chosen);
  const stored = manifestsOf(graph.own.contents)
    .sort(newestFirst)
    .map(({ lineage }) => lineage);
  const lineages = new Set([...stored.filter((it) => family.has(it)), ...family]);
  lineages.delete(chosen.lineage);
  const ancestors = [...lineages].slice(0, ancestorsMax);
  return { ...chosen, ...(ancestors.length > 0 && { ancestors }) };
}
