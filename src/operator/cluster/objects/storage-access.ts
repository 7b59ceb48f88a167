/**
 * Builds the flags, variables and mounts for a Job's backup storage. Flags never contain secrets.
 */
import type { V1Volume, V1VolumeMount } from "@kubernetes/client-node";
import { below, caMount, claimMount, storageOf } from "../../../backup/index.ts";
import type { BackupDestination, V1Container, V1EnvVar } from "../../types/index.ts";

export interface StorageAccess {
  readonly args: readonly string[];
  /** Turns the credentials Secret into variables. Without one, the pod's identity is used. */
  readonly envFrom: NonNullable<V1Container["envFrom"]>;
  readonly env: readonly V1EnvVar[];
  readonly volumes: readonly V1Volume[];
  readonly volumeMounts: readonly V1VolumeMount[];
}

/** `readOnly` mounts a claim so that nothing on it can be changed. */
export function storageAccess(d: BackupDestination, readOnly = false): StorageAccess {
  const { args, claim, credentialsSecret, caSecret } = storageOf(d);
  const volumes: V1Volume[] = [];
  const volumeMounts: V1VolumeMount[] = [];
  if (claim !== undefined) {
    volumes.push({ name: "backup", persistentVolumeClaim: { claimName: claim } });
    volumeMounts.push({ name: "backup", mountPath: claimMount, ...(readOnly && { readOnly }) });
  }
  if (caSecret !== undefined) {
    const items = [{ key: "ca.crt", path: "ca.crt" }];
    volumes.push({ name: "backup-ca", secret: { secretName: caSecret, items } });
    volumeMounts.push({ name: "backup-ca", mountPath: caMount, readOnly: true });
  }
  const envFrom =
    credentialsSecret === undefined ? [] : [{ secretRef: { name: credentialsSecret } }];
  return { args, envFrom, env: [], volumes, volumeMounts };
}

/** The URI of a stored object, such as s3://bucket/key. */
export const storageUri = (d: BackupDestination, key: string): string =>
  below(storageOf(d).uri, key);

/** The key that this URI has in this storage. Undefined if it is in another storage. */
export function storageKey(d: BackupDestination, uri: string): string | undefined {
  const root = `${storageUri(d, "")}/`;
  return uri.startsWith(root) ? uri.slice(root.length) : undefined;
}
