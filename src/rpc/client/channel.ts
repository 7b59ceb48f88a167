/** A channel to one server address. It connects on demand, backs off and starts calls. */
import type * as net from "node:net";
import { explainDial } from "../../lib/network/connection-failure.ts";
import { Status } from "../status.ts";
import type { CallSink, ClientCall } from "./call.ts";
import { ClientConnection } from "./connection.ts";
import { CallFailure } from "./failure.ts";
import { requestFields } from "./request-head.ts";

/**
 * Starts to connect, including the TLS handshake, and calls `done` once, asynchronously. The
 * returned function cancels the attempt, after which `done` is not called.
 */
export type Connect = (done: (outcome: net.Socket | Error) => void) => () => void;

/** Times in milliseconds. */
interface ChannelOptions {
  readonly connect: Connect;
  readonly isSecure: boolean;
  /** Value of `:authority`. */
  readonly authority: string;
  /** While calls are open: the silence before a PING, and the time allowed for its reply. */
  readonly keepAliveMs: number;
  readonly keepAliveTimeoutMs: number;
  /** The flow-control window of each stream. */
  readonly receiveWindowBytes: number;
  readonly receiveMessageBytes?: number | undefined;
}

export interface ChannelCallOptions {
  readonly metadata: Readonly<Record<string, string>>;
  /** A `performance.now()` value, or Infinity for no deadline. */
  readonly deadline: number;
}

/** A server that expects TLS closes a plaintext connection. */
const notHttp2 =
  "the server closed the connection instead of speaking HTTP/2; if it uses TLS, connect with https://";

/** Connecting failed, so no request was sent. The message says why. */
export class DialFailure extends Error {
  override readonly name = "DialFailure";
  /** The name or the address gave no socket. False if a later stage failed, such as TLS. */
  readonly isUnreachable: boolean;

  constructor(message: string, { isUnreachable = false } = {}) {
    super(message);
    this.isUnreachable = isUnreachable;
  }
}

/**
 * The backoff is shorter than grpc-go's, which grows to two minutes, because a person may be
 * waiting.
 *
 * grpc-go resets its backoff when the server's SETTINGS arrive (clientconn.go
 * resetTransportAndUnlock). It therefore redials without a pause if GOAWAY follows at once. Here
 * the backoff resets only if the connection answered a call or lasted `mostBackoffMs`.
 */
const firstBackoffMs = 100;
const mostBackoffMs = 2000;
const backoffFactor = 1.6;
/** Time allowed until the server's SETTINGS arrive (grpc-go's minConnectTimeout). */
const dialMs = 20_000;
/** As etcd's client (clientv3 defaultMaxCallRecvMsgSize). */
const receiveMessageBytesDefault = 2 ** 31 - 1;
const connectionWindowBytes = 4 * 1024 * 1024;

export class Channel implements Disposable {
  readonly #options: ChannelOptions;
  #connection: ClientConnection | undefined;
  /** Connections that accept no new calls but still have open ones. */
  readonly #leaving = new Set<ClientConnection>();
  #dial: Promise<void> | undefined;
  #giveUp: (() => void) | undefined;
  #backoffMs = firstBackoffMs;
  /** A `performance.now()` value, so changes of the system clock do not affect it. */
  #retryAtMs = 0;
  /** When the current connection became ready. */
  #readyAtMs = 0;
  #isClosed = false;

  constructor(options: ChannelOptions) {
    this.#options = options;
  }

  /** Whether a connection is ready for calls. */
  get isReady(): boolean {
    return this.#connection?.usable === true;
  }

  /** Whether the connected server has said that clients should use another server. */
  get isAway(): boolean {
    return this.#connection?.isAway === true;
  }

