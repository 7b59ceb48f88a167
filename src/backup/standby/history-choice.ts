/**
 * Decides whether a standby stays with its history or moves to another. Does no I/O.
 * Terms: src/backup/archive/DESIGN.md#terms
 */

import { type ArchivedHistory, endOf } from "../archive/index.ts";
import { sequenceOf } from "../catalog/manifests.ts";
import { describeStretches } from "../choice/resolved.ts";
import {
  areConcurrent,
  furthestOfEachLog,
  isLater,
  isSameLog,
  type LoadedLog,
  liveHistories,
  sharesAncestry,
} from "../graph/index.ts";
import { type Choice, say, spansOf, variant, Wording } from "../wording.ts";

/** The log that a standby follows. It is stored in the standby's checkpoint, so the fields keep their names. */
export interface FollowedLog extends LoadedLog {
  /**
   * The value of `--history` that the standby has already obeyed. The flag moves the standby once,
   * and does not pin it to that history.
   */
  readonly told?: string | undefined;
  /**
   * Not a path, but a random ID of the standby's data directory. Its answers to a handover carry
   * this ID.
   */
  readonly folder?: string | undefined;
}

export interface HistoryChoice {
  /** The history that has superseded the followed one. The standby moves to it. */
  readonly next: ArchivedHistory | undefined;
  /** Related histories that were alive beside the followed one. Nothing shows which one the clients used. */
  readonly diverged: readonly ArchivedHistory[];
  /** Later histories whose data does not come from the source. */
  readonly unrelated: readonly ArchivedHistory[];
}

/**
 * Decides whether to move to another history. `isOverdue` says whether a history has missed the
 * deadline of its next segment.
 *
 * A move drops the standby's data, which may be the last good copy. So the standby moves only to a
 * history that shares an ancestor with its source, that is the only candidate, and only once the
 * source has stopped. Say it follows A, and a new history B appears under the same name:
 *
 * - B archives the same log, as after a gap. The standby moves once A is superseded, or is overdue
 *   and behind B.
 * - B was restored from A. It may be a drill beside an idle A, so the standby moves only once A is
 *   overdue. If A stores again, the two have diverged, and the standby stays.
 * - B started empty, as after the loss of a disk. It is unrelated, and the standby never moves by
 *   itself.
 */
export function chooseHistory(
  histories: readonly ArchivedHistory[],
  followed: FollowedLog,
  isOverdue: (history: string) => boolean,
): HistoryChoice {
  const own = histories.find(({ id }) => id === followed.history);
  const newer = histories.filter((history) =>
    own
      ? isLater(history, own) || areConcurrent(history, own)
      : sequenceOf(history) > sequenceOf(followed.manifest),
  );
  const related = newer.filter((it) => sharesAncestry(it, followed, histories));
  const unrelated = newer.filter((it) => !related.includes(it));
  const heads = liveHistories(histories.filter((it) => it === own || related.includes(it)));
  const others = furthestOfEachLog(heads.filter((it) => it !== own));
  const isEnded = own === undefined || hasEnded(own, heads, others);
  const ofOwnLog = own && others.find((it) => isSameLog(it, own));
  const [head] = isEnded && others.length === 1 ? others : [];
  const diverged = others.filter((it) => it !== ofOwnLog && it !== head);
  if (own && ofOwnLog) {
    const hasFallenBehind = isOverdue(own.id) && isAhead(ofOwnLog, own);
    if (isEnded || hasFallenBehind) return { next: ofOwnLog, diverged, unrelated };
  }
  // An idle source seems ended until its next segment is due. It may also have continued in a later
  // history, so every related history that the head has superseded must be overdue too.
  const overtaken = related.filter((it) => head && isLater(head, it) && !isSameLog(head, it));
  const isSilent = [followed.history, ...overtaken.map(({ id }) => id)].every(isOverdue);
  return { next: isSilent ? head : undefined, diverged, unrelated };
}

/** A history without a stretch is never a head. It has ended unless it has grown beside another. */
function hasEnded(
  own: ArchivedHistory,
  heads: readonly ArchivedHistory[],
  others: readonly ArchivedHistory[],
): boolean {
  if (own.stretches.length > 0) return !heads.includes(own);
  return !others.some((it) => areConcurrent(it, own));
}

/**
 * For two clusters that alternate as primary: the histories from before the source's new members
 * began to serve at this revision (an epoch). Empty until those members have a history.
 */
export function beforeEpoch(histories: readonly ArchivedHistory[], revision: number): string[] {
  const earlier = histories.filter(
    (history) =>
      endOf(history).revision < revision &&
      history.bases.every(({ manifest }) => manifest.revision < revision),
  );
  return earlier.length < histories.length ? earlier.map(({ id }) => id) : [];
}

const isAhead = (a: ArchivedHistory, b: ArchivedHistory): boolean =>
  (endOf(a).last - endOf(b).last || endOf(a).endMs - endOf(b).endMs) > 0;

/** Why the standby does not follow the other histories. Undefined if there are none. */
export function noticeOf({ diverged, unrelated }: HistoryChoice, own: string): Wording | undefined {
  const lastDiverged = diverged.at(-1);
  const lastUnrelated = unrelated.at(-1);
  const other = lastDiverged ?? lastUnrelated;
  if (other === undefined) return undefined;
  const what = describeStretches(other.stretches.slice(-1)) || `history ${other.id}`;
  const why = lastDiverged
    ? `Another cluster has archived beside the source: ${what}.`
    : `A cluster with other data archives under the source's name, as after an emptied disk: ${what}.`;
  const stay: Choice = lastDiverged
    ? { text: ["To stay with the source"], set: { option: "history", value: own } }
    : {
        text: spansOf(
          say`To promote the kept data, stop the other cluster first${variant(", or use Force")}`,
        ),
      };
  const follow: Choice = {
    text: ["To follow the other cluster"],
    set: { option: "history", value: other.id },
    loses: "the standby's data",
  };
  return new Wording([`${why} The standby keeps its data.`], [stay, follow]);
}
