/** What every gRPC service shares: response headers, errors, the checks before a method runs. */

import type { AuthInfo } from "../../core/auth/index.ts";
import type { OpResult } from "../../core/mvcc/index.ts";
import { noMember, type Revision } from "../../core/types.ts";
import { prefixOf } from "../../core/usage/index.ts";
import { AssertionError } from "../../lib/assert.ts";
import { messageOf, stackOf } from "../../lib/caught.ts";
import type { Logger } from "../../ports/index.ts";
import type { ResponseHeader } from "../../proto/gen/rpcpb.ts";
import { EtcdError, type EtcdErrorCode, ProtoError } from "../../proto/index.ts";
import {
  type MessageBytes,
  type Method,
  queuedLength,
  Status,
  type StatusCode,
  type StreamCall,
  type UnaryCall,
} from "../../rpc/index.ts";
import type { CallAccount, Member, RefusalCause } from "../../server/index.ts";
import { type Access, openAccount, requireRoot, requireUser } from "./access.ts";
import { logSlow } from "./slow-requests.ts";
import { Turn } from "./turn.ts";
import type { ApiContext } from "./types.ts";

/** A header; `revision` 0 stands for "none", as in the answers of the Cluster service. */
export const header = (ctx: ApiContext, revision: number): ResponseHeader => ({
  clusterId: ctx.member.clusterId,
  memberId: ctx.member.id,
  revision: revision as Revision,
  raftTerm: ctx.member.term,
});

/** A header with the store's current revision. */
export const currentHeader = (ctx: ApiContext): ResponseHeader =>
  header(ctx, ctx.member.kv.revision);

/** Fails a call. Any error other than an EtcdError is a bug and is sent as Unknown. */
export function fail(call: UnaryCall | StreamCall, error: unknown): void {
  if (error instanceof EtcdError) call.fail(error.status as StatusCode, error.message);
  else call.fail(Status.unknown, messageOf(error));
}

/** Answers a unary call. `result` is the unencoded response, for the slow request log. */
export type Answer = (
  error: EtcdError | undefined,
  message?: MessageBytes,
  result?: OpResult,
) => void;

interface UnaryOptions<Request> {
  /** Who may call, when authentication is on. */
  readonly access: Access | ((request: Request) => Access);
  /** Whether a learner serves this request. By default it does not. */
  readonly onLearner?: (request: Request) => boolean;
  /** The key by whose prefix the request is counted. */
  readonly keyOf?: (request: Request) => Uint8Array | undefined;
  /** Whether a user's cap applies. */
  readonly isCapped?: boolean;
}

/**
 * Builds a unary method. It waits for its client's turn, decodes the request, applies etcd's learner and leader checks
 * (v3rpc/interceptor.go), checks `access` and runs `handle`. `who` is set only if `access` required
 * a user. The handler passes `account` to the server as the caller.
 */
export function unary<Request>(
  ctx: ApiContext,
  decode: (bytes: Uint8Array) => Request,
  handle: (
    request: Request,
    reply: Answer,
    bytes: Uint8Array,
    call: UnaryCall,
    who: AuthInfo | undefined,
    account: CallAccount,
  ) => void,
  options: UnaryOptions<Request>,
): Method {
  const slowMs = Math.min(
    ctx.slowRequestMs ?? Number.POSITIVE_INFINITY,
    ctx.member.options.warningApplyMs ?? Number.POSITIVE_INFINITY,
  );
  const serve = (bytes: Uint8Array, turn: UnaryTurn, beganMs: number): void => {
    const { call, account } = turn;
    const request = decodeOrFail(call, decode, bytes, badRequest);
    const key = request && options.keyOf?.(request);
    if (key !== undefined) account.prefix = prefixOf(key, account.client.prefix);
    turn.received();
    if (request === undefined) return;
    const { member } = ctx;
    if (member.isLearner && options.onLearner?.(request) !== true) {
      refuse(ctx, call, "Learner");
      return;
    }
    if (isRefusedWithoutLeader(ctx, call)) return;
    const reply: Answer = (error, message, result) => {
      const tookMs = ctx.clock.nowMs() - beganMs;
      if (tookMs > slowMs) {
        const { user } = account.client.name;
        const requestBytes = bytes.byteLength;
        logSlow(ctx, { call, user, tookMs, request, requestBytes, error, message, result });
      }
      turn.answer(error, message);
    };
    const { access } = options;
    const asked = typeof access === "string" ? access : access(request);
    if (asked === "own" || !member.authority.enabled) {
      handle(request, reply, bytes, call, undefined, account);
      return;
    }
    const require = asked === "root" ? requireRoot : requireUser;
    require(ctx, call, reply, (who) => handle(request, reply, bytes, call, who, account));
  };
  return {
    kind: "unary",
    handle: (bytes, call) =>
      new UnaryTurn(ctx, call, bytes, serve).enter(options.isCapped === true),
  };
}

type Serve = (bytes: Uint8Array, turn: UnaryTurn, beganMs: number) => void;

/** Takes a unary call to its handler. A read that had to wait goes there again, through all checks. */
class UnaryTurn extends Turn {
  readonly call: UnaryCall;
  readonly account: CallAccount;
  readonly #ctx: ApiContext;
  readonly #serve: Serve;
  #request: Uint8Array;
  #hasWaited = false;

  constructor(ctx: ApiContext, call: UnaryCall, request: Uint8Array, serve: Serve) {
    super(call, false);
    this.call = call;
    this.account = openAccount(ctx, call);
    this.account.turn = this;
    this.#ctx = ctx;
    this.#request = request;
    this.#serve = serve;
  }

