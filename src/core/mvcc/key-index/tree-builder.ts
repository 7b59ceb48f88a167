/** Fills an empty key tree from keys in ascending order, a whole leaf at a time. */
import type { KeyBuffer } from "./key-buffer.ts";
import type { KeyTree } from "./key-tree.ts";
import { PageDraft } from "./page-draft.ts";
import { tailIdBytes } from "./pages.ts";
import type { RecordId } from "./revision-table.ts";

/** Several times faster than inserting each key. Nothing else may use the tree before `end`. */
export class TreeBuilder {
  readonly #tree: KeyTree;
  readonly #draft: PageDraft;
  /** Of the short forms in the draft: their common prefix, and their total length. */
  #prefix = 0;
  #bytes = 0;

  constructor(tree: KeyTree) {
    this.#tree = tree;
    this.#draft = new PageDraft(tree.pages);
  }

  /**
   * `shared`: the bytes that the key has in common with the previous one. Older records may be linked
   * to `head` until the next call.
   */
  add(key: KeyBuffer, shared: number, head: RecordId): void {
    const { pages } = this.#tree;
    const length = key.length > pages.inlineBytes ? pages.inlineBytes + tailIdBytes : key.length;
    const { size } = this.#draft;
    this.#prefix = Math.min(this.#prefix, shared);
    this.#bytes += length;
    const fits = size < pages.capacity && this.#bytes - size * this.#prefix <= pages.textBytes;
    if (size === 0 || !fits) {
      this.end();
      this.#prefix = Math.min(length, pages.inlineBytes);
      this.#bytes = length;
    }
    this.#draft.push(pages.shorten(key), head);
  }

  /** Stores the keys that are not in the tree yet. */
  end(): void {
    const draft = this.#draft;
    if (draft.size === 0) return;
    const { pages, shape } = this.#tree;
    const isFirst = pages.size(shape.root) === 0;
    const leaf = isFirst ? shape.root : pages.add(0);
    draft.store(leaf, 0, draft.size);
    draft.clear();
    shape.summarize(leaf);
    if (!isFirst) shape.appendLeaf(leaf);
  }
}
