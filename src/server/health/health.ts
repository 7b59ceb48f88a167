/**
 * Decides whether this member is sick, and whether it should hand over and send its clients away
 * (src/server/DESIGN.md#sick-members).
 */
import type { Cluster, Member } from "../../core/membership/index.ts";
import { type Message, MessageType, type RawNode } from "../../core/raft/index.ts";
import { hexId, type MemberId, noMember } from "../../core/types.ts";
import type { Cancel, Clock, Logger } from "../../ports/index.ts";
import type { MemberOptions } from "../options.ts";
import type { Leadership } from "../raft/leadership.ts";
import type { AskPeer } from "../transport.ts";
import { type Answer, encodeReport, type Report, reportOf } from "./reports.ts";
import { Vitals, type VitalsOptions } from "./vitals.ts";

export const sickCauses = ["DiskHung", "ApplyBehind", "DiskSlow"] as const;
type Cause = (typeof sickCauses)[number];

export interface Sickness {
  readonly cause: Cause;
  /** Since the member was last healthy. */
  readonly seconds: number;
  /** Whether it sends its clients to the others. */
  readonly out: boolean;
}

/** A period is the election timeout, or this if it is longer. */
const leastPeriodMs = 1000;
const hungPeriods = 2;
/** A burst of work can delay a healthy member by seconds. One that is out has caught up below one period. */
const behindPeriods = 5;
/** Syncs count as slow from here on, and until they take less than half of it. */
const slowSyncMs = 50;
/** The others' stalls and syncs must be this many times shorter. Half of that keeps a member sick. */
const stallRatio = 4;
const syncRatio = 8;
/** An answer counts for this many of the intervals between two questions. */
const answerIntervals = 3;
/** A member whose syncs are only slow asks every so many periods. */
const slowAskPeriods = 4;
/** A disk that is slow only under a leader's load must not pass the leadership round and round. */
const slowHandOverPauseMs = 300_000;
/** Without a leader, clients are asked to reconnect every so many periods. */
const leaderlessPeriods = 4;

interface HealthOptions extends Pick<VitalsOptions, "wal" | "appliedIndex" | "onFatal"> {
  readonly node: RawNode;
  readonly cluster: Cluster;
  readonly leadership: Leadership;
  readonly options: MemberOptions;
  readonly isPublished: () => boolean;
  readonly askPeer: AskPeer;
  readonly clock: Clock;
  readonly logger: Logger;
}

export class Health {
  /** Since the start, for the metrics page. */
  readonly counts = { outs: 0, handOvers: 0 };
  /** Whether the member refuses clients. */
  isOut = false;
  /** Called repeatedly while the member has no leader. Its clients may find a member that has one. */
  onLeaderless: (() => void) | undefined;
  readonly #deps: HealthOptions;
  readonly #periodMs: number;
  readonly #vitals: Vitals;
  readonly #listeners = new Set<() => void>();
  #cause: Cause | undefined;
  #sickSinceMs = 0;
  /** The highest commit index that a leader has sent. */
  #announced = 0;
  /** The other voters' last answers, with the `Clock.nowMs` of their questions. */
  readonly #answers = new Map<MemberId, { readonly answer: Answer; readonly askedMs: number }>();
  readonly #asking = new Set<MemberId>();
  #askedMs = Number.NEGATIVE_INFINITY;
  #isHandingOver = false;
  /** When the last transfer of the leadership began, and when the last one succeeded. */
  #triedMs = Number.NEGATIVE_INFINITY;
  #handedOverMs = Number.NEGATIVE_INFINITY;
  #hadLeaderMs = 0;

