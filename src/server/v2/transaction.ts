/** The v3 transaction that carries a batch of v2 writes through the log. */
import { CompareResult, CompareTarget } from "../../core/mvcc/index.ts";
import type { Revision } from "../../core/types.ts";
import {
  type Changes,
  decodeEvents,
  isEventKey,
  type V2Event,
  v2IndexKey,
} from "../../core/v2store/index.ts";
import { equalBytes, fromLatin1 } from "../../lib/bytes/bytes.ts";
import { rpcpb } from "../../proto/index.ts";
import { boundsOf } from "./view.ts";

/** The leader applies the same request object that it built, so it need not decode the events. */
const plannedEvents = new WeakMap<rpcpb.TxnRequest, readonly V2Event[]>();

/** The transaction takes effect only if the index key still has `modRevision`. */
export function buildTxn(
  { rows, removed, events }: Changes,
  modRevision: Revision,
): rpcpb.TxnRequest {
  const success: rpcpb.RequestOp[] = [];
  if (removed !== undefined) success.push(deleteOp(boundsOf(removed)));
  for (const [name, value] of rows) {
    const key = fromLatin1(name);
    success.push(value === undefined ? deleteOp({ key }) : putOp(key, value));
  }
  const unchanged = rpcpb.newCompare({
    key: v2IndexKey,
    target: CompareTarget.Mod,
    result: CompareResult.Equal,
    modRevision,
  });
  const txn = rpcpb.newTxnRequest({ compare: [unchanged], success });
  plannedEvents.set(txn, events);
  return txn;
}

const putOp = (key: Uint8Array, value: Uint8Array): rpcpb.RequestOp =>
  rpcpb.newRequestOp({ requestPut: rpcpb.newPutRequest({ key, value }) });

const deleteOp = (range: Partial<rpcpb.DeleteRangeRequest>): rpcpb.RequestOp =>
  rpcpb.newRequestOp({ requestDeleteRange: rpcpb.newDeleteRangeRequest(range) });

export function isV2Txn(txn: rpcpb.TxnRequest): boolean {
  const compare = txn.compare[0];
  return compare !== undefined && equalBytes(compare.key, v2IndexKey);
}

/** In the order of their indexes. */
export function eventsOf(txn: rpcpb.TxnRequest): readonly V2Event[] {
  const planned = plannedEvents.get(txn);
  if (planned !== undefined) return planned;
  const events: V2Event[] = [];
  for (const { requestPut: put } of txn.success) {
    if (put !== undefined && isEventKey(put.key)) events.push(...decodeEvents(put.value));
  }
  return events;
}
