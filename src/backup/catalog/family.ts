/** Tells which clusters of one name are related by restores. Does no I/O. */

import type { Manifest } from "../types.ts";

export type Descent = Pick<Manifest, "lineage" | "ancestors">;

/** How many ancestors a manifest or a report names. Older ones are found through their manifests. */
export const ancestorsMax = 16;

/**
 * The oldest backup of each lineage whose ancestor went on to take backups, as after a restore for
 * practice. Such a lineage is a cluster of its own.
 */
export function forksIn(known: readonly Manifest[]): ReadonlyMap<string, Manifest> {
  const timeOf = ({ startTime }: Manifest): number => Date.parse(startTime);
  const oldestFirst = known.toSorted((a, b) => timeOf(a) - timeOf(b));
  const lastMs = new Map(oldestFirst.map((it) => [it.lineage, timeOf(it)]));
  const forked = oldestFirst.filter((it) =>
    it.ancestors?.some((of) => (lastMs.get(of) ?? 0) > timeOf(it)),
  );
  return new Map(forked.reverse().map((it) => [it.lineage, it]));
}

/** The lineages that `known` links to `own` by any chain of restores, and `own` itself. */
export function familyOf(own: Descent, known: readonly Manifest[]): ReadonlySet<string> {
  const forks = forksIn(known);
  const lineagesOf = ({ lineage, ancestors = [] }: Descent): string[] =>
    forks.has(lineage) ? [lineage] : [lineage, ...ancestors];
  const family = new Set(lineagesOf(own));
  const links = known.map(lineagesOf);
  // A set's iterator also visits what is added meanwhile.
  for (const member of family) {
    for (const link of links) if (link.includes(member)) for (const it of link) family.add(it);
  }
  return family;
}

/** The data that a restore replaced. It is newer than the restore's source, and was not wanted. */
export const isSafetyBackup = ({ backup, schedule }: Manifest): boolean =>
  schedule === undefined && /-safety-[a-z0-9]{5}$/.test(backup);

/** The manifest with the family's other lineages as its ancestors, newest first. */
export function withFamily(
  chosen: Manifest,
  known: readonly Manifest[],
  family = familyOf(chosen, known),
): Manifest {
  const newestFirst = known.toSorted((a, b) => Date.parse(b.startTime) - Date.parse(a.startTime));
  const lineages = new Set([
    ...newestFirst.map((it) => it.lineage).filter((it) => family.has(it)),
    ...family,
  ]);
  lineages.delete(chosen.lineage);
  const ancestors = [...lineages].slice(0, ancestorsMax);
  return { ...chosen, ...(ancestors.length > 0 && { ancestors }) };
}
