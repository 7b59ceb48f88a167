/**
 * Checks the permissions for key and lease requests. The check runs when the entry is applied,
 * because permissions may change after the proposal. Source: etcd server/etcdserver/apply/auth.go.
 */
import { emptyBytes, fromLatin1 } from "../../lib/bytes/bytes.ts";
import type { LeaseId } from "../types.ts";
import type { AuthStore } from "./store.ts";
import type { AuthInfo, AuthResult } from "./types.ts";

/** The request fields that the checks need, named as in etcdserverpb. */
interface KeysToCheck {
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
}
interface PutToCheck {
  readonly key: Uint8Array;
  readonly lease: LeaseId;
  readonly prevKv: boolean;
}
interface DeleteToCheck extends KeysToCheck {
  readonly prevKv: boolean;
}
interface OpToCheck {
  readonly requestRange: KeysToCheck | undefined;
  readonly requestPut: PutToCheck | undefined;
  readonly requestDeleteRange: DeleteToCheck | undefined;
  readonly requestTxn: TxnToCheck | undefined;
}
interface TxnToCheck {
  readonly compare: readonly KeysToCheck[];
  readonly success: readonly OpToCheck[];
  readonly failure: readonly OpToCheck[];
}

/** Lists the keys attached to a lease, as latin1. Empty for an unknown lease. */
export interface LeaseKeys {
  attached(id: LeaseId): Iterable<string>;
}

export class RequestChecks {
  readonly #store: AuthStore;
  readonly #leases: LeaseKeys;

  constructor(store: AuthStore, leases: LeaseKeys) {
    this.#store = store;
    this.#leases = leases;
  }

  /** A put with a lease also needs write permission on the lease's other keys. */
  put(who: AuthInfo, r: PutToCheck): AuthResult {
    return (
      this.#store.checkWrite(who, r.key, emptyBytes) ??
      this.leaseRevoke(who, r.lease) ??
      (r.prevKv ? this.#store.checkRead(who, r.key, emptyBytes) : undefined)
    );
  }

  deleteRange(who: AuthInfo, r: DeleteToCheck): AuthResult {
    const refused = this.#store.checkWrite(who, r.key, r.rangeEnd);
    if (refused !== undefined || !r.prevKv) return refused;
    return this.#store.checkRead(who, r.key, r.rangeEnd);
  }

  /** Checks both branches, including nested txns. */
  txn(who: AuthInfo, r: TxnToCheck): AuthResult {
    for (const c of r.compare) {
      const refused = this.#store.checkRead(who, c.key, c.rangeEnd);
      if (refused !== undefined) return refused;
    }
    return this.#operations(who, r.success) ?? this.#operations(who, r.failure);
  }

  /** Needs write permission on every key of the lease, or the root role. */
  leaseRevoke(who: AuthInfo, id: LeaseId): AuthResult {
    return this.#leaseKeys(who, id, "checkWrite");
  }

  /** Needs the same permission as a revoke, because a renewal keeps the keys alive. */
  leaseRenew(who: AuthInfo, id: LeaseId): AuthResult {
    return this.leaseRevoke(who, id);
  }

  /** Needs read permission on every key of the lease. */
  leaseRead(who: AuthInfo, id: LeaseId): AuthResult {
    return this.#leaseKeys(who, id, "checkRead");
  }

  #leaseKeys(who: AuthInfo, id: LeaseId, check: "checkRead" | "checkWrite"): AuthResult {
    if (this.#store.checkAdmin(who) === undefined) return undefined;
    for (const key of this.#leases.attached(id)) {
      const refused = this.#store[check](who, fromLatin1(key), emptyBytes);
      if (refused !== undefined) return refused;
    }
    return undefined;
  }

  #operations(who: AuthInfo, ops: readonly OpToCheck[]): AuthResult {
    for (const op of ops) {
      const refused = this.#operation(who, op);
      if (refused !== undefined) return refused;
    }
    return undefined;
  }

  #operation(who: AuthInfo, op: OpToCheck): AuthResult {
    const { requestRange: range, requestPut, requestDeleteRange: del, requestTxn } = op;
    if (range !== undefined) return this.#store.checkRead(who, range.key, range.rangeEnd);
    if (requestPut !== undefined) return this.put(who, requestPut);
    if (requestTxn !== undefined) return this.txn(who, requestTxn);
    if (del === undefined) return undefined;
    // Inside a txn, etcd checks the read permission first.
    const refused = del.prevKv ? this.#store.checkRead(who, del.key, del.rangeEnd) : undefined;
    return refused ?? this.#store.checkWrite(who, del.key, del.rangeEnd);
  }
}
