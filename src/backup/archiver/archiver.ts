/**
 * `quoin backup archive`: stores a cluster's log until it gets a signal.
 *
 * The reader follows a member's Raft log, and its writer stores that log as segments. The upkeep
 * runs beside them.
 *
 * Terms: src/backup/archive/DESIGN.md#terms
 */

import { once } from "node:events";
import { messageOf } from "../../lib/caught.ts";
import { type ArchivePlace, writeStop } from "../archive/index.ts";
import type { ArchiverStatus } from "../archive-types.ts";
import { readTlsFiles } from "../cluster/choose-member.ts";
import { EpochWatch } from "../epochs/watch.ts";
import type { Job } from "../job.ts";
import { clusterPrefix } from "../object-keys.ts";
import type { ArchiveOptions } from "../options.ts";
import type { JobReport } from "../types.ts";
import { limitGarbage } from "./garbage.ts";
import { LogReader } from "./log-reader.ts";
import { Members } from "./members.ts";
import { logStatus, statusOf } from "./status.ts";
import { SuccessorWatch } from "./successor.ts";
import { Clocks } from "./times.ts";
import { Upkeep } from "./upkeep.ts";
import type { SegmentWriter } from "./writer.ts";

/** The job's destination must outlive its signal, because the last segment is stored after that. */
export async function runArchiver(
  options: ArchiveOptions,
  given: Job,
  collectGarbage: () => void,
  clocks = new Clocks(),
): Promise<JobReport> {
  const { destination, keys, logger } = given;
  // Mistakes in the flags end the program now. Later faults are retried, because they may be
  // transient.
  keys.assertMatching();
  if (options.tls !== undefined) readTlsFiles(options.tls);
  const ending = new AbortController();
  const job = { ...given, signal: AbortSignal.any([given.signal, ending.signal]) };
  // The members and the reader get this signal, not the job's. So they keep reading briefly after
  // SIGTERM.
  const { signal } = ending;
  const prefix = clusterPrefix(options.cluster.namespace, options.cluster.name);
  const onFrame = limitGarbage(collectGarbage, keys.encryption !== undefined);
  const store = { destination, keys, prefix, onFrame };
  using members = new Members(options, clocks, signal);
  const upkeep = new Upkeep(store, options, job);
  const reader = new LogReader(store, options, members, { logger, signal, upkeep });
  const successors = new SuccessorWatch();
  const epochs =
    options.pair && new EpochWatch({ destination, ...options.pair }, options.clusterId);
  const status = (): ArchiverStatus =>
    statusOf(reader, upkeep, members.clocks, {
      unproven: whyNoProofRuns(options, job),
      successor: epochs?.hasClusterEnded(successors.found?.cluster ?? "")
        ? undefined
        : successors.found,
      turn: epochs?.newest,
      epochProblem: epochs?.problem,
    });
  try {
    // A read of the storage that hangs must not delay the last segment.
    const following = reader.run();
    await Promise.race([
      given.signal.aborted || once(given.signal, "abort"),
      following,
      upkeep.run(reader, members),
      successors.run(store, options, reader, job),
      ...(epochs ? [epochs.run(job)] : []),
      logStatus(status, job, options.intervalMs),
    ]);
    await Promise.race([reader.linger(), following.catch(() => undefined)]);
  } finally {
    ending.abort();
    await Promise.all([reader.writer?.finish(), upkeep.runningBase]);
  }
  if (options.site !== undefined && reader.writer) await noteStop(store, reader.writer, job);
  const { lastRestorableTime, problem } = status();
  const stopped =
    lastRestorableTime === undefined
      ? "Stopped before the archive had a base."
      : `Stopped. The last restorable time is ${lastRestorableTime}.`;
  return {
    outcome: "Succeeded",
    message: problem === undefined ? stopped : `${stopped} The archiver was failing: ${problem}`,
    seconds: job.steps.seconds(),
  };
}

/** Only a new cluster of another site reads the note, so the command line stores none. */
async function noteStop(
  store: ArchivePlace,
  writer: SegmentWriter,
  { logger }: Job,
): Promise<void> {
  try {
    await writeStop(store, writer.history.id, writer.progress.stored);
  } catch (error) {
    logger.warn("cannot note that the archiver has stopped", { error: messageOf(error) });
  }
}

/** A proof replays segments that another run has encrypted, so it needs a private key. */
function whyNoProofRuns({ verify }: ArchiveOptions, { keys }: Job): ArchiverStatus["unproven"] {
  if (verify !== "Restore") return "NoDrill";
  const { encryption } = keys;
  const isLockedOut = encryption && keys.decryptionOf({ key: "", encryption }) !== "PrivateKey";
  return isLockedOut ? "NoPrivateKey" : undefined;
}
