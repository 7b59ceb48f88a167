/** Keeps plain text out of a name whose newest backup is encrypted (../DESIGN.md#encryption). */

import { BackupError, isOf } from "../errors.ts";
import { parseArtifactKey } from "../object-keys.ts";
import type { Destination } from "../types.ts";
import { hasManifest, type StoredBackup } from "./catalog.ts";
import { sequenceOf } from "./manifests.ts";

export class PlainTextRefused extends BackupError {
  /** `uri` is that of the newest backup. */
  constructor(uri: string, advice = toEncrypt) {
    super(
      "InvalidConfig",
      `The newest backup, ${uri}, is encrypted, so no plain text is stored beside it. ${advice} To end encryption, use another prefix or directory.`,
    );
  }
}

const toEncrypt = "Add --encrypt-to or --encrypt-to-file, or a resource's spec.encryption.";

/** The key of the newest backup, if that is encrypted. A damaged one counts too. */
export function newestIfEncrypted(backups: readonly StoredBackup[]): string | undefined {
  const stored = backups.filter((it) => hasManifest(it) || it.artifact !== undefined);
  return encryptedLast(
    stored.map((it) => ({
      key: it.key,
      sequence: hasManifest(it) ? sequenceOf(it.manifest) : undefined,
    })),
  );
}

/**
 * Like `newestIfEncrypted`, for a writer that could not read the manifests. Undefined if the keys
 * cannot be listed either, because a missing backup is worse than a plain one.
 */
export async function newestKeyIfEncrypted(
  destination: Destination,
  prefix: string,
): Promise<string | undefined> {
  try {
    return encryptedLast(await Array.fromAsync(destination.list(prefix, { isShallow: true })));
  } catch (error) {
    if (!(error instanceof BackupError) || isOf(error, ["Interrupted"])) throw error;
    return undefined;
  }
}

/** Without a sequence, the time in the key gives the order. */
function encryptedLast(
  objects: readonly { readonly key: string; readonly sequence?: number | undefined }[],
): string | undefined {
  const backups = objects.flatMap(({ key, sequence }) => {
    const name = parseArtifactKey(key);
    return name ? { key, order: sequence ?? name.timeMs, isEncrypted: name.isEncrypted } : [];
  });
  const lastOrder = backups.reduce((most, { order }) => Math.max(most, order), 0);
  return backups.find(({ order, isEncrypted }) => order === lastOrder && isEncrypted)?.key;
}
