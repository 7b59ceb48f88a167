// Runs the external programs of a release and reports progress.

import { execFile } from "node:child_process";
import { root } from "../../rigs/checkout.ts";

/** Resolves to the trimmed standard output. If the command fails, the error has its last lines. */
export function run(command: readonly string[], cwd = root): Promise<string> {
  const [program = "", ...args] = command;
  return new Promise((resolve, reject) => {
    execFile(program, args, { cwd, maxBuffer: 64 << 20 }, (error, stdout, stderr) => {
      if (error === null) return resolve(stdout.trim());
      const reason = stderr.trim().split("\n").slice(-20).join("\n") || error.message;
      reject(new Error(`${command.join(" ")} failed:\n${reason}`));
    });
  });
}

export function report(step: string): void {
  console.error(`[release] ${process.uptime().toFixed(1).padStart(6)}s  ${step}`);
}
