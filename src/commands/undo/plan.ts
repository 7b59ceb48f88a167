// Holds the writes of an undo until the whole difference is known.

import { appendFileSync, closeSync, openSync, readSync } from "node:fs";
import * as rpcpb from "../../proto/gen/rpcpb.ts";
import type { KeyVersion } from "../look-back/past/types.ts";
import type { Scratch } from "../look-back/scratch.ts";

/**
 * What a key shall become: version 0 deletes it. `modRevision` is the revision that the diff saw,
 * or 0 if the key was missing.
 */
export type Write = KeyVersion;

export interface TxnLimits {
  readonly writes: number;
  readonly bytes: number;
}

/** etcd's default of --max-txn-ops, and two thirds of its default of --max-request-bytes. */
export const usualLimits: TxnLimits = { writes: 128, bytes: 1 << 20 };

/** The key is in the comparison, and in both branches. */
export const bytesInTxn = ({ key, value }: Write): number => 3 * key.length + value.length + 64;

/** A plan of this size needs no scratch folder. */
const heldBytesMax = 8 << 20;

/** Batches that each fit a transaction within the usual limits. */
export class UndoPlan {
  readonly #scratch: Scratch;
  #batch: Write[] = [];
  #batchBytes = 0;
  /** The first batches, encoded. The others are in the file, and have these sizes. */
  readonly #held: Uint8Array[] = [];
  readonly #storedSizes: number[] = [];
  #totalBytes = 0;
  #path: string | undefined;
  writes = 0;

  constructor(scratch: Scratch) {
    this.#scratch = scratch;
  }

  get transactions(): number {
    return this.#held.length + this.#storedSizes.length + Math.sign(this.#batch.length);
  }

  add(write: Write): void {
    const bytes = bytesInTxn(write);
    const isFull =
      this.#batch.length === usualLimits.writes || this.#batchBytes + bytes > usualLimits.bytes;
    if (isFull && this.#batch.length > 0) this.#store();
    // Copies, because a view would keep the whole page that it came in.
    this.#batch.push({ ...write, key: Buffer.from(write.key), value: Buffer.from(write.value) });
    this.#batchBytes += bytes;
    this.writes++;
  }

  *batches(): Generator<Write[]> {
    for (const bytes of this.#held) yield rpcpb.decodeRangeResponse(bytes).kvs;
    if (this.#path !== undefined) {
      using file = new DisposableStack();
      const fd = file.adopt(openSync(this.#path, "r"), closeSync);
      for (const size of this.#storedSizes) {
        const bytes = Buffer.allocUnsafe(size);
        if (readSync(fd, bytes) !== size) throw new Error(`${this.#path} was cut off`);
        yield rpcpb.decodeRangeResponse(bytes).kvs;
      }
    }
    if (this.#batch.length > 0) yield this.#batch;
  }

  #store(): void {
    const bytes = rpcpb.encodeRangeResponse(rpcpb.newRangeResponse({ kvs: this.#batch }));
    [this.#batch, this.#batchBytes] = [[], 0];
    this.#totalBytes += bytes.length;
    if (this.#totalBytes <= heldBytesMax) return void this.#held.push(bytes);
    this.#path ??= this.#scratch.newPath();
    appendFileSync(this.#path, bytes);
    this.#storedSizes.push(bytes.length);
  }
}
