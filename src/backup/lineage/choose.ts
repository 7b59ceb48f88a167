/** Chooses a lineage for a cluster that was given none (src/backup/DESIGN.md#default-lineage). Does no I/O. */

import { ancestorsMax, type Descent } from "../catalog/family.ts";

/** What a storage has of one lineage. */
export interface StoredLineage extends Descent {
  /** What a cluster remembers if it was restored from this lineage: the ID for its backups, then its histories. */
  readonly ids: readonly string[];
}

/** What the running cluster says about a stored lineage. */
export type Evidence = "Same" | "Other" | "None";

export interface RunningCluster {
  /** The ID in hexadecimal, and for a cluster on loopback also its machine and port. */
  readonly stem: string;
  /** The IDs of what it was restored from, nearest first. */
  readonly past: readonly string[];
  /** A lineage that was not compared has no entry. */
  readonly evidence: ReadonlyMap<string, Evidence>;
}

/** 1 for the stem itself, N for `stem.N`, and 0 for any other lineage. */
export function generationOf(lineage: string, stem: string): number {
  if (lineage === stem) return 1;
  return (lineage.startsWith(`${stem}.`) && Number(lineage.slice(stem.length + 1))) || 0;
}

/** `stored` begins with the newest. */
export function chooseLineage(
  { stem, past, evidence }: RunningCluster,
  stored: readonly StoredLineage[],
): Descent {
  const last = Math.max(0, ...stored.map(({ lineage }) => generationOf(lineage, stem)));
  const own =
    stored.find(({ lineage }) => evidence.get(lineage) === "Same") ??
    presumedOwn({ stem, past, evidence }, stored);
  const lineage = own?.lineage ?? (last === 0 ? stem : `${stem}.${last + 1}`);
  const parents = past.flatMap((id) => stored.filter(({ ids }) => ids.includes(id)));
  const related = [...parents, ...(own ? [own] : [])];
  const all = new Set(related.flatMap((it) => [it.lineage, ...(it.ancestors ?? [])]));
  all.delete(lineage);
  return { lineage, ...(all.size > 0 && { ancestors: [...all].slice(0, ancestorsMax) }) };
}

/** Without a proof, only the newest lineage of the stem goes on, and not across a restore. */
function presumedOwn(
  { stem, past, evidence }: RunningCluster,
  stored: readonly StoredLineage[],
): StoredLineage | undefined {
  const newest = stored.find(({ lineage }) => generationOf(lineage, stem) > 0);
  if (newest === undefined || evidence.get(newest.lineage) !== "None") return undefined;
  // A cluster's own history also becomes its past, when the hold ends.
  const [source] = past
    .filter((id) => !newest.ids.includes(id, 1))
    .flatMap((id) => stored.filter(({ ids }) => ids.includes(id)));
  return source === undefined || newest.ancestors?.includes(source.lineage) ? newest : undefined;
}
