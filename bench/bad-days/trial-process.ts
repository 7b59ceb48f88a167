// Starts the processes of trials, and keeps those that run at the same time in step.

import { type ChildProcess, execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import type { Outcome } from "./figures.ts";
import type { Trial } from "./stage.ts";

const trialTimeoutMs = 600_000;

/** The running trials, and whether each waits for the others. */
const waits = new Map<ChildProcess, boolean>();

function note(child: ChildProcess, state: "waiting" | "ended"): void {
  if (state === "ended") waits.delete(child);
  else waits.set(child, true);
  if (![...waits.values()].every(Boolean)) return;
  for (const [turn, it] of [...waits.keys()].entries()) {
    waits.set(it, false);
    it.stdin?.write(`${turn}\n`);
  }
}

/** If the trial fails, the error's `stderr` has the reason. */
export async function runTrial(trial: Trial): Promise<Outcome> {
  const command = [process.execPath, join(import.meta.dirname, "trial.ts"), JSON.stringify(trial)];
  // SIGTERM lets the trial end its members, however this process ends.
  const running = promisify(execFile)("setpriv", ["--pdeathsig", "TERM", ...command], {
    timeout: trialTimeoutMs,
  });
  const { child } = running;
  waits.set(child, false);
  child.stdout?.on("data", (text: string) => text === "waiting\n" && note(child, "waiting"));
  const { stdout } = await running.finally(() => note(child, "ended"));
  return JSON.parse(stdout.slice(stdout.indexOf("{")));
}
