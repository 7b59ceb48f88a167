/**
 * Finds the events that a watcher has missed, using only the index. The index is ordered by key, so
 * a scan walks all changed keys of the range, keeps the oldest events, and sorts them. The next scan
 * finds the rest (src/core/mvcc/DESIGN.md#catching-up).
 */
import { SortedRuns } from "../../../lib/collections/sorted-runs.ts";
import type { KeyTree, VisitedKey } from "../key-index/key-tree.ts";
import type { RecordId } from "../key-index/revision-table.ts";

/** The rows from which a missed event is built. */
export interface MissedEvent {
  /** Only a tombstone is sure to have it. The row of a put includes its key. */
  readonly key: string;
  readonly main: number;
  readonly sub: number;
  readonly tombstone: boolean;
  /** The same revision changed the key again, so a compaction at `main` removes this row. */
  readonly isOverwritten: boolean;
  /** The row of the previous value. `prevMain` is 0 if there is none or it is not wanted. */
  readonly prevMain: number;
  readonly prevSub: number;
}

/** Events that are filtered or sorted without yielding. */
const sliceEvents = 8192;
/** How many events are sampled to estimate the median revision. */
const sampleSize = 127;
const goldenRatio = (1 + Math.sqrt(5)) / 2;

/** The part of a watcher that decides which events it has missed. */
export interface Interest {
  readonly start: string;
  readonly end: string | undefined;
  readonly prevKv: boolean;
  readonly noPut: boolean;
  readonly noDelete: boolean;
  readonly nextRevision: number;
  wants(tombstone: boolean): boolean;
  isLike(other: Interest): boolean;
}

export class Scan {
  /** Has the range and the filters. */
  readonly like: Interest;
  /** The first revision in it. */
  readonly from: number;
  /** Once complete, every event from `from` to here is in it. */
  target: number;
  events: MissedEvent[] = [];
  /** With this many events, it drops the newer half. It never cuts a revision. */
  capacity: number;
  readonly #tree: KeyTree;
  /** The key at which the walk goes on; undefined after the last one. */
  #cursor: string | undefined;
  /**
   * Where the walk goes on in that key's chain; 0 for its head. The record is newer than `from`, so
   * a compaction that releases it also cancels every watcher that could continue this scan.
   */
  #record: RecordId = 0;
  #isInOrder = true;
  /** The halving or sorting that is under way. */
  #job: Generator<undefined, void, void> | undefined;

  constructor(tree: KeyTree, watcher: Interest, target: number, capacity: number) {
    this.#tree = tree;
    this.like = watcher;
    this.from = watcher.nextRevision;
    this.target = target;
    this.capacity = capacity;
    this.#cursor = watcher.start;
  }

  /** True once the walk is over and the events are in order. */
  get complete(): boolean {
    return this.#cursor === undefined && this.#job === undefined;
  }

  /** Whether it has the watcher's next events, or is looking for them. */
  serves(watcher: Interest): boolean {
    const next = watcher.nextRevision;
    const last = this.complete ? this.target : this.from;
    return this.from <= next && next <= last && watcher.isLike(this.like);
  }

  /** Does a slice of about `budget` records, and returns its cost. */
  advance(budget: number): number {
    const visited = this.#job === undefined ? this.#walk(budget) : 0;
    if (this.#job?.next().done === false) return Math.max(visited, budget);
    this.#job = undefined;
    return visited;
  }

  /** The position of the first event at or after a revision. The scan must be complete. */
  positionOf(revision: number): number {
    let low = 0;
    let high = this.events.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.events[middle]!.main < revision) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  #walk(budget: number): number {
    const start = this.#cursor!;
    this.#cursor = undefined;
    let visited = 0;
    this.#tree.visit({ start, end: this.like.end }, this.from - 1, (head, key) => {
      if (visited < budget) {
        visited += 1 + this.#collect(key, this.#record || head, budget - visited);
        if (this.#record === 0) return true;
      }
      this.#cursor = key.text();
      return false;
    });
    if (this.#cursor === undefined) this.#job = this.#sort();
    else if (this.events.length >= this.capacity) this.#job = this.#halve();
    return visited;
  }

