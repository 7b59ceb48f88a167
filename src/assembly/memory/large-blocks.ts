// Lets glibc reuse large blocks while a member stores many large values.

import type { Logger } from "../../ports/index.ts";
import { loadKoffi } from "../koffi.ts";

/** The launchers' thresholds. Each larger block is mapped anew, and the kernel clears its pages. */
const usualBytes = 128 << 10;
const mappedFromBytes = 16 << 20;
const trimmedFromBytes = 32 << 20;
/** From malloc.h. */
const trimThreshold = -1;
const mmapThreshold = -3;

const periodMs = 10_000;
/** So many large values in a period begin the reuse, and fewer end it. */
const valuesMin = 64;
/** The reuse takes about 120 MiB more, which a smaller container may lack. */
const memoryBytesMin = 2 ** 30;

/** Decides when to reuse large blocks. */
export class ReuseSchedule {
  readonly #setReuse: (isOn: boolean) => void;
  #values = 0;
  #isOn = false;

  constructor(setReuse: (isOn: boolean) => void) {
    this.#setReuse = setReuse;
  }

  stored(valueBytes: number): void {
    if (valueBytes >= usualBytes && ++this.#values === valuesMin) this.#set(true);
  }

  endPeriod(): void {
    if (this.#values < valuesMin) this.#set(false);
    this.#values = 0;
  }

  #set(isOn: boolean): void {
    if (isOn !== this.#isOn) this.#setReuse(isOn);
    this.#isOn = isOn;
  }
}

/** Returns false if the C library cannot do it. */
export function setReuse(isOn: boolean): boolean {
  try {
    const mallopt = loadKoffi().load(null).func("int mallopt(int parameter, int value)");
    mallopt(trimThreshold, isOn ? trimmedFromBytes : usualBytes);
    return mallopt(mmapThreshold, isOn ? mappedFromBytes : usualBytes) === 1;
  } catch {
    return false;
  }
}

/** Returns what to tell of each stored value. Undefined if memory is short, or the user has set other thresholds. */
export function reuseLargeBlocks(
  env: NodeJS.ProcessEnv,
  memoryBytes: number | undefined,
  logger?: Logger,
): ((valueBytes: number) => void) | undefined {
  const { MALLOC_MMAP_THRESHOLD_: mapped, MALLOC_TRIM_THRESHOLD_: trimmed } = env;
  if (Number(mapped) !== usualBytes || Number(trimmed) !== usualBytes) return undefined;
  if (memoryBytes !== undefined && memoryBytes < memoryBytesMin) return undefined;
  const schedule = new ReuseSchedule((isOn) => {
    if (!setReuse(isOn) && isOn)
      logger?.warn("cannot tune the allocator, so large values take more CPU");
  });
  setInterval(() => schedule.endPeriod(), periodMs).unref();
  return (valueBytes) => schedule.stored(valueBytes);
}
