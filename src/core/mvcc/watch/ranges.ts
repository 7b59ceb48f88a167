/**
 * Finds the watchers of a key. Single keys are in a Map. Ranges are in an interval tree: a treap
 * ordered by start and end, in which each node has its subtree's greatest end. Watchers of equal
 * ranges share a node, so ten thousand watchers of one prefix cost one look-up.
 */
import { TextMap } from "../../../lib/collections/text-map.ts";
import type { KeyRange } from "../key-index/key-tree.ts";

interface RangeNode<W> {
  readonly start: string;
  /** Undefined: no end. */
  readonly end: string | undefined;
  readonly watchers: Set<W>;
  readonly priority: number;
  greatestEnd: string | undefined;
  left: RangeNode<W> | undefined;
  right: RangeNode<W> | undefined;
}

export interface Watching extends KeyRange {
  /** Watches the key `start` only. */
  readonly single: boolean;
}

export class WatchedRanges<W extends Watching> {
  readonly #keys = new TextMap<Set<W>>();
  #root: RangeNode<W> | undefined;
  #seed = 0x9e3779b9;

  add(watcher: W): void {
    if (!watcher.single) {
      this.#root = this.#insert(this.#root, watcher);
      return;
    }
    const watchers = this.#keys.get(watcher.start);
    if (watchers === undefined) this.#keys.set(watcher.start, new Set([watcher]));
    else watchers.add(watcher);
  }

  remove(watcher: W): void {
    if (!watcher.single) {
      this.#root = remove(this.#root, watcher);
      return;
    }
    const watchers = this.#keys.get(watcher.start);
    watchers?.delete(watcher);
    if (watchers?.size === 0) this.#keys.delete(watcher.start);
  }

  /** Calls back with every group of watchers whose range holds the key. */
  forEach(key: string, callback: (watchers: ReadonlySet<W>) => void): void {
    // V8 enters a string into its table of all strings to look it up, even in an empty Map.
    const watchers = this.#keys.size > 0 ? this.#keys.get(key) : undefined;
    if (watchers !== undefined) callback(watchers);
    stab(this.#root, key, callback);
  }

  #insert(node: RangeNode<W> | undefined, watcher: W): RangeNode<W> {
    if (node === undefined) {
      return {
        start: watcher.start,
        end: watcher.end,
        watchers: new Set([watcher]),
        priority: this.#nextPriority(),
        greatestEnd: watcher.end,
        left: undefined,
        right: undefined,
      };
    }
    const order = compareRanges(watcher, node);
    if (order === 0) {
      node.watchers.add(watcher);
      return node;
    }
    if (order < 0) {
      node.left = this.#insert(node.left, watcher);
      if (node.left.priority > node.priority) return rotateRight(node);
    } else {
      node.right = this.#insert(node.right, watcher);
      if (node.right.priority > node.priority) return rotateLeft(node);
    }
    refresh(node);
    return node;
  }

  /** xorshift with a fixed seed, so that runs are deterministic. */
  #nextPriority(): number {
    let x = this.#seed;
    x ^= x << 13;
    x ^= x >>> 17;
    x ^= x << 5;
    this.#seed = x;
    return x >>> 0;
  }
}

/** A comparator in which undefined sorts last. */
function compareEnds(a: string | undefined, b: string | undefined): number {
  if (a === b) return 0;
  if (a === undefined) return 1;
  if (b === undefined) return -1;
  return a < b ? -1 : 1;
}

function compareRanges(a: KeyRange, b: KeyRange): number {
  if (a.start !== b.start) return a.start < b.start ? -1 : 1;
  return compareEnds(a.end, b.end);
}

function refresh<W>(node: RangeNode<W>): void {
  node.greatestEnd = greaterEnd(greaterEnd(node.end, node.left), node.right);
}

const greaterEnd = <W>(end: string | undefined, node: RangeNode<W> | undefined) =>
  node !== undefined && compareEnds(node.greatestEnd, end) > 0 ? node.greatestEnd : end;

function rotateRight<W>(node: RangeNode<W>): RangeNode<W> {
  const top = node.left!;
  node.left = top.right;
  top.right = node;
  refresh(node);
  refresh(top);
  return top;
}

function rotateLeft<W>(node: RangeNode<W>): RangeNode<W> {
  const top = node.right!;
  node.right = top.left;
  top.left = node;
  refresh(node);
  refresh(top);
  return top;
}

function remove<W extends Watching>(
  node: RangeNode<W> | undefined,
  watcher: W,
): RangeNode<W> | undefined {
  if (node === undefined) return undefined;
  const order = compareRanges(watcher, node);
  if (order === 0) {
    node.watchers.delete(watcher);
    return node.watchers.size > 0 ? node : join(node.left, node.right);
  }
  if (order < 0) node.left = remove(node.left, watcher);
  else node.right = remove(node.right, watcher);
  refresh(node);
  return node;
}

/** Merges two treaps. All of `left` must sort before all of `right`. */
function join<W>(
  left: RangeNode<W> | undefined,
  right: RangeNode<W> | undefined,
): RangeNode<W> | undefined {
  if (left === undefined) return right;
  if (right === undefined) return left;
  const top = left.priority > right.priority ? left : right;
  if (top === left) left.right = join(left.right, right);
  else right.left = join(left, right.left);
  refresh(top);
  return top;
}

function stab<W>(
  node: RangeNode<W> | undefined,
  key: string,
  callback: (watchers: ReadonlySet<W>) => void,
): void {
  if (node === undefined) return;
  if (node.greatestEnd !== undefined && node.greatestEnd <= key) return;
  stab(node.left, key, callback);
  if (node.start > key) return;
  if (node.end === undefined || key < node.end) callback(node.watchers);
  stab(node.right, key, callback);
}
