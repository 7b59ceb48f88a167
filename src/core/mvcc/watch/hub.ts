/**
 * Delivers events to all watchers of a store. A synced watcher gets a write's events as the write
 * commits, and each event is encoded once for all of them. A watcher is unsynced if it started in
 * the past or its stream was full. It catches up in `syncUnsynced` and never delays a writer.
 */
import { fromLatin1 } from "../../../lib/bytes/bytes.ts";
import { noLease, type Revision } from "../../types.ts";
import type { KeyTree } from "../key-index/key-tree.ts";
import { encodeEvent, encodeKeyValue, putEventOf } from "../key-value.ts";
import type { KeyChange } from "../requests/session.ts";
import { MissingRows } from "../requests/session.ts";
import type { Missing, Pin, RowRef, SyncResult, ValueStore, WatchStreamOptions } from "../types.ts";
import { Backlogs, CatchUp } from "./catch-up.ts";
import { OwedWatchers } from "./owed.ts";
import { WatchedRanges } from "./ranges.ts";
import type { MissedEvent } from "./scan.ts";
import { type Watcher, WatchStream } from "./stream.ts";
import { UnsyncedWatchers } from "./unsynced.ts";

/** The memory of all queues is that of this many periods. */
const keptPeriods = 4;
/** What an event takes of the heap beside its bytes. */
const eventViewBytes = 100;
/** A watcher that has not caught up after this many budgets of its stream reads too slowly to be spared. */
const sparedBudgets = 2;
/** How long a compaction waits for such a watcher. */
const sparedMs = 60_000;
/** The events of a batch of this many share buffers. A few would keep much more than themselves alive. */
const manyEvents = 32;
const noBytes = new Uint8Array(0);

/** The store as the hub sees it. */
interface WatchedStore {
  readonly tree: () => KeyTree;
  readonly revision: () => Revision;
  readonly compactRevision: () => number;
  /** Keeps what can be read at a revision from physical compaction. */
  readonly pin: (at: Revision) => Pin;
  readonly onWork: () => void;
  /** Bytes of events that one turn encodes. */
  readonly bytesOfTurn: number;
  /** Memory for the scans of watchers that catch up. */
  readonly scanBytes: number;
  /** Memory for the queues of all streams together. */
  readonly queueBytes: number;
}

export class WatchHub {
  /** How often a write has met a watcher of its key, since startup. */
  notified = 0;
  /**
   * All memory that was ever taken for something that a queue may keep alive. An event's bytes count
   * once. The queues keep no more than has been taken since their oldest event came.
   */
  allocatedBytes = 0;
  /** `allocatedBytes` in coarse steps. Each record notes it, so it must stay a small integer for V8. */
  period = 0;
  readonly #values: ValueStore;
  readonly #store: WatchedStore;
  readonly #synced = new WatchedRanges<Watcher>();
  #syncedCount = 0;
  readonly #unsynced = new UnsyncedWatchers();
  readonly #streams = new Set<WatchStream>();
  #backlogs: Backlogs;
  /**
   * During a long write, the groups of synced watchers whose keys it changed. These are the live
   * sets of `#synced`, so they include watchers that are added later.
   */
  #touched: Set<Iterable<Watcher>> | undefined;
  readonly #owed: OwedWatchers;
  /** Bytes of the events that this call of `notify` or `syncUnsynced` has built from stored rows. */
  #encodedBytes = 0;
  /** Set while the store is being restored: the revision it had before. */
  #restoringFrom: Revision | undefined;

  constructor(values: ValueStore, store: WatchedStore) {
    this.#values = values;
    this.#store = store;
    this.#owed = new OwedWatchers(store);
    this.#backlogs = new Backlogs(store.scanBytes);
  }

  get revision(): number {
    return this.#restoringFrom ?? this.#store.revision();
  }

  get watcherCount(): number {
    return this.#syncedCount + this.#unsynced.size;
  }

