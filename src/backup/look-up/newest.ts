/** `quoin backup newest`: finds the backup that a restore without a key takes. */

import type { ResolvedTarget } from "../archive/index.ts";
import { hasManifest, readCatalog, type StoredBackup, visibleDamage } from "../catalog/catalog.ts";
import { familyOf, isSafetyBackup, withFamily } from "../catalog/family.ts";
import { BackupError } from "../errors.ts";
import { type Job, uriOf } from "../job.ts";
import { clusterPrefix } from "../keys.ts";
import type { BackupChoice, NewestOptions } from "../options.ts";
import type { JobReport, Manifest } from "../types.ts";
import { findTarget, reported } from "./target.ts";

const prefixOf = ({ cluster }: BackupChoice): string =>
  clusterPrefix(cluster.namespace, cluster.name);

export async function runNewest(choice: Omit<NewestOptions, "kind">, job: Job): Promise<JobReport> {
  const { destination, steps } = job;
  const { catalog, resolved } = await steps.run("find", () =>
    findTarget(choice, choice.target, job),
  );
  if (resolved) return pointReport(resolved, reported(resolved.base.manifest, catalog), job);
  const found = await findNewest(choice, job, catalog.backups);
  const done = { outcome: "Succeeded", seconds: steps.seconds() } as const;
  if (found === undefined) return { ...done, message: nothingStored(choice, job), empty: true };
  const { manifest, newer } = found;
  job.keys.assertOpens(manifest);
  const uri = uriOf(destination, manifest.key);
  const skipped = newer === 0 ? "" : ` Newer backups that are not verified: ${newer}.`;
  const message = `The newest verified backup is ${uri}, of revision ${manifest.revision}.${skipped}`;
  return { ...done, message, manifest, uri };
}

/** It needs no private key. Those that it gets must open the base. */
function pointReport(resolved: ResolvedTarget, manifest: Manifest, job: Job): JobReport {
  const { point } = resolved;
  const warning = [resolved.warning, resolved.setback].filter(Boolean).join(" ");
  if (job.keys.hasPrivateKeys) job.keys.assertOpens(manifest);
  const uri = uriOf(job.destination, manifest.key);
  const { targetRevision, targetIndex } = point;
  const counted = targetRevision ? `revision ${targetRevision}` : `entry ${targetIndex}`;
  const state = point.time === undefined ? counted : `the state of ${point.time}`;
  const sentences = [
    `History ${point.history} has ${state}. Its base is ${uri}, of revision ${manifest.revision}.`,
    job.keys.decryptionOf(manifest) === "None" ? "Restoring it needs a private key." : "",
    warning,
  ];
  const message = sentences.filter(Boolean).join(" ");
  const found = { manifest, uri, point, ...(warning && { warning }) };
  return { outcome: "Succeeded", message, ...found, seconds: job.steps.seconds() };
}

export const nothingStored = (choice: BackupChoice, { destination }: Job): string =>
  `Nothing is stored in ${uriOf(destination, prefixOf(choice))}.`;

const ofWhom = ({ schedule, lineage }: Omit<BackupChoice, "cluster">): string =>
  Object.entries({ schedule, lineage })
    .flatMap(([what, name]) => (name === undefined ? [] : [` of ${what} ${name}`]))
    .join(" and");

/** The error of a command that found nothing to work on. A success would hide a typing error, or a loss. */
export function noneOf(
  choice: BackupChoice,
  others: readonly StoredBackup[],
  { destination }: Job,
): BackupError {
  const other = others.findLast(hasManifest)?.manifest;
  return new BackupError(
    "ArtifactMissing",
    `${uriOf(destination, prefixOf(choice))} has no backup${ofWhom(choice)}.` +
      `${other === undefined ? "" : ` Its newest backup is one${ofWhom(other)}.`} Nothing was changed. ` +
      "`quoin backup list` shows what is there, and deleted backups that the storage still keeps.",
  );
}

