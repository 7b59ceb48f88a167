// Runs the jobs of several stages side by side, so that those that wait leave no processor idle.

import { availableParallelism } from "node:os";
import { setTimeout as pause } from "node:timers/promises";
import { watchProcessors } from "../../rigs/machine/processors.ts";

export interface Job {
  /** How long it is expected to take. */
  readonly seconds: number;
  /** Reports its failures to the tally, and does not reject. */
  run(): Promise<void>;
}

/** Resolves after a moment, to whether a third of a processor was idle in it. */
async function hasIdleTime(): Promise<boolean> {
  const processors = watchProcessors();
  await pause(300);
  return processors().idle * availableParallelism() > 1 / 3;
}

/** Takes jobs from the front of the queue, `count` at a time. */
export async function runInOrder(queue: Job[], count: number): Promise<void> {
  const work = async (): Promise<void> => {
    while (queue.length > 0) await queue.shift()!.run();
  };
  await Promise.all(Array.from({ length: count }, work));
}

/**
 * Runs one job on each processor, the longest first. In idle time, up to as many again start from the
 * other end: a short job is soon out of the way when the long ones compute again.
 * Until `others` has resolved, jobs start only in idle time.
 */
export async function runPool(
  jobs: readonly Job[],
  others: Promise<void> = Promise.resolve(),
  { processors = availableParallelism(), isIdle = hasIdleTime } = {},
): Promise<void> {
  const queue = jobs.toSorted((a, b) => b.seconds - a.seconds);
  const longest = others.then(() => runInOrder(queue, processors));
  const extra = new Set<Promise<unknown>>();
  while (queue.length > 0) {
    const job = (await isIdle()) && extra.size < processors && queue.pop();
    if (!job) continue;
    const running: Promise<unknown> = job.run().then(() => extra.delete(running));
    extra.add(running);
  }
  await Promise.all([longest, ...extra]);
}
