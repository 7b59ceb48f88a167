// Makes every sync of a process slow, by a preloaded library. It needs a C compiler, but no root.

import { execFileSync, spawnSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";

/** The delay is the size of the control file, so a change is atomic and needs no parsing. */
const source = `
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <time.h>

static void delay(void) {
  struct stat control;
  if (stat(CONTROL, &control) != 0 || control.st_size == 0) return;
  char name[16];
  if (prctl(PR_GET_NAME, name) != 0 || !strstr(name, THREAD)) return;
  struct timespec left = {control.st_size / 1000, control.st_size % 1000 * 1000000};
  while (nanosleep(&left, &left) != 0) {}
}

#define SLOW(type, name, syncs, parameters, arguments) \\
  type name parameters { \\
    static type (*real) parameters; \\
    if (!real) real = dlsym(RTLD_NEXT, #name); \\
    if (syncs) delay(); \\
    return real arguments; \\
  }
#define DSYNC (fcntl(fd, F_GETFL) & O_DSYNC)

SLOW(int, fsync, 1, (int fd), (fd))
SLOW(int, fdatasync, 1, (int fd), (fd))
SLOW(ssize_t, pwrite, DSYNC, (int fd, const void *p, size_t n, off_t at), (fd, p, n, at))
SLOW(ssize_t, pwrite64, DSYNC, (int fd, const void *p, size_t n, off64_t at), (fd, p, n, at))
SLOW(ssize_t, pwritev, DSYNC, (int fd, const struct iovec *p, int n, off_t at), (fd, p, n, at))
SLOW(ssize_t, pwritev64, DSYNC, (int fd, const struct iovec *p, int n, off64_t at), (fd, p, n, at))
`;

/**
 * Delays fsync, fdatasync and positioned writes to O_DSYNC descriptors, in the calling thread.
 * Go does not call the C library, so this has no effect on etcd.
 */
export class SlowDisk {
  /** The variables for the process, as in `member.start({ env: disk.env })`. */
  readonly env: Readonly<Record<string, string>>;
  readonly #control: string;

  /**
   * Keeps its files in a new folder in `dir`. The disk begins without a delay. It delays only the
   * threads whose name contains `thread`.
   */
  constructor(dir: string, thread = "") {
    const home = fs.mkdtempSync(path.resolve(dir, "slow-disk-"));
    const library = path.join(home, "slow-disk.so");
    this.#control = path.join(home, "delay");
    fs.writeFileSync(this.#control, "");
    const control = `-DCONTROL=${JSON.stringify(this.#control)}`;
    const only = `-DTHREAD=${JSON.stringify(thread)}`;
    const args = ["-shared", "-fPIC", control, only, "-o", library, "-x", "c", "-", "-ldl"];
    execFileSync("cc", args, { input: source });
    this.env = { LD_PRELOAD: library };
  }

  /** Each sync that begins from now on takes so much longer. 0 ends the delays. */
  setDelay(delayMs: number): void {
    fs.truncateSync(this.#control, delayMs);
  }
}

/** The reason to skip the test, or false. */
export function obstacle(): string | false {
  return spawnSync("cc", ["--version"]).status !== 0 && "needs a C compiler";
}
