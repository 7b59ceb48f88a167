/** The simulated clients' requests belong to connections of two users. */
import { CallAccount, type Client, type Member } from "../../../src/server/index.ts";
import type { SimRandom } from "../random.ts";
import { Violation } from "../world.ts";
import type { World2 } from "./cluster.ts";

const connections = [
  ["ann", "10.0.0.1:1"],
  ["ann", "10.0.0.1:2"],
  ["", "10.0.0.2:1"],
] as const;

export class Shares {
  readonly #cluster: World2;
  readonly #random: SimRandom;
  readonly #clients = new WeakMap<Member, Client[]>();

  constructor(w: World2) {
    this.#cluster = w;
    this.#random = w.world.random.fork("shares");
  }

  /** The caller for a new request. */
  accountAt(member: Member): CallAccount | undefined {
    const w = this.#cluster;
    if (w.swarm.faults.has("bare")) return undefined;
    const clients =
      this.#clients.get(member) ??
      connections.map(([user, address]) => member.clients.create(user, address));
    this.#clients.set(member, clients);
    if (clients.some(({ log }) => log.first !== undefined)) w.happened("write waits for its share");
    if (!member.turns.isFree) w.happened("read waits for its share");
    return new CallAccount(this.#random.pick(clients), { ended: false });
  }

  /** Call it when all requests are answered. A count that is left would hold a client back for good. */
  checkSettled(): void {
    for (const { member, name } of this.#cluster.serving) {
      for (const { writes } of (member && this.#clients.get(member)) ?? []) {
        if (writes.count !== 0) throw new Violation(`${name} still counts ${writes.count} writes`);
      }
    }
  }
}
