/** Takes bases, merges segments and lets old ones expire, beside the archiving. */

import { messageOf } from "../../lib/caught.ts";
import {
  type ArchivedHistory,
  type ArchiveStore,
  mergeSegments,
  ofFamily,
  readArchive,
  type TimeLine,
  timeLineOf,
} from "../archive/index.ts";
import type { Job } from "../job.ts";
import type { ArchiveOptions } from "../options.ts";
import { retention } from "../retention/upkeep.ts";
import { baseReason, sinceBase, takeBase } from "./base.ts";
import type { Follower } from "./follower.ts";
import { newestOwn } from "./histories.ts";
import type { Members } from "./members.ts";
import { Wake } from "./wake.ts";
import type { SegmentWriter } from "./writer.ts";

/** The pause between two rounds, in intervals: 5 minutes by default, and an hour on an idle cluster. */
const pauseIntervals = { busy: 30, idle: 360 };
const pauseMsMax = 3_600_000;
const retryMs = { first: 2000, max: 10 * 60_000 };

export class Upkeep {
  /** As of the last round. */
  timeLine: TimeLine | undefined;
  /** The history whose newest log can be restored. */
  restorable: string | undefined;
  problem: string | undefined;
  /** Resolves when no child runs. It never rejects. */
  base: Promise<unknown> = Promise.resolve();
  readonly #store: ArchiveStore;
  readonly #options: ArchiveOptions;
  readonly #job: Job;
  readonly #wake = new Wake();
  #isAsked = false;
  /** By performance.now(), which begins at 0. Each base prunes too. */
  #prunedAt = 0;
  /** The key of the base that the last round took. */
  #takenKey: string | undefined;

  constructor(store: ArchiveStore, options: ArchiveOptions, job: Job) {
    this.#store = store;
    this.#options = options;
    this.#job = job;
  }

  /** Starts a round soon. */
  ask(): void {
    this.#isAsked = true;
    this.#wake.ring();
  }

  /** Runs until the job's signal aborts. It never rejects. */
  async run(follower: Follower, members: Members): Promise<void> {
    const { intervalMs, windowMs } = this.#options;
    const { signal } = this.#job;
    const pauseOf = (intervals: number): number =>
      Math.min(intervals * intervalMs, windowMs / 8, pauseMsMax);
    let last = { at: 0, index: 0, soonMs: Number.POSITIVE_INFINITY };
    let failurePauseMs = retryMs.first;
    for (; !signal.aborted; await this.#wake.wait(1000, signal)) {
      const { writer } = follower;
      if (writer === undefined || !follower.isConfirmed) continue;
      const { index } = writer.stored.last;
      const usualMs = pauseOf(pauseIntervals[index === last.index ? "idle" : "busy"]);
      const pauseMs = Number.isFinite(last.soonMs) ? last.soonMs : usualMs;
      if (!this.#isAsked && performance.now() < last.at + pauseMs) continue;
      this.#isAsked = false;
      let soonMs = Number.POSITIVE_INFINITY;
      try {
        if (await this.#round(follower, writer, members)) failurePauseMs = retryMs.first;
        else soonMs = 500;
      } catch (error) {
        this.problem = messageOf(error);
        soonMs = failurePauseMs;
        failurePauseMs = Math.min(2 * failurePauseMs, retryMs.max);
      }
      last = { at: performance.now(), index, soonMs };
    }
  }

  /** Resolves to false if another round should follow soon. */
  async #round(follower: Follower, writer: SegmentWriter, members: Members): Promise<boolean> {
    const o = this.#options;
    const { id, clusterID } = writer.history;
    const catalog = await readArchive(this.#store);
    const history = newestOwn(catalog, o, clusterID);
    if (history?.id !== id || history.record === undefined) {
      follower.supersede();
      return true;
    }
    const family = ofFamily(catalog, o);
    this.timeLine = timeLineOf(family);
    const hasWindow = history.windows.some(({ run }) => run === history.runs.at(-1));
    this.restorable = hasWindow ? id : undefined;
    const since = sinceBase(history, writer.received.index, Date.now());
    const reason = baseReason(since, o.windowMs);
    const takenKey = this.#takenKey;
    this.#takenKey = undefined;
    if (reason !== undefined) {
      const isUsable = since && history.bases.some(({ manifest }) => manifest.key === takenKey);
      if (takenKey !== undefined && !isUsable) {
        throw new Error(`${takenKey} does not fit the log of history ${id}. Another base follows.`);
      }
      try {
        await this.#takeBase(reason, clusterID, members);
      } catch (error) {
        // Segments must not pile up while bases fail.
        if (!this.#job.signal.aborted) await this.#tidy(family.histories).catch(() => {});
        throw error;
      }
      writer.hurry();
      return false;
    }
    if (!hasWindow) {
      // The base is ahead of the stored log.
      writer.hurry();
      if (writer.problem === undefined && follower.problem === undefined) return false;
      throw new Error(`The stored log of history ${id} does not reach its base yet.`);
    }
    this.problem = await this.#tidy(family.histories);
    return true;
  }

  async #takeBase(reason: string, clusterID: string, members: Members): Promise<void> {
    const endpoints = members.endpoints.filter((it) => !members.unsupported.includes(it));
    const { logger, signal } = this.#job;
    logger.info("taking a base", { reason });
    const taking = takeBase(this.#options, { endpoints, clusterID }, signal);
    this.base = taking.catch(() => undefined);
    const { key, revision } = await taking.catch((error: unknown) => {
      throw new Error(`Cannot take a base: ${messageOf(error)}`);
    });
    this.#takenKey = key;
    logger.info("took a base", { key, revision });
  }

  /** Resolves to the first problem. */
  async #tidy(histories: readonly ArchivedHistory[]): Promise<string | undefined> {
    const lockMs = this.#options.lock?.periodMs;
    let problem: string | undefined;
    for (const history of histories) {
      const merged = await mergeSegments(this.#store, history, { nowMs: Date.now(), lockMs });
      problem ??= merged.problem;
    }
    if (performance.now() - this.#prunedAt >= Math.min(this.#options.windowMs / 8, pauseMsMax)) {
      await retention(this.#options, this.#job);
      this.#prunedAt = performance.now();
    }
    return problem ?? this.#job.pruned?.problem;
  }
}
