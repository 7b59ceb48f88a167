/**
 * `quoin backup list`: what a storage holds.
 * Terms: src/backup/DESIGN.md#terms
 */

import { readArchive } from "../archive/contents.ts";
import {
  hasManifest,
  hiddenIfAllowed,
  readCatalog,
  type StoredBackup,
  visibleDamage,
} from "../catalog/catalog.ts";
import { outlookOf } from "../choice/outlook.ts";
import { timeLineOf } from "../choice/time-line.ts";
import { graphOf, historiesOfFamily } from "../graph/index.ts";
import type { Job } from "../job.ts";
import { baseName, clusterPrefix, parseArtifactKey } from "../object-keys.ts";
import type { ListJobOptions } from "../options.ts";
import { sizesOf, volumeSizeFor } from "../sizes.ts";
import { withHandovers } from "./handed-over.ts";
import type { ListedArchive, ListedBackup } from "./list-result.ts";

const folderOf = ({ key }: { readonly key: string }): string => key.slice(0, -baseName(key).length);

export async function listStorage(
  { cluster }: ListJobOptions,
  job: Job,
): Promise<{ backups: ListedBackup[]; archives: ListedArchive[] }> {
  const prefix = cluster === undefined ? "" : clusterPrefix(cluster.namespace, cluster.name);
  const hidden = await hiddenIfAllowed(job.destination, prefix, (problem) =>
    job.logger.warn("deleted backups that the storage keeps are not listed", { problem }),
  );
  const stored = await readCatalog(job.destination, prefix, hidden);
  const byKey = stored.filter(({ kind, isHidden }) => kind !== "deleting" || isHidden).map(listed);
  // A key has whole seconds and a random part, so it does not order the backups of one second.
  const backups = [...Map.groupBy(byKey, folderOf).values()].flatMap((some) =>
    some.sort((a, b) => Date.parse(a.time) - Date.parse(b.time)),
  );
  const folders = stored.filter(hasManifest).map(folderOf);
  return {
    backups,
    archives: await listArchives(new Set(cluster ? [prefix] : folders), stored, job),
  };
}

/** One time line for each family of each cluster. Warns if a restore would refuse. */
async function listArchives(
  prefixes: ReadonlySet<string>,
  stored: readonly StoredBackup[],
  { destination, logger, nowMs, site }: Job,
): Promise<ListedArchive[]> {
  const archives: ListedArchive[] = [];
  for (const prefix of prefixes) {
    const own = stored.filter(({ key }) => key.startsWith(prefix));
    // A restore sees no deleted objects. If the listing has any, the catalog is read again without
    // them.
    const known = own.some(({ isHidden }) => isHidden) ? undefined : own;
    const archiveContents = await readArchive({ destination, prefix }, known);
    for (const { key, format } of archiveContents.newer)
      logger.warn("a history is not listed: it needs a newer Quoin", { key, format });
    const graph = graphOf({ prefix, contents: archiveContents });
    const { warning: problem } = outlookOf(
      { graph, uri: destination.uri, nowMs: nowMs(), site },
      undefined,
    );
    if (problem)
      logger.warn(`${prefix.slice(0, -1)} has several clusters`, { problem: String(problem) });
    for (let left = archiveContents.histories; left.length > 0;) {
      const { lineage } = left.at(-1) as (typeof left)[number];
      const histories = historiesOfFamily(graph, { lineage }).filter((it) => left.includes(it));
      for (const { contradiction: problem } of histories)
        if (problem) logger.warn("a history cannot be restored", { problem });
      const line = timeLineOf({ histories });
      const gaps = await withHandovers({ destination, prefix }, graph, histories, line);
      archives.push({ cluster: prefix.slice(0, -1), lineage, ...line, gaps });
      left = left.filter((it) => !histories.includes(it));
    }
  }
  return archives;
}

function listed(backup: StoredBackup): ListedBackup {
  const { key, artifact, isHidden } = backup;
  const place = { key, ...(isHidden && { hidden: true }) } as const;
  if (backup.kind !== "manifest") {
    return {
      ...place,
      cluster: key.split("/").slice(-3, -1).join("/"),
      time: new Date(parseArtifactKey(`a/a/${baseName(key)}`)?.timeMs ?? 0).toISOString(),
      state: backup.kind === "storing" ? "Incomplete" : "NoManifest",
      sizeBytes: artifact?.sizeBytes ?? 0,
      ...(backup.kind === "unknown" && backup.why !== undefined && { problem: backup.why }),
    };
  }
  const { cluster, startTime, sizeBytes, revision, lineage, schedule, possiblyStale } =
    backup.manifest;
  const { verified, encryption, lock, archive, origin } = backup.manifest;
  const damage = visibleDamage(backup);
  const problem = damage === undefined ? backup.failure?.message : `${key} ${damage}`;
  return {
    ...place,
    cluster: `${cluster.namespace}/${cluster.name}`,
    time: startTime,
    state: problem !== undefined ? "Damaged" : verified ? "Verified" : "Unverified",
    sizeBytes,
    revision,
    lineage,
    schedule,
    possiblyStale,
    lock,
    problem,
    verified: problem === undefined ? verified : undefined,
    volumeSize: volumeSizeFor(sizesOf(backup.manifest)),
    recipients: encryption?.recipients,
    ...(origin?.keys !== undefined && { keys: origin.keys }),
    ...(origin?.line && { id: origin.line.id }),
    ...(archive && { histories: archive.histories }),
    ...(archive?.extra && { extra: true }),
  };
}
