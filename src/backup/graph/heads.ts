/**
 * Finds the states that nothing has superseded. A restore needs exactly one (DESIGN.md#heads). Does
 * no I/O.
 */

import { type ArchivedHistory, stretchesOf } from "../archive/index.ts";
import { isSafetyBackup, newestFirst, sequenceOf } from "../catalog/manifests.ts";
import type { Manifest } from "../types.ts";
import { continuesInPlaceOf, forksOf } from "./graph.ts";
import { areContinuous, hasLog, hasStoredSince } from "./lines.ts";
import { type BackupOrder, followsById, liveLogs, orderAgainstLog } from "./logs.ts";
import type { SelectedStates } from "./selection.ts";
import { areAtOnePlace, isBackup, isHistory, overlap, placeOf } from "./states.ts";
import type { Graph, Line, StoredState } from "./types.ts";

/** A candidate for the head: the end of a log, or a backup that no log has superseded. */
export interface Tip<State extends StoredState = StoredState> {
  readonly line: Line;
  readonly state: State;
}

interface LogTip extends Tip<ArchivedHistory> {
  /** The histories of its family. */
  readonly comparedHistories: readonly ArchivedHistory[];
}

interface BackupTip extends Tip<Manifest> {
  /** A log shows that two clusters of its family were alive at once. */
  readonly hasDiverged: boolean;
}

/** Why a restore prefers other backups to this one. */
export type Flaw = "Unverified" | "SafetyBackup" | "LacksWrites";

/**
 * Returns the candidates for "the newest state", in the order of their lines. A restore needs
 * exactly one.
 *
 * 1. In each family, only the most reliable kind of data counts (`offersOf`).
 * 2. A line drops out if a restored cluster of another family was chosen over it.
 * 3. The remaining lines contribute the ends of their live logs, and their backups that no log has
 *    superseded.
 * 4. A candidate drops out if a backup supersedes it.
 *
 * The rule behind all steps is that a later time alone never decides between two clusters. Say A
 * saves a1, and a drill C is restored from a1 and saves c1 under the same name. Then c1 is the only
 * head, because A has stored nothing since C began. If A now saves a2, both clusters were alive at
 * once, and a2 and c1 are both heads. Taking the later one would restore the drill whenever it
 * happened to save last.
 *
 * A head is an unverified backup if its family has nothing better. Otherwise the restore would pass
 * over that family, and give its user the data of an unrelated cluster.
 */
export function headsOf(graph: Graph, selection: SelectedStates): Tip[] {
  const offered = offersOf(graph, selection);
  const lines = [...offered.keys()];
  const contenders = lines.filter((it) => !lines.some((later) => wasChosenOver(graph, later, it)));
  const logs = contenders.flatMap((line): LogTip[] => {
    const comparedHistories = selectedFamilyHistories(graph, selection, line);
    return liveLogs(comparedHistories)
      .filter((it) => line.histories.includes(it))
      .map((state) => ({ line, state, comparedHistories }));
  });
  const backups = contenders.flatMap((line) =>
    newestBackups(graph, selection, line, offered.get(line) ?? [], logs),
  );
  const heads: Tip[] = [
    ...logs.filter((log) => !backups.some((it) => supersedesLog(graph, it, log, logs))),
    ...backups.filter((other) => !backups.some((it) => supersedesBackup(graph, it, other))),
  ];
  return heads.sort((a, b) => lines.indexOf(a.line) - lines.indexOf(b.line));
}

/** The selected objects of the line's family. */
export const selectedFamilyStates = (
  { lines, states }: SelectedStates,
  line: Line,
): StoredState[] =>
  lines
    .filter((it) => areContinuous(it, line))
    .flatMap((it) => it.states.filter((state) => states.has(state)));

/** The selected histories of the line's family, in the order in which they began. */
export function selectedFamilyHistories(
  graph: Graph,
  selection: SelectedStates,
  line: Line,
): ArchivedHistory[] {
  const familyStates = selectedFamilyStates(selection, line).filter(isHistory);
  return graph.own.contents.histories.filter((it) => familyStates.includes(it));
}

