/** A v2 tree in memory, as the rows in which Quoin stores it. */
import {
  addWrite,
  Batch,
  batchBytesMax,
  headKey,
  isEventKey,
  type RowRange,
  type Rows,
  raiseV2Index,
  type V2Error,
  type V2Event,
  type V2Node,
  type V2Write,
} from "../../core/v2store/index.ts";
import { assert } from "../../lib/assert.ts";
import { emptyBytes, fromLatin1 } from "../../lib/bytes/bytes.ts";
import { rpcpb } from "../../proto/index.ts";

const putsOfTxn = 1000;

/** It keeps no events, so a watcher can begin only after `index`. */
export class V2Tree implements Rows {
  index = 0;
  readonly #rows = new Map<string, Uint8Array>();

  get(key: string): Uint8Array | undefined {
    return key === headKey ? raiseV2Index(emptyBytes, this.index) : this.#rows.get(key);
  }

  has(key: string): boolean {
    return this.#rows.has(key);
  }

  count(range: RowRange): number {
    return this.keys(range, Number.POSITIVE_INFINITY).length;
  }

  /** In any order. A batch needs them only for an estimate. */
  keys({ start, end }: RowRange, limit: number): string[] {
    return [...this.#rows.keys()].filter((key) => key >= start && key < end).slice(0, limit);
  }

  put(node: V2Node): void {
    const batch = new Batch(this, 0);
    batch.putNode(node);
    this.#take(batch);
  }

  /** The write's `ttlMs` is the Unix time of the expiry. */
  write(write: V2Write): V2Event | V2Error {
    const batch = new Batch(this, 0);
    const result = addWrite(batch, write, "");
    assert(result.kind !== "deferred", "the first write of a batch is deferred");
    if (result.kind === "event") this.#take(batch);
    return result;
  }

  /** They put all rows, and the index last. */
  *txns(): Generator<rpcpb.TxnRequest> {
    let success: rpcpb.RequestOp[] = [];
    let bytes = 0;
    for (const name of [...this.#rows.keys(), headKey]) {
      const put = rpcpb.newPutRequest({ key: fromLatin1(name), value: this.get(name)! });
      success.push(rpcpb.newRequestOp({ requestPut: put }));
      bytes += put.key.length + put.value.length;
      if (name !== headKey && bytes < batchBytesMax && success.length < putsOfTxn) continue;
      yield rpcpb.newTxnRequest({ success });
      [success, bytes] = [[], 0];
    }
  }

  #take(batch: Batch): void {
    const { rows, removed } = batch.finish(Number.POSITIVE_INFINITY);
    this.index = batch.index;
    for (const key of removed ? this.keys(removed, Number.POSITIVE_INFINITY) : []) {
      this.#rows.delete(key);
    }
    for (const [key, value] of rows) {
      if (value === undefined) this.#rows.delete(key);
      else if (key !== headKey && !isEventKey(fromLatin1(key))) this.#rows.set(key, value);
    }
  }
}
