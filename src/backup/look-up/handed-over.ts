/** What a restore to a point and `list` say about the other side of a handover. */

import {
  type ArchiveContents,
  type ArchivedHistory,
  type ArchivePlace,
  endOf,
  hasClosedSource,
  lastTakeovers,
  promotionIn,
  resolveTarget,
  takerOf,
} from "../archive/index.ts";
import type { TimeLine } from "../archive/time-line.ts";
import type { ArchiveTarget } from "../archive-types.ts";
import { BackupError, isOf } from "../errors.ts";
import type { ListedGap } from "./list-result.ts";
import { findRelatives } from "./relatives.ts";

/** The promotions that this history's data has gone through, the last one first. */
const promotionsOf = ({ origin }: ArchivedHistory) =>
  origin?.parents?.flatMap((it) => promotionIn(it) ?? []) ?? [];

const wasPromotedFrom = (child: ArchiveContents, parent: ArchiveContents): boolean =>
  child.histories
    .flatMap(promotionsOf)
    .some(({ history }) => parent.histories.some(({ id }) => id === history));

function hasTarget(contents: ArchiveContents, target: ArchiveTarget): boolean {
  return contents.histories.some(({ id }) => {
    try {
      return resolveTarget(contents, { ...target, history: id }).resolved !== undefined;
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
  readonly text: string;
}

/** Undefined if the name has neither handed over nor taken over, or if the storage cannot show that. */
export async function findOtherSide(
  place: ArchivePlace,
  own: ArchiveContents,
  target: ArchiveTarget = {},
): Promise<OtherSide | undefined> {
  if ((target.targetTime ?? target.targetRevision) === undefined) return undefined;
  try {
    const [last] = await lastTakeovers(place);
    if (last === undefined && own.histories.flatMap(promotionsOf).length === 0) return undefined;
    const sides = (await findRelatives(place, own)).found.filter(
      ({ contents }) =>
        (last !== undefined && wasPromotedFrom(contents, own)) || wasPromotedFrom(own, contents),
    );
    const having = sides.filter(({ contents }) => hasTarget(contents, target));
    const flags = (having.length > 0 ? having : sides)
      .map(({ prefix }) => `--cluster=${prefix.slice(0, -1)}`)
      .join(" or ");
    const sentences = [
      last && `This cluster handed over to ${takerOf(last)} at revision ${last.revision}.`,
      last === undefined && flags && "This cluster was promoted from a standby.",
      flags && having.length > 0 && `The other side has the target: ${flags}.`,
      flags && having.length === 0 && `The other side (${flags}) has not stored the target either.`,
    ];
    const text = sentences.filter(Boolean).join(" ");
    const hasEnded = (it: ArchivedHistory): boolean =>
      sides.length > 0 && it.id === last?.history && endOf(it).revision === last.revision;
    return text === "" ? undefined : { hasTarget: having.length > 0, hasEnded, text };
  } catch (error) {
    // The look-up has its result, which a missing hint must not replace.
    if (!(error instanceof BackupError) || error.code === "Interrupted") throw error;
    return undefined;
  }
}

/** Adds the other side to the refusal of a target. */
export const naming = (side: OtherSide | undefined, error: unknown): unknown =>
  side !== undefined && isOf(error, ["TargetUnavailable"])
    ? new BackupError(error.code, `${error.message} ${side.text}`, error.transient)
    : error;

/** Only a reopening makes a history gain more revisions than entries. Its log also covers the time in which it was closed. */
export const wasReopened = ({ stretches }: ArchivedHistory): boolean =>
  stretches.some(({ run, bases }) =>
    bases.some(
      ({ manifest, index }) => run.revision - manifest.revision > Math.abs(run.last - index),
    ),
  );

/** Marks the gaps that begin at a source's last write, and end in the data that its standby took over. */
export async function withHandovers(
  place: ArchivePlace,
  histories: readonly ArchivedHistory[],
  { gaps, windows: stretches }: TimeLine,
): Promise<readonly ListedGap[]> {
  if (!gaps.some(({ cause }) => cause === "Replaced")) return gaps;
  const planned = (await lastTakeovers(place)).filter((it) => it.standby && hasClosedSource(it));
  return gaps.map((gap) => {
    const before = stretches.findLast(({ to }) => to === gap.from);
    const next = histories[histories.findIndex(({ id }) => id === before?.history) + 1];
    const endsThere = (it: { history?: string; revision?: number }): boolean =>
      it.history === before?.history && it.revision === before?.lastRevision;
    const isHandover = planned.some(endsThere) && next && promotionsOf(next).some(endsThere);
    return gap.cause === "Replaced" && isHandover ? { ...gap, handedOver: true } : gap;
  });
}
