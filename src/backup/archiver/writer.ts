/**
 * Gathers the batches of one history, and stores them as segments.
 * Terms: src/backup/archive/DESIGN.md#terms
 */

import type { quoinpb } from "../../client/archive/index.ts";
import { messageOf } from "../../lib/caught.ts";
import {
  type ArchiveStore,
  deadlineMarginMs,
  type HistoryEnd,
  type HistoryRecord,
  idlePauseMsMax,
  type Segment,
  takeoverOf,
  writeSegment,
} from "../archive/index.ts";
import type { ArchiveOptions } from "../options.ts";
import { lockFrom } from "../retention/housekeeping.ts";
import { sleepUnlessAborted, Wake } from "../wake.ts";
import type { OpenHistory } from "./histories.ts";
import type { Clocks } from "./times.ts";

/** One segment of this size is being stored while the next one fills. Then reading stops. */
const segmentBytes = 2 << 20;
/** What a batch costs in memory besides its entries, and what each of its marks costs. */
const objectBytes = 128;
/**
 * If a member's complete time has not advanced for this long, it has lost its quorum. What it has
 * sent is then stored at once.
 */
const stalledMs = 3000;
/** More segments than an archiver stores between two polls of the upkeep (upkeep.ts). */
const keysMax = 4096;
const slowStorageMs = 10_000;
const retryMs = { first: 250, max: 10_000 };

/** How far a writer has come. Only the writer changes it. */
export interface WriterProgress {
  /** The end of what is durably stored. */
  readonly stored: HistoryEnd;
  /** The last entry that was added. */
  readonly received: quoinpb.Position;
  /** The newest time up to which all entries were added. */
  readonly receivedMs: number;
  /** Every write that was acknowledged before this time is stored. */
  readonly completeMs: number;
  /** When the last entry was added, by performance.now(). */
  readonly entriesAt: number;
  /**
   * When a segment last missed its deadline, by performance.now(). A standby may have been promoted
   * meanwhile.
   */
  readonly lateAt: number;
  /** A standby has taken over, so the writer has dropped its batches and takes no more. */
  readonly isHandedOver: boolean;
}

export class SegmentWriter {
  readonly history: HistoryRecord;
  /** The history as it was when this writer began. */
  readonly opened: OpenHistory;
  readonly #progress: { -readonly [Field in keyof WriterProgress]: WriterProgress[Field] };
  /** The followed member's record of a handover to a standby, as of the last batch. */
  #handover: quoinpb.Handover | undefined;
  /** The keys of the last segments that this writer has stored. */
  readonly #keys = new Set<string>();
  readonly #clocks: Clocks;
  readonly #store: ArchiveStore;
  readonly #options: ArchiveOptions;
  readonly #wake = new Wake();
  readonly #running: Promise<void>;
  /**
   * The batches that wait. They follow the segment that is being stored, if there is one, and else
   * `stored`.
   */
  #batches: quoinpb.LogBatch[] = [];
  #bytes = 0;
  /** The pause before the next empty segment. It doubles while the cluster is idle. */
  #idlePauseMs: number;
  /** These four are values of performance.now(). */
  #deadlineAt = Number.POSITIVE_INFINITY;
  #wroteAt = Number.NEGATIVE_INFINITY;
  #advancedAt = performance.now();
  #writingSince: number | undefined;
  #failure: string | undefined;
  #isHurried = false;
  #isFinishing = false;

