/** A calm simulated cluster that a test leads through a story. */
import assert from "node:assert/strict";
import type { EtcdError } from "../../../src/proto/index.ts";
import * as server from "../../../src/server/index.ts";
import { calmNetwork } from "../ports/network.ts";
import { World } from "../world.ts";
import { World2 } from "./cluster.ts";
import type { Host } from "./host.ts";
import { type MemberSwarm, memberSwarmOf } from "./swarm.ts";

export class Story {
  readonly w: World2;
  /** Slots of the members that answer like etcd, without a report. */
  readonly likeEtcd = new Set<number>();

  constructor(seed: string, settings: Partial<MemberSwarm>) {
    const world = new World(seed);
    const swarm = {
      ...memberSwarmOf(world.random.fork("swarm")),
      faults: new Set<never>(),
      network: { ...calmNetwork, fifo: true },
      heartbeatMs: 100,
      electionMs: 1000,
      syncUs: 200,
      engineUs: 200,
      strict: false,
      snapshotCount: 10_000,
      recentLogBytes: 64 << 20,
      walSegmentBytes: 1 << 20,
      ...settings,
    };
    const memberRoutes: typeof server.memberRoutes = (member) => {
      const routes = server.memberRoutes(member);
      const isMute = (): boolean => this.likeEtcd.has(Number(member.options.name.slice(1)));
      const version = () => ({ ...routes.version(), ...(isMute() ? { body: "{}" } : {}) });
      return { ...routes, version };
    };
    this.w = new World2(world, swarm, { ...server, memberRoutes });
  }

  /** Waits until all members are ready, and makes the first one lead. */
  async begin(): Promise<this> {
    await this.within(30_000, () => this.w.list.every((h) => h.member?.isPublished));
    await this.lead(1);
    return this;
  }

  get leader(): number | undefined {
    return this.w.leader()?.slot;
  }

  /** Each member's cause, with "out" after it if the member refuses clients. */
  get states(): string[] {
    return this.w.list.map(({ member }) => {
      const { cause = "", out } = member?.health.sickness ?? {};
      return out ? `${cause} out` : cause;
    });
  }

  host(slot: number): Host {
    return this.w.hosts.get(slot) as Host;
  }

  member(slot: number): server.Member {
    return this.host(slot).member as server.Member;
  }

  async pass(ms: number): Promise<void> {
    await this.w.world.runAsync(this.w.world.nowUs + ms * 1000);
  }

  async within(ms: number, done: () => boolean): Promise<void> {
    const { world } = this.w;
    assert.ok(await world.runAsync(world.nowUs + ms * 1000, done), `${done}: ${this.states}`);
  }

  /** Runs a request, and returns its error's code. */
  async call(f: (reply: (error: EtcdError | undefined) => void) => void) {
    const errors: (EtcdError | undefined)[] = [];
    f((error) => errors.push(error));
    await this.within(30_000, () => errors.length > 0);
    return errors[0]?.code;
  }

  async lead(slot: number): Promise<void> {
    const { id } = this.member(slot);
    await this.call((done) => this.w.leader()?.member?.leadership.move(id, done));
    await this.within(5000, () => this.leader === slot);
  }

  [Symbol.dispose](): void {
    for (const host of this.w.list) this.w.world.end(host.actor);
  }
}
