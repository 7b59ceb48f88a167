/**
 * What a target resolves to, and the messages for a target that does not resolve. Does no I/O.
 * Terms: src/backup/archive/DESIGN.md#terms
 */

import { assert } from "../../lib/assert.ts";
import { utcText } from "../../lib/text/moment.ts";
import { mayBeLater } from "../archive/base-check.ts";
import type { ArchiveBase, ArchivedHistory, ArchiveStretch } from "../archive/index.ts";
import type { ArchivePoint } from "../archive-types.ts";
import { BackupError, nothingRestored } from "../errors.ts";
import type { Line } from "../graph/index.ts";
import type { Manifest } from "../types.ts";
import { type JobText, joined, option, say, withCandidates } from "../wording.ts";
import { revisionsOf } from "./time-line.ts";

export interface ResolvedTarget {
  readonly history: ArchivedHistory;
  readonly base: ArchiveBase;
  /**
   * All usable bases, best first: the verified ones, then the others, each newest first. Bases that
   * may be later than the target time come last.
   */
  readonly bases: readonly ArchiveBase[];
  readonly point: ArchivePoint;
  /** The target is this entry or an earlier one. Give it to `readBatches`. */
  readonly throughIndex: number;
}

/** What the log offers for a target. */
export interface ArchivedState {
  /** Undefined only without a target, if the newest verified backup is the newest state. */
  readonly resolved: ResolvedTarget | undefined;
  /** The histories that were candidates for `resolved`, including the chosen one. */
  readonly comparedHistories: readonly ArchivedHistory[];
  /** Why the result may not be the state that the user wants. The caller must report these. */
  readonly warnings: readonly JobText[];
}

/** `serving` are the bases from which the point can be reached, oldest first. */
export function resolvedIn(
  history: ArchivedHistory,
  serving: readonly ArchiveBase[],
  point: Omit<ArchivePoint, "history">,
  throughIndex: number,
): ResolvedTarget {
  const isVerified = (candidate: ArchiveBase): number =>
    Number(candidate.manifest.verified !== undefined);
  const mayBeAfterTarget = (candidate: ArchiveBase): boolean =>
    mayBeLater(candidate, point.targetTime);
  const certain = serving.filter((it) => !mayBeAfterTarget(it)).reverse();
  const bases = [
    ...certain.sort((a, b) => isVerified(b) - isVerified(a)),
    ...serving.filter(mayBeAfterTarget),
  ];
  const [base] = bases;
  assert(base !== undefined, "a stretch has a base");
  return { history, base, bases, point: { history: history.id, ...point }, throughIndex };
}

/** The most stretches that a message lists. */
export const namedMax = 6;

const spanOf = (stretch: ArchiveStretch): string =>
  `revisions ${revisionsOf(stretch).join(" to ")} (${utcText(stretch.fromMs)} to ${utcText(stretch.toMs)})`;

export const describeStretches = (stretches: readonly ArchiveStretch[]): string =>
  stretches
    .slice(-namedMax)
    .map((it) => `history ${it.history} with ${spanOf(it)}`)
    .join(", ");

/** One line of a refusal: the flag that chooses the stretch, and what it has. */
export function choiceOfStretch(stretch: ArchiveStretch, { clusterID }: ArchivedHistory): JobText {
  const base = stretch.bases.at(-1)?.manifest;
  // A new cluster's first base is empty. "0 keys" would make the user pass over the writes in its log.
  const isOutgrown = base?.origin?.keys === 0 && stretch.run.revision > base.revision;
  const keys = isOutgrown ? "" : keysOf(base);
  return say`${option("history", stretch.history)} has cluster ${clusterID} with ${spanOf(stretch)}${keys && `${keys} in its last base`}`;
}

export const choiceOfBackup = (backup: Manifest): JobText =>
  say`${option("key", backup.key)} has cluster ${backup.cluster.clusterID} with revision ${backup.revision} (${backup.startTime})${keysOf(backup)}`;

/** Ends the description of a backup. Empty if its manifest has no count. */
export function keysOf(backup: Manifest | undefined): string {
  const keys = backup?.origin?.keys;
  return keys === undefined ? "" : ` and ${keys} ${keys === 1 ? "key" : "keys"}`;
}

export const refusalToChoose = (cause: JobText, candidates: readonly JobText[]): JobText =>
  withCandidates(
    say`${cause}${nothingRestored} Choose the one that your clients used.`,
    candidates,
  );

/** A refusal to choose. */
export class SeveralClusters extends BackupError {
  /** A sentence with the cause, and the flag that chooses each candidate. */
  readonly candidates: JobText;
  /** The candidates' lines, if the newest state was asked for. */
  readonly lines: readonly Line[];
  /** A sentence on how the refusal ends by itself, if it does. */
  readonly end: string | undefined;

  constructor(
    what: string,
    choices: readonly JobText[],
    lines: readonly Line[] = [],
    end?: string,
  ) {
    const named = choices.slice(-namedMax);
    super("AmbiguousSource", refusalToChoose(joined([`${what}.`, end]), named));
    this.candidates = say`${what}: ${joined(named, "; ")}.`;
    this.lines = lines;
    this.end = end;
  }
}
