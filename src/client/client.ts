// The v3 client: chooses endpoints, logs in, applies deadlines and retries requests.

import type { EtcdErrorCode } from "../proto/client/index.ts";
import { Auth } from "./auth.ts";
import { backOff } from "./back-off.ts";
import type { CallOptions, Calls, Connected } from "./calls.ts";
import { Cluster } from "./cluster.ts";
import { type CallContext, Connection } from "./connection.ts";
import { deadlineExceeded, isDialError, isEtcdError, isUnprocessed, RpcError } from "./errors.ts";
import { Kv } from "./kv.ts";
import { Lease } from "./lease.ts";
import { Maintenance } from "./maintenance.ts";
import { type Method, methods } from "./methods.ts";
import type { FindProxy } from "./proxy.ts";
import type { TlsOptions } from "./tls.ts";
import { Watch } from "./watch.ts";

/** All times in milliseconds. */
export interface ClientOptions {
  /**
   * Tried in order. Each is `http(s)://host:port`, `unix(s)://path` or `host:port`. The last form
   * uses TLS if `tls` is set.
   */
  readonly endpoints: readonly string[];
  /** Index of the endpoint to ask first; default 0. */
  readonly preferred?: number;
  readonly tls?: TlsOptions;
  /** Timeout for connecting to one endpoint. Default: 2000. */
  readonly dialTimeoutMs?: number;
  /** Timeout of a request that sets no `timeoutMs`. Default: 5000. */
  readonly requestTimeoutMs?: number;
  /**
   * The client sends a ping after `keepaliveTimeMs` without traffic, and waits `keepaliveTimeoutMs`
   * for the reply. Defaults: 10000 and 6000. As in grpc-go, the interval is at least 10 s, because
   * servers close connections that ping more often than every 5 s.
   */
  readonly keepaliveTimeMs?: number;
  readonly keepaliveTimeoutMs?: number;
  /**
   * How many unread bytes the server may send on a stream. Default: 256 KiB. A larger window speeds
   * up long streams such as snapshots.
   */
  readonly receiveWindowBytes?: number;
  /** A larger response fails with ResourceExhausted. Default: 2 GiB. */
  readonly receiveMessageBytes?: number;
  /** Chooses an HTTP proxy for each server. Default: no proxy. See `proxyFromEnvironment`. */
  readonly proxy?: FindProxy;
  /** The client logs in as this user before its first request. */
  readonly user?: { readonly name: string; readonly password: string };
  /** An existing token, such as a JWT. It takes the place of `user`. */
  readonly token?: string;
}

/** How often one request may fetch a new token. */
const loginsMax = 3;
/** A login gets at least this long, because later calls need its token too. */
const loginMs = 5000;
const stillLoggingIn = new Error("timed out while logging in");
/** The deadline of a call without a timeout. */
const never = Number.POSITIVE_INFINITY;

/**
 * A v3 client. Requests go to the endpoint that answered last; when it cannot be reached, to the
 * next one. A write that was sent is never sent twice: if its connection breaks, the call throws
 * Unavailable and the outcome is unknown. Reads are repeated elsewhere until the deadline. A request
 * that a closed cluster has refused goes to each of the other endpoints.
 */
export class Client implements Calls, Disposable {
  readonly endpoints: readonly string[];
  readonly kv: Kv;
  readonly lease: Lease;
  readonly watch: Watch;
  readonly cluster: Cluster;
  readonly maintenance: Maintenance;
  readonly auth: Auth;
  readonly #options: ClientOptions;
  readonly #connections = new Map<string, Connection>();
  /** Index into `endpoints` of the one that answered last. */
  #preferred = 0;
  /** The auth token, fetched before the first request; "" where none is needed. */
  #token: string | undefined;
  /** The running login of each connection. */
  readonly #logins = new Map<Connection, Promise<string>>();
  #isClosed = false;

  constructor(options: ClientOptions) {
    if (options.endpoints.length === 0) throw new RangeError("a client needs an endpoint");
    this.endpoints = [...options.endpoints];
    this.#options = options;
    this.#token = options.token ?? (options.user === undefined ? "" : undefined);
    this.#preferred = options.preferred ?? 0;
    this.kv = new Kv(this);
    this.lease = new Lease(this);
    this.watch = new Watch(this);
    this.cluster = new Cluster(this);
    this.maintenance = new Maintenance(this);
    this.auth = new Auth(this);
  }

