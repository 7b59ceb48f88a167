/** Finds the backup that a restore takes if no log is newer. */

import type { ArchiveContents, ChosenState } from "../archive/index.ts";
import { hasManifest, readCatalog, type StoredBackup, visibleDamage } from "../catalog/catalog.ts";
import {
  familyOf,
  isSafetyBackup,
  newestFirst,
  unrelatedClusters,
  withFamily,
} from "../catalog/family.ts";
import { BackupError } from "../errors.ts";
import { type Job, uriOf } from "../job.ts";
import { clusterPrefix } from "../object-keys.ts";
import type { BackupChoice } from "../options.ts";
import type { Manifest } from "../types.ts";

const prefixOf = ({ cluster }: BackupChoice): string =>
  clusterPrefix(cluster.namespace, cluster.name);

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

/** What a look-up in the archive has read and chosen. */
export interface KnownBackups extends Pick<ChosenState, "backup"> {
  readonly catalog: Pick<ArchiveContents, "backups">;
}

/**
 * The manifest's `ancestors` are all related lineages. Undefined only if the storage has no object and
 * no hidden version below the cluster's prefix. Rejects with NoVerifiedBackup or AmbiguousSource.
 */
export async function findNewest(
  choice: BackupChoice,
  job: Job,
  known?: KnownBackups,
): Promise<{ readonly manifest: Manifest; readonly newer: number } | undefined> {
  const prefix = prefixOf(choice);
  const backups = known?.catalog.backups ?? (await readCatalog(job.destination, prefix));
  const whole = backups.filter(hasManifest).sort((a, b) => newestFirst(a.manifest, b.manifest));
  const manifests = whole.map(({ manifest }) => manifest);
  const wanted = whole.filter(
    ({ manifest }) => (choice.schedule ?? manifest.schedule) === manifest.schedule,
  );
  const lineage = choice.lineage ?? wanted[0]?.manifest.lineage ?? "";
  const family = familyOf({ lineage }, manifests);
  const related = wanted.filter(({ manifest }) => family.has(manifest.lineage));
  if (choice.lineage === undefined && related.length < wanted.length) {
    throw unrelatedClusters(uriOf(job.destination, prefix), manifests);
  }
  const verified = related
    .filter(
      (backup) => backup.manifest.verified !== undefined && visibleDamage(backup) === undefined,
    )
    .map(({ manifest }) => manifest);
  const isWanted = (it: Manifest): boolean =>
    !isSafetyBackup(it) && !verified.some((other) => isBehind(it, other));
  const chosen = known?.backup ?? verified.find(isWanted) ?? verified[0];
  if (chosen === undefined) return await assertEmpty(choice, backups, job);
  const isSkipped = (it: StoredBackup): boolean =>
    hasManifest(it)
      ? related.includes(it) &&
        !verified.includes(it.manifest) &&
        newestFirst(it.manifest, chosen) < 0
      : it.key > chosen.key;
  const manifest = withFamily(chosen, manifests, family);
  return { manifest, newer: backups.filter(isSkipped).length };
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
