/** The changes to the key tree's structure: pages split, merge and go, and the root changes. */
import { assert } from "../../../lib/assert.ts";
import { KeyBuffer } from "./key-buffer.ts";
import { PageDraft } from "./page-draft.ts";
import { type PageId, type Pages, valueAt } from "./pages.ts";
import type { RecordId, RevisionTable } from "./revision-table.ts";

/** The way from the root (depth 0) to a place in a leaf. */
export class TreePath {
  readonly pages: PageId[] = [];
  /** The child taken in each branch, and the position in the leaf. */
  readonly positions: number[] = [];
  leafDepth = 0;
  /** Whether no leaf follows this one. */
  isLast = false;
  /** `TreeShape.changes` when the way was found. After a further change it may be wrong. */
  changes = -1;
}

export const isDirty = (table: RevisionTable, head: RecordId): boolean =>
  table.prev(head) !== 0 || table.tombstone(head);

/** Between calls of the key tree and of compaction, no page is empty, except a leaf as the root. */
export class TreeShape {
  root: PageId;
  /** Rises whenever pages may have split, merged or gone. */
  changes = 0;
  readonly #pages: Pages;
  readonly #table: RevisionTable;
  readonly #draft: PageDraft;
  readonly #separator = new KeyBuffer();

  constructor(pages: Pages, table: RevisionTable) {
    this.#pages = pages;
    this.#table = table;
    this.#draft = new PageDraft(pages);
    this.root = pages.add(0);
  }

  /** Inserts a key at the end of the path, whose counters must already include it. */
  insert(path: TreePath, key: KeyBuffer, head: RecordId): void {
    this.#insertAt(path, path.leafDepth, key, head);
  }

