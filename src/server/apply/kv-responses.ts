/** Converts the results of core/mvcc into etcdserverpb responses. */
import type {
  DeleteResult,
  OpResult,
  PutResult,
  RangeResult,
  TxnResult,
} from "../../core/mvcc/index.ts";
import type { Revision } from "../../core/types.ts";
import { assertNever } from "../../lib/assert.ts";
import { rpcpb } from "../../proto/index.ts";
import type { Applied } from "./state-machine.ts";

type Header = rpcpb.ResponseHeader;

export const rangeResponse = (r: RangeResult, h: Header): rpcpb.EncodedRangeResponse => ({
  header: h,
  kvs: r.kvs as Uint8Array[],
  more: r.more,
  count: r.count,
});

export const putResponse = (r: PutResult, h: Header): rpcpb.EncodedPutResponse => ({
  header: h,
  prevKv: r.prevKv,
});

export const deleteResponse = (r: DeleteResult, h: Header): rpcpb.EncodedDeleteRangeResponse => ({
  header: h,
  deleted: r.deleted,
  prevKvs: r.prevKvs as Uint8Array[],
});

export const txnResponse = (r: TxnResult, h: Header): rpcpb.EncodedTxnResponse => ({
  header: h,
  succeeded: r.succeeded,
  responses: r.responses.map(responseOp),
});

/** Inside a txn, a response header has only the revision. */
function responseOp(r: OpResult): rpcpb.EncodedResponseOp {
  const op = rpcpb.newEncodedResponseOp();
  const h = rpcpb.newResponseHeader({ revision: r.revision as Revision });
  switch (r.kind) {
    case "range":
      op.responseRange = rangeResponse(r, h);
      break;
    case "put":
      op.responsePut = putResponse(r, h);
      break;
    case "deleteRange":
      op.responseDeleteRange = deleteResponse(r, h);
      break;
    case "txn":
      op.responseTxn = txnResponse(r, h);
      break;
    default:
      assertNever(r);
  }
  return op;
}

/** Encoded size of a KV response with only the revision in its header. Otherwise undefined. */
export function responseBytes(r: Applied): number | undefined {
  switch (r.kind) {
    case "put":
      return rpcpb.sizeEncodedPutResponse(putResponse(r, revisionOf(r)));
    case "deleteRange":
      return rpcpb.sizeEncodedDeleteRangeResponse(deleteResponse(r, revisionOf(r)));
    case "txn":
      return rpcpb.sizeEncodedTxnResponse(txnResponse(r, revisionOf(r)));
    default:
      return undefined;
  }
}

const revisionOf = (r: { readonly revision: number }): Header =>
  rpcpb.newResponseHeader({ revision: r.revision as Revision });
