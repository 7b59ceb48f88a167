/** Decides whether a write fits the quotas of its tenants (src/server/tenants/DESIGN.md#deciding). */
import { equalBytes } from "../../../lib/bytes/bytes.ts";
import type { Amount, KeyTree } from "../key-index/key-tree.ts";
import type { TxnPlan } from "../requests/txn.ts";
import { CompareTarget, type PutRequest, type TxnRequest } from "../types.ts";
import { growthOf, type PlannedWrites } from "./growth.ts";
import { type QuotaRules, rangeOfPrefix, type Tenant } from "./rules.ts";

/** Members must decide alike, so a change of these numbers is a change of the log's format. */
const reserve = { share: 10, bytesMin: 1 << 20, steps: 64, stepBytesMax: 4096 };
const roomsMax = 16_384;

type Verdict = "ErrNoSpace" | undefined;

/** Belongs to one tree, and must see every put to it. */
export class QuotaGuard {
  readonly rules: QuotaRules;
  /** By prefix, the bytes of the tenants that were over their limit when it was set. */
  readonly reserveStarts: Map<string, number>;
  /** A check has removed one of them. Whoever stores them clears this. */
  hasDroppedStart = false;
  /** The tenant whose limit the last checked write would pass. Whoever counts it clears it. */
  exceeded: Tenant | undefined;
  readonly #tree: KeyTree;
  /** By prefix. A tenant has at least this much room. */
  readonly #rooms = new Map<string, Amount>();

  constructor(tree: KeyTree, rules: QuotaRules, reserveStarts: ReadonlyMap<string, number>) {
    this.#tree = tree;
    this.rules = rules;
    this.reserveStarts = new Map(reserveStarts);
  }

  checkPut(put: PutRequest): Verdict {
    return this.#surelyFits(put) ? undefined : this.#decide({ puts: [put], deletes: [] }, false);
  }

  checkTxn(request: TxnRequest, plan: TxnPlan): Verdict {
    const writes = addWrites(plan, { puts: [], deletes: [] });
    if (writes.puts.every((put) => this.#surelyFits(put))) return undefined;
    return this.#decide(writes, plan.succeeded && isGuardedUpdate(request));
  }

  /** Takes the put from its tenants' rooms, as if its key were new. After false, `#decide` must follow. */
  #surelyFits({ key, value }: PutRequest): boolean {
    for (const { prefix } of this.rules.tenantsOf(key)) {
      const room = this.#rooms.get(prefix);
      if (room === undefined) return false;
      room.keys--;
      room.bytes -= key.length + value.length;
      if (room.keys < 0 || room.bytes < 0) return false;
    }
    return true;
  }

  #decide(writes: PlannedWrites, mayUseReserve: boolean): Verdict {
    this.exceeded = undefined;
    for (const { tenant, keys, bytes } of growthOf(this.#tree, this.rules, writes)) {
      const { prefix, rule } = tenant;
      const used = this.#tree.amount(rangeOfPrefix(prefix));
      // What the write would free is not added, because the write may not happen.
      const room = {
        keys: (rule.keys || Number.POSITIVE_INFINITY) - used.keys - Math.max(0, keys),
        bytes: (rule.bytes || Number.POSITIVE_INFINITY) - used.bytes - Math.max(0, bytes),
      };
      if (this.#rooms.size >= roomsMax) this.#rooms.clear();
      this.#rooms.set(prefix, room);
      const fits = (keys <= 0 || room.keys >= 0) && (bytes <= 0 || room.bytes >= 0);
      if (fits) continue;
      // No cached room lets such a write pass, so all members get here.
      if (used.bytes <= rule.bytes && this.reserveStarts.delete(prefix))
        this.hasDroppedStart = true;
      if (mayUseReserve && keys === 0 && bytes <= this.#stepBytes(tenant, used)) continue;
      this.exceeded = tenant;
      if (!rule.reportOnly) return "ErrNoSpace";
    }
    return undefined;
  }

  /** How much one update may take of the tenant's reserve. */
  #stepBytes({ prefix, rule }: Tenant, used: Amount): number {
    const start = this.reserveStarts.get(prefix) ?? rule.bytes;
    const end = start + Math.max(reserve.bytesMin, Math.floor(start / reserve.share));
    return Math.min(reserve.stepBytesMax, (end - used.bytes) / reserve.steps);
  }
}

/** In the order in which they run. */
function addWrites(plan: TxnPlan, writes: PlannedWrites): PlannedWrites {
  let nested = 0;
  for (const op of plan.ops) {
    if (op.requestRange !== undefined) continue;
    if (op.requestPut !== undefined) writes.puts.push(op.requestPut);
    else if (op.requestDeleteRange !== undefined) writes.deletes.push(op.requestDeleteRange);
    else if (op.requestTxn !== undefined) addWrites(plan.nested[nested++]!, writes);
  }
  return writes;
}

/** The form of kube-apiserver's updates. */
function isGuardedUpdate({ compare, success }: TxnRequest): boolean {
  const put = success.length === 1 ? success[0]?.requestPut : undefined;
  if (put === undefined) return false;
  return compare.some(
    ({ target, key }) => target === CompareTarget.Mod && equalBytes(key, put.key),
  );
}
