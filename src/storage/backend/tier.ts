/**
 * The memory tier: rows of `rev` by revision, off the JavaScript heap, under a byte budget.
 *
 * Rows are stored consecutively in slabs:
 *
 *   | length of the value, u32 LE, top bit: tombstone | row key (18 or 19 bytes) | value |
 *
 * A hash table finds a row's slab and offset. Its shards grow separately, so that no rehash blocks
 * the event loop for long. See src/storage/backend/DESIGN.md#memory-tier.
 */
import { AssertionError } from "../../lib/assert.ts";
import { readU64, revKeyBytes, writeRevKey } from "./keys.ts";
import { RecentHistory } from "./tier-history.ts";
import { hashOf, Shard, shardBytesLeast, slotWords } from "./tier-shard.ts";

const usualSlabBytes = 256 * 1024;
/** A large value is not copied if its buffer has at most this many other bytes. */
const unusedBytesMax = 64;
const shardCount = 256;
const headerBytes = 4;
const tombstoneMark = 0x80000000;
/** Marks in a slot's offset: the row has been read; it is neither current nor recent history. */
const readMark = 0x80000000;
const expiredMark = 0x40000000;
const offsetMask = expiredMark - 1;
/** Recent history takes at most this share of the budget. */
const historyShare = 1 / 16;
/** A slab is stale if at most this share of it holds rows that have not expired. */
const wantedShareOfStale = 1 / 2;
/** This many stale slabs stay. If keys are overwritten in order, they expire whole and need no copy. */
const staleSlabsMax = 4;
/** Limits one `evict` to about 2 ms. That is still more rows than one unit of writes adds. */
const rowsPerEviction = 8192;
const slabsKeptPerEviction = 64;

interface Slab {
  readonly id: number;
  readonly bytes: Buffer;
  /** A large value that was not copied. `bytes` then holds only its length and key. */
  readonly value: Uint8Array | undefined;
  /** Memory of `bytes` and `value`. */
  readonly size: number;
  used: number;
  /** Rows the table still points to. */
  live: number;
  /** Bytes in `bytes` of the live rows that have not expired. */
  wantedBytes: number;
  /** Sequence number of the newest dirty row in it. */
  dirtySeq: number;
  /** Number of the last prefetch that put rows in. */
  prefetch: number;
}

/** Views of a row in its slab, to be passed to the engine. */
interface TierRow {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

export class MemoryTier {
  readonly #bytesMax: number;
  readonly #sharedSlabBytes: number;
  /** Rows of at least this size get a slab of their own. */
  readonly #ownSlabFrom: number;
  readonly #shards: Shard[] = Array.from({ length: shardCount }, () => new Shard());
  /** In eviction order. */
  readonly #slabs = new Map<number, Slab>();
  /** The same slabs, indexed by id. Ids are reused. */
  readonly #byId: (Slab | undefined)[] = [undefined];
  /** The stale slabs, in the order in which they became stale. */
  readonly #stale = new Set<Slab>();
  #staleBytes = 0;
  readonly #history: RecentHistory;
  readonly #freeIds: number[] = [];
  /**
   * The slabs being filled. Rows that the engine has are kept apart from dirty rows, so that a dirty
   * row does not keep a slab of them.
   */
  #forDirty: Slab | undefined;
  #forClean: Slab | undefined;
  /** The slab of the last `put`. */
  #lastPut: Slab | undefined;
  #prefetches = 0;
  /** The first prefetch of each operation that still needs what it fetched. */
  readonly #holds = new Set<{ readonly from: number }>();
  #slabBytes = 0;
  #tableBytes = shardCount * shardBytesLeast;

