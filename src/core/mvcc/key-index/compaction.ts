/**
 * Physical compaction of the key tree, in slices (etcd's server/storage/mvcc/key_index.go). A
 * compaction at revision C removes from each key:
 *
 * - every revision older than the newest one at or below C;
 * - that newest one too, if it is a tombstone older than C. A tombstone at C stays, so that hashes
 *   agree between members that have and have not compacted yet.
 *
 * A key's rows are returned oldest first (src/core/mvcc/DESIGN.md#compaction).
 */
import { latin1Of } from "../../../lib/bytes/bytes.ts";
import type { Revision } from "../../types.ts";
import type { CompactedRow } from "../types.ts";
import { KeyBuffer } from "./key-buffer.ts";
import type { KeyTree } from "./key-tree.ts";
import type { PageId } from "./pages.ts";
import type { RecordId } from "./revision-table.ts";

/** The budget cost of reversing one link, which is much cheaper than removing a row. */
const turnCost = 1 / 16;

/** One pass over the tree at a fixed revision. */
export class CompactionPass {
  readonly target: Revision;
  readonly #tree: KeyTree;
  /** Where the next slice begins; undefined once the tree has been walked. */
  #from: string | undefined = "";
  #budget = 0;
  readonly #key = new KeyBuffer();
  /** Chains that were cut off and whose rows are not returned yet. Each is linked newest first. */
  readonly #detached: RecordId[] = [];
  /** The current chain: the part still to be reversed, and the reversed part. */
  #newestFirst: RecordId = 0;
  #oldestFirst: RecordId = 0;

  constructor(tree: KeyTree, target: Revision) {
    this.#tree = tree;
    this.target = target;
  }

  get done(): boolean {
    return this.#from === undefined && this.#isEmitted;
  }

  get #isEmitted(): boolean {
    return this.#detached.length === 0 && this.#newestFirst === 0 && this.#oldestFirst === 0;
  }

  /** In slices, the rows that have left the tree, and that no step has returned yet. */
  *detachedRows(budget: number): Generator<CompactedRow[], void, void> {
    while (!this.#isEmitted) {
      const rows: CompactedRow[] = [];
      this.#budget = budget;
      this.#emit(rows);
      yield rows;
    }
  }

  /** Visits at most about `budget` keys and rows; returns the rows to delete. */
  step(budget: number): CompactedRow[] {
    this.#budget = Math.max(1, budget);
    const rows: CompactedRow[] = [];
    this.#emit(rows);
    if (this.#from !== undefined && this.#budget > 0) {
      const from = this.#key.set(this.#from);
      this.#from = undefined;
      const { shape } = this.#tree;
      this.#compactPage(shape.root, from);
      shape.shrinkRoot();
      this.#budget = Math.max(1, this.#budget);
      this.#emit(rows);
    }
    return rows;
  }

  #emit(rows: CompactedRow[]): void {
    const table = this.#tree.table;
    while (this.#budget > 0) {
      if (this.#newestFirst !== 0) {
        const id = this.#newestFirst;
        this.#newestFirst = table.prev(id);
        table.link(id, this.#oldestFirst);
        this.#oldestFirst = id;
        this.#budget -= turnCost;
      } else if (this.#oldestFirst !== 0) {
        const id = this.#oldestFirst;
        this.#oldestFirst = table.prev(id);
        rows.push({ main: table.main(id), sub: table.sub(id), tombstone: table.tombstone(id) });
        table.release(id);
        this.#budget--;
      } else {
        const next = this.#detached.pop();
        if (next === undefined) return;
        this.#newestFirst = next;
      }
    }
  }

  /** `from` is undefined if the slice began before this page. */
  #compactPage(page: PageId, from: KeyBuffer | undefined): void {
    const { pages, shape } = this.#tree;
    const first = from === undefined ? 0 : pages.search(page, from);
    if (pages.level(page) === 0) {
      this.#compactLeaf(page, first);
    } else {
      for (let i = first, size = pages.size(page); i < size; i++) {
        const child = pages.value(page, i);
        if (pages.dirty(child) > 0) this.#compactPage(child, i === first ? from : undefined);
        else this.#budget--;
        if (this.#from !== undefined) break;
        if (this.#budget <= 0 && i + 1 < size) {
          this.#from = `${this.#keyAt(page, i)}\0`;
          break;
        }
      }
      shape.mergeChildren(page);
    }
    shape.summarize(page);
  }

  #compactLeaf(leaf: PageId, first: number): void {
    const { pages } = this.#tree;
    // The entries from `kept` up to `i` are gone, and leave the page together.
    let kept = first;
    let i = first;
    for (; i < pages.size(leaf); i++) {
      if (this.#budget <= 0) {
        this.#from = this.#keyAt(leaf, i);
        break;
      }
      this.#budget--;
      if (!this.#compactKey(pages.value(leaf, i))) continue;
      if (kept < i) pages.removeEntries(leaf, kept, i);
      i = kept++;
    }
    if (kept < i) pages.removeEntries(leaf, kept, i);
  }

  /** Overwrites the slice's first key, so the slice must end here. */
  #keyAt(page: PageId, i: number): string {
    const { bytes, length } = this.#tree.pages.readKey(page, i, this.#key);
    return latin1Of(bytes, 0, length);
  }

  /** Shortens one chain; false when nothing is left of the key. */
  #compactKey(head: RecordId): boolean {
    const table = this.#tree.table;
    let newer = 0;
    let id = head;
    while (id !== 0 && table.main(id) > this.target) {
      newer = id;
      id = table.prev(id);
    }
    if (id === 0) return true;
    if (table.tombstone(id) && table.main(id) < this.target) {
      this.#detached.push(id);
      if (newer === 0) return false;
      table.cut(newer);
      return true;
    }
    const older = table.prev(id);
    if (older !== 0) {
      this.#detached.push(older);
      table.cut(id);
    }
    return true;
  }
}

/**
 * The rows that a compaction at `to` would remove, and one at `from` would not. It changes nothing, and
 * yields after about `budget` records. The caller must keep physical compaction from running meanwhile.
 */
export function* removableRows(
  tree: KeyTree,
  from: number,
  to: number,
  budget: number,
): Generator<CompactedRow[], void, void> {
  const { table } = tree;
  let rows: CompactedRow[] = [];
  let visited = 0;
  for (let start: string | undefined = ""; start !== undefined;) {
    const heads: RecordId[] = [];
    const range = { start, end: undefined };
    start = undefined;
    tree.visit(range, from - 1, (head, key) => {
      if (heads.length < budget) heads.push(head);
      else start = key.text();
      return start === undefined;
    });
    for (const head of heads) {
      let newer = Number.POSITIVE_INFINITY;
      for (let id = head; id !== 0 && newer > from; id = table.prev(id)) {
        const main = table.main(id);
        const tombstone = table.tombstone(id);
        const removedAt = tombstone ? Math.min(newer, main + 1) : newer;
        if (removedAt > from && removedAt <= to) rows.push({ main, sub: table.sub(id), tombstone });
        newer = main;
        if (++visited % budget > 0) continue;
        yield rows;
        rows = [];
      }
    }
  }
  yield rows;
}
