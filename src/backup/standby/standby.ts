/**
 * `quoin backup standby`: follows the archive until it is promoted
 * (src/backup/archive/DESIGN.md#standby).
 */

import { utcText } from "../../lib/text/moment.ts";
import {
  type ClaimedEpoch,
  type ReachedPoint,
  type StandbyReason,
  type StandbyStatus,
  standbyStatusMessage,
} from "../archive-types.ts";
import { BackupError, isOf } from "../errors.ts";
import { graphOf, isLater } from "../graph/index.ts";
import { throwIfInterrupted } from "../interruption.ts";
import { type Job, uriOf } from "../job.ts";
import { findRelatives, type Relatives } from "../look-up/relatives.ts";
import { storeOf } from "../look-up/target.ts";
import type { StandbyOptions } from "../options.ts";
import { bumpFor, highestIn } from "../restore/bump.ts";
import { earlierRestore, lockOutProblem, type RestoreMachine } from "../restore/member.ts";
import { finishMember, type ReplayedData, unprovenBase } from "../restore/replay/finish.ts";
import { asArchiveError } from "../restore/replay/open.ts";
import type { JobReport } from "../types.ts";
import { sleepUnlessAborted } from "../wake.ts";
import { type JobText, say, Wording } from "../wording.ts";
import { afterFailure, type Decision, decide, isFinalPoll, type RoundFacts } from "./decision.ts";
import { Follower } from "./follower.ts";
import { SourceGrowth } from "./growth.ts";
import { type Missed, MissedWrites } from "./missed.ts";
import {
  consumePromotionFile,
  type ImpatientDestination,
  impatient,
  PromotionFile,
  readConsentTime,
  StorageSilent,
} from "./promotion.ts";
import { successorsOf, successorText } from "./reach.ts";
import { type LoadedState, Replica } from "./replica.ts";
import { Takeover } from "./takeover.ts";
import { slownessOf, TakeoverChecks } from "./takeover-checks.ts";
import { ArchiveView } from "./view.ts";

type StandbyJob = Job & { readonly destination: ImpatientDestination };

/** A storage retries for minutes, and the status must not wait for that. */
const slowStorageMs = 15_000;
/**
 * How long the source may go on archiving after IfSourceStopped. That leaves time to stop it. A
 * request that stayed longer would promote the standby at any later pause of the archiver.
 */
const requestLifeMs = 5 * 60_000;
const storageFailures = [
  "DestinationUnreachable",
  "DestinationFailed",
  "AccessDenied",
  "BucketMissing",
] as const;

/** Resolves to a restore's report. It keeps its state when it rejects, so the next run resumes. */
export async function standby(
  options: StandbyOptions,
  given: Job,
  machine: RestoreMachine,
): Promise<JobReport> {
  const earlier = await earlierRestore(options, given, machine);
  const promoted = (report: JobReport): JobReport => ({
    ...report,
    message: `${report.message} ${consumePromotionFile(options.promoteFile)}`.trim(),
  });
  if (earlier !== undefined) return promoted(earlier);
  const takeoverChecks = new TakeoverChecks(options, machine, given.signal);
  using file = new PromotionFile(options.promoteFile, options.name, given.nowMs());
  // Under Force, the standby gives up on a silent storage after a few seconds. Without a state to
  // promote, that would only begin the download again.
  const isHurried = (): boolean => file.asked === "Force" && replica.hasState;
  const job: StandbyJob = { ...given, destination: impatient(given.destination, isHurried) };
  await using replica = new Replica(options, job, machine);
  const run = new StandbyRun(options, job, replica, file, takeoverChecks);
  const timer = setInterval(
    () => run.logStatus(),
    Math.min(Math.max(options.intervalMs, 2000), 10_000),
  );
  try {
    const report = await finishMember(options, await run.untilPromoted(), job, machine);
    return promoted({ ...report, ...(run.claimed && { claimed: run.claimed }) });
  } catch (error) {
    // A standby that is stopped beside a live source must leave no request for the next one.
    if (given.signal.aborted) run.lapseRequest(0);
    throw asArchiveError(error, job.signal);
  } finally {
    clearInterval(timer);
  }
}

const iso = (ms: number): string => new Date(ms).toISOString();

const summaryOf = ({ state, problem, source, lacks, promotionLapsed }: StandbyStatus): string =>
  `${state} ${source} ${problem} ${lacks} ${promotionLapsed}`;

interface StandbyProblem {
  readonly reason: BackupError["code"] | StandbyReason;
  readonly text: JobText;
}

