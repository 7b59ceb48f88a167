/** Deletes expired backups and the leftovers of dead runs (src/backup/DESIGN.md#retention). */

import { type ArchiveContents, noContents, readArchive } from "../archive/index.ts";
import {
  hasManifest,
  isVerifying,
  readBackup,
  readCatalog,
  recordsOf,
  type StoredBackup,
  visibleDamage,
  type WholeBackup,
} from "../catalog/catalog.ts";
import { activeLock } from "../catalog/records.ts";
import { BackupError, isOf } from "../errors.ts";
import { evidenceOfSplits, familyOf, graphOf } from "../graph/index.ts";
import { parseArtifactKey } from "../object-keys.ts";
import type { RetentionRules } from "../options.ts";
import type { Destination, Manifest } from "../types.ts";
import { provenNowMs } from "./age.ts";
import { type ChainScope, Chains, isOwnedBy } from "./chains.ts";
import { type OwnMark, ownStates } from "./own.ts";
import { remove } from "./remove.ts";
import { retain } from "./retention.ts";

/** Which artifacts a schedule's retention is about. */
export interface PruneScope extends ChainScope, OwnMark {}

export interface PruneReport {
  /** The number of deleted artifacts. */
  readonly deleted: number;
  /** Artifacts of this scope that are left. */
  readonly kept: number;
  /** Artifacts left alone: out of scope, unreadable, damaged or without an owner. */
  readonly untouched: number;
  /** Leftovers of dead runs that were removed; absent where there were none. */
  readonly cleared?: number;
  /** A description of the first failure or anomaly. */
  readonly problem?: string;
}

/** Most deletions in one run. The next run continues. */
const deletionsMax = 1000;
/** A "storing" claim older than this belongs to a dead run. */
const claimMs = 7 * 86_400_000;

/** A Job's clock may be this far ahead of the storage's without a word. */
const skewMsMax = 5 * 60_000;

/** The storage has dated this run's backup by its own clock, at its start or later. */
function leadOverStorageMs(present: WholeBackup | undefined): number {
  const { modifiedMs = 0 } = present?.artifact ?? {};
  const leadMs =
    present && modifiedMs > 0 ? Date.parse(present.manifest.startTime) - modifiedMs : 0;
  return leadMs > skewMsMax ? leadMs : 0;
}

const clocksDiffer = (aheadMs: number): string =>
  `This Job's clock is ${Math.round(aheadMs / 1000)} s ahead of the storage's, so ages count by the ` +
  "storage's. Set the clocks right.";

/**
 * Deletes artifacts that no rule keeps. An artifact qualifies only if its manifest names this schedule
 * and a related lineage, it is of the own line or a replaced one, its size matches, its lock has ended, and no run is verifying it. Also cleans
 * up after related runs that died while storing or deleting, and expires the archived log.
 * Storage errors are reported, not thrown,
 * because they do not affect the new backup.
 */
export async function prune(
  destination: Destination,
  scope: PruneScope,
  rules: RetentionRules,
  nowMs: number,
): Promise<PruneReport> {
  const counts = { deleted: 0, kept: 0, untouched: 0 };
  let cleared = 0;
  let problem: string | undefined;
  // A lock on one object is no reason to keep the others.
  const isDone = async (removal: Promise<void>): Promise<boolean> => {
    try {
      await removal;
      return true;
    } catch (error) {
      if (!isOf(error, ["ObjectLocked"])) throw error;
      problem ??= error.message;
      return false;
    }
  };
  try {
    const { all, labelled, unfinished, others } = await survey(destination, scope, nowMs);
    const contents = await contentsOf(destination, scope, all);
    const states = ownStates(graphOf({ prefix: scope.prefix, contents }), scope, nowMs);
    const ours = labelled.filter(({ manifest }) => states.has(manifest));
    counts.untouched = others.length + labelled.length - ours.length;
    counts.kept = ours.length;
    problem = others.map(problemOf).find(Boolean);
    // Log without a base restores nothing, whoever has written it. A damaged base can be put back.
    const foreign = contents.histories.filter(
      (it) => !states.has(it) && (it.bases.length > 0 || it.hasDamagedBase),
    );
    const manifests = ours.map(({ manifest }) => manifest);
    const aheadMs = leadOverStorageMs(ours.find(({ key }) => key === scope.present));
    const presentMs = nowMs - aheadMs;
    if (aheadMs > 0) problem ??= clocksDiffer(aheadMs);
    const chains = new Chains(
      destination,
      scope,
      { own: manifests.map(({ key }) => key), foreign: foreign.map(({ id }) => id) },
      presentMs,
    );
    const needed = chains.neededBases(contents);
    const dropped = droppedOf(ours, scope, rules, presentMs).filter(({ key }) => !needed.has(key));
    const deleted = new Set<string>();
    const doomed = dropped.filter((it) => it.key !== scope.present && !activeLock(it, nowMs));
    for (const backup of unfinished) {
      const isCleared = await isDone(remove(destination, backup, scope.lineage, nowMs));
      if (isCleared && backup.artifact !== undefined) cleared++;
    }
    for (const { key, lineage, verified } of doomed.slice(0, deletionsMax)) {
      // Read again: a verification may have begun or passed since.
      const backup = await readBackup(destination, key);
      if (!hasManifest(backup) || isVerifying(backup.manifest, nowMs)) continue;
      if (verified === undefined && backup.manifest.verified !== undefined) continue;
      if (!(await isDone(remove(destination, backup, lineage, nowMs)))) continue;
      deleted.add(key);
      counts.deleted++;
      counts.kept--;
    }
    // With a claim left over, the loss of a wanted artifact would pass for a deletion.
    const wanted = ours.filter(({ manifest }) => !dropped.includes(manifest));
    for (const { key } of wanted.flatMap((backup) => recordsOf(backup, "deleting"))) {
      await isDone(destination.delete(key));
    }
    await chains.expire(
      all.filter(({ key }) => !deleted.has(key)),
      isDone,
    );
  } catch (error) {
    if (!(error instanceof BackupError)) throw error;
    problem ??= error.message;
  }
  return { ...counts, ...(cleared > 0 && { cleared }), ...(problem !== undefined && { problem }) };
}