  constructor(store: ArchiveStore, options: ArchiveOptions, opened: OpenHistory, clocks: Clocks) {
    const { record, end } = opened;
    this.#clocks = clocks;
    this.#store = store;
    this.#options = options;
    this.history = record;
    this.opened = opened;
    this.#progress = {
      stored: end,
      received: end.last,
      receivedMs: end.endMs,
      completeMs: end.endMs,
      entriesAt: 0,
      lateAt: 0,
      isHandedOver: false,
    };
    this.#idlePauseMs = options.intervalMs;
    this.#running = this.#run();
  }

  /** A live view: its fields change while the caller waits. */
  get progress(): WriterProgress {
    return this.#progress;
  }

  get problem(): string | undefined {
    const waitedMs = performance.now() - (this.#writingSince ?? performance.now());
    if (this.#failure !== undefined || waitedMs < slowStorageMs) return this.#failure;
    return `${this.#store.destination.uri} has not accepted a segment for over ${slowStorageMs / 1000} s.`;
  }

  /**
   * The batch must continue `received`, and `handover` is what the member has sent with it. Resolves
   * when the buffer can take another, or the signal aborts.
   */
  async add(
    batch: quoinpb.LogBatch,
    handover: quoinpb.Handover | undefined,
    signal: AbortSignal,
  ): Promise<void> {
    const progress = this.#progress;
    if (progress.isHandedOver) return;
    this.#handover = handover;
    const hasEntries = batch.entries.length > 0;
    const before = progress.received.index;
    const awaited = handover?.index ?? 0;
    progress.received = batch.last ?? progress.received;
    if (!hasEntries && batch.completeMs <= progress.receivedMs) {
      if (performance.now() - this.#advancedAt > stalledMs) this.hurry();
      return;
    }
    this.#advancedAt = performance.now();
    if (hasEntries) progress.entriesAt = this.#advancedAt;
    progress.receivedMs = Math.max(progress.receivedMs, batch.completeMs);
    if (!hasEntries && this.#batches.at(-1)?.entries.length === 0) this.#batches.pop();
    this.#batches.push(batch);
    if (hasEntries) this.#bytes += batch.entries.length + objectBytes * (1 + batch.marks.length);
    this.#noteComplete();
    // The batch has the entry that announces a handover or closes the cluster. The handover waits
    // until the standby has replayed that entry, so it is stored at once.
    if (before < awaited && awaited <= progress.received.index) this.hurry();
    this.#wake.ring();
    while (this.#bytes >= segmentBytes && !signal.aborted) await this.#wake.wait(1000, signal);
  }

  hasStored({ key }: Segment): boolean {
    return this.#keys.has(key);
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
    const { received, receivedMs, stored, completeMs } = this.#progress;
    const isAllStored = received.index === stored.last.index;
    this.#progress.completeMs = Math.max(completeMs, stored.endMs, isAllStored ? receivedMs : 0);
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

  /**
   * Whether a standby has taken over. The history must then stop growing, or its cluster would
   * count as still running.
   */
  async #hasHandedOver(): Promise<boolean> {
    const handover = this.#handover;
    if (handover === undefined || this.#progress.stored.last.index < handover.index) return false;
    return (await takeoverOf(this.#store, handover)) !== undefined;
  }

  async #write(): Promise<void> {
    const { intervalMs, compression } = this.#options;
    // Only an idle cluster gets a longer deadline. After a call of `hurry` the cluster may be
    // failing. A standby waits for the deadline before its promotion, so the deadline stays short
    // then.
    const isIdle = this.#bytes === 0 && !this.#isHurried && !this.#isFinishing;
    const longerMs = Math.min(2 * this.#idlePauseMs, idlePauseMsMax);
    this.#idlePauseMs = isIdle ? Math.max(longerMs, intervalMs) : intervalMs;
    const batches = this.#batches;
    this.#batches = [];
    this.#bytes = 0;
    this.#isHurried = false;
    this.#wroteAt = performance.now();
    this.#writingSince = this.#wroteAt;
    this.#wake.ring();
    for (let pauseMs = retryMs.first; ; pauseMs = Math.min(2 * pauseMs, retryMs.max)) {
      // The deadline uses the same clock as the segment's end, because readers use their
      // difference.
      const dueMs = this.#clocks.now().lowMs + this.#idlePauseMs + deadlineMarginMs;
      const lock = lockFrom(this.#options, Date.now());
      try {
        if (await this.#hasHandedOver()) {
          this.#progress.isHandedOver = true;
          this.#batches = [];
          this.#bytes = 0;
          break;
        }
        const segment = { after: this.#progress.stored, batches, dueMs, compression, lock };
        const written = await writeSegment(this.#store, this.history, segment);
        this.#progress.stored = written.end;
        if (performance.now() > this.#deadlineAt) this.#progress.lateAt = performance.now();
        this.#deadlineAt = performance.now() + this.#idlePauseMs + deadlineMarginMs;
        this.#keys.add(written.segment.key);
        if (this.#keys.size > keysMax)
          this.#keys.delete(this.#keys.values().next().value as string);
        break;
      } catch (error) {
        this.#failure = `Cannot store a segment: ${messageOf(error)}`;
        await sleepUnlessAborted(pauseMs);
      }
    }
    this.#failure = undefined;
    this.#writingSince = undefined;
    this.#noteComplete();
  }
}