const problemOf = (
  reason: StandbyProblem["reason"],
  text: JobText | undefined,
): StandbyProblem | undefined => (text === undefined ? undefined : { reason, text });

function reachedBy({ replay, metadata }: LoadedState): ReachedPoint {
  const { index, revision } = replay.position;
  return { history: metadata.history, index, revision, time: iso(metadata.timeMs) };
}

class StandbyRun {
  readonly #options: StandbyOptions;
  readonly #job: StandbyJob;
  readonly #replica: Replica;
  readonly #file: PromotionFile;
  readonly #takeoverChecks: TakeoverChecks;
  readonly #view: ArchiveView;
  readonly #follower: Follower;
  readonly #takeover: Takeover;
  readonly #missedWrites: MissedWrites;
  readonly #growth = new SourceGrowth();
  /**
   * The stored writes that a promotion would leave behind. Undefined until a round has ended with a
   * state. A failure of the storage keeps the last result.
   */
  #missed: Missed | undefined;
  /** Why the last round failed. */
  #problem: BackupError | undefined;
  /** The message for the status, if the last round was too slow for a handover. */
  #slowness: string | undefined;
  /** Whether the last round found nothing to load. */
  #isWaiting = false;
  /** When the last round began that has ended, by performance.now(). */
  #polledAt = 0;
  /**
   * The other names that a restore or a promotion links to the source's. Set if the last round has
   * read them.
   */
  #relatives: Relatives | undefined;
  #isPromoting = false;
  #isStorageFailing = false;
  #loggedSummary = "";

  constructor(
    options: StandbyOptions,
    job: StandbyJob,
    replica: Replica,
    file: PromotionFile,
    takeoverChecks: TakeoverChecks,
  ) {
    this.#options = options;
    this.#job = job;
    this.#replica = replica;
    this.#takeoverChecks = takeoverChecks;
    this.#file = file;
    this.#view = new ArchiveView(storeOf(options.source, job), options.source);
    this.#missedWrites = new MissedWrites(this.#view);
    this.#follower = new Follower(job, this.#view, replica, file, options);
    this.#takeover = new Takeover(this.#view, replica, takeoverChecks, options, job.nowMs);
  }

  get claimed(): ClaimedEpoch | undefined {
    return this.#takeover.claimed;
  }

  async untilPromoted(): Promise<ReplayedData> {
    const job = this.#job;
    const replica = this.#replica;
    const view = this.#view;
    this.logStatus();
    await replica.resume();
    const { asked, awaited } = this.#file;
    if (replica.loaded === undefined && asked !== undefined && awaited === undefined) {
      const { promoteFile: file } = this.#options;
      job.logger.warn("a promotion is already asked for; delete the file if it is left over", {
        file,
      });
    }
    view.lineage = replica.loaded?.metadata.manifest.lineage ?? view.lineage;
    for (;;) {
      const { changed } = this.#file;
      const begunAt = performance.now();
      const notes = await this.#round(begunAt);
      if (notes === undefined) {
        this.#watchSource(begunAt);
        await this.#findMissed(begunAt);
      }
      this.#polledAt = begunAt;
      this.#isPromoting = notes !== undefined;
      this.#isWaiting = replica.loaded === undefined;
      if (summaryOf(this.#status()) !== this.#loggedSummary) this.logStatus();
      if (notes !== undefined && replica.loaded !== undefined)
        return await this.#data(replica.loaded, notes);
      const intervalMs = this.#intervalMs();
      await replica.checkpoint(intervalMs);
      // A promotion that waits for the source goes ahead as soon as the source is overdue.
      const isAwaiting = this.#file.asked !== undefined && this.#aliveUntilAt >= begunAt;
      const nextAt = begunAt + intervalMs;
      const wakeAt = isAwaiting ? Math.min(nextAt, this.#aliveUntilAt + 1) : nextAt;
      await sleepUnlessAborted(Math.max(0, wakeAt - performance.now()), job.signal, changed);
      throwIfInterrupted(job.signal);
    }
  }

  #watchSource(polledAt: number): void {
    const { loaded } = this.#replica;
    if (loaded === undefined || this.#isStorageFailing) return;
    this.#growth.note(polledAt, this.#view.endsOf(loaded.metadata.history));
    this.lapseRequest(requestLifeMs);
  }

  /** Ends a waiting IfSourceStopped, if the source was still alive `lifeMs` after it. */
  lapseRequest(lifeMs: number): void {
    if (this.#isPromoting) return;
    const advice = this.#file.lapseIfBefore(this.#growth.aliveAt - lifeMs);
    if (advice === undefined) return;
    this.#job.logger.warn("the promotion has lapsed, because the source went on archiving", {
      advice,
    });
  }

  #intervalMs(): number {
    const { awaited } = this.#file;
    const isRefused = this.#problem !== undefined && !this.#isStorageFailing;
    if (awaited === undefined || isRefused) return this.#options.intervalMs;
    return this.#takeover.pollMs(awaited);
  }

  /** Until then, by performance.now(), the source counts as alive, and IfSourceStopped waits. */
  get #aliveUntilAt(): number {
    return this.#view.aliveUntilAt(this.#replica.loaded?.metadata.history ?? "");
  }