  /** Adds a summarized leaf whose keys follow all others. The tree must not be empty. */
  appendLeaf(leaf: PageId): void {
    const pages = this.#pages;
    const path = new TreePath();
    let page = this.root;
    while (pages.level(page) > 0) {
      const last = pages.keyCount(page);
      pages.adjustCounters(
        page,
        pages.live(leaf),
        pages.liveBytes(leaf),
        pages.dirty(leaf),
        pages.newest(leaf),
      );
      path.pages.push(page);
      path.positions.push(last);
      page = pages.value(page, last);
    }
    this.changes++;
    const separator = pages.readKey(page, pages.size(page) - 1, this.#separator);
    this.#insertAt(path, path.pages.length - 1, separator, leaf);
  }

  /** Inserts an entry into the path's page at depth `from`, and splits the pages that overflow. */
  #insertAt(path: TreePath, from: number, key: KeyBuffer, entry: number): void {
    const pages = this.#pages;
    const draft = this.#draft;
    let short = pages.shorten(key);
    let value = entry;
    let isAppend = true;
    for (let depth = from; depth >= 0; depth--) {
      const page = path.pages[depth]!;
      const position = path.positions[depth]!;
      if (pages.maybeInsert(page, position, short, value)) return;
      isAppend &&= position === pages.keyCount(page);
      draft.load(page);
      draft.insert(position, short, value);
      if (draft.fits(0, draft.size)) {
        draft.store(page, 0, draft.size);
        return;
      }
      this.changes++;
      value = this.#split(page, isAppend);
      short = pages.shorten(this.#separator);
    }
    this.#growRoot(short, value);
  }

  /** Removes the key at the end of the path, whose counters must already exclude it. */
  remove(path: TreePath): void {
    const pages = this.#pages;
    let depth = path.leafDepth;
    const position = path.positions[depth]!;
    pages.removeEntries(path.pages[depth]!, position, position + 1);
    for (; depth > 0 && pages.size(path.pages[depth]!) === 0; depth--) {
      pages.removeChild(path.pages[depth - 1]!, path.positions[depth - 1]!);
    }
    this.shrinkRoot();
  }

  /** Removes a branch's empty children and merges small neighbours. The branch may become empty. */
  mergeChildren(branch: PageId): void {
    const pages = this.#pages;
    this.changes++;
    for (let i = pages.size(branch) - 1; i >= 0; i--) {
      if (pages.size(pages.value(branch, i)) === 0) pages.removeChild(branch, i);
    }
    for (let i = 0; i + 1 < pages.size(branch);) {
      if (!this.#maybeMerge(branch, i)) i++;
    }
  }

  /** Removes branches at the top that have fewer than two children. */
  shrinkRoot(): void {
    const pages = this.#pages;
    this.changes++;
    while (pages.level(this.root) > 0 && pages.size(this.root) < 2) {
      const old = this.root;
      const child = pages.size(old) === 0 ? 0 : pages.value(old, 0);
      pages.pool.release(old);
      this.root = child === 0 ? pages.add(0) : child;
    }
  }

  /** Recomputes a page's counters after a split, a merge or a compaction. */
  summarize(page: PageId): void {
    const pages = this.#pages;
    const table = this.#table;
    const isLeaf = pages.level(page) === 0;
    const view = pages.pool.view(page);
    const values = pages.valuesOffset(page);
    let live = 0;
    let bytes = 0;
    let dirty = 0;
    let newest = 0;
    for (let i = 0, size = pages.size(page); i < size; i++) {
      const value = valueAt(view, values, i);
      if (isLeaf) {
        if (!table.tombstone(value)) live++;
        bytes += table.bytes(value);
        if (isDirty(table, value)) dirty++;
        newest = Math.max(newest, table.main(value));
      } else {
        live += pages.live(value);
        bytes += pages.liveBytes(value);
        dirty += pages.dirty(value);
        newest = Math.max(newest, pages.newest(value));
      }
    }
    pages.setCounters(page, live, bytes, dirty, newest);
  }

  /**
   * Stores the draft in `page` and a new right sibling, which it returns. Sets `#separator`.
   *
   * After an append, the sibling gets only the new entry, so that keys in order fill their pages. The
   * separator is the left page's last key. Nothing more can be appended there, so descending keys
   * cannot get a page each.
   */
  #split(page: PageId, isAppend: boolean): PageId {
    const draft = this.#draft;
    const { size } = draft;
    let cut = isAppend ? size - 1 : size >>> 1;
    // Some cut fits. A key that shortens the prefix is the first or the last, and can go alone.
    while (!draft.fits(0, cut)) cut--;
    while (!draft.fits(cut, size)) cut++;
    assert(cut > 0 && cut < size && draft.fits(0, cut), "a page cannot be split");
    const level = this.#pages.level(page);
    const right = this.#pages.add(level);
    // After an append, the page already has exactly the left part.
    if (!isAppend) draft.store(page, 0, cut);
    draft.store(right, cut, size);
    draft.readKey(cut - 1, this.#separator);
    if (level > 0) draft.dropKey(cut - 1);
    this.summarize(page);
    this.summarize(right);
    return right;
  }

  #growRoot(separator: KeyBuffer, right: PageId): void {
    const pages = this.#pages;
    const root = pages.add(pages.level(right) + 1);
    pages.setValue(root, 0, this.root);
    pages.setSize(root, 1);
    assert(pages.maybeInsert(root, 0, separator, right), "a new root has no room");
    this.summarize(root);
    this.root = root;
  }

  /** Moves child i into the next one, if together they fill at most half a page. */
  #maybeMerge(branch: PageId, i: number): boolean {
    const pages = this.#pages;
    const draft = this.#draft;
    const left = pages.value(branch, i);
    const right = pages.value(branch, i + 1);
    if (2 * (pages.size(left) + pages.size(right)) > pages.capacity) return false;
    if (2 * (pages.usedTextBytes(left) + pages.usedTextBytes(right)) > pages.textBytes) {
      return false;
    }
    const isBranch = pages.level(left) > 0;
    draft.load(left);
    if (isBranch) draft.appendKey(pages.shorten(pages.readKey(branch, i, this.#separator)));
    draft.append(right);
    // Their common prefix may be shorter than each one's own.
    if (!draft.fits(0, draft.size)) {
      if (isBranch) draft.dropKey(pages.keyCount(left));
      return false;
    }
    draft.store(right, 0, draft.size);
    pages.removeChild(branch, i);
    if (isBranch) this.mergeChildren(right);
    this.summarize(right);
    return true;
  }
}
