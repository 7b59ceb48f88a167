/**
 * Frees the memory of Raft's log. A member with peers waits until a burst of writes has ended, because
 * as the next leader it could otherwise have only a snapshot for a peer that restarts meanwhile.
 */
import type { RawNode } from "../../core/raft/index.ts";
import { index } from "../../core/types.ts";
import type { Clock } from "../../ports/index.ts";

interface LogTrimmerOptions {
  readonly node: Pick<RawNode, "hasPeers" | "status" | "compactTo">;
  readonly clock: Pick<Clock, "nowMs">;
  /** The budget of the log in memory. */
  readonly logBytes: number;
  /** --snapshot-catchup-entries. These always stay. */
  readonly catchupEntries: number;
}

const periodMs = 2000;
/** A period with fewer new entries counts as quiet. */
const quietEntries = 200;
/** A log below this share of its budget is left alone. */
const keptShare = 1 / 4;

export class LogTrimmer {
  readonly #options: LogTrimmerOptions;
  #checkedMs: number;
  #checkedIndex = 0;

  constructor(options: LogTrimmerOptions) {
    this.#options = options;
    this.#checkedMs = options.clock.nowMs();
  }

  /** Call this regularly. A leader keeps what a follower can still get from memory. */
  tick(): void {
    const { node, clock, logBytes, catchupEntries } = this.#options;
    const nowMs = clock.nowMs();
    if (node.hasPeers && nowMs - this.#checkedMs < periodMs) return;
    const status = node.status();
    const isQuiet = status.lastIndex - this.#checkedIndex < quietEntries;
    this.#checkedMs = nowMs;
    this.#checkedIndex = status.lastIndex;
    if ((node.hasPeers && !isQuiet) || status.logBytes <= logBytes * keptShare) return;
    const matches = status.progress.map(({ match }) => match);
    const needed = matches.filter((match) => match >= status.firstIndex - 1);
    const to = Math.min(status.applied - catchupEntries, ...needed);
    if (to >= status.firstIndex) node.compactTo(index(to));
  }
}
