/**
 * The pages of the key tree. Numbers are little-endian.
 *
 *     | level u16 | size u16 | values: capacity x i32 | ends: (capacity + 1) x u16 | text |
 *
 * The counters of all pages in a chunk are together at its beginning, because a count reads those of
 * many pages and nothing else:
 *
 *     | live i32 | dirty i32 | newest f64 | live bytes f64 |
 *
 * A leaf (level 0) has `size` keys, and its values are their newest records. A branch has `size`
 * children as values, and one key less: child i holds the keys k with key[i-1] < k <= key[i].
 *
 * The text is a prefix of all the page's keys, and then the rest of each key, in order and without
 * gaps. The prefix ends at ends[0], and key i at ends[i + 1].
 *
 * A key is stored in its *short form*: itself if it has at most `inlineBytes`, otherwise that many
 * bytes and the number of its tail. The page owns the tail. A prefix never includes that number.
 */
import { assert } from "../../../lib/assert.ts";
import { type BlockId, BlockPool } from "./block-pool.ts";
import { compareRuns, copyRun, KeyBuffer } from "./key-buffer.ts";
import { KeyTails } from "./key-tails.ts";

export type PageId = BlockId;

/** The sizes of a tree's parts. Tests use tiny ones. */
export interface Geometry {
  readonly pageBytes: number;
  /** The most values in a page. */
  readonly capacity: number;
  /** How much of a key is stored in its page. */
  readonly inlineBytes: number;
  readonly tailBlockBytes: number;
  /** A chunk has two to the power of this many pages, or blocks of tails. */
  readonly pageChunkBits: number;
  readonly tailChunkBits: number;
}

/** A page is 31 cache lines. With 32, the first lines of all pages would compete in the cache. */
export const defaultGeometry: Geometry = {
  pageBytes: 1984,
  capacity: 64,
  inlineBytes: 256,
  tailBlockBytes: 128,
  pageChunkBits: 8,
  tailChunkBits: 11,
};

export const tailIdBytes = 4;

const levelAt = 0;
const sizeAt = 2;
const valuesAt = 4;
const liveAt = 0;
const dirtyAt = 4;
const newestAt = 8;
const liveBytesAt = 16;
const counterBytes = 24;

export class Pages {
  readonly pool: BlockPool;
  readonly tails: KeyTails;
  readonly capacity: number;
  readonly inlineBytes: number;
  /** The room for text in a page. */
  readonly textBytes: number;
  /** Whether the last `search` found an equal key. */
  isFound = false;
  readonly #chunkMask: number;
  readonly #endsAt: number;
  readonly #textAt: number;
  readonly #short = new KeyBuffer();

  constructor(geometry: Geometry) {
    const { pageBytes, pageChunkBits } = geometry;
    this.pool = new BlockPool(pageBytes, pageChunkBits, counterBytes << pageChunkBits);
    this.#chunkMask = (1 << pageChunkBits) - 1;
    this.tails = new KeyTails(geometry.tailBlockBytes, geometry.tailChunkBits);
    this.capacity = geometry.capacity;
    this.inlineBytes = geometry.inlineBytes;
    this.#endsAt = valuesAt + 4 * this.capacity;
    this.#textAt = this.#endsAt + 2 * (this.capacity + 1);
    this.textBytes = pageBytes - this.#textAt;
    const holdsThreeKeys = this.textBytes >= 3 * (this.inlineBytes + tailIdBytes);
    assert(this.capacity >= 4 && holdsThreeKeys, "a page is too small to be split");
  }

  /** A new, empty page. */
  add(level: number): PageId {
    const page = this.pool.take();
    this.pool.view(page).setUint16(this.pool.offset(page) + levelAt, level, true);
    this.setSize(page, 0);
    this.setEnd(page, 0, 0);
    this.setCounters(page, 0, 0, 0, 0);
    return page;
  }

  level(page: PageId): number {
    return this.pool.view(page).getUint16(this.pool.offset(page) + levelAt, true);
  }

  /** The number of values. */
  size(page: PageId): number {
    return this.pool.view(page).getUint16(this.pool.offset(page) + sizeAt, true);
  }

  setSize(page: PageId, size: number): void {
    this.pool.view(page).setUint16(this.pool.offset(page) + sizeAt, size, true);
  }

  keyCount(page: PageId): number {
    return keyCountOf(this.pool.view(page), this.pool.offset(page));
  }

