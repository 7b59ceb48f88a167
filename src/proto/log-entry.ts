/**
 * The bytes of a request in Raft's log. etcd and older releases skip a request that they do not know.
 * If skipping it would make them diverge, it follows a zero byte, which no protobuf decoder accepts.
 */
import { decodeDeepTxnEntry } from "./deep-txn.ts";
import * as rpcpb from "./gen/rpcpb.ts";
import { ProtoError, Reader } from "./wire.ts";

export const isUnskippable = (data: Uint8Array): boolean => data[0] === 0;

export function encodeLogEntry(request: rpcpb.InternalRaftRequest): Uint8Array {
  const data = rpcpb.encodeInternalRaftRequest(request);
  return request.quota === undefined ? data : Buffer.concat([Buffer.of(0), data]);
}

/** Takes more than the decoder of a client's request does (see Reader). Throws ProtoError. */
export function decodeLogEntry(data: Uint8Array): rpcpb.InternalRaftRequest {
  if (!isUnskippable(data)) return decodeSkippable(data);
  const request = rpcpb.readInternalRaftRequest(new Reader(data.subarray(1), "stored"));
  if (request.quota === undefined) throw new ProtoError("the entry needs a newer Quoin");
  return request;
}

function decodeSkippable(data: Uint8Array): rpcpb.InternalRaftRequest {
  try {
    return rpcpb.readInternalRaftRequest(new Reader(data, "stored"));
  } catch (error) {
    // Only a txn can nest without an end.
    if (error instanceof ProtoError && error.kind === "depth") return decodeDeepTxnEntry(data);
    throw error;
  }
}
