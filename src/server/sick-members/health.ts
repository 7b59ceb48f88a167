/**
 * Decides whether this member is sick, and whether it should transfer its leadership and send its
 * clients to the other members (DESIGN.md).
 *
 * The hardest rule: a member's own measurements only raise a suspicion. It acts on that suspicion
 * only if a majority of all voters, not counting itself, report that they serve and are much faster.
 * Otherwise one fault that all members share would make all of them reject their clients.
 *
 * For example, a write of A's WAL has taken 2 s, in a cluster of A, B and C.
 * - If B and C both serve, and neither has waited more than 500 ms lately, A transfers its leadership
 *   and fails its health checks. It rejects clients once it can no longer serve them from memory.
 * - If all three disks are on one storage system that has stalled, B and C report long waits too, and
 *   A keeps its clients. A report covers the last ten periods. So A also keeps them if the disks of B
 *   and C recover a moment before its own.
 * - If C is down, B alone is no majority. Nothing can commit without A, so A keeps its clients.
 *
 * In all three cases A reports the cause DiskHung, which needs no comparison.
 */
import type { Cluster, Member } from "../../core/membership/index.ts";
import {
  type Message,
  MessageType,
  type ProgressStatus,
  type RawNode,
} from "../../core/raft/index.ts";
import { hexId, type MemberId, noMember } from "../../core/types.ts";
import type { Cancel, Clock, Logger } from "../../ports/index.ts";
import type { MemberOptions } from "../options.ts";
import type { Leadership } from "../raft/leadership.ts";
import type { AskPeer, Transport } from "../transport.ts";
import { type Answer, encodeReport, type Report, reportOf } from "./reports.ts";
import { Vitals, type VitalsOptions } from "./vitals.ts";

export const sickCauses = ["DiskHung", "ApplyBehind", "DiskSlow"] as const;
type Cause = (typeof sickCauses)[number];

/**
 * How far a member has withdrawn from its clients. Each stage includes the effects of those before it.
 * The stage only advances, until it returns to "normal" (DESIGN.md#stages).
 */
type Stage =
  /** It is healthy, or only slow, or no healthy majority could serve in its place. */
  | "normal"
  /** Its health checks fail. It still serves its clients. */
  | "unready"
  /** It asks gRPC clients to connect to other members, and still serves their calls. */
  | "draining"
  /** It rejects clients' calls. */
  | "rejecting";

/** The field `sick` of the page /quoin/log, which the operator reads. */
export interface Sickness {
  readonly cause: Cause;
  /** The time since the member was last healthy. */
  readonly seconds: number;
  /** Whether the stage is "rejecting". This field and the metrics keep the released word "out". */
  readonly out: boolean;
}

/** Most limits are counted in periods. A period is the election timeout, and at least this long. */
const periodMinMs = 1000;
/** The disk counts as hung when one write of the WAL takes this many periods. */
const hungPeriods = 2;
/**
 * Applying counts as behind when committed entries wait this many periods. The limit is high, because
 * a burst of work can delay a healthy member by seconds.
 */
const behindPeriods = 5;
/** A member that rejects clients counts as behind until entries wait less than this many periods. */
const caughtUpPeriods = 1;
/** An unready member begins to drain when it has used this share of a limit on applying ahead of its disk. */
const drainingShare = 0.5;
/** It drains for this many periods before it rejects, so that calls which crossed its GOAWAY succeed. */
const drainingPeriods = 0.25;
/** On an unready member, an entry or a read that has waited this many periods is taken to be stuck. */
const stuckPeriods = 0.5;
/** The disk counts as slow when even its fastest sync takes this long. */
const slowSyncMs = 50;
/** Another voter counts as healthier if its stalls, or its syncs, are this many times shorter. */
const stallRatio = 4;
const syncRatio = 8;
/**
 * Divides `slowSyncMs` and `syncRatio` while the member is sick, and `stallRatio` while it is
 * unready. So a member near a limit does not flap.
 */
const hysteresis = 2;
/** A voter's answer is valid for this many of the intervals between two requests. */
const answerIntervals = 3;
/** A member whose disk is only slow asks the other voters once in this many periods. */
const slowAskPeriods = 4;
/**
 * The least time between two transfers because of a slow disk. If disks are slow only under a leader's
 * load, the leadership would otherwise move from member to member without end.
 */
