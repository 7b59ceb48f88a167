/** Sheds the puts of tenants that write much while the store is nearly full (DESIGN.md#history). */

import type { AuthInfo } from "../../core/auth/index.ts";
import {
  type PutRequest,
  type RequestOp,
  recordBytes,
  type TxnResult,
} from "../../core/mvcc/index.ts";
import { textOfBytes } from "../../lib/byte-text.ts";
import { emptyBytes, fromLatin1 } from "../../lib/bytes.ts";
import type { Logger } from "../../ports/index.ts";
import type { rpcpb } from "../../proto/index.ts";
import { usedBytes } from "../apply/quota.ts";
import type { StateMachine } from "../apply/state-machine.ts";
import { stateBytes } from "../cluster/memory-alarm.ts";
import type { MemberOptions } from "../options.ts";
import type { PendingRequests, Reply } from "../requests.ts";

/** Shares of the cluster's quota, or of the memory's budget. */
const share = { counts: 0.5, sheds: 0.8, heavy: 0.02, forgotten: 1e-6 };
const halfLifeMs = 30_000;
const tenantsMax = 16_384;
/** What a row takes besides its key and value. */
const rowBytes = 32;
const plainKeyBytesMax = 256;

interface HistoryBrakeOptions {
  readonly state: StateMachine;
  readonly pending: PendingRequests;
  readonly options: MemberOptions;
  readonly logger: Logger;
}

interface Recent {
  /** The share that the tenant's puts through this member have taken. It fades. */
  written: number;
  isLogged: boolean;
}

/** What a pending put will take beyond the bytes of its request. */
interface Unseen {
  /** Those of a value that the put keeps, and so stores again. */
  keptBytes: number;
  memoryBytes: number;
}

interface Charge extends Unseen {
  readonly recent: Recent;
  readonly written: number;
  /** False for a put in a txn's failure branch. */
  readonly ifSucceeded: boolean;
}

export class HistoryBrake {
  /** The requests that were shed since the start. */
  shed = 0;
  readonly #deps: HistoryBrakeOptions;
  readonly #quotaBytes: number;
  readonly #memoryBytes: number;
  /** By prefix. Beyond the limit, the oldest is forgotten. */
  readonly #recent = new Map<string, Recent>();
  readonly #underWay: Unseen = { keptBytes: 0, memoryBytes: 0 };
  #members = 1;
  #fadedMs = 0;

  constructor(deps: HistoryBrakeOptions) {
    const { quotaBytes, stateBudgetBytes = Number.POSITIVE_INFINITY } = deps.options;
    this.#deps = deps;
    this.#quotaBytes = quotaBytes > 0 ? quotaBytes : Number.POSITIVE_INFINITY;
    this.#memoryBytes = stateBudgetBytes;
  }

