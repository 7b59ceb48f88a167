/**
 * Restores to the end of a log, and finds the log that this leaves out. Does no I/O.
 *
 * `head` is the history that the restore takes.
 *
 * Terms: src/backup/archive/DESIGN.md#terms
 */

import { utcText } from "../../lib/text/moment.ts";
import { type ArchivedHistory, type ArchiveStretch, endOf } from "../archive/index.ts";
import { contradiction } from "../archive/read.ts";
import { targetUnavailable } from "../errors.ts";
import {
  areConcurrent,
  growthSince,
  isLater,
  isSameLog,
  liveLogs,
  seemsEmptied,
} from "../graph/index.ts";
import { type JobText, option, say } from "../wording.ts";
import { choiceOfStretch, type ResolvedTarget, resolvedIn } from "./resolved.ts";
import { revisionsOf } from "./time-line.ts";

/** A warning about one history. */
export interface LogNotice {
  readonly history: ArchivedHistory;
  readonly text: JobText;
}

const lastStretch = ({ stretches }: ArchivedHistory): ArchiveStretch =>
  stretches.at(-1) as ArchiveStretch;

/** The history must have a stretch. */
export const choiceOfLog = (history: ArchivedHistory): JobText =>
  choiceOfStretch(lastStretch(history), history);

/** `head` must have a stretch. Throws BackupError if newer log is broken. */
export function endOfLog(
  head: ArchivedHistory,
  comparedHistories: readonly ArchivedHistory[],
): { readonly resolved: ResolvedTarget; readonly notices: LogNotice[] } {
  const { run, bases, toMs } = lastStretch(head);
  const point = { targetIndex: run.last, time: new Date(toMs).toISOString() };
  const newer = comparedHistories.filter((history) =>
    isSameLog(history, head) ? endOf(history).last > run.last : isAfter(history, head),
  );
  const advice = newer.every((it) => areConcurrent(it, head) && !isSameLog(it, head))
    ? say`Another history went on beside it: ${choiceOfLog(head)}. Choose that one if your clients used it.`
    : `The last time that can be restored is ${utcText(toMs)}. Give it as the target time to accept that loss.`;
  return {
    resolved: resolvedIn(head, bases, point, run.last),
    notices: [
      ...newer.flatMap((it) => unreached(it, advice)),
      ...aboutReplacedLog(head, comparedHistories),
    ],
  };
}

/**
 * Warnings for a restore that replays no log. `newer` are the histories whose end no backup has.
 * Throws BackupError if such a log is broken.
 */
export function unreachedLogs(
  newer: readonly ArchivedHistory[],
  comparedHistories: readonly ArchivedHistory[],
): LogNotice[] {
  const last = liveLogs(comparedHistories).at(-1);
  return newer
    .filter((it) => last === undefined || isAfter(it, last))
    .flatMap((it) => unreached(it, "To accept that loss, name a backup by its key."));
}

/** Whether the history may have writes from after the start of `head`. */
const isAfter = (history: ArchivedHistory, head: ArchivedHistory): boolean =>
  history === head ||
  isLater(history, head) ||
  (history.stretches.length === 0 && growthSince(history, head) === "Grown");

/**
 * Handles log that the restore does not reach. It throws if damage has cut that log off from its
 * bases, so that the user decides about the loss. Log that has never had a base only gives a
 * warning.
 */
function unreached(history: ArchivedHistory, advice: JobText): LogNotice[] {
  const { id, bases, hasDamagedBase, runs, damagedSegments, stretches } = history;
  if (history.contradiction !== undefined) throw contradiction(history.contradiction, id);
  const { last, endMs } = endOf(history);
  if (runs.length + damagedSegments.length === 0 || last === stretches.at(-1)?.run.last) return [];
  const what = `History ${id} has log up to ${utcText(endMs)}`;
  const isBroken =
    hasDamagedBase ||
    runs.length > 1 ||
    damagedSegments.length > 0 ||
    bases.some(({ index }) => index < (runs[0]?.after ?? 0));
  if (!isBroken) return [{ history, text: `${what}, but no base. Its writes cannot be restored.` }];
  throw targetUnavailable(
    say`${what}, but a segment or a base before it is missing or damaged. ${advice} If the storage keeps deleted objects, you can undelete them instead.`,
  );
}

/** Warns if the user may want data of the history that `head` has superseded. */
function aboutReplacedLog(
  head: ArchivedHistory,
  comparedHistories: readonly ArchivedHistory[],
): LogNotice[] {
  const others = comparedHistories.filter((it) => !isSameLog(it, head));
  const history = others.findLast((it) => it.stretches.length > 0 && isLater(head, it));
  if (history === undefined) return [];
  const [, now] = revisionsOf(lastStretch(head));
  const [, before] = revisionsOf(lastStretch(history));
  const time = new Date(lastStretch(history).toMs).toISOString();
  const advice = say`To get the earlier data, choose ${option("history", history.id)}, or restore to the time ${time}.`;
  // A cluster that was recreated without its data is the newest state, but seldom the wanted one.
  if (now < before || seemsEmptied(head, history, comparedHistories)) {
    const text = say`The cluster's data was replaced: it had revision ${before}, and now has ${now}. ${advice}`;
    return [{ history, text }];
  }
  if (growthSince(history, head) !== "Late") return [];
  const text = say`The replaced cluster's last writes, up to revision ${before}, were stored late. ${advice}`;
  return [{ history, text }];
}
