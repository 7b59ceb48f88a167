/** Verifies a stored backup and records the result in its manifest. */
import { rm } from "node:fs/promises";
import { join } from "node:path";
import { messageOf } from "../../lib/caught.ts";
import { snapshotFacts } from "../../storage/snapshot/index.ts";
import { artifactMissing, BackupError, isOf, WrongContent } from "../errors.ts";
import { type Job, uriOf } from "../job.ts";
import { manifestKey } from "../keys.ts";
import { isVerifying, readManifest, writeManifest } from "../manifest.ts";
import type { Verify, VerifyOptions } from "../options.ts";
import { assertSpace, fetchBackup, fetchFile } from "../restore/fetch.ts";
import { deleteArtifact } from "../retention/prune.ts";
import type { Destination, JobReport, Manifest } from "../types.ts";
import { drill, type Machine } from "./drill.ts";
import type { RevisionFacts, StoredSizes } from "./save.ts";

/**
 * Rereads the stored object or boots a member from it, then marks the manifest `verified`. Rejects
 * with BackupError. If the object is proven bad, an earlier `verified` is removed.
 */
export async function verify(
  found: Manifest,
  kind: Exclude<Verify, "None">,
  job: Job,
  machine: Machine,
  scratchDir: string,
): Promise<Manifest> {
  const { verifying: _, ...manifest } = found;
  if (!isVerifying(found, job.nowMs())) {
    const since = new Date(job.nowMs()).toISOString();
    await tryRewrite({ ...manifest, verifying: { since } }, job);
  }
  try {
    if (kind === "Checksum") for await (const _ of fetchBackup(job, "verify", manifest));
    else await drill(manifest, job, machine, scratchDir);
  } catch (error) {
    const { verified: _, ...unverified } = manifest;
    await tryRewrite(isProven(error) ? unverified : manifest, job);
    throw error;
  }
  const time = new Date(job.nowMs()).toISOString();
  const verified: Manifest = { ...manifest, verified: { kind, time } };
  await rewrite(verified, job);
  return verified;
}

/** Whether the stored object is at fault. A drill may fail for reasons of this machine. */
const isProven = (error: unknown): boolean =>
  error instanceof WrongContent ||
  isOf(error, ["HashMismatch", "InvalidSnapshot", "ArtifactMissing"]);

/**
 * Replaces a manifest only while its object exists. A concurrent deletion writes a claim first and
 * deletes the manifest's key last. So either one of the two checks here sees the deletion, or the
 * deletion removes the new manifest.
 */
async function rewrite(manifest: Manifest, { destination }: Job): Promise<void> {
  const { key } = manifest;
  const gone = () =>
    new BackupError(
      "ArtifactMissing",
      `${uriOf(destination, key)} was deleted while it was verified. Earlier backups ` +
        "are untouched. Take another backup, and find out what deleted this one.",
    );
  const found = await readManifest(destination, key);
  if (found.kind === "claim" || !(await isThere(destination, key))) throw gone();
  await writeManifest(destination, manifest);
  if (await isThere(destination, key)) return;
  await destination.delete(manifestKey(key));
  throw gone();
}

/** Checks by reading, because the listings of some storages lag. */
async function isThere(destination: Destination, key: string): Promise<boolean> {
  try {
    for await (const _ of destination.read(key)) break;
    return true;
  } catch (error) {
    if (isOf(error, ["ArtifactMissing"])) return false;
    throw error;
  }
}

/** Like `rewrite`, but only logs a failure. */
async function tryRewrite(manifest: Manifest, job: Job): Promise<void> {
  try {
    await rewrite(manifest, job);
  } catch (error) {
    const { key } = manifest;
    job.logger.warn("could not change a manifest", { key, problem: messageOf(error) });
  }
}

/** Like `verify`, for the backup that this run stored. Deletes it if it was stored damaged. */
export async function verifyOwn(
  manifest: Manifest,
  kind: Exclude<Verify, "None">,
  job: Job,
  machine: Machine,
  scratchDir: string,
): Promise<Manifest> {
  try {
    return await verify(manifest, kind, job, machine, scratchDir);
  } catch (error) {
    const isOther = isOf(error, ["HashMismatch", "InvalidSnapshot", "ArtifactMissing"]);
    if (isOther) await takeBackPromised(manifest, job);
    throw error;
  }
}

/** Deletes a backup that already has a manifest, which must be withdrawn first. */
async function takeBackPromised({ key, lineage }: Manifest, job: Job): Promise<void> {
  delete job.stored;
  try {
    await deleteArtifact(job.destination, key, lineage, job.nowMs());
  } catch (error) {
    job.logger.warn("could not delete the object of a failed backup", {
      key,
      problem: messageOf(error),
    });
  }
}

/** `quoin backup verify`. */
export async function runVerify(o: VerifyOptions, job: Job, machine: Machine): Promise<JobReport> {
  const found = await readManifest(job.destination, o.key);
  const uri = uriOf(job.destination, o.key);
  if (found.kind === "absent") throw artifactMissing(`manifest of ${o.key}`, job.destination.uri);
  if (found.kind !== "manifest") {
    const why = found.kind === "claim" ? `${uri} is incomplete (${found.claim.state})` : found.why;
    throw new BackupError(
      "InvalidSnapshot",
      `${uri} cannot be verified: ${why}. Nothing was changed.`,
    );
  }
  const { key } = found.manifest;
  const manifest = await job.steps.run("verify", () =>
    verify(found.manifest, o.verify, job, machine, o.scratchDir),
  );
  return {
    outcome: "Succeeded",
    message: `${uri} passed verification (${o.verify}).`,
    manifest,
    uri: uriOf(job.destination, key),
    seconds: job.steps.seconds(),
  };
}

/** Computes revisions and HashKV from the stored object, for servers that do not send them. */
export async function readFacts(
  stored: StoredSizes,
  job: Job,
  machine: Machine,
  scratchDir: string,
): Promise<RevisionFacts> {
  await machine.disk.mkdir(scratchDir);
  const room = stored.snapshotBytes + 2 ** 20;
  await assertSpace(scratchDir, room, "Reading the revision of a snapshot of a real etcd");
  const path = join(scratchDir, `quoin-facts-${process.pid}.db`);
  await rm(path, { force: true });
  try {
    await fetchFile(job, "facts", stored, machine.disk, path);
    const { hashKv, ...facts } = await snapshotFacts(machine.disk, path);
    return { ...facts, hashKV: hashKv };
  } finally {
    await rm(path, { force: true });
  }
}
