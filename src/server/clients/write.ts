/** A client's write on its way through the log, and what it is expected to cost. */
import type { Message } from "../../core/raft/index.ts";
import type { rpcpb } from "../../proto/index.ts";
import type { StateMachine } from "../apply/state-machine.ts";
import type { Client, Tab } from "./client.ts";
import type { Job } from "./fair-queue.ts";
import type { Entered, Lane } from "./window.ts";

/** Carrying an entry through sockets, Raft, the WAL and the engine. That is spread too widely to be measured. */
const carryMs = 0.01;
const carryByteMs = 3e-6;
/** The first guess for applying it. */
const applyMs = 0.004;
const applyByteMs = 1e-6;
const applyKeyMs = 0.001;
/** Each measurement has this weight. One that was stretched by a pause counts as `factorStepMax` times the factor. */
const factorWeight = 1 / 8;
const factorStepMax = 4;
const factorMin = 0.01;

/** Where a write comes from: a client of this member, or a follower. */
export type Source = { readonly tab: Tab; readonly message?: undefined } | Forwarded;

export interface Forwarded {
  readonly tab?: undefined;
  readonly message: Message;
  readonly expiresMs: number;
}

export class Write implements Job, Entered {
  readonly client: Client;
  readonly source: Source;
  readonly request: rpcpb.InternalRaftRequest;
  readonly data: Uint8Array;
  /** The keys that it may visit. */
  readonly keys: number;
  readonly costMs: number;
  state: "waiting" | "admitted" | "over" = "waiting";
  next: Job | undefined;
  lane: Lane = "window";
  chargedMs = 0;
  enteredMs = 0;
  epoch = -1;
  readonly #carryMs: number;
  readonly #applyMs: number;

  constructor(
    client: Client,
    source: Source,
    { request, data }: Pick<Write, "request" | "data">,
    state: StateMachine,
  ) {
    this.client = client;
    this.source = source;
    this.request = request;
    this.data = data;
    this.keys = keysOf(request, state);
    this.#carryMs = carryMs + data.byteLength * carryByteMs;
    this.#applyMs = applyMs + data.byteLength * applyByteMs + this.keys * applyKeyMs;
    this.costMs = this.expectedMs;
  }

  /** By what is known of its client now. */
  get expectedMs(): number {
    return this.#carryMs + this.#applyMs * this.client.applyFactor;
  }

  /** Learns from the time for which the write held up the log. Returns its whole cost. */
  measured(tookMs: number): number {
    const { client } = this;
    const factor = Math.min(tookMs / this.#applyMs, factorStepMax * client.applyFactor);
    client.applyFactor += factorWeight * (Math.max(factor, factorMin) - client.applyFactor);
    return this.#carryMs + tookMs;
  }
}

function keysOf(request: rpcpb.InternalRaftRequest, { kv, lessor }: StateMachine): number {
  const { put, txn, deleteRange, leaseRevoke } = request;
  if (put !== undefined) return 1;
  if (txn !== undefined) return Math.ceil(kv.visits({ txn }));
  if (deleteRange !== undefined) return kv.visits({ deleteRange });
  return leaseRevoke === undefined ? 0 : lessor.keyCount(leaseRevoke.id);
}
