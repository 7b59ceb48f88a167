/**
 * `quoin backup claim`: claims or confirms an epoch for members that the operator runs
 * (DESIGN.md#claims).
 */

import { BackupError } from "../errors.ts";
import type { PairEpoch } from "../graph/index.ts";
import type { Job } from "../job.ts";
import type { EpochClaimOptions } from "../options.ts";
import { resultOrStorageError } from "../storage/patience.ts";
import type { JobReport } from "../types.ts";
import { claimEpoch, type PastEpochs, takenText } from "./claim.ts";
import { describeNewest } from "./read.ts";

type ClaimJob = Pick<Job, "destination" | "nowMs" | "steps" | "signal">;

/**
 * The command gives up early on a silent storage. Clients may be waiting, and the operator offers a
 * consent only after a failure.
 */
export async function runClaim(options: EpochClaimOptions, job: ClaimJob): Promise<JobReport> {
  const report = await resultOrStorageError(attempt(options, job), job.signal);
  if (report instanceof BackupError) throw report;
  return report;
}

/** When a user chose the epoch's side. 0 if the epoch needed no user, as after a sync from Git. */
function chosenMs({ sourceHistory, handover, claim, claimedMs = 0 }: PairEpoch): number {
  const statedMs = Date.parse(claim?.chosenAt ?? "");
  // Only a standby's claim has `sourceHistory`, and without a handover it is that of a promotion.
  // A user has asked for every promotion, and did so before its claim was stored.
  if (sourceHistory && !handover) return Math.min(statedMs || claimedMs, claimedMs);
  return statedMs || 0;
}

function mayFollow(
  options: EpochClaimOptions,
  newest: PairEpoch,
  { all, hadEarlierEpoch }: PastEpochs,
): boolean {
  if (options.forcedAt !== undefined) {
    // The user started these members while the storage was down, so they claim their epoch late.
    // They may overtake another epoch only if they have had none before, and if no user has chosen
    // the other side since. This compares two machines' clocks. A wrong clock can change which side
    // gets the newest epoch, but never gives it to both.
    const forcedMs = Date.parse(options.forcedAt);
    // The chosen side may have claimed again without a user, so its earlier epochs count too.
    const isGivenUp =
      newest.side !== options.side &&
      all.some((epoch) => epoch.side === options.otherSide && chosenMs(epoch) > forcedMs);
    return !hadEarlierEpoch && !isGivenUp;
  }
  // --after is the last epoch, of either side, that these members may follow: the one that their
  // lookup saw, or the one that the user has consented to overtake.
  if (options.after !== undefined) return newest.number <= options.after;
  if (newest.side !== options.side) return false;
  // Members may start on volumes that an earlier cluster has left (adopted volumes). This side may
  // have replaced that cluster since, and its newest claim then has another token.
  return !options.isAdopted || (newest.claim?.token ?? options.token) === options.token;
}

async function attempt(
  options: EpochClaimOptions,
  { destination, nowMs, steps }: ClaimJob,
): Promise<JobReport> {
  const { side, otherSide, id, token, revision, bump } = options;
  const pair = { destination, side, otherSide };
  const chosenAt = options.forcedAt ?? options.chosenAt;
  const result = await claimEpoch(
    pair,
    { id, token, revision, bump, chosenAt, mayFollow: (...args) => mayFollow(options, ...args) },
    nowMs,
  );
  if (result.hasEpoch) {
    const { claimed } = result;
    const message = `${side} holds epoch ${claimed.number}.`;
    return { outcome: "Succeeded", message, claimed, seconds: steps.seconds() };
  }
  return {
    outcome: "Failed",
    // Released names call an epoch a turn.
    reason: "TurnTaken",
    message: takenText(result.epochs),
    ...(result.claimed && { claimed: result.claimed }),
    rival: await describeNewest(pair, result.epochs, options.clusterId),
    seconds: steps.seconds(),
  };
}
