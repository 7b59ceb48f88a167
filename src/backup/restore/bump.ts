/** Chooses the revision bump of a replayed state. Does no I/O. */

import type { ArchiveContents } from "../archive/index.ts";
import { familyOf } from "../catalog/family.ts";
import { manifestsIn } from "../look-up/target.ts";
import type { Manifest } from "../types.ts";
import type { NewMember } from "./member.ts";

/** The highest revision that the base's cluster and its relatives have stored. */
export function highestRevision(base: Manifest, catalog: ArchiveContents): number {
  const manifests = manifestsIn(catalog);
  const family = familyOf(base, manifests);
  const runs = catalog.histories.flatMap((it) => (family.has(it.lineage) ? it.runs : []));
  return [...runs, ...manifests.filter(({ lineage }) => family.has(lineage))].reduce(
    (most, { revision }) => Math.max(most, revision),
    0,
  );
}

/**
 * A bump must lead beyond every revision that clients have seen. A second restore of the past would not,
 * because the first has bumped too. So if known revisions use up half of the bump, it counts from the highest.
 * Several members must get one revision however the archive grows, so they only get a warning.
 */
export function bumpFor(
  {
    revisionBump,
    initialCluster,
    name,
  }: Pick<NewMember, "revisionBump" | "initialCluster" | "name">,
  revision: number,
  highest: number,
): { readonly revisionBump: number; readonly note: string } {
  if (revisionBump === 0 || highest - revision <= revisionBump / 2)
    return { revisionBump, note: "" };
  const needed = highest - revision + revisionBump;
  const seen = `Clients may have seen revision ${highest}`;
  if (initialCluster.split(",").every((it) => it.startsWith(`${name}=`)))
    return { revisionBump: needed, note: `${seen}, so the bump counts from there.` };
  const advice = `To stay well above it, restore all members again with --revision-bump=${needed}.`;
  return { revisionBump, note: `${seen}. ${advice}` };
}
