/** An in-process client for the server's gRPC methods. */

import type { Clock } from "../../ports/index.ts";
import {
  type MessageBytes,
  type Method,
  type Room,
  type SendReceipt,
  Status,
  type UnaryCall,
} from "../../rpc/index.ts";
import { joined, LocalCall, type LocalFailure, type Origin } from "./call.ts";
import { LocalStream, type StreamSink } from "./stream.ts";

export type { LocalFailure, Origin } from "./call.ts";

/** Receives either a failure or a response. Only a caller with an `Outlet` gets a receipt. */
export type LocalReply = (
  failure: LocalFailure | undefined,
  message?: Uint8Array,
  receipt?: SendReceipt,
) => void;

/** For a caller that passes the response on to a client, which may be slow. */
interface Outlet {
  readonly room: Room;
  disconnect(): void;
}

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
    outlet?: Outlet,
  ): () => void {
    const call = new LocalUnary(path, origin, this.#clock, reply, outlet);
    const method = this.#methods.get(path);
    if (method?.kind === "unary") call.guard(() => method.handle(request, call));
    else call.fail(Status.unimplemented, `unknown method ${path}`);
    return () => call.cancel();
  }

  /** Opens a stream; the answers go to `sink`, in later turns. */
  stream(path: string, origin: Origin, sink: StreamSink): LocalStream {
    const call = new LocalStream(path, origin, this.#clock, sink);
    const method = this.#methods.get(path);
    if (method?.kind === "stream") call.guard(() => method.open(call));
    else call.fail(Status.unimplemented, `unknown method ${path}`);
    return call;
  }
}

class LocalUnary extends LocalCall implements UnaryCall {
  readonly #reply: LocalReply;
  readonly #outlet: Outlet | undefined;

  constructor(path: string, origin: Origin, clock: Clock, reply: LocalReply, outlet?: Outlet) {
    super(path, origin, clock);
    this.#reply = reply;
    this.#outlet = outlet;
  }

  get room(): Room | undefined {
    return this.#outlet?.room;
  }

  disconnect(): void {
    this.#outlet?.disconnect();
  }

  respond(message: MessageBytes, receipt?: SendReceipt): void {
    if (this.finish()) this.clock.soon(() => this.#reply(undefined, joined(message), receipt));
    else receipt?.done();
  }

  protected failed(failure: LocalFailure): void {
    this.clock.soon(() => this.#reply(failure));
  }
}
