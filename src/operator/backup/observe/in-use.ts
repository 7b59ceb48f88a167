/**
 * Lists the backups that running restores read. Nothing may delete those.
 *
 * Even the archiver must keep them, although it deletes what is older than its window.
 *
 * Terms: src/operator/DESIGN.md#terms
 */
import { parseArtifactKey } from "../../../backup/index.ts";
import { parseDuration } from "../../../lib/text/duration.ts";
import { storageKey, storageUri } from "../../cluster/objects/index.ts";
import type { KubeReader } from "../../runtime/index.ts";
import {
  type BackupDestination,
  type EtcdBackup,
  type EtcdBackupSchedule,
  type EtcdCluster,
  type EtcdRestore,
  hasTarget,
  isFinal,
  resources,
} from "../../types/index.ts";
import { archiveWindow } from "../objects/jobs.ts";

export interface BackupInUse {
  readonly uri: string;
  /** The restore's name for messages, such as `EtcdRestore back-to-monday`. */
  readonly by: string;
  /** The restore also needs the archived log after the backup. */
  readonly replays?: boolean;
}

/** Covers one namespace. Rejects with KubeError if the API server does not answer. */
export async function backupsInUse(
  api: KubeReader,
  namespace: string | undefined,
  signal: AbortSignal,
): Promise<readonly BackupInUse[]> {
  const [restores, clusters] = await Promise.all([
    api.list<EtcdRestore>(resources.etcdRestores, { namespace, signal }),
    api.list<EtcdCluster>(resources.etcdClusters, { namespace, signal }),
  ]);
  return [...restores.items.flatMap(usedByRestore), ...clusters.items.flatMap(usedByCluster)];
}

function usedByRestore({ metadata, status }: EtcdRestore): BackupInUse[] {
  if (status?.source === undefined || (status.phase && isFinal(status.phase))) return [];
  const { uri, point } = status.source;
  return [{ uri, by: `EtcdRestore ${metadata.name}`, replays: point !== undefined }];
}

/** Covers bootstrap restores, and restores whose EtcdRestore was deleted. */
function usedByCluster({ metadata, status }: EtcdCluster): BackupInUse[] {
  const { phase, restore } = status?.transition ?? {};
  if (restore === undefined || (phase && isFinal(phase))) return [];
  const { location } = restore.source;
  if (location.key === undefined) return [];
  const uri = storageUri(location, location.key);
  const replays = hasTarget(restore.source);
  return [{ uri, by: `the restore of EtcdCluster ${metadata.name}`, replays }];
}

/** The sorted keys of the backups in use that are in these storages. */
export const keysInUse = (
  inUse: readonly BackupInUse[],
  ...storages: BackupDestination[]
): string[] => {
  const keys = inUse.flatMap(({ uri }) => storages.map((it) => storageKey(it, uri)));
  return [...new Set(keys.filter((key) => key !== undefined))].sort();
};

/**
 * The keys in use that the schedule's archiver would not delete even with its usual window. A
 * restore from one of them needs no longer window, and so no new archiver pod.
 *
 * The archiver deletes only its own bases, which have no EtcdBackup, and the log before the window.
 * So a restore without a replay is safe if an EtcdBackup has its artifact. A restore with a replay
 * is safe if its base is in the newer half of the window. With a window of 7 days, a base from 2
 * days ago is safe, and one from 5 days ago is not.
 */
export function keysSafeFromExpiry(
  inUse: readonly BackupInUse[],
  schedule: EtcdBackupSchedule,
  backups: readonly EtcdBackup[],
  nowMs: number,
): string[] {
  const { destination } = schedule.spec;
  const windowMs = parseDuration(archiveWindow(schedule)) ?? 0;
  const isSafe = ({ uri, replays }: BackupInUse): boolean => {
    if (!replays) return backups.some(({ status }) => status?.artifact?.uri === uri);
    const timeMs = parseArtifactKey(storageKey(destination, uri) ?? "")?.timeMs;
    // The older half of the window is a margin for wrong clocks, and for an operator that is down.
    return timeMs !== undefined && Math.abs(nowMs - timeMs) < windowMs / 2;
  };
  const atRisk = keysInUse(
    inUse.filter((it) => !isSafe(it)),
    destination,
  );
  return keysInUse(inUse, destination).filter((key) => !atRisk.includes(key));
}
