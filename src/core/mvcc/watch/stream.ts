/**
 * The watchers of one watch stream and its queue of responses. The API layer takes records when the
 * socket is writable. The queue is limited in bytes: a watcher whose events do not fit becomes
 * unsynced and catches up from the history later.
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
/** A stream lags when its queue holds more than this fraction (1/n) of its budget. */
const lagFraction = 8;
/** The estimated size of a response without its events. */
const recordOverheadBytes = 64;
/** Tag and length of an event in a response. */
const eventOverheadBytes = 5;

/** A record in the queue. */
interface QueuedRecord extends WatchRecord {
  revision: number;
  events: Uint8Array[];
  bytes: number;
  splittable: boolean;
  /** True for created, canceled and progress records. Others are sent only if they have events. */
  control: boolean;
  /** The stream's epoch when it was queued; an older record takes no more events. */
  epoch: number;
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
  admit(watcher: Watcher): void;
  dismiss(watcher: Watcher): void;
  drained(stream: WatchStream): void;
  closed(stream: WatchStream): void;
}

/** All watchers of one gRPC stream. */
export class WatchStream {
  readonly #hub: StreamOwner;
  readonly #options: WatchStreamOptions;
  readonly #watchers = new Map<number, Watcher>();
  #queue: QueuedRecord[] = [];
  #queuedBytes = 0;
  #queuedAnswers = 0;
  #nextId = 0;
  #epoch = 0;
  #closed = false;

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

  /** The bytes left in the queue's budget. */
  get room(): number {
    return Math.max(0, this.#options.budgetBytes - this.#queuedBytes);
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

  /** Dequeues about `maxBytes` of records, and at least one if any is queued. */
  take(maxBytes: number): WatchRecord[] {
    const taken: WatchRecord[] = [];
    let bytes = 0;
    let count = 0;
    while (count < this.#queue.length && (taken.length === 0 || bytes < maxBytes)) {
      const record = this.#queue[count++]!;
      bytes += record.bytes;
      if (record.control) this.#queuedAnswers--;
      // An idle watcher would otherwise keep its last events.
      const watcher = this.#watchers.get(record.watchId);
      if (watcher?.open === record) watcher.open = undefined;
      if (record.events.length === 0 && !record.control) continue;
      if (record.splittable) taken.push(...split(record, this.#options.maxRequestBytes));
      else taken.push(record);
    }
    this.#queue = this.#queue.slice(count);
    this.#epoch++;
    this.#queuedBytes -= bytes;
    if (bytes > 0) this.#hub.drained(this);
    return taken;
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
    // An event is a view of a larger buffer. A lagging stream copies it, so that its queue does not
    // keep many such buffers alive.
    const lags = this.#queuedBytes * lagFraction > this.#options.budgetBytes;
    record.events.push(lags ? new Uint8Array(event) : event);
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

  /** Queues a batch of the history for an unsynced watcher. */
  pushBatch(watcher: Watcher, revision: number, events: Uint8Array[]): void {
    const record = this.#record(watcher.id);
    record.revision = revision;
    record.splittable = watcher.fragment;
    record.events = events;
    for (const event of events) record.bytes += event.length + eventOverheadBytes;
    watcher.open = undefined;
    watcher.revisionAt = 0;
    watcher.progressDue = false;
    this.#push(record);
  }

  #beginRevision(watcher: Watcher, revision: number): void {
    let record = watcher.open;
    if (record === undefined || record.epoch !== this.#epoch || record.bytes >= coalesceBytes) {
      record = this.#record(watcher.id);
      record.splittable = watcher.fragment;
      watcher.open = record;
      this.#push(record);
    }
    watcher.revisionAt = revision;
    watcher.eventsBefore = record.events.length;
    watcher.bytesBefore = record.bytes;
    watcher.revisionBefore = record.revision;
  }

  #pushProgress(watchId: number): void {
    this.#epoch++;
    this.#push(this.#control(watchId, {}));
  }

  #push(record: QueuedRecord): void {
    const wasEmpty = this.#queue.length === 0;
    this.#queue.push(record);
    this.#queuedBytes += record.bytes;
    if (record.control) this.#queuedAnswers++;
    if (wasEmpty) this.#options.onReadable();
  }

  #control(watchId: number, what: Partial<WatchRecord>): QueuedRecord {
    return {
      ...this.#record(watchId),
      control: true,
      bytes: recordOverheadBytes,
      ...what,
      events: [],
    };
  }

  #record(watchId: number): QueuedRecord {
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
      splittable: false,
      control: false,
      epoch: this.#epoch,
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
