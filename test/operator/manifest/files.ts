// What a user keeps in Git: a cluster, its schedules, its Secrets and the EtcdRestores of the past.

import { storageOf } from "../../../src/backup/index.ts";
import type {
  BackupDestination,
  BootstrapRestore,
  EtcdBackupSchedule,
  EtcdClusterSpec,
  EtcdRestore,
  RestoreSource,
} from "../../../src/operator/types/index.ts";
import { identityOf } from "../../sim/backups/outside/age.ts";

export const clusterName = "orders";

export type ScheduleSpec = EtcdBackupSchedule["spec"];

/** All but the cluster are by name. */
export interface Files {
  cluster: EtcdClusterSpec;
  annotations: Record<string, string>;
  schedules: Record<string, ScheduleSpec>;
  secrets: Record<string, Record<string, string>>;
  restores: Record<string, EtcdRestore["spec"]>;
}

export const nightly = "0 3 * * *";

export const bucket = (prefix: string): BackupDestination => ({
  s3: { bucket: "backups", prefix, credentialsSecretRef: { name: "s3-keys" } },
});

export const volume: BackupDestination = { pvc: { claimName: "backups" } };

export const uriOf = (destination: BackupDestination): string => storageOf(destination).uri;

export const scheduleTo = (
  destination: BackupDestination,
  more: Partial<ScheduleSpec> = {},
): ScheduleSpec => ({
  clusterRef: { name: clusterName },
  schedule: nightly,
  retention: { keepLast: 3 },
  destination,
  ...more,
});

export const continuous = { continuous: { window: "7d" } };

/** The README's form, which names no storage. */
export const fromSchedules = { ifNoBackup: "StartEmpty" } as BootstrapRestore;

export const fromLocation = (location: BackupDestination): BootstrapRestore => ({
  ifNoBackup: "StartEmpty",
  source: { location },
});

export const isPinned = ({ location, history, targetRevision }: RestoreSource): boolean =>
  (location?.key ?? location?.lineage ?? history ?? targetRevision) !== undefined;

/** A Secret with the private keys from the first to this one. */
export const keysUpTo = (last: number): Record<string, string> => ({
  identity: Array.from({ length: last }, (_, at) => identityOf(last - at)).join("\n"),
});

export function setRestore(files: Files, restore: BootstrapRestore | undefined): void {
  const { bootstrap: _, ...rest } = files.cluster;
  files.cluster = restore ? { ...rest, bootstrap: { restore } } : rest;
}

export function editSchedule(
  files: Files,
  name: string,
  change: { [Field in keyof ScheduleSpec]?: ScheduleSpec[Field] | undefined },
): void {
  files.schedules[name] = { ...files.schedules[name], ...change } as ScheduleSpec;
}

export function firstFiles(restore: BootstrapRestore | undefined, schedule: ScheduleSpec): Files {
  const files: Files = {
    cluster: { replicas: 1, storage: { size: "1Gi" } },
    annotations: {},
    schedules: { nightly: schedule },
    secrets: { "s3-keys": { AWS_ACCESS_KEY_ID: "id", AWS_SECRET_ACCESS_KEY: "key" } },
    restores: {},
  };
  setRestore(files, restore);
  return files;
}

/** The Secrets that these parts of a spec name. */
export const secretsIn = (...parts: unknown[]): string[] =>
  [...JSON.stringify(parts).matchAll(/SecretRef":\{"name":"(.*?)"/g)].map(([, name = ""]) => name);
