// The gRPC connection to one endpoint.

import { longestTimerMs } from "../lib/longest-timer.ts";
import {
  CallFailure,
  Channel,
  callUnary,
  DialFailure,
  MessageStream,
} from "../rpc/client/index.ts";
import { deadlineExceeded, RpcError, shownEndpoint, toRpcError } from "./errors.ts";
import type { Method } from "./methods.ts";
import type { FindProxy } from "./proxy.ts";
import { dialer, parseEndpoint, type TlsOptions } from "./tls.ts";

export interface ConnectionOptions {
  readonly endpoint: string;
  readonly tls: TlsOptions | undefined;
  readonly proxy: FindProxy | undefined;
  readonly keepaliveTimeMs: number;
  readonly keepaliveTimeoutMs: number;
  readonly receiveWindowBytes: number;
  readonly receiveMessageBytes?: number | undefined;
}

/** The settings of one call. `deadline` is a value of performance.now(). */
export interface CallContext {
  readonly deadline: number;
  readonly signal: AbortSignal | undefined;
  readonly metadata: Readonly<Record<string, string>>;
}

/** Reported if the deadline passes before any connection attempt has ended. */
const stillDialling = new DialFailure("timed out while connecting");

/** Connects on first use, and reconnects automatically. */
export class Connection implements Disposable {
  readonly endpoint: string;
  readonly #channel: Channel;
  /** Why the last attempt to connect failed: the next one may still be under way at the deadline. */
  #lastFailure = stillDialling;

  /** Throws Error if the client's certificate does not match its key. */
  constructor(options: ConnectionOptions) {
    this.endpoint = options.endpoint;
    this.#channel = new Channel({
      ...dialer(parseEndpoint(options.endpoint), options.tls, options.proxy),
      keepAliveMs: options.keepaliveTimeMs,
      keepAliveTimeoutMs: options.keepaliveTimeoutMs,
      receiveWindowBytes: options.receiveWindowBytes,
      receiveMessageBytes: options.receiveMessageBytes,
    });
  }

  /**
   * Resolves when the channel is connected. Throws Unavailable if the connection is refused, and
   * DeadlineExceeded at `context.deadline`. In both cases nothing was sent.
   */
  async ready(context: CallContext): Promise<void> {
    context.signal?.throwIfAborted();
    if (this.#channel.isReady) return;
    try {
      await this.untilDeadline(this.#channel.ready(), context);
      this.#lastFailure = stillDialling;
    } catch (error) {
      if (error instanceof DialFailure) {
        this.#lastFailure = error;
        const message = `connection to ${shownEndpoint(this.endpoint)} failed: ${error.message}`;
        throw new RpcError(14, message, this.endpoint, error);
      }
      if (!(error instanceof CallFailure)) throw error;
      throw new RpcError(error.status, error.message, this.endpoint);
    }
  }

  /** Throws Unavailable, as if the connection was refused, if the member has stepped aside. */
  refuseIfAway(): void {
    if (!this.#channel.isAway) return;
    const cause = new DialFailure("the member is sick and has stepped aside");
    const message = `connection to ${shownEndpoint(this.endpoint)} failed: ${cause.message}`;
    throw new RpcError(14, message, this.endpoint, cause);
  }

  /** Waits for a step of connecting. Rejects at the deadline, with `cause`, or when the signal aborts. */
  untilDeadline<T>(step: Promise<T>, { deadline, signal }: CallContext, cause?: Error): Promise<T> {
    return new Promise((resolve, reject) => {
      signal?.throwIfAborted();
      const abort = (): void => settle(() => reject(signal?.reason));
      const ms = Math.min(Math.max(0, deadline - performance.now()), longestTimerMs);
      const late = (): void =>
        settle(() => reject(deadlineExceeded(this.endpoint, cause ?? this.#lastFailure)));
      const timer = setTimeout(late, ms);
      const settle = (f: () => void): void => {
        clearTimeout(timer);
        signal?.removeEventListener("abort", abort);
        f();
      };
      signal?.addEventListener("abort", abort, { once: true });
      step.then(
        (value) => settle(() => resolve(value)),
        (error) => settle(() => reject(error)),
      );
    });
  }

  /** Throws RpcError, or the signal's reason. */
  async unary<Q, R>(method: Method<Q, R>, request: Q, context: CallContext): Promise<R> {
    const { signal } = context;
    signal?.throwIfAborted();
    let cancel: (() => void) | undefined;
    try {
      const { call, answer } = callUnary(
        this.#channel,
        method.path,
        method.encode(request),
        context,
      );
      cancel = () => call.cancel();
      signal?.addEventListener("abort", cancel, { once: true });
      return method.decode(await answer);
    } catch (error) {
      if (signal?.aborted) throw signal.reason;
      throw this.#explain(error, context);
    } finally {
      if (cancel !== undefined) signal?.removeEventListener("abort", cancel);
    }
  }

  /** Opens a bidirectional stream of encoded messages. Throws RpcError. */
  stream(path: string, context: CallContext): MessageStream {
    try {
      return new MessageStream(this.#channel, path, context);
    } catch (error) {
      throw toRpcError(error, this.endpoint);
    }
  }

  #explain(error: unknown, context: CallContext): unknown {
    const mine = toRpcError(error, this.endpoint);
    // If DeadlineExceeded arrives before the client's deadline, it keeps the server's text.
    if (mine instanceof RpcError && mine.code === "DeadlineExceeded") {
      if (performance.now() >= context.deadline) return deadlineExceeded(this.endpoint, error);
    }
    return mine;
  }

  [Symbol.dispose](): void {
    this.#channel[Symbol.dispose]();
  }
}
