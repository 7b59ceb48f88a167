/** Gathers the batches of one history, and stores them as segments. */

import type { quoinpb } from "../../client/archive/index.ts";
import { messageOf } from "../../lib/caught.ts";
import {
  type ArchiveStore,
  type HistoryEnd,
  type HistoryRecord,
  writeSegment,
} from "../archive/index.ts";
import type { ArchiveOptions } from "../options.ts";
import { lockFrom } from "../retention/upkeep.ts";
import { rest, Wake } from "./wake.ts";

/** One segment of this size is being stored while the next one fills. Then reading stops. */
const segmentBytes = 2 << 20;
/** What a batch costs in memory besides its entries, and what each of its marks costs. */
const objectBytes = 128;
const idlePauseMsMax = 5 * 60_000;
/** A promise of the next segment allows this long for its batch to arrive and to be stored. */
const promiseMarginMs = 2000;
/** A member that has nothing new for this long has lost its quorum. */
const stalledMs = 3000;
const slowStorageMs = 10_000;
const retryMs = { first: 250, max: 10_000 };

export class SegmentWriter {
  readonly history: HistoryRecord;
  /** The end of what is durably stored. */
  stored: HistoryEnd;
  /** The last entry that was added. */
  received: quoinpb.Position;
  /** The newest time up to which all entries were added. */
  receivedMs: number;
  /** Every write that was acknowledged before this time is stored. */
  completeMs: number;
  readonly #store: ArchiveStore;
  readonly #options: ArchiveOptions;
  readonly #wake = new Wake();
  readonly #running: Promise<void>;
  /** They follow the segment that is being stored, if there is one, and else `stored`. */
  #batches: quoinpb.LogBatch[] = [];
  #bytes = 0;
  #idlePauseMs: number;
  /** These three are values of performance.now(). */
  #wroteAt = Number.NEGATIVE_INFINITY;
  #newsAt = performance.now();
  #writingSince: number | undefined;
  #failure: string | undefined;
  #isHurried = false;
  #isFinishing = false;

  constructor(
    store: ArchiveStore,
    options: ArchiveOptions,
    history: HistoryRecord,
    end: HistoryEnd,
  ) {
    this.#store = store;
    this.#options = options;
    this.history = history;
    this.stored = end;
    this.received = end.last;
    this.receivedMs = end.endMs;
    this.completeMs = end.endMs;
    this.#idlePauseMs = options.intervalMs;
    this.#running = this.#run();
  }

  get problem(): string | undefined {
    const waitedMs = performance.now() - (this.#writingSince ?? performance.now());
    if (this.#failure !== undefined || waitedMs < slowStorageMs) return this.#failure;
    return `${this.#store.destination.uri} has not accepted a segment for over ${slowStorageMs / 1000} s.`;
  }

  /** The batch continues `received`. Resolves when there is room for another, or the signal aborts. */
  async add(batch: quoinpb.LogBatch, signal: AbortSignal): Promise<void> {
    const hasEntries = batch.entries.length > 0;
    this.received = batch.last ?? this.received;
    if (!hasEntries && batch.completeMs <= this.receivedMs) {
      if (performance.now() - this.#newsAt > stalledMs) this.hurry();
      return;
    }
    this.#newsAt = performance.now();
    this.receivedMs = Math.max(this.receivedMs, batch.completeMs);
    if (!hasEntries && this.#batches.at(-1)?.entries.length === 0) this.#batches.pop();
    this.#batches.push(batch);
    if (hasEntries) this.#bytes += batch.entries.length + objectBytes * (1 + batch.marks.length);
    this.#noteComplete();
    this.#wake.ring();
    while (this.#bytes >= segmentBytes && !signal.aborted) await this.#wake.wait(1000, signal);
  }

  /** Stores what has been added, without waiting for the interval. */
  hurry(): void {
    this.#isHurried = this.#batches.length > 0;
    this.#wake.ring();
  }

  /** Resolves when all that was added is stored, however long the storage fails. */
  finish(): Promise<void> {
    this.#isFinishing = true;
    this.#wake.ring();
    return this.#running;
  }

  #noteComplete(): void {
    const isAllStored = this.received.index === this.stored.last.index;
    this.completeMs = Math.max(
      this.completeMs,
      this.stored.endMs,
      isAllStored ? this.receivedMs : 0,
    );
  }

  async #run(): Promise<void> {
    while (this.#batches.length > 0 || !this.#isFinishing) {
      const waitMs = this.#dueAt() - performance.now();
      await (waitMs > 0 ? this.#wake.wait(waitMs) : this.#write());
    }
  }

  #dueAt(): number {
    if (this.#batches.length === 0) return Number.POSITIVE_INFINITY;
    if (this.#isHurried || this.#isFinishing || this.#bytes >= segmentBytes) return 0;
    return this.#wroteAt + (this.#bytes > 0 ? this.#options.intervalMs : this.#idlePauseMs);
  }

  async #write(): Promise<void> {
    const { intervalMs, compression } = this.#options;
    // A hurry means that the source may be dying, and a standby waits for the promise to run out.
    const isIdle = this.#bytes === 0 && !this.#isHurried && !this.#isFinishing;
    const longerMs = Math.min(2 * this.#idlePauseMs, idlePauseMsMax);
    this.#idlePauseMs = isIdle ? Math.max(longerMs, intervalMs) : intervalMs;
    const batches = this.#batches;
    [this.#batches, this.#bytes, this.#isHurried] = [[], 0, false];
    this.#wroteAt = performance.now();
    this.#writingSince = this.#wroteAt;
    this.#wake.ring();
    for (let pauseMs = retryMs.first; ; pauseMs = Math.min(2 * pauseMs, retryMs.max)) {
      const dueMs = Date.now() + this.#idlePauseMs + promiseMarginMs;
      const lock = lockFrom(this.#options, Date.now());
      try {
        const segment = { after: this.stored, batches, dueMs, compression, lock };
        this.stored = (await writeSegment(this.#store, this.history, segment)).end;
        break;
      } catch (error) {
        this.#failure = `Cannot store a segment: ${messageOf(error)}`;
        await rest(pauseMs);
      }
    }
    this.#failure = undefined;
    this.#writingSince = undefined;
    this.#noteComplete();
  }
}
