/**
 * The watchers of one watch stream and its queue of responses. The API layer takes records when the
 * socket is writable. The queue is limited in bytes: a watcher whose events do not fit becomes
 * unsynced and catches up from the history later (src/core/mvcc/DESIGN.md#memory-of-the-queues).
 */

import { toLatin1 } from "../../../lib/bytes/bytes.ts";
import {
  type WatchCreateRequest,
  WatchFilter,
  type WatchRecord,
  type WatchStreamOptions,
} from "../types.ts";
import type { CatchUp } from "./catch-up.ts";
import type { Watching } from "./ranges.ts";
import type { Interest } from "./scan.ts";

/** The watch id of answers that belong to no watcher. */
const noWatchId = -1;
/** Events of several revisions share a record up to this size. */
const coalesceBytes = 128 * 1024;
/** The window of a client that has shown that it reads. */
const fullWindowBytes = 1024 * 1024;
/** Watchers that catch up fill the queue with this many windows. */
const historyWindows = 5;
/** What a record, and each of its events, takes of the heap. The event's own bytes are shared. */
const recordHeapBytes = 256;
const eventHeapBytes = 12;
/** The estimated size of a response without its events. */
const recordOverheadBytes = 64;
/** Tag and length of an event in a response. */
const eventOverheadBytes = 5;

/** A record in the queue. */
interface QueuedRecord extends WatchRecord {
  revision: number;
  events: Uint8Array[];
  bytes: number;
  isOld: boolean;
  /** The stream's epoch when it was queued; an older record takes no more events. */
  epoch: number;
  /** Undefined for created, canceled and progress records. Others are sent only if they have events. */
  watcher: Watcher | undefined;
  /** The watcher has every earlier revision from earlier records. */
  firstRevision: number;
  /** The hub's `period` when it was queued. */
  period: number;
}

export class Watcher implements Watching {
  readonly stream: WatchStream;
  readonly id: number;
  readonly start: string;
  readonly end: string | undefined;
  readonly single: boolean;
  readonly startRevision: number;
  readonly prevKv: boolean;
  readonly fragment: boolean;
  readonly progressNotify: boolean;
  readonly noPut: boolean;
  readonly noDelete: boolean;
  /** The first revision not yet queued for it; meaningful while unsynced. */
  nextRevision = 0;
  /** "ended": cancelled by compaction, its id is still taken until the client cancels it. */
  state: "synced" | "unsynced" | "ended" = "unsynced";
  catchUp: CatchUp | undefined;
  /** The stream's `takenBytes` when it became unsynced. */
  behindAt = 0;
  /** Whether its stream was rewound since it was last synced. */
  isRewound = false;
  /** Whether the next progress tick should notify: no events went out since the last. */
  progressDue = true;
  /** The record that may take further events. */
  open: QueuedRecord | undefined;
  /** The revision being queued, and the state that `withdrawRevision` restores. */
  revisionAt = 0;
  eventsBefore = 0;
  bytesBefore = 0;
  revisionBefore = 0;

  constructor(stream: WatchStream, id: number, request: WatchCreateRequest) {
    const { key, rangeEnd } = request;
    this.stream = stream;
    this.id = id;
    this.start = key.length === 0 ? "\0" : toLatin1(key);
    this.single = rangeEnd.length === 0;
    const open = rangeEnd.length === 1 && rangeEnd[0] === 0;
    this.end = this.single ? `${this.start}\0` : open ? undefined : toLatin1(rangeEnd);
    this.startRevision = request.startRevision;
    this.prevKv = request.prevKv;
    this.fragment = request.fragment;
    this.progressNotify = request.progressNotify;
    this.noPut = request.filters.includes(WatchFilter.NoPut);
    this.noDelete = request.filters.includes(WatchFilter.NoDelete);
  }

  wants(tombstone: boolean): boolean {
    return tombstone ? !this.noDelete : !this.noPut;
  }

  /** Whether both get the same events for a revision. */
  isLike(other: Interest): boolean {
    return (
      this.start === other.start &&
      this.end === other.end &&
      this.prevKv === other.prevKv &&
      this.noPut === other.noPut &&
      this.noDelete === other.noDelete
    );
  }
}

/** What a stream needs from the hub. */
interface StreamOwner {
  readonly revision: number;
  readonly period: number;
  allocatedBytes: number;
  admit(watcher: Watcher): void;
  dismiss(watcher: Watcher): void;
  drained(stream: WatchStream): void;
  closed(stream: WatchStream): void;
}

