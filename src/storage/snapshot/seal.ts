// A received bbolt file has no checksum of its own. It gets the sha256 that ends a file of `snapshot save`.

import { createHash } from "node:crypto";
import type { Disk, File } from "../../ports/index.ts";
import { readSha256 } from "./bolt/reader.ts";
import { SnapshotError } from "./types.ts";

const chunkBytes = 1024 * 1024;

export async function sha256Of(file: File, bytes: number, signal?: AbortSignal): Promise<Buffer> {
  const hash = createHash("sha256");
  const spare = Buffer.allocUnsafeSlow(Math.min(chunkBytes, bytes));
  for (let at = 0; at < bytes; at += chunkBytes) {
    signal?.throwIfAborted();
    hash.update(await file.read(at, Math.min(chunkBytes, bytes - at), spare));
  }
  return hash.digest();
}

/** The caller syncs the file. */
export async function seal(file: File): Promise<void> {
  const { databaseBytes, sha256 } = await readSha256(file);
  if (sha256 === undefined) await file.write([await sha256Of(file, databaseBytes)], databaseBytes);
}

/** Rejects with SnapshotError if the file has changed. One that an older release has received has no seal, and passes. */
export async function checkSeal(disk: Disk, path: string, signal?: AbortSignal): Promise<void> {
  const file = await disk.open(path, { readOnly: true });
  try {
    const { databaseBytes, sha256 } = await readSha256(file);
    if (sha256 === undefined || (await sha256Of(file, databaseBytes, signal)).equals(sha256))
      return;
    throw new SnapshotError("hash", `${path} has changed since it was received`);
  } finally {
    await file.close();
  }
}
