/**
 * `quoin backup verify`, for one backup or for all of a cluster.
 * Terms: src/backup/DESIGN.md#terms
 */

import {
  type BackupWithManifest,
  hasManifest,
  isVerifying,
  readBackup,
  readCatalog,
  recordsOf,
  type StoredBackup,
} from "../catalog/catalog.ts";
import { artifactMissing, BackupError, isDamage, isOf } from "../errors.ts";
import { graphOfBackups, select } from "../graph/index.ts";
import { type Job, uriOf } from "../job.ts";
import { noneOf } from "../look-up/newest-backup.ts";
import { clusterPrefix, timeOfStamp } from "../object-keys.ts";
import type { BackupChoice } from "../options.ts";
import { messageField } from "../report.ts";
import type { JobReport } from "../types.ts";
import { say } from "../wording.ts";
import { type VerifyMethod, verifyAgain } from "./verify.ts";

export async function verifyKey(key: string, job: Job, method: VerifyMethod): Promise<JobReport> {
  const backup = await readBackup(job.destination, key);
  const uri = uriOf(job.destination, key);
  if (!hasManifest(backup)) throw unverifiable(backup, job);
  const manifest = await job.steps.run("verify", () => verifyAgain(backup, job, method));
  const isOpened = manifest.verified?.decryption !== "None";
  const note = isOpened
    ? ""
    : " Without a private key, only the hash of the stored bytes was compared.";
  const message = `${uri} passed verification (${method.kind}).${note}`;
  return { outcome: "Succeeded", message, manifest, uri, seconds: job.steps.seconds() };
}

function unverifiable(
  backup: Exclude<StoredBackup, BackupWithManifest>,
  { destination }: Job,
): BackupError {
  const why = backup.kind === "unknown" ? backup.why : `it is incomplete (${backup.kind})`;
  if (why === undefined) return artifactMissing(`manifest of ${backup.key}`, destination.uri);
  const uri = uriOf(destination, backup.key);
  return new BackupError(
    "InvalidSnapshot",
    `${uri} cannot be verified: ${why}. Nothing was changed.`,
  );
}

const damagedKeysMax = 5;

/**
 * Begins with the backup that was checked longest ago. So all are covered in time, even if each run
 * hits its deadline.
 */
export async function verifyAll(
  choice: BackupChoice,
  job: Job,
  method: VerifyMethod,
): Promise<JobReport> {
  const { destination, steps } = job;
  const prefix = clusterPrefix(choice.cluster.namespace, choice.cluster.name);
  const all = await readCatalog(destination, prefix);
  const graph = graphOfBackups(prefix, all);
  const { states } = select(graph, { schedule: choice.schedule });
  const backups = all
    .filter(hasManifest)
    .filter(({ manifest }) => states.has(manifest))
    .sort((a, b) => checkedMs(a) - checkedMs(b));
  let passed = 0;
  let onlyChecksummed = 0;
  const damaged: { readonly key: string; readonly error: BackupError }[] = [];
  // Report a backup that has lost its manifest, because a restore without a key would not find it.
  const skipped = all.flatMap((it) => (it.kind === "unknown" ? [unverifiable(it, job)] : []));
  if (backups.length + skipped.length === 0) throw noneOf(choice, all, job);
  const current = (key: string): Promise<StoredBackup> => readBackup(destination, key);
  for (const { key } of backups) {
    // Read it again, because retention and other verifications run meanwhile.
    const backup = await current(key);
    if (!hasManifest(backup)) continue;
    if (recordsOf(backup, "manifest").length === 0 && isVerifying(backup.manifest, job.nowMs()))
      continue;
    try {
      const kind = job.keys.decryptionOf(backup.manifest) === "None" ? "Checksum" : method.kind;
      await steps.run("verify", () => verifyAgain(backup, job, { ...method, kind }));
      if (kind !== method.kind) onlyChecksummed++;
      passed++;
    } catch (error) {
      if (isOf(error, ["ArtifactMissing"]) && !hasManifest(await current(key))) continue;
      if (isDamage(error)) damaged.push({ key, error });
      else if (isOf(error, ["AccessDenied", "ArtifactArchived", "DrillFailed"]))
        skipped.push(error);
      else throw error;
    }
  }
  // The keys of one cluster sort by their time.
  damaged.sort((a, b) => (a.key < b.key ? 1 : -1));
  const damagedKeys = damaged.slice(0, damagedKeysMax).map(({ key }) => key);
  const figures = {
    checked: { passed, damaged: damaged.length, damagedKeys },
    seconds: steps.seconds(),
  };
  const summary =
    `Backups in ${uriOf(destination, prefix)}: ${passed - onlyChecksummed} passed verification (${method.kind}), ` +
    (onlyChecksummed === 0
      ? ""
      : `${onlyChecksummed} passed only Checksum because no private key opens them, `) +
    `${damaged.length} damaged, ${skipped.length} not checked.`;
  const problem = damaged[0]?.error ?? skipped[0];
  if (problem === undefined) return { outcome: "Succeeded", message: summary, ...figures };
  const reason = damaged.length > 0 ? "HashMismatch" : problem.code;
  const which = damaged[0] === undefined ? "" : ` The newest damaged one is ${damaged[0].key}.`;
  const message = messageField(say`${summary}${which} ${problem.text}`);
  return { outcome: "Failed", reason, ...message, ...figures };
}

function checkedMs(backup: BackupWithManifest): number {
  const newest = recordsOf(backup, "verification").at(-1);
  return newest ? timeOfStamp(newest.stamp) : Date.parse(backup.manifest.completionTime);
}
