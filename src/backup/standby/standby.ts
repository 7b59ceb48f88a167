/** `quoin backup standby`: follows the archive until it is promoted (src/backup/archive/DESIGN.md#standby). */

import { utcText } from "../../lib/moment.ts";
import { type ReachedPoint, type StandbyStatus, standbyStatusMessage } from "../archive-types.ts";
import { BackupError, isOf } from "../errors.ts";
import { throwIfInterrupted } from "../interruption.ts";
import { type Job, uriOf } from "../job.ts";
import { storeOf } from "../look-up/target.ts";
import type { StandbyOptions } from "../options.ts";
import { earlierRestore, lockOut, type RestoreMachine } from "../restore/member.ts";
import { finishMember, type ReplayedData } from "../restore/replay/finish.ts";
import { asArchiveError } from "../restore/replay/open.ts";
import type { JobReport } from "../types.ts";
import { Follower } from "./follower.ts";
import { impatient, PromotionFile, pause, StorageSilent } from "./promotion.ts";
import { type HeldState, Replica } from "./replica.ts";
import { ArchiveView } from "./view.ts";

/** Resolves to a restore's report. It keeps its state when it rejects, so the next run resumes. */
export async function standby(
  o: StandbyOptions,
  given: Job,
  machine: RestoreMachine,
): Promise<JobReport> {
  const earlier = await earlierRestore(o, given, machine);
  if (earlier !== undefined) return earlier;
  using file = new PromotionFile(o.promoteFile);
  // Without a state to promote, giving up would only begin the download again.
  const isHurried = (): boolean => file.asked === "Force" && replica.hasState;
  const job: Job = { ...given, destination: impatient(given.destination, isHurried) };
  await using replica = new Replica(o, job, machine);
  const run = new StandbyRun(o, job, replica, file);
  const timer = setInterval(() => run.logStatus(), Math.min(Math.max(o.intervalMs, 2000), 10_000));
  try {
    return await finishMember(o, await run.untilPromoted(), job, machine);
  } catch (error) {
    throw asArchiveError(error, job.signal);
  } finally {
    clearInterval(timer);
  }
}

const iso = (ms: number): string => new Date(ms).toISOString();

function reachedBy({ replay, note }: HeldState): ReachedPoint {
  const { index, revision } = replay.position;
  return { history: note.history, index, revision, time: iso(note.timeMs) };
}

class StandbyRun {
  readonly #o: StandbyOptions;
  readonly #job: Job;
  readonly #replica: Replica;
  readonly #file: PromotionFile;
  readonly #view: ArchiveView;
  readonly #follower: Follower;
  /** Why the last round failed. */
  #problem: string | undefined;
  /** Whether the last round found nothing to load. */
  #isWaiting = false;
  #isPromoting = false;
  #loggedState = "";

  constructor(o: StandbyOptions, job: Job, replica: Replica, file: PromotionFile) {
    this.#o = o;
    this.#job = job;
    this.#replica = replica;
    this.#file = file;
    this.#view = new ArchiveView(storeOf(o.source, job), o.source);
    this.#follower = new Follower(job, this.#view, replica, file);
  }

