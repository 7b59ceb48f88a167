// The Clock port, implemented with Node's timers.

import { performance } from "node:perf_hooks";
import { longestTimerMs } from "../lib/longest-timer.ts";
import type { Cancel, Clock } from "../ports/index.ts";

/** A pending `after` keeps the process alive, like any Node timer. */
export function createClock(): Clock {
  return {
    nowMs: () => performance.now(),
    wallMs: () => Date.now(),
    after,
    soon: (f) => {
      setImmediate(f);
    },
  };
}

function after(ms: number, f: () => void): Cancel {
  let timer: NodeJS.Timeout;
  const arm = (leftMs: number): void => {
    timer =
      leftMs <= longestTimerMs
        ? setTimeout(f, Math.max(0, Math.ceil(leftMs)))
        : setTimeout(() => arm(leftMs - longestTimerMs), longestTimerMs);
  };
  arm(ms);
  return () => clearTimeout(timer);
}