  /** One round. Resolves to the notes for the report if the promotion goes ahead. */
  async #round(polledAt: number): Promise<readonly JobText[] | undefined> {
    const decision = await this.#withClaim(await this.#decide(polledAt));
    if (decision.kind === "Exit") throw decision.problem;
    if ("problem" in decision) this.#problem = decision.problem;
    return decision.kind === "Promote" ? decision.notes : undefined;
  }

  /**
   * In a pair of clusters that alternate as primary, a promotion must first claim the right to
   * serve (the next epoch) in the storage. Only Force continues if the storage fails.
   */
  async #withClaim(decision: Decision): Promise<Decision> {
    const { loaded } = this.#replica;
    const needsClaim = this.#options.claimant !== undefined && this.#takeover.won === undefined;
    if (decision.kind !== "Promote" || !loaded || !needsClaim || this.#isStorageFailing)
      return decision;
    try {
      this.#relatives ??= await this.#findRelatives();
      const stored = [
        this.#view.archiveContents,
        ...this.#relatives.found.map((it) => it.contents),
      ];
      const { revision } = loaded.replay.position;
      const { revisionBump } = bumpFor(this.#options, revision, highestIn(stored));
      await this.#takeover.claimPromotion(
        loaded,
        revision + revisionBump,
        this.#file.asked === "Force",
        readConsentTime(this.#options.consentTimeFile),
      );
      return decision;
    } catch (error) {
      throwIfInterrupted(this.#job.signal);
      if (!(error instanceof BackupError)) throw error;
      const mayContinue = this.#file.asked === "Force" && error.code !== "TurnTaken";
      return mayContinue ? decision : { kind: "Wait", problem: error };
    }
  }

  async #decide(polledAt: number): Promise<Decision> {
    const { asked } = this.#file;
    this.#relatives = undefined;
    try {
      const facts = await this.#catchUp(polledAt);
      this.#problem = undefined;
      this.#isStorageFailing = false;
      const { graph } = this.#view;
      const decision = decide(facts, graph);
      if (decision.kind !== "ReadRelatives") return decision;
      this.#relatives = await this.#findRelatives();
      return decide(facts, graph, graphOf(graph.own, this.#relatives.found));
    } catch (error) {
      throwIfInterrupted(this.#job.signal);
      // After any other error, the replay has ended.
      if (!(error instanceof BackupError)) throw error;
      this.#isStorageFailing = isOf(error, storageFailures);
      // StorageSilent is thrown only under Force, which may have been requested during the round.
      const wasForced = asked === "Force" || error instanceof StorageSilent;
      return afterFailure(error, {
        hasState: this.#replica.loaded !== undefined,
        isForced: wasForced && this.#file.asked === "Force",
      });
    }
  }

  /**
   * Reads the storage, replays what is new, and answers a handover. `polledAt` was taken before any
   * read, so a segment that was stored by then is in the listing. Otherwise a slow listing could
   * make a live source seem overdue.
   */
  async #catchUp(polledAt: number): Promise<RoundFacts> {
    const view = this.#view;
    const takeover = this.#takeover;
    const { asked } = this.#file;
    const wasOverdue = polledAt > this.#aliveUntilAt;
    const isLast = isFinalPoll(asked, wasOverdue);
    const isDegraded =
      this.#problem !== undefined ||
      wasOverdue ||
      (view.histories.at(-1)?.id !== this.#replica.loaded?.metadata.history && !takeover.readyFor);
    await this.#job.keys.reload();
    if (isLast) await view.refresh("must");
    else await view.refresh(isDegraded ? "degraded" : "none");
    await this.#follower.catchUp(polledAt);
    const { loaded } = this.#replica;
    if (loaded !== undefined) {
      this.#slowness = slownessOf(performance.now() - polledAt);
      const isQuick = this.#slowness === undefined;
      await takeover.follow(
        loaded,
        this.#file.awaited,
        isQuick && this.#takeoverChecks.hasQuotaFor(loaded),
      );
    }
    return {
      asked: isLast && this.#file.asked === asked ? asked : undefined,
      isOverdue: polledAt > this.#aliveUntilAt,
      hasWon: takeover.won !== undefined,
      position: loaded && view.positionAt(reachedBy(loaded)),
      historyChoice: this.#follower.historyChoice,
      notice: this.#follower.notice,
      obstacle: takeover.obstacle,
    };
  }

  /** Under Force, a promotion continues without the other names if the storage fails. */
  async #findRelatives(): Promise<Relatives> {
    const warning = "The bump does not count the revisions of clusters with other names.";
    if (this.#isStorageFailing) return { found: [], warning };
    return await findRelatives(this.#view.store, this.#view.archiveContents).catch(
      (error: unknown) => {
        throwIfInterrupted(this.#job.signal);
        if (!(error instanceof BackupError) || this.#file.asked !== "Force") throw error;
        return { found: [], warning };
      },
    );
  }

  /** A sentence for each cluster of another name that has taken over from the source. */
  #successors({ metadata }: LoadedState, relatives: Relatives): JobText[] {
    return successorsOf(graphOf(this.#view.graph.own, relatives.found), metadata.history).map(
      successorText,
    );
  }

  async #findMissed(polledAt: number): Promise<void> {
    const { loaded } = this.#replica;
    const { historyChoice } = this.#follower;
    if (loaded === undefined) return;
    const source = this.#view.sourceOf([loaded.metadata.history], this.#job.nowMs(), polledAt);
    const isHealthy = source === "Live" && this.#problem === undefined;
    try {
      if (!this.#isStorageFailing && this.#file.asked !== "Force")
        this.#missed = await this.#missedWrites.find({
          loaded,
          reached: reachedBy(loaded),
          historyChoice,
          isHealthy,
        });
    } catch (error) {
      throwIfInterrupted(this.#job.signal);
      if (!(error instanceof BackupError)) throw error;
      this.#job.logger.warn("could not look for newer writes", { problem: error.message });
    }
    this.#missed ??= {};
  }

  async #data(loaded: LoadedState, notes: readonly JobText[]): Promise<ReplayedData> {
    const { store, graph } = this.#view;
    const { replay, metadata } = loaded;
    const data = { store, graph, replay, reached: reachedBy(loaded), base: metadata.manifest };
    const { won } = this.#takeover;
    if (won !== undefined)
      return { ...data, notes: metadata.isUnproven ? [unprovenBase] : [], promotion: won };
    const preempted =
      this.#file.asked === "Force" ? await this.#takeover.preemptHandover(loaded) : [];
    const relatives = this.#relatives ?? (await this.#findRelatives());
    const recorded = await this.#takeover.recordPromotion(loaded);
    // If the storage has failed in this round, it has failed again since. `notes` have that cause, so
    // it is not repeated.
    const once = (sentences: readonly string[]): string[] =>
      sentences.filter((it) => it !== String(this.#problem?.text));
    const all = [
      ...notes,
      ...once([...preempted, ...recorded]),
      metadata.isUnproven ? unprovenBase : "",
      ...this.#successors(loaded, relatives),
      relatives.warning ?? "",
    ];
    return { ...data, relatives, notes: all, promotion: "Unplanned" };
  }

  logStatus(): void {
    const status = this.#status();
    this.#loggedSummary = summaryOf(status);
    const { reason, text: problem } = this.#firstProblem() ?? {};
    const lacks = this.#missed?.lacks;
    this.#job.logger[status.problem === undefined ? "info" : "warn"](standbyStatusMessage, {
      status,
      ...(reason && { "problem-reason": reason }),
      // Those texts of `status` that have options or choices, as data.
      ...(problem instanceof Wording && { "problem-data": problem }),
      ...(lacks instanceof Wording && { "lacks-data": lacks }),
      "used-bytes": this.#replica.loaded?.replay.usedBytes,
    });
  }

  #status(): StandbyStatus {
    const view = this.#view;
    const follower = this.#follower;
    const { loaded } = this.#replica;
    const problem = this.#firstProblem()?.text;
    const always: StandbyStatus = {
      state: this.#state(),
      ...(problem !== undefined && { problem: String(problem) }),
      ...(this.#file.hasLapsed && { promotionLapsed: true }),
    };
    if (loaded === undefined) return always;
    const { history, timeMs, provenTime } = loaded.metadata;
    const nowMs = this.#job.nowMs();
    const { diverged, unrelated } = follower.historyChoice;
    const own = view.histories.find(({ id }) => id === history);
    // The source may have continued in a later history, to which the standby has not moved yet.
    const later = view.histories.filter(
      (it) => own && isLater(it, own) && !diverged.includes(it) && !unrelated.includes(it),
    );
    const ids = [history, ...later.map(({ id }) => id)];
    const source = this.#isStorageUnavailable
      ? undefined
      : view.sourceOf(ids, nowMs, this.#polledAt);
    const endMs = Math.max(view.endMs(ids), timeMs);
    const silentMs = source === "Live" ? 0 : nowMs - Math.max(view.deadlineMs(ids), timeMs);
    const { lacks, successor } = this.#missed ?? {};
    const aliveUntilMs = nowMs + this.#aliveUntilAt - performance.now();
    return {
      ...always,
      history,
      revision: loaded.replay.position.revision,
      ...(successor && { successor }),
      ...(lacks && { lacks: String(lacks) }),
      replayedTime: iso(timeMs),
      lagSeconds: Math.round((endMs - timeMs + Math.max(0, silentMs)) / 1000),
      ...(source && { source }),
      ...(aliveUntilMs > 0 && { growsUntil: utcText(Math.round(aliveUntilMs / 1000) * 1000) }),
      ...(provenTime !== undefined && { provenTime }),
    };
  }

  /** The status has room for one problem. These are in the order of their priority. */
  #firstProblem(): StandbyProblem | undefined {
    const { loaded } = this.#replica;
    const successorWrites = this.#missed?.successor && this.#missed.lacks;
    const awaitsHandover = loaded && this.#file.awaited && !this.#isPromoting;
    return (
      this.#failure() ??
      problemOf("InvalidRequest", this.#file.problem) ??
      problemOf("DataDiffers", this.#follower.mismatch) ??
      problemOf("OtherHistory", this.#follower.notice) ??
      problemOf("SourceReplaced", successorWrites) ??
      problemOf("CannotTakeOver", this.#takeover.obstacle) ??
      problemOf("CannotTakeOver", loaded && this.#lockOutProblem(loaded)) ??
      problemOf("TooSlow", awaitsHandover ? this.#slowness : undefined) ??
      problemOf("NoArchive", this.#missingBase())
    );
  }

  #missingBase(): string | undefined {
    const { store, histories } = this.#view;
    if (!this.#isWaiting || this.#replica.loaded !== undefined) return undefined;
    if (histories.some(({ stretches }) => stretches.length > 0)) return undefined;
    return `${uriOf(store.destination, store.prefix)} has no archived log with a base yet.`;
  }

  #lockOutProblem({ replay }: LoadedState): string | undefined {
    return lockOutProblem(this.#options, replay.state.auth.store.enabled);
  }

  /** Whether the storage fails or is silent, so that the source's state is unknown. */
  get #isStorageUnavailable(): boolean {
    return this.#isStorageFailing || this.#job.destination.silentMs() > slowStorageMs;
  }

  #failure(): StandbyProblem | undefined {
    const { destination } = this.#job;
    const slow = `${destination.uri} has not answered for over ${slowStorageMs / 1000} s.`;
    const reason = this.#problem?.code ?? "DestinationUnreachable";
    const problem = this.#problem?.text ?? (this.#isStorageUnavailable ? slow : undefined);
    const isBlocked = this.#file.asked === "IfSourceStopped" && this.#replica.loaded !== undefined;
    if (problem === undefined || !isBlocked) return problemOf(reason, problem);
    return problemOf(
      reason,
      say`${problem} The promotion waits. Force promotes what the standby has.`,
    );
  }

  #state(): StandbyStatus["state"] {
    if (this.#isPromoting) return "Promoting";
    if (this.#failure() !== undefined) return "Failing";
    if (this.#replica.loaded === undefined || this.#missed === undefined) return "Loading";
    const { asked, awaited } = this.#file;
    if (awaited !== undefined && awaited.id === this.#takeover.readyFor) return "AwaitingHandover";
    if (asked === undefined || asked === "TakeOver") return "Following";
    const grows = performance.now() <= this.#aliveUntilAt;
    return asked === "IfSourceStopped" && grows ? "AwaitingConsent" : "Promoting";
  }
}
