/**
 * Waits for the next segments of a history.
 * Terms: src/backup/archive/DESIGN.md#terms
 */

import { utcText } from "../../lib/text/moment.ts";
import {
  type ArchivedHistory,
  type ArchiveStore,
  dueMsOf,
  pollSegments,
  type Segment,
} from "../archive/index.ts";
import type { ArchiveTarget } from "../archive-types.ts";
import { backOff } from "../interruption.ts";
import type { Job } from "../job.ts";

const pollMs = 1000;
/** An idle cluster's archiver pauses for up to five minutes. */
export const waitMsMax = 6 * 60_000;
/** A target time may be this far ahead of this machine's clock. */
const skewMs = 5000;

/**
 * Waits for the next segment of each history, until its deadline. Resolves to whether one of them
 * has grown.
 */
export async function waitForGrowth(
  store: ArchiveStore,
  histories: readonly ArchivedHistory[],
  job: Job,
): Promise<boolean> {
  for (const history of histories) {
    const untilMs = dueMsOf(history);
    const leftMs = untilMs - job.nowMs();
    if (leftMs <= 0 || leftMs > waitMsMax) continue;
    job.logger.info("waiting to see whether a cluster still archives; --history skips this", {
      history: history.id,
      until: utcText(untilMs),
    });
    const known = history.segments.at(-1);
    const isReached = (segment: Segment): boolean => segment !== known;
    const waiting = () => awaitSegment(store, history, { isReached, untilMs }, job);
    if (await job.steps.run("wait-for-log", waiting)) return true;
  }
  return false;
}

export interface SegmentWait {
  readonly isReached: (segment: Segment) => boolean;
  readonly untilMs: number;
}

/**
 * What to wait for, and until when, so that the log reaches the target. Undefined if the archive
 * cannot have the target soon.
 */
export function waitFor(
  { targetTime, targetRevision }: ArchiveTarget,
  history: ArchivedHistory,
  nowMs: number,
): SegmentWait | undefined {
  const writesMs = nowMs + 2 * (history.record?.intervalMs ?? 0) + skewMs;
  const within = (ms: number): number => Math.min(ms, nowMs + waitMsMax);
  if (targetRevision !== undefined)
    return { isReached: ({ revision }) => revision >= targetRevision, untilMs: within(writesMs) };
  const timeMs = Date.parse(targetTime ?? "");
  if (targetTime === undefined || timeMs > nowMs + skewMs) return undefined;
  const untilMs = within(Math.max(writesMs, dueMsOf(history)));
  return { isReached: ({ endMs }) => endMs >= timeMs, untilMs };
}

/** Resolves to true when such a segment is stored, and to false when the time is over. */
export async function awaitSegment(
  store: ArchiveStore,
  { id, segments }: ArchivedHistory,
  { isReached, untilMs }: SegmentWait,
  job: Job,
): Promise<boolean> {
  let newest = segments.at(-1);
  const isThere = (): boolean => newest !== undefined && isReached(newest);
  // It counts the pauses and does not read the clock again, so that a clock's jump does not change
  // the wait.
  for (let leftMs = untilMs - job.nowMs(); !isThere() && leftMs > 0; leftMs -= pollMs) {
    await backOff(pollMs, job.signal);
    newest = (await pollSegments(store, id, newest)).at(-1) ?? newest;
  }
  return isThere();
}
