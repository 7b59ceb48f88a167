/**
 * A Map and a Set for keys that users choose. V8 hashes a string of more than 16,383 characters by
 * its length alone, so a plain Map compares such a key with all others of its length.
 */

const hashedLengthMax = 16_383;

/** Stands in for a long text. Its path from the root of a trie spells the text, piece by piece. */
interface Node {
  readonly parent: Node | undefined;
  readonly piece: string;
  readonly children: Map<string, Node>;
  /** Set while the text that ends here is a key. */
  text: string | undefined;
}

type Key = string | Node;

const newNode = (parent?: Node, piece = ""): Node => ({
  parent,
  piece,
  children: new Map(),
  text: undefined,
});

/** Never a key. */
const absent = newNode();

const textOf = (key: Key): string => (typeof key === "string" ? key : key.text!);

abstract class TextKeys {
  #root: Node | undefined;
  protected abstract readonly items: Set<Key> | Map<Key, unknown>;

  get size(): number {
    return this.items.size;
  }

  has(text: string): boolean {
    return this.items.has(this.find(text));
  }

  delete(text: string): boolean {
    const key = this.find(text);
    if (!this.items.delete(key)) return false;
    if (typeof key === "string") return true;
    key.text = undefined;
    for (let node = key; node.parent !== undefined; node = node.parent) {
      if (node.text !== undefined || node.children.size > 0) break;
      node.parent.children.delete(node.piece);
    }
    return true;
  }

  clear(): void {
    this.items.clear();
    this.#root = undefined;
  }

  /** In the order of insertion. */
  *keys(): Generator<string, void, void> {
    for (const key of this.items.keys()) yield textOf(key);
  }

  protected find(text: string): Key {
    if (text.length <= hashedLengthMax) return text;
    let node = this.#root;
    for (let at = 0; node !== undefined && at < text.length; at += hashedLengthMax) {
      node = node.children.get(text.slice(at, at + hashedLengthMax));
    }
    return node ?? absent;
  }

  protected findOrAdd(text: string): Key {
    if (text.length <= hashedLengthMax) return text;
    this.#root ??= newNode();
    let node = this.#root;
    for (let at = 0; at < text.length; at += hashedLengthMax) {
      const piece = text.slice(at, at + hashedLengthMax);
      const child: Node = node.children.get(piece) ?? newNode(node, piece);
      node.children.set(piece, child);
      node = child;
    }
    node.text ??= text;
    return node;
  }
}

export class TextSet extends TextKeys {
  protected readonly items = new Set<Key>();

  add(text: string): void {
    this.items.add(this.findOrAdd(text));
  }

  [Symbol.iterator](): Iterator<string> {
    return this.keys();
  }
}

export class TextMap<V> extends TextKeys {
  protected readonly items = new Map<Key, V>();

  get(text: string): V | undefined {
    return this.items.get(this.find(text));
  }

  set(text: string, value: V): void {
    this.items.set(this.findOrAdd(text), value);
  }

  values(): MapIterator<V> {
    return this.items.values();
  }

  *[Symbol.iterator](): Iterator<[string, V]> {
    for (const [key, value] of this.items) yield [textOf(key), value];
  }
}