  constructor(deps: HealthOptions) {
    this.#deps = deps;
    this.#periodMs = Math.max(leastPeriodMs, deps.options.electionMs);
    this.#vitals = new Vitals({
      ...deps,
      committedIndex: () => Math.max(this.#announced, deps.node.commitIndex),
      tickMs: deps.options.heartbeatMs,
      periodMs: this.#periodMs,
    });
  }

  /** Undefined for a healthy member. */
  get sickness(): Sickness | undefined {
    if (this.#cause === undefined) return undefined;
    const seconds = Math.floor((this.#deps.clock.nowMs() - this.#sickSinceMs) / 1000);
    return { cause: this.#cause, seconds, out: this.isOut };
  }

  /** The fields for /version on the peer port. */
  get report(): Readonly<Record<string, string>> {
    const { options, isPublished, leadership } = this.#deps;
    if (options.stepAside !== true) return {};
    const serves = isPublished() && leadership.leader !== noMember && this.#cause === undefined;
    const { worstStallMs: stallMs, usualSyncMs: syncMs } = this.#vitals;
    return { health: encodeReport({ serves, stallMs, syncMs }) };
  }

  /** Calls `f` whenever `isOut` has changed. */
  onChange(f: () => void): Cancel {
    this.#listeners.add(f);
    return () => void this.#listeners.delete(f);
  }

  /** A follower that lags learns the commit index only from appends. Heartbeats name a lower one. */
  received(messages: readonly Message[]): void {
    for (const { type, commit } of messages) {
      if (type === MessageType.MsgApp && commit > this.#announced) this.#announced = commit;
    }
  }

  /** Call this at each tick of the Raft loop. */
  tick(lateMs: number): void {
    const { options, clock } = this.#deps;
    if (options.stepAside !== true) return;
    this.#vitals.tick(lateMs);
    this.#noticeLeaderless();
    const suspected = this.#suspect();
    if (suspected === undefined) {
      this.#answers.clear();
      this.#setCause(undefined);
      this.#setOut(false);
      return;
    }
    this.#ask(suspected);
    const healthier = this.#votersWith(suspected, (report) => this.#isHealthier(report, suspected));
    const isProven = this.#isMajority(healthier);
    const cause = isProven || suspected === "DiskHung" ? suspected : undefined;
    this.#setCause(cause);
    if (cause !== undefined && this.#deps.node.isLeader) this.#handOver(cause, healthier);
    // Clients that move log in again, and a transfer of the leadership would lose those requests.
    if (this.#isHandingOver && clock.nowMs() - this.#triedMs < this.#periodMs / 2) return;
    this.#setOut(isProven && cause !== "DiskSlow");
  }

  /** What this member's own figures suggest. */
  #suspect(): Cause | undefined {
    const { diskMs, applyMs, bestSyncMs } = this.#vitals;
    const { isPublished, cluster, node } = this.#deps;
    if (diskMs >= hungPeriods * this.#periodMs) return "DiskHung";
    // A member that starts or joins is expected to be behind.
    if (!isPublished() || cluster.member(node.id)?.isLearner !== false) return undefined;
    if (applyMs >= this.#periodMs * (this.isOut ? 1 : behindPeriods)) return "ApplyBehind";
    const isSlow = bestSyncMs >= slowSyncMs / (this.#cause === undefined ? 1 : 2);
    return isSlow ? "DiskSlow" : undefined;
  }

  #isHealthier(report: Report, cause: Cause): boolean {
    const { diskMs, applyMs, bestSyncMs } = this.#vitals;
    if (!report.serves) return false;
    if (cause === "DiskSlow") {
      return report.syncMs * syncRatio <= bestSyncMs * (this.#cause === undefined ? 1 : 2);
    }
    return report.stallMs * stallRatio <= Math.max(diskMs, applyMs) * (this.isOut ? 2 : 1);
  }

  #otherVoters(): Member[] {
    const { cluster, node } = this.#deps;
    return cluster.members().filter((m) => !m.isLearner && m.id !== node.id);
  }

  #isMajority(others: readonly MemberId[]): boolean {
    return 2 * others.length > this.#deps.cluster.members().filter((m) => !m.isLearner).length;
  }

  #intervalMs(cause: Cause): number {
    return this.#periodMs * (cause === "DiskSlow" ? slowAskPeriods : 1);
  }

  /** The other voters whose recent report passes `test`. */
  #votersWith(cause: Cause, test: (report: Report) => boolean): MemberId[] {
    const oldestMs = this.#deps.clock.nowMs() - answerIntervals * this.#intervalMs(cause);
    return this.#otherVoters().flatMap(({ id }) => {
      const { answer, askedMs = 0 } = this.#answers.get(id) ?? {};
      return typeof answer === "object" && askedMs >= oldestMs && test(answer) ? [id] : [];
    });
  }

  #ask(cause: Cause): void {
    const { clock, askPeer } = this.#deps;
    const askedMs = clock.nowMs();
    if (askedMs - this.#askedMs < this.#intervalMs(cause)) return;
    this.#askedMs = askedMs;
    for (const member of this.#otherVoters()) {
      const { id } = member;
      if (this.#asking.has(id)) continue;
      this.#asking.add(id);
      void reportOf(member, askPeer, this.#periodMs).then((answer) => {
        this.#asking.delete(id);
        // An election or one lost answer must not bring clients back to a member that cannot serve.
        const isDoubt = answer === "silent" || (answer !== "unknown" && !answer.serves);
        if (!isDoubt || !this.isOut) this.#answers.set(id, { answer, askedMs });
      });
    }
  }

  #setCause(cause: Cause | undefined): void {
    if (cause === this.#cause) return;
    const { logger, clock } = this.#deps;
    if (this.#cause === undefined) this.#sickSinceMs = clock.nowMs();
    if (cause === undefined) logger.info("this member is healthy again");
    // Catching up after a hang is no new sickness.
    else if (!this.isOut) logger.warn("this member is sick", { cause, ...this.#figures() });
    this.#cause = cause;
  }

  #setOut(isOut: boolean): void {
    const { logger } = this.#deps;
    if (isOut === this.isOut) return;
    this.isOut = isOut;
    if (isOut) {
      this.counts.outs++;
      logger.warn("sending clients to the other members", { cause: this.#cause });
    } else logger.info("serving clients again");
    for (const f of [...this.#listeners]) f();
  }

  #figures(): Readonly<Record<string, number>> {
    const { diskMs, applyMs, bestSyncMs } = this.#vitals;
    return {
      "write-ms": Math.round(diskMs),
      "apply-lag-ms": Math.round(applyMs),
      "fastest-sync-ms": Math.round(bestSyncMs),
    };
  }

  /** The election needs a majority without this member, whose vote would wait for its disk. */
  #handOver(cause: Cause, healthier: readonly MemberId[]): void {
    const { node, leadership, clock, logger } = this.#deps;
    if (this.#isHandingOver || clock.nowMs() - this.#triedMs < this.#intervalMs(cause)) return;
    if (cause === "DiskSlow" && clock.nowMs() - this.#handedOverMs < slowHandOverPauseMs) return;
    // Of a member without reports, the log shows that its disk has synced what this one has not.
    const isAhead = (id: MemberId, match: number): boolean =>
      cause === "DiskHung" &&
      this.#answers.get(id)?.answer === "unknown" &&
      match > node.stableIndex;
    const fit = node
      .status()
      .progress.filter(({ id, match }) => healthier.includes(id) || isAhead(id, match))
      .sort((a, b) => b.match - a.match);
    const [target] = fit;
    if (target === undefined || !this.#isMajority(fit.map(({ id }) => id))) return;
    logger.warn("this leader is sick; handing over", { cause, to: hexId(target.id) });
    this.#isHandingOver = true;
    this.#triedMs = clock.nowMs();
    this.counts.handOvers++;
    leadership.move(target.id, (error) => {
      this.#isHandingOver = false;
      if (error === undefined) this.#handedOverMs = clock.nowMs();
    });
  }

  #noticeLeaderless(): void {
    const { runMs } = this.#vitals;
    const { leadership, isPublished } = this.#deps;
    if (leadership.leader !== noMember || !isPublished()) this.#hadLeaderMs = runMs;
    if (runMs - this.#hadLeaderMs < leaderlessPeriods * this.#periodMs) return;
    this.#hadLeaderMs = runMs;
    this.onLeaderless?.();
  }
}