  /** Undefined if the request must be refused. Otherwise propose it with the returned reply. */
  admit<T>(
    request: rpcpb.InternalRaftRequest,
    who: AuthInfo | undefined,
    reply: Reply<T>,
  ): Reply<T> | undefined {
    const { kv } = this.#deps.state;
    if (kv.quotas?.rules.isEnforcing !== true) return reply;
    const { put, txn } = request;
    const fullness = this.#fullness();
    if (fullness < share.counts && put !== undefined && isPlain(put)) return reply;
    const puts = put ? [put] : putsOf(txn?.success ?? []);
    const successPuts = puts.length;
    if (txn !== undefined) putsOf(txn.failure, puts);
    if (fullness < share.counts && puts.length <= 1 && puts.every(isPlain)) return reply;
    const charges: Charge[] = [];
    for (const [i, each] of puts.entries()) {
      // An outer quota is shared with tenants that have done nothing.
      const tenant = kv.quotas.rules.tenantsOf(each.key).find(({ rule }) => !rule.reportOnly);
      // Nobody may run up the count of a tenant whose keys they cannot write.
      if (tenant === undefined || !this.#mayWrite(who, each.key)) continue;
      const recent = this.#recentOf(tenant.prefix);
      const before = kv.liveBytes(each.key);
      const after = each.ignoreValue ? before : each.key.length + each.value.length;
      if (fullness >= share.sheds && recent.written >= share.heavy && 2 * after > before) {
        this.#report(tenant.prefix, recent);
        return undefined;
      }
      const memoryBytes = recordBytes + (before === 0 ? each.key.length : 0);
      const written = this.#shareOf(after + rowBytes, memoryBytes);
      const keptBytes = each.ignoreValue ? before : 0;
      charges.push({ recent, written, keptBytes, memoryBytes, ifSucceeded: i < successPuts });
    }
    return this.#charge(charges, reply);
  }

  /** Counts the puts now, and takes back those that turn out not to be written. */
  #charge<T>(charges: readonly Charge[], reply: Reply<T>): Reply<T> {
    for (const { recent, written, keptBytes, memoryBytes } of charges) {
      recent.written += written;
      this.#underWay.keptBytes += keptBytes;
      this.#underWay.memoryBytes += memoryBytes;
    }
    return (error, result) => {
      const { succeeded = true } = (result ?? {}) as Partial<TxnResult>;
      const isInDoubt = error?.code === "Timeout" || error?.code === "Canceled";
      for (const { recent, written, keptBytes, memoryBytes, ifSucceeded } of charges) {
        const isWritten = error === undefined ? succeeded === ifSucceeded : isInDoubt;
        if (!isWritten) recent.written = Math.max(0, recent.written - written);
        this.#underWay.keptBytes -= keptBytes;
        this.#underWay.memoryBytes -= memoryBytes;
      }
      reply(error, result);
    };
  }

  /** Call this periodically. */
  sweep(nowMs: number): void {
    this.#members = Math.max(1, this.#deps.state.cluster.members().length);
    const kept = 0.5 ** ((nowMs - this.#fadedMs) / halfLifeMs);
    this.#fadedMs = nowMs;
    for (const [prefix, recent] of this.#recent) {
      recent.written *= kept;
      if (recent.written < share.forgotten) this.#recent.delete(prefix);
    }
  }

  #mayWrite(who: AuthInfo | undefined, key: Uint8Array): boolean {
    const { store } = this.#deps.state.auth;
    return (
      !store.enabled || (who !== undefined && store.checkWrite(who, key, emptyBytes) === undefined)
    );
  }

  #shareOf(storedBytes: number, memoryBytes: number): number {
    return Math.max(storedBytes / this.#quotaBytes, memoryBytes / this.#memoryBytes);
  }

  #fullness(): number {
    const { state, pending } = this.#deps;
    const { keptBytes, memoryBytes } = this.#underWay;
    return this.#shareOf(
      usedBytes(state) + this.#members * (pending.bytes + keptBytes),
      stateBytes(state) + this.#members * memoryBytes,
    );
  }

  #recentOf(prefix: string): Recent {
    let recent = this.#recent.get(prefix);
    if (recent === undefined) {
      recent = { written: 0, isLogged: false };
      if (this.#recent.size >= tenantsMax)
        this.#recent.delete(this.#recent.keys().next().value as string);
      this.#recent.set(prefix, recent);
    }
    return recent;
  }

  #report(prefix: string, recent: Recent): void {
    this.shed++;
    if (recent.isLogged) return;
    recent.isLogged = true;
    this.#deps.logger.warn("the store is nearly full, so a tenant that writes much is held back", {
      prefix: textOfBytes(fromLatin1(prefix)),
    });
  }
}

/** Whether the bytes of a request with only this put show all that it can take. */
const isPlain = ({ key, ignoreValue }: PutRequest): boolean =>
  !ignoreValue && key.length <= plainKeyBytesMax;

/** Adds them to `puts`, with those in both branches of a nested txn. */
function putsOf(ops: readonly RequestOp[], puts: PutRequest[] = []): PutRequest[] {
  for (const { requestPut, requestTxn } of ops) {
    if (requestPut !== undefined) puts.push(requestPut);
    else if (requestTxn !== undefined) putsOf(requestTxn.failure, putsOf(requestTxn.success, puts));
  }
  return puts;
}
