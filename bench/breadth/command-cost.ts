// Times runs of etcdctl or etcdutl.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { dirname, join } from "node:path";
import { procFile } from "../../rigs/machine/proc.ts";
import { bareEnvironment } from "../../rigs/members/member.ts";
import { Hopeless, until } from "../../rigs/until.ts";
import type { Cost, Stage } from "./stage.ts";

export interface CommandRun {
  readonly tool: "etcdctl" | "etcdutl";
  readonly args: readonly string[];
  readonly stdin?: string;
  /** For a command that never ends. It is killed when this holds. */
  readonly isDone?: (printedBytes: number) => boolean | Promise<boolean>;
  /** Throws if the result is wrong. It is not timed. */
  readonly check: (stdout: string) => void | Promise<void>;
}

/** Of all children of this process that have ended: cutime and cstime of proc_pid_stat(5). */
function childrenCpuMs(): number {
  const fields = procFile(process.pid, "stat").split(") ")[1]!.split(" ");
  return 10 * (Number(fields[13]) + Number(fields[14]));
}

/** Runs the command that lies beside the program's server. */
export async function runCommand(
  { program, endpoint }: Stage,
  { tool, args, stdin, isDone, check }: CommandRun,
): Promise<Cost> {
  const words = tool === "etcdctl" ? [`--endpoints=${endpoint}`, "--command-timeout=60s"] : [];
  const file = join(dirname(program.command[0]), tool);
  const stdout: Buffer[] = [];
  let printedBytes = 0;
  let stderr = "";
  const cpuBeforeMs = childrenCpuMs();
  const beganMs = performance.now();
  const child = spawn(file, [...words, ...args], { env: bareEnvironment() });
  const closed = once(child, "close");
  child.stdin.on("error", () => undefined).end(stdin);
  child.stdout.on("data", (chunk: Buffer) => {
    stdout.push(chunk);
    printedBytes += chunk.length;
  });
  child.stderr.on("data", (chunk: Buffer) => {
    stderr += chunk;
  });
  const failure = (): Error => new Hopeless(`${tool} has ended with ${child.exitCode}: ${stderr}`);
  if (isDone !== undefined) {
    const look = (): boolean | Promise<boolean> =>
      child.exitCode === null ? isDone(printedBytes) : Promise.reject(failure());
    await until(`${tool} to do its work`, look, 120, 5).finally(() => child.kill("SIGKILL"));
  }
  await closed;
  const cost = { timeMs: performance.now() - beganMs, cpuMs: childrenCpuMs() - cpuBeforeMs };
  if (isDone === undefined && child.exitCode !== 0) throw failure();
  await check(Buffer.concat(stdout).toString("latin1"));
  return cost;
}

/** The mean of the runs in the stage's window, after one that fills the caches. `next` is not timed. */
export async function meanCost(
  stage: Stage,
  next: () => CommandRun | Promise<CommandRun>,
): Promise<Cost> {
  await runCommand(stage, await next());
  let timeMs = 0;
  let cpuMs = 0;
  let runs = 0;
  for (; timeMs < 1000 * stage.seconds; runs++) {
    const cost = await runCommand(stage, await next());
    timeMs += cost.timeMs;
    cpuMs += cost.cpuMs;
  }
  return { timeMs: timeMs / runs, cpuMs: cpuMs / runs };
}
