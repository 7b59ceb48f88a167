/** Measures ages so that one wrong clock cannot make everything old. Does no I/O. */

import { type ArchivedHistory, recordedEnd } from "../archive/index.ts";
import { beginMsOf, endMsOf, type Line } from "../graph/index.ts";
import type { Manifest } from "../types.ts";

/** Backups and merged segments may be this far apart without any fault. */
const ordinaryStepMs = 2 * 3_600_000;

/**
 * The time from which a rule that keeps the last `spanMs` counts ages. It may be earlier than
 * `nowMs`.
 *
 * A clock that jumps ahead leaves one large step among the stored times, and so does a real pause.
 * If all programs share that clock, nothing distinguishes the two. So the largest step counts only
 * as much as the second largest.
 *
 * Say backups are taken daily and kept for a week, and the clock jumps a year ahead. By that clock
 * all of them have expired. Here the year counts as one day, so only the oldest expires. The price
 * is that after a real pause of a year, the old backups stay for up to another week.
 */
export function nowWithoutJumpMs(
  storedMs: readonly number[],
  nowMs: number,
  spanMs: number,
  stepMsMin = ordinaryStepMs,
): number {
  let largest = 0;
  let second = Math.min(stepMsMin, ordinaryStepMs);
  const excess = (): number => Math.max(0, largest - second);
  let later = nowMs;
  for (const ms of storedMs.filter((it) => it < nowMs).sort((a, b) => b - a)) {
    second = Math.max(second, Math.min(largest, later - ms));
    largest = Math.max(largest, later - ms);
    later = ms;
    if (nowMs - ms - excess() >= spanMs) break;
  }
  return nowMs - excess();
}

/** Whether the retention of this schedule, and no other, deletes the backup. */
export const isOwnedBy = (owner: string | undefined, { schedule, archive }: Manifest): boolean =>
  schedule === owner && (schedule !== undefined || archive?.extra === true);

/**
 * The present without a clock's jump, as these lines show it by the backups of the schedule, and by
 * the ends of their logs. A backup by hand does not count, and neither does a log that has not grown
 * between those backups. They may never expire, so the step after them would always pass for a jump.
 */
export function presentMsOf(
  lines: readonly Line[],
  schedule: string | undefined,
  nowMs: number,
  spanMs: number,
): number {
  const backups = lines.flatMap((it) => it.backups).filter((it) => isOwnedBy(schedule, it));
  const dated = backups.length > 0 ? backups : lines.map(({ newest }) => newest);
  const hasEnded = ({ id }: ArchivedHistory): boolean =>
    backups.length > 1 &&
    new Set(backups.map((it) => recordedEnd(it.origin, id)?.endMs)).size === 1;
  const logs = lines
    .flatMap((it) => it.histories)
    .filter((it) => it.segments.length > 0 && !hasEnded(it));
  return nowWithoutJumpMs([...dated.map(beginMsOf), ...logs.map(endMsOf)], nowMs, spanMs);
}
