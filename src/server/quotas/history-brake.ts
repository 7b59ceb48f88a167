/** Sheds the puts of tenants that write much while the store is nearly full (DESIGN.md#history). */
import { type PutRequest, recordBytes, type TxnRequest } from "../../core/mvcc/index.ts";
import { textOfBytes } from "../../lib/byte-text.ts";
import { fromLatin1 } from "../../lib/bytes.ts";
import type { Logger } from "../../ports/index.ts";
import type { rpcpb } from "../../proto/index.ts";
import { usedBytes } from "../apply/quota.ts";
import type { StateMachine } from "../apply/state-machine.ts";
import { stateBytes } from "../cluster/memory-alarm.ts";
import type { MemberOptions } from "../options.ts";
import type { PendingRequests } from "../requests.ts";

/** Shares of the cluster's quota, or of the memory's budget. */
const share = { counts: 0.5, sheds: 0.8, heavy: 0.02, forgotten: 1e-6 };
const halfLifeMs = 30_000;
const tenantsMax = 16_384;
/** What a row takes besides its key and value. */
const rowBytes = 32;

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

export class HistoryBrake {
  /** The requests that were shed since the start. */
  shed = 0;
  readonly #deps: HistoryBrakeOptions;
  readonly #quotaBytes: number;
  readonly #memoryBytes: number;
  /** By prefix. Tenants beyond the limit share the empty one. */
  readonly #recent = new Map<string, Recent>();
  #members = 1;
  #fadedMs = 0;

  constructor(deps: HistoryBrakeOptions) {
    const { quotaBytes, stateBudgetBytes = Number.POSITIVE_INFINITY } = deps.options;
    this.#deps = deps;
    this.#quotaBytes = quotaBytes > 0 ? quotaBytes : Number.POSITIVE_INFINITY;
    this.#memoryBytes = stateBudgetBytes;
  }

  /** Whether to refuse the request. Otherwise its puts are counted. */
  sheds({ put, txn }: rpcpb.InternalRaftRequest): boolean {
    const { kv } = this.#deps.state;
    if (kv.quotas?.rules.isEnforcing !== true) return false;
    const fullness = this.#fullness();
    if (fullness < share.counts) return false;
    const charges: (readonly [Recent, number])[] = [];
    for (const { key, value, ignoreValue } of put ? [put] : putsOf(txn)) {
      // An outer quota is shared with tenants that have done nothing.
      const tenant = kv.quotas.rules.tenantsOf(key).find(({ rule }) => !rule.reportOnly);
      if (tenant === undefined) continue;
      const recent = this.#recentOf(tenant.prefix);
      const bytes = ignoreValue ? kv.liveBytes(key) : key.length + value.length;
      if (fullness >= share.sheds && recent.written >= share.heavy && bytes >= kv.liveBytes(key)) {
        this.#report(tenant.prefix, recent);
        return true;
      }
      charges.push([recent, this.#shareOf(bytes + rowBytes, recordBytes)]);
    }
    for (const [recent, taken] of charges) recent.written += taken;
    return false;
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

  #shareOf(storedBytes: number, memoryBytes: number): number {
    return Math.max(storedBytes / this.#quotaBytes, memoryBytes / this.#memoryBytes);
  }

  #fullness(): number {
    const { state, pending } = this.#deps;
    return this.#shareOf(usedBytes(state) + this.#members * pending.bytes, stateBytes(state));
  }

  #recentOf(prefix: string): Recent {
    const name = this.#recent.size < tenantsMax || this.#recent.has(prefix) ? prefix : "";
    let recent = this.#recent.get(name);
    if (recent === undefined) {
      recent = { written: 0, isLogged: false };
      this.#recent.set(name, recent);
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

/** Of both branches. */
const putsOf = (txn: TxnRequest | undefined): PutRequest[] =>
  txn === undefined
    ? []
    : [...txn.success, ...txn.failure].flatMap((op) => op.requestPut ?? putsOf(op.requestTxn));