  async untilPromoted(): Promise<ReplayedData> {
    const [job, replica, view] = [this.#job, this.#replica, this.#view];
    this.logStatus();
    await replica.resume();
    view.lineage = replica.held?.note.manifest.lineage ?? view.lineage;
    for (;;) {
      const { changed } = this.#file;
      const begunMs = job.nowMs();
      const notes = await this.#round();
      this.#isPromoting = notes !== undefined;
      this.#isWaiting = replica.held === undefined;
      if (this.#status().state !== this.#loggedState) this.logStatus();
      if (notes !== undefined && replica.held !== undefined) return this.#data(replica.held, notes);
      await replica.checkpoint();
      // A promotion that waits for the source goes ahead as soon as the source is overdue.
      const isAwaiting = this.#file.asked !== undefined && view.growsUntilMs >= begunMs;
      const nextMs = begunMs + this.#o.intervalMs;
      const wakeMs = isAwaiting ? Math.min(nextMs, view.growsUntilMs + 1) : nextMs;
      await pause(Math.max(0, wakeMs - job.nowMs()), job.signal, changed);
      throwIfInterrupted(job.signal);
    }
  }

  /** One look at the storage. Resolves to the notes for the report if the promotion goes ahead. */
  async #round(): Promise<string[] | undefined> {
    const [view, { asked }] = [this.#view, this.#file];
    // The time is taken first, so that a segment that was due by then is in the listing.
    const lookedMs = this.#job.nowMs();
    const isOverdue = (): boolean => lookedMs > view.growsUntilMs;
    const isLastLook = asked === "Force" || (asked !== undefined && isOverdue());
    const isAmiss =
      this.#problem !== undefined ||
      isOverdue() ||
      view.histories.at(-1)?.id !== this.#replica.held?.note.history;
    try {
      await view.refresh(isLastLook ? "must" : isAmiss ? "amiss" : "none");
      await this.#follower.catchUp();
      this.#problem = undefined;
      const { held } = this.#replica;
      if (held === undefined || !isLastLook || this.#file.asked !== asked) return undefined;
      if (asked !== "Force" && !isOverdue()) return undefined;
      const alive = isOverdue() ? "" : "The archive was still growing, so the source may be alive.";
      return [alive, view.beyondReach(reachedBy(held))];
    } catch (error) {
      throwIfInterrupted(this.#job.signal);
      // After any other error, the replay has ended.
      if (!(error instanceof BackupError)) throw error;
      const hasState = this.#replica.held !== undefined;
      const isHopeless = isOf(error, ["KeyMissing", "AmbiguousSource", "NotEnoughSpace"]);
      if (isHopeless && !hasState) throw error;
      const { message } = error as BackupError;
      this.#problem = message;
      const wasForced = asked === "Force" || (error as unknown) instanceof StorageSilent;
      if (!hasState || !wasForced || this.#file.asked !== "Force") return undefined;
      return [`The promotion was forced, and newer writes may be missing. The cause: ${message}`];
    }
  }

  #data(held: HeldState, notes: readonly string[]): ReplayedData {
    const { catalog } = this.#view;
    const { replay, note } = held;
    return { replay, catalog, notes, base: note.manifest, reached: reachedBy(held) };
  }

  logStatus(): void {
    const status = this.#status();
    this.#loggedState = status.state;
    this.#job.logger.info(standbyStatusMessage, { status });
  }

  #status(): StandbyStatus {
    const { held } = this.#replica;
    const { endMs, growsUntilMs, store } = this.#view;
    const nowMs = this.#job.nowMs();
    const problem =
      this.#failure() ??
      this.#follower.mismatch ??
      (held && lockOut(this.#o, held.replay.state.auth.store.enabled)) ??
      (this.#isWaiting && held === undefined && this.#view.histories.every((it) => !it.windows[0])
        ? `${uriOf(store.destination, store.prefix)} has no archived log with a base yet.`
        : undefined);
    const always = { state: this.#state(), ...(problem !== undefined && { problem }) };
    if (held === undefined) return always;
    const { history, timeMs, provenTime } = held.note;
    const lagMs = Math.max(0, endMs - timeMs) + Math.max(0, nowMs - Math.max(growsUntilMs, timeMs));
    return {
      ...{ ...always, history, revision: held.replay.position.revision },
      ...{ replayedTime: iso(timeMs), lagSeconds: Math.round(lagMs / 1000) },
      ...(growsUntilMs > 0 && { growsUntil: utcText(growsUntilMs) }),
      ...(provenTime !== undefined && { provenTime }),
    };
  }

  #failure(): string | undefined {
    const isBlocked = this.#file.asked === "IfSourceStopped" && this.#replica.held !== undefined;
    if (this.#problem === undefined || !isBlocked) return this.#problem ?? this.#file.problem;
    return `${this.#problem} The promotion waits. Force promotes what the standby has.`;
  }

  #state(): StandbyStatus["state"] {
    if (this.#isPromoting) return "Promoting";
    if (this.#failure() !== undefined) return "Failing";
    if (this.#replica.held === undefined) return "Loading";
    const { asked } = this.#file;
    if (asked === undefined) return "Following";
    const grows = this.#job.nowMs() <= this.#view.growsUntilMs;
    return asked === "IfSourceStopped" && grows ? "AwaitingConsent" : "Promoting";
  }
}
