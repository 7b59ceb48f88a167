/**
 * Gives what root creates in a storage to the owner of the folder that it is created in. That user
 * could otherwise not read the new records, and their backups and retention would fail.
 *
 * The owner can replace any path below the folder with a symbolic link at any moment. So the folder
 * is opened once, and both its owner and the place of the new entry are taken from that descriptor.
 * Wherever a link leads, a user gets only a new entry in a folder that is already theirs.
 */

import { constants, type Stats } from "node:fs";
import * as fs from "node:fs/promises";
import { basename, dirname } from "node:path";
import { codeOf } from "../../errors.ts";

const { O_DIRECTORY, O_NOFOLLOW, O_RDONLY, S_IWGRP } = constants;
export const folderMode = 0o750;
const fileMode = 0o640;

/** Errors where root may not change owners: on NFS, without CAP_CHOWN, or in a user namespace. */
const noChown = new Set(["EPERM", "EINVAL", "ENOSYS", "ENOTSUP", "EOPNOTSUPP"]);

/** Opens a new file for writing. Rejects with the system's error, also if the file exists. */
export async function createFile(path: string): Promise<fs.FileHandle> {
  await using place = await inOthersFolder(path);
  const file = await fs.open(place?.path ?? path, "wx", fileMode);
  try {
    if (place !== undefined) await give(file, place.folder);
    return file;
  } catch (error) {
    await file.close();
    throw error;
  }
}

/** Rejects with the system's error, also if the folder exists. */
export async function createFolder(path: string): Promise<void> {
  await using place = await inOthersFolder(path);
  await fs.mkdir(place?.path ?? path, folderMode);
  if (place === undefined) return;
  await using created = await fs.open(place.path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW);
  // The owner may have renamed one of root's older folders to this name.
  if ((await fs.readdir(pathOf(created))).length > 0) return;
  // In a folder of root, the group is the one that writes.
  if ((await give(created, place.folder)) && place.folder.uid === 0)
    await created.chmod((await created.stat()).mode | S_IWGRP);
}

interface PlaceInFolder extends AsyncDisposable {
  /** Leads into the opened folder, whatever has become of that folder's own path. */
  readonly path: string;
  readonly folder: Stats;
}

const pathOf = ({ fd }: fs.FileHandle): string => `/proc/self/fd/${fd}`;

/** Undefined unless root runs this, and the path's folder is another user's or group's to write. */
async function inOthersFolder(path: string): Promise<PlaceInFolder | undefined> {
  if (process.geteuid?.() !== 0) return undefined;
  await using stack = new AsyncDisposableStack();
  const handle = stack.use(await fs.open(dirname(path), O_RDONLY | O_DIRECTORY));
  const folder = await handle.stat();
  const isGroups = folder.gid !== 0 && (folder.mode & S_IWGRP) !== 0;
  if (folder.uid === 0 && !isGroups) return undefined;
  return Object.assign(stack.move(), { path: `${pathOf(handle)}/${basename(path)}`, folder });
}

/** Resolves to false if that is not allowed. The backup matters more, so it goes on. */
async function give(entry: fs.FileHandle, { uid, gid }: Stats): Promise<boolean> {
  const present = await entry.stat();
  try {
    if (present.uid !== uid || present.gid !== gid) await entry.chown(uid, gid);
    return true;
  } catch (error) {
    if (noChown.has(codeOf(error) ?? "")) return false;
    throw error;
  }
}
