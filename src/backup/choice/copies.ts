/**
 * Keeps a restore from taking a copy whose original may still run (../graph/DESIGN.md#copies). Does
 * no I/O.
 */

import { utcText } from "../../lib/text/moment.ts";
import {
  areContinuous,
  type Graph,
  hasStoredSince,
  isElsewhere,
  type Line,
  restoresOf,
  type SelectedStates,
  silenceMsOf,
  storedUntilMs,
  targetsOf,
  unique,
} from "../graph/index.ts";
import { option, say } from "../wording.ts";
import { SeveralClusters } from "./resolved.ts";
import { choiceOfLine, describeLine } from "./sentences.ts";

/** Who asks for a choice. */
export interface Reader {
  /** The Kubernetes that the Job runs in. Undefined on the command line. */
  readonly site?: string | undefined;
  /** The caller starts no cluster with the result, or has other evidence of which one serves. */
  readonly acceptsCopy?: boolean;
}

/** Throws AmbiguousSource if `head` is a copy, and its original has not been silent for long enough. */
export function assertNoCopy(
  graph: Graph,
  { lines, lineage }: SelectedStates,
  head: Line,
  { site, acceptsCopy }: Reader,
): void {
  const isKin = (line: Line): boolean =>
    areContinuous(line, head) || restoresOf(graph, line).includes(head);
  const earlier = lines.filter(
    (it) => it.since < head.since && choiceOfLine(graph, it) !== undefined && isKin(it),
  );
  const wait = acceptsCopy ? undefined : unendedWait(graph, [...earlier, head], site);
  if (wait === undefined) return;
  const { original, untilMs } = wait;
  const own = head.lineages.findLast((it) => !original.lineages.includes(it));
  // With the copy's own lineage, the user has chosen it.
  if (own !== undefined && own === lineage) return;
  const byLineage = own === undefined ? "" : say`${option("lineage", own)} or `;
  throw new SeveralClusters(
    "A restored copy has stored under this name, and its original may still be running",
    [describeLine(graph, original, site), say`${byLineage}${describeLine(graph, head, site)}`],
    [original, head],
    `If the original stores nothing more, restores take the copy once that has stored after ${utcText(untilMs)}.`,
  );
}

/**
 * Follows the cluster that clients have surely used through `lines`, which are in order. Undefined if
 * that leads to the last line.
 *
 * Say P is restored on a laptop as C, and then in place as R. R has taken P's place, so C does not
 * matter. In the other order, C is a copy of R, although it was restored from P.
 */
function unendedWait(
  graph: Graph,
  [original, ...later]: readonly Line[],
  site: string | undefined,
): { readonly original: Line; readonly untilMs: number } | undefined {
  if (original === undefined || later.length === 0) return undefined;
  const heirAt = later.findIndex((it) => hasTakenOver(graph, it, original, site));
  const copies = heirAt < 0 ? later : later.slice(0, heirAt);
  const first = copies.find((it) => !hasStoredSince(original, it));
  const untilMs = silentSinceMs(graph, original, first) + silenceMsOf(original.backups);
  const isGone = copies.length > 0 && storedUntilMs(graph, copies) >= untilMs;
  const nextAt = isGone ? (first ? copies.indexOf(first) : copies.length - 1) : heirAt;
  return nextAt < 0 ? { original, untilMs } : unendedWait(graph, later.slice(nextAt), site);
}

/** Whether `line` needs no wait: it runs in the reader's Kubernetes or at the original's place, or was promoted. */
const hasTakenOver = (
  graph: Graph,
  line: Line,
  original: Line,
  site: string | undefined,
): boolean =>
  (site !== undefined && line.site === site) ||
  !isElsewhere(line, original) ||
  (["promoted", "handedOver"] as const).some((it) => targetsOf(graph, original, it).includes(line));

/**
 * The silence counts from the start of the first copy, because an original may have paused before
 * that. If the copies are restored again and again, retention deletes the first ones. It then counts
 * from the original's last object, so that it still ends.
 */
function silentSinceMs(graph: Graph, original: Line, first: Line | undefined): number {
  const idsBefore = ({ record }: Line): string[] =>
    unique([record?.parent, ...(record?.replaces ?? [])]);
  const known = [...graph.lines.flatMap(({ id, ids }) => [id, ...ids]), ...idsBefore(original)];
  const isTheFirst = first !== undefined && idsBefore(first).every((it) => known.includes(it));
  return Math.max(storedUntilMs(graph, [original]), isTheFirst ? first.since : 0);
}
