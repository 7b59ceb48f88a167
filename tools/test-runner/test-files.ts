// Runs files of tests side by side, the longest first.

import { availableParallelism } from "node:os";
import { recordDuration, secondsOf } from "./durations.ts";
import { groupsOf } from "./groups.ts";
import type { Run } from "./stages.ts";
import { say } from "./tally.ts";
import { runProcess } from "./test-process.ts";

export interface TestFileOptions {
  /** Processes that run at the same time; default: one for each processor. */
  readonly concurrency?: number;
  /** A test that takes longer fails. */
  readonly timeoutMs: number;
  readonly keepsOrder?: boolean;
}

const progressEveryMs = 15_000;

/** Counts what an earlier run has passed under this name, if anything. */
export function takeOver(name: string, { passes, tally }: Run): boolean {
  const tests = passes?.earlier.get(name);
  if (tests !== undefined) tally.takeOver(name, tests);
  return tests !== undefined;
}

/** `files` are relative to the checkout. Every single test is added to the tally. */
export async function runTestFiles(
  files: readonly string[],
  run: Run,
  { concurrency = availableParallelism(), timeoutMs, keepsOrder }: TestFileOptions,
): Promise<void> {
  const groups = groupsOf(files).filter((group) => !takeOver(group.join(), run));
  if (!keepsOrder) groups.sort((a, b) => secondsOf(b) - secondsOf(a));
  using _progress = setInterval(
    () => say(`${run.tally.counts.passed} tests have passed so far`),
    progressEveryMs,
  );
  const work = async (): Promise<void> => {
    for (let group = groups.shift(); group && !run.signal.aborted; group = groups.shift()) {
      const begun = performance.now();
      const passed = await runProcess(group, timeoutMs, run);
      if (passed === undefined) continue;
      recordDuration(group, performance.now() - begun);
      run.passes?.add(group.join(), passed);
    }
  };
  await Promise.all(Array.from({ length: concurrency }, work));
}
