/**
 * Links lineages by the `ancestors` of their backups. That is all that releases before IDs
 * recorded. Does no I/O.
 * Terms: src/backup/graph/DESIGN.md#terms
 */

import { newestFirst, sequenceOf } from "../../catalog/manifests.ts";
import type { Manifest } from "../../types.ts";
import type { Labels } from "../types.ts";

/**
 * Finds the lineages whose ancestor kept taking backups, as after a restore for a drill. Such a
 * lineage is a family of its own. The map has the oldest backup that shows this for each.
 */
export function splitsIn(known: readonly Manifest[]): ReadonlyMap<string, Manifest> {
  const oldestFirst = known.toSorted(newestFirst).reverse();
  const last = new Map(oldestFirst.map((it) => [it.lineage, sequenceOf(it)]));
  const split = oldestFirst.filter((backup) =>
    backup.ancestors?.some((ancestor) => (last.get(ancestor) ?? 0) > sequenceOf(backup)),
  );
  return new Map(split.reverse().map((it) => [it.lineage, it]));
}

/** The lineages that `known` links to `own` by any chain of restores, and `own` itself. */
export function linkedLineages(own: Labels, known: readonly Manifest[]): ReadonlySet<string> {
  const splits = splitsIn(known);
  const lineagesOf = ({ lineage, ancestors = [] }: Labels): string[] =>
    splits.has(lineage) ? [lineage] : [lineage, ...ancestors];
  const family = new Set(lineagesOf(own));
  const links = known.map(lineagesOf);
  // A set's iterator also visits what is added meanwhile.
  for (const member of family) {
    for (const link of links)
      if (link.includes(member)) for (const lineage of link) family.add(lineage);
  }
  return family;
}
