// Gives processes a share of the CPU of their own, as Kubernetes gives one to each pod.

import { existsSync, mkdirSync, readFileSync, rmdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";

export type Command = readonly [string, ...string[]];

const mount = "/sys/fs/cgroup";
/** The kernel's default, which Kubernetes keeps. */
const periodMicros = 100_000;
const procsOf = (group: string): string => join(group, "cgroup.procs");

/** Where new groups get the CPU controller, and the group that this process is in. */
function cpuHierarchy(): { readonly parent: string; readonly home: string } {
  const own = readFileSync("/proc/self/cgroup", "utf8");
  const v1 = /^\d+:(?:\w+,)*cpu(?:,\w+)*:(.*)$/m.exec(own)?.[1];
  if (v1 !== undefined) {
    // A container has its own group mounted, but sees the host's path.
    const home = existsSync(join(mount, "cpu", v1)) ? join(mount, "cpu", v1) : join(mount, "cpu");
    return { parent: home, home };
  }
  // In version 2, only the root can have both processes and children with controllers.
  if (!/\bcpu\b/.test(readFileSync(join(mount, "cgroup.subtree_control"), "utf8")))
    throw new Error(`${mount} passes no CPU controller on`);
  return { parent: mount, home: join(mount, /^0::(.*)$/m.exec(own)?.[1] ?? "") };
}

/** Groups of equal weight. Disposing of them, or the end of this process, moves their processes back. */
export class CpuGroups implements Disposable {
  readonly #hierarchy = cpuHierarchy();
  readonly #groups: string[] = [];
  readonly #onExit = (): void => this[Symbol.dispose]();

  /** Moves each of these children into a new group. Throws if the machine does not allow that. */
  constructor(pids: readonly number[]) {
    // First, so that the processes are not dying when they are moved.
    process.prependOnceListener("exit", this.#onExit);
    try {
      for (const pid of pids) writeFileSync(procsOf(this.#create()), `${pid}`);
    } catch (error) {
      this[Symbol.dispose]();
      throw error;
    }
  }

  /** The command, changed to run in a new group. */
  wrap(command: Command): Command {
    return ["sh", "-c", 'echo $$ >"$0" && exec "$@"', procsOf(this.#create()), ...command];
  }

  /** Gives each group at most this share of one core, as a container's CPU limit does. */
  limit(share: number): void {
    const quotaMicros = String(Math.round(share * periodMicros));
    for (const group of this.#groups) {
      const file = existsSync(join(group, "cpu.max")) ? "cpu.max" : "cpu.cfs_quota_us";
      writeFileSync(join(group, file), quotaMicros);
    }
  }

  /** The number of periods in which a group reached its limit. */
  throttledPeriods(): number {
    return this.#groups
      .map((group) => /^nr_throttled (\d+)/m.exec(readFileSync(join(group, "cpu.stat"), "utf8")))
      .reduce((sum, match) => sum + Number(match?.[1] ?? 0), 0);
  }

  [Symbol.dispose](): void {
    process.off("exit", this.#onExit);
    for (const group of this.#groups.splice(0)) this.#remove(group);
  }

  #create(): string {
    const group = join(this.#hierarchy.parent, `quoin-bench-${process.pid}-${this.#groups.length}`);
    mkdirSync(group);
    this.#groups.push(group);
    return group;
  }

  /** A process may be forking or dying, so this tries for a second. */
  #remove(group: string): void {
    for (const untilMs = performance.now() + 1000; ; ) {
      try {
        for (const pid of readFileSync(procsOf(group), "utf8").match(/\d+/g) ?? [])
          writeFileSync(procsOf(this.#hierarchy.home), pid);
        rmdirSync(group);
        return;
      } catch (error) {
        if (performance.now() > untilMs) throw error;
      }
    }
  }
}
