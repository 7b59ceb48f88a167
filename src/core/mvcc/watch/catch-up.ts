/**
 * What a watcher that is behind gets in one go, and how far it is. Watchers with the same range and
 * next revision share a backlog and its encoded events. This is common when a client reconnects.
 */
import type { KeyTree } from "../key-index/key-tree.ts";
import { type Interest, type MissedEvent, type Scan, Scans } from "./scan.ts";

/** A backlog of more than one revision holds at most this many events. */
const backlogEvents = 8192;
/** How many recent backlogs are cached for other watchers. */
const backlogsKept = 4;
/** Events per record, fetched together. The first batch is smaller, since their size is unknown. */
const batchEvents = 512;
const firstEvents = 32;
/** The limit on cached encoded events per backlog. */
const encodedBytesMax = 4 * 1024 * 1024;

/** A part of a scan, in whole revisions. */
class Backlog {
  readonly #like: Interest;
  /** The first revision in it. */
  readonly #from: number;
  /** Once complete, every event up to this revision is in it. */
  target = 0;
  events: readonly MissedEvent[] = [];
  /** By position in `events`. Cached for other watchers, within `encodedBytesMax`. */
  readonly encoded: (Uint8Array | undefined)[] = [];
  #encodedBytes = 0;
  /** Undefined once the events are taken from it. */
  #scan: Scan | undefined;

  /** Takes range, filters and start revision from `watcher`. */
  constructor(watcher: Interest, scan: Scan) {
    this.#like = watcher;
    this.#from = watcher.nextRevision;
    this.#scan = scan;
  }

  get complete(): boolean {
    return this.#scan === undefined;
  }

  /** True of a single revision whose events are too many for one turn. */
  get isLarge(): boolean {
    return this.events.length > backlogEvents;
  }

  /** Whether this backlog has the watcher's range, filters and next revision. */
  serves(watcher: Interest): boolean {
    return watcher.nextRevision === this.#from && watcher.isLike(this.#like);
  }

  /** Works towards `complete` for about `budget` records, and returns the cost. */
  fill(budget: number): number {
    const scan = this.#scan!;
    const cost = scan.complete ? 0 : scan.advance(budget);
    if (!scan.complete) return cost;
    const start = scan.positionOf(this.#from);
    const beyond = scan.events[start + backlogEvents];
    this.target =
      beyond === undefined ? scan.target : Math.max(beyond.main - 1, scan.events[start]!.main);
    this.events = scan.events.slice(start, scan.positionOf(this.target + 1));
    this.#scan = undefined;
    return cost;
  }

  /**
   * Caches an encoded event for other watchers, within the limit. A large revision is exempt: it is
   * queued whole anyway, and each watcher would otherwise hold its own copy.
   */
  keep(position: number, encoded: Uint8Array): void {
    if (!this.isLarge && this.#encodedBytes + encoded.length > encodedBytesMax) return;
    this.#encodedBytes += encoded.length;
    this.encoded[position] = encoded;
  }
}

/** Recent backlogs, and the scans from which they come. */
export class Backlogs {
  /** Newest first. */
  #backlogs: Backlog[] = [];
  readonly #scans: Scans;

  constructor(scanBytesMax: number) {
    this.#scans = new Scans(scanBytesMax);
  }

  /** A cached backlog that serves the watcher, or a new one that ends at `revision` or before. */
  backlogFor(tree: KeyTree, watcher: Interest, revision: number): Backlog {
    const known = this.#backlogs.find((backlog) => backlog.serves(watcher));
    if (known !== undefined) return known;
    const backlog = new Backlog(watcher, this.#scans.scanFor(tree, watcher, revision));
    this.#backlogs.unshift(backlog);
    if (this.#backlogs.length > backlogsKept) this.#backlogs.pop();
    return backlog;
  }

  /** Drops a large backlog as soon as no current watcher needs it. */
  dropIfUnused(
    backlog: Backlog,
    unsynced: { some(test: (watcher: Interest) => boolean): boolean },
  ): void {
    if (!backlog.isLarge || unsynced.some((watcher) => backlog.serves(watcher))) return;
    this.#backlogs = this.#backlogs.filter((kept) => kept !== backlog);
  }

  /** Call it when a watcher has reached the head, at `revision`. */
  caughtUp(watcher: Interest, revision: number): void {
    this.#scans.remove(watcher, revision);
  }
}

/** How far one watcher has got in a backlog. */
export class CatchUp {
  readonly backlog: Backlog;
  /** Encoded events of a revision that is not complete. */
  events: Uint8Array[] = [];
  bytes = 0;
  #next = 0;
  #limit = firstEvents;

  constructor(backlog: Backlog) {
    this.backlog = backlog;
  }

  /** The position of the next event in the backlog. */
  get position(): number {
    return this.#next;
  }

  get exhausted(): boolean {
    return this.#next === this.backlog.events.length;
  }

  /** The next batch: whole revisions, or part of one that exceeds a batch. Empty at the end. */
  peek(): readonly MissedEvent[] {
    const { events } = this.backlog;
    const end = Math.min(this.#next + this.#limit, events.length);
    const next = events[end]?.main;
    let whole = end;
    while (whole > this.#next && events[whole - 1]!.main === next) whole--;
    return events.slice(this.#next, whole > this.#next ? whole : end);
  }

  /** Whether what comes next belongs to the same revision as what came last. */
  get isWithinRevision(): boolean {
    const { events } = this.backlog;
    const next = events[this.#next];
    return next !== undefined && next.main === events[this.#next - 1]?.main;
  }

  /** Consumes `count` of the `given` events from `peek`, and adapts the batch size. */
  advance(count: number, given: number): void {
    this.#next += count;
    this.#limit = Math.min(batchEvents, 2 * (count < given ? count : this.#limit));
  }
}
