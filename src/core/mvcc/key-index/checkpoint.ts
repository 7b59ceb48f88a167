/**
 * Encodes the key index at one revision, in blocks, and rebuilds a History from them. The encoding
 * does not depend on the pages' layout. Numbers are varints.
 *
 * A block holds whole entries. Each entry is one revision. Keys ascend, and a key's revisions descend:
 *
 *     a key's newest   | 1 + bytes shared with the previous key | length of the rest | rest | record |
 *     an older one     | 0 | record |
 *     record           | main | sub x 4 + 2 if a lease follows + 1 for a tombstone | create | version | bytes | lease, i64 |
 */
import { emptyBytes, latin1Of } from "../../../lib/bytes/bytes.ts";
import { Cursor, putVarint } from "../../../lib/bytes/varint.ts";
import { type LeaseId, noLease, type Revision, type Version } from "../../types.ts";
import type { LeaseTable, Pin } from "../types.ts";
import { History } from "./history.ts";
import { KeyBuffer } from "./key-buffer.ts";
import type { KeyTree, VisitedKey } from "./key-tree.ts";
import type { RecordId } from "./revision-table.ts";
import { TreeBuilder } from "./tree-builder.ts";

const tombstoneFlag = 1;
const leaseFlag = 2;
/** The most that an entry takes besides its key. */
const entryBytesMax = 64;
/** A block ends with the entry that takes it to this size. */
const blockBytes = 256 << 10;

/** A buffer that grows, and keeps its content. */
function withRoom(bytes: Uint8Array, length: number): Uint8Array {
  if (length <= bytes.length) return bytes;
  const larger = new Uint8Array(2 * length);
  larger.set(bytes);
  return larger;
}

interface CheckpointSource {
  readonly tree: KeyTree;
  readonly leases: Pick<LeaseTable, "attachedCount" | "leaseOf">;
  readonly revision: Revision;
  /** The finished compaction. `pin` must keep any later one from starting. */
  readonly compactRevision: number;
  readonly pin: Pin;
}

/** Writes may go on between two blocks. Call `release` at the end. */
export class CheckpointEncoder {
  readonly revision: Revision;
  readonly compactRevision: number;
  /** Leases are read as they are now. So the blocks are right only with all rows up to this revision. */
  neededRevision: number;
  readonly #source: CheckpointSource;
  /** The first key that is not visited yet; undefined after the last. */
  #from: string | undefined = "";
  /** The next revision of the last key, or 0. */
  #older: RecordId = 0;
  #key: Uint8Array = emptyBytes;
  #keyLength = 0;
  #block: Uint8Array = emptyBytes;
  #at = 0;
  #budget = 0;

  constructor(source: CheckpointSource) {
    this.#source = source;
    this.revision = source.revision;
    this.compactRevision = source.compactRevision;
    this.neededRevision = source.revision;
  }

  /** Visits at most `budget` keys and revisions. The block is valid until the next call. Undefined at the end. */
  nextBlock(budget: number): Uint8Array | undefined {
    if (this.#from === undefined && this.#older === 0) return undefined;
    this.#budget = budget;
    this.#at = 0;
    this.#addOlder();
    if (this.#from !== undefined && !this.#isFull) {
      const range = { start: this.#from, end: undefined };
      this.#from = undefined;
      this.#source.tree.visit(range, -1, (head, key) => {
        this.#addKey(head, key);
        if (this.#isFull) this.#from = `${key.text()}\0`;
        return !this.#isFull;
      });
    }
    return this.#block.subarray(0, this.#at);
  }

  release(): void {
    this.#source.pin.release();
  }

  get #isFull(): boolean {
    return this.#budget <= 0 || this.#at >= blockBytes;
  }