const slowTransferPauseMs = 300_000;
/**
 * A leader whose disk is only slow keeps leading if its successor's report took more than this many
 * periods. A transfer takes two round trips, and one that outlasts a period can lose writes.
 */
const slowLinkPeriods = 0.25;
/** A member without a leader asks its clients to reconnect once in this many periods. */
const leaderlessPeriods = 4;

interface HealthOptions extends Pick<VitalsOptions, "wal" | "appliedIndex" | "onFatal"> {
  readonly node: RawNode;
  readonly cluster: Cluster;
  readonly leadership: Leadership;
  readonly options: MemberOptions;
  /**
   * Whether the member has applied all that was committed before its start, and so can serve
   * clients.
   */
  readonly isPublished: () => boolean;
  /**
   * A member may apply committed entries before its own WAL has synced them, up to several limits.
   * This is the used share of the tightest limit. At 1, applying stops.
   */
  readonly aheadShare: () => number;
  /** The longest current wait of a client's read for the disk. */
  readonly readWaitMs: () => number;
  readonly transport: Pick<Transport, "activeSince">;
  readonly askPeer: AskPeer;
  readonly clock: Clock;
  readonly logger: Logger;
}

interface TimedAnswer {
  readonly answer: Answer;
  /** The `Clock.nowMs` at which it was requested. */
  readonly askedMs: number;
  readonly tookMs: number;
}

export class Health {
  /** Totals since the start, for the metrics page. */
  readonly counts = { drains: 0, transfers: 0 };

  /** Called repeatedly while the member has no leader. Its clients may find a member that has one. */
  onLeaderless: (() => void) | undefined;
  readonly #deps: HealthOptions;
  readonly #periodMs: number;
  readonly #vitals: Vitals;
  readonly #listeners = new Set<() => void>();
  #stage: Stage = "normal";
  #cause: Cause | undefined;
  #sickSinceMs = 0;
  /** The highest commit index that a leader has sent. */
  #leaderCommitIndex = 0;
  /** The last index of the last append that arrived. */
  #lastAppendedIndex = 0;
  /**
   * Whether the leader has this member in Raft's probe state: the last append did not continue the
   * one before it. The leader then sends no more entries until it has an answer, and the answer
   * waits for the disk.
   */
  #isProbed = false;
  /** The `Vitals.runMs` at which the member last began to drain. */
  #drainingSinceMs = 0;
  /** The other voters' last answers. */
  readonly #answers = new Map<MemberId, TimedAnswer>();
  /** The voters to which a request is in flight. */
  readonly #asking = new Set<MemberId>();
  #askedMs = Number.NEGATIVE_INFINITY;
  #isTransferring = false;
  /** When the last transfer of the leadership began, and when the last one succeeded. */
  #transferStartedMs = Number.NEGATIVE_INFINITY;
  #transferredMs = Number.NEGATIVE_INFINITY;
  #hadLeaderMs = 0;

