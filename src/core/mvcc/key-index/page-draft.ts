/**
 * The entries of one or two pages, with whole short forms instead of a shared prefix. A split, a
 * merge or a change of prefix loads pages into the draft, and stores parts of it as pages.
 *
 * Tails move with their short forms. Parts are given as ranges of values: the values [from, to) of
 * a branch have the keys [from, to - 1).
 */
import { copyRun, type KeyBuffer } from "./key-buffer.ts";
import { type PageId, type Pages, tailIdBytes } from "./pages.ts";

export class PageDraft {
  readonly #pages: Pages;
  readonly #bytes: Uint8Array;
  readonly #view: DataView;
  /** Key i is the bytes from starts[i] to starts[i + 1]. */
  readonly #starts: Int32Array;
  readonly #values: Int32Array;
  #keys = 0;
  #size = 0;
  /** How many more values than keys there are: 1 in a branch. */
  #extra = 0;

  constructor(pages: Pages) {
    const most = pages.capacity + 1;
    this.#pages = pages;
    this.#bytes = new Uint8Array(most * (pages.inlineBytes + tailIdBytes));
    this.#view = new DataView(this.#bytes.buffer);
    this.#starts = new Int32Array(most + 1);
    this.#values = new Int32Array(most);
  }

  /** The number of values. At most one more than a page's capacity. */
  get size(): number {
    return this.#size;
  }

  /** Makes the draft an empty leaf. */
  clear(): void {
    this.#keys = 0;
    this.#size = 0;
    this.#extra = 0;
  }

  /** Adds the last entry of a leaf. */
  push(short: KeyBuffer, value: number): void {
    const start = this.#starts[this.#keys]!;
    copyRun(short.view, 0, this.#view, start, short.length);
    this.#starts[++this.#keys] = start + short.length;
    this.#values[this.#size++] = value;
  }

  /** Replaces the content with that of a page. */
  load(page: PageId): void {
    this.clear();
    this.#extra = this.#pages.level(page) > 0 ? 1 : 0;
    this.append(page);
  }

  /** Adds the entries of the next page. Between two branches, `appendKey` comes first. */
  append(page: PageId): void {
    const pages = this.#pages;
    const view = pages.pool.view(page);
    const text = pages.textOffset(page);
    const prefix = pages.end(page, 0);
    let at = this.#starts[this.#keys]!;
    for (let i = 0, keys = pages.keyCount(page), start = prefix; i < keys; i++) {
      const end = pages.end(page, i + 1);
      copyRun(view, text, this.#view, at, prefix);
      copyRun(view, text + start, this.#view, at + prefix, end - start);
      at += prefix + end - start;
      this.#starts[++this.#keys] = at;
      start = end;
    }
    for (let i = 0, size = pages.size(page); i < size; i++) {
      this.#values[this.#size++] = pages.value(page, i);
    }
  }

  appendKey(short: KeyBuffer): void {
    this.#insertKey(this.#keys, short);
  }

  /** Like `Pages.maybeInsert`. */
  insert(i: number, short: KeyBuffer, value: number): void {
    this.#insertKey(i, short);
    const at = i + this.#extra;
    this.#values.copyWithin(at + 1, at, this.#size++);
    this.#values[at] = value;
  }

  /** Copies the whole key i into `key`. */
  readKey(i: number, key: KeyBuffer): void {
    const { inlineBytes, tails } = this.#pages;
    const inline = Math.min(this.#length(i), inlineBytes);
    const tail = this.#tailOf(i);
    key.resize(tail === 0 ? inline : inline + tails.length(tail));
    copyRun(this.#view, this.#starts[i]!, key.view, 0, inline);
    if (tail !== 0) tails.read(tail, key, inline);
  }

  /** Releases the tail of a key that no page will store. */
  dropKey(i: number): void {
    this.#pages.tails.release(this.#tailOf(i));
  }

  /** Whether a part fits into a page. If it does, so does every part of it. */
  fits(from: number, to: number): boolean {
    const end = to - this.#extra;
    const whole = this.#starts[end]! - this.#starts[from]!;
    const saved = this.#prefixOf(from, end) * (end - from - 1);
    return to - from <= this.#pages.capacity && whole - saved <= this.#pages.textBytes;
  }

  /** Replaces the page's entries with a part that fits. Leaves the page's counters as they are. */
  store(page: PageId, from: number, to: number): void {
    const pages = this.#pages;
    const view = pages.pool.view(page);
    const text = pages.textOffset(page);
    const end = to - this.#extra;
    const prefix = this.#prefixOf(from, end);
    copyRun(this.#view, this.#starts[from]!, view, text, prefix);
    pages.setEnd(page, 0, prefix);
    for (let i = from, at = prefix; i < end; i++) {
      const length = this.#length(i) - prefix;
      copyRun(this.#view, this.#starts[i]! + prefix, view, text + at, length);
      at += length;
      pages.setEnd(page, i - from + 1, at);
    }
    for (let i = from; i < to; i++) pages.setValue(page, i - from, this.#values[i]!);
    pages.setSize(page, to - from);
  }

  #insertKey(i: number, short: KeyBuffer): void {
    const starts = this.#starts;
    const start = starts[i]!;
    this.#bytes.copyWithin(start + short.length, start, starts[this.#keys]!);
    copyRun(short.view, 0, this.#view, start, short.length);
    for (let k = this.#keys++; k >= i; k--) starts[k + 1] = starts[k]! + short.length;
  }

  /** The common prefix of the keys [from, to). They are sorted, so the outer two decide. */
  #prefixOf(from: number, to: number): number {
    if (from === to) return 0;
    const bytes = this.#bytes;
    const first = this.#starts[from]!;
    const last = this.#starts[to - 1]!;
    const most = Math.min(this.#length(from), this.#length(to - 1), this.#pages.inlineBytes);
    let length = 0;
    while (length < most && bytes[first + length] === bytes[last + length]) length++;
    return length;
  }

  #length(i: number): number {
    return this.#starts[i + 1]! - this.#starts[i]!;
  }

  #tailOf(i: number): number {
    const isLong = this.#length(i) > this.#pages.inlineBytes;
    return isLong ? this.#view.getInt32(this.#starts[i + 1]! - tailIdBytes, true) : 0;
  }
}
