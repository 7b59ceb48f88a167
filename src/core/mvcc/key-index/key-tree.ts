/**
 * The key index: an ordered tree (B+) from key to its chain of revisions, with order statistics. It
 * lives outside V8's heap (src/core/mvcc/DESIGN.md#the-index).
 *
 * `locate` remembers where a key is; `push` works there, so that a put descends once.
 */

import { assert } from "../../../lib/assert.ts";
import { allocateBytes, latin1Of, toLatin1 } from "../../../lib/bytes/bytes.ts";
import type { Revision, Version } from "../../types.ts";
import { type Key, KeyBuffer } from "./key-buffer.ts";
import { defaultGeometry, type Geometry, type PageId, Pages, valueAt } from "./pages.ts";
import type { RecordId, RevisionTable } from "./revision-table.ts";
import { isDirty, TreePath, TreeShape } from "./tree-shape.ts";

/** Keys from `start` up to but not including `end`; `end` undefined means to the last key. */
export interface KeyRange {
  readonly start: string;
  readonly end: string | undefined;
}

/**
 * Called with a key's newest record. Returns false to stop. It must not change the tree, nor call
 * a method that takes a range.
 */
type KeyVisitor = (head: RecordId, key: VisitedKey) => boolean;

/** The key of a visit. It is copied out of its page only on demand, and only during the call. */
export class VisitedKey {
  page: PageId = 0;
  position = 0;
  readonly #pages: Pages;
  readonly #buffer = new KeyBuffer();

  constructor(pages: Pages) {
    this.#pages = pages;
  }

  /** As a latin1 string. */
  text(): string {
    const { bytes, length } = this.#pages.readKey(this.page, this.position, this.#buffer);
    return latin1Of(bytes, 0, length);
  }

  /** Valid only during the call, and until the key is asked for again. */
  borrow(): Uint8Array {
    return this.#pages.readKey(this.page, this.position, this.#buffer).exact();
  }

  bytes(): Uint8Array {
    const borrowed = this.borrow();
    const copy = allocateBytes(borrowed.length);
    copy.set(borrowed);
    return copy;
  }
}

/** Live keys, and the bytes of those keys and their values. */
export interface Amount {
  keys: number;
  bytes: number;
}

interface Changed {
  keys: number;
  next: string | undefined;
}

/** One end of a range; undefined if the range goes beyond the page on that side. */
type Bound = KeyBuffer | undefined;

export class KeyTree {
  readonly table: RevisionTable;
  /** Public for compaction. */
  readonly pages: Pages;
  readonly shape: TreeShape;
  /** The last `locate`: its key, its way and its result. */
  readonly #key = new KeyBuffer();
  readonly #path = new TreePath();
  #head: RecordId = 0;
  readonly #start = new KeyBuffer();
  readonly #end = new KeyBuffer();
  readonly #visited: VisitedKey;

  constructor(table: RevisionTable, geometry: Geometry = defaultGeometry) {
    this.table = table;
    this.pages = new Pages(geometry);
    this.shape = new TreeShape(this.pages, table);
    this.#visited = new VisitedKey(this.pages);
  }

  /** The number of keys at the current revision. */
  get live(): number {
    return this.pages.live(this.shape.root);
  }

