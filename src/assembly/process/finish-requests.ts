// Decides how long a stop waits for the requests under way (src/assembly/DESIGN.md#stopping-a-member).

import type { Clock } from "../../ports/index.ts";

/** Every request and stream gets this long, also on a member that seems unable to finish it. */
export const noticeMs = 200;
/** With the stop's other steps, this stays below the 30 s after which Kubernetes kills a pod by default. */
export const finishMsMax = 20_000;
const pollMs = 5;

interface FinishRequestsOptions {
  readonly clock: Pick<Clock, "nowMs" | "after">;
  readonly requestTimeoutMs: number;
  readonly isFinished: () => boolean;
  readonly canFinish: () => boolean;
}

/** Resolves with false if it has given up. */
export async function finishRequests(options: FinishRequestsOptions): Promise<boolean> {
  const { clock, requestTimeoutMs, isFinished, canFinish } = options;
  const begunMs = clock.nowMs();
  while (!isFinished()) {
    const limitMs = canFinish() ? Math.min(requestTimeoutMs, finishMsMax) : noticeMs;
    if (clock.nowMs() - begunMs >= limitMs) return false;
    await new Promise<void>((resolve) => clock.after(pollMs, resolve));
  }
  return true;
}
