// The two kinds of locks that etcd takes. Node has no call for them.

import { closeSync, openSync } from "node:fs";
import { constants } from "node:os";
import { getSystemErrorMessage } from "node:util";
import type { FileLocks } from "../../server/index.ts";
import { loadKoffi } from "../koffi.ts";

/** From sys/file.h and fcntl.h. */
const exclusiveAtOnce = 2 | 4;
const getLock = 36;
const LockType = { read: 0, none: 2 } as const;
/** `struct flock` on x64 and arm64. It begins with the type. Zeros in the rest mean the whole file. */
const lockBytes = 32;

const failure = (path: string, errno: number): Error =>
  new Error(`cannot lock ${path}: ${getSystemErrorMessage(-errno)}`);

export const fileLocks: FileLocks = {
  take(path) {
    const koffi = loadKoffi();
    const flock = koffi.load(null).func("int flock(int fd, int operation)");
    const fd = openSync(path, "r");
    if (flock(fd, exclusiveAtOnce) === 0) return { [Symbol.dispose]: () => closeSync(fd) };
    const errno = koffi.errno();
    closeSync(fd);
    if (errno === constants.errno.EWOULDBLOCK) return undefined;
    throw failure(path, errno);
  },

  hasWriter(path) {
    const koffi = loadKoffi();
    const fcntl = koffi.load(null).func("int fcntl(int fd, int command, void *lock)");
    const lock = Buffer.alloc(lockBytes);
    lock.writeInt16LE(LockType.read);
    const fd = openSync(path, "r");
    const errno = fcntl(fd, getLock, lock) === 0 ? 0 : koffi.errno();
    closeSync(fd);
    if (errno !== 0) throw failure(path, errno);
    return lock.readInt16LE() !== LockType.none;
  },
};
