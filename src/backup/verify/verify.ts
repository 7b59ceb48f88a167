/**
 * Verifies one stored backup, and records the result beside it (src/backup/DESIGN.md#verification).
 */

import { messageOf } from "../../lib/caught.ts";
import { type BackupWithManifest, hasManifest, readBackup } from "../catalog/catalog.ts";
import { type VerificationResult, writeKeyClaim, writeVerification } from "../catalog/records.ts";
import { artifactMissing, BackupError, isChanged, isDamage, WrongContent } from "../errors.ts";
import type { Job } from "../job.ts";
import { newStamp, recordKey, timeOfStamp } from "../object-keys.ts";
import { fetchBackup, fetchStored } from "../restore/fetch.ts";
import type { Machine } from "../restore/machine.ts";
import type { Manifest, PassedVerification } from "../types.ts";
import { trialRestore } from "./trial-restore.ts";

/** How to verify. */
export interface VerifyMethod {
  readonly kind: PassedVerification["kind"];
  readonly machine: Machine;
  readonly scratchDir: string;
}

/** Reads the stored object again, or boots a member from it. Writes nothing. Rejects with BackupError. */
export async function verifyObject(
  manifest: Manifest,
  job: Job,
  method: VerifyMethod,
): Promise<PassedVerification> {
  const { kind } = method;
  const decryption = job.keys.decryptionOf(manifest);
  if (kind === "Restore") {
    job.keys.assertOpens(manifest);
    await trialRestore(manifest, job, method.machine, method.scratchDir);
  } else {
    const read = decryption === "None" ? fetchStored : fetchBackup;
    for await (const _ of read(job, "verify", manifest));
  }
  return { kind, time: new Date(job.nowMs()).toISOString(), ...(decryption && { decryption }) };
}

export const failureOf = (
  { code, message }: Pick<BackupError, "code" | "message">,
  kind: VerifyMethod["kind"],
  nowMs: number,
  decryption?: PassedVerification["decryption"],
): VerificationResult => ({
  kind,
  time: new Date(nowMs).toISOString(),
  ...(decryption && { decryption }),
  failure: { reason: code, message },
});

/**
 * The decryption that a later check needs to see this damage, and so to clear it. Changed bytes
 * show without a key, and so does their repair.
 */
async function neededFor(manifest: Manifest, job: Job): Promise<PassedVerification["decryption"]> {
  const decryption = job.keys.decryptionOf(manifest);
  if (decryption === undefined || decryption === "None") return decryption;
  try {
    for await (const _ of fetchStored(job, "verify", manifest));
    return decryption;
  } catch (error) {
    // If this read fails for another reason, the damage is still recorded, as one that only a check
    // with a key can clear.
    return isChanged(error) ? "None" : undefined;
  }
}

/** How deep a check must go to give this result: 0 for the stored bytes, 1 for the snapshot, 2 for its data. */
function depthOf(
  isTrialRestore: boolean,
  { decryption }: Pick<PassedVerification, "decryption">,
): number {
  return isTrialRestore ? 2 : decryption === "None" ? 0 : 1;
}

/**
 * Throws the recorded failure, unless `result` comes from a check that is at least as deep.
 *
 * The newest result replaces all earlier ones, so a shallow check must not be recorded over a deep
 * one. For example, a trial restore finds that a backup restores to the wrong data. The next night,
 * a check of its checksum passes, because the stored bytes have not changed. If that pass were
 * recorded, the backup would count as verified again, and a restore would choose it.
 */
function assertReplaces(result: VerificationResult, { failure }: BackupWithManifest): void {
  if (failure === undefined) return;
  const isWrongData = failure.reason === "DrillFailed";
  const isTrialRestore = result.failure
    ? result.failure.reason === "DrillFailed"
    : result.kind === "Restore";
  if (depthOf(isTrialRestore, result) >= depthOf(isWrongData, failure)) return;
  if (isWrongData) throw new WrongContent(failure.message);
  throw new BackupError(
    "HashMismatch",
    `${failure.message} An earlier check found this, and only a check with a private key can lift it.`,
  );
}

/** For work whose failure must not hide the Job's result. */
export const orWarn = (job: Job, what: string, work: Promise<void>): Promise<void> =>
  work.catch((error: unknown) => job.logger.warn(what, { problem: messageOf(error) }));

/**
 * Deletes outdated records, and stops at the first that cannot be deleted. The rest are deleted
 * later with their backup.
 */
export async function discard(job: Job, ...keys: readonly string[]): Promise<void> {
  try {
    for (const key of keys) await job.destination.delete(key);
  } catch (error) {
    job.logger.debug("an outdated record stays", { problem: messageOf(error) });
  }
}

/** Stores a result that overrides all earlier ones of `backup`, even if their clocks were ahead. */
export async function record(
  backup: BackupWithManifest,
  result: VerificationResult,
  job: Job,
): Promise<void> {
  const earlier = backup.records
    .filter(({ stamp }) => stamp !== "")
    .sort((a, b) => (a.stamp < b.stamp ? -1 : 1));
  const lastMs = timeOfStamp(earlier.at(-1)?.stamp ?? newStamp(0));
  await writeVerification(
    job.destination,
    backup.manifest,
    result,
    newStamp(Math.max(job.nowMs(), lastMs + 1)),
  );
  await discard(job, ...earlier.map(({ key }) => key));
}

/**
 * Verifies a backup again. A pass, or damage that it proves, is stored as the newest verification.
 * Rejects with BackupError.
 */
export async function verifyAgain(
  backup: BackupWithManifest,
  job: Job,
  method: VerifyMethod,
): Promise<Manifest> {
  const { destination } = job;
  const { verifying: _, ...manifest } = backup.manifest;
  const { key, lineage } = manifest;
  const conclude = async (result: VerificationResult): Promise<void> => {
    // Another verification may have ended meanwhile.
    const now = await readBackup(destination, key);
    if (!hasManifest(now)) throw artifactMissing(key, destination.uri);
    assertReplaces(result, now);
    await record(now, result, job);
  };
  const stamp = newStamp(job.nowMs());
  const claiming = writeKeyClaim(
    destination,
    { key, state: "verifying", lineage },
    job.nowMs(),
    stamp,
  );
  await orWarn(job, "could not protect the backup from retention", claiming);
  try {
    const verified = await verifyObject(manifest, job, method).catch(async (error: unknown) => {
      if (isDamage(error)) {
        const failure = failureOf(error, method.kind, job.nowMs(), await neededFor(manifest, job));
        await orWarn(job, "could not record the damage", conclude(failure));
      }
      throw error;
    });
    await conclude(verified);
    return { ...manifest, verified };
  } finally {
    await discard(job, recordKey(key, "verifying", stamp));
  }
}
