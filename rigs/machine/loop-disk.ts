// A real file system on a loop device, for tests of power losses and hung disks.

import { type ChildProcess, execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";
import path from "node:path";
import { mayMount } from "./may-mount.ts";

export type FileSystem = "ext4" | "xfs";

/**
 * Mounted in the mount namespace of a child that exits with this process, so no mount is leaked.
 */
export class LoopDisk {
  readonly #image: string;
  readonly #mount: string;
  #holder: ChildProcess | undefined;
  /** Set from a freeze until its thaw. The end of the process's input thaws the file system. */
  #freezer: { readonly child: ChildProcess; readonly exit: Promise<unknown> } | undefined;

  constructor(dir: string, sizeBytes: number, type: FileSystem = "ext4") {
    this.#image = path.join(dir, "image");
    this.#mount = path.join(dir, "mount");
    fs.mkdirSync(this.#mount);
    fs.writeFileSync(this.#image, "");
    fs.truncateSync(this.#image, sizeBytes);
    run(`mkfs.${type}`, "-q", type === "ext4" ? "-F" : "-f", this.#image);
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

  /** MAJOR:MINOR of the loop device, while it is mounted. */
  get device(): string {
    const mounts = fs.readFileSync(`/proc/${this.#holder?.pid}/mountinfo`, "utf8").split("\n");
    const device = mounts.map((line) => line.split(" ")).find((it) => it[4] === this.#mount)?.[2];
    if (device === undefined) throw new Error("the file system is not mounted");
    return device;
  }

  /** A counter of the device, which does not begin at 0. */
  writtenBytes(): number {
    return 512 * this.#counter(6);
  }

  /** The read requests that the device has completed, and their bytes. They do not begin at 0 either. */
  reads(): { readonly count: number; readonly bytes: number } {
    return { count: this.#counter(0), bytes: 512 * this.#counter(2) };
  }

  #counter(column: number): number {
    const counters = fs.readFileSync(`/sys/dev/block/${this.device}/stat`, "utf8");
    return Number(counters.trim().split(/ +/)[column]);
  }

  /**
   * Blocks every write until `thaw` or `down`, the end of this process, or `limitSeconds`.
   * A blocked process does not even end by SIGKILL, so thaw before you wait for its end.
   */
  async freeze(limitSeconds = 300): Promise<void> {
    if (this.#holder === undefined || this.#freezer !== undefined) {
      throw new Error("the file system is not mounted, or is frozen already");
    }
    // fsfreeze takes any folder, so without the first test it could freeze the machine's own disk.
    const script = `trap "" PIPE; [ "$(stat -c %d .)" != "$(stat -c %d ..)" ] || exit
      fsfreeze -f . || exit; echo frozen; timeout "$0" cat; exec fsfreeze -u .`;
    const child = spawn("sh", ["-c", script, String(limitSeconds)], {
      cwd: `/proc/${this.#holder.pid}/root${this.#mount}`,
      // In its own process group, a signal to the test's group cannot end it before the thaw.
      detached: true,
      // Nor may the test runner.
      env: { ...process.env, TEST_MARK: "spared" },
      stdio: ["pipe", "pipe", "inherit"],
    });
    const exit = once(child, "exit");
    this.#freezer = { child, exit };
    await Promise.race([once(child.stdout, "data"), exit]);
    if (child.exitCode !== null) throw new Error("the file system could not be frozen");
  }

  /** Does nothing if the file system is not frozen. */
  async thaw(): Promise<void> {
    this.#freezer?.child.stdin?.destroy();
    await this.#freezer?.exit;
    this.#freezer = undefined;
  }

  /** Thaws and unmounts the file system. All its files must be closed. */
  async down(): Promise<void> {
    await this.thaw();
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
export function obstacle(type: FileSystem = "ext4"): string | false {
  if (!mayMount()) return "needs the right to mount a file system";
  for (const program of [`mkfs.${type}`, "mount", "unshare", "perl", "fsfreeze", "setpriv"]) {
    try {
      execFileSync("sh", ["-c", `command -v ${program}`], { stdio: "ignore" });
    } catch {
      return `needs ${program}`;
    }
  }
  return fs.existsSync("/dev/loop-control") ? false : "needs loop devices";
}
