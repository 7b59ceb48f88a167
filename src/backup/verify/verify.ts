/** Verifies one stored backup, and records the result beside it (src/backup/DESIGN.md#verification). */

import { messageOf } from "../../lib/caught.ts";
import { recordsOf, type WholeBackup } from "../catalog/catalog.ts";
import { type VerificationRecord, writeClaim, writeVerification } from "../catalog/records.ts";
import { type BackupError, isOf, WrongContent } from "../errors.ts";
import type { Job } from "../job.ts";
import { newStamp, recordKey, timeOfStamp } from "../keys.ts";
import { fetchBackup, fetchStored } from "../restore/fetch.ts";
import type { BackupProof, Manifest } from "../types.ts";
import { drill, type Machine } from "./drill.ts";

/** How to verify. */
export interface Trial {
  readonly kind: BackupProof["kind"];
  readonly machine: Machine;
  readonly scratchDir: string;
}

/** Reads the stored object again, or boots a member from it. Writes nothing. Rejects with BackupError. */
export async function prove(manifest: Manifest, job: Job, trial: Trial): Promise<BackupProof> {
  const { kind } = trial;
  const decryption = job.keys.decryptionOf(manifest);
  if (kind === "Restore") {
    job.keys.assertOpens(manifest);
    await drill(manifest, job, trial.machine, trial.scratchDir);
  } else {
    for await (const _ of (decryption === "None" ? fetchStored : fetchBackup)(
      job,
      "verify",
      manifest,
    ));
  }
  return { kind, time: new Date(job.nowMs()).toISOString(), ...(decryption && { decryption }) };
}

/** Whether the object is not what was stored. */
export const isChanged = (error: unknown): error is BackupError =>
  isOf(error, ["HashMismatch", "InvalidSnapshot", "ArtifactMissing"]);

/** Whether the stored object is at fault. A drill may also fail for reasons of this machine. */
export const isDamage = (error: unknown): error is BackupError =>
  error instanceof WrongContent || isChanged(error);

export function failureOf({ code, message }: BackupError, kind: Trial["kind"], nowMs: number) {
  const failure: VerificationRecord["failure"] = { reason: code, message };
  return { kind, time: new Date(nowMs).toISOString(), failure };
}

/** For work whose failure must not hide the Job's result. */
export const orWarn = (job: Job, what: string, work: Promise<void>): Promise<void> =>
  work.catch((error: unknown) => job.logger.warn(what, { problem: messageOf(error) }));

/** Deletes a record that has no effect any more. One that the storage keeps is deleted with its backup. */
export const discard = (job: Job, key: string): Promise<void> =>
  job.destination.delete(key).catch((error: unknown) => {
    job.logger.debug("an outdated record stays", { key, problem: messageOf(error) });
  });

/**
 * Verifies a backup again. A pass, or damage that it proves, is stored as the newest verification.
 * Rejects with BackupError.
 */
export async function verifyAgain(backup: WholeBackup, job: Job, trial: Trial): Promise<Manifest> {
  const { destination } = job;
  const { verifying: _, ...manifest } = backup.manifest;
  const { key, lineage } = manifest;
  const earlier = [...recordsOf(backup, "verification"), ...recordsOf(backup, "verifying")];
  // The result must sort last, even if an earlier run's clock was ahead.
  const stamp = newStamp(Math.max(job.nowMs(), ...earlier.map((it) => timeOfStamp(it.stamp) + 1)));
  const record = async (result: Parameters<typeof writeVerification>[2]): Promise<void> => {
    await writeVerification(destination, manifest, result, stamp);
    for (const it of earlier) await discard(job, it.key);
  };
  const claiming = writeClaim(
    destination,
    { key, state: "verifying", lineage },
    job.nowMs(),
    stamp,
  );
  await orWarn(job, "could not protect the backup from retention", claiming);
  try {
    const verified = await prove(manifest, job, trial).catch(async (error: unknown) => {
      if (isDamage(error)) {
        await orWarn(
          job,
          "could not record the damage",
          record(failureOf(error, trial.kind, job.nowMs())),
        );
      }
      throw error;
    });
    // Unchanged bytes do not mend data that a drill found wrong.
    if (backup.failure?.reason === "DrillFailed" && trial.kind !== "Restore") {
      throw new WrongContent(backup.failure.message);
    }
    await record(verified);
    return { ...manifest, verified };
  } finally {
    await discard(job, recordKey(key, "verifying", stamp));
  }
}
