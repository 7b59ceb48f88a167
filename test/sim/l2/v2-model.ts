/** The v2 tree at every index, rebuilt from the events in the committed log. Keys have the form /keys/<dir>/<key>. */
import {
  decodeEvents,
  isEventKey,
  type V2Event,
  type V2Node,
  type V2Write,
} from "../../../src/core/v2store/index.ts";
import { fromLatin1, toLatin1 } from "../../../src/lib/bytes/bytes.ts";
import { Violation } from "../world.ts";
import type { Model } from "./model.ts";

export type Tree = ReadonlyMap<string, V2Node>;

export const showNode = (node: V2Node | undefined): string =>
  node === undefined
    ? "nothing"
    : `${node.path}=${tagOf(node)} c${node.createdIndex} m${node.modifiedIndex} until ${node.expiresMs}`;

/** The start of a value, which is unique to its write. */
export const tagOf = ({ value }: Pick<V2Write, "value">): string =>
  value === undefined ? "none" : toLatin1(value.subarray(0, 10));

export class V2Model {
  readonly #store: Model;
  readonly #events: V2Event[] = [];
  readonly #trees: Tree[] = [new Map()];
  readonly #requestIds = new Set<string>();
  #revision: number;

  constructor(store: Model) {
    this.#store = store;
    this.#revision = store.firstRevision;
  }

  /** The event with index i is at position i - 1. */
  get events(): readonly V2Event[] {
    while (this.#revision < this.#store.revision) {
      const changes = this.#store.changes[++this.#revision] ?? [];
      if (new Set(changes.map(({ key }) => key)).size < changes.length) {
        throw new Violation(`revision ${this.#revision} writes a key twice`);
      }
      for (const { key, now } of changes) {
        if (now !== undefined && isEventKey(fromLatin1(key)))
          for (const event of decodeEvents(fromLatin1(now.value))) this.#add(event);
      }
    }
    return this.#events;
  }

  treeAt(index: number): Tree {
    if (index > this.events.length) throw new Violation(`v2 index ${index} is not in the log`);
    return this.#trees[index] as Tree;
  }

  #add(event: V2Event): void {
    const { index, action, path, node, prevNode, requestId } = event;
    const fail = (why: string): never => {
      throw new Violation(`v2 event ${index}, ${action} ${path}: ${why}`);
    };
    const tree = new Map(this.#trees.at(-1));
    if (index !== this.#events.length + 1) fail(`follows event ${this.#events.length}`);
    if (showNode(prevNode) !== showNode(tree.get(path)))
      fail(`replaces ${showNode(prevNode)}, but the tree has ${showNode(tree.get(path))}`);
    if (action === "expire" && (prevNode?.expiresMs ?? Infinity) > event.timeMs) fail("is early");
    if (action !== "expire" && this.#requestIds.has(requestId))
      fail("its request took effect before");
    this.#requestIds.add(requestId);
    if (node === undefined) {
      for (const other of tree.keys()) if (`${other}/`.startsWith(`${path}/`)) tree.delete(other);
    } else {
      const parent = path.split("/", 3).join("/");
      const indexes = { createdIndex: index, modifiedIndex: index };
      if (!tree.has(parent))
        tree.set(parent, { path: parent, value: undefined, expiresMs: undefined, ...indexes });
      tree.set(path, node);
    }
    this.#events.push(event);
    this.#trees.push(tree);
  }
}

/** The error that a write of the simulator's clients must get from this tree; undefined if it must succeed. */
export function expectedError(
  tree: Tree,
  { action, path, prevIndex }: V2Write,
): string | undefined {
  const node = tree.get(path);
  if (action === "set") return undefined;
  if (action === "create") return node === undefined ? undefined : "NodeExists";
  if (node === undefined) return "KeyNotFound";
  return prevIndex === undefined || Number(prevIndex) === node.modifiedIndex
    ? undefined
    : "CompareFailed";
}
