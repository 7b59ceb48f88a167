// libuv and RocksDB abort the process if they cannot start a thread, and libuv prints nothing. So a
// member reads its limits first. It refuses only a start that could not succeed.

import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { poolThreads } from "../../pool/index.ts";

/** RocksDB's, for flushes, merges and its timer. */
const engineThreads = 3;
/** CAP_SYS_ADMIN and CAP_SYS_RESOURCE. Either one lifts `ulimit -u`. */
const liftingCapabilities = (1n << 21n) | (1n << 24n);

interface Limit {
  readonly name: string;
  readonly max: number;
  readonly used: number;
}

/** Why the member's threads would not fit. Call it before the pool's first job. `root` is for tests. */
export function threadShortage(root = "/"): string | undefined {
  const needed = poolThreads() + engineThreads;
  const limits = [...cgroupLimits(root), ...userLimit(root, needed)];
  // A figure that cannot be read is NaN, and so refuses nothing.
  const tight = limits.find(({ max, used }) => max - used < needed);
  if (tight === undefined) return undefined;
  const { name, max, used } = tight;
  return `too few threads: ${name} allows ${max}, of which ${used} are in use, and a member needs at least ${needed} more; allow 100 for each member`;
}

/** The limits of the process's cgroup and of its visible ancestors, in version 1 or 2. */
function cgroupLimits(root: string): Limit[] {
  const cgroups = read(root, "proc/self/cgroup");
  const pathInV1 = /^\d+:pids:(.*)/m.exec(cgroups)?.[1];
  const path = pathInV1 ?? /^0::(.*)/m.exec(cgroups)?.[1];
  const mount = pathInV1 === undefined ? "/sys/fs/cgroup" : "/sys/fs/cgroup/pids";
  const names = path?.split("/") ?? [];
  // The process is outside of its cgroup namespace, so the visible limits are not its own.
  if (names.includes("..")) return [];
  return names.map((_, depth) => {
    const folder = join(mount, ...names.slice(0, depth + 1));
    return {
      name: `${folder}/pids.max (systemd's TasksMax)`,
      max: Number.parseInt(read(root, folder, "pids.max"), 10),
      used: Number.parseInt(read(root, folder, "pids.current"), 10),
    };
  });
}

/** `ulimit -u` counts the threads of all processes of the real user. */
function userLimit(root: string, needed: number): Limit[] {
  const max = Number(/^Max processes\s+(\d+)/m.exec(read(root, "proc/self/limits"))?.[1]);
  const machineThreads = Number(/\/(\d+)/.exec(read(root, "proc/loadavg"))?.[1]);
  // Counting reads a file for each process, which a start with a generous limit must not pay for.
  if (!(max - machineThreads < needed)) return [];
  const own = read(root, "proc/self/status");
  const user = field(own, "Uid");
  const capabilities = BigInt(`0x${field(own, "CapEff") ?? 0}`);
  if (user === "0" || (capabilities & liftingCapabilities) !== 0n) return [];
  const used = readdirSync(join(root, "proc"))
    .filter((name) => /^\d+$/.test(name))
    .map((pid) => read(root, "proc", pid, "status"))
    .filter((status) => field(status, "Uid") === user)
    .reduce((sum, status) => sum + Number(field(status, "Threads")), 0);
  return [{ name: "ulimit -u (systemd's LimitNPROC)", max, used }];
}

/** The first word of a line of /proc/PID/status. */
const field = (status: string, name: string): string | undefined =>
  new RegExp(`^${name}:\\s+(\\w+)`, "m").exec(status)?.[1];

/** Empty if the file is missing or hidden. */
function read(...path: string[]): string {
  try {
    return readFileSync(join(...path), "utf8");
  } catch {
    return "";
  }
}
