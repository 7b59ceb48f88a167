/**
 * The resources EtcdBackup and EtcdBackupSchedule.
 *
 * See docs/concepts.md#backups.
 */

import { isDeepStrictEqual } from "node:util";
import type { BackupDestination } from "../../../backup/index.ts";
import type { KubeObject } from "../../runtime/objects.ts";
import type { EtcdBackupScheduleSpec, EtcdBackupSpec } from "../generated/spec.ts";
import type { EtcdBackupScheduleStatus, EtcdBackupStatus } from "../generated/status.ts";
import type { BackupOptions } from "../spec-parts.ts";

export type { BackupDestination };

export type EtcdBackup = KubeObject<EtcdBackupSpec, EtcdBackupStatus> & {
  readonly spec: EtcdBackupSpec;
};

export type EtcdBackupSchedule = KubeObject<EtcdBackupScheduleSpec, EtcdBackupScheduleStatus> & {
  readonly spec: EtcdBackupScheduleSpec;
};

/** Whether two statuses differ at most in `archive`, which changes every few seconds. */
export const isSameButArchive = (
  a: EtcdBackupScheduleStatus | undefined,
  b: EtcdBackupScheduleStatus | undefined,
): boolean => isDeepStrictEqual({ ...a, archive: undefined }, { ...b, archive: undefined });

/** The part of a schedule's spec that an EtcdBackup has too. */
export function optionsOf({ spec }: EtcdBackupSchedule): BackupOptions {
  const { clusterRef, destination, compression, verify, activeDeadlineSeconds, job } = spec;
  const { encryption, lock } = spec;
  return {
    clusterRef,
    destination,
    ...(compression ? { compression } : {}),
    ...(verify ? { verify } : {}),
    ...(encryption ? { encryption } : {}),
    ...(lock ? { lock } : {}),
    ...(activeDeadlineSeconds ? { activeDeadlineSeconds } : {}),
    ...(job ? { job } : {}),
  };
}

/**
 * Set to "true" on an object with spec.encryption. An older CRD drops the field but keeps the
 * annotation, which shows the loss.
 */
export const annotationEncrypted = "quoin.dev/encrypted";

/** The annotations of a new EtcdBackup with these options. */
export const encryptionAnnotations = ({ encryption }: BackupOptions): Record<string, string> =>
  encryption ? { [annotationEncrypted]: "true" } : {};
