// Connects the hosts, network and witness of the full-member simulation (level 2).

import type { Member } from "../../../src/server/index.ts";
import { SimNetwork } from "../ports/network.ts";
import type { SimRandom } from "../random.ts";
import { Violation, type World } from "../world.ts";
import { Connections } from "./connections.ts";
import { Host } from "./host.ts";
import { Shares } from "./shares.ts";
import type { MemberSwarm } from "./swarm.ts";
import { type Packet, sideLine, urlOf } from "./transport.ts";
import { Witness } from "./witness.ts";

/** src/server, or a mutated copy of it. A mutant of src/peer or src/api also brings that part. */
export type ServerModule = Pick<
  typeof import("../../../src/server/index.ts"),
  "boot" | "Member" | "memberRoutes"
> &
  Partial<Pick<typeof import("../../../src/peer/index.ts"), "Transport">> &
  Partial<Pick<typeof import("../../../src/api/v3/index.ts"), "v3Methods">>;

/** Runs the world until `done`. It fails the run at the deadline, and names `what` was missing. */
export type Wait = (what: string, done: () => boolean) => Promise<void>;

/** A world of full members. */
export class World2 {
  readonly world: World;
  readonly swarm: MemberSwarm;
  readonly module: ServerModule;
  readonly network: SimNetwork<Packet>;
  readonly witness: Witness;
  readonly shares: Shares;
  /** Set if the members use the real transport. */
  readonly connections: Connections | undefined;
  readonly hosts = new Map<number, Host>();
  calm = false;
  /** While this is set, clients start no calls. */
  isLoadPaused = false;
  /** How often each trouble of a family has happened. */
  readonly troubles = new Map<string, number>();
  /** Called when a process is gone. */
  readonly onDeath: ((host: Host) => void)[] = [];
  /** Called when a member has booted, before it starts. */
  readonly onBoot: ((host: Host, member: Member) => void)[] = [];
  /** Called when the faults end. */
  readonly onCalm: (() => void)[] = [];
  #failure: string | undefined;

  constructor(world: World, swarm: MemberSwarm, module: ServerModule) {
    this.world = world;
    this.swarm = swarm;
    this.module = module;
    world.quiet = new Set(["soon", "timer", "disk", "sync", "engine write", "client", "chunk"]);
    this.network = new SimNetwork(world, swarm.network);
    this.witness = new Witness(world, swarm.age);
    this.shares = new Shares(this);
    this.connections = swarm.faults.has("peer") ? new Connections(this) : undefined;
    world.check = () => this.#check();
    const slots = Array.from({ length: swarm.voters }, (_, i) => i + 1);
    const cluster = slots.map((s) => `m${s}=${urlOf(s)}`).join(",");
    for (const s of slots) this.addHost(s, { state: "new", cluster });
  }

  addHost(slot: number, initial: { state: "new" | "existing"; cluster: string }): Host {
    const host = new Host(this, slot, initial);
    this.hosts.set(slot, host);
    host.start();
    return host;
  }

  get list(): Host[] {
    return [...this.hosts.values()];
  }

  /** Members that have booted and are neither stopping nor removed. */
  get serving(): Host[] {
    return this.list.filter((h) => h.up && !h.stopping && !h.removed);
  }

  leader(): Host | undefined {
    let best: Host | undefined;
    for (const h of this.serving) {
      if (h.member?.isLeader && h.member.term > (best?.member?.term ?? 0)) best = h;
    }
    return best;
  }

  /** The membership according to the member with the highest applied index. */
  configuration(): { slot: number; id: bigint; isLearner: boolean }[] {
    const best = this.serving.reduce<Host | undefined>(
      (a, h) => ((h.member?.appliedIndex ?? 0) > (a?.member?.appliedIndex ?? -1) ? h : a),
      undefined,
    );
    return (best?.member?.members() ?? []).map((m) => ({
      slot: Number(/m(\d+)/.exec(m.peerURLs[0] ?? "")?.[1]),
      id: m.id,
      isLearner: m.isLearner,
    }));
  }

  /** The lowest applied index among the members. 0 while one of them is not running. */
  slowestIndex(): number {
    const hosts = this.configuration().flatMap(({ slot }) => this.hosts.get(slot) ?? []);
    return hosts.length === 0 ? 0 : Math.min(...hosts.map((h) => h.member?.appliedIndex ?? 0));
  }

  /** The --initial-cluster for a joining member. Undefined if it has not been added. */
  initialClusterFor(slot: number): string | undefined {
    const slots = this.configuration().map((m) => m.slot);
    if (!slots.includes(slot)) return undefined;
    return slots.map((s) => `m${s}=${urlOf(s)}`).join(",");
  }

  cut(a: number, b: number): void {
    this.network.cut(a, b);
    this.network.cut(a + sideLine, b + sideLine);
  }

  /** Cuts a host off from all others, until the network is healed. */
  isolate(host: Host): void {
    for (const { slot } of this.list) {
      this.cut(host.slot, slot);
      this.cut(slot, host.slot);
    }
  }

  died(host: Host): void {
    for (const f of this.onDeath) f(host);
    for (const h of this.list) {
      if (h === host || !h.running || this.network.isCut(host.slot, h.slot)) continue;
      this.world.after(300, h.actor, `connection to ${host.name} closed`, () => {
        h.wire?.peerDied(host.slot);
      });
    }
  }

  restartLater(host: Host): void {
    const random = this.world.random.fork(`restart/${host.slot}/${host.starts}`);
    const downUs = 1 + random.below(random.pick([1_000, 100_000, 1_500_000]));
    this.world.after(downUs, undefined, "restart", () => {
      if (!host.running && !host.removed) host.start();
    });
  }

  /** Calls `act` at random times until the cluster is calm. */
  repeat(label: string, meanUs: number, act: (random: SimRandom) => void): void {
    const random = this.world.random.fork(label);
    const later = (): void => {
      this.world.after(1_000 + random.geometric(meanUs), undefined, label, () => {
        if (this.calm) return;
        act(random);
        later();
      });
    };
    later();
  }

  happened(trouble: string, times = 1): void {
    if (times > 0) this.troubles.set(trouble, (this.troubles.get(trouble) ?? 0) + times);
  }

  /** Ends the run after the event that is going on. */
  fail(message: string): void {
    this.#failure ??= message;
  }

  #check(): void {
    if (this.#failure !== undefined) throw new Violation(this.#failure);
    for (const h of this.hosts.values()) {
      if (h.member?.isLeader) this.witness.leads(h.name, h.member.term);
    }
  }
}

/**
 * Waits for a leader and sends it a request. The result tells whether it has answered. It is
 * undefined if the run was cut short, which also ends a `wait`.
 */
export async function askLeader(
  w: World2,
  wait: Wait,
  request: (leader: Member, reply: () => void) => void,
): Promise<(() => boolean) | undefined> {
  await wait("leader", () => w.leader() !== undefined);
  const leader = w.leader()?.member;
  if (leader === undefined) return undefined;
  let isAnswered = false;
  request(leader, () => {
    isAnswered = true;
  });
  return () => isAnswered;
}
