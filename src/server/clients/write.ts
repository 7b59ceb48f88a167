/** A client's write on its way through the log, and what it is expected to cost. */
import type { Message } from "../../core/raft/index.ts";
import type { rpcpb } from "../../proto/index.ts";
import type { Client, Tab } from "./client.ts";
import type { FairJob } from "./fair-queue.ts";
import type { Entered, Lane, LogWindow } from "./window.ts";

/** Carrying an entry through sockets, Raft, the WAL and the engine. That is spread too widely to be measured. */
const carryMs = 0.01;
const carryByteMs = 1e-5;
/** The first guess for applying it. */
const applyMs = 0.004;
const applyByteMs = 1e-6;
const applyKeyMs = 0.001;
/** A costly write waits for its turn like one of this cost, or it could wait beyond its timeout. */
const queuedMsMax = 100;

/** Where a write comes from: a client of this member, or a follower. */
export type Source = { readonly tab: Tab; readonly message?: undefined } | FromFollower;

interface FromFollower {
  readonly tab?: undefined;
  readonly message: Message;
  readonly expiresMs: number;
}

export class Write implements FairJob, Entered {
  readonly client: Client;
  readonly source: Source;
  readonly request: rpcpb.InternalRaftRequest;
  readonly data: Uint8Array;
  /** The keys that it may visit. */
  readonly keys: number;
  readonly costMs: number;
  state: "waiting" | "admitted" | "over" = "waiting";
  next: FairJob | undefined;
  window: LogWindow | undefined;
  lane: Lane = "window";
  chargedMs = 0;
  enteredMs = 0;
  heldMs = 0;
  epoch = -1;
  readonly #carryMs: number;
  readonly #applyMs: number;

  constructor(
    client: Client,
    source: Source,
    { request, data }: Pick<Write, "request" | "data">,
    keys: number,
  ) {
    this.client = client;
    this.source = source;
    this.request = request;
    this.data = data;
    this.keys = keys;
    this.#carryMs = carryMs + data.byteLength * carryByteMs;
    this.#applyMs = applyMs + data.byteLength * applyByteMs + this.keys * applyKeyMs;
    this.costMs = Math.min(this.expectedMs, queuedMsMax);
  }

  /** By what is known of its client now. */
  get expectedMs(): number {
    return this.#carryMs + this.client.costs.expectedMs(this.#applyMs);
  }

  /** Learns from the time for which the write held up the log. Returns its whole cost. */
  measured(tookMs: number): number {
    this.client.costs.learn(this.#applyMs, tookMs);
    return this.#carryMs + tookMs;
  }
}
