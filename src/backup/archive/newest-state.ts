/** Chooses the state that a restore without a target takes. Does no I/O. */

import { utcText } from "../../lib/text/moment.ts";
import { newestFirst, sequenceOf } from "../catalog/family.ts";
import type { Manifest } from "../types.ts";
import type { ArchivedHistory, ArchiveStretch } from "./contents.ts";
import {
  ancestryOf,
  areApart,
  areConcurrent,
  areOneLine,
  endOf,
  followsById,
  growthSince,
  headsOf,
  isLater,
  linesOf,
  standingOf,
} from "./descent.ts";
import { contradiction } from "./read.ts";
import {
  type ArchivedState,
  choiceOfBackup,
  choiceOfStretch,
  resolvedIn,
  SeveralLines,
  unavailable,
} from "./resolved.ts";
import { revisionsOf } from "./time-line.ts";

const lastStretch = ({ stretches }: ArchivedHistory): ArchiveStretch =>
  stretches.at(-1) as ArchiveStretch;
const choiceOf = (it: ArchivedHistory): string => choiceOfStretch(lastStretch(it), it);
const twoClusters = "Several clusters of this name were alive at the same time";

/** `backups` are the verified ones that a restore may take instead. Throws BackupError. */
export function newestState(
  among: readonly ArchivedHistory[],
  backups: readonly Manifest[],
): ArchivedState {
  const lines = linesOf(headsOf(among));
  const head = lines.at(-1);
  const backup = furthestOf(
    backups.filter((it) => lines.every((line) => standingOf(it, line, among) === "Later")),
  );
  // Whoever restores from this storage has chosen, also if the result archives no log.
  const isChosen =
    backup?.origin?.line?.parent !== undefined &&
    among.every((it) => it.stretches.length === 0 || areApart(backup, it));
  if (lines.length > 1 && !isChosen) throw new SeveralLines(twoClusters, lines.map(choiceOf));
  const undecided = isChosen ? backups.filter((it) => !areApart(it, backup)) : backups;
  for (const line of lines) assertNoRival(line, among, undecided);
  if (backup !== undefined || head === undefined) {
    const isNewer = (it: ArchivedHistory): boolean =>
      backup === undefined || standingOf(backup, it, among) !== "Later";
    const newer = among.filter((it) => isNewer(it) && (!head || isAfter(it, head)));
    const advice = "To accept that loss, name a backup by its key.";
    const warnings = unreached(newer, advice);
    return { resolved: undefined, ...(head && backup && { backup }), among, warnings };
  }
  const { run, bases, toMs } = lastStretch(head);
  const point = { targetIndex: run.last, time: new Date(toMs).toISOString() };
  const newer = among.filter((it) =>
    areOneLine(it, head) ? endOf(it).last > run.last : isAfter(it, head),
  );
  const advice = newer.every((it) => areConcurrent(it, head) && !areOneLine(it, head))
    ? `Another history went on beside it: ${choiceOf(head)}. Choose that one if your clients used it.`
    : `The last time that can be restored is ${utcText(toMs)}. Give it as the target time to accept that loss.`;
  const warnings = [...unreached(newer, advice), ...replacedBy(head, among)];
  return { resolved: resolvedIn(head, bases, point, run.last), among, warnings };
}

/** The newest backup. Of two Jobs that ran at once, the one that began first may have the later base. */
function furthestOf(backups: readonly Manifest[]): Manifest | undefined {
  const [newest] = backups.toSorted(newestFirst);
  const own = newest?.archive?.histories ?? [];
  const indexOf = (it: Manifest): number => it.archive?.index ?? 0;
  // A base that was already stored, and yet has more entries, is of a folder that has since been put back.
  const seenIndex = newest?.origin?.seenBaseIndex ?? Number.POSITIVE_INFINITY;
  const [further] = backups
    .filter((it) => it.archive?.histories.some((id) => own.includes(id)))
    .filter((it) => indexOf(it) > Math.max(seenIndex, newest?.archive?.index ?? 0))
    .sort((a, b) => indexOf(b) - indexOf(a));
  return withUnlisted(further ?? newest, backups);
}

/** `newest`, or a later backup that a wrong clock has put before it. */
export const withUnlisted = (
  newest: Manifest | undefined,
  backups: readonly Manifest[],
): Manifest | undefined =>
  backups
    .filter((it) => newest !== undefined && followsById(it, newest, newest.revision))
    .sort((a, b) => b.revision - a.revision)[0] ?? newest;

/** Whether the history may have writes from after the start of `head`. */
const isAfter = (history: ArchivedHistory, head: ArchivedHistory): boolean =>
  history === head ||
  isLater(history, head) ||
  (history.stretches.length === 0 && growthSince(history, head) === "Grown");

/** A rival's backup counts for as long as the window reaches back to it. */
function assertNoRival(
  head: ArchivedHistory,
  among: readonly ArchivedHistory[],
  backups: readonly Manifest[],
): void {
  const since = Math.min(...head.bases.map(({ manifest }) => sequenceOf(manifest)));
  const [rival] = backups
    .filter((it) => sequenceOf(it) > since && standingOf(it, head, among) === "Rival")
    .sort(newestFirst);
  if (rival !== undefined)
    throw new SeveralLines(twoClusters, [choiceOf(head), choiceOfBackup(rival)]);
}

/** Throws if newer log is broken. Log that has never had a base only gives a warning. */
function unreached(newer: readonly ArchivedHistory[], advice: string): string[] {
  return newer.flatMap((history) => {
    const { id, bases, hasDamagedBase, runs, rejected, stretches } = history;
    if (history.contradiction !== undefined) throw contradiction(history.contradiction, id);
    const { last, endMs } = endOf(history);
    if (runs.length + rejected.length === 0 || last === stretches.at(-1)?.run.last) return [];
    const what = `History ${id} has log up to ${utcText(endMs)}`;
    const isBroken =
      hasDamagedBase ||
      runs.length > 1 ||
      rejected.length > 0 ||
      bases.some(({ index }) => index < (runs[0]?.after ?? 0));
    if (!isBroken) return [`${what}, but no base. Its writes cannot be restored.`];
    throw unavailable(
      `${what}, but a segment or a base before it is missing or damaged. ${advice} ` +
        "If the storage keeps deleted objects, you can undelete them instead.",
    );
  });
}

/** Says what the user may miss of the history whose place `head` has taken. */
function replacedBy(head: ArchivedHistory, among: readonly ArchivedHistory[]): string[] {
  const line = among.filter((it) => areOneLine(it, head));
  const older = among.findLast(
    (it) => it.stretches.length > 0 && isLater(head, it) && !line.includes(it),
  );
  if (older === undefined) return [];
  const [[, now], [, before]] = [revisionsOf(lastStretch(head)), revisionsOf(lastStretch(older))];
  const time = new Date(lastStretch(older).toMs).toISOString();
  const advice = `To get the earlier data, choose --history=${older.id}, or restore to the time ${time}.`;
  const ancestry = ancestryOf(head, among);
  const isRelated =
    head.lineage !== older.lineage ||
    among.some(
      (it) => !line.includes(it) && ancestryOf(it, among).some((id) => ancestry.includes(id)),
    );
  // A cluster that was made again without its data is the newest state, but seldom the wanted one.
  if (now < before || !isRelated)
    return [
      `The cluster's data was replaced: it had revision ${before}, and now has ${now}. ${advice}`,
    ];
  if (growthSince(older, head) !== "Late") return [];
  return [
    `The replaced cluster's last writes, up to revision ${before}, were stored late. ${advice}`,
  ];
}
