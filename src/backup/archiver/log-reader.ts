/**
 * Reads the log from one member at a time (src/backup/archive/DESIGN.md#the-archiver).
 *
 * A survey asks all members for their status.
 */

import { type quoinpb, type Refusal, refusalOf } from "../../client/archive/index.ts";
import type { Logger } from "../../ports/index.ts";
import { type ArchiveStore, formatMax, takeoverOf } from "../archive/index.ts";
import { PlainTextRefused } from "../catalog/plain-text.ts";
import { joinedAncestry } from "../cluster/log.ts";
import { BackupError } from "../errors.ts";
import type { ArchiveOptions } from "../options.ts";
import { sleepUnlessAborted } from "../wake.ts";
import { type EndedHistory, Histories } from "./histories.ts";
import {
  causeOfLostHold,
  confirmHold,
  type HoldsSeen,
  inOrderOfUse,
  releaseHolds,
  renewHolds,
} from "./holds.ts";
import {
  type ClusterSurvey,
  type Members,
  PasswordRefused,
  problemOf,
  type SeenMember,
} from "./members.ts";
import { StreamTimes } from "./times.ts";
import { SegmentWriter } from "./writer.ts";

/** An attempt to open a history lists the storage, so it is repeated less often. */
const retryMs = { first: 100, max: 2000, maxOfOpen: 30_000 };
/** While a stream runs, the holds are renewed and the leader is checked this often. */
const watchMs = 2000;
/** A member sends a batch at least every two periods, which is every second. */
const silenceMs = 3000;
/** How long a history waits for members that do not answer, since they may still have its log. */
const graceMs = 30_000;
/** How long a password is tried that has never worked. It may be about to be set. */
const passwordMs = 60_000;
/**
 * If the clocks fall this far behind the stored end, a new history begins. After a smaller step
 * back, new entries get the stored end's time.
 */
const setbackMsMax = 5000;
/** After a signal, the reader continues until the cluster has been quiet for `quiet`, but at most for `max`. */
const lingerMs = { quiet: 1000, max: 5000 };

/** What the reader asks of the upkeep (upkeep.ts). */
export interface UpkeepRequests {
  /** Reads the archive soon, for example because a new base may be needed. */
  ask(): void;
  /** Takes a new base, unless the writer's history has one with this entry or a later one. */
  requireBaseFrom(writer: SegmentWriter, index: number): void;
}

export class LogReader {
  writer: SegmentWriter | undefined;
  /** Whether a member has shown that it continues the writer's history. */
  isConfirmed = false;
  problem: string | undefined;
  /** The members run etcd or a Quoin that cannot send its log. */
  isUnsupported = false;
  /** A standby has taken over. Nothing is stored until the cluster is reopened. */
  isHandedOver = false;
  /**
   * The histories for which the members keep their log. Undefined if their release does not report
   * that.
   */
  retainedHistories: readonly string[] | undefined;
  readonly #histories: Histories;
  readonly #store: ArchiveStore;
  readonly #options: ArchiveOptions;
  readonly #members: Members;
  readonly #logger: Logger;
  readonly #signal: AbortSignal;
  readonly #upkeep: UpkeepRequests;
  #stream: AbortController | undefined;
  /** The endpoint of the member that has sent the last stream. */
  #followed = "";
  /** Set once the members cannot continue the writer's history. The next attempt opens another. */
  #ended: EndedHistory | undefined;
  /** The writer must not be used any more, so the next attempt chooses a history again. */
  #isSuperseded = false;
  /** The archiver is stopping. It still reads its history, but opens no other. */
  #isLingering = false;
  /** Since when no member has had the hold although a stream is open, by performance.now(). */
  #holdLostAt: number | undefined;
  /** The last attempt failed while it opened a history, so the longer pause applies. */
  #hasFailedToOpen = false;
  /** Once the password has worked, a refusal means that it has changed, and ends the archiver. */
  #hasLoggedIn = false;
  #pauseMs = retryMs.first;
  /** Since when the history waits for silent members, by performance.now(). */
  #waitingSince: number | undefined;

  constructor(
    store: ArchiveStore,
    options: ArchiveOptions,
    members: Members,
    context: { logger: Logger; signal: AbortSignal; upkeep: UpkeepRequests },
  ) {
    this.#store = store;
    this.#options = options;
    this.#members = members;
    this.#histories = new Histories(store, options, members);
    this.#logger = context.logger;
    this.#signal = context.signal;
    this.#upkeep = context.upkeep;
  }

