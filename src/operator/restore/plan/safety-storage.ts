/** Chooses where the safety backup is stored, and with which keys and Job settings. Pure. */

import { storageKey, storageUri } from "../../cluster/objects/index.ts";
import {
  type BackupDestination,
  backedUpCluster,
  type EtcdBackupSchedule,
  type EtcdCluster,
  type EtcdRestore,
  isOwnName,
  lacksEncryption,
  sideOf,
} from "../../types/index.ts";
import { encryptionOf, isSafetyBackup, type SafetySettings } from "../objects.ts";
import type { ObservedRestore } from "../observe.ts";

export interface SafetyStorage extends SafetySettings {
  /** If there are no keys: a schedule that has lost its spec.encryption. */
  readonly lostKeys?: EtcdBackupSchedule | undefined;
}

/**
 * Undefined if the cluster has no storage of its own. The source's storage counts only for a backup
 * of this cluster, because whoever can read that storage would get all of the present data.
 */
export function safetyStorage(
  observed: ObservedRestore,
  cluster: EtcdCluster,
): SafetyStorage | undefined {
  const { restore, sourceObject } = observed;
  const { source, safetyBackup, job = sourceObject?.spec.job } = restore.spec;
  const { location, uri = "" } = restore.status?.source ?? {};
  const { key, checksum: _, ...ofSource } = location ?? {};
  const backedUp = backedUpCluster(cluster, source, key);
  const schedules = inOrderOfChoice(observed.schedules ?? []);
  const at = (destination: BackupDestination): SafetyStorage => {
    // A storage refuses a plain backup after an encrypted one, so its schedule decides on the keys.
    const writer = schedules.find((it) => isSameFolder(it, destination));
    const staysPlain = writer !== undefined && !lacksEncryption(writer);
    const fallback = encryptionOf(restore) ?? (writer ?? schedules[0])?.spec.encryption;
    const encryption = writer?.spec.encryption ?? (staysPlain ? undefined : fallback);
    const lostKeys = schedules.find(lacksEncryption);
    return { destination, job, encryption, lostKeys: encryption ? undefined : lostKeys };
  };
  if (safetyBackup?.destination !== undefined) return at(safetyBackup.destination);
  if (isOwnName(cluster, backedUp)) {
    const holder = schedules
      .flatMap(storagesOf)
      .find((it) => storageKey(it, uri)?.startsWith(`${backedUp}/`));
    // A location with a key may begin above the schedule's prefix.
    if (holder !== undefined) return at(key?.startsWith(`${backedUp}/`) ? ofSource : holder);
    // A location may name the storage of a namesake in another Kubernetes, and an operator before
    // 0.17 has put safety backups into any source's storage.
    const isChosenForIt = sourceObject !== undefined && !isSafetyBackup(sourceObject);
    const isOnlyStorage = schedules.length === 0 && !isOfNamesake(restore, cluster);
    if ((isChosenForIt || isOnlyStorage) && backedUp === sideOf(cluster)) return at(ofSource);
  }
  const [schedule] = schedules;
  if (schedule === undefined) return undefined;
  // The request's keys and Job settings are those of the source's storage.
  const { destination, encryption, job: ownJob } = schedule.spec;
  if (!lacksEncryption(schedule)) return { destination, encryption, job: ownJob };
  const keys = restore.spec.encryption;
  return { destination, encryption: keys, job: ownJob, lostKeys: keys ? undefined : schedule };
}

/** Whether the lookup has found a backup of an unrelated cluster that has the same name. */
function isOfNamesake(restore: EtcdRestore, { status }: EtcdCluster): boolean {
  const own = [status?.lineage, ...(status?.ancestors ?? [])];
  return restore.status?.source?.lineages?.every((it) => !own.includes(it)) ?? false;
}

const storagesOf = ({ spec }: EtcdBackupSchedule): BackupDestination[] =>
  spec.copy ? [spec.destination, spec.copy.destination] : [spec.destination];

const isSameFolder = (schedule: EtcdBackupSchedule, destination: BackupDestination): boolean =>
  storagesOf(schedule).some((it) => storageUri(it, "") === storageUri(destination, ""));

/** Encrypted schedules come first, then those that run. */
function inOrderOfChoice(schedules: readonly EtcdBackupSchedule[]): EtcdBackupSchedule[] {
  const rank = ({ spec }: EtcdBackupSchedule): number =>
    (spec.encryption ? 0 : 2) + (spec.suspend ? 1 : 0);
  return schedules.toSorted(
    (a, b) => rank(a) - rank(b) || a.metadata.name.localeCompare(b.metadata.name),
  );
}
