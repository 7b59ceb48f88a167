/**
 * Runs background work, one slice per turn: physical compaction, and catching watchers up from the
 * history.
 */
import type { CompactedRow, Pin } from "../../core/mvcc/index.ts";
import { revision } from "../../core/types.ts";
import { errorOf } from "../../lib/caught.ts";
import type { Cancel, Clock, Faults, Hit, Logger } from "../../ports/index.ts";
import { isScanCheaper, RowSizes } from "../../storage/backend/index.ts";
import type { Measures } from "../measures.ts";
import type { CompactionHashes } from "./compaction-hashes.ts";
import { type CompactionFlags, CompactionPace } from "./compaction-pace.ts";
import { RowHold } from "./row-hold.ts";
import type { StateMachine } from "./state-machine.ts";

/** At most this many compactions wait to be hashed. Further ones get no hash. */
const unhashedMax = 10;
/** Hashing reads the whole history (docs/decisions/004-hash-at-a-compacted-revision.md). */
const cheapHash = { rows: 100_000, bytes: 32 << 20 };
/** A compaction of fewer slices reads its rows one by one. */
const scannedSlicesMin = 8;
/** 32 MiB. A compaction reads the sizes of later rows one by one. */
const scannedRowsMax = 2 ** 21;
/** How often blocked work is retried. etcd uses 100 ms for watchers. */
const pollMs = 100;

interface UpkeepOptions {
  readonly state: StateMachine;
  readonly clock: Clock;
  readonly faults: Faults;
  readonly logger: Logger;
  readonly measures: Measures;
  /** Receives the hashes of compactions. If undefined, none are computed. */
  readonly hashes?: CompactionHashes | undefined;
  /** Whether a compaction is hashed however large its history is. */
  readonly hashesAlways?: boolean;
  /** If undefined, a compaction takes whole turns and never rests. */
  readonly compaction?: CompactionFlags | undefined;
  readonly onFatal: (error: Error) => void;
}

export class Upkeep {
  readonly #deps: UpkeepOptions;
  readonly #compaction: Slices;
  readonly #pace: CompactionPace;
  readonly #watchers: Slices;
  /** Compactions applied since the start whose hash is still to be taken, in order. */
  #unhashed: { readonly at: number; readonly previous: number }[] = [];
  /** Stops physical compaction from going past the last hashed compaction. */
  #hold: Pin | undefined;
  /** When the running compaction started. */
  #compactionBegunMs: number | undefined;
  /** The sizes of the rows that the running compaction may remove, if they were scanned. */
  #sizes: RowSizes | undefined;
  readonly #rows = new RowHold();
  #compactionWaiters: { readonly revision: number; readonly done: () => void }[] = [];

  constructor(options: UpkeepOptions) {
    this.#deps = options;
    this.#compaction = new Slices(options, () => this.#compact());
    this.#pace = new CompactionPace(options.compaction ?? { batch: undefined, sleepMs: 0 });
    this.#watchers = new Slices(options, () => this.#catchUp());
    options.state.onWatchWork = () => this.#watchers.kick();
  }

  /** A compaction was applied. */
  compacted(at: number, previous: number): void {
    const { hashes, state, hashesAlways } = this.#deps;
    const rows = state.kv.keyCount + at - Math.max(previous, 0);
    const isCheap = rows <= cheapHash.rows && state.backend.meta.logicalBytes <= cheapHash.bytes;
    // Releases of etcd 3.5 hash a compaction in different ways. Without a hash, no side compares.
    const isComparable = state.cluster.clusterVersion !== "3.5.0";
    const isWanted = hashes !== undefined && isComparable && (isCheap || hashesAlways);
    if (isWanted && this.#unhashed.length < unhashedMax) {
      this.#unhashed.push({ at, previous });
    }
    this.compact();
  }

  /** Starts or resumes physical compaction. */
  compact(): void {
    this.#compaction.kick();
  }