/** All watchers of one gRPC stream. */
export class WatchStream {
  /** How much the client takes at a time. A smaller window makes records and catch-up smaller. */
  windowBytes: number = fullWindowBytes;
  /** The bytes of all records that have left the queue for the client. */
  takenBytes = 0;
  readonly #hub: StreamOwner;
  readonly #options: WatchStreamOptions;
  readonly #watchers = new Map<number, Watcher>();
  #queue: QueuedRecord[] = [];
  #queuedBytes = 0;
  #queuedAnswers = 0;
  #nextId = 0;
  #epoch = 0;
  #closed = false;
  #isHeld = false;
  #isWidened = false;
  /** Its events were dropped, so it gets none from the history until the next `take`. */
  #isRewound = false;

  constructor(hub: StreamOwner, options: WatchStreamOptions) {
    this.#hub = hub;
    this.#options = options;
  }

  /** Bytes of events waiting; 0 when nothing is queued. */
  get queuedBytes(): number {
    return this.#queuedBytes;
  }

  /** Counted on demand, because only a scrape of the metrics asks. */
  get queuedEvents(): number {
    return this.#queue.reduce((sum, record) => sum + record.events.length, 0);
  }

  get isEmpty(): boolean {
    return this.#queue.length === 0;
  }

  /** Whether `take` must be called. A stream that was rewound needs that also if its queue is empty. */
  get awaitsTake(): boolean {
    return !this.isEmpty || this.#isRewound;
  }

  /** Queued records without events. They are never refused, so the caller must stop asking. */
  get queuedAnswers(): number {
    return this.#queuedAnswers;
  }

  get watcherCount(): number {
    return this.#watchers.size;
  }

  get watchers(): Iterable<Watcher> {
    return this.#watchers.values();
  }

  /** True when no more events should be queued until some were taken. */
  get full(): boolean {
    return this.#queuedBytes >= this.#options.budgetBytes;
  }

  get budgetBytes(): number {
    return this.#options.budgetBytes;
  }

  /** How many more bytes its watchers may get from the history. */
  get room(): number {
    const most = this.isNarrow ? historyWindows * this.windowBytes : this.#options.budgetBytes;
    return this.#isRewound ? 0 : Math.max(0, most - this.#queuedBytes);
  }

  /** Whether its window, and not only its budget, limits `room`. */
  get isNarrow(): boolean {
    return !this.#isWidened && historyWindows * this.windowBytes < this.#options.budgetBytes;
  }

  /** Lets its watchers fill the whole budget from the history, until the next rewind. */
  widen(): void {
    this.#isWidened = true;
    this.#hub.drained(this);
  }

  get nowMs(): number {
    return this.#options.nowMs?.() ?? 0;
  }

  get isUnread(): boolean {
    return this.#options.isUnread?.() === true;
  }

  /** The hub's `period` when the oldest queued event came. Infinity without one. */
  get oldestPeriod(): number {
    const oldest = this.#queue.find((record) => record.watcher !== undefined);
    return oldest?.period ?? Number.POSITIVE_INFINITY;
  }

