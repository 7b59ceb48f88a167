// Measures the idle and stolen time of the machine's processors.

import { readFileSync } from "node:fs";

/** Time of all processors since boot, in ticks (proc_stat(5)). */
interface Ticks {
  readonly all: number;
  readonly idle: number;
  readonly stolen: number;
}

/** Fractions of the total processor time, from 0 to 1. */
export interface ProcessorUse {
  /** Given by the hypervisor to other machines. */
  readonly stolen: number;
  /** With nothing to do, or waiting for a disk. */
  readonly idle: number;
}

/** The factor by which stolen time slowed down the work. At least 1. */
export function stretchOf({ stolen, idle }: ProcessorUse): number {
  const wanted = 1 - idle;
  return Math.max(1, wanted / Math.max(0.01, wanted - stolen));
}

/** Starts measuring. The returned function reports the use since then, or zeros without /proc. */
export function watchProcessors(): () => ProcessorUse {
  const before = readTicks();
  return () => {
    const after = readTicks();
    const all = Math.max(1, after.all - before.all);
    return { stolen: (after.stolen - before.stolen) / all, idle: (after.idle - before.idle) / all };
  };
}

function readTicks(): Ticks {
  let line: string;
  try {
    line = readFileSync("/proc/stat", "utf8").split("\n", 1)[0] ?? "";
  } catch {
    return { all: 0, idle: 0, stolen: 0 };
  }
  // The fields after the eighth are guest time, which the user time already includes.
  const ticks = line.split(/ +/).slice(1, 9).map(Number);
  const all = ticks.reduce((sum, n) => sum + n, 0);
  return { all, idle: (ticks[3] ?? 0) + (ticks[4] ?? 0), stolen: ticks[7] ?? 0 };
}