  #addKey(head: RecordId, visited: VisitedKey): void {
    const { tree, leases } = this.#source;
    this.#budget--;
    const record = tree.table.at(head, this.revision);
    if (record === 0) return;
    this.neededRevision = Math.max(this.neededRevision, tree.table.main(head));
    const key = visited.borrow();
    const last = withRoom(this.#key, key.length);
    const sharedMax = Math.min(key.length, this.#keyLength);
    let shared = 0;
    while (shared < sharedMax && key[shared] === last[shared]) shared++;
    const block = withRoom(this.#block, this.#at + key.length + entryBytesMax);
    this.#key = last;
    this.#keyLength = key.length;
    this.#block = block;
    this.#addNumber(1 + shared);
    this.#addNumber(key.length - shared);
    for (let i = shared; i < key.length; i++) {
      last[i] = key[i]!;
      block[this.#at++] = key[i]!;
    }
    this.#addRecord(record, leases.attachedCount > 0 ? leases.leaseOf(visited.text()) : noLease);
    this.#addOlder();
  }

  #addOlder(): void {
    for (; this.#older !== 0 && !this.#isFull; this.#budget--) {
      this.#block = withRoom(this.#block, this.#at + entryBytesMax);
      this.#addNumber(0);
      this.#addRecord(this.#older, noLease);
    }
  }

  #addRecord(record: RecordId, lease: LeaseId): void {
    const { table } = this.#source.tree;
    const hasLease = lease !== noLease;
    const flags = (hasLease ? leaseFlag : 0) + (table.tombstone(record) ? tombstoneFlag : 0);
    this.#addNumber(table.main(record));
    this.#addNumber(4 * table.sub(record) + flags);
    this.#addNumber(table.create(record));
    this.#addNumber(table.version(record));
    this.#addNumber(table.bytes(record));
    if (hasLease) {
      new DataView(this.#block.buffer).setBigInt64(this.#at, lease, true);
      this.#at += 8;
    }
    this.#older = table.prev(record);
  }

  #addNumber(number: number): void {
    this.#at = putVarint(this.#block, this.#at, number);
  }
}

/** Encodes a History that no store owns. It has all rows up to `revision`. */
export function checkpointOf(
  { tree, leases }: History,
  revision: Revision,
  compactRevision: number,
): CheckpointEncoder {
  return new CheckpointEncoder({
    tree,
    leases: { attachedCount: leases.size, leaseOf: (key) => leases.get(key) ?? noLease },
    revision,
    compactRevision,
    pin: { revision, release: () => undefined },
  });
}

/** Takes an encoder's blocks in order. The caller must have checked that they are undamaged. */
export class CheckpointDecoder {
  readonly #history = new History();
  readonly #builder = new TreeBuilder(this.#history.tree);
  readonly #key = new KeyBuffer();
  /** The last record that was added. */
  #last: RecordId = 0;

  add(block: Uint8Array): void {
    const { tree, leases } = this.#history;
    const { table } = tree;
    const key = this.#key;
    for (const cursor = new Cursor(block); cursor.at < block.length;) {
      const start = cursor.number();
      if (start > 0) this.#takeKey(cursor, start - 1);
      const main = cursor.number() as Revision;
      const subAndFlags = cursor.number();
      const create = cursor.number() as Revision;
      const version = cursor.number() as Version;
      const bytes = cursor.number();
      const sub = Math.floor(subAndFlags / 4);
      const isTombstone = (subAndFlags & tombstoneFlag) !== 0;
      const record = table.push(main, sub, isTombstone, create, version, bytes, 0);
      if (start > 0) this.#builder.add(key, start - 1, record);
      else table.link(this.#last, record);
      this.#last = record;
      if (subAndFlags & leaseFlag)
        leases.set(latin1Of(key.bytes, 0, key.length), takeLease(cursor));
    }
  }

  /** Call it after the last block. Add the rows after the checkpoint's revision to the result. */
  end(): History {
    this.#builder.end();
    return this.#history;
  }

  #takeKey(cursor: Cursor, shared: number): void {
    const length = shared + cursor.number();
    const previous = this.#key.bytes;
    this.#key.resize(length);
    const { bytes } = this.#key;
    if (bytes !== previous) bytes.set(previous.subarray(0, shared));
    for (let i = shared; i < length; i++) bytes[i] = cursor.bytes[cursor.at++]!;
  }
}

function takeLease(cursor: Cursor): LeaseId {
  const { buffer, byteOffset } = cursor.bytes;
  cursor.at += 8;
  return new DataView(buffer, byteOffset + cursor.at - 8, 8).getBigInt64(0, true) as LeaseId;
}
