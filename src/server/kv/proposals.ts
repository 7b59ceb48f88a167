/**
 * Proposes client writes. Each becomes one log entry and is answered when this member applies it.
 * Source: etcd server/etcdserver/v3_server.go processInternalRaftRequestOnce.
 */
import { type AuthInfo, isValidRange, root } from "../../core/auth/index.ts";
import type { CompactResult, DeleteResult, PutResult, TxnResult } from "../../core/mvcc/index.ts";
import type { LeaseId, MemberId, Revision } from "../../core/types.ts";
import type { Clock } from "../../ports/index.ts";
import { EtcdError, rpcpb } from "../../proto/index.ts";
import { changesData } from "../apply/closed.ts";
import { authCostBytes, costBytes } from "../apply/quota.ts";
import type { StateMachine } from "../apply/state-machine.ts";
import type { AuthApplied } from "../auth/index.ts";
import type { Caller } from "../caller.ts";
import { accountOf, type CallAccount } from "../fair-share/client.ts";
import { type Holding, isFullFor } from "../fair-share/held.ts";
import { type MemberOptions, requestTimeoutMs } from "../options.ts";
import type { RefusalCause, Refusals } from "../refusals.ts";
import type { Pending, PendingRequests, Reply } from "../requests.ts";
import type { SpaceAccount } from "../space/account.ts";
import type { SpaceThrottle } from "../space/throttle.ts";
import { disputedDuringAlarm, disputedTxnError, rangesAtRevisions } from "./disputed.ts";

/** Field numbers in InternalRaftRequest. */
const RaftField = { put: 4, deleteRange: 5, txn: 6 } as const;
/** etcd's maxGapBetweenApplyAndCommitIndex. */
const applyGapLimit = 5000;
/** The same for revocations of leases, with gate PriorityRequest: etcd's maxPriorityGap. */
const priorityGapLimit = 2 * applyGapLimit;
const pendingLimit = { count: 20_000, bytes: 128 << 20 };

interface ProposalsOptions {
  readonly self: MemberId;
  readonly options: MemberOptions;
  readonly clock: Clock;
  readonly state: StateMachine;
  readonly pending: PendingRequests;
  readonly space: SpaceAccount;
  readonly spaceThrottle: SpaceThrottle;
  readonly refusals: Refusals;
  /** Gives the entry to Raft at the end of this turn, or when it is the turn of the account's client. */
  readonly submit: (pending: Pending, account: CallAccount | undefined) => void;
  /** Drops queued entries that are no longer in `pending` and have not reached Raft. */
  readonly withdraw: () => void;
  /** Committed entries that are not applied here. */
  readonly applyGap: () => number;
  readonly linearize: (reply: (error: EtcdError | undefined) => void, caller?: Caller) => void;
  readonly whenCompacted: (at: number, done: () => void) => void;
}

/**
 * Any write can fail with TooManyRequests, RequestTooLarge, NoSpace, Corrupt, Closed, Timeout or Stopped.
 * `encoded` must decode to the request, because it may go into the log unchanged. `who` is the user.
 * Permissions are checked when the entry is applied, with the errors of core/auth. A write whose
 * `caller` has left is dropped if Raft does not have it yet. Otherwise it is applied without its reads.
 * That holds for put, deleteRange and txn. The other requests go on without their caller.
 */
export class Proposals {
  readonly #deps: ProposalsOptions;
  readonly #pendingLimit: Holding;
  #stopped = false;
  #raisingAlarm = false;

  constructor(options: ProposalsOptions) {
    this.#deps = options;
    const diskBytes = options.options.diskBudget?.inflightBytes ?? Infinity;
    this.#pendingLimit = { ...pendingLimit, bytes: Math.min(pendingLimit.bytes, diskBytes) };
  }

  put(
    put: rpcpb.PutRequest,
    encoded: Uint8Array,
    reply: Reply<PutResult>,
    who?: AuthInfo,
    caller?: Caller,
  ): void {
    const r = rpcpb.newInternalRaftRequest();
    r.put = put;
    tie(this.propose(r, reply, who, caller, RaftField.put, encoded), caller);
  }

  deleteRange(
    deleteRange: rpcpb.DeleteRangeRequest,
    encoded: Uint8Array,
    reply: Reply<DeleteResult>,
    who?: AuthInfo,
    caller?: Caller,
  ): void {
    const r = rpcpb.newInternalRaftRequest();
    r.deleteRange = deleteRange;
    tie(this.propose(r, reply, who, caller, RaftField.deleteRange, encoded), caller);
  }

