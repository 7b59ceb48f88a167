/**
 * Finds the stored writes that a standby's replay does not reach. Does no I/O.
 * Terms: src/backup/graph/DESIGN.md#terms
 */

import { utcText } from "../../lib/text/moment.ts";
import { type ArchivedHistory, endOf, type HandoverNote } from "../archive/index.ts";
import type { ReachedPoint } from "../archive-types.ts";
import { hasManifest } from "../catalog/catalog.ts";
import { choose } from "../choice/choose.ts";
import { describeChild } from "../choice/sentences.ts";
import { BackupError, isOf } from "../errors.ts";
import {
  type Child,
  childrenOf,
  type Graph,
  graphOf,
  isLater,
  linesOfFamily,
  orderAgainstLog,
} from "../graph/index.ts";
import type { Manifest } from "../types.ts";
import { type JobText, option, say } from "../wording.ts";

export interface StandbyPosition {
  readonly reached: ReachedPoint;
  /** The followed lineage. Only backups of its family can have writes that the standby lacks. */
  readonly lineage: string;
  /** The value of `--schedule`. */
  readonly schedule: string | undefined;
  /** Those that the standby's flags select. */
  readonly histories: readonly ArchivedHistory[];
}

interface Unreached {
  readonly warnings: readonly JobText[];
  /** Set if a promotion needs Force. */
  readonly problem?: BackupError;
}

/** The clusters of other names that have taken over from this history. */
export function successorsOf(graph: Graph, history: string, takeover?: HandoverNote): Child[] {
  const own = graph.own.contents.histories.find(({ id }) => id === history);
  if (own === undefined) return [];
  return childrenOf(graph, own, takeover).filter(({ isSuccessor }) => isSuccessor);
}

export const successorText = (child: Child): JobText =>
  say`${child.name} has already taken over from the source (${describeChild(child)}), and this standby lacks its writes. They are stored under ${option("cluster", child.name)}.`;

/**
 * Checks the source's own name for writes that the standby lacks. The `unrelated` histories have
 * other data, and do not count.
 */
export function beyondReach(
  graph: Graph,
  position: StandbyPosition,
  unrelated: readonly ArchivedHistory[],
): Unreached {
  const { reached, lineage, schedule } = position;
  const histories = position.histories.filter((it) => !unrelated.includes(it));
  const own = histories.find(({ id }) => id === reached.history);
  if (own === undefined) return { warnings: [] };
  const isOfUnrelated = ({ archive }: Manifest): boolean =>
    unrelated.some(({ id }) => archive?.histories.includes(id));
  const later = linesOfFamily(graph.lines, { lineage })
    .flatMap(({ backups }) => backups)
    .filter((it) => !isOfUnrelated(it) && hasOtherWrites(it, reached))
    .findLast((it) => orderAgainstLog(it, own, histories) === "Later");
  if (later !== undefined) {
    return unavailable(
      `The source ran on after its archive ended: the backup ${later.key} has revision ${later.revision}. ` +
        "To get those writes, restore that backup instead.",
    );
  }
  const { prefix, contents } = graph.own;
  const backups = contents.backups.filter((it) => !hasManifest(it) || !isOfUnrelated(it.manifest));
  const related = graphOf({ prefix, contents: { ...contents, histories, backups } });
  try {
    return { warnings: choose(related, {}, { lineage, schedule, acceptsCopy: true }).warnings };
  } catch (error) {
    // history-choice.ts handles diverged histories. A diverged cluster's backup has no write of the
    // standby's source.
    if (isOf(error, ["AmbiguousSource"]))
      return { warnings: ["Another cluster of the source's name was alive too."] };
    if (!isOf(error, ["TargetUnavailable"])) throw error;
    return beyondDamage(own, histories, reached);
  }
}

/**
 * Whether the backup may have writes that the standby lacks. In another log, as after a restore, a
 * lower revision may too.
 */
function hasOtherWrites(backup: Manifest, { history, revision }: ReachedPoint): boolean {
  const isOfSameLog = backup.possiblyStale || backup.archive?.histories.includes(history);
  return isOfSameLog ? backup.revision > revision : backup.revision !== revision;
}

/**
 * Damage in the archive blocks a promotion only if log lies beyond the standby's position. It may
 * have replayed the damaged part earlier.
 */
function beyondDamage(
  own: ArchivedHistory,
  histories: readonly ArchivedHistory[],
  { index, time }: ReachedPoint,
): Unreached {
  const unreached = histories.filter((history) =>
    history === own ? endOf(history).last > index : isLater(history, own),
  );
  const endMs = Math.max(0, ...unreached.map((it) => endOf(it).endMs));
  if (endMs === 0) return { warnings: [] };
  return unavailable(
    `The archive has log up to ${utcText(endMs)}, but a base or a segment before it is missing or damaged. ` +
      `The standby has the state of ${time}.`,
  );
}

const unavailable = (message: JobText): Unreached => ({
  warnings: [],
  problem: new BackupError("TargetUnavailable", message),
});
