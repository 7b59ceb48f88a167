/**
 * Sizes the slices of a physical compaction, and the rests between them
 * (src/server/apply/DESIGN.md#the-pace-of-a-compaction).
 */

/** etcd's pause between two batches, each of which has the keys of a turn. */
const etcdPauseMs = 10;
/** A request waits for a slice in each of its turns, so the usual slice has this share of a turn's keys. */
const leastShare = 1 / 4;
/** The rest for each millisecond of work. */
const restShare = 1 / 2;
/** A timer cannot wait for less. */
const restMsMin = 1;

/** --compaction-batch-limit and --compaction-sleep-interval. Each is undefined if it is left to the pace. */
export interface CompactionFlags {
  readonly batch: number | undefined;
  readonly sleepMs: number | undefined;
}

export class CompactionPace {
  readonly #flags: CompactionFlags;
  /** Rest that the slices have earned, and that was too short to take. */
  #owedMs = 0;
  /** Undefined before a compaction's first slice. */
  #endedMs: number | undefined;

  constructor(flags: CompactionFlags) {
    this.#flags = flags;
  }

  /** The keys of a slice that begins now. It makes up for a long wait, so that a busy member keeps etcd's pace. */
  keys(keysOfTurn: number, nowMs: number): number {
    const { batch, sleepMs } = this.#flags;
    if (batch !== undefined) return batch;
    // Whoever sets the pause means it for etcd's batch.
    if (sleepMs !== undefined) return keysOfTurn;
    const waitedShare = (nowMs - (this.#endedMs ?? nowMs)) / etcdPauseMs;
    return Math.ceil(keysOfTurn * Math.min(1, Math.max(leastShare, waitedShare)));
  }

  /** A slice has ended after `workMs`. Returns the rest before the next, which may be 0. */
  restAfter(rows: number, workMs: number, nowMs: number): number {
    const { sleepMs } = this.#flags;
    if (sleepMs !== undefined) return rows > 0 ? sleepMs : 0;
    this.#endedMs = nowMs;
    this.#owedMs = Math.min(etcdPauseMs, this.#owedMs + restShare * workMs);
    const restMs = this.#owedMs < restMsMin ? 0 : Math.floor(this.#owedMs);
    this.#owedMs -= restMs;
    return restMs;
  }

  /** No compaction is left to do. */
  idle(): void {
    this.#endedMs = undefined;
  }
}
