/** Says whose backups a run of retention may delete (src/backup/choice/DESIGN.md#retention). Does no I/O. */

import type { ArchiveContents } from "../archive/index.ts";
import { sequenceOf } from "../catalog/family.ts";
import { type Line, linesIn, overlap, replacedBy, timeMsOf } from "../choice/lines.ts";
import type { StoredState } from "../older/labels.ts";
import type { Manifest } from "../types.ts";
import { provenNowMs } from "./age.ts";

/** What shows the run's line. Without any, it is that of the lineage's newest object. */
export interface OwnMark {
  readonly line?: string | undefined;
  readonly history?: string | undefined;
  /** This run's key. It is always kept, even if clocks disagree. */
  readonly present?: string | undefined;
}

/** By then, a cluster that only seemed replaced or moved has stored again, or is missed. */
const graceMs = 7 * 86_400_000;
/** A Job that reaches its member on loopback may have another host name at each run. */
const earlierPlacesMax = 2;

export function ownStates(
  contents: ArchiveContents,
  { lineage, line, history, present }: OwnMark & { readonly lineage: string },
  nowMs: number,
): ReadonlySet<StoredState> {
  const lines = linesIn(contents);
  const isUnmarked = (line ?? history ?? present) === undefined;
  const isOwn = (it: Line): boolean =>
    it.id === line ||
    it.histories.some(({ id }) => id === history) ||
    it.backups.some(({ key }) => key === present) ||
    (isUnmarked && it.lineages.includes(lineage));
  const [own] = lines.filter(isOwn).sort((a, b) => sequenceOf(b.newest) - sequenceOf(a.newest));
  if (own?.isOlder ?? isUnmarked)
    return new Set(lines.flatMap((it) => (it.isOlder ? it.states : [])));
  if (own === undefined) return new Set();
  const replaced = replacedBy(own, lines);
  const states = new Set([own, ...replaced].flatMap((it) => it.states));
  for (const it of spared(own, replaced, lines, nowMs)) states.delete(it);
  return states;
}

/** A copied disk looks like a move, and a drill at the same addresses like a restore in place. */
function spared(
  own: Line,
  replaced: readonly Line[],
  lines: readonly Line[],
  nowMs: number,
): Manifest[] {
  const presentMs = provenNowMs(own.states.map(timeMsOf), nowMs, graceMs);
  return [own, ...replaced].flatMap((line) => {
    const newestFirst = line.backups.toReversed();
    const elsewhere = newestFirst.filter(
      ({ origin }) => origin?.places !== undefined && !overlap(origin.places, line.places),
    );
    const byPlace = [...Map.groupBy(elsewhere, ({ origin }) => String(origin?.places)).values()];
    const lasts = [...byPlace.slice(0, earlierPlacesMax), line === own ? [] : newestFirst]
      .flatMap((some) => some.find(({ verified }) => verified) ?? some.slice(0, 1))
      .filter((it) => presentMs - Math.max(timeMsOf(it), own.since) < graceMs);
    // Once a fork shows, their common past may be the other cluster's.
    const forks = lines.filter(
      (it) => it !== own && !replaced.includes(it) && overlap(it.ids, line.ids),
    );
    // The line's first place tells a copied disk from a folder that was put back.
    const isEvidence = (it: Manifest): boolean =>
      forks.some(({ since }) => sequenceOf(it) < since || it === line.backups[0]);
    return [...lasts, ...elsewhere.filter(isEvidence)];
  });
}
