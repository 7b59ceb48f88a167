/**
 * Finds what retention must spare among the objects of its own line, and of the lines that this has
 * replaced (../graph/DESIGN.md#retention). Does no I/O.
 *
 * A writer can be wrong about its line, and the storage shows that only later. Say production P
 * saves daily. A drill D is restored in another network that has the same addresses, and saves under
 * P's name. D looks like a restore in place, so it records that it replaces P. Only P's next backup
 * shows that P is alive. A copied disk does the same within one line, because it looks like a move.
 */

import { sequenceOf } from "../catalog/manifests.ts";
import {
  areAtTwoPlaces,
  areInOneSite,
  areInTwoSites,
  beginMsOf,
  type ClusterPlace,
  forksOf,
  type Graph,
  hasSavedSince,
  hasStoredSince,
  type Line,
  placeOf,
  replacementsOf,
  type StoredState,
  silenceMsOf,
  sourcesOf,
  storedUntilMs,
  weekMs,
  withReplaced,
} from "../graph/index.ts";
import type { Manifest } from "../types.ts";
import { presentMsOf } from "./age.ts";

export interface OwnRun {
  readonly schedule: string | undefined;
  readonly site?: string | undefined;
}

interface Sparing {
  readonly graph: Graph;
  readonly own: Line;
  /** The own line, and those that it has replaced. */
  readonly lines: readonly Line[];
  readonly run: OwnRun;
  readonly nowMs: number;
}

/**
 * Bounds the spared backups, because a Job that reaches its member on loopback may have a new host
 * name at each run.
 */
const earlierPlacesMax = 2;

export function sparedStates(
  graph: Graph,
  own: Line,
  run: OwnRun,
  nowMs: number,
): Set<StoredState> {
  const sparing = { graph, own, lines: withReplaced(graph, [own]), run, nowMs };
  return new Set([
    ...sparing.lines.flatMap((it) => (it === own ? [] : ofReplacedLine(sparing, it))),
    ...sparing.lines.flatMap((it) => ofEarlierPlaces(sparing, it)),
    ...ofLiveOriginals(sparing),
    ...evidenceOfGrowth(sparing),
  ]);
}

const statesOf = (lines: readonly Line[]): StoredState[] => lines.flatMap(({ states }) => states);

/** Whether `later` have kept storing for `spanMs` after `startMs`. No jump of a clock counts. */
function hasPassed(
  { graph, run, nowMs }: Sparing,
  later: readonly Line[],
  startMs: number,
  spanMs: number,
): boolean {
  const presentMs = presentMsOf(later, run.schedule, nowMs, spanMs);
  return Math.min(presentMs, storedUntilMs(graph, later)) - startMs >= spanMs;
}

const linesSince = ({ lines }: Sparing, sinceMs: number): Line[] =>
  lines.filter(({ since }) => since >= sinceMs);

/**
 * When the first line took the place of `line`. Later restores do not begin its wait again, because
 * a cluster that is restored every night would then keep the backups of each night for ever.
 */
function replacedMsOf({ graph, lines }: Sparing, line: Line): number {
  const successors = replacementsOf(graph, line).filter((it) => lines.includes(it));
  return Math.min(...successors.map(({ since }) => since));
}

/** The last one, and of several the last verified one. */
const lastOf = (backups: readonly Manifest[]): Manifest[] =>
  [backups.findLast(({ verified }) => verified) ?? backups.at(-1) ?? []].flat();

/**
 * One Kubernetes cannot have two clusters of one name, so there the replacement is sure, and only the
 * last backup stays for a week. Any other replacement may be a copy's, so the whole line stays.
 */
function ofReplacedLine(sparing: Sparing, line: Line): StoredState[] {
  const replacedMs = replacedMsOf(sparing, line);
  const later = linesSince(sparing, replacedMs);
  const doubtfulMs = Math.min(
    ...later.filter((it) => !areInOneSite(it, line)).map(({ since }) => since),
  );
  const doubtful = linesSince(sparing, doubtfulMs);
  if (doubtful.length > 0 && !hasPassed(sparing, doubtful, doubtfulMs, silenceMsOf(line.backups)))
    return statesOf([line, ...outlivedBy(sparing.graph, line)]);
  return lastOf(line.backups).filter(
    (it) => !hasPassed(sparing, later, Math.max(beginMsOf(it), replacedMs), weekMs),
  );
}

