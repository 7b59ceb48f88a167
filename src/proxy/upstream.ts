// Calls from the gRPC proxy to a member.

import { emptyBytes } from "../lib/bytes/bytes.ts";
import { EtcdError, ProtoError } from "../proto/index.ts";
import { CallFailure, type CallSink, type ClientCall } from "../rpc/client/index.ts";
import { type RemoteEnd, Status, type StatusCode } from "../rpc/index.ts";
import type { Endpoints } from "./endpoints.ts";

/** Rewrites a method's messages. Either function may throw, which fails the call. */
export interface Translation {
  readonly request?: (bytes: Uint8Array) => Uint8Array;
  readonly response?: (bytes: Uint8Array) => Uint8Array;
}

export interface Upstream {
  /** The connections for a client's calls, or for the calls that belong to no client. */
  endpointsOf(client: RemoteEnd | undefined): Pick<Endpoints, "connect">;
  /** By path. */
  readonly translations: ReadonlyMap<string, Translation>;
  /** How many more bytes of requests the proxy may hold. */
  freeBytes: number;
}

export interface UpstreamHead {
  readonly path: string;
  readonly metadata: Readonly<Record<string, string>>;
  /**
   * A `performance.now()` value, or Infinity. It has no effect while the call waits for a connection,
   * so the caller must cancel the call when the deadline passes.
   */
  readonly deadline: number;
  /** The client connection that the call belongs to. */
  readonly client?: RemoteEnd;
}

/** A stream takes no further requests from its client while it holds more than this. */
const congestedBytes = 64 * 1024;
/** Counted for each message that waits for a connection, so that empty ones count too. */
const messageOverheadBytes = 128;
const attemptsMax = 3;
export const tooManyText = "too many requests wait in the proxy; try again";

/** The sink is never called from inside a method of the call, nor after `cancel`. */
export class UpstreamCall {
  readonly #upstream: Upstream;
  readonly #head: UpstreamHead;
  readonly #sink: CallSink;
  readonly #translation: Translation;
  /** Set if the call has one request. It is then kept, and sent again if no member began to serve it. */
  readonly #isSingle: boolean;
  #kept: Uint8Array[] = [];
  #keptBytes = 0;
  /** What this call has taken from `freeBytes`. */
  #heldBytes = 0;
  #call: ClientCall | undefined;
  #stopWaiting: (() => void) | undefined;
  #attempts = 0;
  #isEnding: boolean;
  #isOver = false;
  #isCancelled = false;

  constructor(upstream: Upstream, head: UpstreamHead, sink: CallSink, onlyRequest?: Uint8Array) {
    this.#upstream = upstream;
    this.#head = head;
    this.#sink = sink;
    this.#translation = upstream.translations.get(head.path) ?? {};
    this.#isSingle = this.#isEnding = onlyRequest !== undefined;
    if (onlyRequest !== undefined) this.send(onlyRequest);
    this.#connect();
  }

  get isCongested(): boolean {
    return this.#unsentBytes > congestedBytes;
  }

