/** Chooses the state that a restore takes (src/backup/choice/DESIGN.md#the-choice). Does no I/O. */

import {
  type ArchiveContents,
  type ArchivedState,
  resolveTarget,
  SeveralLines,
  stretchesOf,
  withUnlisted,
} from "../archive/index.ts";
import type { ArchiveTarget } from "../archive-types.ts";
import { hasManifest, visibleDamage, type WholeBackup } from "../catalog/catalog.ts";
import { isSafetyBackup, newestFirst, sequenceOf } from "../catalog/family.ts";
import { BackupError } from "../errors.ts";
import type { StoredState } from "../older/labels.ts";
import type { Manifest } from "../types.ts";
import {
  areLinked,
  hasGoneOn,
  hasSavedSince,
  type Line,
  labelledBy,
  linesIn,
  overlap,
} from "./lines.ts";
import { aboutNewer, aboutOthers, severalHeads } from "./sentences.ts";

/** As `--schedule` and `--lineage`. */
export interface Narrowing {
  readonly schedule?: string | undefined;
  readonly lineage?: string | undefined;
}

/** Without `resolved` and `backup`, nothing can be restored. */
export interface ChosenState extends ArchivedState {
  /** Sentences that are no cause for concern. */
  readonly remarks: readonly string[];
}

export const isVerified = (it: WholeBackup): boolean =>
  it.manifest.verified !== undefined && visibleDamage(it) === undefined;

const hasLog = (line: Line): boolean => stretchesOf(line).length > 0;

/** Throws BackupError, with TargetUnavailable or AmbiguousSource. */
export function choose(
  all: ArchiveContents,
  target: ArchiveTarget = {},
  { schedule, lineage }: Narrowing = {},
): ChosenState {
  if (target.history !== undefined) return { ...resolveTarget(all, target), remarks: [] };
  const lines = linesIn(all);
  const isScheduled = (it: StoredState): boolean => (schedule ?? it.schedule) === it.schedule;
  const asked = (lineage === undefined ? lines : labelledBy({ lineage }, lines)).filter((it) =>
    it.states.some(isScheduled),
  );
  const statesOf = (some: readonly Line[]) =>
    new Set(some.flatMap(({ states }) => states.filter(isScheduled)));
  const within = (states: ReadonlySet<StoredState>): ArchiveContents => ({
    ...all,
    histories: all.histories.filter((it) => states.has(it)),
  });
  if ((target.targetTime ?? target.targetRevision ?? target.targetIndex) !== undefined)
    return { ...resolveTarget(within(statesOf(asked)), target), remarks: [] };

  const whole = all.backups.filter(hasManifest);
  const verified = new Set(whole.filter(isVerified).map(({ manifest }) => manifest));
  const heads = headsAmong(asked, (it) => hasLog(it) || it.backups.some((b) => verified.has(b)));
  if (heads.length > 1) throw severalHeads(heads, verified);
  const [head] = heads;
  const meant = statesOf(asked.filter((it) => head === undefined || areLinked(it, head)));
  const usable = [...verified].filter((it) => meant.has(it)).sort(newestFirst);
  const whyNot = (it: Manifest): string | undefined => {
    if (!isScheduled(it)) return "have another schedule";
    if (!meant.has(it)) return "are of another cluster";
    if (!verified.has(it)) return "are damaged or not verified";
    if (isSafetyBackup(it)) return "hold data that a restore has replaced";
    return lags(it, usable, head) ? "were taken without a quorum, and lack writes" : undefined;
  };
  const wanted = usable.filter((it) => whyNot(it) === undefined);
  const state = resolveTarget(within(meant), {}, wanted);
  const backup = state.resolved
    ? undefined
    : (state.backup ?? withUnlisted(wanted[0], wanted) ?? usable[0]);
  const chosen = state.resolved?.history ?? backup;
  if (chosen === undefined) return { ...state, remarks: [] };
  const { warnings, remarks } = aboutOthers(chosen, asked, verified, state.warnings);
  const newer = aboutNewer(chosen, all, state.among, whyNot);
  return { ...state, ...(backup && { backup }), remarks, warnings: [...warnings, ...newer] };
}

/** Without a quorum, a backup may come from a member that lacks what an earlier backup has, or that was left behind. */
const lags = (it: Manifest, usable: readonly Manifest[], head: Line | undefined): boolean =>
  it.possiblyStale &&
  ((head !== undefined && !head.backups.includes(it) && sequenceOf(it) > head.since) ||
    usable.some(
      (of) => it.cluster.clusterID === of.cluster.clusterID && it.revision < of.revision,
    ));

function headsAmong(lines: readonly Line[], isUsable: (it: Line) => boolean): Line[] {
  const usable = lines.filter(isUsable);
  // If a cluster has only unusable backups, its user must not get a stranger's data.
  const counted = lines.filter(
    (it) => usable.includes(it) || (it.backups.length > 0 && !usable.some((u) => areLinked(u, it))),
  );
  const heads: Line[] = [];
  for (const [at, it] of [...counted.entries()].reverse()) {
    // `resolveTarget` finds only the rivals of a head. So an ended line must not hide a log that went on beside it.
    const counts = (later: Line): boolean => heads.includes(later) || !hasGoneOn(it, later);
    if (!counted.slice(at + 1).some((later) => counts(later) && ends(later, it))) heads.unshift(it);
  }
  return heads;
}

function ends(later: Line, earlier: Line): boolean {
  // Whoever restores from this storage has chosen.
  if (!areLinked(later, earlier)) return later.parent !== undefined && !hasGoneOn(earlier, later);
  // `resolveTarget` compares the ends of logs, and may still refuse.
  if (hasLog(later) && hasLog(earlier)) return true;
  return !hasSavedSince(earlier, later) && !isCopyOf(later, earlier);
}

/** Of one disk on two machines, either may be the one that was left behind. */
const isCopyOf = ({ ids, states: [first] }: Line, earlier: Line): boolean =>
  overlap(ids, earlier.ids) && !overlap(first?.origin?.places ?? [], earlier.places);

/** Says so if a restore without a target would now ask which cluster is meant. */
export function ambiguityIn(contents: ArchiveContents): string | undefined {
  try {
    choose(contents);
  } catch (error) {
    if (!(error instanceof BackupError)) throw error;
    if (!(error instanceof SeveralLines)) return undefined;
    return (
      `A restore would now refuse to choose. ${error.candidates} ` +
      "Give each cluster a name or a prefix of its own, and delete the backups that you do not need."
    );
  }
  return undefined;
}