/**
 * The replaced lines to which this line's own retention has applied its rules. What is left of them,
 * such as monthly backups, belongs to this line's cluster. The other replaced lines have a wait of
 * their own. So a cluster that is restored every night does not pass its lines on for ever.
 */
function outlivedBy(graph: Graph, line: Line): Line[] {
  const ranMs = storedUntilMs(graph, [line]) - line.since;
  if (ranMs < weekMs) return [];
  return withReplaced(graph, [line]).filter(({ backups }) => ranMs >= silenceMsOf(backups));
}

/**
 * An original is alive if it has stored again, or if it was restored in its own site. The lines that
 * it has replaced are its own.
 */
function ofLiveOriginals({ graph, own, lines }: Sparing): StoredState[] {
  const heirsOf = (line: Line): Line[] =>
    replacementsOf(graph, line).filter((it) => areInOneSite(it, line));
  const alive = lines
    .flatMap((it) => [...sourcesOf(graph, it, "replaced"), ...heirsOf(it)])
    .filter((it) => !lines.includes(it) && !areInOneSite(it, own));
  return statesOf(withReplaced(graph, alive));
}

/** What the line has stored from other addresses or sites. That may be its original's, if its disk is a copy. */
function ofEarlierPlaces(sparing: Sparing, line: Line): StoredState[] {
  const { graph, own, lines, run } = sparing;
  const here: ClusterPlace = { ...line, site: (line === own && run.site) || line.site };
  const earlier = line.backups.filter((it) => areAtTwoPlaces(placeOf(it), here));
  if (earlier.length === 0) return [];
  const byPlace = Map.groupBy(earlier.toReversed(), (it) => JSON.stringify(placeOf(it)));
  const sinceMs = line === own ? own.since : replacedMsOf(sparing, line);
  // The spared backups show no time. The step after them grows as the rules delete the later ones,
  // and would pass for a clock's jump for ever.
  const later = linesSince(sparing, sinceMs).map((it) => ({
    ...it,
    backups: it.backups.filter((backup) => !earlier.includes(backup)),
  }));
  const recent = [...byPlace.values()].slice(0, earlierPlacesMax).flatMap((newestFirst) => {
    const backups = newestFirst.toReversed();
    const last = newestFirst[0] as Manifest;
    if (hasPassed(sparing, later, Math.max(beginMsOf(last), sinceMs), silenceMsOf(backups)))
      return [];
    return areInOneSite(placeOf(last), here) ? lastOf(backups) : backups;
  });
  // Once a fork shows, they stay. So does the line's first backup, because its address
  // distinguishes a copied disk from a rolled-back data directory.
  const forks = forksOf(graph, line).filter((it) => !lines.includes(it));
  const shared = earlier.filter((backup) =>
    forks.some(({ since }) => sequenceOf(backup) < since || backup === line.backups[0]),
  );
  const backups = [...recent, ...shared];
  const logs = line.histories.filter(
    ({ bases }) => bases.length > 0 && bases.every(({ manifest }) => backups.includes(manifest)),
  );
  // The other site's cluster has the same record, so it has replaced the same lines.
  const hasOtherSite = backups.some((it) => areInTwoSites(placeOf(it), here));
  const replaced = hasOtherSite ? withReplaced(graph, [line]).slice(1) : [];
  return [...backups, ...logs, ...statesOf(replaced)];
}

/**
 * The line's first backup records where the other logs ended. It stays while nothing else shows that
 * one of them has grown since. Otherwise a restore would take the next backup of a copy.
 */
function evidenceOfGrowth({ graph, own }: Sparing): Manifest[] {
  const hasOnlyGrown = (line: Line): boolean =>
    line.since < own.since && hasStoredSince(line, own) && !hasSavedSince(line, own);
  return graph.lines.some(hasOnlyGrown) ? own.backups.filter((it) => it === own.states[0]) : [];
}
