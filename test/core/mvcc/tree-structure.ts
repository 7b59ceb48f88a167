// Checks the invariants of a key tree's pages.
import assert from "node:assert/strict";
import { KeyBuffer } from "../../../src/core/mvcc/key-index/key-buffer.ts";
import type { KeyTree } from "../../../src/core/mvcc/key-index/key-tree.ts";
import type { PageId } from "../../../src/core/mvcc/key-index/pages.ts";
import { latin1Of } from "../../../src/lib/bytes/bytes.ts";

interface Found {
  readonly keys: string[];
  readonly pages: Set<PageId>;
  readonly tailBlocks: Set<number>;
}

/** Checks order, sizes and counters, and that each page and tail has one owner. Returns the keys. */
export function checkStructure(tree: KeyTree): string[] {
  const found: Found = { keys: [], pages: new Set(), tailBlocks: new Set() };
  const { pages, shape } = tree;
  checkPage(tree, shape.root, undefined, undefined, found);
  assert.ok(pages.level(shape.root) === 0 || pages.size(shape.root) > 1, "a root with one child");
  assert.equal(pages.pool.size, found.pages.size, "pages are lost");
  assert.equal(pages.tails.pool.size, found.tailBlocks.size, "tails are lost");
  return found.keys;
}

/** The page's keys must be above `above`, and at most `upTo`. */
function checkPage(
  tree: KeyTree,
  page: PageId,
  above: string | undefined,
  upTo: string | undefined,
  found: Found,
): void {
  const { pages, table } = tree;
  assert.ok(!found.pages.has(page), "a page has two parents");
  found.pages.add(page);
  const size = pages.size(page);
  assert.ok(size <= pages.capacity && (size > 0 || page === tree.shape.root));
  const keys = keysOf(tree, page, found);
  for (const [i, key] of keys.entries()) {
    const before = keys[i - 1] ?? above;
    assert.ok((before === undefined || before < key) && (upTo === undefined || key <= upTo));
  }
  let live = 0;
  let dirty = 0;
  for (let i = 0; i < size; i++) {
    const value = pages.value(page, i);
    if (pages.level(page) === 0) {
      found.keys.push(keys[i]!);
      if (!table.tombstone(value)) live++;
      if (table.tombstone(value) || table.prev(value) !== 0) dirty++;
      assert.ok(table.main(value) <= pages.newest(page));
    } else {
      assert.equal(pages.level(value), pages.level(page) - 1);
      checkPage(tree, value, keys[i - 1] ?? above, keys[i] ?? upTo, found);
      live += pages.live(value);
      dirty += pages.dirty(value);
      assert.ok(pages.newest(value) <= pages.newest(page));
    }
  }
  assert.deepEqual([pages.live(page), pages.dirty(page)], [live, dirty]);
}

const buffer = new KeyBuffer();

function keysOf({ pages }: KeyTree, page: PageId, found: Found): string[] {
  assert.ok(pages.end(page, 0) <= pages.inlineBytes);
  assert.ok(pages.usedTextBytes(page) <= pages.textBytes);
  const { pool } = pages.tails;
  return Array.from({ length: pages.keyCount(page) }, (_, i) => {
    assert.ok(pages.end(page, i) <= pages.end(page, i + 1));
    let block = pages.tailOf(page, i);
    for (; block !== 0; block = pool.view(block).getInt32(pool.offset(block), true)) {
      assert.ok(!found.tailBlocks.has(block), "a tail has two owners");
      found.tailBlocks.add(block);
    }
    const { bytes, length } = pages.readKey(page, i, buffer);
    return latin1Of(bytes, 0, length);
  });
}
