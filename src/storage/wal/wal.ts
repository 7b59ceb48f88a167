// Appends to the write-ahead log, batching concurrent saves into one durable write.

import type { LogPart, LogRead } from "../../core/raft/index.ts";
import { type Entry, EntryType, type HardState } from "../../core/raft/types.ts";
import type { Index, MemberId, Term } from "../../core/types.ts";
import { assert } from "../../lib/assert.ts";
import { errorOf } from "../../lib/caught.ts";
import type { Disk } from "../../ports/index.ts";
import { readEntries } from "./entries.ts";
import { encodeMetadata, RecordWriter } from "./format.ts";
import { Pace } from "./pace.ts";
import { EntryPositions } from "./positions.ts";
import { readLog } from "./read.ts";
import { commitAfterGap, gapOf, keepRemnant } from "./remnant.ts";
import { probeBytes, SegmentFiles } from "./segment-files.ts";
import { listSegments, type SegmentName, segmentName } from "./segments.ts";
import { Terms } from "./terms.ts";
import {
  type ChooseSnapshot,
  type WalContents,
  WalError,
  type WalMetadata,
  type WalOptions,
  type WalSnapshot,
} from "./types.ts";

/** Larger staging buffers are not kept. */
const keepBufferBytes = 16 * 1024 * 1024;
const slowSyncMs = 1000;

/** A run of staged bytes for one segment; all but the last of a batch end their segment. */
interface StagedRun {
  /** Set if these bytes begin a new segment. */
  readonly begins: SegmentName | undefined;
  /** Offset in the segment. */
  readonly at: number;
  /** Offsets in the staging buffer. */
  readonly from: number;
  to: number;
}

interface Batch {
  runs: StagedRun[];
  bytes: Buffer;
  readonly done: Promise<void>;
  readonly resolve: () => void;
  readonly reject: (error: Error) => void;
}

const emptyHardState: HardState = { term: 0 as Term, vote: 0n as MemberId, commit: 0 as Index };

/**
 * Calls take effect in the order in which they are made. A failed write or sync is fatal: all
 * pending and later saves reject with the same error, and the owner must end the process.
 */
export class Wal {
  readonly #options: WalOptions;
  readonly #metadata: Uint8Array;
  readonly #files: SegmentFiles;

  /** Holds the staged records: encoded and assigned an offset, but not yet being written. */
  readonly #writer: RecordWriter;
  #spare: Buffer | undefined;
  #runs: StagedRun[] = [];
  /** The offset of the next record in the `#planned` segment. */
  #at: number;
  #planned: SegmentName;
  #savedBytes: number;
  /** `savedBytes` at the head of each segment, by sequence number. It is negative for those that were full at the open. */
  readonly #heads = new Map<number, number>();
  #lastIndex: number;
  #hardState: HardState;
  /** The index of the last conf change that was saved, or 0. */
  #lastConfChange: number;
  readonly #positions: EntryPositions;
  #terms: Terms;

  /** The batch that waiting saves will share; undefined when none waits. */
  #staged: Batch | undefined;
  #writing: Batch | undefined;
  #writingBytes = 0;
  readonly #pace = new Pace();
  #writes = 0;
  #fastestMs = Number.POSITIVE_INFINITY;
  #failure: Error | undefined;
  #closed = false;

  /** Internal: use `create` and `open`. */
  constructor(
    options: WalOptions,
    metadata: Uint8Array,
    files: SegmentFiles,
    state: {
      at: number;
      crc: number;
      lastIndex: number;
      terms: Terms;
      hardState: HardState;
      lastConfChange?: number | undefined;
      positions?: EntryPositions | undefined;
      sizes?: ReadonlyMap<number, number>;
    },
  ) {
    this.#options = options;
    this.#metadata = metadata;
    this.#files = files;
    this.#planned = files.segments.at(-1) as SegmentName;
    this.#writer = new RecordWriter(state.crc);
    this.#at = state.at;
    this.#savedBytes = state.at;
    this.#heads.set(this.#planned.seq, 0);
    let head = 0;
    for (const { seq } of files.segments.slice(0, -1).reverse()) {
      head -= state.sizes?.get(seq) ?? 0;
      this.#heads.set(seq, head);
    }
    this.#lastIndex = state.lastIndex;
    this.#terms = state.terms;
    this.#positions =
      state.positions ??
      new EntryPositions(state.lastIndex as Index, state.terms.at(state.lastIndex));
    this.#hardState = state.hardState;
    this.#lastConfChange = state.lastConfChange ?? 0;
  }