  constructor(deps: HealthOptions) {
    this.#deps = deps;
    this.#periodMs = Math.max(periodMinMs, deps.options.electionMs);
    this.#vitals = new Vitals({
      ...deps,
      committedIndex: () => Math.max(this.#leaderCommitIndex, deps.node.commitIndex),
      tickMs: deps.options.heartbeatMs,
      periodMs: this.#periodMs,
    });
  }

  /** Whether the stage is "unready" or a later one. */
  get isUnready(): boolean {
    return this.#stage !== "normal";
  }

  /** Whether the stage is "draining" or a later one. */
  get isDraining(): boolean {
    return this.#stage === "draining" || this.#stage === "rejecting";
  }

  get isRejecting(): boolean {
    return this.#stage === "rejecting";
  }

  /** Undefined for a healthy member. */
  get sickness(): Sickness | undefined {
    if (this.#cause === undefined) return undefined;
    const seconds = Math.floor((this.#deps.clock.nowMs() - this.#sickSinceMs) / 1000);
    return { cause: this.#cause, seconds, out: this.isRejecting };
  }

  /** This member's health report, which its peers read from /version on the peer port. */
  get report(): Readonly<Record<string, string>> {
    const { options, isPublished, leadership } = this.#deps;
    if (options.stepAside !== true) return {};
    const serves = isPublished() && leadership.leader !== noMember && this.#cause === undefined;
    const { worstStallMs: stallMs, usualSyncMs: syncMs } = this.#vitals;
    const unreached = this.#otherVoters().flatMap(({ id }) =>
      this.#reaches(id) ? [] : [hexId(id)],
    );
    return { health: encodeReport({ serves, stallMs, syncMs, unreached }) };
  }

  /** Calls `listener` whenever `isDraining` or `isRejecting` has changed. */
  onChange(listener: () => void): Cancel {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  /**
   * Call this with the messages from peers. It notes the leader's commit index, and whether the leader
   * probes. Only appends count, because a heartbeat's commit index is capped at what this member has acknowledged.
   */
  received(messages: readonly Message[]): void {
    for (const { type, commit, index, entries } of messages) {
      if (type !== MessageType.MsgApp) continue;
      if (commit > this.#leaderCommitIndex) this.#leaderCommitIndex = commit;
      this.#isProbed = index !== this.#lastAppendedIndex;
      // A repeated probe has no entries, and the next repeat must not seem to continue it.
      const isRepeat = entries.length === 0 && index < this.#lastAppendedIndex;
      if (!isRepeat) this.#lastAppendedIndex = index + entries.length;
    }
  }

  /**
   * Call this at each tick of the Raft loop. `lateMs` is how much the event loop delayed the tick.
   */
  tick(lateMs: number): void {
    const { options, clock } = this.#deps;
    if (options.stepAside !== true) return;
    this.#vitals.tick(lateMs);
    this.#checkLeaderless();
    // The next leader may send a snapshot and no append. So assume a probe until an append shows otherwise.
    if (this.#deps.node.leader === noMember) this.#isProbed = true;
    const suspected = this.#suspectedCause();
    if (suspected === undefined) {
      this.#answers.clear();
      this.#setCause(undefined);
      this.#updateStage(false);
      return;
    }
    this.#ask(suspected);
    const healthier = this.#votersWith(suspected, (report) => this.#isHealthier(report, suspected));
    const hasHealthyMajority = this.#isMajority(healthier);
    const cause = hasHealthyMajority || suspected === "DiskHung" ? suspected : undefined;
    this.#setCause(cause);
    if (cause !== undefined && this.#deps.node.isLeader) this.#transferLeadership(cause, healthier);
    // Clients that move to another member log in again, and a transfer of the leadership would lose those
    // requests. So the stage stays as it is for the first half period of a transfer.
    if (this.#isTransferring && clock.nowMs() - this.#transferStartedMs < this.#periodMs / 2)
      return;
    this.#updateStage(hasHealthyMajority && cause !== "DiskSlow");
  }

  /** The cause that this member's own measurements suggest, before they are compared with the others'. */
  #suspectedCause(): Cause | undefined {
    const { diskWaitMs, applyWaitMs, bestSyncMs } = this.#vitals;
    const { isPublished, cluster, node } = this.#deps;
    if (diskWaitMs >= hungPeriods * this.#periodMs) return "DiskHung";
    // A member that starts or joins is expected to be behind.
    if (!isPublished() || cluster.member(node.id)?.isLearner !== false) return undefined;
    const lagPeriodsMax = this.isRejecting ? caughtUpPeriods : behindPeriods;
    if (applyWaitMs >= this.#periodMs * lagPeriodsMax) return "ApplyBehind";
    const isSlow = bestSyncMs >= slowSyncMs / (this.#cause === undefined ? 1 : hysteresis);
    return isSlow ? "DiskSlow" : undefined;
  }

  /** Whether the voter that sent `report` serves, and is much faster than this member. */
  #isHealthier(report: Report, cause: Cause): boolean {
    const { diskWaitMs, applyWaitMs, bestSyncMs } = this.#vitals;
    if (!report.serves) return false;
    if (cause === "DiskSlow") {
      return report.syncMs * syncRatio <= bestSyncMs * (this.#cause === undefined ? 1 : hysteresis);
    }
    const ownStallMs = Math.max(diskWaitMs, applyWaitMs);
    return report.stallMs * stallRatio <= ownStallMs * (this.isUnready ? hysteresis : 1);
  }

  #otherVoters(): Member[] {
    const { cluster, node } = this.#deps;
    return cluster.members().filter((member) => !member.isLearner && member.id !== node.id);
  }

  #reaches(id: MemberId): boolean {
    return this.#deps.transport.activeSince(id) !== undefined;
  }

  /** Whether one of the two has reported that it has no connection to the other. */
  #areDisconnected(a: MemberId, b: MemberId): boolean {
    const lacksConnection = (reporter: MemberId, other: MemberId): boolean => {
      const answer = this.#answers.get(reporter)?.answer;
      return typeof answer === "object" && answer.unreached.includes(hexId(other));
    };
    return lacksConnection(a, b) || lacksConnection(b, a);
  }

  /** Whether `others` are a majority of all voters. This member counts among the voters, but is not in `others`. */
  #isMajority(others: readonly MemberId[]): boolean {
    const voters = this.#deps.cluster.members().filter((member) => !member.isLearner);
    return 2 * others.length > voters.length;
  }

  /** The time between two requests for reports, and between two attempts to transfer the leadership. */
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

  /** Requests the other voters' reports, at most once in an interval. A later tick uses the answers. */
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
        // So an unready member keeps the voter's earlier answer, until that expires.
        const isInconclusive = answer === "silent" || (answer !== "unknown" && !answer.serves);
        if (isInconclusive && this.isUnready) return;
        this.#answers.set(id, { answer, askedMs, tookMs: clock.nowMs() - askedMs });
      });
    }
  }

  #setCause(cause: Cause | undefined): void {
    if (cause === this.#cause) return;
    const { logger, clock } = this.#deps;
    if (this.#cause === undefined) this.#sickSinceMs = clock.nowMs();
    if (cause === undefined) logger.info("this member is healthy again");
    // After a hang, the cause changes to ApplyBehind while the member catches up. That needs no new warning.
    else if (!this.isRejecting) logger.warn("this member is sick", { cause, ...this.#logFields() });
    this.#cause = cause;
  }

  /** `mustStepAside` is true while the member is hung or behind, and a healthy majority serves. */
  #updateStage(mustStepAside: boolean): void {
    const { logger } = this.#deps;
    const wasDraining = this.isDraining;
    const wasRejecting = this.isRejecting;
    this.#stage = mustStepAside ? this.#nextStage() : "normal";
    if (this.isDraining === wasDraining && this.isRejecting === wasRejecting) return;
    if (!this.isDraining) logger.info("serving clients again");
    else if (!wasDraining) {
      this.#drainingSinceMs = this.#vitals.runMs;
      this.counts.drains++;
      logger.warn("sending clients to the other members", { cause: this.#cause });
    }
    for (const listener of [...this.#listeners]) listener();
  }

  /** The member serves as long as it can. It never returns to an earlier stage, or clients would move to and fro. */
  #nextStage(): Stage {
    if (this.#stage === "rejecting" || this.#isStuck()) return "rejecting";
    if (this.#stage === "draining") {
      const drainedMs = this.#vitals.runMs - this.#drainingSinceMs;
      return drainedMs >= drainingPeriods * this.#periodMs ? "rejecting" : "draining";
    }
    return this.#deps.aheadShare() >= drainingShare ? "draining" : "unready";
  }

  /** Whether a request that came now might wait until the sickness ends. */
  #isStuck(): boolean {
    const { node, aheadShare, readWaitMs } = this.#deps;
    const getsEntries = node.isLeader || (node.leader !== noMember && !this.#isProbed);
    const waitMs = Math.max(this.#vitals.applyWaitMs, readWaitMs());
    return !getsEntries || aheadShare() >= 1 || waitMs >= stuckPeriods * this.#periodMs;
  }

  #logFields(): Readonly<Record<string, number>> {
    const { diskWaitMs, applyWaitMs, bestSyncMs } = this.#vitals;
    return {
      "write-ms": Math.round(diskWaitMs),
      "apply-lag-ms": Math.round(applyWaitMs),
      "fastest-sync-ms": Math.round(bestSyncMs),
    };
  }

  #transferLeadership(cause: Cause, healthier: readonly MemberId[]): void {
    const { leadership, clock, logger } = this.#deps;
    if (this.#isTransferring || clock.nowMs() - this.#transferStartedMs < this.#intervalMs(cause))
      return;
    if (cause === "DiskSlow" && clock.nowMs() - this.#transferredMs < slowTransferPauseMs) return;
    const target = this.#successor(
      this.#electingVoters(cause, healthier),
      this.#starvedVoters(cause),
    );
    if (target === undefined) return;
    const { tookMs = 0 } = this.#answers.get(target) ?? {};
    if (cause === "DiskSlow" && tookMs > slowLinkPeriods * this.#periodMs) return;
    logger.warn("this leader is sick; handing over", { cause, to: hexId(target) });
    this.#isTransferring = true;
    this.#transferStartedMs = clock.nowMs();
    this.counts.transfers++;
    leadership.move(target, (error) => {
      this.#isTransferring = false;
      if (error === undefined) this.#transferredMs = clock.nowMs();
    });
  }

  /** The voters that could elect a leader now, the one with the longest log first. */
  #electingVoters(cause: Cause, healthier: readonly MemberId[]): MemberId[] {
    const { node } = this.#deps;
    // etcd and older releases send no report, and a report can be lost. Such a follower still counts if it
    // has acknowledged entries that this leader has not synced, because that shows that its disk works.
    const isAhead = ({ id, match, recentActive }: ProgressStatus): boolean => {
      const answer = this.#answers.get(id)?.answer;
      const lacksReport = answer === "unknown" || answer === "silent";
      const isAlive = recentActive && this.#reaches(id);
      return cause === "DiskHung" && lacksReport && isAlive && match > node.stableIndex;
    };
    return node
      .status()
      .progress.filter((progress) => healthier.includes(progress.id) || isAhead(progress))
      .sort((a, b) => b.match - a.match)
      .map(({ id }) => id);
  }

  /**
   * The voters that wait for a read of this leader's hung disk. They report that they are behind, but they
   * can vote, and the next leader can feed them. One whose own disk hangs has unacknowledged entries.
   */
  #starvedVoters(cause: Cause): MemberId[] {
    if (cause !== "DiskHung") return [];
    const isStarved = ({ id, learner, reading, inflight }: ProgressStatus): boolean =>
      !learner && reading && inflight === 0 && this.#reaches(id);
    const { progress } = this.#deps.node.status();
    return progress.filter(isStarved).map(({ id }) => id);
  }

  /**
   * Chooses the next leader, if there is a fit one. It must reach a majority without this member, whose
   * vote would wait for its disk. It should also reach every follower that this leader reaches.
   */
  #successor(electors: readonly MemberId[], starved: readonly MemberId[]): MemberId | undefined {
    const voters = [...new Set([...electors, ...starved])];
    const electable = electors.filter(
      (candidate) =>
        !starved.includes(candidate) &&
        this.#isMajority(voters.filter((id) => !this.#areDisconnected(candidate, id))),
    );
    const followers = this.#otherVoters().filter(({ id }) => this.#reaches(id));
    const reachingAll = electable.find((candidate) =>
      followers.every(({ id }) => !this.#areDisconnected(candidate, id)),
    );
    // A leader that rejects clients may be unable to apply, and then no lease expires. That is worse
    // than one follower without a leader, so it accepts a successor that reaches only a majority.
    return reachingAll ?? (this.isRejecting ? electable[0] : undefined);
  }

  #checkLeaderless(): void {
    const { runMs } = this.#vitals;
    const { leadership, isPublished } = this.#deps;
    if (leadership.leader !== noMember || !isPublished()) this.#hadLeaderMs = runMs;
    if (runMs - this.#hadLeaderMs < leaderlessPeriods * this.#periodMs) return;
    this.#hadLeaderMs = runMs;
    this.onLeaderless?.();
  }
}
