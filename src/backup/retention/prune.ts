/** Deletes expired backups and the leftovers of dead runs (src/backup/DESIGN.md#retention). */

import { readArchive } from "../archive/index.ts";
import {
  type BackupWithManifest,
  hasManifest,
  isVerifying,
  readBackup,
  recordsOf,
} from "../catalog/catalog.ts";
import { activeLock } from "../catalog/records.ts";
import { BackupError, isOf } from "../errors.ts";
import { brokenInvariant, type Graph, graphOf } from "../graph/index.ts";
import type { RetentionRules } from "../options.ts";
import type { Destination, Manifest } from "../types.ts";
import { ArchiveRetention } from "./archive-retention.ts";
import { classifyBackups, type PruneScope } from "./classify.ts";
import { droppedOf, lossOfNewest } from "./plan.ts";
import { remove } from "./remove.ts";

export interface PruneReport {
  /** The number of deleted artifacts. */
  readonly deleted: number;
  /** Artifacts of this scope that are left. */
  readonly kept: number;
  /**
   * Artifacts that the rules were not applied to: out of scope, unreadable, damaged or without an
   * owner.
   */
  readonly untouched: number;
  /** Leftovers of dead runs that were removed; absent where there were none. */
  readonly cleared?: number;
  /** A description of the first failure or anomaly. */
  readonly problem?: string;
}

/** Most deletions in one run. The next run continues. */
const deletionsMax = 1000;

/** A Job's clock may be this far ahead of the storage's before that is reported and corrected. */
const skewMsMax = 5 * 60_000;

/**
 * How far the Job's clock is ahead of the storage's, or 0 within the tolerance. The storage has
 * dated this run's backup at its start or later, so an earlier date shows the lead.
 */
function leadOverStorageMs(newBackup: BackupWithManifest | undefined): number {
  const { modifiedMs = 0 } = newBackup?.artifact ?? {};
  const leadMs =
    newBackup && modifiedMs > 0 ? Date.parse(newBackup.manifest.startTime) - modifiedMs : 0;
  return leadMs > skewMsMax ? leadMs : 0;
}

const clocksDiffer = (aheadMs: number): string =>
  `This Job's clock is ${Math.round(aheadMs / 1000)} s ahead of the storage's, so ages count by the ` +
  "storage's. Set the clocks right.";

/**
 * Deletes artifacts that no rule keeps. An artifact qualifies only if its manifest names this schedule and a
 * related lineage, it is of the own line or a replaced one, its size matches, its lock has ended, and no run is
 * verifying it. Also cleans up after related runs that died while storing or deleting, and expires the archived log.
 * Storage errors are reported, not thrown, because they do not affect the new backup.
 */
export async function prune(
  destination: Destination,
  scope: PruneScope,
  rules: RetentionRules,
  nowMs: number,
): Promise<PruneReport> {
  const run = new PruneRun(destination, scope, nowMs);
  try {
    const { prefix } = scope;
    await run.apply(
      graphOf({ prefix, contents: await readArchive({ destination, prefix }) }),
      rules,
    );
  } catch (error) {
    if (!(error instanceof BackupError)) throw error;
    run.problem ??= error.message;
  }
  return run.report;
}

class PruneRun {
  /** The first failure or anomaly. */
  problem: string | undefined;
  readonly #destination: Destination;
  readonly #scope: PruneScope;
  readonly #nowMs: number;
  readonly #deleted = new Set<string>();
  #found = 0;
  #untouched = 0;
  #cleared = 0;

  constructor(destination: Destination, scope: PruneScope, nowMs: number) {
    this.#destination = destination;
    this.#scope = scope;
    this.#nowMs = nowMs;
  }

  get report(): PruneReport {
    return {
      deleted: this.#deleted.size,
      kept: this.#found - this.#deleted.size,
      untouched: this.#untouched,
      ...(this.#cleared > 0 && { cleared: this.#cleared }),
      ...(this.problem !== undefined && { problem: this.problem }),
    };
  }

  /** `graph` must have been read just now. */
  async apply(graph: Graph, rules: RetentionRules): Promise<void> {
    const scope = this.#scope;
    const { ours, unfinished, untouched, problem } = classifyBackups(graph, scope, this.#nowMs);
    this.#found = ours.length;
    this.#untouched = untouched;
    const aheadMs = leadOverStorageMs(ours.find(({ key }) => key === scope.newBackupKey));
    const presentMs = this.#nowMs - aheadMs;
    const archiveRetention = new ArchiveRetention(this.#destination, scope, graph, ours, presentMs);
    const needed = archiveRetention.neededBases();
    const dropped = droppedOf(ours, scope, rules, presentMs).filter(({ key }) => !needed.has(key));
    const toDelete = dropped.filter(
      (it) => it.key !== scope.newBackupKey && !activeLock(it, this.#nowMs),
    );
    const obstacle = brokenInvariant(graph) ?? lossOfNewest(graph, toDelete);
    this.problem = obstacle ?? problem ?? (aheadMs > 0 ? clocksDiffer(aheadMs) : undefined);
    if (obstacle !== undefined) return;

    for (const backup of unfinished) {
      const removal = remove(this.#destination, backup, scope.lineage, this.#nowMs);
      if ((await this.#isDone(removal)) && backup.artifact !== undefined) this.#cleared++;
    }
    for (const manifest of toDelete.slice(0, deletionsMax)) await this.#delete(manifest);
    // A `deleting` key claim is a small object that says that a run is deleting the backup. Remove
    // stale ones of backups that stay. Beside such a claim, a later loss of the artifact would be
    // taken for a deletion, and not be reported.
    const wanted = ours.filter(({ manifest }) => !dropped.includes(manifest));
    for (const { key } of wanted.flatMap((backup) => recordsOf(backup, "deleting")))
      await this.#isDone(this.#destination.delete(key));
    await archiveRetention.expire(this.#deleted, (removal) => this.#isDone(removal));
  }

  async #delete({ key, lineage, verified }: Manifest): Promise<void> {
    // Read again: a verification may have begun or passed since.
    const backup = await readBackup(this.#destination, key);
    if (!hasManifest(backup) || isVerifying(backup.manifest, this.#nowMs)) return;
    if (verified === undefined && backup.manifest.verified !== undefined) return;
    if (await this.#isDone(remove(this.#destination, backup, lineage, this.#nowMs)))
      this.#deleted.add(key);
  }

  /**
   * Resolves to false if an object lock has refused the deletion. That is no reason to keep the
   * other objects, so the run continues.
   */
  async #isDone(removal: Promise<void>): Promise<boolean> {
    try {
      await removal;
      return true;
    } catch (error) {
      if (!isOf(error, ["ObjectLocked"])) throw error;
      this.problem ??= error.message;
      return false;
    }
  }
}