  /** The newest record of a key, 0 if there is none. Remembers the place. */
  locate(key: Key): RecordId {
    const { pages } = this;
    const path = this.#path;
    this.#key.set(key);
    if (!this.#maybeFindInSameLeaf()) this.#descend();
    const depth = path.leafDepth;
    this.#head = pages.isFound ? pages.value(path.pages[depth]!, path.positions[depth]!) : 0;
    return this.#head;
  }

  /** Adds a newest revision to the key that was just located, and returns its record. */
  push(
    main: Revision,
    sub: number,
    tombstone: boolean,
    create: Revision,
    version: Version,
    bytes: number,
  ): RecordId {
    const table = this.table;
    const old = this.#head;
    const head = table.push(main, sub, tombstone, create, version, bytes, old);
    const wasLive = old !== 0 && !table.tombstone(old);
    const wasDirty = old !== 0 && isDirty(table, old);
    const live = (tombstone ? 0 : 1) - (wasLive ? 1 : 0);
    const dirty = (old !== 0 || tombstone ? 1 : 0) - (wasDirty ? 1 : 0);
    this.#adjust(live, bytes - (wasLive ? table.bytes(old) : 0), dirty, main);
    if (old !== 0) this.#setHead(head);
    else this.shape.insert(this.#path, this.#key, head);
    return head;
  }

  /** Removes a key's newest revision. `old` is the record it replaced, or 0 if the key was new. */
  undo(key: Key, old: RecordId): void {
    const table = this.table;
    const head = this.locate(key);
    assert(head !== 0, "undo of a key that is not there");
    const live = (old !== 0 && !table.tombstone(old) ? 1 : 0) - (table.tombstone(head) ? 0 : 1);
    const dirty = (old !== 0 && isDirty(table, old) ? 1 : 0) - (isDirty(table, head) ? 1 : 0);
    this.#adjust(live, (old === 0 ? 0 : table.bytes(old)) - table.bytes(head), dirty, 0);
    table.release(head);
    if (old !== 0) this.#setHead(old);
    else this.shape.remove(this.#path);
  }

  /** Keys alive at main revision `at` (Infinity: the head). O(log n) plus what changed since. */
  count(range: KeyRange, at: number): number {
    return this.#count(this.shape.root, this.#start.set(range.start), this.#endOf(range), at);
  }

  /** A lower bound of what the rows take of the backend quota after a compaction at the head. */
  get liveRowBytes(): number {
    // A row's key has 17 bytes. Its value has at least 8 beside the key and the value.
    return this.pages.liveBytes(this.shape.root) + (17 + 8) * this.live;
  }

  /** What a range holds at the head, in O(log n). Compaction never changes it. */
  amount(range: KeyRange): Amount {
    const sum = { keys: 0, bytes: 0 };
    this.#addAmount(this.shape.root, this.#start.set(range.start), this.#endOf(range), sum);
    return sum;
  }

  /**
   * An O(log n) upper bound on the keys in a range, deleted ones included. May be about 2x high.
   */
  most(range: KeyRange): number {
    return this.#most(this.shape.root, this.#start.set(range.start), this.#endOf(range));
  }

  /**
   * What `count` has to look at: the keys in leaves that changed after revision `at`. Stops after
   * about `keysMax` of them. `next` is then where the rest begins, which is after the range's start.
   */
  changed(range: KeyRange, at: number, keysMax: number): Changed {
    const found: Changed = { keys: 0, next: undefined };
    const start = this.#start.set(range.start);
    this.#changed(this.shape.root, start, this.#endOf(range), at, keysMax, found);
    return found;
  }

  /** Visits the keys of a range in order, leaving out parts without a revision above `newerThan`. */
  visit(range: KeyRange, newerThan: number, visitor: KeyVisitor): void {
    const start = this.#start.set(range.start);
    this.#visit(this.shape.root, start, this.#endOf(range), newerThan, -1, visitor);
  }

  /** Like `visit`, but skips subtrees whose counters show that no key is live at revision `at`. */
  visitLive(range: KeyRange, at: number, visitor: KeyVisitor): void {
    const start = this.#start.set(range.start);
    this.#visit(this.shape.root, start, this.#endOf(range), -1, at, visitor);
  }

  /** Saves the descent for keys in order, and for a key that is read and then written. */
  #maybeFindInSameLeaf(): boolean {
    const { pages } = this;
    const path = this.#path;
    if (path.changes !== this.shape.changes) return false;
    const leaf = path.pages[path.leafDepth]!;
    const position = pages.search(leaf, this.#key);
    path.positions[path.leafDepth] = position;
    return pages.isFound || (position > 0 && (path.isLast || position < pages.size(leaf)));
  }

  #descend(): void {
    const { pages, shape } = this;
    const path = this.#path;
    let page = shape.root;
    path.leafDepth = pages.level(page);
    path.changes = shape.changes;
    path.isLast = true;
    for (let depth = 0; ; depth++) {
      const position = pages.search(page, this.#key);
      path.pages[depth] = page;
      path.positions[depth] = position;
      if (depth === path.leafDepth) return;
      path.isLast &&= position === pages.keyCount(page);
      page = pages.value(page, position);
    }
  }

  #endOf({ end }: KeyRange): Bound {
    return end === undefined ? undefined : this.#end.set(end);
  }

  #setHead(head: RecordId): void {
    const { pages, positions, leafDepth } = this.#path;
    this.pages.setValue(pages[leafDepth]!, positions[leafDepth]!, head);
    this.#head = head;
  }

  #adjust(live: number, bytes: number, dirty: number, newest: number): void {
    const path = this.#path;
    for (let depth = path.leafDepth; depth >= 0; depth--) {
      this.pages.adjustCounters(path.pages[depth]!, live, bytes, dirty, newest);
    }
  }

