/** Answers who has taken over from a cluster (DESIGN.md#successors). Does no I/O. */

import {
  type ArchivedHistory,
  endOf,
  type HandoverNote,
  type HistoryRecord,
  manifestsOf,
  recordedEnd,
} from "../archive/index.ts";
import { newestFirst, sequenceOf } from "../catalog/manifests.ts";
import type { Manifest } from "../types.ts";
import { aliasesOf, lineOf } from "./graph.ts";
import { growthOf, isSameLog } from "./logs.ts";
import { parentsOf, promotionsIn } from "./parents.ts";
import { refsTo } from "./starts.ts";
import { beginMsOf, endMsOf, idUnlessLate, isBackup, overlap, revisionOf } from "./states.ts";
import type { Edge, Graph, Line, PromotionPoint, StoredName, StoredState } from "./types.ts";

/** Another name, with a cluster that was restored or promoted from the own name's data. */
export interface Child {
  /** `<namespace>/<cluster>`. */
  readonly name: string;
  readonly beginMs: number;
  readonly endMs: number;
  /** The highest that the name has stored. */
  readonly revision: number;
  /** Undefined if it has stored no backup since it began, so that it cannot be restored. */
  readonly lastBackup: Manifest | undefined;
  /** Clients may have moved to it: it has taken a handover, or the source has stored nothing since it began. */
  readonly isSuccessor: boolean;
  /** By the clocks, it has stored data after the source's end. */
  readonly hasOutlived: boolean;
}

export const nameOf = ({ prefix }: Pick<StoredName, "prefix">): string => prefix.slice(0, -1);

/**
 * `newest` is what a restore of the own name would take. `takeover` is the handover that ended that
 * state, if any.
 */
export function childrenOf(graph: Graph, newest: StoredState, takeover?: HandoverNote): Child[] {
  const restores = graph.edges.filter((it) => isRestoreFrom(graph, newest, it));
  return graph.relatives.flatMap((relative) => {
    const starts = restores.filter(({ to }) => to.prefix === relative.prefix);
    const last = starts.toSorted((a, b) => sequenceOf(a.start) - sequenceOf(b.start)).at(-1);
    if (last === undefined) return [];
    const backups = manifestsOf(relative.contents).sort(newestFirst);
    const ends = [
      ...relative.contents.histories.flatMap(({ runs }) => runs),
      ...backups.map((it) => ({ revision: it.revision, endMs: endMsOf(it) })),
    ];
    const beginMs = startMsOf(last);
    const endMs = ends.reduce((most, it) => Math.max(most, it.endMs), beginMs);
    const hasOutlived = endMs > endMsOf(newest);
    const hasTakenHandover = nameOf(relative) === takeover?.standby;
    const hasSourceStopped = starts.some((it) => !hasStoredBeside(graph, newest, it, hasOutlived));
    return {
      name: nameOf(relative),
      beginMs,
      endMs,
      revision: ends.reduce((most, it) => Math.max(most, it.revision), 0),
      lastBackup: backups.find((it) => sequenceOf(it) >= sequenceOf(last.start)),
      isSuccessor: hasTakenHandover || (!relative.isGivenUp && hasSourceStopped),
      hasOutlived,
    };
  });
}

/** Whether the edge leads from the own name to a cluster that may have continued from `newest`. */
function isRestoreFrom(graph: Graph, newest: StoredState, edge: Edge): boolean {
  const { kind, from, to, start } = edge;
  if (kind !== "restored" || from.prefix !== graph.own.prefix) return false;
  // If the newest cluster also stores under another name, its own restore shows there too. That
  // line is the same cluster, and so is no child.
  if (aliasesOf(graph, lineOf(graph, newest)).includes(to)) return false;
  if (edge.isInferred && !start.ancestors?.includes(newest.lineage)) return false;
  // After a fail-back, the newest state descends from the child, which is then no successor. A
  // backup is matched by its ID if it has one, because a later cluster may reuse its lineage.
  const id = idUnlessLate(start);
  const refs = id !== undefined && isBackup(start) ? [id] : refsTo({ line: to, state: start });
  return !overlap(refs, parentsOf(newest));
}

