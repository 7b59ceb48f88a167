// Programs that the tests run.

import { execFile } from "node:child_process";
import { root } from "../../rigs/checkout.ts";
import { launchers } from "../../rigs/programs.ts";

export const kubectlQuoin = `${launchers}/kubectl-quoin`;

/** A program that did not end with 0. */
export class CommandFailed extends Error {
  readonly stderr: string;

  constructor(command: readonly string[], stderr: string) {
    super(`${command.join(" ")}: ${stderr.trim()}`);
    this.name = "CommandFailed";
    this.stderr = stderr;
  }
}

/** Longer than any command's own timeout, and than starting a cluster on a busy machine. */
const commandMs = 600_000;

/** Runs a program from PATH and returns what it printed; `env` is added to ours. Throws CommandFailed. */
export function execute(
  command: readonly [string, ...string[]],
  input?: string,
  env: NodeJS.ProcessEnv = {},
): Promise<string> {
  const [program, ...args] = command;
  return new Promise((resolve, reject) => {
    const options = {
      cwd: root,
      timeout: commandMs,
      maxBuffer: 64 << 20,
      env: { ...process.env, ...env },
    };
    const child = execFile(program, args, options, (error, stdout, stderr) => {
      // A program may answer the timeout's SIGTERM with exit code 0.
      const timedOut = (error ?? child).killed;
      if (error === null && !timedOut) return resolve(stdout);
      const timeout = timedOut ? `timed out after ${commandMs / 1000} s\n` : "";
      reject(new CommandFailed(command, timeout + (stderr || error?.message || "")));
    });
    // A program that refuses its arguments does not read its input.
    child.stdin?.on("error", () => {});
    child.stdin?.end(input ?? "");
  });
}
