/**
 * `quoin backup hand-over`: closes a cluster for one standby
 * (src/backup/archive/DESIGN.md#handovers).
 *
 * The members replicate a record of the handover, and the storage has the standby's answer and the
 * outcome.
 */

import { quoinpb } from "../../client/archive/index.ts";
import {
  type ArchivePlace,
  historyIds,
  isClosed,
  pollSegments,
  readHandover,
  takeoverOf,
  takerOf,
} from "../archive/index.ts";
import { type HandoverStatus, handoverStatusMessage } from "../archive-types.ts";
import { BackupError, isOf } from "../errors.ts";
import { backOff } from "../interruption.ts";
import { type Job, uriOf } from "../job.ts";
import { storeOf } from "../look-up/target.ts";
import type { HandOverOptions } from "../options.ts";
import type { JobReport } from "../types.ts";
import { closedForAnother, type HandoverRecord, withRecord } from "./record.ts";

const { PREPARED, CLOSED } = quoinpb.HandoverPhase;
/** The pause between two polls grows with the time since the state last changed. */
const pauseMs = { min: 250, max: 5000 };
/** A wait is reported as a problem after this time. The status is also logged at least this often. */
const patienceMs = 10_000;

/** Resolves when the standby has taken over. It may be killed, and run again with the same ID. */
export async function handOver(options: HandOverOptions, job: Job): Promise<JobReport> {
  const run = new HandOver(options, job);
  try {
    return await withRecord(
      options,
      job,
      (record) => run.drive(record),
      (problem) => run.failed(problem),
    );
  } catch (error) {
    if (!isOf(error, ["Interrupted"])) throw error;
    const message = `Stopped by a signal, and the cluster may be closed. Run the command again to go on. To serve again, run \`quoin backup reopen\` with the same storage, endpoints and --id.`;
    throw new BackupError("Interrupted", message, { transient: true });
  }
}

class HandOver {
  readonly #options: HandOverOptions;
  readonly #job: Job;
  readonly #place: ArchivePlace;
  /** The last record of this handover that the members have shown. */
  #own: quoinpb.Handover | undefined;
  #state: HandoverStatus["state"] = "Preparing";
  /** By performance.now(). */
  #stateAt = performance.now();
  #logged = { text: "", at: 0 };

  constructor(options: HandOverOptions, job: Job) {
    this.#options = options;
    this.#job = job;
    this.#place = storeOf(options, job);
  }

