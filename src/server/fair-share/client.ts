/** Who a request is charged to: a user, one of its connections, and the request's own account. */
import { type Figures, hostOf, type Ledger, type RowName } from "../../core/usage/index.ts";
import type { Caller } from "../caller.ts";
import { Flow, Group } from "./fair-queue.ts";
import { Held } from "./held.ts";
import { workMs } from "./work.ts";

/** Longer names are cut in reports and metrics. */
const nameLengthMax = 256;

/** The clients that share one part of the member. Without a name, those of one host do. */
export class User {
  readonly name: string;
  readonly turns = new Group();
  readonly log = new Group();
  readonly capped = new Group();
  /** Writes that are not applied yet. */
  readonly writes = new Held();
  /** Requests whose handler has not begun. */
  readonly waiting = new Held();
  /** Cleared once in each period. A user that stays unused is dropped, and made anew when it returns. */
  isUsed = true;
  isDropped = false;

  constructor(name: string) {
    this.name = name;
  }
}

/** One connection of one user. */
export class Client {
  readonly user: User;
  readonly name: RowName;
  /** Its flows on the main thread. Small requests have their own, so that they pass its long ones. */
  readonly short: Flow;
  readonly long: Flow;
  readonly log: Flow;
  readonly capped: Flow;
  readonly writes: Held;
  readonly waiting: Held;
  /** True until its first call. */
  isNew = true;
  /** By how much its recent writes exceeded their count, on average. It can be negative. */
  unforeseenMs = 0;
  /** The prefix of its last request, and the rows that it is counted in. */
  prefix = "";
  row!: Figures;
  prefixRow!: Figures;
  readonly #ledger: Ledger;
  readonly #host: string;
  #generation = -1;

  constructor(user: User, address: string, ledger: Ledger) {
    this.user = user;
    this.name = { user: user.name.slice(0, nameLengthMax), address, prefix: "", others: false };
    this.short = new Flow(user.turns);
    this.long = new Flow(user.turns);
    this.log = new Flow(user.log);
    this.capped = new Flow(user.capped);
    this.writes = new Held(user.writes);
    this.waiting = new Held(user.waiting);
    this.#ledger = ledger;
    this.#host = user.name === "" ? hostOf(address) : "";
  }

  nameWith(prefix: string): RowName {
    return { user: this.name.user, address: this.#host, prefix, others: false };
  }

  /** Makes `row` and `prefixRow` those of the open period. */
  at(prefix: string): this {
    const ledger = this.#ledger;
    if (this.#generation === ledger.generation && prefix === this.prefix) return this;
    ledger.makeRoom();
    if (this.#generation !== ledger.generation) this.row = ledger.clientRow(this.name);
    this.prefixRow = ledger.prefixRow(this.nameWith(prefix));
    this.prefix = prefix;
    this.#generation = ledger.generation;
    this.user.isUsed = true;
    return this;
  }
}

/** Is told what the requests of a user with a cap take. */
export interface Meter {
  spend(bytes: number, busyMs: number): void;
}

/**
 * Decides when a read may build its answer. After false, the read must end without a reply, and its
 * caller runs it again later.
 */
export interface AnswerTurn {
  /** A long read has found `bytes` so far. */
  mayGoOn(bytes: number): boolean;
  /** A read has its result, which takes `bytes`. */
  admits(bytes: number): boolean;
}

/** Counts what one call takes. As a `Caller`, it also tells the server whose share to use. */
export class CallAccount implements Caller {
  /** Whether it is its connection's first call. */
  isFirst = false;
  readonly client: Client;
  prefix = "";
  meter: Meter | undefined;
  turn: AnswerTurn | undefined;
  #bytes = 0;
  #keys = 0;
  readonly #call: Caller;

  constructor(client: Client, call: Caller) {
    this.client = client;
    this.#call = call;
  }

  get ended(): boolean {
    return this.#call.ended;
  }

  /** The work of its bytes and keys so far. */
  get countedMs(): number {
    return this.#bytes * workMs.byte + this.#keys * workMs.key;
  }

  received(bytes: number): void {
    this.#bytes += bytes;
    const { row, prefixRow } = this.client.at(this.prefix);
    row.requests++;
    prefixRow.requests++;
    row.bytesIn += bytes;
    prefixRow.bytesIn += bytes;
    this.meter?.spend(bytes, 0);
  }

  sent(bytes: number): void {
    this.#bytes += bytes;
    const { row, prefixRow } = this.client.at(this.prefix);
    row.bytesOut += bytes;
    prefixRow.bytesOut += bytes;
    this.meter?.spend(bytes, 0);
  }

  worked(ms: number): void {
    const { row, prefixRow } = this.client.at(this.prefix);
    row.busyUs += ms * 1000;
    prefixRow.busyUs += ms * 1000;
    this.meter?.spend(0, ms);
  }

  visited(keys: number): void {
    this.#keys += keys;
    const { row, prefixRow } = this.client.at(this.prefix);
    row.keys += keys;
    prefixRow.keys += keys;
  }

  grew(bytes: number, leases: number): void {
    const { row, prefixRow } = this.client.at(this.prefix);
    row.growth += bytes;
    prefixRow.growth += bytes;
    row.leases += leases;
    prefixRow.leases += leases;
  }

  wasOverCap(): void {
    const { row, prefixRow } = this.client.at(this.prefix);
    row.overCap++;
    prefixRow.overCap++;
  }
}

/** Undefined for the member's own work. */
export const accountOf = (caller: Caller | undefined): CallAccount | undefined =>
  caller instanceof CallAccount ? caller : undefined;