  /**
   * Runs until the signal aborts. Rejects only for a refused password and for missing keys, because
   * those can change only with a new process.
   */
  async run(): Promise<void> {
    const begun = performance.now();
    while (!this.#signal.aborted) {
      try {
        await this.#attempt();
      } catch (error) {
        if (this.#signal.aborted) return;
        if (error instanceof PlainTextRefused) throw error;
        const isPermanent = this.#hasLoggedIn || performance.now() - begun > passwordMs;
        if (error instanceof PasswordRefused && isPermanent) {
          const advice = "If the password has changed, start the archiver with the new one.";
          throw new BackupError("AccessDenied", `${error.message} ${advice}`);
        }
        this.isUnsupported = refusalOf(error) === "Unsupported";
        this.problem = this.isUnsupported
          ? "The members cannot send their log. If they run etcd, move them to Quoin. Otherwise upgrade them."
          : problemOf(error);
      }
      await sleepUnlessAborted(this.#pauseMs, this.#signal);
      this.#pauseMs = Math.min(
        2 * this.#pauseMs,
        this.#hasFailedToOpen ? retryMs.maxOfOpen : retryMs.max,
      );
    }
  }

  /** The storage shows that the writer must not go on, as when another archiver has begun a later history. */
  supersede(): void {
    this.#isSuperseded = true;
    this.#stream?.abort();
  }

  /** Leaves the writer's history for a new one, however far other archivers have come in it. */
  endHistory({ history: { id } }: SegmentWriter, cause: EndedHistory["cause"]): void {
    if (id !== this.writer?.history.id) return;
    this.#end({ id, index: Number.POSITIVE_INFINITY, cause });
    this.#stream?.abort();
  }

  /**
   * Whether the followed cluster has exactly this entry. Undefined without a stream, or if its
   * member does not know.
   */
  async hasEntry(entry: quoinpb.Position): Promise<boolean | undefined> {
    const stream = this.#stream;
    if (!this.isConfirmed || stream?.signal.aborted !== false) return undefined;
    const answer = await this.#members.hasEntry(this.#followed, entry);
    // Without the stream, another cluster may have answered.
    return stream.signal.aborted ? undefined : answer;
  }

  /** Resolves when the archiver may stop. The members may be stopping too, with writes that are not sent yet. */
  async linger(): Promise<void> {
    this.#isLingering = true;
    const begun = performance.now();
    const leftMs = (): number => {
      const quietAt = Math.max(begun, this.writer?.progress.entriesAt ?? 0) + lingerMs.quiet;
      return Math.min(quietAt, begun + lingerMs.max) - performance.now();
    };
    while (this.isConfirmed && leftMs() > 0) await sleepUnlessAborted(leftMs());
  }

  async #attempt(): Promise<void> {
    this.#hasFailedToOpen = false;
    const known = this.writer && BigInt(`0x${this.writer.history.clusterID}`);
    const survey = await this.#members.survey(known);
    this.#hasLoggedIn = true;
    const previousId = this.writer?.history.id;
    if (survey.clusterId !== known || this.#ended !== undefined || this.#isSuperseded) {
      if (this.#isLingering || (await this.#hasHandedOver(survey))) return;
      await this.#open(survey);
    }
    const writer = this.writer as SegmentWriter;
    const { id } = writer.history;
    if (previousId !== undefined && previousId !== id)
      await releaseHolds(this.#members, survey, previousId);
    const cause = await this.#followAny(survey, writer);
    if (cause !== undefined) this.#end({ id, index: writer.progress.received.index, cause });
  }

  /**
   * Whether a standby has taken over. No history may begin then, because a restore would prefer it
   * to the successor's.
   */
  async #hasHandedOver({ members, leader }: ClusterSurvey): Promise<boolean> {
    if (!(leader ?? members[0])?.isClosed) this.isHandedOver = false;
    else if (!this.isHandedOver && leader !== undefined) {
      const state = await this.#members.handover(leader);
      this.isHandedOver = (await takeoverOf(this.#store, state)) !== undefined;
    }
    if (this.isHandedOver) {
      this.problem = undefined;
      this.isConfirmed = false;
    }
    return this.isHandedOver;
  }

  #end(ended: EndedHistory): void {
    this.isConfirmed = false;
    this.#ended = ended;
    const { id: history, cause } = ended;
    this.#logger.warn("the members cannot continue the history", { history, cause });
  }

  async #open(survey: ClusterSurvey): Promise<void> {
    this.isConfirmed = false;
    // A finished writer cannot be used again, even if its cluster comes back.
    this.#isSuperseded = true;
    await this.writer?.finish();
    if (survey.leader === undefined && this.#ended !== undefined) throw noLeader();
    this.#hasFailedToOpen = survey.leader !== undefined;
    const opened = await this.#histories.open(survey, this.#ended);
    this.#hasFailedToOpen = false;
    const { record, end, isNew } = opened;
    this.#logger.info(isNew ? "began a history" : "found a history", {
      history: record.id,
      index: end.last.index,
      ...(isNew && { cause: record.cause }),
    });
    if (!this.writer && end.endMs > 0) this.#members.clocks.foundEndMs = end.endMs;
    this.writer = new SegmentWriter(this.#store, this.#options, opened, this.#members.clocks);
    this.#ended = undefined;
    this.#waitingSince = undefined;
    this.#isSuperseded = false;
  }

  /**
   * Follows the first member that can continue the history (the table in
   * ../archive/DESIGN.md#continuing-a-history).
   * Resolves to undefined after a stream has ended, and to a cause if the history has ended.
   * Rejects if it is too early to decide.
   */
  async #followAny(
    survey: ClusterSurvey,
    writer: SegmentWriter,
  ): Promise<EndedHistory["cause"] | undefined> {
    const { leader } = survey;
    const holds = await this.#renewHolds(survey, writer);
    const haveAllAnswered = holds.haveAllAnswered && survey.silent.length === 0;
    if (holds.holders.length === 0) {
      if (leader === undefined) throw noLeader();
      if (holds.ofLeader === undefined) {
        throw new Error(
          `The leader at ${leader.endpoint} has not said whether it holds the archived log. If it runs etcd, move it to Quoin.`,
        );
      }
      this.#throwWhileWaiting(survey, haveAllAnswered);
      return causeOfLostHold(leader, holds.ofLeader, writer.progress.stored);
    }
    const errors: unknown[] = [];
    for (const member of inOrderOfUse(survey, holds, writer.progress.received.index)) {
      let error = await this.#follow(member, writer);
      if (member === leader && refusalOf(error) === "LogNotApplied") {
        // After a linearizable read it has applied all that this cluster has ever committed.
        await this.#members.catchUp(member);
        error = await this.#follow(member, writer);
      }
      if (error === undefined) return undefined;
      // A leader that was cut off may lag or differ too. The read rejects unless it still has a
      // quorum.
      if (member === leader && isAmong(error, "LogDiffers", "LogNotApplied")) {
        await this.#members.catchUp(member);
        return "Replaced";
      }
      errors.push(error);
    }
    if (errors.length === 0) throw new Error("Every member that answers has the alarm CORRUPT.");
    const transient = errors.find((it) => !isAmong(it, "LogCut", "LogDiffers", "Unsupported"));
    if (leader === undefined) throw transient ?? noLeader();
    if (!errors.some((it) => refusalOf(it) === "LogCut")) throw transient ?? errors[0];
    this.#throwWhileWaiting(survey, haveAllAnswered && transient === undefined);
    return "FellBehind";
  }