  /** True when `dir` holds at least one segment. Missing folder: false. */
  static async exists(disk: Disk, dir: string): Promise<boolean> {
    return (await disk.exists(dir)) && (await listSegments(disk, dir)).length > 0;
  }

  /**
   * Atomically creates a log with a marker for index 0 and the contents of `first`. `dir` may exist
   * and may be a mount point. Other files in it are left alone. Rejects if it already has a log.
   */
  static async create(
    options: WalOptions,
    dir: string,
    metadata: WalMetadata,
    first?: { readonly hardState: HardState; readonly entries: readonly Entry[] },
  ): Promise<Wal> {
    const { disk } = options;
    if (await Wal.exists(disk, dir)) {
      throw new WalError("exists", dir, -1, "the folder already contains a WAL", "Open it instead");
    }
    const encoded = encodeMetadata(metadata);
    const writer = new RecordWriter(0);
    writer.crcRecord();
    writer.metadata(encoded);
    writer.snapshot({ index: 0 as Index, term: 0 as Term, confState: undefined });
    for (const entry of first?.entries ?? []) writer.entry(entry);
    if (first !== undefined) writer.hardState(first.hardState);
    const files = await SegmentFiles.create(options, dir, writer.bytes.subarray(0, writer.pos));
    return new Wal(options, encoded, files, {
      at: writer.pos,
      crc: writer.crc,
      lastIndex: first?.entries.at(-1)?.index ?? 0,
      terms: new Terms({ index: 0, term: 0 as Term }, first?.entries),
      hardState: first?.hardState ?? emptyHardState,
      lastConfChange: first?.entries.findLast(isConfChange)?.index,
    });
  }

  /**
   * Reads the log, truncates a torn tail, and opens the log for appending. If the log is damaged,
   * rejects with WalError and changes no file. See `readLog` for `choose` and `reached`. `check` may
   * throw before any file is changed. It gets the result of `commitAfter` if a gap ends the log, else 0.
   */
  static async open(
    options: WalOptions,
    dir: string,
    choose: ChooseSnapshot,
    reached: Index = 0 as Index,
    check?: (contents: WalContents, commitAfterGap: number) => void,
  ): Promise<{ wal: Wal; contents: WalContents }> {
    const { disk, logger, appliedBytes, committedBytes } = options;
    const log = await readLog(disk, dir, choose, reached, { appliedBytes, committedBytes });
    const last = log.segments[log.segments.length - 1] as SegmentName;
    const path = `${dir}/${last.name}`;
    check?.(log.contents, await commitAfterGap(disk, dir, log));
    const gap = gapOf(dir, log);
    if (gap !== undefined) await keepRemnant(options, dir, gap);
    if (log.end.torn !== undefined) {
      logger.warn("cutting off a torn write at the end of the WAL", {
        path,
        offset: log.end.offset,
        reason: log.end.torn,
      });
    }
    const files = await SegmentFiles.open(options, dir, log.segments, log.end.offset);
    if (options.readsOldEntries !== true) log.positions.release(log.contents.snapshot.index);
    const state = {
      at: log.end.offset,
      crc: log.end.crc,
      lastIndex: log.lastIndex,
      terms: log.terms,
      hardState: log.contents.hardState,
      lastConfChange: log.contents.entries.findLast(isConfChange)?.index,
      positions: log.positions,
      sizes: log.sizes,
    };
    const metadata = encodeMetadata(log.contents.metadata);
    const wal = new Wal(options, metadata, files, state);
    return { wal, contents: log.contents };
  }

