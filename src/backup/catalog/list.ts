/** `quoin backup list`: what a storage holds. */

import type { Job } from "../job.ts";
import { baseName, clusterPrefix, parseArtifactKey } from "../keys.ts";
import type { ListJobOptions } from "../options.ts";
import { hiddenIfAllowed, readCatalog, type StoredBackup, visibleDamage } from "./catalog.ts";
import type { ListedBackup } from "./listing.ts";

export async function listBackups({ cluster }: ListJobOptions, job: Job): Promise<ListedBackup[]> {
  const prefix = cluster === undefined ? "" : clusterPrefix(cluster.namespace, cluster.name);
  const hidden = await hiddenIfAllowed(job.destination, prefix, (problem) =>
    job.logger.warn("deleted backups that the storage keeps are not listed", { problem }),
  );
  const backups = await readCatalog(job.destination, prefix, hidden);
  return backups.filter(({ kind, isHidden }) => kind !== "deleting" || isHidden).map(listed);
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
  const { verified, encryption, lock } = backup.manifest;
  const damage = visibleDamage(backup);
  const problem = damage === undefined ? backup.failure?.message : `${key} ${damage}`;
  return {
    ...place,
    cluster: `${cluster.namespace}/${cluster.name}`,
    time: startTime,
    state: problem !== undefined ? "Damaged" : verified ? "Verified" : "Unverified",
    ...{ sizeBytes, revision, lineage, schedule, possiblyStale, lock, problem },
    verified: problem === undefined ? verified : undefined,
    recipients: encryption?.recipients,
  };
}