  async #renewHolds(
    survey: ClusterSurvey,
    { history, progress }: SegmentWriter,
  ): Promise<HoldsSeen> {
    const holds = await renewHolds(this.#members, survey, history.id, progress.stored);
    this.retainedHistories = joinedAncestry([...holds.answers.values()])?.retainedHistories;
    return holds;
  }

  /** Throws while a member that has not answered may still have the log. */
  #throwWhileWaiting({ silent }: ClusterSurvey, haveAllAnswered: boolean): void {
    this.#waitingSince ??= performance.now();
    if (haveAllAnswered || performance.now() - this.#waitingSince > graceMs) return;
    throw new Error(
      `No member that answers continues the archived log. Waiting up to ${graceMs / 1000} s for ` +
        `${silent.join(", ") || "the others"}, before a new history begins.`,
    );
  }

  /** Resolves to the error if no batch came, and to undefined once a stream has run and ended. */
  async #follow(member: SeenMember, writer: SegmentWriter): Promise<unknown> {
    const stream = new AbortController();
    this.#stream = stream;
    const stop = (): void => stream.abort();
    this.#signal.addEventListener("abort", stop);
    const fallSilent = (): void =>
      stream.abort(new Error(`${member.endpoint} has sent nothing for ${silenceMs / 1000} s.`));
    let silence = setTimeout(fallSilent, silenceMs);
    const { signal } = stream;
    const after = writer.progress.received;
    const periodMs = Math.min(Math.round(this.#options.intervalMs / 4), 500);
    const request = { after, ignoreChecksum: after.checksum === 0, periodMs, format: formatMax };
    const times = new StreamTimes(
      this.#members.clocks,
      member.endpoint,
      writer.progress.receivedMs,
    );
    this.#holdLostAt = undefined;
    let hasBegun = false;
    try {
      for await (const answer of this.#members.archive.follow(member.endpoint, request, {
        signal,
      })) {
        clearTimeout(silence);
        if (answer.header?.clusterId !== member.clusterId || answer.batch === undefined) {
          throw new Error(`${member.endpoint} now belongs to another cluster.`);
        }
        if (writer.progress.isHandedOver) this.supersede();
        if (signal.aborted || this.#isSuperseded) break;
        const batch = times.checked(answer.batch);
        if (this.#members.clocks.now().highMs < writer.progress.receivedMs - setbackMsMax) {
          this.#logger.warn("the clocks are behind the archive's end, so the times begin again");
          return this.endHistory(writer, "Missing");
        }
        if (!hasBegun) this.#begin(member, writer, stream);
        hasBegun = true;
        await writer.add(batch, answer.handover, signal);
        if (times.sentAt > (this.#holdLostAt ?? Number.POSITIVE_INFINITY) && !signal.aborted)
          await this.#holdAgain(member, writer);
        silence = setTimeout(fallSilent, silenceMs);
      }
      return undefined;
    } catch (error) {
      return hasBegun || this.#signal.aborted ? undefined : error;
    } finally {
      clearTimeout(silence);
      this.#signal.removeEventListener("abort", stop);
      stream.abort();
      // The members may be gone for good.
      writer.hurry();
    }
  }

  #begin(member: SeenMember, writer: SegmentWriter, stream: AbortController): void {
    const { endpoint, isLeader } = member;
    if (endpoint !== this.#followed) {
      this.#logger.info("following a member", { endpoint, role: isLeader ? "leader" : "follower" });
    }
    this.#followed = endpoint;
    this.problem = undefined;
    this.isUnsupported = false;
    this.#waitingSince = undefined;
    this.#pauseMs = retryMs.first;
    this.isConfirmed = true;
    this.#upkeep.ask();
    void this.#watch(member, writer, stream);
  }

  /**
   * Confirms a hold that the members gave up during the stream. That is safe, because the same
   * stream has since delivered a new batch, so the member's log is still this history's. Backups
   * that were taken without the hold do not name the history, so it needs a new base.
   */
  async #holdAgain(member: SeenMember, writer: SegmentWriter): Promise<void> {
    this.#holdLostAt = undefined;
    this.#logger.warn("the members had given up their hold", { history: writer.history.id });
    await confirmHold(this.#members, member, writer.history.id, writer.progress.received);
    this.#upkeep.requireBaseFrom(writer, writer.progress.received.index);
  }

  /**
   * Renews the holds while a stream runs. Ends the stream when the leader can take over, or the
   * followed member is gone.
   */
  async #watch(member: SeenMember, writer: SegmentWriter, stream: AbortController): Promise<void> {
    for (;;) {
      await sleepUnlessAborted(watchMs, stream.signal);
      if (stream.signal.aborted) return;
      try {
        const survey = await this.#members.survey(member.clusterId);
        if (stream.signal.aborted) return;
        if (survey.clusterId !== member.clusterId) return stream.abort();
        const holds = await this.#renewHolds(survey, writer);
        if (stream.signal.aborted) return;
        if (holds.holders.length > 0) this.#holdLostAt = undefined;
        else this.#holdLostAt ??= performance.now();
        const { ofLeader } = holds;
        const { leader } = survey;
        this.problem = leader === undefined ? noLeader().message : undefined;
        if (ofLeader === undefined || leader?.memberId === member.memberId) continue;
        const { index } = writer.progress.received;
        // Without a hold, only this stream proves that the log continues, so it must not be given
        // up for the leader.
        const canFollowLeader =
          holds.holders.length > 0 &&
          ofLeader.oldestIndex <= index &&
          inOrderOfUse(survey, holds, index)[0] === leader;
        const isGone = !survey.members.some(({ memberId }) => memberId === member.memberId);
        if (canFollowLeader || isGone) return stream.abort();
      } catch (error) {
        // An open stream keeps working after a change of password, but the holds can no longer be
        // renewed.
        if (error instanceof PasswordRefused) return stream.abort();
        if (!stream.signal.aborted) this.problem = problemOf(error);
      }
    }
  }
}

const isAmong = (error: unknown, ...refusals: readonly Refusal[]): boolean =>
  refusals.some((it) => it === refusalOf(error));

const noLeader = (): Error => new Error("No member that answers is the leader.");
