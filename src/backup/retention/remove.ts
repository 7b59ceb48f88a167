/**
 * Deletes one backup, in an order that is safe to interrupt.
 * Terms: src/backup/DESIGN.md#terms
 */

import { type BackupObjects, readBackup, type StoredBackup } from "../catalog/catalog.ts";
import { writeKeyClaim } from "../catalog/records.ts";
import { BackupError, isFull, isOf } from "../errors.ts";
import { manifestKey, recordKey } from "../object-keys.ts";
import type { Destination } from "../types.ts";

/**
 * Writes a `deleting` claim, deletes the artifact, then its records, and the claim last. Without the
 * claim, an interrupted deletion would look like a lost artifact. While the artifact exists, the claim
 * means nothing. So a refused deletion, or one that is undone in the storage, leaves a usable backup.
 */
export async function remove(
  destination: Destination,
  backup: BackupObjects,
  lineage: string,
  nowMs: number,
): Promise<void> {
  const { key, artifact, records } = backup;
  const claim = recordKey(key, "deleting");
  const keys = records.map((record) => record.key);
  if (artifact !== undefined) {
    if (!keys.includes(claim)) {
      await writeKeyClaim(destination, { key, state: "deleting", lineage }, nowMs).catch(
        (error: unknown) => {
          if (!isFull(error)) throw error;
        },
      );
    }
    await destination.delete(key);
  }
  try {
    for (const stored of keys) if (stored !== claim) await destination.delete(stored);
    await destination.delete(claim);
  } catch (error) {
    // The records are younger than the artifact, so their locks end later. A later run deletes
    // them.
    if (!isOf(error, ["ObjectLocked"])) throw error;
  }
}

/**
 * Returns false if the backup is already gone. Throws BackupError InvalidConfig, and deletes nothing,
 * unless a record proves that it belongs to this lineage.
 */
export async function deleteArtifact(
  destination: Destination,
  key: string,
  lineage: string,
  nowMs: number,
): Promise<boolean> {
  const backup = await readBackup(destination, key);
  if (backup.artifact === undefined && backup.records.length === 0) return false;
  const obstacle = obstacleOf(backup, lineage);
  if (obstacle !== undefined) {
    const advice = "Delete it with the storage's own tools if you are sure.";
    throw new BackupError("InvalidConfig", `${key} was not deleted: ${obstacle}. ${advice}`);
  }
  await remove(destination, backup, lineage, nowMs);
  return true;
}

function obstacleOf(backup: StoredBackup, lineage: string): string | undefined {
  if (backup.kind === "unknown") return backup.why ?? "it has no manifest, so its owner is unknown";
  if (backup.kind === "manifest" && backup.isForeign) {
    return `${manifestKey(backup.key)} was copied from another folder, or a newer Quoin has written about it`;
  }
  const owner = backup.kind === "manifest" ? backup.manifest.lineage : backup.lineage;
  return owner === lineage ? undefined : `it belongs to lineage ${owner}, not ${lineage}`;
}
