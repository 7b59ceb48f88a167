/**
 * Decides which backups `copy` brings to the second storage. Does no I/O.
 * Terms: src/backup/graph/DESIGN.md#terms
 */

import {
  type BackupWithManifest,
  hasManifest,
  isVerifying,
  recordsOf,
  type StoredBackup,
  visibleDamage,
} from "../catalog/catalog.ts";
import { isFinalOrSafety, newestFirst } from "../catalog/manifests.ts";
import { newestIfEncrypted } from "../catalog/plain-text.ts";
import {
  descendantsOf,
  familyOf,
  type Graph,
  graphOfBackups,
  lineOf,
  type SelectedStates,
} from "../graph/index.ts";
import { parseArtifactKey } from "../object-keys.ts";
import type { CopyOptions } from "../options.ts";
import { classifyBackups, intactOf } from "../retention/classify.ts";
import { scopeOf } from "../retention/housekeeping.ts";
import { retain } from "../retention/retention.ts";
import type { Manifest } from "../types.ts";
import { type JobText, say, variant } from "../wording.ts";

/**
 * The backups that `copy` follows: the selected ones, and the final and safety backups of the
 * cluster's family.
 * Those have no schedule, so no retention deletes them.
 */
export function followedBackups(
  graph: Graph,
  { states }: SelectedStates,
  options: CopyOptions,
): BackupWithManifest[] {
  const family = familyOf(graph, options);
  const isFollowed = ({ manifest }: BackupWithManifest): boolean =>
    states.has(manifest) || (isFinalOrSafety(manifest) && family.has(manifest.lineage));
  return graph.own.contents.backups
    .filter(hasManifest)
    .filter((it) => isFollowed(it) && parseArtifactKey(it.key) !== undefined)
    .filter((it) => !it.isForeign && visibleDamage(it) === undefined);
}

export function mayBeCopied(
  backup: BackupWithManifest,
  options: CopyOptions,
  nowMs: number,
): boolean {
  const { manifest, failure } = backup;
  const isUnderWay = recordsOf(backup, "manifest").length === 0 && isVerifying(manifest, nowMs);
  if (failure !== undefined || isUnderWay || manifest.archive?.extra) return false;
  return manifest.encryption !== undefined || !options.onlyEncrypted;
}

interface PlainSources {
  /** The plain backups that are not copied, because the second storage's newest is or will be encrypted. */
  readonly withheld: readonly BackupWithManifest[];
  /** The key of the newest copy, if one of those backups is newer. The copies then fall behind. */
  readonly blockedBy: string | undefined;
}

export function plainSources(
  sources: readonly BackupWithManifest[],
  copies: readonly StoredBackup[],
): PlainSources {
  const willBeEncrypted = newestIfEncrypted([...copies, ...sources]) !== undefined;
  const blockedBy = willBeEncrypted ? undefined : newestIfEncrypted(copies);
  if (!willBeEncrypted && blockedBy === undefined) return { withheld: [], blockedBy };
  const copied = new Set(copies.filter(hasManifest).map(({ key }) => key));
  const withheld = sources.filter(({ key, manifest }) => !manifest.encryption && !copied.has(key));
  return { withheld, blockedBy };
}

/**
 * The options for each run of retention in the second storage. The given ones come first, and then
 * one set for each restored cluster that has another schedule or lineage.
 * For example, with --keep-last=7, a cluster is restored, and its new schedule takes seven backups.
 * One run over both would delete every copy from before the restore. With a run for each, both keep
 * seven.
 * A cluster is not pruned if it is only guessed to descend from the given one.
 */
export function schedulesOf(
  options: CopyOptions,
  graph: Graph,
  sources: readonly Manifest[],
): CopyOptions[] {
  const copied = new Set(sources);
  const followed = new Map<string, CopyOptions>();
  for (const line of descendantsOf(graph, options).proven) {
    for (const backup of line.backups.filter((it) => copied.has(it))) {
      const { schedule, lineage, ancestors = [] } = backup;
      if (schedule === undefined || (schedule === options.schedule && lineage === options.lineage))
        continue;
      followed.set(`${schedule} ${lineage}`, { ...options, schedule, lineage, ancestors });
    }
  }
  return [options, ...followed.values()];
}

/** A remark on how to prune the newest copies, if the given rules do not apply to them. */
export function aboutGuessedDescendant(
  options: CopyOptions,
  graph: Graph,
  sources: readonly Manifest[],
): JobText | undefined {
  const [newest] = sources.filter(({ schedule }) => schedule !== undefined).sort(newestFirst);
  if (newest === undefined || options.retention === undefined) return undefined;
  if (!descendantsOf(graph, options).guessed.includes(lineOf(graph, newest))) return undefined;
  const advice = variant(
    ` To prune them, copy with --schedule=${newest.schedule} --lineage=${newest.lineage}.`,
  );
  return say`The newest copies are of a cluster that was probably restored from this one, so these rules do not delete them.${advice}`;
}

/** Leaves out what retention would delete at once, because the next run would copy that again. */
export function worthCopying(
  schedules: readonly CopyOptions[],
  copies: readonly StoredBackup[],
  missing: readonly BackupWithManifest[],
  nowMs: number,
): Manifest[] {
  const keys = new Set(missing.map(({ key }) => key));
  const backups = [...copies.filter(({ key }) => !keys.has(key)), ...missing];
  const dropped = new Set(
    schedules.flatMap((options) => {
      const scope = scopeOf(options, options.schedule);
      const graph = graphOfBackups(scope.prefix, backups);
      return retain(
        intactOf(classifyBackups(graph, scope, nowMs).ours),
        options.retention ?? {},
        nowMs,
      ).dropped;
    }),
  );
  const kept = missing.filter(({ manifest }) => !dropped.has(manifest));
  // Ages are measured along the stored backups, so retention may drop more once some are left out.
  if (kept.length < missing.length) return worthCopying(schedules, copies, kept, nowMs);
  return kept.map(({ manifest }) => manifest);
}