  txn(
    txn: rpcpb.TxnRequest,
    encoded: Uint8Array,
    reply: Reply<TxnResult>,
    who?: AuthInfo,
    caller?: Caller,
  ): void {
    const r = rpcpb.newInternalRaftRequest();
    r.txn = txn;
    const propose = (): void =>
      tie(this.propose(r, reply, who, caller, RaftField.txn, encoded), caller);
    const { state, linearize } = this.#deps;
    const isInDoubt =
      state.cluster.admitsOlderEtcd &&
      (state.restoring || rangesAtRevisions(txn).length > 0 || disputedTxnError(state, txn, who));
    if (!isInDoubt) {
      propose();
      return;
    }
    linearize((error) => {
      state.whenWhole(() => {
        const refused = error ?? disputedTxnError(state, txn, who);
        if (refused === undefined) propose();
        else reply(refused);
      });
    }, caller);
  }

  /** The caller must check that the user is root. Applying the entry does not check it. */
  compact(at: number, physical: boolean, reply: Reply<CompactResult>, caller?: Caller): void {
    const compaction = rpcpb.newCompactionRequest({ revision: at as Revision, physical });
    const applied: Reply<CompactResult> = (error, value) => {
      if (error !== undefined || !physical) reply(error, value);
      else this.#deps.whenCompacted(at, () => reply(undefined, value));
    };
    this.propose(rpcpb.newInternalRaftRequest({ compaction }), applied, undefined, caller);
  }

  /** A request of the Auth service. */
  auth(
    request: Partial<rpcpb.InternalRaftRequest>,
    reply: Reply<AuthApplied>,
    who?: AuthInfo,
    caller?: Caller,
  ): void {
    const r = rpcpb.newInternalRaftRequest(request);
    const { store } = this.#deps.state.auth;
    const perm = this.#deps.state.cluster.admitsOlderEtcd && r.authRoleGrantPermission?.perm;
    // Early releases of etcd 3.5 would grant it.
    if (perm && !isValidRange(perm.key, perm.rangeEnd)) {
      reply(new EtcdError(store.checkAdmin(who) ?? "InvalidAuthMgmt"));
      return;
    }
    this.propose(r, reply, who, caller);
  }

  leaseGrant(
    id: LeaseId,
    ttl: number,
    reply: Reply<{ readonly id: LeaseId; readonly ttl: number }>,
    who?: AuthInfo,
    caller?: Caller,
  ): void {
    const chosen = id === 0n ? this.#deps.state.lessor.chooseId() : id;
    const leaseGrant = { id: chosen, ttl };
    this.propose(rpcpb.newInternalRaftRequest({ leaseGrant }), reply, who, caller);
  }

  leaseRevoke(id: LeaseId, reply: Reply<unknown>, who?: AuthInfo, caller?: Caller): void {
    this.propose(rpcpb.newInternalRaftRequest({ leaseRevoke: { id } }), reply, who, caller);
  }

  /** Revokes a lease that has expired; undefined when the proposal was refused. */
  leaseExpire(id: LeaseId, ended: () => void): Pending | undefined {
    const r = rpcpb.newInternalRaftRequest({ leaseRevoke: { id } });
    return this.propose(r, ended, this.asRoot());
  }

  /**
   * The leader's own transaction, which runs as root and may exceed --max-request-bytes. `append` puts it into
   * the log before this returns. If `append` declines, the error is NotLeader.
   */
  txnAsLeader(
    txn: rpcpb.TxnRequest,
    append: (data: Uint8Array) => boolean,
    reply: Reply<TxnResult>,
  ): void {
    const request = rpcpb.newInternalRaftRequest({ txn });
    const pending = this.#register(request, reply, true, this.asRoot());
    if (pending === undefined || append(pending.data)) return;
    this.#deps.pending.takeByData(pending.data);
    reply(new EtcdError("NotLeader"));
  }

  /** The user of the member's own writes. */
  asRoot(): AuthInfo | undefined {
    const { enabled, revision } = this.#deps.state.auth.store;
    return enabled ? { username: root, revision } : undefined;
  }

  /** Whether a proposal is still pending. */
  isWaiting(proposal: Pending): boolean {
    return this.#deps.pending.has(proposal.data);
  }

  /** Forgets these proposals without a reply, and withdraws those that have not reached Raft. */
  takeBack(proposals: readonly Pending[]): void {
    const waiting = proposals.filter((proposal) => this.isWaiting(proposal));
    if (waiting.length === 0) return;
    for (const { data } of waiting) this.#deps.pending.takeByData(data);
    this.#deps.withdraw();
  }

  /** Records the remaining TTLs of leases in the log; undefined when the proposal was refused. */
  leaseCheckpoint(
    checkpoints: readonly rpcpb.LeaseCheckpoint[],
    reply: Reply<unknown>,
  ): Pending | undefined {
    const leaseCheckpoint = { checkpoints: [...checkpoints] };
    return this.propose(rpcpb.newInternalRaftRequest({ leaseCheckpoint }), reply);
  }

