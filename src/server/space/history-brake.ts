/** Finds what a request takes and for whom, and sheds it if there is no room for them (DESIGN.md). */
import type { AuthInfo } from "../../core/auth/index.ts";
import { recordBytes, type TxnResult } from "../../core/mvcc/index.ts";
import type { LeaseId } from "../../core/types.ts";
import { textOfBytes } from "../../lib/bytes/byte-text.ts";
import { emptyBytes, fromLatin1 } from "../../lib/bytes/bytes.ts";
import type { Logger } from "../../ports/index.ts";
import type { EtcdError, rpcpb } from "../../proto/index.ts";
import { leaseBytes } from "../apply/quota.ts";
import type { StateMachine } from "../apply/state-machine.ts";
import type { Space, SpaceAccount } from "./account.ts";
import { addSpace, Room, type Taker } from "./room.ts";

/** What a row takes besides its key and value. */
const rowBytes = 32;
const leasesOfSweep = 10_000;

type Reply<T> = (error: EtcdError | undefined, value?: T) => void;

/** What one put or grant takes. One without a taker is never shed. */
interface Charge extends Space {
  readonly taker: Taker | undefined;
  /** False for a put in a txn's failure branch. */
  readonly ifSucceeded: boolean;
}

export class HistoryBrake {
  /** The requests that were shed since the start. */
  shed = 0;
  readonly #state: StateMachine;
  readonly #account: SpaceAccount;
  readonly #logger: Logger;
  readonly #room: Room;
  /** The leases that count for a user. Sweeps visit them in turn, and drop those that have ended. */
  readonly #leases = new Map<LeaseId, Charge>();

  constructor(state: StateMachine, account: SpaceAccount, logger: Logger) {
    this.#state = state;
    this.#account = account;
    this.#logger = logger;
    this.#room = new Room(account);
  }

  /** Undefined if the request must be refused. Otherwise the returned reply must be called exactly once. */
  admit<T>(request: rpcpb.InternalRaftRequest, who: AuthInfo | undefined, reply: Reply<T>) {
    const { kv, alarms } = this.#state;
    if (kv.quotas?.rules.isEnforcing !== true || !alarms.none) return reply;
    let charges = this.#chargesOf(request, who, false);
    let cost = sumOf(charges);
    if (!this.#room.fits(cost)) {
      charges = this.#chargesOf(request, who, true);
      cost = sumOf(charges);
    }
    for (const { taker } of charges) {
      if (taker !== undefined && !this.#room.fits(cost, taker)) return this.#shed(taker);
    }
    this.#room.countUnderWay(cost, 1);
    for (const charge of charges) addSpace(charge.taker, charge, 1);
    return (error: EtcdError | undefined, result?: T): void => {
      this.#room.countUnderWay(cost, -1);
      const succeeded = (result as Partial<TxnResult> | undefined)?.succeeded ?? true;
      const isInDoubt = error?.code === "Timeout" || error?.code === "Canceled";
      for (const charge of charges) {
        const isWritten = error === undefined ? succeeded === charge.ifSucceeded : isInDoubt;
        if (!isWritten) addSpace(charge.taker, charge, -1);
        else if (request.leaseGrant !== undefined) this.#setLease(request.leaseGrant.id, charge);
      }
      reply(error, result);
    };
  }

  /** Call this periodically. */
  sweep(nowMs: number): void {
    const { cluster, lessor } = this.#state;
    this.#room.sweep(nowMs, cluster.members().length);
    let left = Math.min(leasesOfSweep, this.#leases.size);
    for (const [id, charge] of this.#leases) {
      if (left-- === 0) break;
      this.#leases.delete(id);
      if (lessor.has(id)) this.#leases.set(id, charge);
      else addSpace(charge.taker, charge, -1);
    }
  }

  /** An ID can be granted again before a sweep has seen its first lease end. */
  #setLease(id: LeaseId, charge: Charge): void {
    const earlier = this.#leases.get(id);
    if (earlier !== undefined) addSpace(earlier.taker, earlier, -1);
    if (earlier !== undefined || charge.taker !== undefined) this.#leases.set(id, charge);
  }

  /** Unless `isExact`, these are upper bounds without takers, for which a plain put needs no look-up. */
  #chargesOf(request: rpcpb.InternalRaftRequest, who: AuthInfo | undefined, isExact: boolean) {
    const { put, txn, leaseGrant } = request;
    const { kv, auth } = this.#state;
    const charges: Charge[] = [];
    const addPut = ({ key, value, ignoreValue, lease }: rpcpb.PutRequest, ifSucceeded: boolean) => {
      // Nobody may run up the count of a tenant whose keys they cannot write.
      if (isExact && auth.store.enabled && (!who || auth.store.checkWrite(who, key, emptyBytes)))
        return;
      const before = isExact || ignoreValue ? kv.liveBytes(key) : 0;
      const after = ignoreValue ? before : key.length + value.length;
      const tenants = isExact && 2 * after > before ? kv.quotas?.rules.tenantsOf(key) : undefined;
      // An outer quota is shared with tenants that have done nothing.
      const tenant = tenants?.find(({ rule }) => !rule.reportOnly);
      const taker = tenant && this.#room.takerOf("prefix", tenant.prefix);
      const indexBytes = recordBytes + (before === 0 ? key.length : 0);
      const leased = lease === 0n ? 0 : 1;
      const memory = this.#account.memoryOf(indexBytes, 0, leased, leased * key.length);
      charges.push({ quota: after + rowBytes, memory, taker, ifSucceeded });
    };
    if (put !== undefined) addPut(put, true);
    else if (txn !== undefined) {
      for (const each of putsOf(txn.success)) addPut(each, true);
      for (const each of putsOf(txn.failure)) addPut(each, false);
    } else if (leaseGrant !== undefined) {
      const taker = isExact ? this.#room.takerOf("user", who?.username ?? "") : undefined;
      const memory = this.#account.memoryOf(0, 1, 0, 0);
      charges.push({ quota: leaseBytes, memory, taker, ifSucceeded: true });
    }
    return charges;
  }

  #shed(taker: Taker): undefined {
    this.shed++;
    if (taker.isLogged) return;
    taker.isLogged = true;
    this.#logger.warn("the store is nearly full, so a tenant that writes much is held back", {
      [taker.kind]: taker.kind === "user" ? taker.name : textOfBytes(fromLatin1(taker.name)),
    });
  }
}

function sumOf(charges: readonly Charge[]): Space {
  const sum = { quota: 0, memory: 0 };
  for (const charge of charges) addSpace(sum, charge, 1);
  return sum;
}

/** Adds them to `puts`, with those in both branches of a nested txn. */
function putsOf(ops: readonly rpcpb.RequestOp[], puts: rpcpb.PutRequest[] = []) {
  for (const { requestPut, requestTxn } of ops) {
    if (requestPut !== undefined) puts.push(requestPut);
    else if (requestTxn !== undefined) putsOf(requestTxn.failure, putsOf(requestTxn.success, puts));
  }
  return puts;
}