  enter(isCapped: boolean): void {
    const { call } = this;
    const ctx = this.#ctx;
    const beganMs = ctx.clock.nowMs();
    const entered = (kept: Uint8Array | RefusalCause): void => {
      try {
        if (typeof kept === "string") {
          this.received();
          refuse(ctx, call, kept);
        } else if (!call.ended) {
          this.#request = kept;
          this.#serve(kept, this, beganMs);
        }
      } catch (error) {
        handlerFailed(ctx.logger, call, error);
      }
      if (call.ended) this.end();
    };
    ctx.member.gate.enter(this.account, this.#request, isCapped, entered, beganMs);
  }

  /** Counts the request, once. */
  received(): void {
    if (!this.#hasWaited) this.account.received(this.#request.byteLength);
  }

  answer(error: EtcdError | undefined, message: MessageBytes | undefined): void {
    if (error !== undefined) {
      this.end();
      fail(this.call, error);
      return;
    }
    const bytes = queuedLength(message ?? []);
    this.account.sent(bytes);
    this.call.respond(message as MessageBytes, this.receipt(bytes));
  }

  protected keep(): number {
    this.#hasWaited = true;
    // A view would retain the whole read of the socket.
    this.#request = new Uint8Array(this.#request);
    this.call.onCancel = () => this.end();
    return this.#request.byteLength;
  }

  protected again(): void {
    this.enter(false);
  }

  protected refuse(): void {
    refuse(this.#ctx, this.call, "RequestQueueFull");
  }
}

export function refuse(ctx: ApiContext, call: UnaryCall | StreamCall, cause: RefusalCause): void {
  fail(call, ctx.member.measures.refusals.refuse(cause));
}

/** An exception fails only its call, also if the handler runs later than the call arrived. */
export function handlerFailed(logger: Logger, call: UnaryCall | StreamCall, error: unknown): void {
  if (error instanceof AssertionError) throw error;
  logger.error("a method handler failed", { method: call.path, error: stackOf(error) });
  call.fail(Status.unknown, messageOf(error));
}

const requiresLeader = (call: UnaryCall | StreamCall): boolean =>
  call.metadata.get("hasleader") === "true";

/** True after an election timeout without a leader, when an etcd follower would notice too. */
const lacksLeader = ({ leadership, options }: Member): boolean =>
  leadership.leaderlessMs >= options.electionMs;

/** Fails a call that requires a leader if there is none. Returns whether it did. */
export function isRefusedWithoutLeader(ctx: ApiContext, call: UnaryCall | StreamCall): boolean {
  if (!requiresLeader(call) || !lacksLeader(ctx.member)) return false;
  refuse(ctx, call, "NoLeader");
  return true;
}

/** grpc-go's error texts for unary calls and for streams, followed by protobuf-go's. */
const badRequest = "error unmarshalling request";
const badMessage = "failed to unmarshal the received message";
const protobufGo = {
  format: "proto: cannot parse invalid wire-format data",
  text: "string field contains invalid UTF-8",
  depth: "proto: exceeded maximum recursion depth",
} as const;

/** Decodes a request. If it is invalid, fails the call as grpc-go does and returns undefined. */
export function decodeOrFail<Request>(
  call: UnaryCall | StreamCall,
  decode: (bytes: Uint8Array) => Request,
  bytes: Uint8Array,
  kind: typeof badRequest | typeof badMessage = badMessage,
): Request | undefined {
  try {
    return decode(bytes);
  } catch (error) {
    if (!(error instanceof ProtoError)) throw error;
    const text = protobufGo[error.kind];
    call.fail(Status.internal, `grpc: ${kind}: ${text}`);
    return undefined;
  }
}

interface StreamOptions {
  /** A learner serves this stream too. */
  readonly onLearner?: boolean;
  /** The stream needs no disk, so it continues while a sick member rejects other calls. */
  readonly whileRejecting?: boolean;
  /** Called after the stream was ended by the member, to release its resources. */
  readonly onLost: () => void;
}

/**
 * Refuses a stream on a learner, and ends it when the member begins to refuse clients. One that asked for a leader (`hasleader`) also
 * ends once there has been none for three election timeouts. Returns how to stop watching; undefined when refused.
 */
export function openStream(
  ctx: ApiContext,
  call: StreamCall,
  options: StreamOptions,
): (() => void) | undefined {
  const { member, clock } = ctx;
  if (member.isLearner && options.onLearner !== true) {
    refuse(ctx, call, "Learner");
    return undefined;
  }
  if (isRefusedWithoutLeader(ctx, call)) return undefined;
  const end = (code: EtcdErrorCode): void => {
    release();
    fail(call, new EtcdError(code));
    options.onLost();
  };
  let cancel = (): void => undefined;
  const follow = (): void => {
    cancel();
    if (member.leader !== noMember) return;
    cancel = clock.after(3 * member.options.electionMs, () => end("NoLeader"));
  };
  const offRefusal = member.onRefusalChange(() => {
    const { refusal } = member;
    const isSpared = refusal === "SteppedAside" && options.whileRejecting === true;
    if (refusal !== undefined && !isSpared) end(refusal);
  });
  const offLeader = requiresLeader(call) ? member.leadership.onChange(follow) : undefined;
  const release = (): void => {
    offRefusal();
    offLeader?.();
    cancel();
  };
  if (offLeader !== undefined) follow();
  return release;
}
