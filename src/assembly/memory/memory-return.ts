// Collects garbage and gives the freed memory back to the kernel after a burst of work.

import { performance } from "node:perf_hooks";
import { collectInSteps, exposeCollector } from "../../io/index.ts";
import { messageOf } from "../../lib/caught.ts";
import type { Logger } from "../../ports/index.ts";
import { loadKoffi } from "../koffi.ts";

const periodMs = 10_000;
/** Growth of the resident memory that makes a return worthwhile. */
const growthBytes = 64 << 20;
/**
 * One step for each quiet period, and each also trims. V8 shrinks its young generation only if little was
 * allocated since the collection before. It releases those pages by itself, about 15 s later.
 */
const steps = ["collectYoung", "collectAll", "trim"] as const;
type Step = (typeof steps)[number];
/** A period is quiet if the event loop was busy for less than this share of it. */
const quietShare = 0.2;

/** Decides when to return memory. */
export class ReturnSchedule {
  /** The lowest reading since the last burst. */
  #lowestBytes: number;
  #stepsDone: number = steps.length;

  constructor(residentBytes: number) {
    this.#lowestBytes = residentBytes;
  }

  /** Call it once a period, with the share of that period in which the event loop was busy. */
  dueStep(residentBytes: number, busyShare: number): Step | undefined {
    const hasGrown = residentBytes >= this.#lowestBytes + growthBytes;
    const isBusy = busyShare >= quietShare;
    if (hasGrown || isBusy) this.#stepsDone = 0;
    if (hasGrown || residentBytes < this.#lowestBytes) this.#lowestBytes = residentBytes;
    return isBusy ? undefined : steps[this.#stepsDone++];
  }
}

/**
 * By itself, glibc returns only the end of its heap. Free memory below a block in use stays resident
 * until malloc_trim(3), which takes about 10 ms for 100 MiB. Throws if the C library lacks it.
 */
export function loadTrim(): () => void {
  const trim = loadKoffi().load(null).func("int malloc_trim(size_t pad)");
  return () => void trim(0);
}

/** Runs until the process ends, and does not keep it alive. */
export function returnMemoryWhenQuiet(logger: Logger): void {
  const schedule = new ReturnSchedule(process.memoryUsage.rss());
  let before = performance.eventLoopUtilization();
  let trim: (() => void) | undefined;
  const collect = async (step: Step): Promise<void> => {
    try {
      if (step === "collectYoung") exposeCollector()({ type: "minor" });
      if (step === "collectAll") await collectInSteps();
    } catch (error) {
      logger.warn("cannot collect garbage at rest", { error: messageOf(error) });
    }
  };
  setInterval(() => {
    const now = performance.eventLoopUtilization();
    const { utilization } = performance.eventLoopUtilization(now, before);
    before = now;
    try {
      const step = schedule.dueStep(process.memoryUsage.rss(), utilization);
      if (step === undefined) return;
      void collect(step);
      // Loading takes as long as a trim, so each gets its own turn.
      if (trim === undefined) trim = loadTrim();
      else trim();
    } catch (error) {
      // Reading the resident memory fails while no file descriptor is free.
      if ((error as NodeJS.ErrnoException).syscall !== undefined) return;
      trim = () => undefined;
      const fields = { error: messageOf(error) };
      logger.info("cannot return freed memory to the kernel; it stays with this process", fields);
    }
  }, periodMs).unref();
}
