/**
 * Protobuf has many encodings for one message, and members disagree about some. etcd 3.5 and 3.6 take
 * an explicit empty `range_end` for "all later keys", reject a known field with another wire type, and
 * do not merge a oneof's message that occurs twice. So the log gets only a *plain* encoding: it has
 * the fields that our encoder writes and no others, in any order.
 */
import { assert } from "../lib/assert.ts";
import * as rpcpb from "./gen/rpcpb.ts";

/**
 * A plain encoding of the put, delete or txn that was decoded from `sent`. For ordinary clients this is
 * `sent` itself, so their values are not copied.
 *
 * The length decides. Our encoder writes only the fields that the request needs, each in its shortest
 * form, so any other field makes an encoding longer. The one exception is a negative enum.
 */
export function plainEncoding(request: rpcpb.InternalRaftRequest, sent: Uint8Array): Uint8Array {
  const { put, deleteRange, txn } = request;
  if (put !== undefined) {
    return rpcpb.sizePutRequest(put) === sent.byteLength ? sent : rpcpb.encodePutRequest(put);
  }
  if (deleteRange !== undefined) {
    const isPlain = rpcpb.sizeDeleteRangeRequest(deleteRange) === sent.byteLength;
    return isPlain ? sent : rpcpb.encodeDeleteRangeRequest(deleteRange);
  }
  assert(txn !== undefined, "only a put, a delete or a txn keeps its client's bytes");
  const isPlain = rpcpb.sizeTxnRequest(txn) === sent.byteLength && !hasNegativeEnum(txn);
  return isPlain ? sent : rpcpb.encodeTxnRequest(txn);
}

/** We write a negative enum in ten bytes. A client may use five, which leaves room for another field. */
function hasNegativeEnum({ compare, success, failure }: rpcpb.TxnRequest): boolean {
  for (const { result, target } of compare) if (result < 0 || target < 0) return true;
  return success.some(opHasNegativeEnum) || failure.some(opHasNegativeEnum);
}

function opHasNegativeEnum({ requestRange, requestTxn }: rpcpb.RequestOp): boolean {
  if (requestTxn !== undefined) return hasNegativeEnum(requestTxn);
  return requestRange !== undefined && (requestRange.sortOrder < 0 || requestRange.sortTarget < 0);
}
