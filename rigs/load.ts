// Runs the load generator of e2e/tools/bench beside members, and names its abusive clients.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import type { Member } from "./members/member.ts";
import { until } from "./until.ts";

export interface Load {
  /** The JSON lines that it has printed so far. */
  readonly lines: readonly unknown[];
  /** Rejects if it fails. */
  readonly ended: Promise<void>;
  readonly input: NodeJS.WritableStream;
}

/** The last line of the load generator. */
export interface LoadResult {
  readonly ops: number;
  readonly rate: number;
  readonly p50Ms: number;
  readonly errors: number;
  readonly lastError?: string;
}

/** The flags for the keys that the workload `fill` writes, and that the abusers read. */
export const abusedKeys: readonly string[] = ["-key-space=100000", "-value-size=500"];

export interface Abuser {
  readonly name: string;
  /** Its name in e2e/tools/bench/noisy.go. */
  readonly abuse: string;
  readonly atOnce: number;
  /** What it leaves behind would disturb a later measurement. */
  readonly spoils?: true;
}

/** Those that leave the least behind come first. */
export const abusers: readonly Abuser[] = [
  { name: "8 lists of 20,000 keys", abuse: "lists", atOnce: 8 },
  { name: "32 ranges that sort all keys by value", abuse: "sorts", atOnce: 32 },
  { name: "16 transactions that compare all values", abuse: "compares", atOnce: 16 },
  { name: "5,000 watchers on a key that it writes", abuse: "watchers", atOnce: 1 },
  { name: "64 logins", abuse: "logins", atOnce: 64 },
  { name: "4,000 small puts", abuse: "puts", atOnce: 4000 },
  { name: "1,000 lease grants", abuse: "leases", atOnce: 1000, spoils: true },
  { name: "64 puts of 1 MiB", abuse: "large", atOnce: 64, spoils: true },
];

export const abuserFlags = ({ abuse, atOnce }: Abuser): string[] => [
  "-workload=abuse",
  "-warmup=0s",
  `-abuse=${abuse}`,
  `-clients=${atOnce}`,
];

/** For the workloads of e2e/tools/bench/fleet.go, which run their scene once. */
export const fleetFlags = (workload: string, agents: number): string[] => [
  `-workload=${workload}`,
  `-agents=${agents}`,
  "-warmup=0s",
  "-key-space=60000",
  "-value-size=250",
];

export const lowestPriority: readonly string[] = ["nice", "-n", "19"];

/** Of every user. */
export const password = "bench";

/** All users get the role root. The rig's own requests come from the user "member", which its certificate names. */
export async function enableAuth(member: Member, ...users: string[]): Promise<void> {
  using client = member.client();
  await client.auth.roleAdd("root");
  for (const user of ["root", "member", ...users]) {
    await client.auth.userAdd(user, password);
    await client.auth.userGrantRole(user, "root");
  }
  await client.auth.enable();
}

export function startLoad(command: readonly string[], stack: AsyncDisposableStack): Load {
  // The kernel ends it if this process is killed.
  const child = spawn("setpriv", ["--pdeathsig", "KILL", ...command], {
    stdio: ["pipe", "pipe", "inherit"],
  });
  stack.defer(() => void child.kill("SIGKILL"));
  const lines: unknown[] = [];
  createInterface(child.stdout).on("line", (line) => lines.push(JSON.parse(line)));
  const ended = once(child, "close").then(([code]) => {
    if (code !== 0) throw new Error("the load generator failed");
  });
  // Whoever waits for the end gets the failure.
  ended.catch(() => undefined);
  child.stdin.on("error", () => undefined);
  return { lines, ended, input: child.stdin };
}

/** Resolves when a client of noisy.go begins its load, to the address of its first connection. */
export async function begun({ lines, ended }: Load): Promise<string> {
  let hasEnded = false;
  void Promise.allSettled([ended]).then(() => {
    hasEnded = true;
  });
  await until("the load to begin", () => hasEnded || lines.length > 0, 120, 10);
  if (hasEnded) await ended;
  return (lines[0] as { address: string }).address;
}

export async function finish({ input, ended, lines }: Load): Promise<LoadResult> {
  input.end();
  await ended;
  return lines.at(-1) as LoadResult;
}
