/** Turns `--lineage` and `--schedule` into lines and objects (DESIGN.md#labels). Does no I/O. */

import { type ArchivedHistory, manifestsOf } from "../archive/index.ts";
import { ancestorsMax, newestFirst } from "../catalog/manifests.ts";
import type { Manifest } from "../types.ts";
import { linkedLineages, splitsIn } from "./inferred/families.ts";
import type { Graph, Labels, Line, StoredState } from "./types.ts";

/** As `--schedule` and `--lineage`. */
export interface Narrowing {
  readonly schedule?: string | undefined;
  readonly lineage?: string | undefined;
}

export interface SelectedStates extends Pick<Narrowing, "schedule"> {
  /** Each has at least one of `states`. */
  readonly lines: readonly Line[];
  readonly states: ReadonlySet<StoredState>;
}

/** What a command that reads is about. */
export function select(graph: Graph, { schedule, lineage }: Narrowing): SelectedStates {
  const labelled = lineage === undefined ? graph.lines : linesOfFamily(graph.lines, { lineage });
  const isScheduled = (it: StoredState): boolean => (schedule ?? it.schedule) === it.schedule;
  return {
    schedule,
    lines: labelled.filter(({ states }) => states.some(isScheduled)),
    states: new Set(labelled.flatMap(({ states }) => states.filter(isScheduled))),
  };
}

export const linesOfFamily = (
  lines: readonly Line[],
  { lineage, ancestors = [] }: Labels,
): Line[] => lines.filter(({ family }) => [lineage, ...ancestors].some((it) => family.has(it)));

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

/** The backups that show where a family has split. Without them, the two clusters would prune each other again. */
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