  /**
   * Appends, and resolves when this and all earlier saves are durable. The arguments are encoded
   * before the call returns. Saves made during a write share the next write.
   *
   * A save that changes only the commit index is written with the next durable save. Its promise
   * waits only for earlier saves. The commit of a conf change is synced, though.
   *
   * `alone` means that the caller has no other work. On a fast disk the write then blocks.
   */
  save(
    hardState: HardState | undefined,
    entries: readonly Entry[],
    alone: boolean = false,
  ): Promise<void> {
    const failure = this.#refusal();
    if (failure !== undefined) return Promise.reject(failure);
    if (hardState === undefined && entries.length === 0) return this.#behindLast();
    const mustSync =
      entries.length > 0 || this.#changesVote(hardState) || this.#mayCommitConfChange(hardState);
    const from = this.#writer.pos;
    for (const entry of entries) {
      const at = this.#at + this.#writer.pos - from;
      this.#positions.note(entry.index, this.#planned, at, this.#writer.crc);
      this.#terms.note(entry);
      this.#writer.entry(entry);
      this.#lastIndex = entry.index;
      if (isConfChange(entry)) this.#lastConfChange = entry.index;
    }
    if (hardState !== undefined && !isEmpty(hardState)) {
      this.#hardState = { term: hardState.term, vote: hardState.vote, commit: hardState.commit };
      this.#writer.hardState(hardState);
    }
    this.#stage(from);
    if (this.#at >= this.#files.segmentBytes) this.#planCut();
    if (!mustSync) return this.#behindLast();
    return (alone ? this.#writeNow() : undefined) ?? this.#submit();
  }

  /**
   * Durably appends a snapshot marker. The `.snap` file must be durable first. For a local
   * snapshot, a commit index that covers the marker must have been saved, or the next `open`
   * ignores the marker. With `received`, the snapshot replaces all earlier entries.
   */
  saveSnapshot(snapshot: WalSnapshot, received: boolean = false): Promise<void> {
    const failure = this.#refusal();
    if (failure !== undefined) return Promise.reject(failure);
    if (received) {
      this.#positions.restart(snapshot.index, snapshot.term);
      this.#terms = new Terms(snapshot);
    }
    const from = this.#writer.pos;
    this.#writer.snapshot(snapshot);
    if (snapshot.index > this.#lastIndex) this.#lastIndex = snapshot.index;
    this.#stage(from);
    return this.#submit();
  }

  /**
   * Deletes the segments that hold only entries below `index`. The segment that may hold the marker
   * for `index` stays.
   */
  async releaseTo(index: Index): Promise<void> {
    this.#positions.release(index);
    this.#terms.release(index);
    const { segments } = this.#files;
    while (segments.length > 1 && (segments[1] as SegmentName).firstIndex <= index) {
      this.#heads.delete((segments[0] as SegmentName).seq);
      await this.#files.removeOldest();
    }
  }

  /**
   * Reads durable entries for a follower or an archiver. Undefined if `after` is below
   * `readableAfter`. Rejects with WalError or the disk's error.
   */
  async read({ after, last, maxBytes }: Omit<LogRead, "to">): Promise<LogPart | undefined> {
    const route = this.#positions.route(after, last, maxBytes);
    if (route === undefined) return undefined;
    return await readEntries(this.#options.disk, this.#files.dir, route, after, maxBytes);
  }

  /** Earlier entries were released, or were below the marker at an `open` without `readsOldEntries`. */
  get readableAfter(): number {
    return this.#positions.first;
  }

  /** The term of an entry. It is known from the marker of `open` on, until the entry is released. */
  termAt(index: Index): Term | undefined {
    return this.#terms.at(index);
  }

  /**
   * The approximate bytes of log from entry `index` on. The whole log if its position is unknown.
   */
  bytesFrom(index: number): number {
    const from = this.#positions.position(index);
    const head = from && this.#heads.get(from.segment.seq);
    if (from !== undefined && head !== undefined) return this.#savedBytes - head - from.offset;
    return this.#savedBytes - Math.min(...this.#heads.values());
  }

  /** About the lowest index from which the log has at most `bytes`. */
  indexWithin(bytes: number): number {
    const found = this.#positions.lowest((index) => this.bytesFrom(index) <= bytes);
    return found ?? this.#lastIndex;
  }

  /** The size of the last segment at open, plus all bytes saved since. Never decreases. */
  get savedBytes(): number {
    return this.#savedBytes;
  }

  /** The last saved commit index. The next `open` would ignore a marker above it. */
  get savedCommit(): Index {
    return this.#hardState.commit;
  }

  /** The number of segment files on disk. */
  get segmentCount(): number {
    return this.#files.segments.length;
  }

  /** Bytes accepted by `save` and not yet durable. */
  get pendingBytes(): number {
    return this.#writer.pos + this.#writingBytes;
  }

  /** Whether all saves so far have succeeded, so that nobody needs to wait for their promises. */
  get isSettled(): boolean {
    return this.#staged === undefined && this.#writing === undefined && this.#failure === undefined;
  }

  /** Settles when all saves so far are durable. Unlike `save`, it may be called after `close`. */
  synced(): Promise<void> {
    return this.#failure === undefined ? this.#behindLast() : Promise.reject(this.#failure);
  }

  /** The number of durable writes that have ended, including probes and those that prepare segments. */
  get writes(): number {
    return this.#writes + this.#files.syncs;
  }

  /** The time of the fastest durable write since the last call. Infinity if none has ended. */
  takeFastestMs(): number {
    const ms = this.#fastestMs;
    this.#fastestMs = Number.POSITIVE_INFINITY;
    return ms;
  }

  /** Makes a durable write that adds nothing to the log, unless one is under way. Settles as `save` does. */
  probe(): Promise<void> {
    if (!this.isSettled || this.#closed) return this.synced();
    if (this.#runs.length > 0) return this.#submit();
    // Writing beyond the zeros could fail on a full disk.
    if (!this.#files.tail.zeros.covers(this.#at + probeBytes.length)) return Promise.resolve();
    this.#stage(this.#writer.pos);
    return this.#submit();
  }

  /**
   * From now on allocates the present and the next segment, whenever `roomBytes()` are free
   * (src/storage/wal/DESIGN.md#allocation). Resolves after the first attempt, and never rejects.
   */
  async allocateAhead(roomBytes: () => number): Promise<void> {
    if (!this.#closed) await this.#files.allocateAhead(roomBytes);
  }

  /** Waits for what was saved, then closes the files. */
  async close(): Promise<void> {
    if (this.#closed) return;
    if (this.#failure === undefined && this.#runs.length > 0) await this.#submit();
    this.#closed = true;
    await this.#writing?.done.catch(() => {});
    await this.#files.close();
  }

  #refusal(): Error | undefined {
    assert(!this.#closed, "the WAL is used after close");
    return this.#failure;
  }

  /** A member that forgot this commit could wait for ever for the vote of a member that was removed. */
  #mayCommitConfChange(next: HardState | undefined): boolean {
    const { commit } = this.#hardState;
    return next !== undefined && next.commit > commit && commit < this.#lastConfChange;
  }

  #changesVote(next: HardState | undefined): boolean {
    if (next === undefined) return false;
    return next.term !== this.#hardState.term || next.vote !== this.#hardState.vote;
  }

  /** Assigns the records staged since `from` to the planned segment. */
  #stage(from: number): void {
    const to = this.#writer.pos;
    const run = this.#runs[this.#runs.length - 1];
    if (run === undefined) this.#runs.push({ begins: undefined, at: this.#at, from, to });
    else run.to = to;
    this.#at += to - from;
    this.#savedBytes += to - from;
  }

  /** From here on records belong to a new segment, whose head is staged first. */
  #planCut(): void {
    this.#planned = segmentName(this.#planned.seq + 1, this.#lastIndex + 1);
    const from = this.#writer.pos;
    this.#writer.crcRecord();
    this.#writer.metadata(this.#metadata);
    if (!isEmpty(this.#hardState)) this.#writer.hardState(this.#hardState);
    const to = this.#writer.pos;
    this.#runs.push({ begins: this.#planned, at: 0, from, to });
    this.#at = to - from;
    this.#heads.set(this.#planned.seq, this.#savedBytes);
    this.#savedBytes += to - from;
  }

  /** Settles when everything submitted so far is durable. */
  #behindLast(): Promise<void> {
    return (this.#staged ?? this.#writing)?.done ?? Promise.resolve();
  }

  /** Schedules the staged records for writing. Callers share the promise until the write starts. */
  #submit(): Promise<void> {
    if (this.#staged === undefined) {
      const { promise, resolve, reject } = Promise.withResolvers<void>();
      promise.catch(() => {});
      this.#staged = { runs: [], bytes: this.#writer.bytes, done: promise, resolve, reject };
      if (this.#writing === undefined) void this.#drain();
      return promise;
    }
    return this.#staged.done;
  }

  /** Writes the staged records with a blocking call. Returns undefined if that is not possible. */
  #writeNow(): Promise<void> | undefined {
    const { zeros, file } = this.#files.tail;
    const run = this.#runs[0];
    if (this.#writing !== undefined || this.#staged !== undefined) return undefined;
    if (run === undefined || this.#runs.length > 1 || run.begins !== undefined) return undefined;
    const bytes = run.to - run.from;
    const end = run.at + bytes;
    if (file.writeDurablyNow === undefined || !this.#pace.quick(bytes)) return undefined;
    if (!zeros.covers(end)) return undefined;
    const { faults, nowMs } = this.#options;
    // A failpoint may sleep, which needs the asynchronous path.
    if (faults.isSet?.("walBeforeSync") || faults.isSet?.("walAfterSync")) return undefined;
    try {
      void faults.hit("walBeforeSync");
      const begun = nowMs();
      file.writeDurablyNow(this.#writer.bytes.subarray(run.from, run.to), run.at);
      const tookMs = nowMs() - begun;
      void faults.hit("walAfterSync");
      this.#synced(tookMs, bytes, end);
    } catch (error) {
      this.#failure = errorOf(error);
      return Promise.reject(error);
    }
    this.#runs = [];
    this.#writer.pos = 0;
    void zeros.reserve(end, bytes);
    return Promise.resolve();
  }

  /** Bytes up to `end` of the segment are durable. */
  #synced(tookMs: number, bytes: number, end: number): void {
    const { observer, logger } = this.#options;
    this.#took(tookMs);
    observer?.synced(tookMs / 1000, bytes);
    if (tookMs > slowSyncMs) logger.warn("slow fdatasync", { tookMs, expectedMs: slowSyncMs });
    if (end > this.#files.segmentBytes / 2) this.#files.prepareNext();
  }

  #took(ms: number): void {
    this.#pace.took(ms);
    this.#writes++;
    if (ms < this.#fastestMs) this.#fastestMs = ms;
  }

  /** Writes batch after batch until none is staged; never rejects. */
  async #drain(): Promise<void> {
    for (let batch = this.#take(); batch !== undefined; batch = this.#take()) {
      try {
        await this.#write(batch);
      } catch (error) {
        this.#fail(errorOf(error), batch);
        return;
      }
      if (batch.bytes.byteLength <= keepBufferBytes) this.#spare = batch.bytes;
      this.#writing = undefined;
      this.#writingBytes = 0;
      batch.resolve();
    }
  }

  /** Makes the staged records the batch being written and stages into another buffer. */
  #take(): Batch | undefined {
    const batch = this.#staged;
    if (batch === undefined) return undefined;
    this.#staged = undefined;
    this.#writing = batch;
    batch.runs = this.#runs;
    batch.bytes = this.#writer.bytes;
    this.#writingBytes = this.#writer.pos;
    this.#runs = [];
    this.#writer.bytes = this.#spare ?? Buffer.alloc(64 * 1024);
    this.#writer.pos = 0;
    this.#spare = undefined;
    return batch;
  }

  #fail(error: Error, batch: Batch): void {
    this.#failure = error;
    const waiting = this.#staged;
    this.#staged = undefined;
    this.#writing = undefined;
    batch.reject(error);
    waiting?.reject(error);
  }

  async #write(batch: Batch): Promise<void> {
    const { faults, nowMs } = this.#options;
    for (const run of batch.runs) {
      const bytes = batch.bytes.subarray(run.from, run.to);
      if (run.begins !== undefined) {
        await this.#files.cut(run.begins, bytes);
        continue;
      }
      if (bytes.byteLength === 0) {
        const begun = nowMs();
        await this.#files.tail.file.writeDurably([probeBytes], run.at);
        this.#took(nowMs() - begun);
        continue;
      }
      let hit = faults.hit("walBeforeSync");
      if (hit !== undefined) await hit;
      const begun = nowMs();
      await this.#files.append(bytes, run.at);
      const tookMs = nowMs() - begun;
      hit = faults.hit("walAfterSync");
      if (hit !== undefined) await hit;
      this.#synced(tookMs, bytes.byteLength, run.at + bytes.byteLength);
    }
  }
}

const isConfChange = (entry: Entry): boolean => entry.type !== EntryType.Normal;

const isEmpty = (s: HardState): boolean => s.term === 0 && s.vote === 0n && s.commit === 0;
