/** Orders backups, and tells which lineages are linked by `ancestors`. Does no I/O. */

import type { Manifest } from "../types.ts";

export type Descent = Pick<Manifest, "lineage" | "ancestors">;

type Named = Pick<Manifest, "backup" | "schedule">;

type Ordered = Pick<Manifest, "origin"> &
  (Pick<Manifest, "startTime"> | { readonly beginTime: string });

/** Orders the backups and histories of one name. Older releases give only their time. */
export const sequenceOf = (it: Ordered): number =>
  it.origin?.sequence ?? Date.parse("startTime" in it ? it.startTime : it.beginTime);

export const newestFirst = (a: Manifest, b: Manifest): number =>
  sequenceOf(b) - sequenceOf(a) || Number(a.key < b.key) - Number(a.key > b.key);

/** Whether the ID proves that the data was restored from nothing. */
export const beganEmpty = ({ origin }: Pick<Manifest, "origin">): boolean =>
  origin?.identity !== undefined &&
  !origin.identity.isLate &&
  origin.identity.parentRevision === undefined;

/** How many ancestors a manifest or a report names. Older ones are found through their manifests. */
export const ancestorsMax = 16;

/**
 * The oldest backup of each lineage whose ancestor went on to take backups, as after a restore for
 * practice. Such a lineage is a cluster of its own.
 */
export function forksIn(known: readonly Manifest[]): ReadonlyMap<string, Manifest> {
  const oldestFirst = known.toSorted(newestFirst).reverse();
  const last = new Map(oldestFirst.map((it) => [it.lineage, sequenceOf(it)]));
  const forked = oldestFirst.filter((it) =>
    it.ancestors?.some((of) => (last.get(of) ?? 0) > sequenceOf(it)),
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
export const isSafetyBackup = ({ backup, schedule }: Named): boolean =>
  schedule === undefined && /-safety-[0-9a-f]{5}$/.test(backup);

/** The operator took it before a deletion, a restore or a demotion, so no later backup has its data. */
export const isFinalOrSafety = (it: Named): boolean =>
  isSafetyBackup(it) ||
  (it.schedule === undefined && /-(final|abandoned)-[0-9a-f]{8}$/.test(it.backup));

/** The manifest with the family's other lineages as its ancestors, newest first. */
export function withFamily(chosen: Manifest, known: readonly Manifest[]): Manifest {
  const family = familyOf(chosen, known);
  const lineages = new Set([
    ...known
      .toSorted(newestFirst)
      .map((it) => it.lineage)
      .filter((it) => family.has(it)),
    ...family,
  ]);
  lineages.delete(chosen.lineage);
  const ancestors = [...lineages].slice(0, ancestorsMax);
  return { ...chosen, ...(ancestors.length > 0 && { ancestors }) };
}
