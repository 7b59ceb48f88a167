/** An in-process client for the server's gRPC methods. */

import type { Clock } from "../../ports/index.ts";
import {
  type MessageBytes,
  type Method,
  type SendReceipt,
  Status,
  type UnaryCall,
} from "../../rpc/index.ts";
import { LocalCall, type LocalFailure, type Origin, partsOf, type SlowClient } from "./call.ts";
import { LocalStream, type StreamSink } from "./stream.ts";

export type { LocalFailure, Origin } from "./call.ts";

/** Receives either a failure or a response. Only a caller with a `SlowClient` gets a receipt. */
export type LocalReply = (
  failure: LocalFailure | undefined,
  parts?: readonly Uint8Array[],
  receipt?: SendReceipt,
) => void;

/** Calls the methods that the server serves, as a client on this machine would. */
export class LocalClient {
  readonly #methods: ReadonlyMap<string, Method>;
  readonly #clock: Clock;

  constructor(methods: ReadonlyMap<string, Method>, clock: Clock) {
    this.#methods = methods;
    this.#clock = clock;
  }

  /** Returns a function that cancels the call. `reply` runs in a later turn. */
  unary(
    path: string,
    request: Uint8Array,
    origin: Origin,
    reply: LocalReply,
    client?: SlowClient,
  ): () => void {
    const call = new LocalUnary(path, origin, this.#clock, reply, client);
    const method = this.#methods.get(path);
    if (method?.kind === "unary") call.guard(() => method.handle(request, call));
    else call.fail(Status.unimplemented, `unknown method ${path}`);
    return () => call.cancel();
  }

  /** Opens a stream; the answers go to `sink`, in later turns. */
  stream(path: string, origin: Origin, sink: StreamSink, client?: SlowClient): LocalStream {
    const call = new LocalStream(path, origin, this.#clock, sink, client);
    const method = this.#methods.get(path);
    if (method?.kind === "stream") call.guard(() => method.open(call));
    else call.fail(Status.unimplemented, `unknown method ${path}`);
    return call;
  }
}

class LocalUnary extends LocalCall implements UnaryCall {
  readonly #reply: LocalReply;

  constructor(path: string, origin: Origin, clock: Clock, reply: LocalReply, client?: SlowClient) {
    super(path, origin, clock, client);
    this.#reply = reply;
  }

  respond(message: MessageBytes, receipt?: SendReceipt): void {
    if (this.finish()) this.clock.soon(() => this.#reply(undefined, partsOf(message), receipt));
    else receipt?.done();
  }

  protected failed(failure: LocalFailure): void {
    this.clock.soon(() => this.#reply(failure));
  }
}
