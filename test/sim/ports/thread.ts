// A client thread in virtual time: both ends of the real relay, with a random delay for each batch.

import { EventEmitter } from "node:events";
import type { Socket } from "node:net";
import { LocalStream, type Origin, type StreamSink } from "../../../src/api/local/index.ts";
import type { Clock } from "../../../src/ports/index.ts";
import {
  Dispatcher,
  defaultLimits,
  Forwarder,
  type Metadata,
  type Method,
  type RpcLimits,
  responseWindow,
  shapesOf,
  type UnaryCall,
} from "../../../src/rpc/index.ts";
import type { SimRandom } from "../random.ts";
import { type Actor, Violation, type World } from "../world.ts";
import { SimClock } from "./clock.ts";

export type SimUnaryCall = Pick<UnaryCall, "path" | "metadata" | "respond" | "fail"> &
  Partial<Pick<UnaryCall, "onCancel">>;

export class SimThread {
  readonly forwarder: Forwarder;
  readonly dispatcher: Dispatcher;
  readonly window: number;
  readonly limits: RpcLimits;
  /** Runs when a batch is posted while its sender's window is used up. */
  onFull: () => void = () => undefined;
  readonly #clock: Clock;
  readonly #origin: Omit<Origin, "metadata">;

  /** Both threads belong to `actor`, so they pause and die together. */
  constructor(world: World, actor: Actor, random: SimRandom, methods: ReadonlyMap<string, Method>) {
    const clock = new SimClock(world, actor);
    this.#clock = clock;
    const meanUs = random.pick([5, 200, 5000]);
    const window = random.pick([300, 20_000, 2 << 20]);
    const limits = { ...defaultLimits, streamQueueBytes: random.pick([400, 1 << 20]) };
    this.window = window;
    this.limits = limits;
    const carrier = (from: "forwarder" | "dispatcher", to: typeof from) => {
      let lastUs = 0;
      return (batch: ArrayBuffer): void => {
        if (this[from].link.isFull) this.onFull();
        lastUs = Math.max(lastUs, world.nowUs + random.geometric(meanUs));
        onTheWay[from].push(batch);
        world.after(lastUs - world.nowUs, actor, "batch", () =>
          this[to].link.receive(onTheWay[from].shift() as ArrayBuffer),
        );
      };
    };
    const onTheWay = { forwarder: [] as ArrayBuffer[], dispatcher: [] as ArrayBuffer[] };
    const ignore = (): void => undefined;
    const error = (msg: string, fields?: object): never => {
      throw new Violation(`${msg}: ${JSON.stringify(fields)}`);
    };
    const logger = { debug: ignore, info: ignore, warn: ignore, error, child: () => logger };
    this.forwarder = new Forwarder({
      clock,
      window,
      methods: shapesOf(methods),
      responseWindow: responseWindow(limits),
      post: carrier("forwarder", "dispatcher"),
      onNote: ignore,
      onTurn: ignore,
    });
    this.dispatcher = new Dispatcher({
      clock,
      window,
      methods,
      limits,
      logger,
      post: carrier("dispatcher", "forwarder"),
      onNote: ignore,
      onSocket: ignore,
    });
    const socket = new EventEmitter() as Socket;
    this.forwarder.connected(socket, 0);
    const deadlineMs = Number.POSITIVE_INFINITY;
    this.#origin = { peer: { address: "@", socket }, authority: "", deadlineMs };
  }

  /** Makes a unary call in the client thread. The relay sets `call.onCancel`. */
  call(request: Uint8Array, call: SimUnaryCall): void {
    const method = this.forwarder.methods.get(call.path);
    if (method?.kind !== "unary") throw new Error(`there is no unary method ${call.path}`);
    method.handle(request, Object.assign(call, this.#origin) as UnaryCall);
  }

  /** Opens a stream in the client thread. */
  open(path: string, sink: StreamSink, metadata: Metadata = metadataOf([])): LocalStream {
    const method = this.forwarder.methods.get(path);
    if (method?.kind !== "stream") throw new Error(`there is no streaming method ${path}`);
    const stream = new LocalStream(path, { ...this.#origin, metadata }, this.#clock, sink);
    method.open(stream);
    return stream;
  }
}

/** Metadata with one name and its value, or none. */
export const metadataOf = (fields: readonly [] | readonly [string, string]): Metadata => ({
  fields,
  get: (name) => (name === fields[0] ? fields[1] : undefined),
  getAll: (name) => (name === fields[0] ? fields.slice(1) : []),
});