  /** In a branch, the first child of a range. In a leaf, its first key. */
  #first(page: PageId, start: Bound): number {
    return start === undefined ? 0 : this.pages.search(page, start);
  }

  /** In a branch, the last child of a range. In a leaf, the position after its last key. */
  #last(page: PageId, end: Bound): number {
    return end === undefined ? this.pages.keyCount(page) : this.pages.search(page, end);
  }

  #count(page: PageId, start: Bound, end: Bound, at: number): number {
    const { pages, table } = this;
    const first = this.#first(page, start);
    const last = this.#last(page, end);
    const view = pages.pool.view(page);
    const values = pages.valuesOffset(page);
    let count = 0;
    if (pages.level(page) === 0) {
      if (pages.dirty(page) === 0 && pages.newest(page) <= at) return Math.max(0, last - first);
      for (let i = first; i < last; i++) {
        if (table.liveAt(valueAt(view, values, i), at) !== 0) count++;
      }
      return count;
    }
    for (let i = first; i <= last; i++) {
      const child = valueAt(view, values, i);
      const lower = i === first ? start : undefined;
      const upper = i === last ? end : undefined;
      const isCounted = lower === undefined && upper === undefined && pages.newest(child) <= at;
      count += isCounted ? pages.live(child) : this.#count(child, lower, upper, at);
    }
    return count;
  }

  #addAmount(page: PageId, start: Bound, end: Bound, sum: Amount): void {
    const { pages, table } = this;
    if (start === undefined && end === undefined) {
      sum.keys += pages.live(page);
      sum.bytes += pages.liveBytes(page);
      return;
    }
    const first = this.#first(page, start);
    const last = this.#last(page, end);
    if (pages.level(page) === 0) {
      for (let i = first; i < last; i++) {
        const head = pages.value(page, i);
        if (!table.tombstone(head)) sum.keys++;
        sum.bytes += table.bytes(head);
      }
      return;
    }
    for (let i = first; i <= last; i++) {
      const lower = i === first ? start : undefined;
      this.#addAmount(pages.value(page, i), lower, i === last ? end : undefined, sum);
    }
  }

  #most(page: PageId, start: Bound, end: Bound): number {
    const { pages } = this;
    if (pages.level(page) === 0) return pages.size(page);
    const first = this.#first(page, start);
    const last = this.#last(page, end);
    const view = pages.pool.view(page);
    const values = pages.valuesOffset(page);
    let most = 0;
    for (let i = first; i <= last; i++) {
      const child = valueAt(view, values, i);
      const lower = i === first ? start : undefined;
      const upper = i === last ? end : undefined;
      const isWhole = lower === undefined && upper === undefined;
      most += isWhole ? pages.live(child) + pages.dirty(child) : this.#most(child, lower, upper);
    }
    return most;
  }

  #changed(page: PageId, start: Bound, end: Bound, at: number, most: number, found: Changed): void {
    const { pages } = this;
    if (pages.newest(page) <= at) return;
    const first = this.#first(page, start);
    const last = this.#last(page, end);
    if (pages.level(page) > 0) {
      for (let i = first; i <= last && found.next === undefined; i++) {
        const lower = i === first ? start : undefined;
        this.#changed(pages.value(page, i), lower, i === last ? end : undefined, at, most, found);
      }
    } else if (found.keys < most) found.keys += Math.max(0, last - first);
    else if (first < last) {
      this.#visited.page = page;
      this.#visited.position = first;
      found.next = this.#visited.text();
    }
  }

  #visit(
    page: PageId,
    start: Bound,
    end: Bound,
    newerThan: number,
    liveAt: number,
    visitor: KeyVisitor,
  ): boolean {
    const { pages } = this;
    const newest = pages.newest(page);
    if (newest <= newerThan || (newest <= liveAt && pages.live(page) === 0)) return true;
    const first = this.#first(page, start);
    const last = this.#last(page, end);
    const view = pages.pool.view(page);
    const values = pages.valuesOffset(page);
    if (pages.level(page) === 0) {
      const key = this.#visited;
      key.page = page;
      for (let i = first; i < last; i++) {
        key.position = i;
        if (!visitor(valueAt(view, values, i), key)) return false;
      }
      return true;
    }
    for (let i = first; i <= last; i++) {
      const child = valueAt(view, values, i);
      const lower = i === first ? start : undefined;
      const upper = i === last ? end : undefined;
      if (!this.#visit(child, lower, upper, newerThan, liveAt, visitor)) return false;
    }
    return true;
  }
}

const isZeroByte = (b: Uint8Array): boolean => b.length === 1 && b[0] === 0;

/**
 * The range of a request: `rangeEnd` empty names the single key, one zero byte everything from the
 * key on (etcd's mkGteRange in server/etcdserver/txn/delete.go).
 */
export function keyRangeOf(key: Uint8Array, rangeEnd: Uint8Array): KeyRange {
  const start = toLatin1(key);
  if (rangeEnd.length === 0) return { start, end: `${start}\0` };
  return { start, end: isZeroByte(rangeEnd) ? undefined : toLatin1(rangeEnd) };
}