  send(request: Uint8Array): void {
    if (this.#isOver) return;
    try {
      // A view would keep the whole chunk that it arrived in.
      const bytes = this.#translation.request?.(request) ?? Buffer.from(request);
      if (this.#call !== undefined) this.#call.send(bytes);
      else {
        this.#kept.push(bytes);
        this.#keptBytes += bytes.length + messageOverheadBytes;
      }
      this.#count();
      if (this.#upstream.freeBytes >= 0) return;
      // After any other status, etcd's client would give up its watches.
      throw new CallFailure(Status.unavailable, tooManyText);
    } catch (error) {
      this.#finish(failureOf(error));
    }
  }

  /** The request of a call that has only one, as the member gets it. */
  get request(): Uint8Array {
    return this.#kept[0] ?? emptyBytes;
  }

  /** Stops the member's answer, and tells the sink nothing more until `repeat`. */
  abandon(): void {
    this.#isOver = true;
    this.#count();
    this.#call?.cancel();
  }

  /** Sends that request again, after `abandon`. */
  repeat(): void {
    this.#isOver = this.#isCancelled;
    this.#attempts = 0;
    this.#count();
    this.#connect();
  }

  /** Ends the requests. Responses continue. */
  end(): void {
    this.#isEnding = true;
    this.#call?.end();
  }

  /** Call it when the sink is no longer backlogged. */
  taken(): void {
    this.#call?.taken();
  }

  cancel(): void {
    this.#isCancelled = true;
    this.#finish(undefined);
  }

  get #unsentBytes(): number {
    return this.#isSingle ? this.#keptBytes : this.#keptBytes + (this.#call?.queue.left ?? 0);
  }

  #count(): void {
    const bytes = this.#isOver ? 0 : this.#unsentBytes;
    this.#upstream.freeBytes -= bytes - this.#heldBytes;
    this.#heldBytes = bytes;
  }

  #connect(): void {
    if (this.#isOver) return;
    const sink = this.#sink;
    const endpoints = this.#upstream.endpointsOf(this.#head.client);
    this.#stopWaiting = endpoints.connect((channel, release) => {
      try {
        this.#call = channel.call(this.#head.path, this.#head, {
          get backlogged() {
            return sink.backlogged;
          },
          arriving: (bytes) => sink.arriving?.(bytes),
          message: (bytes) => this.#receive(bytes),
          end: (failure, trailers) => {
            this.#call = undefined;
            release();
            const mayRepeat = this.#isSingle && failure?.isUnprocessed === true;
            if (mayRepeat && ++this.#attempts < attemptsMax) this.#connect();
            else this.#finish(failure, trailers);
          },
        });
      } catch (error) {
        release();
        return this.#finish(failureOf(error));
      }
      for (const bytes of this.#kept) this.#call.send(bytes);
      if (this.#isEnding) this.#call.end();
      if (!this.#isSingle) [this.#kept, this.#keptBytes] = [[], 0];
    });
  }

  #receive(bytes: Uint8Array): void {
    this.#count();
    try {
      this.#sink.message(this.#translation.response?.(bytes) ?? bytes);
    } catch (error) {
      this.#finish(failureOf(error));
    }
  }

  #finish(
    failure: CallFailure | undefined,
    trailers: ReadonlyMap<string, string> = new Map(),
  ): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#count();
    this.#stopWaiting?.();
    this.#call?.cancel();
    queueMicrotask(() => this.#isCancelled || this.#sink.end(failure, trailers));
  }
}

/** The status for a message that could not be decoded, translated or sent. A bug is thrown again. */
export function failureOf(error: unknown): CallFailure {
  if (error instanceof CallFailure) return error;
  if (error instanceof EtcdError) return new CallFailure(error.status as StatusCode, error.message);
  if (!(error instanceof ProtoError)) throw error;
  return new CallFailure(Status.internal, `grpc: error unmarshalling a message: ${error.message}`);
}

/** A call of the proxy itself, without credentials. Rejects with CallFailure. */
export function ask(
  upstream: Upstream,
  path: string,
  request: Uint8Array,
  timeoutMs: number,
): Promise<Uint8Array> {
  const { promise, resolve, reject } = Promise.withResolvers<Uint8Array>();
  const head = { path, metadata: {}, deadline: performance.now() + timeoutMs };
  let answer: Uint8Array = emptyBytes;
  const sink: CallSink = {
    backlogged: false,
    message: (bytes) => {
      answer = bytes;
    },
    end: (failure) => (failure ? reject(failure) : resolve(answer)),
  };
  const call = new UpstreamCall(upstream, head, sink, request);
  const late = (): void =>
    reject(new CallFailure(Status.deadlineExceeded, "context deadline exceeded"));
  const timer = setTimeout(late, timeoutMs);
  return promise.finally(() => {
    clearTimeout(timer);
    call.cancel();
  });
}
