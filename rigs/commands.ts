// Finds and runs other programs.

import { type ChildProcess, spawn } from "node:child_process";
import { accessSync, constants } from "node:fs";
import { delimiter, join } from "node:path";
import { root } from "./checkout.ts";

const running = new Set<ChildProcess>();

/** Sends the signal to the programs that `execute` started and that still run. */
export function killRunning(signal: NodeJS.Signals = "SIGTERM"): void {
  for (const child of running) child.kill(signal);
}

interface Result {
  code: number;
  stdout: string;
  output: string;
}

/** Runs a program to its end; `show` passes its standard error through while it runs. */
export function execute(
  command: string[],
  env: NodeJS.ProcessEnv = {},
  show = false,
): Promise<Result> {
  const [program, ...args] = command as [string, ...string[]];
  return new Promise((resolve, reject) => {
    const child = spawn(program, args, { cwd: root, env: { ...process.env, ...env } });
    running.add(child);
    let stdout = "";
    let output = "";
    child.stdout.setEncoding("utf8").on("data", (text: string) => {
      stdout += text;
      output += text;
    });
    child.stderr.setEncoding("utf8").on("data", (text: string) => {
      output += text;
      if (show) process.stdout.write(text);
    });
    child.on("error", reject);
    child.on("close", (code) => {
      running.delete(child);
      resolve({ code: code ?? 1, stdout, output });
    });
  });
}

/** Builds the Go tools of these names (e2e/tools/build.sh) and returns their folders. */
export async function buildTools(names: string[]): Promise<string[]> {
  const result = await execute(["bash", "e2e/tools/build.sh", ...names], {}, true);
  if (result.code !== 0) throw new Error(`building ${names.join(", ")} failed:\n${result.output}`);
  return result.stdout.trim().split("\n");
}

/** Whether PATH holds the program. */
export function isInPath(program: string): boolean {
  return (process.env["PATH"] ?? "").split(delimiter).some((folder) => {
    try {
      accessSync(join(folder, program), constants.X_OK);
      return true;
    } catch {
      return false;
    }
  });
}
