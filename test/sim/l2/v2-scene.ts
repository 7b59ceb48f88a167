/** A calm simulated cluster with v2, for tests that choose its faults themselves. Time is virtual. */
import assert from "node:assert/strict";
import type { V2Error, V2Event, V2Listing, V2Write } from "../../../src/core/v2store/index.ts";
import { fromLatin1 } from "../../../src/lib/bytes/bytes.ts";
import { rpcpb } from "../../../src/proto/index.ts";
import {
  type Booted,
  boot,
  Member,
  type MemberOptions,
  type MemberPorts,
  memberRoutes,
  type Reply,
  versionJson,
} from "../../../src/server/index.ts";
import { calmNetwork } from "../ports/network.ts";
import { World } from "../world.ts";
import { type ServerModule, World2 } from "./cluster.ts";
import type { Host } from "./host.ts";
import { memberSwarmOf } from "./swarm.ts";

export class V2Scene {
  readonly w: World2;
  /** The names of the members that answer their peers as a release without v2 does. */
  readonly older = new Set<string>();

  constructor(voters: number, options: Partial<MemberOptions> = {}) {
    const world = new World("v2-scene");
    const swarm = {
      ...memberSwarmOf(world.random.fork("swarm")),
      voters,
      heartbeatMs: 100,
      electionMs: 1000,
      syncUs: 1000,
      engineUs: 100,
      strict: false,
      snapshotCount: 10_000,
      recentLogBytes: 64 << 20,
      walSegmentBytes: 10_000,
      faults: new Set(["v2" as const]),
      network: { ...calmNetwork, fifo: true },
    };
    const module: ServerModule = {
      boot,
      Member: class extends Member {
        constructor(base: MemberOptions, ports: MemberPorts, booted: Booted) {
          super({ ...base, ...options }, ports, booted);
        }
      },
      memberRoutes: (member) => {
        const routes = memberRoutes(member);
        if (!this.older.has(member.options.name)) return routes;
        return {
          ...routes,
          version: () => ({ ...routes.version(), body: versionJson(member) }),
          v2Writes: async () => ({ status: 404, contentType: "text/plain", body: "" }),
        };
      },
    };
    this.w = new World2(world, swarm, module);
    this.w.calm = true;
  }

  get leader(): Member {
    return this.w.leader()?.member ?? assert.fail("there is no leader");
  }

  get follower(): Member {
    return (
      this.w.serving.find((h) => !h.member?.isLeader)?.member ?? assert.fail("there is no follower")
    );
  }

  hostOf(member: Member): Host {
    return this.w.list.find((h) => h.member === member) ?? assert.fail("the member is down");
  }

  /** Cuts a member off from all others, until the network is healed. */
  isolate(member: Member): void {
    this.w.isolate(this.hostOf(member));
  }

  async ready(): Promise<this> {
    const { w } = this;
    await this.until(
      () => w.leader() !== undefined && w.list.every((h) => !h.running || h.member?.isPublished),
    );
    return this;
  }

  async until(done: () => boolean): Promise<void> {
    const { world } = this.w;
    assert.ok(done() || (await world.runAsync(world.nowUs + 120e6, done)), `never true: ${done}`);
  }

  async advance(ms: number): Promise<void> {
    await this.w.world.runAsync(this.w.world.nowUs + ms * 1000, () => false);
  }

  /** Begins all writes in one turn. The list fills as they are answered. */
  begin(member: Member, writes: readonly V2Write[]): (V2Event | V2Error)[] {
    const results: (V2Event | V2Error)[] = [];
    for (const write of writes) member.v2.write(write, (result) => results.push(result));
    return results;
  }

  /** Each answer is "ok" or the error's cause. */
  async write(member: Member, ...writes: V2Write[]): Promise<string[]> {
    const results = this.begin(member, writes);
    await this.until(() => results.length === writes.length);
    return results.map((result) => (result.kind === "error" ? result.cause : "ok"));
  }

  /** Writes any v3 key, as a client of an older release can. */
  async putRow(key: string, value: string): Promise<void> {
    const put = rpcpb.newPutRequest({ key: fromLatin1(key), value: fromLatin1(value) });
    await this.call((reply) => this.leader.proposals.put(put, rpcpb.encodePutRequest(put), reply));
  }

  /** The paths of all nodes, by a quorum read at the leader. */
  async paths(): Promise<string[]> {
    const read = { path: "/keys", recursive: true, quorum: true };
    const result = await this.call<V2Listing | V2Error>((reply) =>
      this.leader.v2.get(read, (r) => reply(undefined, r)),
    );
    assert.ok(result.kind === "listing");
    return [...result.children.values()]
      .flat()
      .map(({ path }) => path.slice("/keys".length))
      .sort();
  }

  /** Runs a request that must succeed. */
  async call<T>(request: (reply: Reply<T>) => void): Promise<T> {
    const answers: Parameters<Reply<T>>[] = [];
    request((...answer) => answers.push(answer));
    await this.until(() => answers.length > 0);
    assert.ifError(answers[0]?.[0]);
    return answers[0]?.[1] as T;
  }
}
