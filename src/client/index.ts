/**
 * The v3 client of etcdctl, the operator and the package quoin-client. Requests and responses are
 * the generated records of src/proto.
 */
export {
  type LeaseId,
  leaseId,
  type MemberId,
  memberId,
  type Revision,
  revision,
} from "../core/types.ts";
export type { authpb, EtcdErrorCode, mvccpb, rpcpb } from "../proto/client/index.ts";
export { PermissionType } from "../proto/gen/authpb.ts";
export { EventType } from "../proto/gen/mvccpb.ts";
export { FilterType, SortOrder, SortTarget } from "../proto/gen/rpcpb.ts";
export type { Auth, PermissionRange } from "./auth.ts";
export type { CallOptions } from "./calls.ts";
export { Client, type ClientOptions } from "./client.ts";
export type { Cluster } from "./cluster.ts";
export { Election, type Proclamation } from "./election.ts";
export { type CodeName, connectionProblem, isEtcdError, RpcError } from "./errors.ts";
export { HashedTail } from "./hashed-tail.ts";
export {
  type Bytes,
  type DeleteOptions,
  type GetOptions,
  type Kv,
  keyRange,
  type PutOptions,
  prefixEnd,
  toBytes,
  toText,
} from "./kv.ts";
export type { Lease } from "./lease.ts";
export type { Maintenance } from "./maintenance.ts";
export { type Method, methods } from "./methods.ts";
export { Mirror } from "./mirror.ts";
export { Mutex } from "./mutex.ts";
export { type FindProxy, proxyFromEnvironment } from "./proxy.ts";
export { Session } from "./session.ts";
export { parseEndpoint, type TlsOptions } from "./tls.ts";
export { compare, op, type Relation } from "./txn.ts";
export { type Watch, WatchCanceledError, type WatchOptions, type WatchStream } from "./watch.ts";