  alarm(
    alarm: rpcpb.AlarmRequest,
    reply: Reply<{ readonly alarms: rpcpb.AlarmMember[] }>,
    caller?: Caller,
  ): void {
    this.propose(rpcpb.newInternalRaftRequest({ alarm }), reply, undefined, caller);
  }

  /**
   * Returns undefined if the request was rejected. `reply` has then been called. `caller` only decides
   * whose share the entry takes.
   */
  propose<T>(
    request: rpcpb.InternalRaftRequest,
    reply: Reply<T>,
    who?: AuthInfo,
    caller?: Caller,
    field?: number,
    encoded?: Uint8Array,
  ): Pending | undefined {
    const disputed = disputedDuringAlarm(this.#deps.state, request, who);
    if (disputed !== undefined) {
      reply(disputed);
      return undefined;
    }
    const account = accountOf(caller);
    const pending = this.#register(request, reply, false, who, account, field, encoded);
    if (pending !== undefined) this.#deps.submit(pending, account);
    return pending;
  }

  /**
   * Encodes the entry and registers its reply, or refuses it and returns undefined. Every write passes
   * here. One that `isLeaders` has no tenant and no limit of size.
   */
  #register<T>(
    request: rpcpb.InternalRaftRequest,
    reply: Reply<T>,
    isLeaders: boolean,
    who?: AuthInfo,
    account?: CallAccount,
    field?: number,
    encoded?: Uint8Array,
  ): Pending | undefined {
    const { options, clock, pending, spaceThrottle } = this.#deps;
    const answer = isLeaders ? reply : spaceThrottle.admit(request, who, reply);
    if (answer === undefined) return this.#refuse("NoRoomForTenant", reply);
    const cause = this.#causeToRefuse(request, who, account);
    if (cause !== undefined) return this.#refuse(cause, answer);
    const expiresMs = clock.nowMs() + requestTimeoutMs(options);
    const entry =
      field === undefined || encoded === undefined
        ? pending.add(request, expiresMs, answer as Reply<unknown>, who)
        : pending.addEncoded(field, encoded, request, expiresMs, answer as Reply<unknown>, who);
    if (isLeaders || entry.data.byteLength <= options.maxRequestBytes) return entry;
    pending.takeByData(entry.data);
    return this.#refuse("TooLarge", answer);
  }

  #causeToRefuse(
    r: rpcpb.InternalRaftRequest,
    who?: AuthInfo,
    account?: CallAccount,
  ): RefusalCause | undefined {
    const { options, state, space, pending, applyGap } = this.#deps;
    const { store } = state.auth;
    if (this.#stopped) return "Stopped";
    if (state.isClosed && changesData(r)) return "Closed";
    // Only root can add users and roles, so nobody else may raise the alarm by trying.
    const cost = costBytes(r) || (store.checkAdmin(who) ? 0 : authCostBytes(store, r));
    if (space.exceedsQuota(cost))
      return space.awaitsCompaction(cost) ? "NoRoomForTenant" : "NoSpace";
    const isFirst = options.prioritizesRevocations === true && r.leaseRevoke !== undefined;
    // The flood of one connection must not get the others refused.
    const othersWrites = pending.count - (account?.client.writes.count ?? 0);
    if (applyGap() - othersWrites > (isFirst ? priorityGapLimit : applyGapLimit))
      return "ApplyBehind";
    return isFullFor(account?.client.writes, pending, this.#pendingLimit)
      ? "WriteQueueFull"
      : undefined;
  }

  #refuse<T>(cause: RefusalCause, reply: Reply<T>): undefined {
    if (cause === "NoSpace") this.raiseNoSpace();
    reply(this.#deps.refusals.refuse(cause));
  }

  /** Fails all pending and future proposals. */
  stop(): void {
    this.#stopped = true;
    this.#deps.pending.failAll(new EtcdError("Stopped"));
  }

  /** Whether an entry raises NOSPACE when it is applied. Only keys count then. */
  isOverQuota(request: rpcpb.InternalRaftRequest): boolean {
    const { space, state } = this.#deps;
    const cost = costBytes(request);
    return (
      space.exceedsQuota(cost, state.backend.meta.logicalBytes) && !space.awaitsCompaction(cost)
    );
  }

  /** Raises NOSPACE unless it is already active or proposed. */
  raiseNoSpace(): void {
    const { state, self } = this.#deps;
    if (this.#raisingAlarm || state.alarms.has(rpcpb.AlarmType.NOSPACE)) return;
    this.#raisingAlarm = true;
    const alarm = rpcpb.newAlarmRequest({
      action: rpcpb.AlarmAction.ACTIVATE,
      memberId: self,
      alarm: rpcpb.AlarmType.NOSPACE,
    });
    this.propose(rpcpb.newInternalRaftRequest({ alarm }), () => {
      this.#raisingAlarm = false;
    });
  }
}

function tie(pending: Pending | undefined, caller: Caller | undefined): void {
  if (pending !== undefined) pending.caller = caller;
}
