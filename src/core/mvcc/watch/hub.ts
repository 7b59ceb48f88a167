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
import { WatchedRanges } from "./ranges.ts";
import type { MissedEvent } from "./scan.ts";
import { type Watcher, WatchStream } from "./stream.ts";
import { UnsyncedWatchers } from "./unsynced.ts";

/** The target size of one catch-up record. */
const batchBytes = 1024 * 1024;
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
}

export class WatchHub {
  /** How often a write has met a watcher of its key, since startup. */
  notified = 0;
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
  /**
   * Watchers that a long write made unsynced. A compaction does not cancel them unless their stream
   * is full. `#owedPin` pins the revision before the oldest event that they need.
   */
  readonly #owed = new Set<Watcher>();
  #owedPin: Pin | undefined;
  /** Bytes of the events that this call of `notify` or `syncUnsynced` has built from stored rows. */
  #encodedBytes = 0;
  /** Set while the store is being restored: the revision it had before. */
  #restoringFrom: Revision | undefined;

  constructor(values: ValueStore, store: WatchedStore) {
    this.#values = values;
    this.#store = store;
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
    const late: Watcher[] = [];
    const { bytesOfTurn } = this.#store;
    this.#encodedBytes = 0;
    for (const change of changes) {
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
            if (isTooMuch) this.#owe(watcher, revision);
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
    for (const watcher of late) {
      this.#synced.remove(watcher);
      this.#syncedCount--;
      this.#catchUpFrom(watcher, revision);
    }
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
        this.#synced.remove(watcher);
        this.#syncedCount--;
        this.#catchUpFrom(watcher, revision);
        this.#owe(watcher, revision);
      }
    }
  }

  #owe(watcher: Watcher, revision: Revision): void {
    this.#owed.add(watcher);
    this.#owedPin ??= this.#store.pin((revision - 1) as Revision);
  }

  /**
   * Brings watchers that are behind closer to the head: handles at most about `budget` keys or
   * events, and the bytes of one turn. On "missing", fetch the rows into the ValueStore and call again.
   */
  syncUnsynced(budget: number): SyncResult {
    if (this.#restoringFrom !== undefined) return { kind: "idle" };
    const result = this.#syncSome(budget);
    if (this.#owedPin !== undefined) this.#movePin(this.#owedPin);
    return result;
  }

  /** Advances the pin as watchers catch up. Waiting for `#owed` to empty could take forever. */
  #movePin(pin: Pin): void {
    let next = Number.POSITIVE_INFINITY;
    for (const watcher of this.#owed) {
      if (watcher.state !== "unsynced" || watcher.stream.full) this.#owed.delete(watcher);
      else next = Math.min(next, watcher.nextRevision);
      if (next - 1 <= pin.revision) return;
    }
    this.#owedPin = this.#owed.size > 0 ? this.#store.pin((next - 1) as Revision) : undefined;
    pin.release();
  }

  #syncSome(budget: number): SyncResult {
    let left = Math.max(1, budget);
    this.#encodedBytes = 0;
    const waiting = this.#unsynced.size;
    for (let i = 0; i < waiting && left > 0; i++) {
      const watcher = this.#unsynced.next();
      if (watcher === undefined) return { kind: "idle" };
      while (left > 0 && watcher.state === "unsynced" && !watcher.stream.full) {
        const hasDelivered = this.#encodedBytes > 0;
        const step = this.#step(watcher, left);
        // The caller holds fetched rows until the answer is not "missing", so end the slice first.
        if (typeof step !== "number") return hasDelivered ? { kind: "more" } : step;
        left = this.#encodedBytes < this.#store.bytesOfTurn ? left - Math.max(1, step) : 0;
        if (watcher.catchUp === undefined) break;
      }
      if (watcher.stream.full) watcher.catchUp = undefined;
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
    this.#owedPin?.release();
    this.#owedPin = undefined;
    this.#backlogs = new Backlogs(this.#store.scanBytes);
    for (const stream of this.#streams) {
      for (const watcher of stream.watchers) {
        watcher.catchUp = undefined;
        if (watcher.state !== "synced") continue;
        this.#synced.remove(watcher);
        this.#syncedCount--;
        this.#catchUpFrom(watcher, Math.max(watcher.startRevision, this.#restoringFrom + 1));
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
    if (!stream.full && this.#unsynced.wake(stream)) this.#store.onWork();
  }

  #makeSynced(watcher: Watcher): void {
    this.#unsynced.delete(watcher);
    watcher.catchUp = undefined;
    watcher.state = "synced";
    watcher.nextRevision = 0;
    this.#synced.add(watcher);
    this.#syncedCount++;
    // A long write in progress may already have changed its keys.
    this.#touched?.add([watcher]);
  }

  #catchUpFrom(watcher: Watcher, revision: number): void {
    watcher.state = "unsynced";
    watcher.nextRevision = revision;
    this.#unsynced.add(watcher);
    this.#store.onWork();
  }

  /** Does one catch-up step. Returns its cost, or the rows that must be fetched first. */
  #step(watcher: Watcher, budget: number): number | Missing {
    const compacted = this.#readableFrom(watcher);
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

  #readableFrom(watcher: Watcher): number {
    const compacted = this.#store.compactRevision();
    const pinned = this.#owed.has(watcher) ? this.#owedPin?.revision : undefined;
    return Math.min(compacted, pinned ?? compacted);
  }

  #deliver(watcher: Watcher, catchUp: CatchUp): number | Missing {
    const { backlog } = catchUp;
    const batch = catchUp.peek();
    const from = this.#readableFrom(watcher);
    const missing = new MissingRows();
    const events: Uint8Array[] = [];
    let { bytes } = catchUp;
    let count = 0;
    for (const missed of batch) {
      const isWhole =
        count === 0 ? !catchUp.isWithinRevision : missed.main !== batch[count - 1]!.main;
      if (isWhole && bytes >= Math.min(watcher.stream.room, batchBytes)) break;
      if (this.#encodedBytes >= this.#store.bytesOfTurn) break;
      const position = catchUp.position + count++;
      // The scan may be older than the compaction that removes this row.
      if (missed.isOverwritten && missed.main <= from) continue;
      const cached = backlog.encoded[position];
      const event = cached ?? this.#missedEvent(missed, missing, from, backlog.isLarge);
      if (event === undefined) continue;
      if (cached === undefined) {
        this.#encodedBytes += event.length;
        backlog.keep(position, event);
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
    watcher.nextRevision = last + 1;
    const at = catchUp.exhausted ? backlog.target : last;
    watcher.stream.pushBatch(watcher, at, catchUp.events);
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
