/**
 * Estimates what a request costs against the quota, and decides which requests an alarm blocks. All
 * members must apply alike, so `costBytes` and `refusedByAlarm` follow etcd exactly.
 * `authCostBytes` decides only what a member proposes. Source: etcd server/storage/quota.go,
 * server/etcdserver/apply/{capped,corrupt}.go.
 */
import { type AuthStore, nameBytes, permissionBytes, updatedBy } from "../../core/auth/index.ts";
import { EtcdError, rpcpb } from "../../proto/index.ts";
import type { Alarms } from "./alarms.ts";

/** Estimated overhead of a key, and estimated size of a lease. */
const keyOverheadBytes = 256;
export const leaseBytes = 64;
/** A bcrypt hash as base64. */
const hashLength = 80;

/**
 * Bytes that a request of the Auth service adds. Whatever takes access away costs 0, such as a new
 * password or a narrower permission. So does adding what exists, which provisioning tools repeat.
 */
export function authCostBytes(store: AuthStore, r: rpcpb.InternalRaftRequest): number {
  if (r.authUserAdd !== undefined) {
    const { name, hashedPassword } = r.authUserAdd;
    return store.user(name) === undefined ? nameBytes(name) + hashedPassword.length : 0;
  }
  if (r.authUserChangePassword !== undefined) {
    // A client may send its own hash, of any length.
    return Math.max(0, r.authUserChangePassword.hashedPassword.length - hashLength);
  }
  if (r.authUserGrantRole !== undefined) {
    const { user, role } = r.authUserGrantRole;
    return store.hasRole(user, role) ? 0 : nameBytes(role);
  }
  if (r.authRoleAdd !== undefined) {
    const { name } = r.authRoleAdd;
    return store.role(name) === undefined ? nameBytes(name) : 0;
  }
  if (r.authRoleGrantPermission?.perm === undefined) return 0;
  const { name, perm } = r.authRoleGrantPermission;
  const isNew = updatedBy(store.role(name)?.permissions ?? [], perm) === undefined;
  return isNew ? permissionBytes(perm) : 0;
}

/** Bytes that a request may add; 0 for one that adds nothing. */
export function costBytes(r: rpcpb.InternalRaftRequest): number {
  if (r.put !== undefined) return putCost(r.put);
  if (r.txn !== undefined) return txnCost(r.txn);
  return r.leaseGrant === undefined ? 0 : leaseBytes;
}

const putCost = (r: rpcpb.PutRequest): number =>
  keyOverheadBytes + r.key.byteLength + r.value.byteLength;

function txnCost(r: rpcpb.TxnRequest): number {
  let success = 0;
  let failure = 0;
  for (const op of r.success) success += opCost(op);
  for (const op of r.failure) failure += opCost(op);
  return Math.max(success, failure);
}

function opCost(op: rpcpb.RequestOp): number {
  if (op.requestPut !== undefined) return putCost(op.requestPut);
  return op.requestTxn === undefined ? 0 : txnCost(op.requestTxn);
}

/** The error for a request that an active alarm blocks, or undefined. */
export function refusedByAlarm(
  alarms: Alarms,
  r: rpcpb.InternalRaftRequest,
): EtcdError | undefined {
  if (alarms.none) return undefined;
  if (alarms.has(rpcpb.AlarmType.CORRUPT) && touchesData(r)) return new EtcdError("Corrupt");
  if (alarms.has(rpcpb.AlarmType.NOSPACE) && costBytes(r) > 0) return new EtcdError("NoSpace");
  return undefined;
}

const touchesData = (r: rpcpb.InternalRaftRequest): boolean =>
  r.put !== undefined ||
  r.txn !== undefined ||
  r.deleteRange !== undefined ||
  r.compaction !== undefined ||
  r.leaseGrant !== undefined ||
  r.leaseRevoke !== undefined;
