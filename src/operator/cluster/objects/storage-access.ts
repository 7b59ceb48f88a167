/**
 * Builds the flags, variables and mounts for a Job's backup storage. Flags never contain secrets.
 */
import type { V1Volume, V1VolumeMount } from "@kubernetes/client-node";
import { below, firstMounts, secondMounts, storageOf } from "../../../backup/index.ts";
import type {
  BackupDestination,
  BackupEncryption,
  V1Container,
  V1EnvVar,
} from "../../types/index.ts";

export interface StorageAccess {
  readonly args: readonly string[];
  /** Turns the credentials Secret into variables. Without one, the pod's identity is used. */
  readonly envFrom: NonNullable<V1Container["envFrom"]>;
  readonly env: readonly V1EnvVar[];
  readonly volumes: readonly V1Volume[];
  readonly volumeMounts: readonly V1VolumeMount[];
}

/**
 * `readOnly` applies to a storage on a PersistentVolumeClaim. `direction` is for a Job that copies
 * between two storages: it gives each its own flags, mounts and prefix for variables.
 */
export function storageAccess(
  destination: BackupDestination,
  { readOnly = false, direction }: { readOnly?: boolean; direction?: "from" | "to" } = {},
): StorageAccess {
  const name = direction === "to" ? "backup-to" : "backup";
  const mounts = direction === "to" ? secondMounts : firstMounts;
  const { args, claim, credentialsSecret, caSecret } = storageOf(destination, mounts);
  const volumes: V1Volume[] = [];
  const volumeMounts: V1VolumeMount[] = [];
  if (claim !== undefined) {
    volumes.push({ name, persistentVolumeClaim: { claimName: claim } });
    volumeMounts.push({ name, mountPath: mounts.claim, ...(readOnly && { readOnly }) });
  }
  if (caSecret !== undefined) {
    const items = [{ key: "ca.crt", path: "ca.crt" }];
    volumes.push({ name: `${name}-ca`, secret: { secretName: caSecret, items } });
    volumeMounts.push({ name: `${name}-ca`, mountPath: mounts.ca, readOnly: true });
  }
  const prefix = direction && { prefix: `${direction.toUpperCase()}_` };
  const envFrom =
    credentialsSecret === undefined ? [] : [{ ...prefix, secretRef: { name: credentialsSecret } }];
  const flags = direction === "to" ? args.map((arg) => `--to-${arg.slice("--".length)}`) : args;
  return { args: flags, envFrom, env: [], volumes, volumeMounts };
}

/**
 * The keys of a Job that writes or reads encrypted backups. They are flags, so that an older image
 * fails before it stores plain text. Without public keys, a writer encrypts to its private keys.
 */
export function keyAccess(
  encryption: BackupEncryption | undefined,
  use: "write" | "read",
): StorageAccess {
  const { recipients = [], recipientsSecretRef, identitySecretRef } = encryption ?? {};
  const isWriter = use === "write";
  const secrets = [
    ["identity", identitySecretRef],
    ["recipients", isWriter ? recipientsSecretRef : undefined],
  ] as const;
  const volumes: V1Volume[] = [];
  const volumeMounts: V1VolumeMount[] = [];
  for (const [file, ref] of secrets) {
    if (ref === undefined) continue;
    const name = `backup-${file}`;
    const items = [{ key: ref.key ?? file, path: file }];
    volumes.push({ name, secret: { secretName: ref.name, items } });
    volumeMounts.push({ name, mountPath: `/etc/quoin/${name}`, readOnly: true });
  }
  const path = (file: string): string => `/etc/quoin/backup-${file}/${file}`;
  const args = identitySecretRef ? [`--identity-file=${path("identity")}`] : [];
  if (isWriter && encryption !== undefined) {
    args.push(...recipients.map((recipient) => `--encrypt-to=${recipient}`));
    if (recipientsSecretRef !== undefined || recipients.length === 0) {
      args.push(`--encrypt-to-file=${path(recipientsSecretRef ? "recipients" : "identity")}`);
    }
  }
  return { args, envFrom: [], env: [], volumes, volumeMounts };
}

/** The URI of a stored object, such as s3://bucket/key. */
export const storageUri = (destination: BackupDestination, key: string): string =>
  below(storageOf(destination).uri, key);

/** The key that this URI has in this storage. Undefined if it is in another storage. */
export function storageKey(destination: BackupDestination, uri: string): string | undefined {
  const root = `${storageUri(destination, "")}/`;
  return uri.startsWith(root) ? uri.slice(root.length) : undefined;
}
