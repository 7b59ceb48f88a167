/** Builds the archiver's status, and logs it. */

import type { Logger } from "../../ports/index.ts";
import { type ArchiverStatus, archiverStatusMessage } from "../archive-types.ts";
import { rest } from "../wake.ts";
import type { LogReader } from "./log-reader.ts";
import type { Clocks } from "./times.ts";
import type { Upkeep } from "./upkeep.ts";

const gapsMax = 5;
const problemLengthMax = 1000;
const pauseMs = { min: 2000, max: 10_000, atTerminal: 60_000 };

const timeOf = (ms: number): string => new Date(ms).toISOString();

export function statusOf(
  reader: LogReader,
  upkeep: Upkeep,
  clocks: Clocks,
  { unproven, successor }: { [K in "unproven" | "successor"]: ArchiverStatus[K] },
): ArchiverStatus {
  const { writer } = reader;
  const { timeLine } = upkeep;
  const problem = (writer?.problem ?? reader.problem)?.slice(0, problemLengthMax);
  const problems = reader.isHandedOver ? [] : [upkeep.rival, clocks.problem, upkeep.problem];
  const upkeepProblem = problems.filter(Boolean).join(" ");
  const isRestorable = writer !== undefined && upkeep.restorable === writer.history.id;
  const state = (): ArchiverStatus["state"] => {
    if (reader.isHandedOver) return "HandedOver";
    if (problem !== undefined) return reader.isUnsupported ? "Unsupported" : "Failing";
    if (!reader.isConfirmed || timeLine === undefined) return "Starting";
    return isRestorable ? "Archiving" : "TakingBase";
  };
  // Once its history has a base, the writer knows a later end than the time line.
  const lastRevision =
    (isRestorable && writer.stored.revision) || timeLine?.windows.at(-1)?.lastRevision;
  const hasStored = isRestorable && writer.stored.endMs > 0;
  const lastRestorableTime = hasStored ? timeOf(writer.stored.endMs) : timeLine?.lastRestorableTime;
  const completeMs = hasStored ? writer.completeMs : upkeep.completeMs;
  const { firstRestorableTime, gaps = [], proven, proofProblem } = timeLine ?? {};
  return {
    state: state(),
    ...(problem && { problem }),
    // A history that was only found may be another cluster's, and the times are not of it.
    ...(writer && { history: upkeep.history ?? writer.history.id }),
    ...(firstRestorableTime && { firstRestorableTime }),
    ...(lastRestorableTime && { lastRestorableTime }),
    ...(lastRestorableTime && completeMs !== undefined && { completeTime: timeOf(completeMs) }),
    ...(lastRevision && { lastRevision }),
    ...(upkeep.verifiedBaseMs && { verifiedBaseTime: timeOf(upkeep.verifiedBaseMs) }),
    ...(gaps.length > 0 && { gaps: gaps.slice(-gapsMax).reverse() }),
    ...(proven && { proven }),
    ...(proofProblem && { proofProblem }),
    ...(unproven && { unproven }),
    ...(successor && !reader.isHandedOver && { successor }),
    ...(upkeepProblem && { upkeepProblem: upkeepProblem.slice(0, problemLengthMax) }),
  };
}

/** Logs about once an interval, and sooner after a change. A terminal gets changes, and a line a minute. */
export async function logStatus(
  read: () => ArchiverStatus,
  { logger, signal }: { readonly logger: Logger; readonly signal: AbortSignal },
  intervalMs: number,
): Promise<void> {
  const everyMs = process.stderr.isTTY ? pauseMs.atTerminal : Math.min(intervalMs, pauseMs.max);
  let last = { gist: "", at: 0 };
  for (; !signal.aborted; await rest(pauseMs.min, signal)) {
    const status = read();
    const { state, problem, history, upkeepProblem, proofProblem, successor } = status;
    const gist = JSON.stringify([state, problem, history, upkeepProblem, proofProblem, successor]);
    if (gist === last.gist && performance.now() - last.at + pauseMs.min / 2 < everyMs) continue;
    last = { gist, at: performance.now() };
    const isWell = (problem ?? upkeepProblem ?? proofProblem ?? successor) === undefined;
    logger[isWell ? "info" : "warn"](archiverStatusMessage, { status });
  }
}
