/** Builds the archiver's status, and logs it. */

import type { Logger } from "../../ports/index.ts";
import { type ArchiverStatus, archiverStatusMessage } from "../archive-types.ts";
import type { LogReader } from "./log-reader.ts";
import type { Clocks } from "./times.ts";
import type { Upkeep } from "./upkeep.ts";
import { rest } from "../wake.ts";

const gapsMax = 5;
const problemLengthMax = 1000;
const pauseMs = { min: 2000, max: 10_000, atTerminal: 60_000 };

const timeOf = (ms: number): string => new Date(ms).toISOString();

export function statusOf(
  reader: LogReader,
  upkeep: Upkeep,
  clocks: Clocks,
  unproven: ArchiverStatus["unproven"],
): ArchiverStatus {
  const { writer } = reader;
  const line = upkeep.timeLine;
  const problem = (writer?.problem ?? reader.problem)?.slice(0, problemLengthMax);
  const isRestorable = writer !== undefined && upkeep.restorable === writer.history.id;
  let state: ArchiverStatus["state"] = isRestorable ? "Archiving" : "TakingBase";
  if (!reader.isConfirmed || line === undefined) state = "Starting";
  if (problem !== undefined) state = reader.isUnsupported ? "Unsupported" : "Failing";
  const upkeepProblem = [upkeep.rival, clocks.problem, upkeep.problem].filter(Boolean).join(" ");
  const lastRevision =
    (isRestorable && writer.stored.revision) || line?.windows.at(-1)?.lastRevision;
  const ends = isRestorable && writer.stored.endMs > 0;
  const last = ends ? timeOf(writer.stored.endMs) : line?.lastRestorableTime;
  const completeMs = ends ? writer.completeMs : upkeep.completeMs;
  return {
    state,
    ...(problem && { problem }),
    // A history that was only found may be another cluster's, and the times are not of it.
    ...(writer && { history: upkeep.history ?? writer.history.id }),
    ...(line?.firstRestorableTime && { firstRestorableTime: line.firstRestorableTime }),
    ...(last && { lastRestorableTime: last }),
    ...(last && completeMs !== undefined && { completeTime: timeOf(completeMs) }),
    ...(lastRevision && { lastRevision }),
    ...(line?.gaps.length && { gaps: line.gaps.slice(-gapsMax).reverse() }),
    ...(line?.proven && { proven: line.proven }),
    ...(line?.proofProblem && { proofProblem: line.proofProblem }),
    ...(unproven && { unproven }),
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
    const { state, problem, history, upkeepProblem, proofProblem } = status;
    const gist = JSON.stringify([state, problem, history, upkeepProblem, proofProblem]);
    if (gist === last.gist && performance.now() - last.at + pauseMs.min / 2 < everyMs) continue;
    last = { gist, at: performance.now() };
    const isWell = (problem ?? upkeepProblem ?? proofProblem) === undefined;
    logger[isWell ? "info" : "warn"](archiverStatusMessage, { status });
  }
}
