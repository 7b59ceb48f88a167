// Valid backups, schedules and restores, for tests to vary.

import type {
  EtcdBackup,
  EtcdBackupSchedule,
  EtcdRestore,
} from "../../../src/operator/types/index.ts";

export const s3 = { bucket: "backups" };
const clusterRef = { name: "a" };
export const location = { pvc: { claimName: "backups" }, key: "shop/db/1.db" };

export const makeBackup = (name: string, spec: object = {}): EtcdBackup =>
  ({
    apiVersion: "quoin.dev/v1alpha1",
    kind: "EtcdBackup",
    metadata: { name, namespace: "default" },
    spec: { clusterRef, destination: { s3 }, ...spec },
  }) as EtcdBackup;

export const makeSchedule = (name: string, spec: object = {}): EtcdBackupSchedule =>
  ({
    apiVersion: "quoin.dev/v1alpha1",
    kind: "EtcdBackupSchedule",
    metadata: { name, namespace: "default" },
    spec: { clusterRef, destination: { s3 }, schedule: "0 3 * * *", ...spec },
  }) as EtcdBackupSchedule;

/** By default an in-place restore from a folder of a volume. */
export const makeRestore = (name: string, spec: object = {}): EtcdRestore =>
  ({
    apiVersion: "quoin.dev/v1alpha1",
    kind: "EtcdRestore",
    metadata: { name, namespace: "default" },
    spec: { mode: "InPlace", clusterRef: { name: "db" }, source: { location }, ...spec },
  }) as EtcdRestore;
