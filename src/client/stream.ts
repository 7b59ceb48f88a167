// Typed gRPC streams, with a retry if the server did not process the stream.

import type { MessageStream } from "../rpc/client/index.ts";
import type { CallOptions, Calls, Connected } from "./calls.ts";
import type { CallContext, Connection } from "./connection.ts";
import { isEtcdError, isUnprocessed, toRpcError } from "./errors.ts";
import type { Method } from "./methods.ts";

/** A bidirectional stream. Iterate once for the responses. Dispose to cancel. */
export interface BidiStream<Q, R> extends Disposable, AsyncIterable<R> {
  /** The transport's queue has no limit, so send only a few small requests. */
  send(request: Q): void;
  /** Ends the requests. Responses continue. */
  end(): void;
}

/** Opens a bidirectional stream. Iteration throws RpcError or the signal's reason. */
export async function openBidi<Q, R>(
  client: Calls,
  method: Method<Q, R>,
  options: CallOptions = {},
): Promise<BidiStream<Q, R>> {
  return new Bidi(client, method, options, await client.connect(options));
}

/**
 * Limit on attempts at a stream that the server did not process (GOAWAY, REFUSED_STREAM), which
 * happens during its shutdown. grpc-go makes two attempts (shouldRetry in stream.go).
 */
const attemptsMax = 3;
/** A stream is not retried if it sent more requests than this before the first response. */
const keptRequestsMax = 1024;

class Bidi<Q, R> implements BidiStream<Q, R> {
  readonly #client: Calls;
  readonly #method: Method<Q, R>;
  readonly #options: CallOptions;
  #connected: Connected;
  #stream: MessageStream;
  /** Stops listening to the signal, and cancels the stream. */
  #cancel: () => void;
  /** The requests sent so far, kept for a retry until the first response arrives. */
  #kept: Uint8Array[] | undefined = [];
  #isEnding = false;
  #isDisposed = false;

  constructor(client: Calls, method: Method<Q, R>, options: CallOptions, connected: Connected) {
    this.#client = client;
    this.#method = method;
    this.#options = options;
    this.#connected = connected;
    this.#stream = connected.connection.stream(method.path, connected.context);
    this.#cancel = cancelOnAbort(this.#stream, connected.context);
  }

  send(request: Q): void {
    const bytes = this.#method.encode(request);
    this.#kept?.push(bytes);
    if (this.#kept !== undefined && this.#kept.length > keptRequestsMax) this.#kept = undefined;
    this.#stream.call.send(bytes);
  }

  end(): void {
    this.#isEnding = true;
    this.#stream.call.end();
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<R> {
    for (let attempts = 1; ; attempts++) {
      const { connection, context, passOver } = this.#connected;
      try {
        for await (const answer of answers(this.#stream, this.#method, connection, context)) {
          this.#kept = undefined;
          yield answer;
        }
        return;
      } catch (error) {
        // Another endpoint may belong to the cluster that has taken over.
        const isPassedOver = passOver !== undefined && isEtcdError(error, "Closed");
        if (isPassedOver) passOver();
        const mayRetry = isPassedOver
          ? attempts < this.#client.endpoints.length
          : attempts < attemptsMax && isUnprocessed(error);
        if (this.#isDisposed || !mayRetry || !(await this.#retry())) throw error;
      }
    }
  }

  [Symbol.dispose](): void {
    this.#isDisposed = true;
    this.#cancel();
  }

  /** Returns false if the requests are no longer kept. That can also happen while it connects. */
  async #retry(): Promise<boolean> {
    this.#cancel();
    if (this.#kept === undefined) return false;
    this.#connected = await connectAgain(this.#client, this.#options, this.#connected);
    if (this.#kept === undefined) return false;
    const { connection, context } = this.#connected;
    this.#stream = connection.stream(this.#method.path, context);
    this.#cancel = cancelOnAbort(this.#stream, context);
    for (const bytes of this.#kept) this.#stream.call.send(bytes);
    if (this.#isEnding) this.#stream.call.end();
    if (this.#isDisposed) this.#cancel();
    return true;
  }
}

/** Reconnects with the original deadline. */
const connectAgain = (
  client: Calls,
  options: CallOptions,
  { context }: Connected,
): Promise<Connected> =>
  client.connect({ ...options, timeoutMs: context.deadline - performance.now() });

/** gRPC trailers by lower-case name. */
export type Trailers = ReadonlyMap<string, string>;

/**
 * Yields the responses of a server stream. Leaving the loop cancels it. Throws RpcError or the
 * signal's reason.
 */
export async function* serverStream<Q, R>(
  client: Calls,
  method: Method<Q, R>,
  request: Q,
  options: CallOptions = {},
  onTrailers?: (trailers: Trailers) => void,
): AsyncGenerator<R> {
  let connected = await client.connect(options);
  for (let attempts = 1; ; attempts++) {
    const { connection, context } = connected;
    const stream = connection.stream(method.path, context);
    const cancel = cancelOnAbort(stream, context);
    let hasResponse = false;
    try {
      stream.call.send(method.encode(request));
      stream.call.end();
      for await (const answer of answers(stream, method, connection, context)) {
        hasResponse = true;
        yield answer;
      }
      if (stream.trailers !== undefined) onTrailers?.(stream.trailers);
      return;
    } catch (error) {
      if (hasResponse || attempts === attemptsMax || !isUnprocessed(error)) throw error;
    } finally {
      cancel();
    }
    connected = await connectAgain(client, options, connected);
  }
}

/** Cancels the stream when the signal aborts. The returned function cancels it at once. */
function cancelOnAbort({ call }: MessageStream, { signal }: CallContext): () => void {
  const cancel = (): void => call.cancel();
  if (signal?.aborted) cancel();
  else signal?.addEventListener("abort", cancel, { once: true });
  return () => {
    signal?.removeEventListener("abort", cancel);
    cancel();
  };
}

async function* answers<Q, R>(
  stream: MessageStream,
  method: Method<Q, R>,
  { endpoint }: Connection,
  context: CallContext,
): AsyncGenerator<R> {
  try {
    for await (const bytes of stream) yield method.decode(bytes);
  } catch (error) {
    if (context.signal?.aborted) throw context.signal.reason;
    throw toRpcError(error, endpoint);
  }
}
