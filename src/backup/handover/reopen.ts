/** `quoin backup reopen`: voids a handover, and lets its source serve again (src/backup/archive/DESIGN.md#handovers). */

import { quoinpb } from "../../client/archive/index.ts";
import {
  type ArchiveStore,
  claimHandover,
  type HandoverNote,
  isClosed,
  readArchive,
  readHandover,
  takerOf,
} from "../archive/index.ts";
import type { HandoverResult } from "../archive-types.ts";
import { BackupError } from "../errors.ts";
import { throwIfInterrupted } from "../interruption.ts";
import type { Job } from "../job.ts";
import { findRelatives } from "../look-up/relatives.ts";
import { storeOf } from "../look-up/target.ts";
import type { ReopenOptions } from "../options.ts";
import { warningField } from "../report.ts";
import { highestIn, raisedBump } from "../restore/bump.ts";
import type { JobReport } from "../types.ts";
import { rest } from "../wake.ts";
import { closedForAnother, type HandoverRecord, withRecord } from "./record.ts";

const { REOPENED } = quoinpb.HandoverPhase;
/** A storage retries for minutes, and clients are waiting. */
const patienceMs = 30_000;

/** It may be killed, and run again. */
export function reopen(o: ReopenOptions, job: Job): Promise<JobReport> {
  const failed = async (problem: string): Promise<undefined> =>
    void job.logger.warn("cannot reopen the cluster yet", { problem });
  return withRecord(o, job, (record) => attempt(o, job, record), failed);
}

async function attempt(o: ReopenOptions, job: Job, record: HandoverRecord): Promise<JobReport> {
  const { id } = o;
  const store = storeOf(o, job);
  const read = async (): Promise<quoinpb.Handover> => {
    const state = await record.read();
    if (isClosed(state) && state.id !== id) throw closedForAnother(state);
    return state;
  };
  await read();
  const outcome = await orFailure(claimHandover(store, id, "outcome", { says: "Voided" }), job);
  // A run of hand-over may have closed the cluster before it could see that outcome.
  const state = await read();
  const report = (
    result: HandoverResult["outcome"],
    { revision }: quoinpb.Handover,
    message: string,
    warning = "",
  ): JobReport => ({
    outcome: "Succeeded",
    message: `${message} ${warning}`.trim(),
    ...warningField([warning]),
    handover: { id, outcome: result, revision },
    seconds: job.steps.seconds(),
  });
  const said = outcome instanceof BackupError ? "Unknown" : outcome.says;
  const known = said === "Taken" || said === "Voided" ? said : "Unknown";
  const notInIt = `The cluster at these endpoints is open, and is in no handover ${id}.`;
  if (state.id !== id && outcome instanceof BackupError) {
    const warning = `That handover can still begin, because it could not be voided: ${outcome.message} Stop its hand-over command, or run this command again.`;
    return report("Unknown", state, notInIt, warning);
  }
  if (!isClosed(state)) {
    const isPrepared = state.id === id && state.phase !== REOPENED;
    const now = isPrepared ? await record.change(state, { phase: REOPENED }) : state;
    const message =
      state.id === id
        ? `The cluster is open, and the handover ${id} is over.`
        : `${notInIt} That ID cannot be used now.`;
    return report(isPrepared ? "Voided" : known, now, message);
  }
  const doubt = await doubtOf(store, state, outcome, job);
  const bump = doubt === undefined ? 0 : await bumpOf(o, store, state, job);
  const now = await record.change(state, { phase: REOPENED }, bump);
  const serves = `The cluster serves again, at revision ${now.revision}`;
  if (doubt === undefined)
    return report("Voided", now, `${serves}. No standby has taken over, and none can.`);
  const warning = `${doubt} If that cluster runs, stop it. This one lacks its writes.`;
  return report(known === "Taken" ? known : "Unknown", now, `${serves} (${bump} added).`, warning);
}

/** Why a standby may have taken over. Undefined if the storage proves that none has. */
async function doubtOf(
  store: ArchiveStore,
  state: quoinpb.Handover,
  outcome: HandoverNote | BackupError,
  job: Job,
): Promise<string | undefined> {
  const unknown = (why: string): string =>
    `Nothing shows whether ${state.standby || "a standby"} has taken over: ${why}`;
  if (outcome instanceof BackupError) return unknown(outcome.message);
  if (outcome.says === "Taken") return `The handover was taken by ${takerOf(outcome)}.`;
  if (outcome.says !== "Voided") return unknown("the stored outcome is damaged.");
  // Only the storage in which the standby has answered decides.
  const ready = await orFailure(readHandover(store, state.id, "ready"), job);
  if (ready instanceof BackupError) return unknown(ready.message);
  if (ready?.history === state.history) return undefined;
  return unknown(`${store.destination.uri} is not the storage of this handover.`);
}

/** It leads beyond the revisions that the standby has stored since. */
async function bumpOf(
  { revisionBump }: ReopenOptions,
  store: ArchiveStore,
  { revision }: quoinpb.Handover,
  job: Job,
): Promise<number> {
  const highest = async (): Promise<number> => {
    const catalog = await readArchive(store);
    const { found } = await findRelatives(store, catalog);
    return highestIn([catalog, ...found.map(({ contents }) => contents)]);
  };
  const seen = await orFailure(highest(), job);
  return seen instanceof BackupError ? revisionBump : raisedBump(revisionBump, revision, seen);
}

/** Resolves to the error if the storage fails or is silent. */
async function orFailure<T>(work: Promise<T>, { signal }: Job): Promise<T | BackupError> {
  const answered = new AbortController();
  const silence = rest(patienceMs, answered.signal).then(
    () => new BackupError("DestinationUnreachable", "the storage does not answer."),
  );
  try {
    return await Promise.race([work, silence]);
  } catch (error) {
    throwIfInterrupted(signal);
    if (error instanceof BackupError) return error;
    throw error;
  } finally {
    answered.abort();
  }
}
