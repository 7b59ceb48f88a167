/**
 * Selects and switches the engine's folder under `member/snap`, which the file CURRENT names. See
 * src/storage/snapshot/DESIGN.md#the-engine-folder.
 */
import type { Index } from "../../core/types.ts";
import type { Disk } from "../../ports/index.ts";
import { droppedSuffix, isReceivedName, receivedName } from "./snap-files.ts";
import { SnapshotError } from "./types.ts";

const currentName = "CURRENT";
const firstName = "db";
const pattern = /^db(\.[0-9a-f]{16})?$/;

const engineName = (index: Index): string => `db.${index.toString(16).padStart(16, "0")}`;

/**
 * Returns the absolute path of the engine's folder, which may not exist yet, and the names that
 * `snapDir` had. Removes unfinished imports and downloads, and leftovers of `dropEngineDir`. Other
 * engines stay until `settleEngineDir`. Rejects with SnapshotError "foreign" if `db` is a file (an
 * etcd data directory), or "corrupt" if CURRENT is invalid.
 */
export async function chooseEngineDir(
  disk: Disk,
  snapDir: string,
): Promise<{ readonly dir: string; readonly names: readonly string[] }> {
  await disk.mkdir(snapDir);
  const current = await currentEngine(disk, snapDir);
  // A killed process may have renamed CURRENT without a sync. Make it durable before deleting.
  await disk.syncDir(snapDir);
  const names = await disk.list(snapDir);
  for (const name of names) {
    // On a full disk the engine opens only when these are gone.
    const isUnfinished = name !== current && isEngine(name) && names.includes(receivedBy(name));
    const isLeftover = name.endsWith(droppedSuffix) || name.endsWith(".tmp");
    if (isUnfinished || isLeftover) await disk.removeAll(`${snapDir}/${name}`);
  }
  return { dir: `${snapDir}/${current}`, names };
}

/**
 * Call once the engine in `dir` is known to match the log. Rewrites CURRENT if it was lost, and
 * removes the previous engines. Reports whether received databases are left.
 */
export async function settleEngineDir(
  disk: Disk,
  snapDir: string,
  dir: string,
): Promise<{ readonly hasReceived: boolean }> {
  const current = dir.slice(snapDir.length + 1);
  const names = await disk.list(snapDir);
  if (current !== firstName && !names.includes(currentName)) {
    await writeCurrent(disk, snapDir, current);
  }
  for (const name of names) {
    if (isEngine(name) && name !== current) await disk.removeAll(`${snapDir}/${name}`);
  }
  return { hasReceived: names.some(isReceivedName) };
}

/**
 * The engine's folder, without changing anything; undefined when no engine was made yet. Rejects
 * as `chooseEngineDir`.
 */
export async function findEngineDir(disk: Disk, snapDir: string): Promise<string | undefined> {
  if (!(await disk.exists(snapDir))) return undefined;
  const dir = `${snapDir}/${await currentEngine(disk, snapDir)}`;
  return (await disk.exists(dir)) ? dir : undefined;
}

async function currentEngine(disk: Disk, snapDir: string): Promise<string> {
  const names = await disk.list(snapDir);
  if (names.includes(firstName) && (await isEtcdSnapDir(disk, snapDir))) {
    throw new SnapshotError(
      "foreign",
      `${snapDir}/${firstName} is a file: this data directory was made by a real etcd. To convert it, ` +
        "start the member with --quoin-convert-data-dir. etcd cannot open it afterwards",
    );
  }
  if (!names.includes(currentName)) return newestEngine(names);
  const current = await readCurrent(disk, snapDir);
  if (current !== firstName && !names.includes(current)) {
    throw new SnapshotError(
      "corrupt",
      `${snapDir}/${currentName} names ${current}, which is missing`,
    );
  }
  return current;
}

/** Infers the current engine when CURRENT is missing. Returns `db` for a new folder. */
function newestEngine(names: readonly string[]): string {
  const engines = names.filter(isEngine).sort();
  const used = engines.filter((name) => !names.includes(receivedBy(name)));
  return used.at(-1) ?? engines.at(-1) ?? firstName;
}

export const isEngine = (name: string): boolean => pattern.test(name);

/** The received file that the engine `db.<index>` is imported from; `db` has none. */
const receivedBy = (engine: string): string => receivedName(engine.slice(firstName.length + 1));

/**
 * Deletes the current, closed engine to free space for importing a fully received database. After a
 * crash, even during that import, boot chooses an empty engine and imports again.
 */
export async function dropEngineDir(disk: Disk, snapDir: string, dir: string): Promise<void> {
  await disk.remove(`${snapDir}/${currentName}`);
  await disk.syncDir(snapDir);
  // Rename first. Otherwise boot could choose a half-deleted engine, which does not open.
  const dropped = `${dir}${droppedSuffix}`;
  await disk.rename(dir, dropped);
  await disk.syncDir(snapDir);
  await disk.removeAll(dropped);
  // Without this the unfinished import, the only engine left, would be chosen.
  await writeCurrent(disk, snapDir, firstName);
}

/** Returns `db.<index>`, the folder to import a snapshot into, after removing any leftover. */
export async function prepareEngineDir(disk: Disk, snapDir: string, index: Index): Promise<string> {
  const dir = `${snapDir}/${engineName(index)}`;
  await disk.removeAll(dir);
  return dir;
}

/**
 * Makes `db.<index>` the engine's folder: durable when this resolves. The old one may be removed
 * once it is closed.
 */
export async function swapEngineDir(disk: Disk, snapDir: string, index: Index): Promise<void> {
  await disk.syncDir(snapDir);
  await writeCurrent(disk, snapDir, engineName(index));
}

async function writeCurrent(disk: Disk, snapDir: string, name: string): Promise<void> {
  const building = `${snapDir}/${currentName}.tmp`;
  await disk.remove(building);
  const file = await disk.open(building, { create: true });
  await file.write([Buffer.from(`${name}\n`)], 0);
  await file.sync();
  await file.close();
  await disk.rename(building, `${snapDir}/${currentName}`);
  await disk.syncDir(snapDir);
}

async function readCurrent(disk: Disk, snapDir: string): Promise<string> {
  const path = `${snapDir}/${currentName}`;
  const file = await disk.open(path, { readOnly: true });
  try {
    const name = Buffer.from(await file.read(0, 100))
      .toString("latin1")
      .trim();
    if (pattern.test(name)) return name;
    throw new SnapshotError(
      "corrupt",
      `${path} holds ${JSON.stringify(name)}, which is not the name of a database folder`,
    );
  } finally {
    await file.close();
  }
}

/**
 * Whether `db` is etcd's file. Beside CURRENT it is not: etcd creates an empty one even in a start
 * that fails.
 */
export async function isEtcdSnapDir(disk: Disk, snapDir: string): Promise<boolean> {
  try {
    await disk.list(`${snapDir}/${firstName}`);
    return false;
  } catch (error) {
    const isFile =
      (error as { code?: unknown }).code === "ENOTDIR" &&
      (await disk.exists(`${snapDir}/${firstName}`));
    return isFile && !(await disk.exists(`${snapDir}/${currentName}`));
  }
}
