/**
 * The watchers that are behind, and whose turn it is. Streams take turns, and so do the watchers of
 * one stream. A stream without room leaves the line until it is read, so stalled watchers cost nothing.
 */
import type { Watcher, WatchStream } from "./stream.ts";

export class UnsyncedWatchers {
  /** No line is empty. */
  readonly #ofStream = new Map<WatchStream, Line<Watcher>>();
  /** Has every stream of `#ofStream` that has room, and may have others. */
  readonly #streams = new Line<WatchStream>();
  #size = 0;

  get size(): number {
    return this.#size;
  }

  /** The watcher must not be here yet. */
  add(watcher: Watcher): void {
    const { stream } = watcher;
    const watchers = this.#ofStream.get(stream) ?? new Line();
    watchers.add(watcher);
    this.#ofStream.set(stream, watchers);
    this.#streams.add(stream);
    this.#size++;
  }

  delete(watcher: Watcher): void {
    const { stream } = watcher;
    const watchers = this.#ofStream.get(stream);
    if (watchers?.delete(watcher) !== true) return;
    this.#size--;
    if (watchers.size > 0) return;
    this.#ofStream.delete(stream);
    this.#streams.delete(stream);
  }

  /** Call it when a stream has room again. Returns whether it has watchers here. */
  wake(stream: WatchStream): boolean {
    if (!this.#ofStream.has(stream)) return false;
    this.#streams.add(stream);
    return true;
  }

  /** The watcher whose turn it is. Undefined if no stream has room. */
  next(): Watcher | undefined {
    for (let stream = this.#streams.first; stream !== undefined; stream = this.#streams.first) {
      const watcher = this.#ofStream.get(stream)!.first!;
      if (stream.room > 0) return watcher;
      // Only a revision that is half encoded is worth its memory.
      if (watcher.catchUp?.isWithinRevision !== true) watcher.catchUp = undefined;
      this.#streams.delete(stream);
    }
    return undefined;
  }

  /** Ends the turn of a watcher and of its stream. The watcher may have been deleted. */
  toBack(watcher: Watcher): void {
    this.#ofStream.get(watcher.stream)?.toBack(watcher);
    this.#streams.toBack(watcher.stream);
  }

  *values(): Generator<Watcher> {
    for (const watchers of this.#ofStream.values()) yield* watchers.values();
  }

  some(test: (watcher: Watcher) => boolean): boolean {
    return this.values().some(test);
  }
}

/** A Set that is used as a queue. A new iterator would step over every deleted entry again. */
class Line<T> {
  readonly #items = new Set<T>();
  /** Has returned no item that is still in line, except `#first`. */
  #rest: Iterator<T, undefined> | undefined;
  #first: T | undefined;

  get size(): number {
    return this.#items.size;
  }

  get first(): T | undefined {
    if (this.#first !== undefined || this.#items.size === 0) return this.#first;
    this.#rest ??= this.#items.values();
    this.#first = this.#rest.next().value;
    return this.#first;
  }

  add(item: T): void {
    this.#items.add(item);
  }

  delete(item: T): boolean {
    if (item === this.#first) this.#first = undefined;
    const wasThere = this.#items.delete(item);
    // An iterator that rests keeps every table that the Set has had since.
    if (this.#items.size === 0) this.#rest = undefined;
    return wasThere;
  }

  toBack(item: T): void {
    if (this.delete(item)) this.add(item);
  }

  values(): Iterable<T> {
    return this.#items.values();
  }
}
