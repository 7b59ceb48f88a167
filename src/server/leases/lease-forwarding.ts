/**
 * A follower's lease requests to the leader. They use kept connections, which need neither DNS nor a
 * handshake. etcd's routes take one lease. Quoin's route takes many renewals:
 *
 *     POST /quoin/leases    request   lease ID, int64 big-endian, for each renewal
 *                           response  TTL in seconds, the same way and in the same order
 *
 * The leader answers at once, so no renewal delays another. TTL 0 means that it did not renew the
 * lease, and the follower then uses etcd's route. etcd's routes are in lease/leasehttp/http.go.
 */
import type { TimeToLive } from "../../core/lease/index.ts";
import type { Member as MemberRecord } from "../../core/membership/index.ts";
import { type LeaseId, leaseId, type MemberId, noMember } from "../../core/types.ts";
import { asBuffer } from "../../lib/bytes/bytes.ts";
import type { Clock } from "../../ports/index.ts";
import { EtcdError, leasepb, rpcpb } from "../../proto/index.ts";
import type { Reply } from "../requests.ts";
import type { AskPeer, PeerAnswer } from "../transport.ts";

const fieldBytes = 8;
/** Half of what the peer port accepts as a body. */
const batchMax = 4096;
/** Later renewals wait and merge, so a slow leader gets larger batches instead of more batches. */
const unansweredMax = 2;

interface LeaseForwarderOptions {
  readonly clock: Clock;
  readonly askPeer: AskPeer;
  readonly timeoutMs: number;
}

interface Renewal {
  readonly id: LeaseId;
  readonly reply: Reply<number>;
}

/** Replies with LeaderChanged if the leader does not answer, so that the caller retries. */
export class LeaseForwarder {
  readonly #options: LeaseForwarderOptions;
  /** These renewals and batches are all for the current leader. A stream has at most one renewal here. */
  readonly #waiting: Renewal[] = [];
  readonly #unanswered = new Set<readonly Renewal[]>();
  #scheduledFor: MemberRecord | undefined;
  /** The unanswered requests on etcd's routes. */
  readonly #singles = new Set<{ readonly reply: (error: EtcdError) => void }>();
  /** The last leader that had no route for batches: etcd, or an older release. */
  #withoutBatches: MemberId = noMember;

  constructor(options: LeaseForwarderOptions) {
    this.#options = options;
  }

  renew(leader: MemberRecord, id: LeaseId, reply: Reply<number>): void {
    if (leader.id === this.#withoutBatches) this.#renewOne(leader, id, reply);
    else {
      this.#waiting.push({ id, reply });
      this.#schedule(leader);
    }
  }

  /** Ends all requests, because the former leader may hang. Repeating one does no harm. */
  leaderChanged(): void {
    // The same member may lead again later, with a newer program.
    this.#withoutBatches = noMember;
    const batched = [...this.#unanswered, this.#waiting.splice(0)].flat();
    const requests = [...this.#singles, ...batched];
    this.#unanswered.clear();
    this.#singles.clear();
    for (const { reply } of requests) reply(new EtcdError("LeaderChanged"));
  }

  timeToLive(leader: MemberRecord, id: LeaseId, keys: boolean, reply: Reply<TimeToLive>): void {
    const body = leasepb.encodeLeaseInternalRequest({ leaseTimeToLiveRequest: { id, keys } });
    this.#askForLease(leader, "/leases/internal", body, reply, (bytes) => {
      const r = leasepb.decodeLeaseInternalResponse(bytes).leaseTimeToLiveResponse;
      if (r === undefined) reply(new EtcdError("LeaseNotFound"));
      else reply(undefined, { ttl: r.ttl, grantedTtl: r.grantedTtl, keys: r.keys });
    });
  }

  /** Sends waiting renewals at the end of this turn, unless too many batches are unanswered. */
  #schedule(leader: MemberRecord): void {
    const isScheduled = this.#scheduledFor !== undefined;
    this.#scheduledFor = leader;
    if (isScheduled) return;
    this.#options.clock.soon(() => {
      const to = this.#scheduledFor as MemberRecord;
      this.#scheduledFor = undefined;
      while (this.#waiting.length > 0 && this.#unanswered.size < unansweredMax) {
        void this.#send(to, this.#waiting.splice(0, batchMax));
      }
    });
  }

  async #send(leader: MemberRecord, renewals: readonly Renewal[]): Promise<void> {
    const body = Buffer.alloc(renewals.length * fieldBytes);
    for (const [i, { id }] of renewals.entries()) body.writeBigInt64BE(id, i * fieldBytes);
    this.#unanswered.add(renewals);
    const answer = await this.#ask(leader, { path: "/quoin/leases", body });
    if (!this.#unanswered.delete(renewals)) return;
    if (this.#waiting.length > 0) this.#schedule(leader);
    if (answer === undefined) {
      for (const { reply } of renewals) reply(new EtcdError("LeaderChanged"));
      return;
    }
    const hasTtls = answer.status === 200 && answer.body.length === body.length;
    if (!hasTtls) this.#withoutBatches = leader.id;
    const ttls = asBuffer(answer.body);
    for (const [i, { id, reply }] of renewals.entries()) {
      const ttl = hasTtls ? Number(ttls.readBigInt64BE(i * fieldBytes)) : 0;
      if (ttl > 0) reply(undefined, ttl);
      else this.#renewOne(leader, id, reply);
    }
  }

  /** The leader may hold this request for seconds. */
  #renewOne(leader: MemberRecord, id: LeaseId, reply: Reply<number>): void {
    const body = rpcpb.encodeLeaseKeepAliveRequest({ id });
    this.#askForLease(leader, "/leases", body, reply, (bytes) =>
      reply(undefined, rpcpb.decodeLeaseKeepAliveResponse(bytes).ttl),
    );
  }

  #askForLease(
    leader: MemberRecord,
    path: string,
    body: Uint8Array,
    fail: (error: EtcdError) => void,
    found: (body: Uint8Array) => void,
  ): void {
    const single = { reply: fail };
    this.#singles.add(single);
    void this.#ask(leader, { path, body }).then((answer) => {
      if (!this.#singles.delete(single)) return;
      if (answer?.status === 200) found(answer.body);
      else fail(new EtcdError(answer === undefined ? "LeaderChanged" : "LeaseNotFound"));
    });
  }

  /** Resolves to the first answer with status 200 or 404, or to undefined. Never rejects. */
  async #ask(
    leader: MemberRecord,
    request: { readonly path: string; readonly body: Uint8Array },
  ): Promise<PeerAnswer | undefined> {
    const { askPeer, timeoutMs } = this.#options;
    for (const url of leader.peerURLs) {
      try {
        const answer = await askPeer(url, {
          method: "POST",
          timeoutMs,
          keepAlive: true,
          ...request,
        });
        if (answer.status === 200 || answer.status === 404) return answer;
      } catch {
        // The next URL may answer.
      }
    }
    return undefined;
  }
}

/** The leader's response to a batch. Undefined if the request is malformed. */
export function renewBatch(
  request: Uint8Array,
  renewNow: (id: LeaseId) => number | undefined,
): Uint8Array | undefined {
  if (request.length % fieldBytes !== 0) return undefined;
  const ids = asBuffer(request);
  const ttls = Buffer.alloc(ids.length);
  for (let at = 0; at < ids.length; at += fieldBytes) {
    ttls.writeBigInt64BE(BigInt(renewNow(leaseId(ids.readBigInt64BE(at))) ?? 0), at);
  }
  return ttls;
}