/** Lists the archive only if a backup or the run belongs to it. */
const contentsOf = (
  destination: Destination,
  { prefix, history }: PruneScope,
  backups: readonly StoredBackup[],
): Promise<ArchiveContents> | ArchiveContents =>
  history !== undefined || backups.some((it) => hasManifest(it) && it.manifest.archive)
    ? readArchive({ destination, prefix }, backups)
    : { ...noContents, backups };

/** The manifests of the backups that no verification has found damaged. */
export const intactOf = (backups: readonly WholeBackup[]): Manifest[] =>
  backups.filter(({ failure }) => failure === undefined).map(({ manifest }) => manifest);

/**
 * Damaged backups and extra bases never push another backup out. A damaged one stays as long as it
 * would have without the damage, so that it can be put back. With a window, only the newest extra
 * bases count as backups.
 */
function droppedOf(
  backups: readonly WholeBackup[],
  { windowMs }: PruneScope,
  rules: RetentionRules,
  presentMs: number,
): Manifest[] {
  const manifests = backups.map(({ manifest }) => manifest);
  const storedMs = manifests.map(({ startTime }) => Date.parse(startTime));
  const { maxAgeMs = 0 } = rules;
  const nowMs = provenNowMs(storedMs, presentMs, maxAgeMs, Math.max(maxAgeMs / 4, 60_000));
  const isExtra = ({ archive }: Manifest): boolean => archive?.extra === true;
  const droppedAmong = (some: readonly Manifest[]): Manifest[] => {
    const ordinary = some.filter((it) => !isExtra(it));
    const all = retain(some, windowMs === undefined ? rules : { keepLast: 1 }, nowMs);
    return [...retain(ordinary, rules, nowMs).dropped, ...all.dropped.filter(isExtra)];
  };
  const intact = new Set(intactOf(backups));
  const damaged = droppedAmong(manifests).filter((it) => !intact.has(it));
  return [...damaged, ...droppedAmong([...intact])];
}

interface Survey {
  readonly all: readonly StoredBackup[];
  /** The backups with the scope's schedule and family whose artifact has the right size. A verification may have failed them. */
  readonly labelled: WholeBackup[];
  /** What dead runs of related lineages left. */
  readonly unfinished: StoredBackup[];
  readonly others: { readonly backup: StoredBackup; readonly isOfScope: boolean }[];
}

/** Sorts the backups below the scope's prefix. */
export async function survey(
  destination: Destination,
  scope: PruneScope,
  nowMs: number,
): Promise<Survey> {
  const backups = (await readCatalog(destination, scope.prefix)).filter(({ key }) =>
    parseArtifactKey(key),
  );
  const graph = graphOf({ prefix: scope.prefix, contents: { ...noContents, backups } });
  const family = familyOf(graph, scope);
  const evidence = evidenceOfSplits(graph);
  const found: Survey = { all: backups, labelled: [], unfinished: [], others: [] };
  for (const backup of backups) {
    if (hasManifest(backup)) {
      const { lineage } = backup.manifest;
      const isOwned = isOwnedBy(scope.schedule, backup.manifest);
      const isOfScope = family.has(lineage) && isOwned && !backup.isForeign;
      if (evidence.has(backup.manifest)) found.others.push({ backup, isOfScope: false });
      else if (isOfScope && visibleDamage(backup) === undefined) found.labelled.push(backup);
      else found.others.push({ backup, isOfScope });
      continue;
    }
    const isDead =
      backup.kind === "deleting" || (backup.kind === "storing" && nowMs - backup.sinceMs > claimMs);
    if (isDead && family.has(backup.lineage)) found.unfinished.push(backup);
    else found.others.push({ backup, isOfScope: false });
  }
  return found;
}

function problemOf({ backup, isOfScope }: Survey["others"][number]): string | undefined {
  if (backup.kind === "unknown") return backup.why && `${backup.why}; ${backup.key} is kept.`;
  if (!isOfScope || !hasManifest(backup)) return undefined;
  return `${backup.key} ${visibleDamage(backup)}: it cannot be restored and is kept.`;
}
