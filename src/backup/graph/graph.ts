/**
 * Builds the graph of a storage, and walks its edges (DESIGN.md). Does no I/O.
 *
 * The lines are the nodes, and an edge says how one came from another.
 */

import { assert } from "../../lib/assert.ts";
import { noContents } from "../archive/index.ts";
import { hasManifest, type StoredBackup, visibleDamage } from "../catalog/catalog.ts";
import type { Manifest } from "../types.ts";
import { continuations, edgesWithin, promotions, restoresAcross } from "./edges.ts";
import { inferredAcross, inferredContinuations, inferredWithin } from "./inferred/edges.ts";
import { hasStoredSince, lastMsOf, linesIn } from "./lines.ts";
import { clusterIdOf, unique } from "./states.ts";
import type { Edge, Graph, Line, StoredName, StoredState } from "./types.ts";

export function graphOf(own: StoredName, relatives: readonly StoredName[] = []): Graph {
  const lines = linesIn(own);
  const edges = [
    ...edgesWithin(lines),
    ...promotions(lines, lines, own.takeovers),
    ...inferredWithin(lines),
  ];
  for (const relative of relatives) {
    const theirs = linesIn(relative);
    edges.push(...edgesAcross(own, lines, theirs), ...edgesAcross(relative, theirs, lines));
  }
  const verified = own.contents.backups
    .filter(hasManifest)
    .filter((it) => it.manifest.verified !== undefined && visibleDamage(it) === undefined);
  return { own, relatives, lines, edges, verified: new Set(verified.map((it) => it.manifest)) };
}

/** For a command that reads no log. */
export const graphOfBackups = (prefix: string, backups: readonly StoredBackup[]): Graph =>
  graphOf({ prefix, contents: { ...noContents, backups } });

const edgesAcross = (source: StoredName, from: readonly Line[], to: readonly Line[]): Edge[] => [
  ...continuations(from, to),
  ...restoresAcross(from, to),
  ...promotions(from, to, source.takeovers),
  ...inferredContinuations(from, to),
  ...inferredAcross(from, to),
];

/** The state must be stored under the graph's own name. */
export function lineOf({ lines }: Graph, state: StoredState): Line {
  const line = lines.find(({ states }) => states.includes(state));
  assert(line !== undefined, "every backup and history is in a line");
  return line;
}

export const backupWithKey = ({ lines }: Graph, key: string): Manifest | undefined =>
  lines.flatMap(({ backups }) => backups).find((it) => it.key === key);

/** The lines of the same name from which an edge of this kind leads to `line`. */
export const sourcesOf = ({ edges }: Graph, line: Line, kind: Edge["kind"]): Line[] =>
  unique(
    edges
      .filter((it) => it.kind === kind && it.to === line && it.from.prefix === line.prefix)
      .map(({ from }) => from),
  );

/** The lines of the same name to which an edge of this kind leads from `line`. */
export const targetsOf = ({ edges }: Graph, line: Line, kind: Edge["kind"]): Line[] =>
  unique(
    edges
      .filter((it) => it.kind === kind && it.from === line && it.to.prefix === line.prefix)
      .map(({ to }) => to),
  );

/**
 * These lines, and then those that they have replaced, directly or through others. Retention may
 * delete the backups of all of them. A replaced line that has stored again is left out, because its
 * cluster is alive.
 */
export function withReplaced(graph: Graph, lines: readonly Line[]): Line[] {
  const found = new Set(lines);
  // A set's iterator also visits what is added meanwhile.
  for (const later of found) {
    for (const earlier of sourcesOf(graph, later, "replaced"))
      if (!found.has(earlier) && !hasStoredSince(earlier, later)) found.add(earlier);
  }
  return [...found];
}

/** The lines that have taken the place of `line`, and since whose start it has stored nothing. */
export const replacementsOf = (graph: Graph, line: Line): Line[] =>
  targetsOf(graph, line, "replaced").filter((it) => !hasStoredSince(line, it));

/** The other lines with the data ID of `line`. */
export const forksOf = (graph: Graph, line: Line): Line[] => [
  ...sourcesOf(graph, line, "forked"),
  ...targetsOf(graph, line, "forked"),
];

/** The lines of the same name whose data comes from `line`, or that have replaced it, through any number of restores. */
export function restoresOf(graph: Graph, line: Line): Line[] {
  const found = new Set([line]);
  // A set's iterator also visits what is added meanwhile.
  for (const from of found) {
    for (const kind of ["restored", "replaced"] as const)
      for (const to of targetsOf(graph, from, kind)) found.add(to);
  }
  return graph.lines.filter((it) => it !== line && found.has(it));
}

/** The line of another name from which `line` was restored. */
export const parentElsewhere = ({ edges }: Graph, line: Line): Line | undefined =>
  edges.find(
    ({ kind, from, to }) => kind === "restored" && to === line && from.prefix !== line.prefix,
  )?.from;

/** The lines that the cluster of `line` has stored under other names. */
export const aliasesOf = ({ edges }: Graph, line: Line): Line[] =>
  unique(
    edges
      .filter(({ kind, from, to }) => kind === "continued" && (from === line || to === line))
      .map(({ from, to }) => (from === line ? to : from)),
  );

/**
 * Whether the line has only log without a base, which restores nothing. The user has deleted its
 * backups, or it never had any. A damaged base counts as a base, because the user may repair it.
 */
export const hasOnlyLog = ({ backups, histories }: Line): boolean =>
  backups.length === 0 &&
  histories.every(({ bases, hasDamagedBase }) => bases.length === 0 && !hasDamagedBase);

/**
 * The lines of finished drills that have only log: each began after `line`, and ended while `line`
 * kept writing.
 */
export const abandonedBeside = ({ lines }: Graph, line: Line): Line[] =>
  lines.filter(
    (other) =>
      other.since > line.since &&
      hasOnlyLog(other) &&
      hasStoredSince(line, other) &&
      lastMsOf(other) < lastMsOf(line),
  );

/**
 * Whether the records show that `later` is meant to continue in place of `earlier`. That holds if
 * it has replaced `earlier`, or was restored from it. A restored copy with a `--lineage` of its own
 * does not count, unless its writer recorded `earlier` as the parent.
 */
export function continuesInPlaceOf(graph: Graph, later: Line, earlier: Line): boolean {
  // A default lineage begins with the cluster ID.
  const clusterId = clusterIdOf(later.newest);
  const hasOwnLineage = !later.lineages.some((it) => it.startsWith(clusterId));
  return graph.edges.some(({ kind, from, to, isInferred }) => {
    if (from !== earlier || to !== later || isInferred) return false;
    if (kind === "restored") return later.record?.parent === earlier.id || !hasOwnLineage;
    return kind === "replaced";
  });
}

/** Whether the line has a parent that is only inferred, without a recorded ID as proof. */
export const hasInferredParent = ({ edges }: Graph, line: Line): boolean =>
  edges.some(({ kind, to, isInferred }) => kind === "restored" && to === line && isInferred);
