/** Decides which backups `copy` brings to the second storage. Does no I/O. */

import { noContents } from "../archive/index.ts";
import {
  hasManifest,
  isVerifying,
  recordsOf,
  type StoredBackup,
  visibleDamage,
  type WholeBackup,
} from "../catalog/catalog.ts";
import { isFinalOrSafety, newestFirst } from "../catalog/manifests.ts";
import { familyOf, type Graph, graphOf, type SelectedStates } from "../graph/index.ts";
import { parseArtifactKey } from "../object-keys.ts";
import type { CopyOptions } from "../options.ts";
import { scopeOf } from "../retention/housekeeping.ts";
import { retain } from "../retention/retention.ts";
import { intactOf, survey } from "../retention/survey.ts";
import type { Manifest } from "../types.ts";

/** The selected backups, and the family's final and safety backups. Those have no schedule, so no retention deletes them. */
export function followedIn(
  graph: Graph,
  { states }: SelectedStates,
  o: CopyOptions,
): WholeBackup[] {
  const family = familyOf(graph, o);
  const isFollowed = ({ manifest }: WholeBackup): boolean =>
    states.has(manifest) || (isFinalOrSafety(manifest) && family.has(manifest.lineage));
  return graph.own.contents.backups
    .filter(hasManifest)
    .filter((it) => isFollowed(it) && parseArtifactKey(it.key) !== undefined)
    .filter((it) => !it.isForeign && visibleDamage(it) === undefined);
}

export function mayBeCopied(backup: WholeBackup, o: CopyOptions, nowMs: number): boolean {
  const { manifest, failure } = backup;
  const isUnderWay = recordsOf(backup, "manifest").length === 0 && isVerifying(manifest, nowMs);
  if (failure !== undefined || isUnderWay || manifest.archive?.extra) return false;
  return manifest.encryption !== undefined || !o.onlyEncrypted;
}

/**
 * The options for each run of retention in the second storage: the given ones, and then those of each restored
 * cluster that has other labels. So a cluster's copies never push out those of its parent.
 */
export function schedulesOf(
  o: CopyOptions,
  graph: Graph,
  sources: readonly Manifest[],
): CopyOptions[] {
  const family = familyOf(graph, o);
  const followed = new Map<string, CopyOptions>();
  for (const { schedule, lineage, ancestors = [] } of sources.toSorted(newestFirst).reverse()) {
    if (schedule === undefined || (schedule === o.schedule && family.has(lineage))) continue;
    followed.set(`${schedule} ${lineage}`, { ...o, schedule, lineage, ancestors });
  }
  return [o, ...followed.values()];
}

/** Leaves out what retention would delete at once, because the next run would copy that again. */
export function worthCopying(
  schedules: readonly CopyOptions[],
  copies: readonly StoredBackup[],
  missing: readonly WholeBackup[],
  nowMs: number,
): Manifest[] {
  const keys = new Set(missing.map(({ key }) => key));
  const backups = [...copies.filter(({ key }) => !keys.has(key)), ...missing];
  const dropped = schedules.flatMap((o) => {
    const scope = scopeOf(o, o.schedule);
    const graph = graphOf({ prefix: scope.prefix, contents: { ...noContents, backups } });
    return retain(intactOf(survey(graph, scope, nowMs).ours), o.retention ?? {}, nowMs).dropped;
  });
  return missing.map(({ manifest }) => manifest).filter((it) => !dropped.includes(it));
}
