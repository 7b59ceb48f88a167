// Outputs that cannot be written, and commands that run with one.

import { type ChildProcess, execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, constants, mkdtempDisposableSync, openSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { bareEnvironment } from "./members/member.ts";
import { until } from "./until.ts";

export function closedPipe(): number {
  using folder = mkdtempDisposableSync(join(tmpdir(), "quoin-pipe-"));
  const path = join(folder.path, "pipe");
  execFileSync("mkfifo", [path]);
  const reader = openSync(path, constants.O_RDONLY | constants.O_NONBLOCK);
  const writer = openSync(path, "w");
  closeSync(reader);
  return writer;
}

/** A terminal whose other end is closed. It controls no process, so nobody gets SIGHUP. */
export async function lostTerminal(): Promise<number> {
  const script = spawn("script", ["-qfc", "tty; exec cat", "/dev/null"], {
    env: bareEnvironment(),
  });
  const [name] = await once(script.stdout, "data");
  const terminal = openSync(String(name).trim(), constants.O_WRONLY | constants.O_NOCTTY);
  script.kill("SIGKILL");
  await once(script, "close");
  return terminal;
}

export const fullDisk = (): number => openSync("/dev/full", "w");

/** Starts a process group, which ends with the test. `output` becomes its stdout and stderr, and is closed here. */
export function start(
  t: TestContext,
  [file, ...args]: readonly string[],
  output: number,
): ChildProcess {
  const child = spawn(file as string, args, {
    env: bareEnvironment(),
    stdio: ["ignore", output, output],
    detached: true,
  });
  t.after(() => {
    try {
      if (statusOf(child) === undefined) process.kill(-(child.pid as number), "SIGKILL");
    } catch (error) {
      // The command may end together with its server, and its status is set a moment later.
      if ((error as NodeJS.ErrnoException).code !== "ESRCH") throw error;
    }
  });
  closeSync(output);
  return child;
}

/** As a shell reports it. Undefined while the process runs. */
export const statusOf = ({ exitCode, signalCode }: ChildProcess): number | string | undefined =>
  signalCode === "SIGPIPE" ? 141 : (exitCode ?? signalCode ?? undefined);

export async function ended(child: ChildProcess): Promise<number | string | undefined> {
  await until("the command ends", () => statusOf(child) !== undefined, 60);
  return statusOf(child);
}
