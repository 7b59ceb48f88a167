/** The rows that one v2 transaction will write. Reads see these rows on top of the store. */
import { assert } from "../../lib/assert.ts";
import { emptyBytes } from "../../lib/bytes/bytes.ts";
import {
  childrenOf,
  decodeHead,
  descendantsOf,
  encodeEvents,
  encodeHead,
  encodeNode,
  eventKey,
  expiryKey,
  type Head,
  headKey,
  nodeKey,
  ringSlots,
  rowEventsMax,
} from "./layout.ts";
import { isDirectory } from "./lookup.ts";
import type { RowRange, Rows, V2Event, V2Node } from "./types.ts";

/** Less than half the ring, so that no transaction writes a slot twice. */
export const batchEventsMax = 500;
/** The write that reaches this size is the last one of its batch. */
export const batchBytesMax = 1 << 20;
/** About what the store adds to the key and value of a row. */
const rowOverheadBytes = 32;
/** The event that reaches this size is the last one of its row, because a watcher must fetch the whole row. */
const eventRowBytesMax = 16 << 10;
/** The size of a removed directory is estimated from this many rows, spread over its first keys. */
const sampleRows = 16;
const sampleSpanKeys = 256;

export interface Changes {
  /** An undefined value deletes the key. Events are in the order of their indexes. */
  readonly rows: ReadonlyMap<string, Uint8Array | undefined>;
  /** The descendants of a removed directory. None of `rows` is in this range. */
  readonly removed: RowRange | undefined;
  /** The events that `rows` holds. */
  readonly events: readonly V2Event[];
}

export class Batch {
  /** The Unix time of all events of the batch. */
  readonly timeMs: number;
  /** The nodes that lose their TTL in this batch, because v2 did not write their rows. */
  readonly foreignPaths: string[] = [];
  readonly #store: Rows;
  readonly #base: Head;
  readonly #rows = new Map<string, Uint8Array | undefined>();
  #removed: RowRange | undefined;
  /** The latest events, which have no row yet. */
  #open: V2Event[] = [];
  #openBytes = 0;
  readonly #events: V2Event[] = [];
  #eventBytes = 0;
  #bytes = 0;
  #staleBytes = 0;

  constructor(store: Rows, timeMs: number) {
    this.timeMs = timeMs;
    this.#store = store;
    this.#base = decodeHead(store.get(headKey));
  }

  /** The v2 index after the events so far. */
  get index(): number {
    return this.#base.index + this.#events.length;
  }

  get isEmpty(): boolean {
    return this.#rows.size === 0;
  }

  get isFull(): boolean {
    if (this.#removed !== undefined) return true;
    return this.#events.length >= batchEventsMax || this.#bytes + this.#openBytes >= batchBytesMax;
  }

  /** A directory is removed by a range, which must not overlap the batch's other writes. */
  get canRemoveDirectory(): boolean {
    return this.#events.length === 0;
  }

  get(key: string): Uint8Array | undefined {
    return this.#rows.has(key) ? this.#rows.get(key) : this.#store.get(key);
  }

  hasChildren(path: string): boolean {
    assert(this.canRemoveDirectory, "children are counted before the first event");
    return this.#store.count(childrenOf(path)) > 0;
  }

  /** Writes a row, or deletes it if `value` is undefined. */
  setRow(key: string, value: Uint8Array | undefined): void {
    this.#rows.set(key, value);
    this.#bytes += rowBytes(key, value);
    if (value === undefined) this.#staleBytes += rowBytes(key, value);
  }

  putNode(node: V2Node, previous?: V2Node): void {
    const key = nodeKey(node.path);
    if (previous !== undefined) this.#retire(key, previous);
    this.setRow(key, encodeNode(node));
    if (node.expiresMs !== undefined) this.setRow(expiryKey(node.expiresMs, node.path), emptyBytes);
  }

  /** The expiry keys of a directory's descendants stay behind as orphans. */
  removeNode(node: V2Node): void {
    if (isDirectory(node) && this.hasChildren(node.path)) {
      this.#removed = descendantsOf(node.path);
      this.#staleBytes += this.#estimateRemoval(this.#removed);
    }
    const key = nodeKey(node.path);
    this.#retire(key, node);
    this.setRow(key, undefined);
  }

  addEvent(event: V2Event): void {
    assert(event.index === this.index + 1, "events have consecutive indexes");
    const { index, path, node, prevNode } = event;
    if (index % rowEventsMax === 0 || this.#openBytes >= eventRowBytesMax) this.#closeEventRow();
    // A row from the ring's previous round may begin in this slot.
    if (this.#open.length > 0 && this.#store.has(eventKey(index)))
      this.setRow(eventKey(index), undefined);
    this.#open.push(event);
    this.#openBytes += path.length + (node?.value?.length ?? 0) + (prevNode?.value?.length ?? 0);
    this.#events.push(event);
  }

  /** Adds the index key and ends the batch. The ring keeps at most about twice `historyBytes`. */
  finish(historyBytes: number): Changes {
    this.#closeEventRow();
    const base = this.#trimHistory(historyBytes);
    const staleBytes = base.staleBytes + this.#staleBytes + rowBytes(headKey, encodeHead(base));
    this.setRow(headKey, encodeHead({ ...base, index: this.index, staleBytes }));
    return { rows: this.#rows, removed: this.#removed, events: this.#events };
  }

  #closeEventRow(): void {
    const [first] = this.#open;
    if (first === undefined) return;
    const key = eventKey(first.index);
    const row = encodeEvents(this.#open);
    this.setRow(key, row);
    // The new events stand in for those that they replace, which are not read.
    this.#staleBytes += rowBytes(key, row);
    this.#eventBytes += rowBytes(key, row);
    this.#open = [];
    this.#openBytes = 0;
  }

  /** Deletes the events up to the mark once the later ones take `historyBytes`. It reads no event. */
  #trimHistory(historyBytes: number): Head {
    const base = this.#base;
    const bytesSinceMark = base.bytesSinceMark + this.#eventBytes;
    if (bytesSinceMark < historyBytes) return { ...base, bytesSinceMark };
    for (let age = this.#events.length; age < ringSlots; age++) {
      const index = this.index - age;
      const isCleared = index > base.clearedIndex && index <= base.markIndex;
      if (isCleared && this.#store.has(eventKey(index))) this.setRow(eventKey(index), undefined);
    }
    const clearedIndex = Math.max(base.clearedIndex, base.markIndex);
    return { ...base, clearedIndex, markIndex: this.index, bytesSinceMark: 0 };
  }

  /** The size of a range's rows and their tombstones, from a sample. The range must not be empty. */
  #estimateRemoval(range: RowRange): number {
    const keys = this.#store.keys(range, sampleSpanKeys);
    const stride = Math.ceil(keys.length / sampleRows);
    const sample = keys.filter((_, i) => i % stride === 0);
    let bytes = 0;
    for (const key of sample)
      bytes += rowBytes(key, this.#store.get(key)) + rowBytes(key, undefined);
    return Math.round((bytes / sample.length) * this.#store.count(range));
  }

  #retire(key: string, { path, value, expiresMs }: V2Node): void {
    if (!this.#rows.has(key)) this.#staleBytes += rowBytes(key, value);
    if (expiresMs !== undefined) this.setRow(expiryKey(expiresMs, path), undefined);
  }
}

const rowBytes = (key: string, value: Uint8Array | undefined): number =>
  rowOverheadBytes + key.length + (value?.length ?? 0);
