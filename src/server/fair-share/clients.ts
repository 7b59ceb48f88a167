/** The users and connections of one member, and the ledger of what they take (DESIGN.md#clients). */
import {
  hostOf,
  Ledger,
  type Row,
  type RowName,
  type UsageReport,
} from "../../core/usage/index.ts";
import type { Clock } from "../../ports/index.ts";
import { Client, User } from "./client.ts";

/** The same object for all calls of a connection. */
interface Connection {
  readonly address: string;
}

interface LastCall {
  readonly connection: Connection;
  /** What the last call showed to name its user, and the client that it led to. */
  credential: string | undefined | null;
  client: Client;
  /** A proxy's connection has many users. */
  others: Map<string, Client> | undefined;
}

/** The watchers of a client's further prefixes are counted without one. */
const watchedPrefixesMax = 64;

interface OpenWatchers {
  count: number;
  readonly byPrefix: Map<string, number>;
}

export class Clients {
  readonly #clock: Clock;
  readonly #ledger: Ledger;
  readonly #users = new Map<string, User>();
  readonly #known = new WeakMap<Connection, LastCall>();
  /** Calls arrive in batches, by connection. */
  #last: LastCall | undefined;
  readonly #watched = new Map<Client, OpenWatchers>();

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#ledger = new Ledger(clock.nowMs(), (client, prefix) =>
      this.#countWatchers(client, prefix),
    );
  }

  /** The client of the connection's last call, if that had the same credential. */
  recall(connection: Connection, credential: string | undefined): Client | undefined {
    if (this.#last?.connection !== connection) this.#last = this.#known.get(connection);
    const known = this.#last;
    if (known === undefined || known.credential !== credential) return undefined;
    return known.client.user.isDropped ? undefined : known.client;
  }

  /** `name` is empty for an unknown user. A `credential` of null is not remembered. */
  meet(connection: Connection, credential: string | undefined | null, name: string): Client {
    const known = this.#known.get(connection);
    const former = known?.client.user.name === name ? known.client : known?.others?.get(name);
    const client =
      former?.user.isDropped === false ? former : this.create(name, connection.address);
    let others = known?.others;
    if (known !== undefined && known.client.user.name !== name) {
      others ??= new Map();
      others.set(known.client.user.name, known.client);
    }
    this.#last = { connection, credential, client, others };
    this.#known.set(connection, this.#last);
    return client;
  }

  create(name: string, address: string): Client {
    const key = name === "" ? `host ${hostOf(address)}` : `user ${name}`;
    let user = this.#users.get(key);
    if (user === undefined) {
      user = new User(name);
      this.#users.set(key, user);
    }
    return new Client(user, address, this.#ledger);
  }

  /** A watcher has begun (1) or ended (-1). */
  watching(client: Client, prefix: string, change: 1 | -1): void {
    const watched = this.#watched.get(client) ?? { count: 0, byPrefix: new Map<string, number>() };
    const count = (watched.byPrefix.get(prefix) ?? 0) + change;
    if (count > 0) watched.byPrefix.set(prefix, count);
    else watched.byPrefix.delete(prefix);
    watched.count += change;
    if (watched.count > 0) this.#watched.set(client, watched);
    else this.#watched.delete(client);
  }

  report(spanMs: number, agoMs = 0): UsageReport {
    return this.#ledger.report(this.#clock.nowMs(), spanMs, agoMs);
  }

  /** Call this periodically. */
  sweep(): void {
    this.#last = undefined;
    if (!this.#ledger.tick(this.#clock.nowMs())) return;
    for (const { user } of this.#watched.keys()) user.isUsed = true;
    for (const [key, user] of this.#users) {
      user.isDropped = !user.isUsed && user.writes.count + user.waiting.count === 0;
      if (user.isDropped) this.#users.delete(key);
      user.isUsed = false;
    }
  }

  #countWatchers(clientRow: (name: RowName) => Row, prefixRow: (name: RowName) => Row): void {
    for (const [client, { count, byPrefix }] of this.#watched) {
      clientRow(client.name).watchers += count;
      let rest = count;
      let prefixes = 0;
      for (const [prefix, watchers] of byPrefix) {
        if (++prefixes > watchedPrefixesMax) break;
        prefixRow(client.nameWith(prefix)).watchers += watchers;
        rest -= watchers;
      }
      if (rest > 0) prefixRow(client.nameWith("")).watchers += rest;
    }
  }
}
