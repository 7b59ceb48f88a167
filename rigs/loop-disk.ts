// A real ext4 file system on a loop device, for power-loss tests.

import { type ChildProcess, execFileSync, spawn } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { mayMount } from "./may-mount.ts";

/**
 * Mounted in the mount namespace of a child that exits with this process, so no mount is leaked.
 */
export class LoopDisk {
  readonly #image: string;
  readonly #mount: string;
  #holder: ChildProcess | undefined;

  constructor(dir: string, sizeBytes: number) {
    this.#image = path.join(dir, "image");
    this.#mount = path.join(dir, "mount");
    fs.mkdirSync(this.#mount);
    fs.writeFileSync(this.#image, "");
    fs.truncateSync(this.#image, sizeBytes);
    run("mkfs.ext4", "-q", "-F", this.#image);
  }

  /** Mounts the file system and returns its path for this process. */
  async up(): Promise<string> {
    const script = 'mount -o loop "$0" "$1" && echo up && exec cat';
    const args = ["--mount", "--propagation", "private", "sh", "-c", script];
    const holder = spawn("unshare", [...args, this.#image, this.#mount], {
      stdio: ["pipe", "pipe", "inherit"],
    });
    this.#holder = holder;
    await new Promise<void>((resolve, reject) => {
      holder.stdout.once("data", () => resolve());
      holder.once("exit", () => reject(new Error("the file system could not be mounted")));
    });
    return `/proc/${holder.pid}/root${this.#mount}`;
  }

  /** Unmounts the file system. All its files must be closed. */
  async down(): Promise<void> {
    const holder = this.#holder;
    if (holder === undefined) return;
    this.#holder = undefined;
    const exited = new Promise((resolve) => holder.once("exit", resolve));
    holder.stdin?.end();
    await exited;
  }

  /** EXT4_IOC_SHUTDOWN without flushing the log: what was not synced is gone. */
  cutPower(mounted: string): void {
    const script = `my $flag = pack("L", 2); open(my $dir, "<", $ARGV[0]) or die "open: $!";
      defined ioctl($dir, 0x8004587d, $flag) or die "ioctl: $!"`;
    run("perl", "-e", script, mounted);
  }
}

function run(program: string, ...args: string[]): void {
  execFileSync(program, args, { stdio: ["ignore", "ignore", "pipe"] });
}

/** The reason to skip the test, or false. */
export function obstacle(): string | false {
  if (!mayMount()) return "needs the right to mount a file system";
  for (const program of ["mkfs.ext4", "mount", "unshare", "perl"]) {
    try {
      execFileSync("sh", ["-c", `command -v ${program}`], { stdio: "ignore" });
    } catch {
      return `needs ${program}`;
    }
  }
  return fs.existsSync("/dev/loop-control") ? false : "needs loop devices";
}