/** When the child began to store. Retention may have deleted its first backup. */
function startMsOf({ to, start }: Edge): number {
  const beginMs = beginMsOf(start);
  if (!isBackup(start)) return beginMs;
  // `firstMs` is kept for each cluster ID, and a restore with an old token repeats that ID. So it
  // may be an earlier cluster's, and the start of the line limits it.
  const firstMs = Math.max(start.origin?.firstMs ?? beginMs, to.record?.since ?? 0);
  return Math.min(firstMs, beginMs);
}

/** Whether the source has stored anything since the child began. */
function hasStoredBeside(
  { own }: Graph,
  source: StoredState,
  edge: Edge,
  isOutlived: boolean,
): boolean {
  const { start } = edge;
  if (isBackup(source)) return endMsOf(source) > startMsOf(edge);
  const seenEnd = recordedEnd(start.origin, source.id);
  // The child has recorded other histories of the source, but not this one. So this one began after
  // the child.
  if (
    seenEnd === undefined &&
    own.contents.histories.some(({ id }) => recordedEnd(start.origin, id))
  )
    return true;
  // After a planned move, the source often runs idle for a while before it is stopped. Segments
  // without a new revision then do not count.
  if (isOutlived && seenEnd?.revision === endOf(source).revision) return false;
  return growthOf(source, seenEnd, startMsOf(edge)) === "Grown";
}

export const wasArchived = ({ lines }: Graph): boolean =>
  lines.some(({ states }) => states.some((it) => !isBackup(it) || it.archive !== undefined));

/** The histories that archive the log which this state is a part of. */
const historiesOfLog = ({ own }: Graph, state: StoredState): readonly string[] =>
  isBackup(state)
    ? (state.archive?.histories ?? [])
    : own.contents.histories.filter((it) => isSameLog(it, state)).map(({ id }) => id);

/** The takeover at which this state has ended. It also shows a successor that has stored nothing yet. */
export function takeoverAt(graph: Graph, state: StoredState): HandoverNote | undefined {
  const histories = historiesOfLog(graph, state);
  return graph.own.takeovers?.find(
    ({ history = "", revision = 0 }) =>
      histories.includes(history) && revisionOf(state) <= revision,
  );
}

/** Where standbys have taken over from the line. */
export const takeoverPoints = (
  { histories }: Line,
  takeovers: readonly HandoverNote[],
): PromotionPoint[] =>
  takeovers
    .map(({ history = "", revision = 0 }) => ({ history, revision }))
    .filter(({ history }) => histories.some(({ id }) => id === history));

/** Whether any archived data of the own name was a standby's. */
export const wasPromoted = ({ own }: Graph): boolean =>
  own.contents.histories.some(({ origin }) => promotionsIn(origin?.parents).length > 0);

/** The other names that the own one has handed over to, or was promoted from. */
export function otherSides({ own, relatives, edges }: Graph): StoredName[] {
  const hasHandedOver = (own.takeovers?.length ?? 0) > 0;
  const promotions = edges.filter((it) => "point" in it);
  return relatives.filter(({ prefix }) =>
    promotions.some(
      ({ from, to }) => from.prefix === prefix || (to.prefix === prefix && hasHandedOver),
    ),
  );
}

/** Whether a standby took over by a handover at this point, and the history `next` continues that data. */
export const isHandover = ({ edges }: Graph, at: PromotionPoint, next: ArchivedHistory): boolean =>
  edges.some(
    (edge) =>
      edge.kind === "handedOver" &&
      edge.start === next &&
      edge.point.history === at.history &&
      edge.point.revision === at.revision,
  );

/**
 * Detects split brain after a promotion. Returns the point at which the cluster of `other` was
 * promoted from the log of `own`, or of an ancestor. It needs only the two records, so that an
 * archiver can check without listing any log.
 */
export function promotionBeside(
  own: HistoryRecord,
  other: HistoryRecord | Manifest,
): PromotionPoint | undefined {
  const ancestry = [own.id, ...(own.origin?.parents ?? [])];
  // A promotion that is also among the parents of `own` belongs to their common past.
  const foreign = other.origin?.parents?.filter((it) => !ancestry.includes(it));
  return promotionsIn(foreign).find(({ history }) => ancestry.includes(history));
}

export const descendsFrom = (own: HistoryRecord, other: HistoryRecord): boolean =>
  own.id === other.id || own.origin?.parents?.includes(other.id) === true;
