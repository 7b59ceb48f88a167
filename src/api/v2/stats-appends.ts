/** Counts and times Raft's append messages for /v2/stats. */
import { type Message, MessageType } from "../../core/raft/index.ts";
import type { MemberId } from "../../core/types.ts";
import type { Clock } from "../../ports/index.ts";

interface Follower {
  readonly counts: { fail: number; success: number };
  readonly latency: Latency;
  /** One append at a time is timed, until the follower acknowledges its last entry. */
  timed: { readonly lastIndex: number; readonly sentMs: number } | undefined;
}

export class AppendStats {
  readonly #clock: Pick<Clock, "nowMs">;
  readonly #isRemoved: (id: MemberId) => boolean;
  readonly #sent = new Flow();
  readonly #received = new Flow();
  readonly #followers = new Map<MemberId, Follower>();

  constructor(clock: Pick<Clock, "nowMs">, isRemoved: (id: MemberId) => boolean) {
    this.#clock = clock;
    this.#isRemoved = isRemoved;
  }

  sent(messages: readonly Message[]): void {
    const nowMs = this.#clock.nowMs();
    for (const message of messages) {
      if (message.type !== MessageType.MsgApp) continue;
      this.#sent.add(message, nowMs);
      // A follower may leave an append without entries unanswered.
      if (message.entries.length === 0) continue;
      const lastIndex = message.index + message.entries.length;
      this.#follower(message.to).timed ??= { lastIndex, sentMs: nowMs };
    }
  }

  received(messages: readonly Message[]): void {
    const nowMs = this.#clock.nowMs();
    for (const message of messages) {
      if (message.type === MessageType.MsgApp) this.#received.add(message, nowMs);
      if (message.type !== MessageType.MsgAppResp || message.reject) continue;
      const follower = this.#followers.get(message.from);
      if (follower === undefined) continue;
      follower.counts.success++;
      if (follower.timed === undefined || message.index < follower.timed.lastIndex) continue;
      follower.latency.add(nowMs - follower.timed.sentMs);
      follower.timed = undefined;
    }
  }

  unreachable(id: MemberId): void {
    const follower = this.#follower(id);
    follower.counts.fail++;
    follower.timed = undefined;
  }

  leaderChanged(): void {
    for (const follower of this.#followers.values()) follower.timed = undefined;
  }

  /** The fields of /v2/stats/self. */
  totals(): object {
    const nowMs = this.#clock.nowMs();
    return { ...this.#received.fields("recv", nowMs), ...this.#sent.fields("send", nowMs) };
  }

  /** An entry of /v2/stats/leader. */
  ofFollower(id: MemberId): object {
    const { latency, counts } = this.#follower(id);
    return { latency: latency.fields(), counts };
  }

  #follower(id: MemberId): Follower {
    const known = this.#followers.get(id);
    if (known !== undefined) return known;
    for (const other of this.#followers.keys()) {
      if (this.#isRemoved(other)) this.#followers.delete(other);
    }
    const follower = { counts: { fail: 0, success: 0 }, latency: new Latency(), timed: undefined };
    this.#followers.set(id, follower);
    return follower;
  }
}

/** The appends in one direction. Rates are those of the last whole second. */
class Flow {
  #total = 0;
  #current = { second: 0, messages: 0, bytes: 0 };
  #previous = this.#current;

  add({ entries }: Message, nowMs: number): void {
    const second = Math.floor(nowMs / 1000);
    if (second !== this.#current.second) {
      this.#previous = this.#current;
      this.#current = { second, messages: 0, bytes: 0 };
    }
    this.#total++;
    this.#current.messages++;
    for (const { data } of entries) this.#current.bytes += data.length;
  }

  /** A rate of 0 is left out, as in etcd. */
  fields(prefix: "recv" | "send", nowMs: number): object {
    const lastSecond = Math.floor(nowMs / 1000) - 1;
    const last = [this.#current, this.#previous].find(({ second }) => second === lastSecond);
    return {
      [`${prefix}AppendRequestCnt`]: this.#total,
      [`${prefix}PkgRate`]: last?.messages || undefined,
      [`${prefix}BandwidthRate`]: last?.bytes || undefined,
    };
  }
}

/** Milliseconds. The variance is kept by Welford's method. */
class Latency {
  #count = 0;
  #current = 0;
  #average = 0;
  #squaredDeviations = 0;
  #minimum = 0;
  #maximum = 0;

  add(ms: number): void {
    const deviation = ms - this.#average;
    this.#count++;
    this.#current = ms;
    this.#average += deviation / this.#count;
    this.#squaredDeviations += deviation * (ms - this.#average);
    this.#minimum = this.#count === 1 ? ms : Math.min(this.#minimum, ms);
    this.#maximum = Math.max(this.#maximum, ms);
  }

  fields(): object {
    return {
      current: this.#current,
      average: this.#average,
      standardDeviation: Math.sqrt(this.#squaredDeviations / Math.max(1, this.#count)),
      minimum: this.#minimum,
      maximum: this.#maximum,
    };
  }
}
