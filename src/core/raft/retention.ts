// Decides which applied entries stay in memory (src/core/raft/DESIGN.md#the-log-in-memory).

import type { RaftLog } from "./log.ts";
import type { Progress } from "./progress.ts";

export class Retention {
  /** The caller will read the entries after this index. */
  callerAfter: number = Number.POSITIVE_INFINITY;
  readonly #tailEntries: number;
  readonly #periodTicks: number;
  #ticks = 0;
  /** The applied index at the start of this period. */
  #appliedBefore = 0;
  /** The entries up to this index have waited for a whole period, and wait for no reader. */
  #expired = 0;

  constructor(tailEntries: number, periodTicks: number) {
    this.#tailEntries = tailEntries;
    this.#periodTicks = periodTicks;
  }

  tick(applied: number): void {
    if (++this.#ticks % this.#periodTicks !== 0) return;
    this.#expired = this.#appliedBefore;
    this.#appliedBefore = applied;
  }

  /** The entries up to this index need not stay. Only a leader has `followers`. */
  droppable(log: RaftLog, followers: readonly Progress[]): number {
    let neededAfter = this.callerAfter;
    for (const { state, match, next } of followers) {
      // A follower that reads from disk counts too. Otherwise it could never reach the entries in memory.
      if (state === "replicate") neededAfter = Math.min(neededAfter, match);
      // A probed follower may be down, so it counts only while its entries are in memory.
      else if (state === "probe" && next >= log.firstIndex) {
        neededAfter = Math.min(neededAfter, next - 1);
      }
    }
    return Math.min(log.applied - this.#tailEntries, Math.max(neededAfter, this.#expired));
  }
}
