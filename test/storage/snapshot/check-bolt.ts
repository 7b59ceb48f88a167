// Checks a file as `bbolt check` does (bbolt v1.5 tx_check.go). It shares no code with the reader
// and writer under test.

import { compareBytes } from "../../../src/lib/bytes/bytes.ts";

export interface CheckedBolt {
  /** Empty for a sound file. */
  readonly problems: readonly string[];
  readonly pages: number;
  /** Unreferenced pages. They are free, since the file has no freelist. */
  readonly free: number;
  /** Rows of each bucket. */
  readonly rows: ReadonlyMap<string, number>;
}

const noFreelist = 0xffff_ffff_ffff_ffffn;
const pageBytes = 4096;
const branch = 1;
const leaf = 2;

interface Bounds {
  readonly from: Uint8Array | undefined;
  readonly to: Uint8Array | undefined;
}

/**
 * `file` has no trailing sha256. Pass `isFresh` false if etcd wrote to it: free pages then have
 * data.
 */
export function checkBolt(file: Buffer, isFresh = true): CheckedBolt {
  return new Check(file, isFresh).run();
}

class Check {
  readonly #file: Buffer;
  readonly #isFresh: boolean;
  readonly #problems: string[] = [];
  readonly #reached = new Set<number>([0, 1]);
  readonly #rows = new Map<string, number>();
  #pages = 0;

  constructor(file: Buffer, isFresh: boolean) {
    this.#file = file;
    this.#isFresh = isFresh;
  }

  run(): CheckedBolt {
    const file = this.#file;
    // The meta page with the higher txid is the current one.
    const txids = [0, 1].map((n) => file.readBigUInt64LE(n * pageBytes + 64));
    const at = (txids[1] as bigint) > (txids[0] as bigint) ? pageBytes : 0;
    const root = Number(file.readBigUInt64LE(at + 32));
    const freelist = file.readBigUInt64LE(at + 48);
    this.#pages = Number(file.readBigUInt64LE(at + 56));
    if (file.readUInt32LE(at + 24) !== pageBytes) this.#problems.push("another page size");
    if (freelist !== noFreelist) this.#problems.push(`there is a freelist at ${freelist}`);
    if (this.#pages * pageBytes !== file.byteLength) this.#problems.push("another length");
    this.#tree(root, { from: undefined, to: undefined }, (key, value, isBucket) => {
      const name = Buffer.from(key).toString();
      if (!isBucket) this.#problems.push(`${name} is no bucket`);
      this.#bucket(name, value);
    });
    return {
      problems: this.#problems,
      pages: this.#pages,
      free: this.#free(),
      rows: this.#rows,
    };
  }

  #bucket(name: string, value: Buffer): void {
    this.#rows.set(name, 0);
    const root = Number(value.readBigUInt64LE(0));
    // An inline bucket: a leaf page behind the header.
    if (root === 0) return;
    this.#tree(root, { from: undefined, to: undefined }, (_key, _value, isBucket) => {
      if (isBucket) this.#problems.push(`${name} holds a bucket`);
      this.#rows.set(name, (this.#rows.get(name) as number) + 1);
    });
  }

  #tree(
    id: number,
    bounds: Bounds,
    onRow: (key: Buffer, value: Buffer, isBucket: boolean) => void,
  ): void {
    const page = this.#page(id);
    if (page === undefined) return;
    const flags = page.readUInt16LE(8);
    const count = page.readUInt16LE(10);
    if (flags !== leaf && flags !== branch) this.#problems.push(`page ${id} has flags ${flags}`);
    if (count === 0) this.#problems.push(`page ${id} is empty`);
    const keys: Buffer[] = [];
    for (let i = 0; i < count; i++) {
      const at = 16 + i * 16;
      const position = at + page.readUInt32LE(flags === leaf ? at + 4 : at);
      const end = position + page.readUInt32LE(flags === leaf ? at + 8 : at + 4);
      const key = page.subarray(position, end);
      this.#order(id, keys.at(-1), key, bounds);
      keys.push(key);
      if (flags === branch) continue;
      const value = page.subarray(end, end + page.readUInt32LE(at + 12));
      if (end + page.readUInt32LE(at + 12) > page.byteLength) {
        this.#problems.push(`page ${id}: row ${i} lies outside`);
      }
      onRow(key, value, page.readUInt32LE(at) === 1);
    }
    if (flags !== branch) return;
    for (let i = 0; i < count; i++) {
      const child = Number(page.readBigUInt64LE(16 + i * 16 + 8));
      this.#tree(child, { from: keys[i], to: keys[i + 1] ?? bounds.to }, onRow);
    }
  }

  /** The page with its overflow pages. Each may be referenced only once. */
  #page(id: number): Buffer | undefined {
    if (id < 2 || id >= this.#pages) {
      this.#problems.push(`page ${id} of ${this.#pages}`);
      return undefined;
    }
    const at = id * pageBytes;
    if (Number(this.#file.readBigUInt64LE(at)) !== id) this.#problems.push(`${id} has another id`);
    const count = 1 + this.#file.readUInt32LE(at + 12);
    for (let i = id; i < id + count; i++) {
      if (i >= this.#pages) this.#problems.push(`page ${id} ends beyond the file`);
      if (this.#reached.has(i)) this.#problems.push(`page ${i}: multiple references`);
      this.#reached.add(i);
    }
    return this.#file.subarray(at, at + count * pageBytes);
  }

  #order(id: number, before: Buffer | undefined, key: Buffer, { from, to }: Bounds): void {
    if (before !== undefined && compareBytes(before, key) >= 0) {
      this.#problems.push(`page ${id}: keys are out of order`);
    }
    const isBelow = from !== undefined && compareBytes(key, from) < 0;
    if (isBelow || (to !== undefined && compareBytes(key, to) >= 0)) {
      this.#problems.push(`page ${id} holds a key that belongs to another`);
    }
  }

  #free(): number {
    let free = 0;
    for (let id = 2; id < this.#pages; id++) {
      if (this.#reached.has(id)) continue;
      free++;
      if (!this.#isFresh) continue;
      const page = this.#file.subarray(id * pageBytes, (id + 1) * pageBytes);
      if (page.some((byte) => byte !== 0)) this.#problems.push(`free page ${id} is not zeros`);
    }
    return free;
  }
}
