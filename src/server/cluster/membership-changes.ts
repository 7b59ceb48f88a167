/**
 * Adds, removes, updates and promotes members. Each request is checked, proposed as one conf change
 * and then applied. Source: etcd server/etcdserver/server.go AddMember, applyConfChange.
 */
import {
  type Connectivity,
  computeMemberId,
  encodeMemberContext,
  encodePromoteContext,
  healthIntervalMs,
  type Member as MemberRecord,
  type MembershipError,
  mayAddMember,
  mayPromoteMember,
  mayRemoveMember,
} from "../../core/membership/index.ts";
import { type ConfChange, ConfChangeType, type ConfState } from "../../core/raft/index.ts";
import type { ClusterId, MemberId } from "../../core/types.ts";
import { hexId } from "../../core/types.ts";
import type { Clock, Logger, Random } from "../../ports/index.ts";
import { EtcdError, type EtcdErrorCode, raftpb } from "../../proto/index.ts";
import type { StateMachine } from "../apply/state-machine.ts";
import { changeLine } from "../log-lines.ts";
import type { Measures } from "../measures.ts";
import type { Reply } from "../requests.ts";
import { timeoutError } from "../requests.ts";
import type { Transport } from "../transport.ts";

interface MembershipOptions {
  readonly self: MemberId;
  readonly state: StateMachine;
  readonly transport: Transport;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly sha1: (bytes: Uint8Array) => Uint8Array;
  readonly measures: Measures;
  readonly clusterId: ClusterId;
  readonly strict: boolean;
  /** Learners are added without the strict check. */
  readonly quickLearners: boolean;
  readonly timeoutMs: number;
  /** Returns the reason if Raft dropped the proposal, otherwise undefined. */
  readonly propose: (data: Uint8Array) => string | undefined;
  /** Match indexes as the leader knows them; undefined when this is not the leader. */
  readonly progress: (
    id: MemberId,
  ) => { leaderMatch: number; learnerMatch: number | undefined } | undefined;
  readonly onSelfRemoved: () => void;
}

interface PendingChange {
  readonly reply: Reply<MemberRecord[]>;
  readonly expiresMs: number;
  /** The encoded conf change while it waits for a leader. Undefined once Raft has it. */
  unseen: Uint8Array | undefined;
}

const errorCodes: Readonly<Record<MembershipError["code"], EtcdErrorCode>> = {
  idRemoved: "MemberNotFound",
  idExists: "MemberExist",
  idNotFound: "MemberNotFound",
  peerUrlExists: "PeerURLExist",
  memberNotLearner: "MemberNotLearner",
  tooManyLearners: "TooManyLearners",
  notEnoughStartedMembers: "MemberNotEnoughStarted",
  unhealthy: "Unhealthy",
  learnerNotReady: "LearnerNotReady",
  notLeader: "NotLeader",
};

const toError = (e: MembershipError): EtcdError => new EtcdError(errorCodes[e.code]);

export class MembershipChanges {
  readonly #deps: MembershipOptions;
  readonly #waiters = new Map<bigint, PendingChange>();

  constructor(options: MembershipOptions) {
    this.#deps = options;
  }

  /** Returns the new ID. Replies with all members once the change is applied. */
  add(peerUrls: readonly string[], isLearner: boolean, reply: Reply<MemberRecord[]>): MemberId {
    const { sha1, clock, state, strict, quickLearners } = this.#deps;
    const seconds = Math.floor(clock.wallMs() / 1000);
    const id = computeMemberId(sha1, peerUrls, "", seconds);
    const member = { id, name: "", peerURLs: [...peerUrls], clientURLs: [], isLearner };
    // IDs, URLs and the number of learners are checked when the change is applied, as in etcd.
    const refused = mayAddMember(state.cluster, member, {
      strict,
      quickLearners,
      connectivity: this.#connectivity(),
    });
    const type = isLearner ? ConfChangeType.AddLearnerNode : ConfChangeType.AddNode;
    this.#change(refused, type, id, encodeMemberContext(member), reply);
    return id;
  }

  remove(id: MemberId, reply: Reply<MemberRecord[]>): void {
    const { state, strict } = this.#deps;
    const refused = mayRemoveMember(state.cluster, id, {
      strict,
      connectivity: this.#connectivity(),
    });
    this.#change(refused, ConfChangeType.RemoveNode, id, new Uint8Array(0), reply);
  }

  update(id: MemberId, peerUrls: readonly string[], reply: Reply<MemberRecord[]>): void {
    const old = this.#deps.state.cluster.member(id);
    const base = old ?? { id, name: "", clientURLs: [], isLearner: false };
    const context = encodeMemberContext({ ...base, peerURLs: [...peerUrls] });
    this.#change(undefined, ConfChangeType.UpdateNode, id, context, reply);
  }

