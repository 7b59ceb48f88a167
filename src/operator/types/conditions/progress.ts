/** How far a backup, a restore or a joining member is. */

import { binarySize } from "../../../lib/text/sizes.ts";
import type { WorkProgress } from "../generated/status.ts";

/**
 * The operator reports work that has not advanced for this long. Callers scale the time with the
 * cluster's quota.
 */
export const standstillMs = 180_000;

/** `totalBytes` may be a guess, so it is never below `doneBytes`. */
export function measuredProgress(
  step: string,
  doneBytes: number,
  total: number,
  seconds: number,
): WorkProgress {
  const totalBytes = Math.max(total, doneBytes);
  if (!(doneBytes > 0)) return { step };
  // The first bytes include the time to connect, so their rate says nothing about the rest.
  if (doneBytes < totalBytes / 100 && seconds < 30) return { step, doneBytes, totalBytes };
  const remainingSeconds = Math.ceil((seconds * (totalBytes - doneBytes)) / doneBytes);
  return { step, doneBytes, totalBytes, remainingSeconds };
}

/** How much of the step is done, from 0 to 1. Undefined if the step has no figures. */
export function progressShare(progress: WorkProgress): number | undefined {
  const { doneEntries, totalEntries, doneBytes: done = doneEntries } = progress;
  const total = progress.totalBytes ?? totalEntries;
  return done === undefined || !total ? undefined : done / total;
}

/** Such as "upload: 120.0 MiB of 500.0 MiB, 24 %, about 40 s left". */
export function progressText(progress: WorkProgress): string {
  const { step, doneBytes, totalBytes = 0 } = progress;
  const share = progressShare(progress);
  if (share === undefined) return step;
  const figures =
    doneBytes === undefined
      ? `${progress.doneEntries} of ${progress.totalEntries} entries`
      : `${binarySize(doneBytes)} of ${binarySize(totalBytes)}`;
  const done = `${step}: ${figures}, ${Math.floor(100 * share + 1e-9)} %`;
  return done + estimateText(progress);
}

/** The part of `progressText` that changes even while the work stands still. */
function estimateText(progress: WorkProgress | undefined): string {
  const seconds = progress?.remainingSeconds;
  if (seconds === undefined) return "";
  const left = seconds < 120 ? `${seconds} s` : `${Math.round(seconds / 60)} min`;
  return `, about ${left} left`;
}

/** The form in which a message shows progress. */
export const progressSuffix = (progress: WorkProgress | undefined): string =>
  progress === undefined ? "" : ` (${progressText(progress)})`;
