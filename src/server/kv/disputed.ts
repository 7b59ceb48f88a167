/**
 * Finds writes that this member would reject when it applies them, and that some releases of etcd 3.5
 * and 3.6 would carry out. They must stay out of the log (src/server/cluster/DESIGN.md#older-etcd-members).
 */
import type { AuthInfo } from "../../core/auth/index.ts";
import { checkRevision } from "../../core/mvcc/index.ts";
import { type EtcdError, rpcpb } from "../../proto/index.ts";
import { etcdError } from "../apply/core-errors.ts";
import { refusedByAlarm } from "../apply/quota.ts";
import type { StateMachine } from "../apply/state-machine.ts";

/** etcd drops these from a txn unchecked, on every member but the one that the client asked. */
export const rangesAtRevisions = ({ success, failure }: rpcpb.TxnRequest): rpcpb.RangeRequest[] =>
  [...success, ...failure].flatMap(({ requestRange: range }) => (range?.revision ? [range] : []));

/**
 * While it has an alarm, etcd 3.5 applies entries without checking their user's permissions. The alarm
 * alone refuses nothing here, because its end may be committed and not yet applied.
 */
export function disputedDuringAlarm(
  { alarms, auth, cluster }: StateMachine,
  request: rpcpb.InternalRaftRequest,
  who: AuthInfo | undefined,
): EtcdError | undefined {
  if (alarms.none || cluster.clusterVersion !== "3.5.0") return undefined;
  const denied = deniedTo(who, auth, request);
  return denied && (refusedByAlarm(alarms, request) ?? denied);
}

/** Looks at both branches, because the branch is chosen only when the entry is applied. */
export function disputedTxnError(
  { alarms, auth, kv }: StateMachine,
  txn: rpcpb.TxnRequest,
  who: AuthInfo | undefined,
): EtcdError | undefined {
  const request = rpcpb.newInternalRaftRequest({ txn });
  const refused = refusedByAlarm(alarms, request) ?? deniedTo(who, auth, request);
  if (refused !== undefined) return refused;
  for (const range of rangesAtRevisions(txn)) {
    const code = checkRevision(range, kv.revision, kv.compactRevision);
    if (code !== undefined) return etcdError(code);
  }
  return undefined;
}

/** The error by a permission, if this member applied the request now. */
function deniedTo(
  who: AuthInfo | undefined,
  auth: StateMachine["auth"],
  request: rpcpb.InternalRaftRequest,
): EtcdError | undefined {
  if (!auth.store.enabled) return undefined;
  const header = who && { id: 0n, username: who.username, authRevision: who.revision };
  return auth.refuse({ ...request, header });
}
