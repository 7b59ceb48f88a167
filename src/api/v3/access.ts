/**
 * Identifies callers and checks their permissions, if authentication is on. Every v3 method checks
 * here, and requests that go through the log are checked again when applied. Source: etcd
 * server/etcdserver/v3_server.go (AuthInfoFromCtx, requireAuthInfo, doSerialize), v3rpc/util.go.
 */
import type { Socket } from "node:net";
import type { TLSSocket } from "node:tls";
import type { AuthInfo, AuthResult } from "../../core/auth/index.ts";
import { EtcdError } from "../../proto/index.ts";
import type { StreamCall, UnaryCall } from "../../rpc/index.ts";
import {
  CallAccount,
  type Client,
  type ClientCredentials,
  type Reply,
} from "../../server/index.ts";
import type { ApiContext } from "./types.ts";

type Call = UnaryCall | StreamCall;
/** Continues as this user. Undefined if authentication is off or the caller is anonymous. */
type Then = (who: AuthInfo | undefined) => void;
type Refuse = (error: EtcdError) => void;

/**
 * The check before a method's handler runs. `user` requires any user, and `root` a user with the
 * root role. With `own` the handler calls the functions below itself, at the same point as etcd.
 */
export type Access = "user" | "root" | "own";

const nobody: AuthInfo = { username: "", revision: 0 };

/**
 * Identifies the caller. Only a malformed or unknown token is rejected. Without a token the client
 * certificate names the user. Without either, the caller is anonymous.
 */
export function identify(ctx: ApiContext, call: Call, refuse: Refuse, then: Then): void {
  const { authority } = ctx.member;
  if (!authority.enabled) then(undefined);
  else {
    authority.identify(new CallCredentials(call), (error, who) => {
      if (error !== undefined) refuse(error);
      else if (call.ended) refuse(new EtcdError("Canceled"));
      else then(who);
    });
  }
}

/** Like `identify`, but rejects anonymous callers. */
export function requireUser(ctx: ApiContext, call: Call, refuse: Refuse, then: Then): void {
  identify(ctx, call, refuse, (who) => {
    if (who === undefined && ctx.member.authority.enabled) refuse(new EtcdError("UserEmpty"));
    else then(who);
  });
}

/** Like `identify`, but rejects callers without the root role. */
export function requireRoot(ctx: ApiContext, call: Call, refuse: Refuse, then: Then): void {
  identify(ctx, call, refuse, (who) => {
    const refused = ctx.member.state.auth.store.checkAdmin(who);
    if (refused === undefined) then(who);
    else refuse(new EtcdError(refused));
  });
}

/**
 * Like `requireRoot`, for use before expensive work. This member's state may be stale, so a
 * rejected caller is checked again after a read index.
 */
export function requireRootOfCluster(
  ctx: ApiContext,
  call: Call,
  refuse: Refuse,
  then: Then,
): void {
  requireRoot(
    ctx,
    call,
    () => {
      ctx.member.linearize((error) => {
        if (error !== undefined) refuse(error);
        else requireRoot(ctx, call, refuse, then);
      }, call);
    },
    then,
  );
}

export interface GuardedRead<T> {
  /** Whether the read uses local data without a read index. */
  readonly serializable: boolean;
  check(who: AuthInfo): AuthResult;
  /** Performs the read. If `local` is true, it need not wait for a read index. */
  read(local: boolean, reply: Reply<T>): void;
}

/** Checks permissions after the read index, then reads. Fails if the auth store changed since. */
export function guardedRead<T>(
  ctx: ApiContext,
  call: Call,
  guarded: GuardedRead<T>,
  reply: Reply<T>,
): void {
  const { authority } = ctx.member;
  if (authority.enabled) {
    permitRead(ctx, call, guarded, reply, (who) => {
      guarded.read(true, (error, result) => {
        if (error !== undefined) reply(error);
        else reply(hasChanged(ctx, who), result);
      });
    });
    return;
  }
  guarded.read(guarded.serializable, (error, result) => {
    // Authentication may have been enabled while the read waited.
    if (authority.enabled) guardedRead(ctx, call, guarded, reply);
    else reply(error, result);
  });
}

/** Waits for the read index unless the read is serializable, then checks permissions. */
export function permitRead(
  ctx: ApiContext,
  call: Call,
  { serializable, check }: Pick<GuardedRead<unknown>, "serializable" | "check">,
  refuse: Refuse,
  then: Then,
): void {
  const permit = (): void =>
    identify(ctx, call, refuse, (who) => {
      const refused = check(who ?? nobody);
      if (refused === undefined) then(who);
      else refuse(new EtcdError(refused));
    });
  if (serializable) permit();
  else ctx.member.linearize((error) => (error === undefined ? permit() : refuse(error)), call);
}

/** Returns AuthOldRevision if the auth store has changed since `who` was identified. */
export function hasChanged(ctx: ApiContext, who: AuthInfo | undefined): EtcdError | undefined {
  if (who === undefined || who.revision === ctx.member.state.auth.store.revision) return undefined;
  return new EtcdError("AuthOldRevision");
}

/** The token in a call's headers; undefined when there is none. */
export const tokenOf = ({ metadata }: Call): string | undefined =>
  (metadata.get("token") ?? metadata.get("authorization"))?.replace(/^Bearer /, "");

/** Whether the caller is identified without an entry that this member has yet to apply. */
export const isKnownHere = ({ member: { authority } }: ApiContext, call: Call): boolean =>
  !authority.enabled || authority.nameOf(new CallCredentials(call)) !== undefined;

/** Begins to count what a call takes. */
export const openAccount = (ctx: ApiContext, call: Call): CallAccount =>
  new CallAccount(clientOf(ctx, call), call);

function clientOf({ member: { clients, authority } }: ApiContext, call: Call): Client {
  const credential = authority.enabled ? (tokenOf(call) ?? "") : undefined;
  const known = clients.recall(call.peer, credential);
  if (known !== undefined) return known;
  const name = authority.nameOf(new CallCredentials(call));
  // A token can become valid later, when its entry is applied here.
  return clients.meet(call.peer, name === undefined && credential ? null : credential, name ?? "");
}

/** A call's token and its connection's certificate. */
class CallCredentials implements ClientCredentials {
  readonly #call: Call;

  constructor(call: Call) {
    this.#call = call;
  }

  token(): string | undefined {
    return tokenOf(this.#call);
  }

  commonName(): string | undefined {
    // The gateway's requests come over a connection of its own; their CN would be the member's.
    if (this.#call.metadata.get("grpcgateway-accept") !== undefined) return undefined;
    return commonNameOf(this.#call.peer.socket);
  }
}

/** A certificate does not change while its connection lasts, and reading it is slow. */
const commonNames = new WeakMap<Socket | TLSSocket, string>();

/** The client certificate's common name. Undefined without a verified certificate. */
export function commonNameOf(socket: Socket | TLSSocket): string | undefined {
  const known = commonNames.get(socket);
  if (known !== undefined) return known;
  if (!("authorized" in socket) || !socket.authorized) return undefined;
  const { subject } = socket.getPeerCertificate() as { subject?: { CN?: string | string[] } };
  if (subject === undefined) return undefined;
  // Of several names the last one counts, as in Go's pkix.Name.
  const name = Array.isArray(subject.CN) ? (subject.CN.at(-1) ?? "") : (subject.CN ?? "");
  commonNames.set(socket, name);
  return name;
}