  get queuedEvents(): number {
    return [...this.#streams].reduce((sum, stream) => sum + stream.queuedEvents, 0);
  }

  get streamCount(): number {
    return this.#streams.size;
  }

  /** Watchers behind the head (etcd's slow watchers). */
  get unsyncedCount(): number {
    return this.#unsynced.size;
  }

  openStream(options: WatchStreamOptions): WatchStream {
    const stream = new WatchStream(this, options);
    this.#streams.add(stream);
    return stream;
  }

  /**
   * Hands the events of one write to the synced watchers. If its previous values exceed the bytes of
   * a turn, the watchers that want them catch up as after a long write.
   */
  notify(revision: Revision, changes: readonly KeyChange[]): void {
    if (this.#syncedCount === 0) return;
    this.#sweep(revision);
    const late: Watcher[] = [];
    const { bytesOfTurn } = this.#store;
    this.#encodedBytes = 0;
    for (const change of changes) {
      // Small values share buffers, so a queued event can keep those of unwatched keys alive.
      this.allocatedBytes += change.bytes.length + eventViewBytes;
      let plain: Uint8Array | undefined;
      let withPrev: Uint8Array | "missing" | undefined;
      this.#synced.forEach(change.key, (watchers) => {
        for (const watcher of watchers) {
          this.notified++;
          if (watcher.state !== "synced" || watcher.startRevision > revision) continue;
          if (!watcher.wants(change.tombstone)) continue;
          let event: Uint8Array | "missing";
          if (watcher.prevKv) {
            const isTooMuch = withPrev === undefined && this.#encodedBytes >= bytesOfTurn;
            if (isTooMuch) this.#owed.add(watcher, revision);
            else withPrev ??= this.#eventWithPrev(revision, change);
            event = withPrev ?? "missing";
          } else {
            plain ??= eventOf(revision, change);
            event = plain;
          }
          if (event !== "missing" && watcher.stream.pushEvent(watcher, revision, event)) continue;
          watcher.stream.withdrawRevision(watcher, revision);
          watcher.state = "unsynced";
          late.push(watcher);
        }
      });
    }
    for (const watcher of late) this.#fallBehind(watcher, revision);
  }

  /** Empties the queues that keep too much memory alive. Synced watchers lack nothing before `next`. */
  #sweep(next: number): void {
    const period = Math.floor((keptPeriods * this.allocatedBytes) / this.#store.queueBytes);
    if (period === this.period) return;
    this.period = period;
    for (const stream of this.#streams) {
      if (stream.oldestPeriod <= period - keptPeriods) this.#rewind(stream, next);
    }
  }

