/** v2 writes, reads and a watcher at random members. Every answer is checked against the committed log. */
import {
  keysRoot,
  type V2Error,
  type V2Event,
  type V2Listing,
  type V2Node,
  type V2Write,
} from "../../../src/core/v2store/index.ts";
import { fromLatin1 } from "../../../src/lib/bytes/bytes.ts";
import type { Member } from "../../../src/server/index.ts";
import type { SimRandom } from "../random.ts";
import type { World2 } from "./cluster.ts";
import type { Host } from "./host.ts";
import { expectedError, showNode, type Tree, tagOf, V2Model } from "./v2-model.ts";

const ttlMsMax = 1500;

export class V2Clients {
  readonly #world: World2;
  readonly #random: SimRandom;
  readonly #model: V2Model;
  readonly #calls = new Set<{ readonly host: Host }>();
  /** The values of refused writes, which must never reach the log. */
  readonly #refused = new Set<string>();
  /** The highest index that any client has been told. */
  #floor = 0;
  #values = 0;
  #acknowledged = 0;
  #isStopped = false;
  #watchedHost: Host | undefined;
  #watchedIndex = 0;

  constructor(w: World2) {
    this.#world = w;
    this.#random = w.world.random.fork("v2");
    this.#model = new V2Model(w.witness.model);
    for (let i = 0; i < w.swarm.clients; i++) this.#next();
    this.#watch();
    w.onDeath.push((host) => {
      for (const call of this.#calls)
        if (call.host === host && this.#calls.delete(call)) this.#next();
      if (host === this.#watchedHost) this.#watch();
    });
  }

  get isWatchedToEnd(): boolean {
    return this.#watchedIndex === this.#model.events.length;
  }

  /** In a healed world, writes succeed again, every call is answered and every TTL runs out. */
  async finish(wait: (what: string, done: () => boolean) => Promise<void>): Promise<void> {
    const before = this.#acknowledged;
    await wait("progress of v2", () => this.#acknowledged > before + 5);
    this.#isStopped = true;
    await wait("answer to a v2 request", () => this.#calls.size === 0);
    await wait(
      "expiry of a v2 node",
      () => ![...this.#tree.values()].some((node) => this.#mustExpire(node)),
    );
    for (const { node } of this.#model.events) {
      if (node !== undefined && this.#refused.has(tagOf(node)))
        this.#world.fail(`a refused v2 write took effect: ${showNode(node)}`);
    }
  }

  /** Nodes expire by the leader's wall clock. After a jump, that may be a year away. */
  #mustExpire({ expiresMs }: V2Node): boolean {
    const w = this.#world;
    const nowMs = w.swarm.faults.has("time") ? w.leader()?.wallMs : undefined;
    return expiresMs !== undefined && (nowMs === undefined || expiresMs <= nowMs + ttlMsMax);
  }

  get #tree(): Tree {
    return this.#model.treeAt(this.#model.events.length);
  }

  /** Runs `act` after a pause, as soon as some member serves. */
  #atSomeMember(act: (host: Host, member: Member) => void): void {
    const { world, swarm, calm } = this.#world;
    world.after(
      1 + this.#random.geometric(calm ? 50_000 : swarm.thinkUs),
      undefined,
      "client",
      () => {
        // A removed member may never hear of it, and would let every request time out.
        const slots = this.#world.configuration().map(({ slot }) => slot);
        const up = this.#world.serving.filter(
          (h) => slots.includes(h.slot) && !h.actor.paused && h.member?.isPublished,
        );
        const host = up.length === 0 ? undefined : this.#random.pick(up);
        if (host?.member === undefined || this.#world.isLoadPaused) this.#atSomeMember(act);
        else act(host, host.member);
      },
    );
  }

  #next(): void {
    this.#atSomeMember((host, { v2 }) => {
      if (this.#isStopped) return;
      const floor = this.#floor;
      if (this.#random.chance(25)) {
        const quorum = this.#random.chance(60);
        const reply = this.#call<V2Listing>(host, "get", (r) =>
          this.#checkRead(r, quorum ? floor : 0),
        );
        v2.get({ path: keysRoot, recursive: true, quorum }, reply);
      } else {
        const write = this.#drawWrite();
        const what = `${write.action} ${write.path}=${tagOf(write)}`;
        v2.write(
          write,
          this.#call<V2Event>(host, what, (r) => this.#checkWrite(write, r, floor)),
        );
      }
    });
  }

  /** `check` returns what is wrong with an answer. Error 300 says nothing about the tree, and is not checked. */
  #call<T extends V2Event | V2Listing>(
    host: Host,
    what: string,
    check: (result: T | V2Error) => string | undefined,
  ): (result: T | V2Error) => void {
    const { actor } = host;
    const call = { host };
    this.#calls.add(call);
    return (result) => {
      if (actor.dead) return;
      if (!this.#calls.delete(call)) this.#world.fail(`v2 ${what} was answered twice`);
      const error = result.kind === "error" ? result : undefined;
      this.#world.world.note(() => `v2 ${what}: ${error?.cause ?? "ok"} at ${result.index}`, actor);
      const wrong = error?.code === "Internal" ? undefined : check(result);
      if (wrong !== undefined) this.#world.fail(`v2 ${what} at ${host.name}: ${wrong}`);
      this.#floor = Math.max(this.#floor, result.index);
      this.#next();
    };
  }

  #drawWrite(): V2Write {
    const random = this.#random;
    const { keys, valueBytes } = this.#world.swarm;
    const directory = `${keysRoot}/d${random.below(2)}`;
    const path = `${directory}/k${random.below(keys)}`;
    const value = fromLatin1(`v${this.#values++}.`.padEnd(Math.min(valueBytes, 1000), "x"));
    const ttlMs = random.chance(20) ? random.between(1, ttlMsMax) : undefined;
    const prevIndex = String(this.#tree.get(path)?.modifiedIndex ?? 1);
    const dice = random.below(100);
    if (dice < 30) return { action: "set", path, value, ttlMs };
    if (dice < 45) return { action: "create", path, value, ttlMs };
    if (dice < 80) return { action: "compareAndSwap", path, value, ttlMs, prevIndex };
    if (dice < 90) return { action: "compareAndDelete", path, prevIndex };
    if (dice < 96) return { action: "update", path: directory, ttlMs };
    return { action: "delete", path: directory, recursive: true };
  }

  #checkWrite(write: V2Write, result: V2Event | V2Error, floor: number): string | undefined {
    const code = result.kind === "error" ? result.code : undefined;
    const seen = code === undefined ? result.index - 1 : result.index;
    if (seen < floor) return `saw index ${seen}, but ${floor} was known before it began`;
    const expected = expectedError(this.#model.treeAt(seen), write);
    if (code !== expected) return `got ${code ?? "success"}, expected ${expected ?? "success"}`;
    if (code !== undefined) {
      if (write.value !== undefined) this.#refused.add(tagOf(write));
      return undefined;
    }
    this.#acknowledged++;
    const logged = this.#model.events[seen];
    const isOwn =
      logged?.action === write.action &&
      logged.path === write.path &&
      tagOf(logged.node ?? {}) === tagOf(write);
    return isOwn ? undefined : `event ${result.index} belongs to another write`;
  }

  #checkRead(result: V2Listing | V2Error, floor: number): string | undefined {
    if (result.kind === "error") return `got ${result.code}`;
    if (result.index < floor)
      return `saw index ${result.index}, but ${floor} was known before it began`;
    const got = [...result.children.values()].flat().map(showNode).sort().join("; ");
    const expected = [...this.#model.treeAt(result.index).values()].map(showNode).sort().join("; ");
    return got === expected ? undefined : `got [${got}], expected [${expected}]`;
  }

  /** Follows all events from member to member, and pauses now and then. */
  #watch(): void {
    this.#watchedHost = undefined;
    this.#atSomeMember((host, { v2 }) => {
      const { actor } = host;
      this.#watchedHost = host;
      const request = {
        path: keysRoot,
        recursive: true,
        stream: true,
        waitIndex: this.#watchedIndex + 1,
      };
      const watch = v2.watch(request, {
        opened: () => undefined,
        event: (event) => {
          if (actor.dead) return false;
          const expected = this.#model.events[this.#watchedIndex++];
          if (event.index !== expected?.index || showNode(event.node) !== showNode(expected.node)) {
            this.#world.fail(
              `v2 watcher at ${host.name}: got event ${event.index}, expected ${expected?.index}`,
            );
          }
          if (this.#random.chance(95)) return true;
          this.#world.world.after(this.#random.below(50_000), actor, "watch", () => watch.resume());
          return false;
        },
        failed: ({ code, index }) => {
          if (actor.dead) return;
          if (code === "IndexCleared") {
            if (index - this.#watchedIndex <= 1000)
              this.#world.fail(`v2's history at ${index} lacks event ${this.#watchedIndex + 1}`);
            this.#watchedIndex = index;
          }
          this.#watch();
        },
      });
    });
  }
}
