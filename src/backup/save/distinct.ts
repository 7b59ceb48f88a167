/**
 * Proves that the two storages of a copy are different. Their names cannot prove that, because
 * links, mounts and endpoints give one storage many names. If they were the same, the copy's
 * retention would delete the originals.
 * Terms: src/backup/DESIGN.md#terms
 */

import { type BackupWithManifest, readBackup, type StoredBackup } from "../catalog/catalog.ts";
import { readRecord, writeKeyClaim } from "../catalog/records.ts";
import { BackupError } from "../errors.ts";
import type { Job } from "../job.ts";
import { newStamp, recordKey } from "../object-keys.ts";
import { discard } from "../verify/verify.ts";

/**
 * Looks for an object that only one storage has, and writes one if there is none. `copies` was listed
 * after `sources`, which is not empty. Rejects with InvalidConfig.
 */
export async function assertDistinct(
  sources: readonly BackupWithManifest[],
  copies: readonly StoredBackup[],
  from: Job,
  to: Job,
): Promise<void> {
  const copied = new Set(copies.map(({ key }) => key));
  const lacking = sources.findLast(({ key }) => !copied.has(key));
  // Retention may have deleted it between the two listings.
  if (lacking && (await readBackup(from.destination, lacking.key)).artifact !== undefined) return;
  // The probe is a claim on an existing backup. If it cannot be deleted now, it is deleted later
  // with that backup.
  const { key, lineage } = (sources.at(-1) as BackupWithManifest).manifest;
  const stamp = newStamp(to.nowMs());
  const claim = recordKey(key, "verifying", stamp);
  await writeKeyClaim(to.destination, { key, state: "verifying", lineage }, to.nowMs(), stamp);
  try {
    if ((await readRecord(from.destination, key, { key: claim })).kind === "absent") return;
  } finally {
    await discard(to, claim);
  }
  throw new BackupError(
    "InvalidConfig",
    `Both storages are the same: what is written to ${to.destination.uri} appears in ` +
      `${from.destination.uri}. Nothing was copied or deleted; copy to another storage.`,
  );
}
