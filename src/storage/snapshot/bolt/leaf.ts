// Decodes and validates the leaf pages of a bbolt file.

import { toLatin1 } from "../../../lib/bytes/bytes.ts";
import type { Row } from "../../../ports/index.ts";
import { SnapshotError } from "../types.ts";
import { bucketFlag, elementBytes, pageHeaderBytes, readPageHeader } from "./format.ts";

/** What to do about a damaged file. */
export const useAnother = "Use another copy of it, or another snapshot";

export const damaged = (name: string, what: string): SnapshotError =>
  new SnapshotError("corrupt", `${name} is damaged: ${what}. ${useAnother}`);

/** Takes the leaves of one bucket in order, and throws SnapshotError for a wrong one. */
export class LeafDecoder {
  readonly #file: string;
  readonly #bucket: string | undefined;
  #last: Uint8Array | undefined;

  /** Without `bucket`, the leaves are the root's, whose rows are buckets. */
  constructor(file: string, bucket: string | undefined) {
    this.#file = file;
    this.#bucket = bucket;
  }

  /** The rows are views of the pages, which may be reused after the call. */
  rows(pages: readonly Buffer[]): Row[] {
    const rows: Row[] = [];
    for (const page of pages) this.#add(page, rows);
    this.#last = this.#last?.slice();
    return rows;
  }

  #add(page: Buffer, rows: Row[]): void {
    const { id, count } = readPageHeader(page, 0);
    const where = id === 0 ? "an inline bucket" : `page ${id}`;
    if (pageHeaderBytes + count * elementBytes > page.byteLength) {
      throw damaged(this.#file, `${where} claims ${count} rows`);
    }
    const { buffer, byteOffset, byteLength } = page;
    const view = new DataView(buffer, byteOffset, byteLength);
    for (let i = 0, at = pageHeaderBytes; i < count; i++, at += elementBytes) {
      const keyAt = at + view.getUint32(at + 4, true);
      const keyBytes = view.getUint32(at + 8, true);
      const valueBytes = view.getUint32(at + 12, true);
      if (keyAt + keyBytes + valueBytes > byteLength) {
        throw damaged(this.#file, `${where}: row ${i} lies outside of it`);
      }
      // Plain arrays are made faster than Buffers.
      const key = new Uint8Array(buffer, byteOffset + keyAt, keyBytes);
      this.#check(view.getUint32(at, true), key);
      rows.push([key, new Uint8Array(buffer, byteOffset + keyAt + keyBytes, valueBytes)]);
    }
  }

  #check(flags: number, key: Uint8Array): void {
    const bucket = this.#bucket;
    if (bucket === undefined) {
      if ((flags & bucketFlag) !== 0) return;
      const name = JSON.stringify(toLatin1(key));
      throw damaged(this.#file, `the root holds ${name}, which is not a bucket`);
    }
    if (flags !== 0) throw damaged(this.#file, `bucket ${bucket} holds another bucket`);
    if (this.#last !== undefined && !isBelow(this.#last, key)) {
      throw damaged(this.#file, `bucket ${bucket}: keys are out of order`);
    }
    this.#last = key;
  }
}

/** Checks nothing: a row that exceeds the page is cut. */
export function firstRowOf(page: Buffer): Row {
  const at = pageHeaderBytes;
  const keyAt = at + page.readUInt32LE(at + 4);
  const valueAt = keyAt + page.readUInt32LE(at + 8);
  const end = valueAt + page.readUInt32LE(at + 12);
  return [page.subarray(keyAt, valueAt), page.subarray(valueAt, end)];
}

/** For short keys, this is faster than the call to Buffer.compare. */
function isBelow(a: Uint8Array, b: Uint8Array): boolean {
  const length = Math.min(a.length, b.length);
  for (let i = 0; i < length; i++) if (a[i] !== b[i]) return a[i]! < b[i]!;
  return a.length < b.length;
}
