/** Repeats a request to a remote storage while its failures are transient. */

import { channel } from "node:diagnostics_channel";
import type { BackupError } from "../../errors.ts";
import { backOff, interruption, throwIfInterrupted } from "../../interruption.ts";

/** How long a client waits. */
export interface Timing {
  /** The socket's idle timeout. The server may be silent while it assembles a large object. */
  readonly idleMs: number;
  /** How long transient failures of one step are retried. */
  readonly retryMs: number;
}

export const defaultTiming: Timing = { idleMs: 120_000, retryMs: 60_000 };

/** Gets the BackupError of each attempt that is repeated. A terminal shows it, so that a minute of retries is not silent. */
export const retries = channel("quoin.storage.retry");

const firstPauseMs = 200;
const pauseMsMax = 5000;

export interface Retries<A> {
  readonly signal: AbortSignal | undefined;
  readonly retryMs: number;
  /** Translates the library's error. Only a transient result is retried. */
  readonly failure: (error: unknown) => BackupError;
  /** Maps an expected error to a result. Returns undefined for a real failure. */
  readonly answer?: ((error: unknown) => A | undefined) | undefined;
}

/**
 * Runs `attempt` again for `retryMs`. The longest attempt is not counted, because a lost response alone
 * takes longer to time out. Throws BackupError.
 */
export async function retry<T, A = never>(
  attempt: () => Promise<T>,
  { signal, retryMs, failure, answer }: Retries<A>,
): Promise<T | A> {
  let spentMs = 0;
  let longestMs = 0;
  for (let pauseMs = firstPauseMs; ; pauseMs = Math.min(2 * pauseMs, pauseMsMax)) {
    throwIfInterrupted(signal);
    const begunMs = performance.now();
    try {
      return await attempt();
    } catch (error) {
      if (signal?.aborted) throw interruption(signal);
      const answered = answer?.(error);
      if (answered !== undefined) return answered;
      const failed = failure(error);
      const tookMs = performance.now() - begunMs;
      longestMs = Math.max(longestMs, tookMs);
      if (!failed.transient || spentMs + tookMs - longestMs > retryMs) throw failed;
      retries.publish(failed);
    }
    await backOff(pauseMs * (0.5 + Math.random() / 2), signal);
    spentMs += performance.now() - begunMs;
  }
}

/** Aborts when the Job's signal or a single request's does. */
export const eitherSignal = (
  job: AbortSignal | undefined,
  own: AbortSignal | undefined,
): AbortSignal | undefined => (job && own ? AbortSignal.any([job, own]) : (job ?? own));

const cleanUpMs = 10_000;

/** The signal for a deletion: the Job's, or a short timeout if that has already aborted. */
export const untilCleanedUp = (signal: AbortSignal | undefined): AbortSignal | undefined =>
  signal?.aborted ? AbortSignal.timeout(cleanUpMs) : signal;
