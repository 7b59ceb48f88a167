// The wait between two attempts.

import { setTimeout as sleep } from "node:timers/promises";

/** Rejects with the signal's own reason, which Node's timer would wrap in an AbortError. */
export const backOff = (ms: number, signal: AbortSignal | undefined): Promise<void> =>
  sleep(ms, undefined, { signal }).catch(() => signal?.throwIfAborted());
