/** The context of a backup command, and the timing and logging of its steps. */

import { messageOf } from "../lib/caught.ts";
import type { Logger } from "../ports/index.ts";
import type { Keyring } from "./encryption/keyring.ts";
import { stepFailed, stepInProgress, stepStarted } from "./progress.ts";
import type { Destination, JobReport } from "./types.ts";

export interface Job {
  readonly destination: Destination;
  readonly keys: Keyring;
  readonly logger: Logger;
  /** Aborts on SIGTERM or SIGINT. */
  readonly signal: AbortSignal;
  readonly steps: Steps;
  /** Milliseconds since the epoch. */
  readonly nowMs: () => number;
  /** Quoin's version, for manifests. */
  readonly version: string;
  /** The Kubernetes that the Job runs in. Undefined on the command line. */
  readonly site?: string | undefined;
  /** The backup that save has stored. It is reported even if a later step fails. */
  stored?: Pick<JobReport, "manifest" | "uri">;
  /** What retention has done so far. It is reported even if the Job fails. */
  pruned?: NonNullable<JobReport["pruned"]>;
}

/** What a command without a storage has. */
export type JobContext = Pick<Job, "logger" | "signal" | "steps">;

/** Times each step and logs its start and its end. */
export class Steps {
  readonly #logger: Logger;
  readonly #nowMs: () => number;
  readonly #startMs: number;
  readonly #progressEveryMs: number;
  readonly #seconds = new Map<string, number>();

  constructor(logger: Logger, nowMs: () => number, progressEveryMs = 3_000) {
    this.#progressEveryMs = progressEveryMs;
    this.#logger = logger;
    this.#nowMs = nowMs;
    this.#startMs = nowMs();
  }

  /** Runs a step; one that runs again adds to its time. */
  async run<T>(step: string, work: () => Promise<T>): Promise<T> {
    const begunMs = this.#nowMs();
    this.#logger.info(stepStarted, { step });
    try {
      const result = await work();
      this.#logger.info("step done", { step, seconds: this.#add(step, begunMs) });
      return result;
    } catch (error) {
      const problem = messageOf(error);
      this.#logger.warn(stepFailed, { step, seconds: this.#add(step, begunMs), problem });
      throw error;
    }
  }

  #add(step: string, begunMs: number): number {
    const total = (this.#seconds.get(step) ?? 0) + (this.#nowMs() - begunMs) / 1000;
    this.#seconds.set(step, total);
    return rounded(total);
  }

  /** Returns a function that counts a step's bytes and logs progress periodically. */
  progress(step: string, totalBytes: number): (bytes: number) => void {
    const share = this.share(step);
    let done = 0;
    return (bytes) => {
      done += bytes;
      share(undefined, done, totalBytes);
    };
  }

  /** Like `progress`, but in the form of restoreSnapshot's callback. */
  share(step: string): (phase: string | undefined, done: number, total: number) => void {
    const begunMs = this.#nowMs();
    let nextMs = begunMs + this.#progressEveryMs;
    return (phase, done, total) => {
      const nowMs = this.#nowMs();
      if (nowMs < nextMs) return;
      nextMs = nowMs + this.#progressEveryMs;
      this.#logger.info(stepInProgress, {
        step,
        ...(phase === undefined ? {} : { phase }),
        bytes: done,
        ...(total > 0 ? { of: total, percent: Math.floor((100 * done) / total) } : {}),
        seconds: rounded((nowMs - begunMs) / 1000),
        "elapsed-seconds": rounded((nowMs - this.#startMs) / 1000),
      });
    };
  }

  /** By step, and `total`. */
  seconds(): JobReport["seconds"] {
    const all = [...this.#seconds].map(([step, s]) => [step, rounded(s)] as const);
    return Object.fromEntries([...all, ["total", rounded((this.#nowMs() - this.#startMs) / 1000)]]);
  }
}

const rounded = (seconds: number): number => Math.round(seconds * 1000) / 1000;

/** A stored object's URI, for messages and reports. */
export const uriOf = (destination: Destination, key: string): string =>
  `${destination.uri.replace(/\/+$/, "")}/${key}`;