  /** Only the leader knows a learner's progress. On other members this replies NotLeader. */
  promote(id: MemberId, reply: Reply<MemberRecord[]>): void {
    const p = this.#deps.progress(id);
    const refused = mayPromoteMember(
      this.#deps.state.cluster,
      { leaderMatch: p?.leaderMatch, learnerMatch: p?.learnerMatch },
      this.#deps.strict,
    );
    const { measures } = this.#deps;
    this.#change(refused, ConfChangeType.AddNode, id, encodePromoteContext(id), (error, value) => {
      if (error === undefined) measures.promoted++;
      else if (error.code !== "NotLeader") {
        const { message } = error;
        measures.promotionsFailed.set(message, (measures.promotionsFailed.get(message) ?? 0) + 1);
      }
      reply(error, value);
    });
  }

  /** Applies a committed conf change. An invalid change is not passed to Raft. */
  apply(change: ConfChange, raft: (c: ConfChange) => ConfState): void {
    const { state, self, logger } = this.#deps;
    const waiter = this.#waiters.get(change.id);
    this.#waiters.delete(change.id);
    const refused = state.cluster.validateConfChange(change);
    if (refused !== undefined) {
      logger.warn("refused conf change", {
        "member-id": hexId(change.nodeId),
        reason: refused.text,
      });
      waiter?.reply(toError(refused));
      return;
    }
    raft(change);
    const effect = state.cluster.applyConfChange(change);
    state.persistMembers(effect.rows);
    logger.info(...changeLine(effect, this.#deps.clusterId, self));
    const { transport } = this.#deps;
    if (effect.id !== self) {
      if (effect.kind === "removed") transport.removePeer(effect.id);
      else if (effect.member !== undefined) {
        transport.addPeer(effect.id, effect.member.peerURLs);
        if (effect.kind === "updated") transport.updatePeer(effect.id, effect.member.peerURLs);
      }
    }
    waiter?.reply(undefined, state.cluster.members());
    if (effect.kind === "removed" && effect.id === self) this.#deps.onSelfRemoved();
  }

  /** Updates the peer connections after a snapshot has replaced the membership. */
  reconnect(before: readonly MemberRecord[]): void {
    const { state, self } = this.#deps;
    const { transport } = this.#deps;
    for (const { id } of before) {
      if (id !== self && state.cluster.member(id) === undefined) transport.removePeer(id);
    }
    for (const { id, peerURLs } of state.cluster.members()) {
      if (id === self) continue;
      const old = before.find((m) => m.id === id);
      transport.addPeer(id, peerURLs);
      if (old !== undefined && old.peerURLs.join() !== peerURLs.join()) {
        transport.updatePeer(id, peerURLs);
      }
    }
  }

  expire(nowMs: number): void {
    for (const [id, waiter] of this.#waiters) {
      if (waiter.expiresMs > nowMs) return;
      this.#waiters.delete(id);
      waiter.reply(timeoutError(waiter.unseen !== undefined));
    }
  }

  failAll(error: EtcdError): void {
    for (const waiter of [...this.#waiters.values()]) waiter.reply(error);
    this.#waiters.clear();
  }

  #change(
    refused: MembershipError | undefined,
    type: ConfChangeType,
    nodeId: MemberId,
    context: Uint8Array,
    reply: Reply<MemberRecord[]>,
  ): void {
    if (refused !== undefined) {
      reply(toError(refused));
      return;
    }
    const id = this.#deps.random.bits64();
    const expiresMs = this.#deps.clock.nowMs() + this.#deps.timeoutMs;
    const unseen = raftpb.encodeConfChange({ id, type, nodeId, context });
    const waiter: PendingChange = { reply, expiresMs, unseen };
    this.#waiters.set(id, waiter);
    this.#propose(id, waiter, unseen);
  }

  /** Proposes the changes that were waiting for a leader. */
  offer(): void {
    for (const [id, waiter] of [...this.#waiters]) {
      if (waiter.unseen !== undefined) this.#propose(id, waiter, waiter.unseen);
    }
  }

  #propose(id: bigint, waiter: PendingChange, data: Uint8Array): void {
    const dropped = this.#deps.propose(data);
    if (dropped === "noLeader") return;
    waiter.unseen = undefined;
    if (dropped === undefined) return;
    this.#waiters.delete(id);
    waiter.reply(new EtcdError("Unhealthy"));
  }

  #connectivity(): Connectivity {
    const { self, clock } = this.#deps;
    const since = (id: MemberId): number | undefined => this.#deps.transport.activeSince(id);
    return {
      self,
      isActive: (id) => since(id) !== undefined,
      isHealthy: (id) => {
        const at = since(id);
        return at !== undefined && clock.nowMs() - at >= healthIntervalMs;
      },
    };
  }
}
