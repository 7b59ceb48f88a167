/**
 * Returns the chosen backup, or explains why a storage has none.
 * Terms: src/backup/graph/DESIGN.md#terms
 */

import { hasManifest, type StoredBackup } from "../catalog/catalog.ts";
import type { ChosenState } from "../choice/choose.ts";
import { BackupError, nothingRestored } from "../errors.ts";
import { type Graph, withFamily } from "../graph/index.ts";
import { type Job, uriOf } from "../job.ts";
import { clusterPrefix } from "../object-keys.ts";
import type { BackupChoice } from "../options.ts";
import type { Manifest } from "../types.ts";
import { joined, listCommand, say } from "../wording.ts";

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
    joined([
      `${uriOf(destination, prefixOf(choice))} has no backup${ofWhom(choice)}.`,
      other && `Its newest backup is one${ofWhom(other)}.`,
      say`Nothing was changed. ${listCommand} shows what is there, and deleted backups that the storage still keeps.`,
    ]),
  );
}

/** What a lookup has read and chosen. */
export interface KnownBackups extends Pick<ChosenState, "backup"> {
  readonly graph: Graph;
}

/**
 * The manifest's `ancestors` are all related lineages. Undefined only if the storage has no object and
 * no hidden version below the cluster's prefix. Rejects with NoVerifiedBackup.
 */
export const chosenBackup = async (
  choice: BackupChoice,
  job: Job,
  { backup, graph }: KnownBackups,
): Promise<Manifest | undefined> =>
  backup ? withFamily(graph, backup) : await assertEmpty(choice, graph.own.contents.backups, job);

/**
 * Rejects if anything at all is stored or hidden under the name. After `empty`, a cluster may start
 * without data.
 */
async function assertEmpty(
  choice: BackupChoice,
  backups: readonly StoredBackup[],
  { destination }: Job,
): Promise<undefined> {
  const prefix = prefixOf(choice);
  const refusal = (but: string): BackupError =>
    new BackupError(
      "NoVerifiedBackup",
      say`${uriOf(destination, prefix)} has no verified backup${ofWhom(choice)}, but it ${but}.${nothingRestored} See what is there with ${listCommand}, and name a backup by its key.`,
    );
  const newest = backups.findLast(({ artifact }) => artifact !== undefined);
  if (newest !== undefined) throw refusal(`has ${newest.key}`);
  for await (const { key } of destination.listHidden(prefix)) {
    throw refusal(`keeps deleted objects, such as ${key}`);
  }
  for await (const { key } of destination.list(prefix)) throw refusal(`has ${key}`);
  return undefined;
}