/** `familyStates` are the objects of the backup's family. */
export function flawOf(
  { verified }: Graph,
  backup: Manifest,
  familyStates: readonly StoredState[],
): Flaw | undefined {
  if (!verified.has(backup)) return "Unverified";
  if (isSafetyBackup(backup)) return "SafetyBackup";
  // Without a quorum, a backup may come from a member that lacks what an earlier backup has.
  const isAhead = (other: Manifest): boolean =>
    verified.has(other) &&
    other.cluster.clusterID === backup.cluster.clusterID &&
    other.revision > backup.revision;
  return backup.possiblyStale && familyStates.filter(isBackup).some(isAhead)
    ? "LacksWrites"
    : undefined;
}

/**
 * The lines that have something to restore, each with the backups that count. Only the best tier of
 * a family counts: its log and flawless backups, or else its verified backups, or else any backup.
 */
function offersOf(graph: Graph, selection: SelectedStates): Map<Line, Manifest[]> {
  const offers = new Map<Line, Manifest[]>();
  for (const line of selection.lines) {
    const familyStates = selectedFamilyStates(selection, line);
    const isFlawless = (state: StoredState): boolean =>
      isBackup(state)
        ? flawOf(graph, state, familyStates) === undefined
        : state.stretches.length > 0;
    const isVerified = (state: StoredState): boolean =>
      isBackup(state) && graph.verified.has(state);
    const isBest = [isFlawless, isVerified].find((test) => familyStates.some(test)) ?? isBackup;
    const best = line.states.filter((it) => selection.states.has(it) && isBest(it));
    if (best.length > 0) offers.set(line, best.filter(isBackup));
  }
  return offers;
}

/** Whether the line was restored from this storage. With that restore, the user has already picked a source. */
const isUsersChoice = ({ record }: Line): boolean => record?.parent !== undefined;

/**
 * Whether `later` supersedes a line of another family. `later` must have been restored from this
 * storage, or continue in place of `earlier`. And `earlier` must have stored nothing since `later`
 * began.
 */
const wasChosenOver = (graph: Graph, later: Line, earlier: Line): boolean =>
  later.since > earlier.since &&
  !areContinuous(later, earlier) &&
  (isUsersChoice(later) || continuesInPlaceOf(graph, later, earlier)) &&
  !hasStoredSince(earlier, later);

/** Whether clients may have used either line, as far as the storage shows. */
function mayBothBeInUse(graph: Graph, a: Line, b: Line): boolean {
  if (a === b) return false;
  if (!areContinuous(a, b)) return true;
  const [earlier, later] = graph.lines.indexOf(a) < graph.lines.indexOf(b) ? [a, b] : [b, a];
  // If one disk runs on two machines, either of them may be the one that the clients no longer use.
  const isCopiedDisk =
    forksOf(graph, later).includes(earlier) && !areAtOnePlace(placeOf(later.states[0]), earlier);
  return isCopiedDisk || hasStoredSince(earlier, later);
}

/**
 * Whether the line's backups can be ordered against the log. If both lines are archived, their
 * recorded ends give that order. Otherwise there is no order while clients may have used either
 * line.
 */
const isComparable = (graph: Graph, line: Line, log: LogTip): boolean =>
  areContinuous(line, log.line) && (hasLog(line) || !mayBothBeInUse(graph, line, log.line));

function orderAgainstTip(backup: Manifest, { state, comparedHistories }: LogTip): BackupOrder {
  if (backup.possiblyStale) return "Earlier";
  const order = orderAgainstLog(backup, state, comparedHistories);
  if (order !== "Diverged") return order;
  // The backup of a diverged cluster counts only while the log has a base from before it.
  const isInWindow = state.bases.some(({ manifest }) => sequenceOf(manifest) < sequenceOf(backup));
  return isInWindow ? "Diverged" : "Earlier";
}

/**
 * Up to two candidates among the line's backups that are no base of a log: the furthest one that is
 * later than the logs, and the furthest one that has diverged from a log.
 */
