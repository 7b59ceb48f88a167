// flock(2), with which etcd locks its database. Node has no call for it.

import { closeSync, openSync } from "node:fs";
import { constants } from "node:os";
import { getSystemErrorMessage } from "node:util";
import type { LockFile } from "../server/index.ts";
import { loadKoffi } from "./koffi.ts";

const exclusive = 2;
const withoutWaiting = 4;

export const lockFile: LockFile = (path) => {
  const koffi = loadKoffi();
  const flock = koffi.load(null).func("int flock(int fd, int operation)");
  const fd = openSync(path, "r");
  if (flock(fd, exclusive | withoutWaiting) === 0) return { [Symbol.dispose]: () => closeSync(fd) };
  const errno = koffi.errno();
  closeSync(fd);
  if (errno === constants.errno.EWOULDBLOCK) return undefined;
  throw new Error(`cannot lock ${path}: ${getSystemErrorMessage(-errno)}`);
};
