/** Frees the entries of Raft's log in memory that no follower needs. */
import type { RawNode } from "../../core/raft/index.ts";
import { index } from "../../core/types.ts";

interface LogLimits {
  /** The budget of the log in memory. */
  readonly logBytes: number;
  /** --snapshot-catchup-entries. These always stay. */
  readonly catchupEntries: number;
}

/** A log below this share of its budget is left alone. */
const keptShare = 1 / 4;

/** Call this regularly. A leader keeps what a follower can still get from memory. */
export function trimLog(
  node: Pick<RawNode, "logBytes" | "status" | "compactTo">,
  { logBytes, catchupEntries }: LogLimits,
): void {
  if (node.logBytes <= logBytes * keptShare) return;
  const status = node.status();
  const matches = status.progress.map(({ match }) => match);
  const needed = matches.filter((match) => match >= status.firstIndex - 1);
  const to = Math.min(status.applied - catchupEntries, ...needed);
  if (to >= status.firstIndex) node.compactTo(index(to));
}
