// Finds a snapshot that was copied to `member/snap/db`, as some guides for etcd do. The member would
// otherwise start with its old data (src/storage/snapshot/DESIGN.md#the-engine-folder).

import { createHash } from "node:crypto";
import { createReadStream } from "node:fs";
import { stat } from "node:fs/promises";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { asBuffer } from "../../lib/bytes/bytes.ts";
import type { Disk } from "../../ports/index.ts";
import { BootError, snapDirOf } from "../../server/index.ts";
import {
  decodeMetaPage,
  isEngine,
  isEtcdSnapDir,
  SnapshotRevisions,
  unpacked,
} from "../../storage/snapshot/index.ts";

/** An engine may have thousands of these. */
const tablePattern = /^\d{6,}\.sst$/;
/** A saved snapshot has whole pages, at least four, and then a sha256. */
const hasSavedSize = (bytes: number): boolean => bytes > 4 * 4096 && bytes % 4096 === 32;

/** Call before the conversion and `boot`. Changes nothing. */
export async function refuseCopiedSnapshot(disk: Disk, dataDir: string): Promise<void> {
  const path = await findCopy(disk, dataDir);
  if (path === undefined) return;
  throw new BootError(
    "half",
    `${path} is a snapshot, and copying it there does not restore it; nothing was changed. ` +
      `Move that file out of ${dataDir}. To restore it, also move the data dir and any --wal-dir aside, ` +
      `and run \`etcdutl snapshot restore FILE --data-dir ${dataDir}\` with this member's name, cluster flags and --wal-dir`,
  );
}

async function findCopy(disk: Disk, dataDir: string): Promise<string | undefined> {
  // The boot reports a folder that cannot be read.
  const namesIn = (dir: string): Promise<string[]> => disk.list(dir).catch(() => []);
  const snapDir = snapDirOf(dataDir);
  for (const engine of (await namesIn(snapDir)).filter(isEngine)) {
    for (const name of await namesIn(join(snapDir, engine))) {
      const path = join(snapDir, engine, name);
      if (!tablePattern.test(name) && (await isSnapshot(path))) return path;
    }
  }
  const db = join(snapDir, "db");
  if (!(await isSnapshot(db))) return undefined;
  const { size } = await stat(db);
  // A copy that etcd has run on is its database, and the conversion judges it.
  if (await isEtcdSnapDir(disk, snapDir)) return (await isAsSaved(db, size)) ? db : undefined;
  // A failed start of etcd leaves a database without keys.
  return hasSavedSize(size) || (await hasKeys(disk, db).catch(() => true)) ? db : undefined;
}

/** Whether the file still ends with its sha256. A restore cuts that off, and a start of etcd outdates it. */
async function isAsSaved(path: string, size: number): Promise<boolean> {
  if (!hasSavedSize(size)) return false;
  const hash = createHash("sha256");
  const start = size - 32;
  for await (const chunk of createReadStream(path, { end: start - 1 })) hash.update(chunk);
  return hash.digest().equals(await buffer(createReadStream(path, { start })));
}

/** Whether `path` is a file of bbolt, packed or not. */
async function isSnapshot(path: string): Promise<boolean> {
  const found = await stat(path).catch(() => undefined);
  if (found === undefined || !found.isFile() || found.size === 0) return false;
  try {
    const chunks = createReadStream(path)[Symbol.asyncIterator]();
    for await (const start of unpacked(path, (await chunks.next()).value, chunks)) {
      return decodeMetaPage(asBuffer(start)) !== undefined;
    }
    return false;
  } catch (error) {
    // A snapshot has mode 0600, so only root can read root's copy.
    return (error as NodeJS.ErrnoException).code === "EACCES" && hasSavedSize(found.size);
  }
}

async function hasKeys(disk: Disk, path: string): Promise<boolean> {
  await using file = await SnapshotRevisions.open(disk, path, path);
  if (!(await file.has("key"))) return false;
  for await (const rows of file.rows("key")) if (rows.length > 0) return true;
  return false;
}
