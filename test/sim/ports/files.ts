// The files and folders of a simulated disk, each with its durable and its unsynced part.

import type { SimRandom } from "../random.ts";

const sectorBytes = 512;

export type Change =
  | { readonly kind: "write"; readonly at: number; readonly bytes: Uint8Array }
  | { readonly kind: "truncate"; readonly size: number };

/** One file's content: what programs see, what is durable, and the changes between. */
export class Inode {
  bytes = new Uint8Array(0);
  /** Writes up to here take no further space, even beyond the end. */
  allocatedBytes = 0;
  #durable = new Uint8Array(0);
  #pending: Change[] = [];

  apply(change: Change): void {
    if (change.kind === "truncate") this.allocatedBytes = 0;
    this.bytes = changed(this.bytes, change);
    this.#pending.push(change);
  }

  sync(upTo = this.#pending.length): void {
    for (const change of this.#pending.splice(0, upTo)) {
      this.#durable = changed(this.#durable, change);
    }
  }

  /** A file in which everything that programs see now is durable. */
  copy(): Inode {
    const copy = new Inode();
    copy.apply({ kind: "write", at: 0, bytes: this.bytes });
    copy.sync();
    return copy;
  }

  get pendingCount(): number {
    return this.#pending.length;
  }

  /** O_DSYNC: this change is durable, others stay pending. */
  syncOnly(change: Change): void {
    const i = this.#pending.indexOf(change);
    if (i < 0) return;
    this.#pending.splice(i, 1);
    this.#durable = changed(this.#durable, change);
  }

  /** Each sector that was not synced survives or not, on its own. */
  crash(random: SimRandom, keepPercent: number): void {
    this.lose(random, keepPercent);
    this.bytes = this.#durable.slice();
  }

  /** Models a failed sync: pending writes stay readable, but some never become durable. */
  lose(random: SimRandom, keepPercent: number): void {
    for (const change of this.#pending) {
      if (change.kind === "truncate") {
        if (random.chance(keepPercent)) this.#durable = changed(this.#durable, change);
        continue;
      }
      const { at, bytes } = change;
      for (let from = 0; from < bytes.length;) {
        const length = Math.min(sectorBytes - ((at + from) % sectorBytes), bytes.length - from);
        const part = bytes.subarray(from, from + length);
        if (random.chance(keepPercent)) {
          this.#durable = changed(this.#durable, { kind: "write", at: at + from, bytes: part });
        }
        from += length;
      }
    }
    this.#pending = [];
  }
}

function changed(bytes: Uint8Array<ArrayBuffer>, c: Change): Uint8Array<ArrayBuffer> {
  if (c.kind === "truncate") {
    const cut = new Uint8Array(c.size);
    cut.set(bytes.subarray(0, c.size));
    return cut;
  }
  const end = c.at + c.bytes.length;
  let target = bytes;
  if (end > bytes.length && end <= bytes.buffer.byteLength)
    target = new Uint8Array(bytes.buffer, 0, end);
  else if (end > bytes.length) {
    // The spare half saves copying a large file at each append.
    target = new Uint8Array(new ArrayBuffer(2 * end), 0, end);
    target.set(bytes);
  }
  target.set(c.bytes, c.at);
  return target;
}

export type Node = Inode | Folder;

interface NameChange {
  readonly name: string;
  /** Undefined removes the name. */
  readonly node: Node | undefined;
}

function setNames(names: Map<string, Node>, changes: readonly NameChange[]): void {
  for (const { name, node } of changes) {
    if (node === undefined) names.delete(name);
    else names.set(name, node);
  }
}

/** A folder's entries. A crash keeps a prefix of the unsynced changes. */
export class Folder {
  readonly entries = new Map<string, Node>();
  #durable = new Map<string, Node>();
  /** Each inner list is atomic. */
  #pending: NameChange[][] = [];

  /** A deep copy in which everything that programs see now is durable. */
  copy(): Folder {
    const copy = new Folder();
    for (const [name, node] of this.entries) copy.change({ name, node: node.copy() });
    copy.sync();
    return copy;
  }

  /** Makes, removes or renames (two changes at once). */
  change(...changes: NameChange[]): void {
    setNames(this.entries, changes);
    this.#pending.push(changes);
  }

  sync(count = this.#pending.length): void {
    for (const changes of this.#pending.splice(0, count)) setNames(this.#durable, changes);
  }

  get pendingCount(): number {
    return this.#pending.length;
  }

  crash(random: SimRandom, keepPercent: number): void {
    this.sync(random.chance(keepPercent) ? random.below(this.#pending.length + 1) : 0);
    this.#pending = [];
    this.entries.clear();
    for (const [name, node] of this.#durable) {
      this.entries.set(name, node);
      node.crash(random, keepPercent);
    }
  }
}