function newestBackups(
  graph: Graph,
  selection: SelectedStates,
  line: Line,
  backups: readonly Manifest[],
  logs: readonly LogTip[],
): BackupTip[] {
  const stretches = stretchesOf({ histories: selectedFamilyHistories(graph, selection, line) });
  const bases = new Set(stretches.flatMap((it) => it.bases.map(({ manifest }) => manifest.key)));
  const comparable = logs.filter((it) => isComparable(graph, line, it));
  const later: Manifest[] = [];
  const diverged: Manifest[] = [];
  for (const state of backups.filter(({ key }) => !bases.has(key))) {
    const orders = comparable.map((log) => orderAgainstTip(state, log));
    if (orders.includes("Earlier")) continue;
    if (orders.includes("Diverged")) diverged.push(state);
    else later.push(state);
  }
  const tipOf = (
    candidates: readonly Manifest[],
    { hasDiverged }: { hasDiverged: boolean },
  ): BackupTip[] => {
    const state = furthestOf(candidates);
    return state === undefined ? [] : [{ line, state, hasDiverged }];
  };
  const hasSeveralLogs = logsOfFamily(line, logs).length > 1;
  return [
    ...tipOf(later, { hasDiverged: hasSeveralLogs }),
    ...tipOf(diverged, { hasDiverged: true }),
  ];
}

const logsOfFamily = (line: Line, logs: readonly Tip[]): Tip[] =>
  logs.filter((it) => areContinuous(it.line, line));

/** The backup of one line that has the most writes. That is the newest, unless Jobs overlapped or a clock was wrong. */
function furthestOf(backups: readonly Manifest[]): Manifest | undefined {
  const [newest] = backups.toSorted(newestFirst);
  if (newest === undefined) return undefined;
  const indexOf = ({ archive }: Manifest): number => archive?.index ?? 0;
  // If two Jobs ran at once, the one that began first may have taken the later snapshot. So a
  // backup with more entries wins over the newest. That does not hold for a base that the newest
  // backup's Job had already seen: the cluster then had fewer entries than before, so its data
  // directory was rolled back.
  const seenIndex = newest.origin?.seenBaseIndex ?? Number.POSITIVE_INFINITY;
  const [furthest = newest] = backups
    .filter(({ archive }) => overlap(archive?.histories ?? [], newest.archive?.histories ?? []))
    .filter((it) => indexOf(it) > Math.max(seenIndex, indexOf(newest)))
    .sort((a, b) => indexOf(b) - indexOf(a));
  // A Job that could not list the storage takes its sequence from its clock, which may be behind.
  // Its IDs and its revision can still show that it came later.
  const [unlisted] = backups
    .filter((it) => followsById(it, furthest, furthest.revision))
    .sort((a, b) => b.revision - a.revision);
  return unlisted ?? furthest;
}

/**
 * Whether this backup may supersede clusters that were alive at the same time. That one of them has
 * stopped storing decides nothing, because it may be the cluster that was lost. Only a restore
 * decides, because the user has picked its source.
 */
const resolvesDivergence = ({ line }: BackupTip): boolean => isUsersChoice(line) && !hasLog(line);

function supersedesLog(
  graph: Graph,
  backup: BackupTip,
  log: LogTip,
  logs: readonly LogTip[],
): boolean {
  const diverged = logsOfFamily(log.line, logs).filter((it) => it !== log);
  // Beside diverged logs, a backup still supersedes the only log of its own line.
  const isOwnLog = backup.line === log.line && diverged.every(({ line }) => line !== log.line);
  if (diverged.length > 0 && !isOwnLog && !resolvesDivergence(backup)) return false;
  return isComparable(graph, backup.line, log) && orderAgainstTip(backup.state, log) === "Later";
}

function supersedesBackup(graph: Graph, backup: BackupTip, other: BackupTip): boolean {
  if (backup.line === other.line || mayBothBeInUse(graph, backup.line, other.line)) return false;
  if (other.hasDiverged && !resolvesDivergence(backup)) return false;
  const follows = (a: BackupTip, b: BackupTip): boolean =>
    followsById(a.state, b.state, b.state.revision);
  const beganLater = graph.lines.indexOf(backup.line) > graph.lines.indexOf(other.line);
  return follows(backup, other) || (beganLater && !follows(other, backup));
}
