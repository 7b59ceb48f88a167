/** Decides for which budgets the leader compacts: the quota, and with enforced quotas by prefix also the memory. */
import { recordBytes } from "../../core/mvcc/index.ts";
import type { MemberOptions } from "../options.ts";
import { QuotaCompactor, type QuotaCompactorOptions } from "./quota-compactor.ts";

interface BudgetCompactorsOptions extends QuotaCompactorOptions {
  readonly options: MemberOptions;
  readonly memory: { isFull(): boolean };
}

export class BudgetCompactors {
  readonly #deps: BudgetCompactorsOptions;
  readonly #quota: QuotaCompactor;
  readonly #memory: QuotaCompactor;

  constructor(deps: BudgetCompactorsOptions) {
    const { state, memory } = deps;
    this.#deps = deps;
    this.#quota = new QuotaCompactor(deps, {
      name: "quota",
      bytesOf: (rows) => state.backend.bytesOf(rows),
      hasOtherCause: () => memory.isFull(),
    });
    this.#memory = new QuotaCompactor(deps, {
      name: "memory",
      // A tombstone's row is about as long as the key that leaves the index with it.
      bytesOf: async (rows) =>
        rows.length * recordBytes +
        (await state.backend.bytesOf(rows.filter((row) => row.tombstone))),
      hasOtherCause: () => memory.isFull() || this.#quota.isNear,
    });
  }

  /** The revision of this member's last compaction, or 0. */
  get compactedRevision(): number {
    return Math.max(this.#quota.compactedRevision, this.#memory.compactedRevision);
  }

  /** Call this at the start, and then periodically. */
  sweep(): void {
    const { state, options } = this.#deps;
    const hasTenants = state.kv.quotas?.rules.isEnforcing === true;
    this.#quota.run(hasTenants || options.quotaCompaction === true);
    this.#memory.run(hasTenants);
  }

  stop(): void {
    this.#quota.run(false);
    this.#memory.run(false);
  }
}
