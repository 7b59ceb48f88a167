// Makes a job of each process of test files.

import { recordDuration, secondsOf } from "./durations.ts";
import { groupsOf } from "./groups.ts";
import type { Job } from "./pool.ts";
import type { Run } from "./run.ts";
import { runProcess } from "./test-process.ts";

/** Counts what an earlier run has passed under this name, if anything. */
export function takeOver(name: string, { passes, tally }: Run): boolean {
  const tests = passes?.earlier.get(name);
  if (tests !== undefined) tally.takeOver(name, tests);
  return tests !== undefined;
}

/** `files` are relative to the checkout. A single test fails after `timeoutMinutes`. */
export function jobsOf(files: readonly string[], run: Run, timeoutMinutes: number): Job[] {
  const groups = groupsOf(files).filter((group) => !takeOver(group.join(), run));
  return groups.map((group) => ({
    seconds: secondsOf(group),
    async run() {
      if (run.signal.aborted) return;
      const begun = performance.now();
      const passed = await runProcess(group, timeoutMinutes * 60_000, run);
      if (passed === undefined) return;
      recordDuration(group, performance.now() - begun);
      run.passes?.add(group.join(), passed);
    },
  }));
}
