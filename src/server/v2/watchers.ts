/**
 * v2's watchers on this member. A synced watcher gets events as they are applied. Any other reads them from the
 * ring until it has caught up, so no events are queued for a slow client.
 */

import {
  decodeEvents,
  findEventKey,
  type Head,
  isBelow,
  isDirectory,
  isHiddenFrom,
  nodeKey,
  oldestIndex,
  parentOf,
  type V2Error,
  type V2Event,
  v2Error,
} from "../../core/v2store/index.ts";
import { TextMap } from "../../lib/collections/text-map.ts";
import { serverError, type V2Host } from "./host.ts";
import { View, withView } from "./view.ts";

export interface V2WatchRequest {
  readonly path: string;
  readonly recursive: boolean;
  /** False: the watch ends with its first event. */
  readonly stream: boolean;
  /** The first index of interest; 0 for the next one. */
  readonly waitIndex: number;
}

/** Its methods may be called before `watch` returns. */
export interface V2WatchSink {
  /** The watch has begun at this v2 index. */
  opened(index: number): void;
  /** Returns false to get no more events until `resume`. */
  event(event: V2Event): boolean;
  /** The watch was refused, or cannot go on. */
  failed(error: V2Error): void;
}

export interface V2Watch {
  resume(): void;
  cancel(): void;
}

interface Watcher {
  readonly request: V2WatchRequest;
  readonly sink: V2WatchSink;
  state: "reading" | "synced" | "paused" | "ended";
  /** No event below this index is delivered; 0 until the current index is known. */
  nextIndex: number;
  openedIndex: number | undefined;
}

/** Consecutive events of the ring, from index `from` on. */
interface Page {
  readonly kind: "page";
  readonly currentIndex: number;
  readonly from: number;
  readonly events: readonly V2Event[];
}

const watchersMax = 100_000;
/** Events that a watcher reads from the ring at once, and so may have to keep in memory. */
const pageEvents = 16;
/** Events that all watchers together begin to read from the ring in one turn. */
const turnEvents = 2048;
/** The size of the rows whose decoded events may be kept for the next turn. */
const decodedBytesMax = 2 << 20;

export class Watchers {
  readonly #host: V2Host;
  readonly #all = new Set<Watcher>();
  /** By path. No set is empty. */
  readonly #synced = new TextMap<Set<Watcher>>();
  /** The index of the last event that was offered to the synced watchers. */
  #notifiedIndex = 0;
  /** The watchers that wait to read their next page, longest wait first. */
  readonly #behind = new Set<Watcher>();
  /** Events by index, which watchers share until a turn passes without a read. */
  readonly #decoded = new Map<number, V2Event>();
  #decodedBytes = 0;
  /** What this turn has left of `turnEvents`. */
  #eventsLeft = turnEvents;
  #isScheduled = false;

  constructor(host: V2Host) {
    this.#host = host;
  }

  get size(): number {
    return this.#all.size;
  }

