// Builders for the comparisons and operations that `client.kv.txn` takes.

import type { LeaseId, Revision, Version } from "../core/types.ts";
import * as rpcpb from "../proto/gen/rpcpb.ts";
import type { CallOptions } from "./calls.ts";
import {
  type Bytes,
  buildDeleteRequest,
  buildPutRequest,
  buildRangeRequest,
  type DeleteOptions,
  type GetOptions,
  type PutOptions,
  toBytes,
} from "./kv.ts";

const results = { "=": "EQUAL", "!=": "NOT_EQUAL", "<": "LESS", ">": "GREATER" } as const;

/** etcd has no `<=` and no `>=`. */
export type Relation = keyof typeof results;

function comparison(
  key: Bytes,
  target: keyof typeof rpcpb.CompareTarget,
  relation: Relation,
  operand: Partial<rpcpb.Compare>,
): rpcpb.Compare {
  if (!Object.hasOwn(results, relation)) {
    throw new RangeError(`cannot compare with "${relation}": use =, !=, < or >`);
  }
  return rpcpb.newCompare({
    key: toBytes(key),
    target: rpcpb.CompareTarget[target],
    result: rpcpb.CompareResult[results[relation]],
    ...operand,
  });
}

/** Conditions of a transaction. The version, revisions and lease of a missing key are 0. */
export const compare = {
  /** If the key is missing, this comparison is false for every relation. */
  value: (key: Bytes, relation: Relation, value: Bytes): rpcpb.Compare =>
    comparison(key, "VALUE", relation, { value: toBytes(value) }),
  version: (key: Bytes, relation: Relation, version: number): rpcpb.Compare =>
    comparison(key, "VERSION", relation, { version: version as Version }),
  createRevision: (key: Bytes, relation: Relation, revision: number): rpcpb.Compare =>
    comparison(key, "CREATE", relation, { createRevision: revision as Revision }),
  modRevision: (key: Bytes, relation: Relation, revision: number): rpcpb.Compare =>
    comparison(key, "MOD", relation, { modRevision: revision as Revision }),
  lease: (key: Bytes, relation: Relation, lease: LeaseId): rpcpb.Compare =>
    comparison(key, "LEASE", relation, { lease }),
  exists: (key: Bytes): rpcpb.Compare => compare.version(key, ">", 0),
  missing: (key: Bytes): rpcpb.Compare => compare.version(key, "=", 0),
};

/** Operations of a transaction, with the arguments of the methods of `client.kv`. */
export const op = {
  get: (key: Bytes, options: Omit<GetOptions, keyof CallOptions> = {}): rpcpb.RequestOp =>
    rpcpb.newRequestOp({ requestRange: buildRangeRequest(key, options) }),
  put: (
    key: Bytes,
    value: Bytes,
    options: Omit<PutOptions, keyof CallOptions> = {},
  ): rpcpb.RequestOp => rpcpb.newRequestOp({ requestPut: buildPutRequest(key, value, options) }),
  delete: (key: Bytes, options: Omit<DeleteOptions, keyof CallOptions> = {}): rpcpb.RequestOp =>
    rpcpb.newRequestOp({ requestDeleteRange: buildDeleteRequest(key, options) }),
  txn: (request: Partial<rpcpb.TxnRequest>): rpcpb.RequestOp =>
    rpcpb.newRequestOp({ requestTxn: rpcpb.newTxnRequest(request) }),
};
