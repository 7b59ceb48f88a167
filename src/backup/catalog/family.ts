/** Tells which clusters of one name are related by restores. Does no I/O. */

import type { Manifest } from "../types.ts";

export type Descent = Pick<Manifest, "lineage" | "ancestors">;

/** How many ancestors a manifest or a report names. Older ones are found through their manifests. */
export const ancestorsMax = 16;

const lineagesOf = ({ lineage, ancestors = [] }: Descent): string[] => [lineage, ...ancestors];

/** The lineages that `known` links to `own` by any chain of restores, and `own` itself. */
export function familyOf(own: Descent, known: readonly Descent[]): ReadonlySet<string> {
  const family = new Set(lineagesOf(own));
  const links = known.map(lineagesOf);
  // A set's iterator also visits what is added meanwhile.
  for (const member of family) {
    for (const link of links) if (link.includes(member)) for (const it of link) family.add(it);
  }
  return family;
}