  add(request: V2WatchRequest, sink: V2WatchSink): V2Watch {
    const watcher: Watcher = {
      request,
      sink,
      state: "reading",
      nextIndex: request.waitIndex,
      openedIndex: undefined,
    };
    this.#all.add(watcher);
    if (this.#all.size > watchersMax) this.#fail(watcher, serverError("RequestTooManyRequests"));
    else if (this.#host.state.isClosed) this.#fail(watcher, serverError("Closed"));
    else this.#catchUp(watcher);
    return {
      resume: () => {
        if (watcher.state === "paused") this.#catchUp(watcher);
      },
      cancel: () => this.#setState(watcher, "ended"),
    };
  }

  /** Must be called while the event's transaction is the store's latest revision. */
  notify(event: V2Event): void {
    this.#notifiedIndex = event.index;
    if (event.refresh || this.#synced.size === 0) return;
    for (
      let path = event.path;
      path !== "" && !isHiddenFrom(event.path, path);
      path = parentOf(path)
    ) {
      for (const watcher of this.#synced.get(path) ?? []) {
        if (watcher.request.recursive || path === event.path) this.#deliver(watcher, event);
      }
    }
    if (removesDirectory(event)) this.#notifyDescendants(event);
  }

  /** The events that the snapshot has skipped are read from its ring. */
  snapshotInstalled(): void {
    for (const watcher of [...this.#all]) {
      if (watcher.state !== "synced") continue;
      watcher.nextIndex = Math.max(watcher.nextIndex, this.#notifiedIndex + 1);
      this.#enqueue(watcher);
    }
  }

  failAll(error: V2Error): void {
    for (const watcher of [...this.#all]) this.#fail(watcher, error);
  }

  /** A directory's removal is the first event of its transaction, so the revision before shows what it held. */
  #notifyDescendants(event: V2Event): void {
    const { kv } = this.#host.state;
    const view = new View(kv);
    for (const [path, watchers] of this.#synced) {
      if (!isBelow(path, event.path) || view.modRevision(nodeKey(path), kv.revision - 1) === 0)
        continue;
      for (const watcher of watchers) this.#deliver(watcher, event);
    }
  }

  #enqueue(watcher: Watcher): void {
    this.#setState(watcher, "reading");
    this.#behind.add(watcher);
    this.#scheduleTurn();
  }

  #scheduleTurn(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#host.clock.soon(() => {
      this.#isScheduled = false;
      const wasIdle = this.#eventsLeft === turnEvents;
      this.#eventsLeft = turnEvents;
      if (wasIdle || this.#decodedBytes > decodedBytesMax) {
        this.#decoded.clear();
        this.#decodedBytes = 0;
      }
      if (this.#behind.size > 0 || this.#decoded.size > 0) this.#scheduleTurn();
      for (const watcher of this.#behind) {
        if (this.#eventsLeft <= 0) break;
        this.#behind.delete(watcher);
        this.#catchUp(watcher);
        // A watcher that finds no event takes time too.
        this.#eventsLeft--;
      }
    });
  }

  /** Reads one page. The page is empty if this turn has read enough. */
  #catchUp(watcher: Watcher): void {
    this.#setState(watcher, "reading");
    // The limit is fixed here, so that rows that had to be fetched are always used.
    const limit = this.#eventsLeft > 0 ? pageEvents : 0;
    withView(
      this.#host.state,
      (view) =>
        readPage(view.head(), watcher.nextIndex, limit, (index) => this.#readEvent(view, index)),
      (page) => {
        if (watcher.state === "ended") return;
        if (page.kind === "error") this.#fail(watcher, page);
        else this.#deliverPage(watcher, page);
      },
    );
  }

  #readEvent(view: View, index: number): V2Event | undefined {
    this.#eventsLeft--;
    this.#scheduleTurn();
    const known = this.#decoded.get(index);
    if (known !== undefined) return known;
    const key = findEventKey(view, index);
    const row = key === undefined ? undefined : view.get(key);
    if (row === undefined) return undefined;
    for (const event of decodeEvents(row)) this.#decoded.set(event.index, event);
    this.#decodedBytes += row.length;
    return this.#decoded.get(index);
  }

  #deliverPage(watcher: Watcher, { currentIndex, from, events }: Page): void {
    if (watcher.openedIndex === undefined) {
      watcher.openedIndex = currentIndex;
      watcher.sink.opened(currentIndex);
    }
    for (const event of events) {
      if (watcher.state === "reading" && matchesInRing(watcher, event))
        this.#deliver(watcher, event);
    }
    if (watcher.state !== "reading") return;
    watcher.nextIndex = from + events.length;
    if (watcher.nextIndex > currentIndex) this.#setState(watcher, "synced");
    else this.#enqueue(watcher);
  }

  #deliver(watcher: Watcher, event: V2Event): void {
    if (event.index < watcher.nextIndex) return;
    watcher.nextIndex = event.index + 1;
    if (!watcher.request.stream) this.#setState(watcher, "ended");
    if (!watcher.sink.event(event)) this.#setState(watcher, "paused");
  }

  #fail(watcher: Watcher, error: V2Error): void {
    this.#setState(watcher, "ended");
    watcher.sink.failed(error);
  }

  #setState(watcher: Watcher, state: Watcher["state"]): void {
    if (watcher.state === "ended") return;
    watcher.state = state;
    const { path } = watcher.request;
    const synced = this.#synced.get(path);
    if (state === "synced") this.#synced.set(path, (synced ?? new Set<Watcher>()).add(watcher));
    else if (synced?.delete(watcher) && synced.size === 0) this.#synced.delete(path);
    if (state !== "ended") return;
    this.#all.delete(watcher);
    this.#behind.delete(watcher);
  }
}

function readPage(
  head: Head,
  nextIndex: number,
  limit: number,
  readEvent: (index: number) => V2Event | undefined,
): Page | V2Error {
  const from = nextIndex === 0 ? head.index + 1 : nextIndex;
  const cleared = (oldest: number): V2Error =>
    v2Error(
      "IndexCleared",
      `the requested history has been cleared [${oldest}/${from}]`,
      head.index,
    );
  if (from < oldestIndex(head)) return cleared(oldestIndex(head));
  const length = Math.max(0, Math.min(limit, head.index - from + 1));
  const events = Array.from({ length }, (_, i) => readEvent(from + i));
  if (!events.every((event) => event !== undefined))
    return cleared(from + events.lastIndexOf(undefined) + 1);
  return { kind: "page", currentIndex: head.index, from, events };
}

const removesDirectory = ({ node, prevNode }: V2Event): boolean =>
  node === undefined && prevNode !== undefined && isDirectory(prevNode);

function matchesInRing({ request, openedIndex = 0 }: Watcher, event: V2Event): boolean {
  const { path, recursive } = request;
  if (event.refresh) return false;
  if (event.path === path) return true;
  // The ring does not tell what a removed directory held, so every path below it matches.
  if (isBelow(path, event.path)) return removesDirectory(event);
  if (!recursive || !isBelow(event.path, path)) return false;
  // etcd hides a hidden key's events only if they happen after the watch began.
  return event.index <= openedIndex || !isHiddenFrom(event.path, path);
}