  /** The number of keys in this subtree at the current revision. */
  live(page: PageId): number {
    return this.pool.view(page).getInt32(this.#countersOf(page) + liveAt, true);
  }

  /** The bytes of those keys and their values. */
  liveBytes(page: PageId): number {
    return this.pool.view(page).getFloat64(this.#countersOf(page) + liveBytesAt, true);
  }

  /** Keys in this subtree that have several revisions or a tombstone. Compaction visits these. */
  dirty(page: PageId): number {
    return this.pool.view(page).getInt32(this.#countersOf(page) + dirtyAt, true);
  }

  /** An upper bound on the main revisions in this subtree. */
  newest(page: PageId): number {
    return this.pool.view(page).getFloat64(this.#countersOf(page) + newestAt, true);
  }

  setCounters(page: PageId, live: number, bytes: number, dirty: number, newest: number): void {
    const view = this.pool.view(page);
    const base = this.#countersOf(page);
    view.setInt32(base + liveAt, live, true);
    view.setFloat64(base + liveBytesAt, bytes, true);
    view.setInt32(base + dirtyAt, dirty, true);
    view.setFloat64(base + newestAt, newest, true);
  }

  /** Adds to `live`, `liveBytes` and `dirty`, and raises `newest`. */
  adjustCounters(page: PageId, live: number, bytes: number, dirty: number, newest: number): void {
    const view = this.pool.view(page);
    const base = this.#countersOf(page);
    view.setInt32(base + liveAt, view.getInt32(base + liveAt, true) + live, true);
    view.setFloat64(base + liveBytesAt, view.getFloat64(base + liveBytesAt, true) + bytes, true);
    view.setInt32(base + dirtyAt, view.getInt32(base + dirtyAt, true) + dirty, true);
    if (newest > view.getFloat64(base + newestAt, true)) {
      view.setFloat64(base + newestAt, newest, true);
    }
  }

  /** Where the values begin in the page's chunk. For loops, with `valueAt`. */
  valuesOffset(page: PageId): number {
    return this.pool.offset(page) + valuesAt;
  }

  value(page: PageId, i: number): number {
    return this.pool.view(page).getInt32(this.pool.offset(page) + valuesAt + 4 * i, true);
  }

  setValue(page: PageId, i: number, value: number): void {
    this.pool.view(page).setInt32(this.pool.offset(page) + valuesAt + 4 * i, value, true);
  }

  /** Where the prefix (0) or key i - 1 ends in the text. */
  end(page: PageId, i: number): number {
    return this.pool.view(page).getUint16(this.pool.offset(page) + this.#endsAt + 2 * i, true);
  }

  setEnd(page: PageId, i: number, end: number): void {
    this.pool.view(page).setUint16(this.pool.offset(page) + this.#endsAt + 2 * i, end, true);
  }

  /** Where the text begins in the page's chunk. */
  textOffset(page: PageId): number {
    return this.pool.offset(page) + this.#textAt;
  }

  usedTextBytes(page: PageId): number {
    return this.end(page, this.keyCount(page));
  }

  /** How many of the page's keys are smaller than `key`: in a branch, its child. Sets `isFound`. */
  search(page: PageId, key: KeyBuffer): number {
    const view = this.pool.view(page);
    const base = this.pool.offset(page);
    const ends = base + this.#endsAt;
    const text = base + this.#textAt;
    const prefix = view.getUint16(ends, true);
    const keyView = key.view;
    const rest = key.length - prefix;
    let low = 0;
    let high = keyCountOf(view, base);
    this.isFound = false;
    const side = compareRuns(view, text, keyView, 0, Math.min(prefix, key.length));
    if (side < 0) return high;
    if (side > 0 || rest < 0) return 0;
    const inline = this.inlineBytes - prefix;
    while (low < high) {
      const mid = (low + high) >>> 1;
      const start = view.getUint16(ends + 2 * mid, true);
      const length = view.getUint16(ends + 2 * mid + 2, true) - start;
      let order = compareRuns(view, text + start, keyView, prefix, Math.min(length, rest, inline));
      if (order === 0) {
        const needsTail = length > inline && rest > inline;
        order = needsTail ? this.#compareTail(page, mid, key) : length - rest;
      }
      if (order === 0) {
        this.isFound = true;
        return mid;
      }
      if (order < 0) low = mid + 1;
      else high = mid;
    }
    return low;
  }

  /** Copies key i into `key`. */
  readKey(page: PageId, i: number, key: KeyBuffer): KeyBuffer {
    const view = this.pool.view(page);
    const base = this.pool.offset(page);
    const ends = base + this.#endsAt;
    const text = base + this.#textAt;
    const prefix = view.getUint16(ends, true);
    const start = view.getUint16(ends + 2 * i, true);
    const length = prefix + view.getUint16(ends + 2 * i + 2, true) - start;
    const inline = Math.min(length, this.inlineBytes);
    const tail = length > inline ? this.tailOf(page, i) : 0;
    key.resize(tail === 0 ? inline : inline + this.tails.length(tail));
    copyRun(view, text, key.view, 0, prefix);
    copyRun(view, text + start, key.view, prefix, inline - prefix);
    if (tail !== 0) this.tails.read(tail, key, inline);
    return key;
  }

  /** The tail of key i; 0 if it has none. */
  tailOf(page: PageId, i: number): BlockId {
    const end = this.end(page, i + 1);
    if (this.end(page, 0) + end - this.end(page, i) <= this.inlineBytes) return 0;
    return this.pool.view(page).getInt32(this.textOffset(page) + end - tailIdBytes, true);
  }

  /** The key's short form, valid until the next call. Put it into a page, which then owns its tail. */
  shorten(key: KeyBuffer): KeyBuffer {
    const { inlineBytes } = this;
    if (key.length <= inlineBytes) return key;
    const short = this.#short;
    short.resize(inlineBytes + tailIdBytes);
    copyRun(key.view, 0, short.view, 0, inlineBytes);
    short.view.setInt32(inlineBytes, this.tails.add(key, inlineBytes), true);
    return short;
  }

  /**
   * Inserts a short form as key i. In a branch, the value becomes the child after it. Returns false,
   * and changes nothing, if there is no room or the key lacks the page's prefix.
   */
  maybeInsert(page: PageId, i: number, short: KeyBuffer, value: number): boolean {
    const view = this.pool.view(page);
    const base = this.pool.offset(page);
    const ends = base + this.#endsAt;
    const text = base + this.#textAt;
    const size = view.getUint16(base + sizeAt, true);
    const keys = keyCountOf(view, base);
    const prefix = view.getUint16(ends, true);
    const used = view.getUint16(ends + 2 * keys, true);
    const length = short.length - prefix;
    if (size === this.capacity || length < 0 || used + length > this.textBytes) return false;
    // A key between two others has their prefix.
    if ((i === 0 || i === keys) && compareRuns(view, text, short.view, 0, prefix) !== 0) {
      return false;
    }
    const start = view.getUint16(ends + 2 * i, true);
    const place = base + valuesAt + 4 * (i + size - keys);
    if (i < keys) {
      const bytes = this.pool.bytes(page);
      bytes.copyWithin(text + start + length, text + start, text + used);
      bytes.copyWithin(place + 4, place, base + valuesAt + 4 * size);
    }
    for (let at = ends + 2 * keys; at >= ends + 2 * i; at -= 2) {
      view.setUint16(at + 2, view.getUint16(at, true) + length, true);
    }
    copyRun(short.view, prefix, view, text + start, length);
    view.setInt32(place, value, true);
    view.setUint16(base + sizeAt, size + 1, true);
    return true;
  }

  /** Removes the entries of a leaf from `from` up to but not including `to`. */
  removeEntries(leaf: PageId, from: number, to: number): void {
    this.#removeKeys(leaf, from, to);
    this.#removeValues(leaf, from, to);
  }

  /** Removes and releases child i. Its range goes to the next child, or else to the previous one. */
  removeChild(branch: PageId, i: number): void {
    const key = Math.min(i, this.keyCount(branch) - 1);
    this.pool.release(this.value(branch, i));
    if (key >= 0) this.#removeKeys(branch, key, key + 1);
    this.#removeValues(branch, i, i + 1);
  }

  #removeKeys(page: PageId, from: number, to: number): void {
    for (let i = from; i < to; i++) this.tails.release(this.tailOf(page, i));
    const keys = this.keyCount(page);
    const text = this.textOffset(page);
    const start = this.end(page, from);
    const end = this.end(page, to);
    this.pool.bytes(page).copyWithin(text + start, text + end, text + this.end(page, keys));
    for (let i = to + 1; i <= keys; i++) {
      this.setEnd(page, i - (to - from), this.end(page, i) - (end - start));
    }
  }

  #removeValues(page: PageId, from: number, to: number): void {
    const size = this.size(page);
    const values = this.pool.offset(page) + valuesAt;
    this.pool.bytes(page).copyWithin(values + 4 * from, values + 4 * to, values + 4 * size);
    this.setSize(page, size - (to - from));
  }

  #countersOf(page: PageId): number {
    return (page & this.#chunkMask) * counterBytes;
  }

  #compareTail(page: PageId, i: number, key: KeyBuffer): number {
    return this.tails.compare(this.tailOf(page, i), key, this.inlineBytes);
  }
}

export const valueAt = (view: DataView, values: number, i: number): number =>
  view.getInt32(values + 4 * i, true);

function keyCountOf(view: DataView, base: number): number {
  const size = view.getUint16(base + sizeAt, true);
  return size > 0 && view.getUint16(base + levelAt, true) > 0 ? size - 1 : size;
}