  /** Any method of `methods`. Throws RpcError, or the signal's reason. */
  async call<Q, R>(method: Method<Q, R>, request: Q, options: CallOptions = {}): Promise<R> {
    const context = newContext(options, this.#options.requestTimeoutMs ?? 5000);
    const candidates = this.#candidates(options.endpoint);
    let last: unknown;
    let logins = 0;
    /** Such a refusal closes the connection, so the deadline would otherwise report a slow dial. */
    let sentAway: RpcError | undefined;
    for (let round = 0; ; round++) {
      if (this.#isClosed) await refuseClosed();
      const connection = this.#connection(candidates[round % candidates.length] as string);
      let isSent = false;
      let token: string | undefined;
      try {
        await connection.ready(this.#dialContext(context));
        if (candidates.length > 1) connection.refuseIfAway();
        token = this.#token ?? (await this.#sharedLogin(connection, context));
        isSent = true;
        const response = await connection.unary(method, request, withToken(context, token));
        this.#prefer(connection.endpoint);
        return response;
      } catch (error) {
        last = error;
        if (isEtcdError(error, "SteppedAside")) sentAway = error;
        // A closed cluster has not executed the request, and another endpoint may be its successor's.
        if (isEtcdError(error, "Closed") && candidates.length > 1) {
          this.#passOver(connection.endpoint);
          if (round + 1 < candidates.length) continue;
        }
        const refusal = error instanceof RpcError ? error.etcd : undefined;
        // A late refusal of the former token must not cost the new one.
        const isRenewed = isSent && token !== this.#token && isTokenRefused(refusal);
        if (
          logins < loginsMax &&
          performance.now() < context.deadline &&
          (isRenewed || this.forgetToken(refusal))
        ) {
          logins++;
          // The next endpoint may be of a closed cluster, whose token this one would refuse again.
          round--;
          continue;
        }
        if (!mayTryAgain(error, method.idempotent || !isSent, context)) {
          if (sentAway !== undefined && performance.now() >= context.deadline) throw sentAway;
          if (isDialError(error) && performance.now() >= context.deadline) {
            throw deadlineExceeded(connection.endpoint, error);
          }
          throw error;
        }
      }
      if ((round + 1) % candidates.length === 0) {
        const isUnsent = isUnreachable(last) || isUnprocessed(last);
        if (options.endpoint !== undefined && !isUnsent) throw last;
        const ms = Math.min(50 * 2 ** Math.min(round, 4), 500);
        const leftMs = Math.max(0, context.deadline - performance.now());
        await backOff(Math.min(ms, leftMs), context.signal);
        if (ms >= leftMs)
          throw sentAway ?? deadlineExceeded(last instanceof RpcError ? last.endpoint : "", last);
      }
    }
  }

  /** Connects and logs in for a stream. Tries each endpoint once. */
  async connect(options: CallOptions = {}): Promise<Connected> {
    const context = newContext(options, never);
    const candidates = this.#candidates(options.endpoint);
    let last: unknown;
    for (const endpoint of candidates) {
      if (this.#isClosed) await refuseClosed();
      const connection = this.#connection(endpoint);
      try {
        await connection.ready(this.#dialContext(context));
        if (candidates.length > 1) connection.refuseIfAway();
      } catch (error) {
        context.signal?.throwIfAborted();
        last = error;
        continue;
      }
      const token =
        this.#token ?? (await this.#sharedLogin(connection, this.#dialContext(context)));
      this.#prefer(endpoint);
      const others = candidates.length > 1 && { passOver: () => this.#passOver(endpoint) };
      return { connection, context: withToken(context, token), ...others };
    }
    throw last;
  }

  /** A closed client rejects every call. */
  get isClosed(): boolean {
    return this.#isClosed;
  }

  [Symbol.dispose](): void {
    this.#isClosed = true;
    for (const connection of this.#connections.values()) connection[Symbol.dispose]();
    this.#connections.clear();
  }

  /**
   * Closes all connections. Running calls, watches and sessions end with Canceled, and so do later
   * calls.
   */
  close(): void {
    this[Symbol.dispose]();
  }

  /**
   * Drops the token if `refusal` means that a new one may work, and returns whether it did. The
   * server has not executed such a request. Follows clientv3's shouldRefreshToken.
   */
  forgetToken(refusal: EtcdErrorCode | undefined): boolean {
    const { user, token } = this.#options;
    if (token !== undefined) return false;
    const isStale = refusal === "AuthOldRevision";
    if (!isStale && (user === undefined || !isTokenRefused(refusal))) return false;
    this.#token = undefined;
    return true;
  }

  /**
   * Concurrent calls share one login, because each login costs the server a bcrypt check. It outlasts
   * the call that began it. Otherwise calls with little time left would end one login after another.
   */
  async #sharedLogin(connection: Connection, context: CallContext): Promise<string> {
    for (
      let running = this.#logins.get(connection);
      running;
      running = this.#logins.get(connection)
    ) {
      await connection.untilDeadline(
        running.catch(() => ""),
        context,
        stillLoggingIn,
      );
      if (this.#isClosed) await refuseClosed();
      if (this.#token !== undefined) return this.#token;
    }
    context.signal?.throwIfAborted();
    const deadline = Math.max(context.deadline, performance.now() + loginMs);
    const login = this.#login(connection, { ...context, deadline, signal: undefined });
    const forget = (): void => void this.#logins.delete(connection);
    login.then(forget, forget);
    this.#logins.set(connection, login);
    return await connection.untilDeadline(login, context, stillLoggingIn);
  }

  /** Stores and returns the token, which is "" if no user is set or authentication is disabled. */
  async #login(connection: Connection, context: CallContext): Promise<string> {
    const { user } = this.#options;
    try {
      const response = user && (await connection.unary(methods.authenticate, user, context));
      this.#token = response?.token ?? "";
    } catch (error) {
      if (!isEtcdError(error, "AuthNotEnabled")) throw error;
      this.#token = "";
    }
    return this.#token;
  }

  #dialContext(context: CallContext): CallContext {
    const dial = performance.now() + (this.#options.dialTimeoutMs ?? 2000);
    return { ...context, deadline: Math.min(context.deadline, dial) };
  }

  #candidates(endpoint: string | undefined): readonly string[] {
    if (endpoint !== undefined) return [endpoint];
    const at = this.#preferred;
    return [...this.endpoints.slice(at), ...this.endpoints.slice(0, at)];
  }

  #prefer(endpoint: string): void {
    const at = this.endpoints.indexOf(endpoint);
    if (at >= 0) this.#preferred = at;
  }

  #passOver(endpoint: string): void {
    if (this.endpoints[this.#preferred] === endpoint)
      this.#preferred = (this.#preferred + 1) % this.endpoints.length;
  }

  #connection(endpoint: string): Connection {
    let connection = this.#connections.get(endpoint);
    if (connection === undefined) {
      connection = new Connection({
        endpoint,
        tls: this.#options.tls,
        proxy: this.#options.proxy,
        keepaliveTimeMs: Math.max(this.#options.keepaliveTimeMs ?? 0, 10_000),
        keepaliveTimeoutMs: this.#options.keepaliveTimeoutMs ?? 6000,
        receiveWindowBytes: this.#options.receiveWindowBytes ?? 256 * 1024,
        receiveMessageBytes: this.#options.receiveMessageBytes,
      });
      this.#connections.set(endpoint, connection);
    }
    return connection;
  }
}

/**
 * Rejects a call on a closed client. It yields to the event loop first. Otherwise a retry loop
 * without a pause would starve all timers and sockets.
 */
async function refuseClosed(): Promise<never> {
  await new Promise<void>((resolve) => {
    setImmediate(resolve);
  });
  throw new RpcError(1, "the client is closed", "");
}

const newContext = (options: CallOptions, defaultTimeoutMs: number): CallContext => ({
  deadline: performance.now() + (options.timeoutMs ?? defaultTimeoutMs),
  signal: options.signal,
  metadata: options.requireLeader === true ? { hasleader: "true" } : {},
});

const withToken = (context: CallContext, token: string): CallContext =>
  token === "" ? context : { ...context, metadata: { ...context.metadata, token } };

const isTokenRefused = (refusal: EtcdErrorCode | undefined): boolean =>
  refusal === "InvalidAuthToken" || refusal === "UserEmpty";

/** The connection was refused or broke while it was made. */
const isUnreachable = (error: unknown): boolean =>
  error instanceof RpcError && error.code === "Unavailable" && isDialError(error);

function mayTryAgain(error: unknown, idempotent: boolean, context: CallContext): boolean {
  if (context.signal?.aborted || performance.now() >= context.deadline) return false;
  if (!(error instanceof RpcError)) return false;
  if (isDialError(error) || isUnprocessed(error)) return true;
  return idempotent && error.code === "Unavailable";
}
