// Checks that the data directory is writable, and says what to do if it is not.

import { open, rm } from "node:fs/promises";
import { join, relative } from "node:path";
import { getSystemErrorMessage } from "node:util";
import { errorOf, isDiskFull } from "../../lib/caught.ts";
import type { Disk } from "../../ports/index.ts";
import { BootError, type MemberOptions, walDirOf } from "../../server/index.ts";

type Folders = Pick<MemberOptions, "dataDir" | "walDir" | "initialClusterState">;

/** Creates the folder if needed and writes a test file. Throws an error with the cause and advice. */
export async function openDataFolder(disk: Disk, folders: Folders): Promise<void> {
  const { dataDir } = folders;
  const probe = join(dataDir, ".touch");
  try {
    await disk.mkdir(dataDir);
    await (await open(probe, "w", 0o600)).close();
    await rm(probe);
  } catch (error) {
    // A member must start on a full disk, so that clients can delete data.
    if (isDiskFull(error)) return;
    const { code } = error as NodeJS.ErrnoException;
    const isJoining = folders.initialClusterState === "existing";
    if (code === "EACCES" && isJoining && (await hasNoData(disk, folders))) {
      const mount = "if a disk should be mounted there, mount it. Otherwise ";
      throw new BootError("join", withAdvice(errorOf(error), mount), error);
    }
    throw new Error(withAdvice(errorOf(error)), { cause: error });
  }
}

/**
 * Whether the data directory is certainly absent. On a node that was installed again, the kubelet
 * makes a local volume anew, empty and for root alone. The operator replaces a voter that exits as
 * one without data, so a folder that cannot be searched must not count.
 *
 * A node that has failed to mount its disk shows the same empty folder. The operator keeps the
 * replaced member's volume, so that mistake destroys no data.
 */
async function hasNoData(disk: Disk, folders: Folders): Promise<boolean> {
  const mayExist = (path: string): Promise<boolean> => disk.exists(path).catch(() => true);
  return !(await mayExist(folders.dataDir)) && !(await mayExist(walDirOf(folders)));
}

/** The message of a failed start. The test file does not prove access to subfolders or to a --wal-dir. */
export function startFailureText(caught: unknown, { dataDir, walDir = dataDir }: Folders): string {
  const error: NodeJS.ErrnoException = errorOf(caught);
  const { code, path, message } = error;
  // RocksDB's errors have no code.
  if (/^While lock file: .*: Resource temporarily unavailable$/.test(message)) {
    return `another process uses ${dataDir}; stop it first, or give this member its own --data-dir (${message})`;
  }
  if (code !== "EACCES" || path === undefined) return message;
  const isOfData = [dataDir, walDir].some((it) => !relative(it, path).startsWith(".."));
  return isOfData ? withAdvice(error) : message;
}

function withAdvice(
  { code, errno, syscall, path, message }: NodeJS.ErrnoException,
  firstAdvice = "",
): string {
  const why = errno === undefined ? message : `${syscall} ${path}: ${getSystemErrorMessage(errno)}`;
  const advice =
    code === "EACCES"
      ? `run \`chown -R ${process.getuid?.()}:${process.getgid?.()}\` on the directory or its volume, ` +
        "or start the member as the owner. For a container, see docs/docker.md#a-volume-of-another-user"
      : "make it a folder that this user can write to, or give another --data-dir";
  return `cannot access data directory: ${why}; ${firstAdvice}${advice}`;
}