  async drive(record: HandoverRecord): Promise<JobReport> {
    for (;;) {
      const found = await record.read();
      const state = isClosed(found) ? found : await this.#close(record, found);
      const report = state && (await this.#awaitOutcome(record, state));
      if (report !== undefined) return report;
      const waitMs = pauseMs.min + (performance.now() - this.#stateAt) / 50;
      await backOff(Math.min(waitMs, pauseMs.max), this.#job.signal);
    }
  }

  /**
   * Called when an attempt has failed. Once the members have closed, the storage alone can show the
   * takeover.
   */
  async failed(problem: string): Promise<JobReport | undefined> {
    this.#log(this.#state, problem);
    return await this.#report().catch(() => undefined);
  }

  /**
   * Takes the next step for a cluster that still serves. Resolves to the record once the cluster
   * has closed.
   *
   * It first announces the handover in the members' record, and then waits for the standby's
   * `ready` object. It closes the cluster only if that object answers the current announcement, by
   * its history and its index. Closing stops all clients, so it must not rest on an answer to
   * anything else.
   *
   * Say the handover is announced at index 10, and the archiver then begins a new history. The next
   * step announces it again, at index 20. If the answer to index 10 arrives after all, it does not
   * show that the standby follows the new history. An ID has only one answer, so the ID is refused,
   * and the cluster stays open.
   */
  async #close(
    record: HandoverRecord,
    state: quoinpb.Handover,
  ): Promise<quoinpb.Handover | undefined> {
    const { id, standby } = this.#options;
    const isPrepared = state.id === id && state.phase === PREPARED;
    const wasReplaced = this.#own !== undefined && this.#own.index !== state.index;
    if (!isPrepared && (state.id === id || wasReplaced)) throw this.#used();
    const ready = await readHandover(this.#place, id, "ready");
    if ((await readHandover(this.#place, id, "outcome")) !== undefined) {
      // A second run may have closed the cluster since `state` was read.
      if ((await record.read()).index !== state.index) return undefined;
      throw this.#used();
    }
    if (ready !== undefined) {
      const isAnswer = ready.history === state.history && ready.index === state.index;
      if (!isPrepared || !isAnswer) throw this.#used();
      if (state.standby !== standby) throw this.#forAnother(state);
      return await record.change(state, { phase: CLOSED });
    }
    const stored = await historyIds(this.#place);
    const histories = (await record.histories()).filter((it) => stored.includes(it));
    const [history] = histories;
    if (isPrepared && state.standby === standby && histories.includes(state.history)) {
      this.#own = state;
      this.#wait("Preparing", await this.#whyNotReady(histories, state));
    } else if (history === undefined) {
      const where = uriOf(this.#place.destination, this.#place.prefix);
      this.#log(
        "Preparing",
        `No archiver stores this cluster's log in ${where}. Start one. If one runs, give this command the same --cluster.`,
      );
    } else if (isPrepared && wasReplaced) {
      throw this.#used();
    } else {
      this.#own = await record.change(state, { phase: PREPARED, id, standby, history });
    }
    return undefined;
  }

  async #whyNotReady(histories: readonly string[], state: quoinpb.Handover): Promise<string> {
    const { id, standby } = state;
    return (await this.#isStored(histories, state))
      ? `The standby ${standby} has not answered. Check that it follows this archive, and that it is told to take over ${id}.`
      : "The archiver has not stored the announcement of the handover. Check its status.";
  }

  async #awaitOutcome(
    record: HandoverRecord,
    state: quoinpb.Handover,
  ): Promise<JobReport | undefined> {
    const { id, standby } = this.#options;
    if (state.id !== id || state.standby !== standby)
      throw state.id === id ? this.#forAnother(state) : closedForAnother(state);
    this.#own = state;
    if (this.#state === "Preparing") this.#log("Closed");
    const outcome = await readHandover(this.#place, id, "outcome");
    if (outcome !== undefined) {
      const report = await this.#report();
      if (report !== undefined) return report;
      const message = `The handover ${id} was voided, or its outcome is damaged, and the cluster is still closed. Reopen it.`;
      throw new BackupError("HandoverUsed", message);
    }
    if (this.#state === "Stored" || (await this.#isStored(await record.histories(), state))) {
      this.#wait("Stored", `The standby ${standby} has not taken over. Check its status.`);
    } else this.#wait("Closed", "The archiver has not stored the last entry. Check its status.");
    return undefined;
  }

  async #isStored(histories: readonly string[], { index }: quoinpb.Handover): Promise<boolean> {
    for (const history of histories)
      if ((await pollSegments(this.#place, history, { last: index })).length > 0) return true;
    return false;
  }

  async #report(): Promise<JobReport | undefined> {
    const outcome = await takeoverOf(this.#place, this.#own);
    if (outcome === undefined) return undefined;
    const { id, revision } = this.#own as quoinpb.Handover;
    return {
      outcome: "Succeeded",
      message: `Handed over to ${takerOf(outcome)} at revision ${revision}. This cluster stays closed. Move the clients.`,
      handover: { id, outcome: "Taken", revision },
      seconds: this.#job.steps.seconds(),
    };
  }

  #used(): BackupError {
    const message = `The handover ${this.#options.id} was used, voided or replaced by another. This run has closed nothing. Choose a new ID.`;
    return new BackupError("HandoverUsed", message);
  }

  #forAnother({ id, standby }: quoinpb.Handover): BackupError {
    const message = `The handover ${id} is for the standby ${standby}, and not for ${this.#options.standby}. This run has closed nothing. Name that standby, or choose a new ID.`;
    return new BackupError("HandoverUsed", message);
  }

  #wait(state: HandoverStatus["state"], problem: string): void {
    const isLong = state === this.#state && performance.now() - this.#stateAt > patienceMs;
    this.#log(state, isLong ? problem : undefined);
  }

  #log(state: HandoverStatus["state"], problem?: string): void {
    const now = performance.now();
    if (state !== this.#state) {
      this.#state = state;
      this.#stateAt = now;
    }
    const status: HandoverStatus = {
      state,
      ...(problem && { problem }),
      ...(state !== "Preparing" && this.#own && { revision: this.#own.revision }),
    };
    const text = JSON.stringify(status);
    if (text === this.#logged.text && now - this.#logged.at < patienceMs) return;
    this.#logged = { text, at: now };
    this.#job.logger[problem ? "warn" : "info"](handoverStatusMessage, { status });
  }
}
