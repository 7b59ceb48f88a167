/**
 * Builds the archiver's status, and logs it.
 * Terms: src/backup/archive/DESIGN.md#terms
 */

import type { Logger } from "../../ports/index.ts";
import { type ArchiverStatus, archiverStatusMessage, reportedGapsMax } from "../archive-types.ts";
import { sleepUnlessAborted } from "../wake.ts";
import { cutSpans, joined, spansOf, Wording } from "../wording.ts";
import type { LogReader } from "./log-reader.ts";
import type { Clocks } from "./times.ts";
import type { Upkeep } from "./upkeep.ts";
import type { SegmentWriter } from "./writer.ts";

const problemLengthMax = 1000;
const pauseMs = { min: 2000, max: 10_000, atTerminal: 60_000 };

const lossProblem =
  "The storage has lost the earlier archive, and perhaps all earlier backups. Find out what has deleted them.";

const timeOf = (ms: number): string => new Date(ms).toISOString();

const archivingProblem = (reader: LogReader): string | undefined =>
  (reader.writer?.problem ?? reader.problem)?.slice(0, problemLengthMax);

/** The writer, once its history has a base from which it can be restored. */
const restorableWriter = ({ writer }: LogReader, upkeep: Upkeep): SegmentWriter | undefined =>
  writer?.history.id === upkeep.restorableHistory ? writer : undefined;

function stateOf(reader: LogReader, upkeep: Upkeep): ArchiverStatus["state"] {
  if (reader.isHandedOver) return "HandedOver";
  if (archivingProblem(reader) !== undefined)
    return reader.isUnsupported ? "Unsupported" : "Failing";
  if (!reader.isConfirmed || upkeep.timeLine === undefined) return "Starting";
  return restorableWriter(reader, upkeep) === undefined ? "TakingBase" : "Archiving";
}

/** How far a restore can reach. The upkeep knows that as of its last poll, and the writer as of now. */
function restorableEnd(reader: LogReader, upkeep: Upkeep) {
  const { timeLine, completeMs } = upkeep;
  const writer = restorableWriter(reader, upkeep);
  const revision = writer?.progress.stored.revision || timeLine?.windows.at(-1)?.lastRevision;
  if (writer !== undefined && writer.progress.stored.endMs > 0)
    return {
      revision,
      time: timeOf(writer.progress.stored.endMs),
      completeMs: writer.progress.completeMs,
    };
  return { revision, time: timeLine?.lastRestorableTime, completeMs };
}

/** What the archiver's other loops and its options add to the status. */
interface OtherFacts {
  readonly unproven: ArchiverStatus["unproven"];
  readonly successor: ArchiverStatus["successor"];
  readonly turn: ArchiverStatus["turn"];
  readonly epochProblem: string | undefined;
}

export function statusOf(
  reader: LogReader,
  upkeep: Upkeep,
  clocks: Clocks,
  { unproven, successor, turn, epochProblem }: OtherFacts,
): ArchiverStatus {
  const { writer } = reader;
  const problem = archivingProblem(reader);
  const problems = reader.isHandedOver
    ? []
    : [
        upkeep.lost && lossProblem,
        epochProblem,
        upkeep.restoreWarning,
        clocks.problem,
        upkeep.problem,
        upkeep.coldWarning,
      ];
  const upkeepProblem = joined(problems);
  const end = restorableEnd(reader, upkeep);
  const { firstRestorableTime, gaps: stored = [], proven, proofProblem } = upkeep.timeLine ?? {};
  const gaps = upkeep.lost ? [upkeep.lost, ...stored] : stored;
  return {
    state: stateOf(reader, upkeep),
    ...(problem && { problem }),
    // Without a writer, a history in the storage may be another cluster's, so none is named.
    ...(writer && { history: upkeep.history ?? writer.history.id }),
    ...(firstRestorableTime && { firstRestorableTime }),
    ...(end.time && { lastRestorableTime: end.time }),
    ...(end.time && end.completeMs !== undefined && { completeTime: timeOf(end.completeMs) }),
    ...(end.revision && { lastRevision: end.revision }),
    ...(upkeep.verifiedBaseMs && { verifiedBaseTime: timeOf(upkeep.verifiedBaseMs) }),
    ...(gaps.length > 0 && { gaps: gaps.slice(-reportedGapsMax).reverse() }),
    ...(proven && { proven }),
    ...(proofProblem && { proofProblem }),
    ...(unproven && { unproven }),
    ...(upkeep.restoreWarning && !reader.isHandedOver && { hasRestoreProblem: true }),
    ...(successor && !reader.isHandedOver && { successor }),
    ...(turn && { turn }),
    ...(upkeepProblem && { upkeepProblem: String(upkeepProblem).slice(0, problemLengthMax) }),
    ...(upkeepProblem instanceof Wording && {
      upkeepFacts: cutSpans(spansOf(upkeepProblem), problemLengthMax),
    }),
  };
}

/** Logs about once an interval, and sooner after a change. A terminal gets changes, and a line a minute. */
export async function logStatus(
  read: () => ArchiverStatus,
  { logger, signal }: { readonly logger: Logger; readonly signal: AbortSignal },
  intervalMs: number,
): Promise<void> {
  const everyMs = process.stderr.isTTY ? pauseMs.atTerminal : Math.min(intervalMs, pauseMs.max);
  let last = { summary: "", at: 0 };
  for (; !signal.aborted; await sleepUnlessAborted(pauseMs.min, signal)) {
    const status = read();
    const { state, problem, history, upkeepProblem, proofProblem, successor, turn } = status;
    const summary = JSON.stringify([
      state,
      problem,
      history,
      upkeepProblem,
      proofProblem,
      successor,
      turn,
    ]);
    // Rounds to the nearest pause, so that a timer that fires early does not delay the line.
    const isDue = performance.now() - last.at + pauseMs.min / 2 >= everyMs;
    if (summary === last.summary && !isDue) continue;
    last = { summary, at: performance.now() };
    const isHealthy = (problem ?? upkeepProblem ?? proofProblem ?? successor) === undefined;
    logger[isHealthy ? "info" : "warn"](archiverStatusMessage, { status });
  }
}