/** Without a quorum, a backup may come from a member that lacks what an earlier backup has. */
const isBehind = (it: Manifest, other: Manifest): boolean =>
  it.possiblyStale &&
  it.cluster.clusterID === other.cluster.clusterID &&
  it.revision < other.revision;

/**
 * The manifest's `ancestors` are all related lineages. Undefined only if the storage has no object and
 * no hidden version below the cluster's prefix. Rejects with NoVerifiedBackup or AmbiguousSource.
 */
export async function findNewest(
  choice: BackupChoice,
  job: Job,
  known?: readonly StoredBackup[],
): Promise<{ readonly manifest: Manifest; readonly newer: number } | undefined> {
  const prefix = prefixOf(choice);
  const backups = known ?? (await readCatalog(job.destination, prefix));
  const whole = backups
    .filter(hasManifest)
    .sort((a, b) => Date.parse(b.manifest.startTime) - Date.parse(a.manifest.startTime));
  const manifests = whole.map(({ manifest }) => manifest);
  const wanted = whole.filter(
    ({ manifest }) => (choice.schedule ?? manifest.schedule) === manifest.schedule,
  );
  const lineage = choice.lineage ?? wanted[0]?.manifest.lineage ?? "";
  const family = familyOf({ lineage }, manifests);
  const related = wanted.filter(({ manifest }) => family.has(manifest.lineage));
  if (choice.lineage === undefined && related.length < wanted.length) {
    throw ambiguous(uriOf(job.destination, prefix), manifests);
  }
  const verified = related
    .filter(
      (backup) => backup.manifest.verified !== undefined && visibleDamage(backup) === undefined,
    )
    .map(({ manifest }) => manifest);
  const isWanted = (it: Manifest): boolean =>
    !isSafetyBackup(it) && !verified.some((other) => isBehind(it, other));
  const chosen = verified.find(isWanted) ?? verified[0];
  if (chosen === undefined) return await assertEmpty(choice, backups, job);
  const isSkipped = (it: StoredBackup): boolean =>
    it.key > chosen.key &&
    (hasManifest(it) ? related.includes(it) && !verified.includes(it.manifest) : true);
  const manifest = withFamily(chosen, manifests, family);
  return { manifest, newer: backups.filter(isSkipped).length };
}

/** The most families that a message lists. */
const familiesMax = 8;

function ambiguous(where: string, newestFirst: readonly Manifest[]): BackupError {
  const lines: string[] = [];
  for (let left = newestFirst; left.length > 0 && lines.length < familiesMax; ) {
    const [newest] = left as [Manifest];
    const family = familyOf(newest, newestFirst);
    const others = left.filter(({ lineage }) => !family.has(lineage));
    const last = `the newest from ${newest.startTime} at revision ${newest.revision}`;
    lines.push(`lineage ${newest.lineage} has ${left.length - others.length}, ${last}`);
    left = others;
  }
  return new BackupError(
    "AmbiguousSource",
    `${where} holds backups of unrelated clusters that had the same name: ${lines.join("; ")}. Nothing ` +
      "was restored. Choose one by its lineage (--lineage), or name a backup by its key.",
  );
}

async function assertEmpty(
  choice: BackupChoice,
  backups: readonly StoredBackup[],
  { destination }: Job,
): Promise<undefined> {
  const prefix = prefixOf(choice);
  const refusal = (but: string): BackupError =>
    new BackupError(
      "NoVerifiedBackup",
      `${uriOf(destination, prefix)} has no verified backup${ofWhom(choice)}, but it ${but}. Nothing was restored. ` +
        "See what is there with `quoin backup list` or `kubectl quoin backup list`, and name a backup by its key.",
    );
  const newest = backups.findLast(({ artifact }) => artifact !== undefined);
  if (newest !== undefined) throw refusal(`has ${newest.key}`);
  for await (const { key } of destination.listHidden(prefix)) {
    throw refusal(`keeps deleted objects, such as ${key}`);
  }
  for await (const { key } of destination.list(prefix)) throw refusal(`has ${key}`);
  return undefined;
}
