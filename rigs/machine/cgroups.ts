// Gives processes a share of the CPU, of the memory or of a disk, as Kubernetes and a cloud give one to each pod.

import { existsSync, mkdirSync, readFileSync, rmdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";

export type Command = readonly [string, ...string[]];

/** By the names of version 2. */
type Controller = "cpu" | "memory" | "io";

interface Hierarchy {
  readonly version: 1 | 2;
  /** Where new groups get the controller. */
  readonly parent: string;
  /** The group that this process is in. */
  readonly home: string;
}

export interface WriteLimit {
  readonly of: "bytes" | "operations";
  readonly perSecond: number;
}

const mount = "/sys/fs/cgroup";
/** The kernel's default, which Kubernetes keeps. */
const periodMicros = 100_000;
const procsOf = (group: string): string => join(group, "cgroup.procs");

/** In version 2, the groups of all controllers share a folder. So each needs its own number. */
let groupsCreated = 0;

function hierarchyOf(controller: Controller): Hierarchy {
  const own = readFileSync("/proc/self/cgroup", "utf8");
  const v1Name = controller === "io" ? "blkio" : controller;
  const v1 = new RegExp(`^\\d+:(?:\\w+,)*${v1Name}(?:,\\w+)*:(.*)$`, "m").exec(own)?.[1];
  if (v1 !== undefined) {
    // A container has its own group mounted, but sees the host's path.
    const top = join(mount, v1Name);
    const home = existsSync(join(top, v1)) ? join(top, v1) : top;
    return { version: 1, parent: home, home };
  }
  // In version 2, only the root can have both processes and children with controllers.
  const passedOn = readFileSync(join(mount, "cgroup.subtree_control"), "utf8").split(/\s/);
  if (!passedOn.includes(controller))
    throw new Error(`${mount} does not pass the controller "${controller}" on`);
  return { version: 2, parent: mount, home: join(mount, /^0::(.*)$/m.exec(own)?.[1] ?? "") };
}

/** A new group of one controller. Disposing of it, or the end of this process, moves its processes back. */
class Group implements Disposable {
  readonly #hierarchy: Hierarchy;
  readonly #folder: string;
  readonly #onExit = (): void => this[Symbol.dispose]();

  /** Throws if the machine does not allow it. */
  constructor(controller: Controller) {
    this.#hierarchy = hierarchyOf(controller);
    this.#folder = join(this.#hierarchy.parent, `quoin-${process.pid}-${groupsCreated++}`);
    mkdirSync(this.#folder);
    // First, so that the processes are not dying when they are moved.
    process.prependOnceListener("exit", this.#onExit);
  }

  add(pid: number): void {
    writeFileSync(procsOf(this.#folder), `${pid}`);
  }

  /** The command, changed to run in this group. */
  wrap(command: Command): Command {
    return ["sh", "-c", 'echo $$ >"$0" && exec "$@"', procsOf(this.#folder), ...command];
  }

  /** A process may be forking or dying, so this tries for a second. */
  [Symbol.dispose](): void {
    process.off("exit", this.#onExit);
    for (const untilMs = performance.now() + 1000; existsSync(this.#folder);) {
      try {
        for (const pid of readFileSync(procsOf(this.#folder), "utf8").match(/\d+/g) ?? [])
          writeFileSync(procsOf(this.#hierarchy.home), pid);
        rmdirSync(this.#folder);
      } catch (error) {
        if (performance.now() > untilMs) throw error;
      }
    }
  }

  protected get version(): 1 | 2 {
    return this.#hierarchy.version;
  }

  /** The path of the file that has these names in the two versions. */
  protected file(v1: string, v2: string): string {
    return join(this.#folder, this.version === 1 ? v1 : v2);
  }
}

const counterIn = (file: string, name: string): number =>
  Number(new RegExp(`^${name} (\\d+)`, "m").exec(readFileSync(file, "utf8"))?.[1] ?? 0);

class CpuGroup extends Group {
  constructor() {
    super("cpu");
  }

  limit(share: number): void {
    writeFileSync(this.file("cpu.cfs_quota_us", "cpu.max"), `${Math.round(share * periodMicros)}`);
  }

  throttledPeriods(): number {
    return counterIn(this.file("cpu.stat", "cpu.stat"), "nr_throttled");
  }
}

/** Groups of equal weight. */
export class CpuGroups implements Disposable {
  readonly #groups: CpuGroup[] = [];

  /** Moves each of these children into a new group. Throws if the machine does not allow that. */
  constructor(pids: readonly number[]) {
    try {
      for (const pid of pids) this.#create().add(pid);
    } catch (error) {
      this[Symbol.dispose]();
      throw error;
    }
  }

  /** The command, changed to run in a new group. */
  wrap(command: Command): Command {
    return this.#create().wrap(command);
  }

  /** Gives each group at most this share of one core, as a container's CPU limit does. */
  limit(share: number): void {
    for (const group of this.#groups) group.limit(share);
  }

  /** The number of periods in which a group reached its limit. */
  throttledPeriods(): number {
    return this.#groups.reduce((sum, group) => sum + group.throttledPeriods(), 0);
  }

  [Symbol.dispose](): void {
    for (const group of this.#groups.splice(0)) group[Symbol.dispose]();
  }

  #create(): CpuGroup {
    const group = new CpuGroup();
    this.#groups.push(group);
    return group;
  }
}

/** A container's memory limit, without swap. Start a process in it: one that is added keeps its pages outside. */
export class MemoryGroup extends Group {
  constructor(limitBytes: number) {
    super("memory");
    writeFileSync(this.file("memory.limit_in_bytes", "memory.max"), `${limitBytes}`);
    const swap = this.file("memory.swappiness", "memory.swap.max");
    if (existsSync(swap)) writeFileSync(swap, "0");
  }

  /** Includes the page cache. */
  peakBytes(): number {
    return Number(readFileSync(this.file("memory.max_usage_in_bytes", "memory.peak"), "utf8"));
  }

  /** What Kubernetes shows and evicts by: the group's memory without its inactive file pages. */
  workingSetBytes(): number {
    const used = Number(readFileSync(this.file("memory.usage_in_bytes", "memory.current"), "utf8"));
    const inactive = this.version === 1 ? "total_inactive_file" : "inactive_file";
    return used - counterIn(this.file("memory.stat", "memory.stat"), inactive);
  }

  /** How many processes the kernel has killed for lack of memory. */
  kills(): number {
    return counterIn(this.file("memory.oom_control", "memory.events"), "oom_kill");
  }
}

/**
 * A volume's limit on writes. Start a process in it: version 2 charges a file's cached pages to the
 * group that first wrote it. Version 1 limits only what the process itself syncs or writes directly.
 */
export class DiskGroup extends Group {
  readonly #device: string;

  /** `device` is MAJOR:MINOR. */
  constructor(device: string) {
    super("io");
    this.#device = device;
  }

  /** Applies until the result is disposed. */
  limit({ of, perSecond }: WriteLimit): Disposable {
    const unit = of === "bytes" ? "bps" : "iops";
    const file = this.file(`blkio.throttle.write_${unit}_device`, "io.max");
    const set = (rate: number | undefined): void => {
      const setting = this.version === 1 ? (rate ?? 0) : `w${unit}=${rate ?? "max"}`;
      writeFileSync(file, `${this.#device} ${setting}`);
    };
    set(perSecond);
    return { [Symbol.dispose]: () => set(undefined) };
  }
}