  /**
   * Resolves when a connection is ready. Rejects with DialFailure if the next attempt fails. That
   * attempt starts after any pending backoff, and concurrent callers share it.
   */
  ready(): Promise<void> {
    if (this.isReady) return Promise.resolve();
    if (this.#isClosed) return Promise.reject(closed());
    this.#dial ??= this.#dialOnce().finally(() => {
      this.#dial = undefined;
    });
    return this.#dial;
  }

  /** Starts a call. Throws CallFailure if no connection is ready or the metadata is invalid. */
  call(path: string, options: ChannelCallOptions, sink: CallSink): ClientCall {
    if (this.#isClosed) throw closed();
    const connection = this.#connection;
    if (connection?.usable !== true) {
      throw new CallFailure(Status.unavailable, "the connection is closed", {
        isUnprocessed: true,
      });
    }
    const { authority, receiveWindowBytes } = this.#options;
    const { deadline, metadata } = options;
    const fields = requestFields({ authority, path, metadata, deadline });
    const { receiveMessageBytes = receiveMessageBytesDefault } = this.#options;
    return connection.call({ fields, deadline, sink, receiveMessageBytes, receiveWindowBytes });
  }

  /** Closes the connection; calls under way end with Cancelled. */
  [Symbol.dispose](): void {
    this.#isClosed = true;
    this.#giveUp?.();
    this.#connection?.close(closed());
    for (const connection of this.#leaving) connection.close(closed());
  }

  async #dialOnce(): Promise<void> {
    const waitMs = this.#retryAtMs - performance.now();
    if (waitMs > 0) await this.#pause(waitMs);
    try {
      await this.#attempt();
    } catch (error) {
      this.#backOff();
      throw error;
    }
    // SETTINGS and GOAWAY may arrive in the same chunk.
    if (!this.isReady) throw new DialFailure("the server accepts no new calls");
  }

  #backOff(): void {
    const jitter = 0.8 + 0.4 * Math.random();
    this.#retryAtMs = performance.now() + this.#backoffMs * jitter;
    this.#backoffMs = Math.min(this.#backoffMs * backoffFactor, mostBackoffMs);
  }

  /** Updates the backoff when the current connection stops accepting calls. */
  #left({ answered }: ClientConnection): void {
    if (!answered && performance.now() - this.#readyAtMs < mostBackoffMs) {
      this.#backOff();
      return;
    }
    this.#backoffMs = firstBackoffMs;
    this.#retryAtMs = 0;
  }

  #pause(ms: number): Promise<void> {
    return new Promise((resolve, reject) => {
      const timer = setTimeout(resolve, ms);
      this.#giveUp = () => {
        clearTimeout(timer);
        reject(closed());
      };
    });
  }

  /** Connects once and waits for the server's SETTINGS. */
  #attempt(): Promise<void> {
    if (this.#isClosed) return Promise.reject(closed());
    return new Promise((resolve, reject) => {
      let connection: ClientConnection | undefined;
      let isSettled = false;
      const settle = (f: () => void): void => {
        // A late event from this attempt must not end the next one.
        if (isSettled) return;
        isSettled = true;
        clearTimeout(timer);
        this.#giveUp = undefined;
        f();
      };
      const fail = (error: Error): void =>
        settle(() => {
          abandon();
          connection?.close();
          reject(error);
        });
      const timer = setTimeout(() => fail(new DialFailure("the server does not answer")), dialMs);
      this.#giveUp = () => fail(closed());
      const abandon = this.#options.connect((outcome) => {
        if (outcome instanceof Error) {
          fail(outcome);
          return;
        }
        let why = this.#options.isSecure ? "the server closed the connection" : notHttp2;
        const note = (error: Error): void => {
          why = explainDial(error);
        };
        if (this.#options.isSecure) outcome.on("error", note);
        const onReady = (): void => {
          outcome.off("error", note);
          this.#connection = connection;
          this.#readyAtMs = performance.now();
          settle(resolve);
        };
        connection = this.#open(outcome, onReady, () => fail(new DialFailure(why)));
      });
    });
  }

  #open(socket: net.Socket, onReady: () => void, onFailure: () => void): ClientConnection {
    const { receiveWindowBytes, keepAliveMs, keepAliveTimeoutMs, isSecure } = this.#options;
    const connection = new ClientConnection(socket, {
      isSecure,
      streamWindowBytes: receiveWindowBytes,
      connectionWindowBytes: Math.max(connectionWindowBytes, receiveWindowBytes),
      keepAliveMs,
      keepAliveTimeoutMs,
      onReady,
      onLeaving: () => {
        if (this.#connection !== connection) onFailure();
        else {
          this.#connection = undefined;
          this.#left(connection);
          if (!connection.dead) this.#leaving.add(connection);
        }
      },
      onClosed: () => this.#leaving.delete(connection),
    });
    return connection;
  }
}

const closed = (): CallFailure => new CallFailure(Status.cancelled, "the client is closed");
