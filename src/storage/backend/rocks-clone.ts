// Clones a RocksDB folder, using hard links where possible.

import { link, mkdir, open, readdir } from "node:fs/promises";
import { join } from "node:path";

/** Files that RocksDB writes once and never changes: two folders may share them. */
const writtenOnce = /\.(sst|blob)$/;
/** Each read and write waits for a thread of the pool, so small chunks are slow on a busy machine. */
const chunkBytesMax = 16 << 20;

/**
 * Clones the closed engine `from` into `to`, which must not exist. Data files are hard-linked if
 * the file system allows it. Everything else is copied. The clone is durable when this resolves.
 * Rejects with the system's error.
 */
export async function cloneRocksEngine(from: string, to: string): Promise<void> {
  await mkdir(to, { mode: 0o700 });
  for (const entry of await readdir(from, { withFileTypes: true })) {
    if (!entry.isFile() || entry.name === "LOCK" || /^LOG/.test(entry.name)) continue;
    const source = join(from, entry.name);
    const target = join(to, entry.name);
    if (writtenOnce.test(entry.name) && (await linked(source, target))) continue;
    await copyDurably(source, target);
  }
  await sync(to);
}

/** Node's copyFile calls fchown, for which systemd kills a unit with SystemCallFilter=~@privileged. */
async function copyDurably(source: string, target: string): Promise<void> {
  await using from = await open(source, "r");
  const { mode, size } = await from.stat();
  await using to = await open(target, "wx", mode);
  const chunk = Buffer.allocUnsafeSlow(Math.min(size, chunkBytesMax));
  // What a short write leaves is read again.
  for (let position = 0; ;) {
    const { bytesRead } = await from.read(chunk, { position });
    if (bytesRead === 0) break;
    position += (await to.write(chunk, 0, bytesRead)).bytesWritten;
  }
  await to.sync();
}

async function linked(source: string, target: string): Promise<boolean> {
  try {
    await link(source, target);
    return true;
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (["EPERM", "EXDEV", "EMLINK", "ENOTSUP", "ENOSYS", "EOPNOTSUPP"].includes(code ?? "")) {
      return false;
    }
    throw error;
  }
}

async function sync(path: string): Promise<void> {
  const file = await open(path, "r");
  try {
    await file.sync();
  } finally {
    await file.close();
  }
}