  /**
   * Adds a watcher and queues its created record. If the request is invalid or `refusal` is given,
   * calls `reject` instead.
   */
  create(request: WatchCreateRequest, refusal?: string): void {
    if (this.#closed) return;
    if (request.startRevision < 0) {
      this.reject("etcdserver: mvcc: required revision has been compacted");
      return;
    }
    if (refusal !== undefined) {
      this.reject(refusal);
      return;
    }
    const id = request.watchId === 0 ? this.#freeId() : request.watchId;
    const watcher = new Watcher(this, id, request);
    if (watcher.end !== undefined && watcher.start >= watcher.end) {
      this.reject("mvcc: watcher range is empty");
      return;
    }
    if (this.#watchers.has(id)) {
      this.reject("mvcc: duplicate watch ID provided on the WatchStream");
      return;
    }
    if (request.watchId === 0) this.#nextId = id + 1;
    this.#watchers.set(id, watcher);
    this.#options.onWatcher?.(watcher.start, 1);
    this.#push(this.#control(id, { created: true }));
    this.#hub.admit(watcher);
  }

  /** Queues the response to a rejected watch request: created, canceled, id -1. */
  reject(cancelReason: string): void {
    if (this.#closed) return;
    this.#push(this.#control(noWatchId, { created: true, canceled: true, cancelReason }));
  }

  /** Removes a watcher and queues its canceled record. Ignores an unknown id. */
  cancel(watchId: number): void {
    const watcher = this.#watchers.get(watchId);
    if (watcher === undefined) return;
    this.#watchers.delete(watchId);
    this.#options.onWatcher?.(watcher.start, -1);
    this.#hub.dismiss(watcher);
    this.#push(this.#control(watchId, { canceled: true }));
  }

  /** Ends a watcher whose next revision is compacted; its id stays taken, as in etcd. */
  endCompacted(watcher: Watcher, compactRevision: number): void {
    this.#push(this.#control(watcher.id, { canceled: true, compactRevision, revision: 0 }));
  }

  /** A WatchProgressRequest: one record with id -1 if all watchers are synced, else nothing. */
  requestProgress(): void {
    // As in etcd, a watcher ended by compaction blocks progress until the client cancels it.
    for (const watcher of this.#watchers.values()) if (!this.#progressed(watcher)) return;
    if (this.#watchers.size > 0) this.#pushProgress(noWatchId);
  }

  /** The periodic progress notification; the API layer calls it every interval (+ jitter). */
  progressTick(): void {
    if (this.full) return;
    for (const watcher of this.#watchers.values()) {
      if (!watcher.progressNotify) continue;
      if (watcher.progressDue && this.#progressed(watcher)) this.#pushProgress(watcher.id);
      watcher.progressDue = true;
    }
  }

  /** The bytes that `take` would dequeue. */
  nextBytes(maxBytes: number): number {
    if (this.#queuedBytes <= maxBytes) return this.#queuedBytes;
    let bytes = 0;
    for (const record of this.#queue) {
      if (bytes > 0 && bytes + record.bytes > maxBytes) break;
      bytes += record.bytes;
    }
    return bytes;
  }

  /** Call it when nothing can be taken for now. Until the next `take`, all queued events may be dropped. */
  hold(): void {
    // The first record must not outgrow the room that is being waited for.
    if (!this.#isHeld) this.#epoch++;
    this.#isHeld = true;
  }

  /** Dequeues up to `maxBytes` of records, and at least one if any is queued. */
  take(maxBytes: number): WatchRecord[] {
    const taken: WatchRecord[] = [];
    let bytes = 0;
    let count = 0;
    for (const record of this.#queue) {
      if (bytes > 0 && bytes + record.bytes > maxBytes) break;
      count++;
      bytes += record.bytes;
      const { watcher } = record;
      if (watcher === undefined) this.#queuedAnswers--;
      // An idle watcher would otherwise keep its last events.
      else if (watcher.open === record) watcher.open = undefined;
      if (watcher !== undefined && record.events.length === 0) continue;
      if (watcher?.fragment) taken.push(...split(record, this.#options.maxRequestBytes));
      else taken.push(record);
    }
    this.#queue = this.#queue.slice(count);
    this.#epoch++;
    this.#queuedBytes -= bytes;
    this.takenBytes += bytes;
    const hasMoreRoom = bytes > 0 || this.#isRewound;
    this.#isHeld = this.#isRewound = false;
    if (hasMoreRoom) this.#hub.drained(this);
    return taken;
  }

  /**
   * Drops the queued events that `mayDrop` allows, and the progress notifications after them. It must
   * allow a revision if it has allowed an earlier one. Returns each watcher that had events, with the
   * first revision that it has lost. That is Infinity if it has lost none.
   */
  rewind(mayDrop: (watcher: Watcher, revision: number) => boolean): Map<Watcher, number> {
    const lost = new Map<Watcher, number>();
    let hasDropped = false;
    this.#queue = this.#queue.filter((record, i) => {
      const { watcher, firstRevision } = record;
      // A stream that is being read keeps its first record, so that it gets on however large that is.
      const isDropped =
        watcher === undefined
          ? hasDropped && !record.created && !record.canceled
          : (this.#isHeld || i > 0) && mayDrop(watcher, firstRevision);
      if (watcher !== undefined) {
        const first = lost.get(watcher) ?? Number.POSITIVE_INFINITY;
        lost.set(watcher, isDropped ? Math.min(first, firstRevision) : first);
        watcher.open = undefined;
        watcher.revisionAt = 0;
      }
      if (!isDropped) return true;
      hasDropped = true;
      this.#queuedBytes -= record.bytes;
      if (watcher === undefined) this.#queuedAnswers--;
      return false;
    });
    this.#isRewound = true;
    this.#isWidened = false;
    return lost;
  }

  /** Ends all watchers; nothing is queued any more. */
  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    for (const watcher of this.#watchers.values()) {
      this.#hub.dismiss(watcher);
      this.#options.onWatcher?.(watcher.start, -1);
    }
    this.#watchers.clear();
    this.#queue = [];
    this.#queuedBytes = 0;
    this.#queuedAnswers = 0;
    this.#hub.closed(this);
  }

  /**
   * Queues one event. Returns false if the stream is full at the first event of `revision`. The
   * watcher must then catch up from that revision.
   */
  pushEvent(watcher: Watcher, revision: number, event: Uint8Array): boolean {
    if (watcher.revisionAt !== revision) {
      if (this.full) return false;
      this.#beginRevision(watcher, revision);
    }
    const record = watcher.open!;
    const bytes = event.length + eventOverheadBytes;
    record.events.push(event);
    this.#hub.allocatedBytes += eventHeapBytes;
    record.bytes += bytes;
    record.revision = revision;
    this.#queuedBytes += bytes;
    watcher.progressDue = false;
    return true;
  }

  /** Removes the watcher's queued events of `revision`. */
  withdrawRevision(watcher: Watcher, revision: number): void {
    const record = watcher.open;
    if (watcher.revisionAt !== revision || record === undefined) return;
    record.events.length = watcher.eventsBefore;
    this.#queuedBytes -= record.bytes - watcher.bytesBefore;
    record.bytes = watcher.bytesBefore;
    record.revision = watcher.revisionBefore;
    watcher.revisionAt = 0;
  }

  /** Queues a batch of the history for an unsynced watcher, from its `nextRevision` on. */
  pushBatch(watcher: Watcher, revision: number, events: Uint8Array[]): void {
    const record = this.#recordFor(watcher, watcher.nextRevision);
    record.revision = revision;
    record.events = events;
    record.isOld = true;
    this.#hub.allocatedBytes += eventHeapBytes * events.length;
    for (const event of events) record.bytes += event.length + eventOverheadBytes;
    watcher.open = undefined;
    watcher.revisionAt = 0;
    watcher.progressDue = false;
    this.#push(record);
  }

  #beginRevision(watcher: Watcher, revision: number): void {
    let record = watcher.open;
    if (record === undefined || record.epoch !== this.#epoch || this.#isLong(record)) {
      record = this.#recordFor(watcher, revision);
      watcher.open = record;
      this.#push(record);
    }
    watcher.revisionAt = revision;
    watcher.eventsBefore = record.events.length;
    watcher.bytesBefore = record.bytes;
    watcher.revisionBefore = record.revision;
  }

  #isLong({ bytes }: QueuedRecord): boolean {
    return bytes >= coalesceBytes || 2 * bytes >= this.windowBytes;
  }

  #pushProgress(watchId: number): void {
    this.#epoch++;
    this.#push(this.#control(watchId, {}));
  }

  #push(record: QueuedRecord): void {
    const wasEmpty = this.#queue.length === 0;
    this.#queue.push(record);
    this.#queuedBytes += record.bytes;
    if (record.watcher === undefined) this.#queuedAnswers++;
    if (wasEmpty) this.#options.onReadable();
  }

  #control(watchId: number, what: Partial<WatchRecord>): QueuedRecord {
    return {
      ...this.#record(watchId),
      bytes: recordOverheadBytes,
      ...what,
      events: [],
    };
  }

  #recordFor(watcher: Watcher, firstRevision: number): QueuedRecord {
    this.#hub.allocatedBytes += recordHeapBytes;
    return this.#record(watcher.id, watcher, firstRevision);
  }

  #record(watchId: number, watcher?: Watcher, firstRevision = 0): QueuedRecord {
    return {
      watchId,
      revision: this.#hub.revision,
      created: false,
      canceled: false,
      compactRevision: 0,
      cancelReason: "",
      fragment: false,
      events: [],
      bytes: 0,
      isOld: false,
      epoch: this.#epoch,
      watcher,
      firstRevision,
      period: this.#hub.period,
    };
  }

  #progressed(watcher: Watcher): boolean {
    return watcher.state === "synced" && this.#hub.revision >= watcher.startRevision;
  }

  #freeId(): number {
    let id = this.#nextId;
    while (this.#watchers.has(id)) id++;
    return id;
  }
}

/**
 * Splits a record into parts below `maxBytes` if possible. All but the last have `fragment` set.
 */
function split(record: QueuedRecord, maxBytes: number): WatchRecord[] {
  if (record.bytes + recordOverheadBytes < maxBytes || record.events.length < 2) return [record];
  const parts: WatchRecord[] = [];
  let events: Uint8Array[] = [];
  let bytes = recordOverheadBytes;
  for (const event of record.events) {
    const size = event.length + eventOverheadBytes;
    if (events.length > 0 && bytes + size >= maxBytes) {
      parts.push({ ...record, events, fragment: true });
      events = [];
      bytes = recordOverheadBytes;
    }
    events.push(event);
    bytes += size;
  }
  parts.push({ ...record, events, fragment: false });
  return parts;
}
