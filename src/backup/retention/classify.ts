/**
 * Sorts a name's backups by what one schedule's retention may do with them. Does no I/O.
 * Terms: src/backup/DESIGN.md#terms
 */

import {
  type BackupWithManifest,
  hasManifest,
  type StoredBackup,
  visibleDamage,
} from "../catalog/catalog.ts";
import { evidenceOfSplits, familyOf, type Graph } from "../graph/index.ts";
import { parseArtifactKey } from "../object-keys.ts";
import type { Manifest } from "../types.ts";
import { isOwnedBy } from "./age.ts";
import type { ArchiveScope } from "./archive-retention.ts";
import { claimMs, type OwnLineHint, ownStates } from "./own.ts";

/** Which artifacts a schedule's retention is about. */
export interface PruneScope extends ArchiveScope, OwnLineHint {}

interface ClassifiedBackups {
  /** The rules apply to these. Their artifacts have the right size, but a verification may have failed them. */
  readonly ours: readonly BackupWithManifest[];
  /** What dead runs of related lineages left. */
  readonly unfinished: readonly StoredBackup[];
  /** How many are out of scope, unreadable, damaged or without an owner. */
  readonly untouched: number;
  /** The first unreadable or damaged backup, as a message for the user. */
  readonly problem: string | undefined;
}

export function classifyBackups(graph: Graph, scope: PruneScope, nowMs: number): ClassifiedBackups {
  const backups = graph.own.contents.backups.filter(({ key }) => parseArtifactKey(key));
  const family = familyOf(graph, scope);
  // These backups show that a restored copy runs beside its original. Without them, each of the two
  // clusters would delete the other's backups.
  const evidence = evidenceOfSplits(graph);
  const states = ownStates(graph, scope, nowMs);
  const labelled = backups
    .filter(hasManifest)
    .filter(({ manifest }) => family.has(manifest.lineage) && isOwnedBy(scope.schedule, manifest))
    .filter(({ manifest, isForeign }) => !isForeign && !evidence.has(manifest));
  const ours = labelled.filter((it) => states.has(it.manifest) && visibleDamage(it) === undefined);
  const isDead = (backup: StoredBackup): boolean =>
    (backup.kind === "deleting" ||
      (backup.kind === "storing" && nowMs - backup.sinceMs > claimMs)) &&
    family.has(backup.lineage);
  const unfinished = backups.filter(isDead);
  const damaged = new Set(labelled.filter((it) => visibleDamage(it) !== undefined));
  const problemOf = (backup: StoredBackup): string | undefined => {
    if (backup.kind === "unknown") return backup.why && `${backup.why}; ${backup.key} is kept.`;
    if (!hasManifest(backup) || !damaged.has(backup)) return undefined;
    return `${backup.key} ${visibleDamage(backup)}: it cannot be restored and is kept.`;
  };
  return {
    ours,
    unfinished,
    untouched: backups.length - ours.length - unfinished.length,
    problem: backups.map(problemOf).find(Boolean),
  };
}

/** The manifests of the backups that no verification has found damaged. */
export const intactOf = (backups: readonly BackupWithManifest[]): Manifest[] =>
  backups.filter(({ failure }) => failure === undefined).map(({ manifest }) => manifest);