  /** Starts catching up unsynced watchers, if there are any. */
  catchUp(): void {
    if (this.#deps.state.kv.watches.unsyncedCount > 0) this.#watchers.kick();
  }

  /** After an install, answers for compactions that the snapshot includes and resumes the rest. */
  replaced(): void {
    this.#unhashed = [];
    this.#hold = this.#sizes = this.#compactionBegunMs = undefined;
    this.#answerCompacted(this.#deps.state.backend.meta.finishedCompactRevision);
    this.compact();
    this.catchUp();
  }

  /** Calls back once rows at or below a compaction's revision are gone. */
  whenCompacted(at: number, done: () => void): void {
    if (this.#deps.state.backend.meta.finishedCompactRevision >= at) done();
    else this.#compactionWaiters.push({ revision: at, done });
  }

  stop(): void {
    this.#compaction.stop();
    this.#watchers.stop();
  }

  /** Like `stop`, but resolves when the backend has exactly the rows that the key index has. */
  async stopInStep(): Promise<void> {
    this.stop();
    await this.#compaction.current;
    const { backend, kv, keysOfTurn } = this.#deps.state;
    backend.commit();
    for (const rows of kv.detachedRows(keysOfTurn)) {
      await backend.remove(rows, this.#sizes);
      backend.commit();
    }
  }

  async #compact(): Promise<Progress> {
    const { state, faults, logger } = this.#deps;
    let hit: Hit;
    if (state.backend.backpressure) await state.backend.relieved();
    if (state.restoring) return "later";
    const { backend } = state;
    if (!(await this.#hashNext())) return "later";
    const { measures, clock } = this.#deps;
    const begun = clock.nowMs();
    const isDue = state.kv.compactRevision > backend.meta.finishedCompactRevision;
    if (isDue && this.#compactionBegunMs === undefined) {
      hit = faults.hit("compactAfterCommitScheduledCompact");
      if (hit !== undefined) await hit;
      this.#compactionBegunMs = begun;
    }
    hit = faults.hit("compactAfterAcquiredBatchTxLock");
    if (hit !== undefined) await hit;
    measures.turns?.doing("compaction");
    const step = state.kv.compactStep(this.#pace.keys(state.keysOfTurn, begun));
    measures.indexPauseMs.observe(clock.nowMs() - begun);
    const scanMs = this.#isScanDue(step.rows) ? await this.#scanSizes() : 0;
    hit = faults.hit("compactBeforeCommitBatch");
    if (hit !== undefined) await hit;
    try {
      await backend.remove(step.rows, this.#sizes);
    } catch (error) {
      if (backend === state.backend && !state.restoring) throw error;
    }
    if (step.finished !== undefined) {
      hit = faults.hit("compactBeforeSetFinishedCompact");
      if (hit !== undefined) await hit;
    }
    // A snapshot has replaced the state, or the member is stopping.
    if (backend !== state.backend || state.restoring || this.#compaction.stopped) return "later";
    measures.turns?.doing("compaction");
    if (step.finished !== undefined) {
      backend.setMeta({ finishedCompactRevision: revision(step.finished) });
    }
    if (step.rows.length > 0 || step.finished !== undefined) backend.commit();
    hit = faults.hit("compactAfterCommitBatch");
    if (hit !== undefined) await hit;
    const endedMs = clock.nowMs();
    const tookMs = endedMs - begun - scanMs;
    if (step.rows.length > 0) measures.compactionPauseMs.observe(tookMs);
    measures.compactedKeys += step.rows.length;
    if (step.finished !== undefined) {
      hit = faults.hit("compactAfterSetFinishedCompact");
      if (hit !== undefined) await hit;
      measures.compactionTotalMs.observe(clock.nowMs() - (this.#compactionBegunMs ?? begun));
      measures.lastCompaction = Math.floor(clock.wallMs() / 1000);
      this.#compactionBegunMs = this.#sizes = undefined;
      this.#hold?.release();
      this.#hold = undefined;
      const finished = step.finished;
      logger.info("finished scheduled compaction", { "compact-revision": finished });
      this.#answerCompacted(finished);
    }
    if (!step.idle) {
      const restMs = this.#pace.restAfter(step.rows.length, tookMs, endedMs);
      return restMs > 0 ? { restMs } : "more";
    }
    this.#pace.idle();
    const meta = state.backend.meta;
    return meta.scheduledCompactRevision > meta.finishedCompactRevision ? "later" : "idle";
  }

  /** Whether the compaction may remove many rows of unknown size. One slice serves as a sample. */
  #isScanDue(sample: readonly CompactedRow[]): boolean {
    if (this.#sizes !== undefined || sample.length === 0) return false;
    const { backend, kv, keysOfTurn } = this.#deps.state;
    const { rows = 0, logicalBytes } = backend.meta;
    const gets = ((rows - kv.keyCount) * backend.unsized(sample)) / sample.length;
    return gets >= scannedSlicesMin * keysOfTurn && isScanCheaper(gets, rows, logicalBytes);
  }

  /**
   * The quota counts the bytes of removed rows, and the key index does not know them. Resolves to the
   * milliseconds that the scan took.
   */
  async #scanSizes(): Promise<number> {
    const { state, measures, clock } = this.#deps;
    const begunMs = clock.nowMs();
    const { backend, kv } = state;
    const isCurrent = () =>
      backend === state.backend && !state.restoring && !this.#compaction.stopped;
    const sizes = new RowSizes(scannedRowsMax);
    let room = scannedRowsMax;
    const end = { main: kv.compactRevision + 1, sub: 0 };
    try {
      for await (const rows of backend.scanRev({ main: 0, sub: 0 }, end)) {
        measures.turns?.doing("compaction");
        room -= rows.length;
        if (!isCurrent() || room < 0) break;
        for (const { main, sub, value } of rows) sizes.add(main, sub, value.length);
      }
    } catch (error) {
      if (isCurrent()) throw error;
    }
    if (isCurrent()) this.#sizes = sizes;
    return clock.nowMs() - begunMs;
  }

  /** Hashes the history before the next compaction. Returns false if a snapshot replaced it. */
  async #hashNext(): Promise<boolean> {
    const { state, hashes, logger } = this.#deps;
    const next = this.#unhashed[0];
    if (hashes === undefined || next === undefined || this.#hold !== undefined) return true;
    this.#unhashed.shift();
    const { at, previous } = next;
    // Revision 0 has no history to compare, and HashKV would read 0 as the newest revision.
    const job = at <= 0 ? undefined : state.kv.hashCompaction(previous, at);
    if (job === undefined) {
      logger.warn("previous compaction was interrupted, skip storing compaction hash value", {
        "previous-compact-revision": previous,
        "compact-revision": at,
      });
      return true;
    }
    const { backend } = state;
    try {
      const end = { main: at + 1, sub: 0 };
      for await (const rows of backend.scanRev({ main: 0, sub: 0 }, end)) {
        this.#deps.measures.turns?.doing("hash");
        for (const r of rows) job.row(r.revisionKey, r.value);
      }
    } catch (error) {
      job.abort();
      if (backend === state.backend && !state.restoring) throw error;
    }
    if (backend !== state.backend || state.restoring) return false;
    this.#hold = state.kv.holdCompaction(at);
    const found = { revision: at, compactRevision: previous, hash: job.digest() };
    hashes.add(found);
    logger.info("storing new hash", {
      hash: found.hash,
      revision: at,
      "compact-revision": previous,
    });
    return true;
  }

  #answerCompacted(finished: number): void {
    const due = this.#compactionWaiters.filter((w) => w.revision <= finished);
    if (due.length === 0) return;
    this.#compactionWaiters = this.#compactionWaiters.filter((w) => w.revision > finished);
    for (const w of due) w.done();
  }

  async #catchUp(): Promise<Progress> {
    const { state } = this.#deps;
    if (state.restoring) return "later";
    this.#deps.measures.turns?.doing("watch");
    const result = state.kv.watches.syncUnsynced(state.keysOfTurn);
    if (result.kind === "missing") {
      this.#rows.take(state.backend);
      await state.fetch(result.rows);
      return "again";
    }
    this.#rows.release();
    if (result.kind === "more") return "more";
    return state.kv.watches.unsyncedCount > 0 ? "later" : "idle";
  }
}

/**
 * When to run the next slice: "again" at once, so that fetched values are used in the same turn;
 * "more" in the next turn; "later" after `pollMs`; or after `restMs`.
 */
type Progress = "again" | "more" | "later" | "idle" | { readonly restMs: number };

/** Runs one kind of work slice by slice, never twice at once. */
class Slices {
  /** Resolves when the last slice that began has ended. */
  current: Promise<void> | undefined;
  readonly #deps: UpkeepOptions;
  readonly #slice: () => Promise<Progress>;
  #running = false;
  /** `kick` was called during a slice, so that slice's result may be out of date. */
  #kicked = false;
  #stopped = false;
  #cancel: Cancel = () => undefined;

  constructor(options: UpkeepOptions, slice: () => Promise<Progress>) {
    this.#deps = options;
    this.#slice = slice;
  }

  get stopped(): boolean {
    return this.#stopped;
  }

  kick(): void {
    if (this.#stopped) return;
    this.#kicked = this.#running;
    if (this.#running) return;
    this.#running = true;
    this.#cancel();
    this.#deps.clock.soon(() => this.#turn());
  }

  stop(): void {
    this.#stopped = true;
    this.#cancel();
  }

  #turn(): void {
    if (this.#stopped) return;
    this.#kicked = false;
    this.current = this.#slice().then(
      (progress) => this.#next(progress),
      (error: unknown) => {
        // A read may fail because the engine was closed during shutdown.
        if (!this.#stopped) this.#deps.onFatal(errorOf(error));
      },
    );
  }

  #next(progress: Progress): void {
    if (this.#stopped) return;
    if (progress === "again") this.#turn();
    else if (typeof progress === "object") {
      this.#cancel = this.#deps.clock.after(progress.restMs, () => this.#turn());
    } else if (progress === "more" || this.#kicked) this.#deps.clock.soon(() => this.#turn());
    else {
      this.#running = false;
      if (progress === "later") this.#cancel = this.#deps.clock.after(pollMs, () => this.kick());
    }
  }
}