  /** Adds the events of one key, from `newest` back. Sets `#record` if the budget ends first. */
  #collect(key: VisitedKey, newest: RecordId, budget: number): number {
    const { table } = this.#tree;
    const { like } = this;
    let visited = 0;
    let deletedKey: string | undefined;
    let newerMain = 0;
    this.#record = 0;
    for (let id = table.at(newest, this.target); id !== 0; id = table.prev(id), visited++) {
      const main = table.main(id);
      if (main < this.from) break;
      const isOverwritten = main === newerMain;
      if (visited >= budget && main > this.from && !isOverwritten) {
        this.#record = id;
        break;
      }
      newerMain = main;
      const tombstone = table.tombstone(id);
      if (!like.wants(tombstone)) continue;
      const hasPrev = like.prevKv && (tombstone || table.create(id) !== main);
      const prev = hasPrev ? table.at(table.prev(id), main - 1) : 0;
      const exists = prev !== 0 && !table.tombstone(prev);
      if (tombstone) deletedKey ??= key.text();
      this.#add({
        key: deletedKey ?? "",
        main,
        sub: table.sub(id),
        tombstone,
        isOverwritten,
        prevMain: exists ? table.main(prev) : 0,
        prevSub: exists ? table.sub(prev) : 0,
      });
    }
    return visited;
  }

  #add(event: MissedEvent): void {
    const last = this.events.at(-1);
    if (last !== undefined && compareEvents(last, event) > 0) this.#isInOrder = false;
    this.events.push(event);
  }

  /** Lowers `target` to about the median revision. Sampling costs far less than sorting. */
  *#halve(): Generator<undefined, void, void> {
    const { events } = this;
    // A fixed stride could fall into step with the keys' chains.
    const sample = Float64Array.from(
      { length: sampleSize },
      (_, i) => events[Math.floor(((i * goldenRatio) % 1) * events.length)]!.main,
    );
    this.target = sample.sort()[sampleSize >> 1]!;
    let kept = 0;
    for (let i = 0; i < events.length; i++) {
      if (events[i]!.main <= this.target) events[kept++] = events[i]!;
      if ((i + 1) % sliceEvents === 0) yield;
    }
    events.length = kept;
    // Only a large revision leaves this much. Halving again at once would drop nothing.
    if (kept > 0.75 * this.capacity) this.capacity = 2 * kept;
  }

  *#sort(): Generator<undefined, void, void> {
    if (this.#isInOrder) return;
    const runs = new SortedRuns(compareEvents);
    for (let i = 0; i < this.events.length; i += sliceEvents) {
      if (i > 0) yield;
      yield* runs.add(this.events.slice(i, i + sliceEvents));
    }
    this.events = yield* runs.end();
  }
}

const compareEvents = (a: MissedEvent, b: MissedEvent): number => a.main - b.main || a.sub - b.sub;

/** The capacity of a watcher's first scan. */
const firstCapacity = 16_384;
/** A watcher that has read a whole scan gets a capacity of this many times its events. */
const growth = 8;
/** One scan holds at most this share of the index's records, which bounds the number of walks. */
const shareOfScan = 1 / 6;
/** However small the index is, the cached scans may divide this many events among them. */
const smallIndexEvents = 4 * firstCapacity;
/** The cache holds this share of the index's records, or `cachedEventsMin` events. */
const shareOfCache = 1 / 3;
const cachedEventsMin = 16 * firstCapacity;
const cachedScansMax = 256;
/** About what a MissedEvent takes of the heap. */
const eventBytes = 90;

/** Recent scans. A watcher whose stream was full finds its scan here again. */
export class Scans {
  /** Most recently used first. */
  #scans: Scan[] = [];
  /** Scans stop growing with the index at this many records. */
  readonly #recordsMax: number;

  /** `bytesMax` bounds the cache, but not below `cachedEventsMin` events. */
  constructor(bytesMax: number) {
    this.#recordsMax = bytesMax / eventBytes / shareOfCache;
  }

  /** A cached scan that serves the watcher, or a new one up to `revision`. */
  scanFor(tree: KeyTree, watcher: Interest, revision: number): Scan {
    const records = Math.min(tree.table.size, this.#recordsMax);
    let scan = this.#scans.find((known) => known.serves(watcher));
    if (scan === undefined) {
      const read = this.remove(watcher, watcher.nextRevision - 1)?.events.length ?? 0;
      const own = Math.max(shareOfScan * records, smallIndexEvents / (1 + this.#scans.length));
      const most = Math.min(own, shareOfScan * this.#recordsMax);
      const capacity = Math.max(firstCapacity, Math.min(growth * read, most));
      scan = new Scan(tree, watcher, revision, capacity);
    }
    let room = Math.max(cachedEventsMin, shareOfCache * records) - eventsOf(scan);
    const others = this.#scans.filter((other) => {
      if (other === scan) return false;
      room -= eventsOf(other);
      return room >= 0;
    });
    this.#scans = [scan, ...others.slice(0, cachedScansMax - 1)];
    return scan;
  }

  /** Removes and returns the scan for such a watcher that ends at `target`. */
  remove(watcher: Interest, target: number): Scan | undefined {
    const i = this.#scans.findIndex(
      (scan) => scan.complete && scan.target === target && watcher.isLike(scan.like),
    );
    return i < 0 ? undefined : this.#scans.splice(i, 1)[0];
  }
}

const eventsOf = (scan: Scan): number => (scan.complete ? scan.events.length : scan.capacity);
