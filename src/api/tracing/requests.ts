/**
 * Describes requests for their spans, under the names of etcd's server/etcdserver/v3_server.go.
 * A description has keys and counts. It never has a value, and nothing of a request to Auth.
 */
import { rpcpb } from "../../proto/index.ts";
import type { RequestSpan } from "./types.ts";

/** Longer keys are cut, so that the number of waiting spans bounds their memory. */
const keyBytesMax = 512;

const text = (key: Uint8Array = new Uint8Array()): string =>
  Buffer.from(key.subarray(0, keyBytesMax)).toString();

const firstKey = (keys: readonly (Uint8Array | undefined)[]): string =>
  text(keys.find((key) => key?.length));

const bounds = ({ key, rangeEnd }: rpcpb.RangeRequest | rpcpb.DeleteRangeRequest) => ({
  range_begin: text(key),
  range_end: text(rangeEnd),
});

function typeOf(op: rpcpb.RequestOp | undefined): string {
  if (op?.requestPut) return "put";
  if (op?.requestRange) return "range";
  if (op?.requestDeleteRange) return "delete_range";
  return op?.requestTxn ? "txn" : "";
}

function txn(bytes: Uint8Array): RequestSpan {
  const { compare, success, failure } = rpcpb.decodeTxnRequest(bytes);
  const plain = success.map((op) => op.requestPut ?? op.requestRange ?? op.requestDeleteRange);
  const attributes = {
    compare_first_key: firstKey(compare.map(({ key }) => key)),
    success_first_key: firstKey(plain.map((request) => request?.key)),
    success_first_type: typeOf(success[0]),
    success_first_lease: String(success.find((op) => op.requestPut)?.requestPut?.lease ?? -1),
    compare_len: compare.length,
    success_len: success.length,
    failure_len: failure.length,
    read_only: [...success, ...failure].every((op) => op.requestRange),
  };
  return { name: "txn", attributes };
}

/** Lease IDs are decimal text, because OpenTelemetry's numbers have only 53 bits in JavaScript. */
const describers: Readonly<Record<string, (bytes: Uint8Array) => RequestSpan>> = {
  "/etcdserverpb.KV/Range": (bytes) => {
    const range = rpcpb.decodeRangeRequest(bytes);
    const { revision: rev, limit, countOnly: count_only, keysOnly: keys_only } = range;
    return { name: "range", attributes: { ...bounds(range), rev, limit, count_only, keys_only } };
  },
  "/etcdserverpb.KV/Put": (bytes) => ({
    name: "put",
    attributes: { key: text(rpcpb.decodePutRequest(bytes).key) },
  }),
  "/etcdserverpb.KV/DeleteRange": (bytes) => ({
    name: "delete_range",
    attributes: bounds(rpcpb.decodeDeleteRangeRequest(bytes)),
  }),
  "/etcdserverpb.KV/Txn": txn,
  "/etcdserverpb.KV/Compact": (bytes) => {
    const { physical, revision } = rpcpb.decodeCompactionRequest(bytes);
    return { name: "compact", attributes: { is_physical: physical, rev: revision } };
  },
  "/etcdserverpb.Lease/LeaseGrant": (bytes) => {
    const { id, ttl } = rpcpb.decodeLeaseGrantRequest(bytes);
    return { name: "lease_grant", attributes: id === 0n ? { ttl } : { id: String(id), ttl } };
  },
  "/etcdserverpb.Lease/LeaseRevoke": (bytes) => ({
    name: "lease_revoke",
    attributes: { id: String(rpcpb.decodeLeaseRevokeRequest(bytes).id) },
  }),
};

/** Undefined for other methods, and for bytes that do not decode, which the handler refuses. */
export function describeRequest(path: string, bytes: Uint8Array): RequestSpan | undefined {
  try {
    return describers[path]?.(bytes);
  } catch {
    return undefined;
  }
}
