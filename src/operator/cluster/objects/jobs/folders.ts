/**
 * Says which folders a new cluster reads, and with which settings. Pure.
 *
 * A *folder* is the place in a storage that has the backups and the archive of one cluster name.
 */

import {
  type BackupDestination,
  type BootstrapRestore,
  backedUpCluster,
  type EtcdBackupSchedule,
  type EtcdCluster,
  type RestoreSettings,
  type SourceLocation,
  sideOf,
} from "../../../types/index.ts";
import { storageUri } from "../storage-access.ts";
import type { StorageReader } from "./look-up-job.ts";

/** A folder, with the settings of a Job that searches it. */
export interface Folder extends StorageReader {
  /** The result of `folderName`. */
  readonly uri: string;
  /** `<namespace>/<name>`, if that is not the cluster's own. */
  readonly cluster?: string;
  /** Absent if only source.location names the folder. */
  readonly schedule?: EtcdBackupSchedule;
}

export interface ScheduleFolder extends Folder {
  readonly schedule: EtcdBackupSchedule;
}

type Settings = Pick<RestoreSettings, "encryption" | "job">;

/** Includes the endpoint, because two servers may have buckets with the same name. */
export function folderName(storage: BackupDestination, cluster: string): string {
  const { endpoint } = storage.s3 ?? storage.gcs ?? storage.azure ?? {};
  return storageUri(storage, cluster) + (endpoint ? ` at ${endpoint}` : "");
}

/** Pairs, standbys and imports have their own rules for a first start. */
export const skipsGuard = ({ spec }: Pick<EtcdCluster, "spec">): boolean =>
  (spec.pair ?? spec.bootstrap?.import ?? spec.bootstrap?.restore?.standby) !== undefined;

/** Whether the restore names no source, and so takes its data from the cluster's schedules. */
export const usesSchedules = ({ source }: BootstrapRestore): boolean =>
  (source?.location ?? source?.scheduleRef ?? source?.backupRef) === undefined;

/** The keys and the `job` of a lookup: the given ones, and otherwise the schedule's. */
export function readerSettings(given: Settings = {}, schedule?: EtcdBackupSchedule): Settings {
  const identitySecretRef =
    given.encryption?.identitySecretRef ?? schedule?.spec.encryption?.identitySecretRef;
  const job = given.job ?? schedule?.spec.job;
  return { ...(identitySecretRef && { encryption: { identitySecretRef } }), ...(job && { job }) };
}

/** The same for the Job that loads the data. It needs far more memory than a backup's Job. */
export function loaderSettings(given: Settings = {}, schedule?: EtcdBackupSchedule): Settings {
  const settings = readerSettings(given, schedule);
  if (given.job !== undefined || settings.job === undefined) return settings;
  const { resources: _, ...job } = settings.job;
  return { ...settings, job };
}

/**
 * The folders of the cluster's schedules, also of suspended ones. Of several schedules with one
 * folder, one with a private key counts, and then one that is not suspended.
 */
export function scheduleFolders(
  cluster: EtcdCluster,
  schedules: readonly EtcdBackupSchedule[],
): ScheduleFolder[] {
  const rank = ({ spec }: EtcdBackupSchedule): number =>
    2 * Number(spec.encryption?.identitySecretRef === undefined) + Number(spec.suspend === true);
  return schedules
    .toSorted((a, b) => rank(a) - rank(b))
    .map((schedule) => ({
      uri: folderName(schedule.spec.destination, sideOf(cluster)),
      storage: schedule.spec.destination,
      ...readerSettings(cluster.spec.bootstrap?.restore, schedule),
      schedule,
    }))
    .filter(({ uri }, at, all) => all.findIndex((it) => it.uri === uri) === at);
}

/** The storage of a location, without the fields that choose data in it. */
export function storageOfLocation(location: SourceLocation): BackupDestination {
  const { key: _k, checksum: _s, cluster: _c, lineage: _l, ...storage } = location;
  return storage;
}

/** The schedule from which source.location borrows what it lacks. It has the same storage. */
export function lenderOf(
  cluster: EtcdCluster,
  schedules: readonly EtcdBackupSchedule[],
): EtcdBackupSchedule | undefined {
  const location = cluster.spec.bootstrap?.restore?.source?.location;
  const uri = location && folderName(location, sideOf(cluster));
  return scheduleFolders(cluster, schedules).find((it) => it.uri === uri)?.schedule;
}

/**
 * The location with the lender's other settings of the storage, such as its credentials and its
 * region. A location that has credentials, or a `job` that may bring some, stays as it is.
 */
export function borrowedLocation(
  location: SourceLocation,
  { job }: Settings,
  lender: EtcdBackupSchedule | undefined,
): SourceLocation {
  const { s3, gcs, azure } = location;
  const hasLogin =
    (s3 ?? gcs ?? azure)?.credentialsSecretRef ?? gcs?.gkeEnvironment ?? azure?.inheritFromAzureAD;
  if (lender === undefined || job !== undefined || hasLogin) return location;
  const lent = lender.spec.destination;
  return {
    ...location,
    ...(s3 && { s3: { ...lent.s3, ...s3 } }),
    ...(gcs && { gcs: { ...lent.gcs, ...gcs } }),
    ...(azure && { azure: { ...lent.azure, ...azure } }),
  };
}

/** The folder that source.location names, whichever cluster's it is. Undefined for a file outside one. */
export function locationFolder(
  cluster: EtcdCluster,
  schedules: readonly EtcdBackupSchedule[],
): Folder | undefined {
  const restore = cluster.spec.bootstrap?.restore;
  const location = restore?.source?.location;
  if (restore === undefined || location === undefined) return undefined;
  const name = backedUpCluster(cluster, restore.source);
  if (name === undefined || location.key?.startsWith(`${name}/`) === false) return undefined;
  const lender = lenderOf(cluster, schedules);
  const storage = storageOfLocation(borrowedLocation(location, restore, lender));
  return {
    uri: folderName(storage, name),
    storage,
    ...(name !== sideOf(cluster) && { cluster: name }),
    ...readerSettings(restore, lender),
  };
}

/** The folder of source.location, if that has data of the cluster's own name. */
export function ownLocationFolder(
  cluster: EtcdCluster,
  schedules: readonly EtcdBackupSchedule[],
): Folder | undefined {
  const folder = locationFolder(cluster, schedules);
  return folder?.cluster === undefined ? folder : undefined;
}

/** What the guard reads before a new cluster first serves: each folder once. */
export function guardedFolders(
  cluster: EtcdCluster,
  schedules: readonly EtcdBackupSchedule[],
): Folder[] {
  const folders: Folder[] = scheduleFolders(cluster, schedules);
  const named = ownLocationFolder(cluster, schedules);
  return named && !folders.some((it) => it.uri === named.uri) ? [...folders, named] : folders;
}
