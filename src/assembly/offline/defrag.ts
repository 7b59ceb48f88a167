// Implements `etcdutl defrag`.

import { existsSync } from "node:fs";
import { lchown, readdir, stat } from "node:fs/promises";
import { join } from "node:path";
import { type DataDirPorts, readDataDir, snapDirOf } from "../../server/index.ts";
import { Backend, openRocksEngine } from "../../storage/backend/index.ts";
import { findEngineDir } from "../../storage/snapshot/index.ts";
import { exitDespite } from "../disk/engines.ts";
import { fileLocks } from "../disk/file-lock.ts";

/** Frees the space of compacted revisions in the folder of a stopped member. */
export async function defragDataDir(dataDir: string, ports: DataDirPorts): Promise<void> {
  // The log may be in a --wal-dir, so it is read only to explain a missing engine.
  const engineDir =
    (await findEngineDir(ports.disk, snapDirOf(dataDir))) ??
    (await readDataDir(dataDir, ports)).engineDir;
  if (engineDir === undefined) return;
  // RocksDB would refuse too, but only after it has renamed the running member's LOG.
  const lock = join(engineDir, "LOCK");
  if (existsSync(lock) && fileLocks.hasWriter(lock)) {
    throw new Error("a member runs on this directory: stop it, or use etcdctl defrag");
  }
  await using stack = new AsyncDisposableStack();
  stack.defer(() => keepOwner(engineDir));
  const engine = await openRocksEngine(engineDir, { onMerge: exitDespite });
  stack.defer(() => engine.close());
  const backend = await Backend.open({ ...ports, engine, onFatal: () => undefined });
  await backend.reclaim("offline");
  const fields = { path: engineDir, "current-db-size-bytes": await backend.sizeBytes() };
  ports.logger.info("finished defragmenting directory", fields);
}

/** The member's user must be able to read the files that a run under sudo has made. */
async function keepOwner(dir: string): Promise<void> {
  const { uid, gid } = await stat(dir);
  if (process.geteuid?.() !== 0 || uid === 0) return;
  for (const name of await readdir(dir)) await lchown(join(dir, name), uid, gid);
}