  constructor(bytesMax: number, slabBytes = usualSlabBytes) {
    this.#bytesMax = bytesMax;
    this.#sharedSlabBytes = slabBytes;
    this.#ownSlabFrom = slabBytes / 4;
    this.#history = new RecentHistory(bytesMax * historyShare, (main, sub) => {
      const hash = hashOf(main, sub);
      const shard = this.#shards[hash & (shardCount - 1)] as Shard;
      const slot = this.#find(shard, hash, main, sub);
      if (slot >= 0) this.#expire(shard, slot);
    });
  }

  /** Bytes of all slabs and of the table that finds their rows. */
  get bytes(): number {
    return this.#slabBytes + this.#tableBytes;
  }

  get rowCount(): number {
    return this.#shards.reduce((n, shard) => n + shard.count, 0);
  }

  /** The value, as a view that stays valid; undefined when the row is not here. */
  get(main: number, sub: number): Uint8Array | undefined {
    const hash = hashOf(main, sub);
    const shard = this.#shards[hash & (shardCount - 1)] as Shard;
    const slot = this.#find(shard, hash, main, sub);
    if (slot < 0) return undefined;
    const { words } = shard;
    const word = words[slot + 2] as number;
    words[slot + 2] = word | readMark;
    const slab = this.#byId[words[slot + 1] as number] as Slab;
    return slab.value ?? valueAt(slab.bytes, word & offsetMask);
  }

  has(main: number, sub: number): boolean {
    const hash = hashOf(main, sub);
    return this.#find(this.#shards[hash & (shardCount - 1)] as Shard, hash, main, sub) >= 0;
  }

  /**
   * Adds a row that is not in the tier. With `seq` > 0 the row is dirty, and stays until `evict` is
   * called with at least `seq`. Do not modify `value` afterwards: a large one may not be copied.
   */
  put(main: number, sub: number, tombstone: boolean, value: Uint8Array, seq: number): TierRow {
    const keyBytes = revKeyBytes + (tombstone ? 1 : 0);
    const kept = value.byteLength >= this.#ownSlabFrom && isAlone(value) ? value : undefined;
    const inSlab = kept === undefined ? value.byteLength : 0;
    const slab = this.#room(headerBytes + keyBytes + inSlab, kept, seq > 0);
    const at = slab.used;
    const b = slab.bytes;
    b.writeUInt32LE((value.byteLength | (tombstone ? tombstoneMark : 0)) >>> 0, at);
    writeRevKey(b, at + headerBytes, main, sub, tombstone);
    const valueStart = at + headerBytes + keyBytes;
    if (kept === undefined) b.set(value, valueStart);
    slab.used = valueStart + inSlab;
    if (seq > slab.dirtySeq) slab.dirtySeq = seq;
    this.#insert(slab, tombstone ? at | expiredMark : at, main, sub);
    if (!tombstone) slab.wantedBytes += slab.used - at;
    // A slab is a whole ArrayBuffer; a plain view costs half of what Buffer.subarray does.
    return {
      key: new Uint8Array(b.buffer, at + headerBytes, keyBytes),
      value: kept ?? new Uint8Array(b.buffer, valueStart, value.byteLength),
    };
  }

  /** Starts a new group of `putFetched` rows. */
  beginPrefetch(): void {
    this.#prefetches++;
  }

  /** Rows of later prefetches stay until the function returned is called. */
  hold(): () => void {
    const hold = { from: this.#prefetches + 1 };
    this.#holds.add(hold);
    return () => void this.#holds.delete(hold);
  }

  /** Puts a clean row in, unless it is here already. */
  putFetched(main: number, sub: number, tombstone: boolean, value: Uint8Array): void {
    if (this.has(main, sub)) return;
    this.put(main, sub, tombstone, value, 0);
    (this.#lastPut as Slab).prefetch = this.#prefetches;
  }

  /**
   * Notes that the row's key has a later revision. Once the row has left the recent history,
   * `evictStale` may drop it. The row need not be here yet: a watcher may be about to fetch it.
   */
  replaced(main: number, sub: number): void {
    const hash = hashOf(main, sub);
    const shard = this.#shards[hash & (shardCount - 1)] as Shard;
    const slot = this.#find(shard, hash, main, sub);
    this.#history.add(main, sub, slot < 0 ? 0 : this.#valueBytes(shard, slot));
  }

  /** Forgets a row. */
  remove(main: number, sub: number): void {
    const hash = hashOf(main, sub);
    const shard = this.#shards[hash & (shardCount - 1)] as Shard;
    const slot = this.#find(shard, hash, main, sub);
    if (slot < 0) return;
    const slab = this.#byId[shard.words[slot + 1] as number] as Slab;
    this.#expire(shard, slot);
    this.#take(shard, slot);
    if (--slab.live === 0 && !this.#isOpen(slab)) this.#drop(slab);
  }

  /** Evicts slabs while the tier is over budget. Rows newer than `writtenSeq` stay. */
  evict(writtenSeq: number): void {
    if (this.bytes <= this.#bytesMax) return;
    const heldFrom = this.#heldFrom();
    let rows = 0;
    let kept = 0;
    for (const slab of this.#slabs.values()) {
      if (this.bytes <= this.#bytesMax || rows >= rowsPerEviction) return;
      if (this.#isOpen(slab)) continue;
      if (slab.dirtySeq > writtenSeq || slab.prefetch >= heldFrom) {
        if (++kept > slabsKeptPerEviction) return;
        // Move it to the back, so that it does not block slabs that can be evicted.
        this.#toBack(slab);
        continue;
      }
      rows += 1 + slab.live;
      this.#evictSlab(slab, wasRead);
    }
  }

  /**
   * Evicts all but the newest stale slabs, also within the budget. Rows that have not expired are
   * copied and stay. Rows newer than `writtenSeq` stay.
   */
  evictStale(writtenSeq: number): void {
    const bytesMax = staleSlabsMax * this.#sharedSlabBytes;
    if (this.#staleBytes <= bytesMax) return;
    const heldFrom = this.#heldFrom();
    let rows = 0;
    let kept = 0;
    for (const slab of this.#stale) {
      if (this.#staleBytes <= bytesMax || rows >= rowsPerEviction) return;
      if (slab.dirtySeq <= writtenSeq && slab.prefetch < heldFrom) {
        rows += 1 + slab.live;
        this.#evictSlab(slab, isWanted);
      } else if (++kept > slabsKeptPerEviction) return;
    }
  }

  /** The first prefetch whose rows must stay. Those of the last one may not have been used yet. */
  #heldFrom(): number {
    const [oldest] = this.#holds;
    return Math.min(Math.max(1, this.#prefetches), oldest?.from ?? Number.POSITIVE_INFINITY);
  }

  #valueBytes({ words }: Shard, slot: number): number {
    const { bytes } = this.#byId[words[slot + 1] as number] as Slab;
    return bytes.readUInt32LE((words[slot + 2] as number) & offsetMask) & ~tombstoneMark;
  }

  #expire({ words }: Shard, slot: number): void {
    const word = words[slot + 2] as number;
    if (!isWanted(word)) return;
    words[slot + 2] = word | expiredMark;
    const slab = this.#byId[words[slot + 1] as number] as Slab;
    const valueBytes = slab.value ? 0 : slab.bytes.readUInt32LE(word & offsetMask);
    slab.wantedBytes -= headerBytes + revKeyBytes + valueBytes;
    if (!this.#isOpen(slab)) this.#noteIfStale(slab);
  }

  #noteIfStale(slab: Slab): void {
    if (slab.wantedBytes > slab.used * wantedShareOfStale || this.#stale.has(slab)) return;
    this.#stale.add(slab);
    this.#staleBytes += slab.size;
  }

  #toBack(slab: Slab): void {
    this.#slabs.delete(slab.id);
    this.#slabs.set(slab.id, slab);
  }

  /** `stays` gets a row's offset with its marks. The rows that it accepts move to the newest slab. */
  #evictSlab(slab: Slab, stays: (word: number) => boolean): void {
    const b = slab.bytes;
    for (let at = 0; at < slab.used;) {
      const head = b.readUInt32LE(at);
      const tombstone = head >= tombstoneMark;
      const length = head & ~tombstoneMark;
      const keyAt = at + headerBytes;
      const end = keyAt + revKeyBytes + (tombstone ? 1 : 0) + length;
      const main = readU64(b, keyAt + 1);
      const sub = readU64(b, keyAt + 10);
      const hash = hashOf(main, sub);
      const shard = this.#shards[hash & (shardCount - 1)] as Shard;
      const slot = this.#find(shard, hash, main, sub);
      if (slot >= 0 && shard.words[slot + 1] === slab.id) {
        const word = shard.words[slot + 2] as number;
        if (stays(word) && b.byteLength !== this.#sharedSlabBytes) {
          // The row has its own slab, so its second chance needs no copy.
          shard.words[slot + 2] = word & ~readMark;
          this.#toBack(slab);
          return;
        }
        if (stays(word)) this.#move(shard, slot, new Uint8Array(b.buffer, at, end - at));
        else this.#take(shard, slot);
      }
      at = end;
    }
    this.#drop(slab);
  }

  /** Copies a row, with its length and key, to the newest slab. It loses its mark of being read. */
  #move({ words }: Shard, slot: number, row: Uint8Array): void {
    const slab = this.#room(row.byteLength, undefined, false);
    const word = words[slot + 2] as number;
    words[slot + 1] = slab.id;
    words[slot + 2] = slab.used | (word & expiredMark);
    slab.bytes.set(row, slab.used);
    slab.used += row.byteLength;
    slab.live++;
    if (isWanted(word)) slab.wantedBytes += row.byteLength;
  }

  #isOpen(slab: Slab): boolean {
    return slab === this.#forDirty || slab === this.#forClean;
  }

  #room(bytes: number, value: Uint8Array | undefined, isDirty: boolean): Slab {
    let slab = isDirty ? this.#forDirty : this.#forClean;
    if (value !== undefined || bytes >= this.#ownSlabFrom) slab = this.#newSlab(bytes, value);
    else if (slab === undefined || slab.used + bytes > slab.bytes.byteLength) {
      if (slab?.live === 0) this.#drop(slab);
      else if (slab !== undefined) this.#noteIfStale(slab);
      slab = this.#newSlab(this.#sharedSlabBytes);
      if (isDirty) this.#forDirty = slab;
      else this.#forClean = slab;
    }
    this.#lastPut = slab;
    return slab;
  }

  #newSlab(bytes: number, value?: Uint8Array): Slab {
    const slab: Slab = {
      id: this.#freeIds.pop() ?? this.#byId.length,
      bytes: Buffer.allocUnsafeSlow(bytes),
      value,
      size: bytes + (value?.buffer.byteLength ?? 0),
      used: 0,
      live: 0,
      wantedBytes: 0,
      dirtySeq: 0,
      prefetch: 0,
    };
    this.#slabs.set(slab.id, slab);
    this.#byId[slab.id] = slab;
    this.#slabBytes += slab.size;
    return slab;
  }

  #drop(slab: Slab): void {
    this.#slabs.delete(slab.id);
    this.#byId[slab.id] = undefined;
    this.#freeIds.push(slab.id);
    this.#slabBytes -= slab.size;
    if (this.#stale.delete(slab)) this.#staleBytes -= slab.size;
  }

  #insert(slab: Slab, offset: number, main: number, sub: number): void {
    const hash = hashOf(main, sub);
    const shard = this.#shards[hash & (shardCount - 1)] as Shard;
    // Not `assert`, which would build the message for every row.
    if (this.#find(shard, hash, main, sub) >= 0) {
      throw new AssertionError(`revision ${main}_${sub} is put twice`);
    }
    const before = shard.words.byteLength;
    shard.insert(hash, slab.id, offset);
    this.#tableBytes += shard.words.byteLength - before;
    slab.live++;
  }

  #take(shard: Shard, slot: number): void {
    const before = shard.words.byteLength;
    shard.remove(slot);
    this.#tableBytes += shard.words.byteLength - before;
  }

  /** Where the row's slot begins in the shard's words; -1 when it is not here. */
  #find(shard: Shard, hash: number, main: number, sub: number): number {
    const { mask, words } = shard;
    for (let n = (hash >>> 8) & mask; words[n * slotWords + 1] !== 0; n = (n + 1) & mask) {
      const slot = n * slotWords;
      if (words[slot] !== hash) continue;
      const b = (this.#byId[words[slot + 1] as number] as Slab).bytes;
      const keyAt = ((words[slot + 2] as number) & offsetMask) + headerBytes;
      if (readU64(b, keyAt + 1) === main && readU64(b, keyAt + 10) === sub) return slot;
    }
    return -1;
  }
}

const wasRead = (word: number): boolean => word >= readMark;
const isWanted = (word: number): boolean => (word & expiredMark) === 0;

const isAlone = ({ byteLength, buffer }: Uint8Array): boolean =>
  buffer.byteLength - byteLength <= unusedBytesMax;

function valueAt(b: Buffer, offset: number): Uint8Array {
  const head = b.readUInt32LE(offset);
  const length = head & ~tombstoneMark;
  const start = offset + headerBytes + revKeyBytes + (head >= tombstoneMark ? 1 : 0);
  return new Uint8Array(b.buffer, start, length);
}
