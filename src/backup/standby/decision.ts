/**
 * Decides what a standby does at the end of a round (../archive/DESIGN.md#standby). Does no I/O,
 * and reads no clock.
 */

import type { Promotion } from "../archive-types.ts";
import { BackupError, isOf } from "../errors.ts";
import { brokenInvariant, type Graph } from "../graph/index.ts";
import { type JobText, say } from "../wording.ts";
import type { HistoryChoice } from "./history-choice.ts";
import { beyondReach, type StandbyPosition, successorsOf, successorText } from "./reach.ts";

/** What the promotion file (--promote-file) says. */
type Asked = Promotion | "TakeOver" | undefined;

/**
 * Whether the round may end in a promotion. Such a round must list all backups and all log again.
 */
export const isFinalPoll = (asked: Asked, isOverdue: boolean): boolean =>
  asked === "Force" || (asked === "IfSourceStopped" && isOverdue);

/** What a round has read and replayed. */
export interface RoundFacts {
  /**
   * Undefined unless the same promotion was requested during the whole round, and the round was a
   * final poll.
   */
  readonly asked: Asked;
  /** Every cluster of the source's name has missed the deadline of its next segment. */
  readonly isOverdue: boolean;
  /** This standby has stored the outcome of a handover, so it alone may serve. */
  readonly hasWon: boolean;
  /** Undefined without a state to promote. */
  readonly position: StandbyPosition | undefined;
  readonly historyChoice: HistoryChoice;
  /** Why the standby does not follow another history. */
  readonly notice: JobText | undefined;
  /** Set if the source has closed for a handover that another standby may take. */
  readonly obstacle: string | undefined;
}

export type Decision =
  | { readonly kind: "Follow" }
  /** The caller must read the other names, and call `decide` again with their graph. */
  | { readonly kind: "ReadRelatives" }
  /** `notes` are for the report. `problem` is what Force has overridden. */
  | { readonly kind: "Promote"; readonly notes: readonly JobText[]; readonly problem?: BackupError }
  /** The standby keeps its state and shows the problem. */
  | { readonly kind: "Wait"; readonly problem: BackupError }
  | { readonly kind: "Exit"; readonly problem: BackupError };

/** `withRelatives` is the graph with the other names, once they have been read. */
export function decide(facts: RoundFacts, graph: Graph, withRelatives?: Graph): Decision {
  const { asked, isOverdue, position, historyChoice } = facts;
  // The source has closed at exactly this state, and its clients are waiting. So nothing may stop
  // the promotion now.
  if (facts.hasWon) return { kind: "Promote", notes: [] };
  if (position === undefined || !isFinalPoll(asked, isOverdue)) return { kind: "Follow" };
  const isForced = asked === "Force";
  const refusal = (problem: BackupError): Decision =>
    afterFailure(problem, { hasState: true, isForced });
  const ambiguous = (text: JobText): Decision => refusal(new BackupError("AmbiguousSource", text));

  if (historyChoice.diverged.length > 0) return ambiguous(facts.notice ?? "");
  const broken = brokenInvariant(graph);
  if (broken !== undefined) return ambiguous(broken);
  if (!isForced) {
    if (facts.obstacle !== undefined) return ambiguous(facts.obstacle);
    if (withRelatives === undefined) return { kind: "ReadRelatives" };
    const [successor] = successorsOf(withRelatives, position.reached.history);
    if (successor !== undefined) return ambiguous(successorText(successor));
  }
  const { warnings, problem } = beyondReach(graph, position, historyChoice.unrelated);
  if (problem !== undefined) return refusal(problem);
  const alive = isOverdue ? [] : ["The archive was still growing, so the source may be alive."];
  const ignored = historyChoice.unrelated.map(
    ({ id }) => `History ${id} is of a cluster with other data, and was not followed.`,
  );
  return { kind: "Promote", notes: [...alive, ...ignored, ...warnings] };
}

/** For a round that has failed, or has found a reason against the promotion. */
export function afterFailure(
  problem: BackupError,
  { hasState, isForced }: { readonly hasState: boolean; readonly isForced: boolean },
): Decision {
  if (!hasState) {
    const isPermanent = isOf(problem, ["KeyMissing", "AmbiguousSource", "NotEnoughSpace"]);
    return { kind: isPermanent ? "Exit" : "Wait", problem };
  }
  if (!isForced) return { kind: "Wait", problem };
  const note = say`The promotion was forced, and newer writes may be missing. The cause: ${problem.text}`;
  return { kind: "Promote", notes: [note], problem };
}