  /**
   * Drops the stream's events, and sends their watchers back to the history. If the client reads, the
   * events that a compaction has taken stay queued.
   */
  #rewind(stream: WatchStream, next: number): void {
    const { isUnread } = stream;
    const lost = stream.rewind(
      (watcher, revision) => isUnread || revision > this.#owed.readableFrom(watcher),
    );
    for (const [watcher, revision] of lost) {
      if (watcher.state === "synced") this.#fallBehind(watcher, next);
      watcher.nextRevision = Math.min(watcher.nextRevision, revision);
      watcher.catchUp = undefined;
      watcher.isRewound = true;
    }
  }

  /** Spares the watchers that would have had these events in their queues, had there been more memory. */
  beforeCompaction(at: number): void {
    const spared = new Set<WatchStream>();
    for (const watcher of this.#unsynced.values()) {
      const { stream, nextRevision } = watcher;
      if (nextRevision > at || !(watcher.isRewound || stream.isNarrow)) continue;
      const bytes = watcher.behindAt + sparedBudgets * stream.budgetBytes;
      this.#owed.add(watcher, nextRevision, { bytes, ms: stream.nowMs + sparedMs });
      spared.add(stream);
    }
    // A watcher that is far behind then fills its stream at once, which ends the wait for it.
    for (const stream of spared) stream.widen();
    this.#owed.advance();
  }

  /**
   * Begins a write that spans several turns. Watchers get its events afterwards, from the index.
   */
  beginWrite(): void {
    this.#touched = new Set();
  }

  /** Records that the long write changed a key. */
  touch(key: string): void {
    if (this.#syncedCount === 0) return;
    this.#synced.forEach(key, (watchers) => this.#touched?.add(watchers));
  }

  /** Ends the long write. `revision` is undefined if it changed nothing. */
  endWrite(revision: Revision | undefined): void {
    const touched = this.#touched ?? [];
    this.#touched = undefined;
    if (revision === undefined) return;
    for (const watchers of touched) {
      for (const watcher of [...watchers]) {
        if (watcher.state !== "synced" || watcher.startRevision > revision) continue;
        this.#fallBehind(watcher, revision);
        this.#owed.add(watcher, revision);
      }
    }
  }

  /**
   * Brings watchers that are behind closer to the head: handles at most about `budget` keys or
   * events, and the bytes of one turn. On "missing", fetch the rows into the ValueStore and call again.
   */
  syncUnsynced(budget: number): SyncResult {
    if (this.#restoringFrom !== undefined) return { kind: "idle" };
    this.#sweep(this.revision + 1);
    const result = this.#syncSome(budget);
    this.#owed.advance();
    return result;
  }

  #syncSome(budget: number): SyncResult {
    let left = Math.max(1, budget);
    this.#encodedBytes = 0;
    const waiting = this.#unsynced.size;
    for (let i = 0; i < waiting && left > 0; i++) {
      const watcher = this.#unsynced.next();
      if (watcher === undefined) return { kind: "idle" };
      while (left > 0 && watcher.state === "unsynced" && watcher.stream.room > 0) {
        const hasDelivered = this.#encodedBytes > 0;
        const step = this.#step(watcher, left);
        // The caller holds fetched rows until the answer is not "missing", so end the slice first.
        if (typeof step !== "number") return hasDelivered ? { kind: "more" } : step;
        left = this.#encodedBytes < this.#store.bytesOfTurn ? left - Math.max(1, step) : 0;
        if (watcher.catchUp === undefined) break;
      }
      if (watcher.stream.room === 0) watcher.catchUp = undefined;
      if (watcher.catchUp === undefined) this.#unsynced.toBack(watcher);
    }
    if (this.#unsynced.size === 0) this.#backlogs = new Backlogs(this.#store.scanBytes);
    return this.#unsynced.next() === undefined ? { kind: "idle" } : { kind: "more" };
  }

  /**
   * Call before the store drops its index. All watchers become unsynced, keep their position, and
   * pause until `restored`.
   */
  beforeReset(): void {
    this.#restoringFrom ??= this.#store.revision();
    this.#owed.clear();
    this.#backlogs = new Backlogs(this.#store.scanBytes);
    for (const stream of this.#streams) {
      for (const watcher of stream.watchers) {
        watcher.catchUp = undefined;
        if (watcher.state !== "synced") continue;
        this.#fallBehind(watcher, Math.max(watcher.startRevision, this.#restoringFrom + 1));
      }
    }
  }

  restored(): void {
    this.#restoringFrom = undefined;
    if (this.#unsynced.size > 0) this.#store.onWork();
  }

  /** Registers a watcher as synced or unsynced, depending on its start revision. */
  admit(watcher: Watcher): void {
    const revision = this.revision;
    const fromNow = watcher.startRevision === 0 || watcher.startRevision > revision;
    if (fromNow && this.#restoringFrom === undefined) this.#makeSynced(watcher);
    else this.#catchUpFrom(watcher, watcher.startRevision || revision + 1);
  }

  dismiss(watcher: Watcher): void {
    if (watcher.state === "synced") {
      this.#synced.remove(watcher);
      this.#syncedCount--;
    }
    this.#unsynced.delete(watcher);
    watcher.state = "ended";
    watcher.catchUp = undefined;
  }

  closed(stream: WatchStream): void {
    this.#streams.delete(stream);
  }

  /** Called by a stream after records were taken from its queue. */
  drained(stream: WatchStream): void {
    if (stream.room > 0 && this.#unsynced.wake(stream)) this.#store.onWork();
  }

  #makeSynced(watcher: Watcher): void {
    this.#unsynced.delete(watcher);
    watcher.catchUp = undefined;
    watcher.state = "synced";
    watcher.nextRevision = 0;
    watcher.isRewound = false;
    this.#owed.delete(watcher);
    this.#synced.add(watcher);
    this.#syncedCount++;
    // A long write in progress may already have changed its keys.
    this.#touched?.add([watcher]);
  }

  #fallBehind(watcher: Watcher, revision: number): void {
    this.#synced.remove(watcher);
    this.#syncedCount--;
    this.#catchUpFrom(watcher, revision);
  }

  #catchUpFrom(watcher: Watcher, revision: number): void {
    watcher.state = "unsynced";
    watcher.behindAt = watcher.stream.takenBytes;
    watcher.nextRevision = revision;
    this.#unsynced.add(watcher);
    this.#store.onWork();
  }

  /** Does one catch-up step. Returns its cost, or the rows that must be fetched first. */
  #step(watcher: Watcher, budget: number): number | Missing {
    const compacted = this.#owed.readableFrom(watcher);
    if (watcher.nextRevision < compacted) {
      this.dismiss(watcher);
      watcher.stream.endCompacted(watcher, compacted);
      return 1;
    }
    const revision = this.revision;
    if (watcher.nextRevision > revision) {
      this.#makeSynced(watcher);
      return 1;
    }
    watcher.catchUp ??= new CatchUp(
      this.#backlogs.backlogFor(this.#store.tree(), watcher, revision),
    );
    const { catchUp } = watcher;
    const { backlog } = catchUp;
    if (!backlog.complete) return backlog.fill(budget);
    if (!catchUp.exhausted) return this.#deliver(watcher, catchUp);
    watcher.nextRevision = backlog.target + 1;
    watcher.catchUp = undefined;
    this.#backlogs.dropIfUnused(backlog, this.#unsynced);
    if (backlog.target < revision) return 1;
    this.#backlogs.caughtUp(watcher, revision);
    this.#makeSynced(watcher);
    return 1;
  }

  #deliver(watcher: Watcher, catchUp: CatchUp): number | Missing {
    const { backlog } = catchUp;
    const batch = catchUp.peek();
    const from = this.#owed.readableFrom(watcher);
    const compacted = this.#store.compactRevision();
    // Cached events outlive the young generation, which is costly if nobody else wants them.
    const isCached = this.#unsynced.size > 1 || backlog.isLarge;
    const isOneOfMany = batch.length >= manyEvents;
    const missing = new MissingRows();
    const events: Uint8Array[] = [];
    let { bytes } = catchUp;
    let count = 0;
    const bytesMax = Math.min(watcher.stream.room, watcher.stream.windowBytes);
    for (const missed of batch) {
      const isWhole =
        count === 0 ? !catchUp.isWithinRevision : missed.main !== batch[count - 1]!.main;
      if (isWhole && bytes >= bytesMax) break;
      if (this.#encodedBytes >= this.#store.bytesOfTurn) break;
      const position = catchUp.position + count++;
      // The scan may be older than the compaction that removes this row.
      if (missed.isOverwritten && missed.main <= from) continue;
      // At the compact revision, only a watcher that is owed gets the previous value.
      const isShared = missed.main !== compacted || !watcher.prevKv;
      const cached = isShared ? backlog.encoded[position] : undefined;
      const event = cached ?? this.#missedEvent(missed, missing, from, isOneOfMany);
      if (event === undefined) continue;
      if (cached === undefined) {
        this.#encodedBytes += event.length;
        this.allocatedBytes += event.length + eventViewBytes;
        if (isShared && isCached) backlog.keep(position, event);
      }
      events.push(event);
      bytes += event.length;
    }
    if (!missing.none) return missing.answer();
    catchUp.advance(count, batch.length);
    for (const event of events) catchUp.events.push(event);
    catchUp.bytes = bytes;
    // All events of a revision are queued together.
    if (catchUp.isWithinRevision) return count;
    const last = batch[count - 1]!.main;
    const at = catchUp.exhausted ? backlog.target : last;
    watcher.stream.pushBatch(watcher, at, catchUp.events);
    watcher.nextRevision = last + 1;
    catchUp.events = [];
    catchUp.bytes = 0;
    return count;
  }

  /** `from`: the lowest revision that can be read. */
  #missedEvent(
    missed: MissedEvent,
    missing: MissingRows,
    from: number,
    isOneOfMany: boolean,
  ): Uint8Array | undefined {
    const { key, main, sub, tombstone, prevMain, prevSub } = missed;
    const read = (row: RowRef): Uint8Array | undefined => {
      const bytes = this.#values.get(row.main, row.sub);
      if (bytes === undefined) missing.add(row);
      return bytes;
    };
    const kv = tombstone ? deletedKeyValue(key, main) : read({ main: main as Revision, sub });
    const readable = prevMain !== 0 && main - 1 >= from;
    const prev = readable ? read({ main: prevMain as Revision, sub: prevSub }) : undefined;
    // A batch that lacks a row begins again after the fetch, so its later events are not encoded yet.
    if (kv === undefined || !missing.none) return undefined;
    return encodeEvent(tombstone, kv, prev, isOneOfMany);
  }

  /** The event with its prev_kv, if any. "missing" if the previous value is not in memory. */
  #eventWithPrev(revision: Revision, change: KeyChange): Uint8Array | "missing" {
    const { table } = this.#store.tree();
    const prev = table.at(change.old, revision - 1);
    const isCreate = !change.tombstone && table.create(change.record) === revision;
    if (prev === 0 || isCreate || table.tombstone(prev)) return eventOf(revision, change);
    const bytes = this.#values.get(table.main(prev), table.sub(prev));
    if (bytes === undefined) return "missing";
    this.#encodedBytes += bytes.length;
    const kv = change.tombstone ? deletedKeyValue(change.key, revision) : change.bytes;
    this.allocatedBytes += kv.length + bytes.length + eventViewBytes;
    return encodeEvent(change.tombstone, kv, bytes);
  }
}

/** A delete's event has only the key and the revision of the deletion. */
const deletedKeyValue = (key: string, revision: number): Uint8Array =>
  encodeKeyValue(fromLatin1(key), 0, revision, 0, noBytes, noLease);

const eventOf = (revision: Revision, change: KeyChange): Uint8Array =>
  change.tombstone
    ? encodeEvent(true, deletedKeyValue(change.key, revision), undefined)
    : putEventOf(change.bytes);
