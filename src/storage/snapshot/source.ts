// Reads the snapshot of a restore once, from a file or a stream, and checks it meanwhile.

import { awaitedLater, type File } from "../../ports/index.ts";
import type { BackendMeta } from "../backend/index.ts";
import { Arrival } from "./arrival.ts";
import { BoltReader, readSha256 } from "./bolt/reader.ts";
import { type ImportChanges, type ImportTarget, importArrival, importSnapshot } from "./import.ts";
import { withUnpacked } from "./packed.ts";
import { sha256Of } from "./seal.ts";
import { SnapshotError, type SnapshotRestoreOptions } from "./types.ts";

type Source = Pick<
  SnapshotRestoreOptions,
  "disk" | "path" | "stream" | "skipHashCheck" | "signal" | "progress"
>;

/** A wrong hash is reported in place of the damage that it causes. `scratchDir` must exist. */
export function importChecked(
  source: Source,
  scratchDir: string,
  target: ImportTarget,
  changes: ImportChanges,
): Promise<BackendMeta> {
  const { disk, path, stream } = source;
  if (stream !== undefined) return importStream(source, stream, scratchDir, target, changes);
  return withUnpacked(disk, path, { ...source, scratchDir }, (plain) =>
    importFile({ ...source, disk: plain }, target, changes),
  );
}

/** Damaged rows can fail any decoder. An abort or an error of the system has another cause. */
const mayBeDamage = (error: unknown, signal: AbortSignal | undefined): boolean =>
  signal?.aborted !== true && !(error instanceof Error && "syscall" in error);

async function importStream(
  { disk, path, signal }: Source,
  stream: AsyncIterable<Uint8Array>,
  scratchDir: string,
  target: ImportTarget,
  changes: ImportChanges,
): Promise<BackendMeta> {
  const file = await disk.open(`${scratchDir}/arriving`, { create: true });
  const chunks = stream[Symbol.asyncIterator]();
  const arrival = new Arrival(chunks, file, path);
  try {
    await disk.remove(file.path);
    await arrival.reachRevisions();
    return await importArrival(arrival, target, changes);
  } catch (error) {
    if (mayBeDamage(error, signal)) await arrival.finish(false);
    throw error;
  } finally {
    await Promise.all([chunks.return?.(), file.close()]);
  }
}

/** The hash reads the file in order beside the import, which may have to jump. */
async function importFile(
  { disk, path, skipHashCheck, signal }: Source,
  target: ImportTarget,
  changes: ImportChanges,
): Promise<BackendMeta> {
  await (await BoltReader.open(disk, path)).close();
  if (skipHashCheck === true) return await importSnapshot(disk, path, target, changes);
  const file = await disk.open(path, { readOnly: true });
  const failed = new AbortController();
  let hashing: Promise<void> | undefined;
  try {
    const { databaseBytes, sha256 } = await readSha256(file);
    if (sha256 === undefined) throw missingHash(path);
    const ended = AbortSignal.any([failed.signal, ...(signal ? [signal] : [])]);
    hashing = awaitedLater(checkHash(file, databaseBytes, sha256, ended));
    const meta = await importSnapshot(disk, path, target, changes);
    await hashing;
    return meta;
  } catch (error) {
    if (mayBeDamage(error, signal)) await hashing;
    throw error;
  } finally {
    failed.abort();
    await hashing?.catch(() => undefined);
    await file.close();
  }
}

const missingHash = (path: string): SnapshotError =>
  new SnapshotError(
    "hash",
    `snapshot missing hash but --skip-hash-check=false: ${path} does not end with the sha256 ` +
      "that `snapshot save` writes. Nothing was left behind. If it was copied from etcd's data " +
      "folder (member/snap/db), add --skip-hash-check",
  );

async function checkHash(
  file: File,
  bytes: number,
  sha256: Uint8Array,
  signal: AbortSignal,
): Promise<void> {
  const found = (await sha256Of(file, bytes, signal)).toString("hex");
  const expected = Buffer.from(sha256).toString("hex");
  if (found === expected) return;
  throw new SnapshotError(
    "hash",
    `expected sha256 ${expected}, got ${found}: ${file.path} changed after it was saved. Nothing was ` +
      "left behind. Use another copy of it, or another snapshot",
  );
}
