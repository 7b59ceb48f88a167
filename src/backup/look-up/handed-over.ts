/**
 * What a restore to a point and `list` report about the other side of a handover.
 *
 * The other side is the cluster that this one has handed over to, or was promoted from.
 *
 * Terms: src/backup/archive/DESIGN.md#terms
 */

import {
  type ArchiveContents,
  type ArchivedHistory,
  type ArchivePlace,
  endOf,
  lastTakeovers,
  takerOf,
} from "../archive/index.ts";
import type { ArchiveTarget } from "../archive-types.ts";
import { resolvePoint } from "../choice/targets.ts";
import type { TimeLine } from "../choice/time-line.ts";
import { BackupError, isOf } from "../errors.ts";
import {
  type Graph,
  graphOf,
  isHandover,
  nameOf,
  otherSides,
  wasPromoted,
} from "../graph/index.ts";
import { type JobText, joined, option, say } from "../wording.ts";
import type { ListedGap } from "./list-result.ts";
import { findRelatives } from "./relatives.ts";

function hasTarget(contents: ArchiveContents, target: ArchiveTarget): boolean {
  return contents.histories.some(({ id }) => {
    try {
      resolvePoint(contents, { ...target, history: id });
      return true;
    } catch (error) {
      if (error instanceof BackupError) return false;
      throw error;
    }
  });
}

export interface OtherSide {
  /** Whether another name has the target. */
  readonly hasTarget: boolean;
  /** Whether this history ends at a handover to another name, so that no segment is worth waiting for. */
  readonly hasEnded: (history: ArchivedHistory) => boolean;
  /** Sentences that name the other side. */
  readonly text: JobText;
}

/** Undefined if the name has neither handed over nor taken over, or if the storage cannot show that. */
export async function findOtherSide(
  place: ArchivePlace,
  graph: Graph,
  target: ArchiveTarget = {},
): Promise<OtherSide | undefined> {
  if ((target.targetTime ?? target.targetRevision) === undefined) return undefined;
  try {
    const takeovers = await lastTakeovers(place);
    const [last] = takeovers;
    if (last === undefined && !wasPromoted(graph)) return undefined;
    const relatives = await findRelatives(place, graph.own.contents);
    const sides = otherSides(graphOf({ ...graph.own, takeovers }, relatives.found));
    const withTarget = sides.filter(({ contents }) => hasTarget(contents, target));
    const flags = joined(
      (withTarget.length > 0 ? withTarget : sides).map((it) => option("cluster", nameOf(it))),
      " or ",
    );
    const sentences = [
      last && `This cluster handed over to ${takerOf(last)} at revision ${last.revision}.`,
      last === undefined && flags && "This cluster was promoted from a standby.",
      flags && withTarget.length > 0 && say`The other side has the target: ${flags}.`,
      flags &&
        withTarget.length === 0 &&
        say`The other side (${flags}) has not stored the target either.`,
    ];
    const text = joined(sentences);
    const hasEnded = (history: ArchivedHistory): boolean =>
      sides.length > 0 && history.id === last?.history && endOf(history).revision === last.revision;
    return text === "" ? undefined : { hasTarget: withTarget.length > 0, hasEnded, text };
  } catch (error) {
    // This is only a hint. A failure to read it must not replace the lookup's own result.
    if (!(error instanceof BackupError) || error.code === "Interrupted") throw error;
    return undefined;
  }
}

/** Adds the other side to the refusal of a target. */
export const withOtherSide = (otherSide: OtherSide | undefined, error: unknown): unknown =>
  otherSide !== undefined && isOf(error, ["TargetUnavailable"])
    ? new BackupError(error.code, joined([error.text, otherSide.text]), {
        transient: error.transient,
      })
    : error;

/**
 * Whether the cluster was closed for a handover, and reopened. A reopening adds a large number to
 * the revision (a bump), and nothing else makes a history gain more revisions than entries. Such a
 * log also covers the closed time, in which the other side may have served.
 */
export const wasReopened = ({ stretches }: ArchivedHistory): boolean =>
  stretches.some(({ run, bases }) =>
    bases.some(
      ({ manifest, index }) => run.revision - manifest.revision > Math.abs(run.last - index),
    ),
  );

/** Marks the gaps that begin at a source's last write, and end in the data that its standby took over. */
export async function withHandovers(
  place: ArchivePlace,
  { own }: Graph,
  histories: readonly ArchivedHistory[],
  { gaps, windows: stretches }: TimeLine,
): Promise<readonly ListedGap[]> {
  if (!gaps.some(({ cause }) => cause === "Replaced")) return gaps;
  const graph = graphOf({ ...own, takeovers: await lastTakeovers(place) });
  return gaps.map((gap) => {
    const before = stretches.findLast(({ to }) => to === gap.from);
    const next = histories[histories.findIndex(({ id }) => id === before?.history) + 1];
    if (gap.cause !== "Replaced" || before === undefined || next === undefined) return gap;
    const end = { history: before.history, revision: before.lastRevision };
    return isHandover(graph, end, next) ? { ...gap, handedOver: true } : gap;
  });
}
