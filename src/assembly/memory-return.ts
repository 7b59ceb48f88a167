// Gives freed memory back to the kernel after a burst of work.

import { performance } from "node:perf_hooks";
import { messageOf } from "../lib/caught.ts";
import type { Logger } from "../ports/index.ts";
import { loadKoffi } from "./koffi.ts";

const periodMs = 10_000;
/** Growth of the resident memory that makes a return worthwhile. */
const growthBytes = 64 << 20;
/** V8 frees its buffers up to half a minute after a burst, so one return would come too early. */
const returnsPerBurst = 5;
/** A period is quiet if the event loop was busy for less than this share of it. */
const quietShare = 0.2;

/** Decides when to return memory. */
export class ReturnSchedule {
  /** The lowest reading since the last burst. */
  #lowestBytes: number;
  #returnsLeft = 0;

  constructor(residentBytes: number) {
    this.#lowestBytes = residentBytes;
  }

  /** Call it once a period, with the share of that period in which the event loop was busy. */
  isDue(residentBytes: number, busyShare: number): boolean {
    const hasGrown = residentBytes >= this.#lowestBytes + growthBytes;
    if (hasGrown) this.#returnsLeft = returnsPerBurst;
    if (hasGrown || residentBytes < this.#lowestBytes) this.#lowestBytes = residentBytes;
    if (this.#returnsLeft === 0 || busyShare >= quietShare) return false;
    this.#returnsLeft--;
    return true;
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
  const timer = setInterval(() => {
    const now = performance.eventLoopUtilization();
    const { utilization } = performance.eventLoopUtilization(now, before);
    before = now;
    try {
      if (!schedule.isDue(process.memoryUsage.rss(), utilization)) return;
      // Loading takes as long as a return, so each gets its own turn.
      if (trim === undefined) trim = loadTrim();
      else trim();
    } catch (error) {
      // Reading the resident memory fails while no file descriptor is free.
      if ((error as NodeJS.ErrnoException).syscall !== undefined) return;
      clearInterval(timer);
      const fields = { error: messageOf(error) };
      logger.info("cannot return freed memory to the kernel; it stays with this process", fields);
    }
  }, periodMs).unref();
}
