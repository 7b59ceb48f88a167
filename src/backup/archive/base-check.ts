/** Checks a base against the stored log (src/backup/archive/DESIGN.md#identity). */

import { utcText } from "../../lib/text/moment.ts";
import type { quoinpb } from "../../proto/index.ts";
import { BackupError, isDamage, isOf } from "../errors.ts";
import type { ArchiveBase, ArchivedHistory } from "./contents.ts";
import { decodeFrame, SegmentDamage } from "./frames.ts";
import type { ArchiveStore, Segment } from "./names.ts";
import { toleranceMs } from "./origin.ts";
import {
  areDifferent,
  type EntryName,
  entryIn,
  framesOf,
  type HistoryLog,
  pollSegments,
  readBatches,
} from "./read.ts";

/** What the log says about an entry. */
interface LoggedEntry {
  readonly name?: EntryName | undefined;
  readonly mark?: quoinpb.Mark | undefined;
}

/**
 * Checks that a base can be used with this history's log, and for `targetTime`.
 *
 * A manifest names the histories for which its member had a hold, but that is no proof. For
 * example, a member is saved at entry 120, while the archive ends at entry 100. Its data directory
 * is then rolled back to a copy from entry 100. The member still has the hold, and commits
 * other entries 101 to 130, perhaps in the same term. The archiver stores those. A replay of
 * entries 121 to 130 on that base would give a state that the cluster never had. So the base's last
 * entry is compared with the stored one by term, checksum and revision.
 *
 * Resolves to true if the checksums prove the match, and to false if either checksum is unknown.
 * Rejects with InvalidSnapshot if the base is of another log, and with TargetUnavailable if it may
 * hold a write from after `targetTime`.
 */
export async function checkBase(
  store: ArchiveStore,
  history: ArchivedHistory,
  base: ArchiveBase,
  targetTime?: string,
): Promise<boolean> {
  const targetMs = targetTime === undefined ? undefined : Date.parse(targetTime);
  const { key, revision, archive, startTime } = base.manifest;
  const { name, mark } = await lookUpEntry(store, history, base.index);
  const isOtherRevision = mark?.index === base.index && ![0, revision].includes(mark.revision);
  if (isOtherRevision || (name !== undefined && areDifferent(name, { ...base, ...archive }))) {
    throw new BackupError(
      "InvalidSnapshot",
      `${key} is no base of history ${history.id}: it has another entry ${base.index}, as after a ` +
        "rollback of a member's data directory. It can be restored by its key alone.",
    );
  }
  if (targetMs !== undefined && mark !== undefined && mark.latestMs > targetMs) {
    // The mark ends after the target, so only the base's own time can show that its entry came
    // earlier. That time must be the member's. The Job's clock is accepted only if the mark's start
    // is unknown.
    const isTimeTrusted = archive?.timeMs !== undefined || mark.earliestMs === 0;
    // A stretch begins at its first base's time, by the clock of that base's member. The mark may
    // come from another member's clock, so the first base gets the usual tolerance.
    const isFirst = history.stretches.some(({ bases }) => bases[0]?.manifest.key === key);
    if (mark.earliestMs > targetMs + (isFirst ? toleranceMs : 0) || !isTimeTrusted) {
      throw new BackupError(
        "TargetUnavailable",
        `${key} has writes up to ${utcText(mark.latestMs)}, which is after the target.`,
      );
    }
  }
  // If the Job started after the target, either the member's clock was behind or the Job's was
  // ahead. Only the log can decide: if a later entry was surely applied by the target, so was the
  // base's.
  const isSure = mark !== undefined && targetMs !== undefined && mark.latestMs <= targetMs;
  if (targetMs !== undefined && !isSure && mayBeLater(base, targetTime)) {
    const canReadLog = !base.manifest.encryption || store.keys.hasPrivateKeys;
    if (canReadLog && (await lastSureIndex(store, history, base, targetMs)) === 0) {
      throw new BackupError(
        "TargetUnavailable",
        `The clocks disagree about ${key}: it was taken between ${utcText(base.timeMs)} and ${startTime}, ` +
          `so it may have writes from after the target. To accept that, restore to its revision ${revision}.`,
      );
    }
  }
  return !!name?.checksum && !!archive?.checksum;
}

/** The last entry after `after` that was surely applied by `timeMs`. All earlier ones were too. 0 if there is none. */
export async function lastSureIndex(
  store: ArchiveStore,
  history: HistoryLog,
  after: EntryName,
  timeMs: number,
): Promise<number> {
  const { segments } = history;
  const through = (segments.find(({ endMs }) => endMs >= timeMs) ?? segments.at(-1))?.last ?? 0;
  let index = 0;
  try {
    for await (const { marks } of readBatches(store, history, after, through)) {
      const sure = marks.findLast((it) => it.index > after.index && it.latestMs <= timeMs);
      index = sure?.index ?? index;
      if (marks.some(({ earliestMs }) => earliestMs > timeMs)) break;
    }
  } catch (error) {
    // Log that cannot be read proves nothing.
    if (!isDamage(error) && !isOf(error, ["TargetUnavailable", "KeyMissing"])) throw error;
  }
  return index;
}

async function lookUpEntry(
  store: ArchiveStore,
  history: ArchivedHistory,
  index: number,
): Promise<LoggedEntry> {
  const { start } = history.record ?? {};
  if (start?.index === index && start.checksum !== 0) return { name: start };
  const seen = new Set<string>();
  let found: LoggedEntry = {};
  const nextWithEntry = (segments: readonly Segment[]): Segment | undefined => {
    const left = segments.filter(({ key }) => !seen.has(key));
    // A segment that begins right after the entry lacks it, but its header names it.
    return (
      left.find(({ after, last }) => after < index && index <= last) ??
      (found.name ? undefined : left.find(({ after }) => after === index))
    );
  };
  let { segments } = history;
  for (
    let segment = nextWithEntry(segments);
    segment && !found.mark;
    segment = nextWithEntry(segments)
  ) {
    seen.add(segment.key);
    try {
      for await (const entry of readEntryFrom(store, history, segment, index)) found = entry;
    } catch (error) {
      // A restore does not need the log before its base.
      if (isOf(error, ["ArtifactMissing"]))
        segments = await pollSegments(store, history.id, { last: index });
      else if (!(error instanceof SegmentDamage || isOf(error, ["KeyMissing", "ArtifactArchived"])))
        throw error;
    }
  }
  return found;
}

/** Yields what the clear header says, and then what the body adds. */
async function* readEntryFrom(
  store: ArchiveStore,
  history: ArchivedHistory,
  segment: Segment,
  index: number,
): AsyncGenerator<LoggedEntry> {
  for await (const frame of framesOf(store, history, segment)) {
    const { after, last } = frame.header;
    if (after.index === index) return yield { name: after };
    if (last.index < index) continue;
    if (last.index === index) yield { name: last };
    const batches = await decodeFrame(segment.key, frame, store.keys);
    const batch = batches.find((it) => it.entries.length > 0 && (it.last?.index ?? 0) >= index);
    const mark = batch?.marks.find((it) => it.index >= index);
    return yield { name: batch && entryIn(batch, index), mark };
  }
}

/**
 * Whether the base's Job started after the target. If the member's clock was behind, the base is
 * dated too early, and only the Job's clock shows that.
 */
export const mayBeLater = ({ manifest }: ArchiveBase, targetTime = ""): boolean =>
  Date.parse(manifest.startTime) > Date.parse(targetTime) + toleranceMs;
