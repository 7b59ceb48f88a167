// Random stories of merged watches against a model. FUZZ_SEED and FUZZ_COUNT replay and deepen.

import assert from "node:assert/strict";
import { test } from "node:test";
import { seededRandom } from "../../rigs/random.ts";
import type { Revision, WatchId } from "../../src/core/types.ts";
import { rpcpb } from "../../src/proto/index.ts";
import { Merger } from "../../src/proxy/watch/merger.ts";
import { OutboxMemory } from "../../src/proxy/watch/outbox.ts";
import { WatchRelay } from "../../src/proxy/watch/relay.ts";
import type { StreamCall } from "../../src/rpc/index.ts";
import { History, MemberStream, unreadMax, WatchClient } from "./watch-model.ts";

const roomBytes = 1 << 30;

class Story {
  readonly history = new History();
  readonly merger: Merger;
  readonly #below: (n: number) => number;
  #streams: MemberStream[] = [];
  #clients: WatchClient[] = [];

  constructor(seed: number, outboxes = new OutboxMemory()) {
    this.#below = seededRandom(seed).below;
    const open: Merger["open"] = (head, sink) => {
      const stream = new MemberStream(this.history, head, sink, this.#below(3));
      this.#streams.push(stream);
      return stream;
    };
    this.merger = new Merger(open, roomBytes, outboxes);
  }

  get streams(): MemberStream[] {
    this.#streams = this.#streams.filter((it) => it.isOpen);
    return this.#streams;
  }

  get clients(): WatchClient[] {
    this.#clients = this.#clients.filter((it) => !it.ended || it.unread.length > 0);
    return this.#clients;
  }

  connect(token: string): WatchClient {
    const client = new WatchClient(this.history, token);
    new WatchRelay(client as unknown as StreamCall, this.merger);
    this.#clients.push(client);
    return client;
  }

  watch(client: WatchClient, more: Partial<rpcpb.WatchCreateRequest> = {}): void {
    client.ask({ createRequest: rpcpb.newWatchCreateRequest({ key: Buffer.from("a"), ...more }) });
  }

  step(): void {
    const { history } = this;
    const client = this.#pick(this.clients);
    const stream = this.#pick(this.streams);
    const ids = [...(client?.watches.keys() ?? [])];
    const moves: [weight: number, move: () => unknown][] = [
      [60, () => history.writes.push(["a", "b", "c"].filter(() => this.#below(2)))],
      [this.clients.length < 5 ? 30 : 0, () => this.connect(this.#below(4) ? "ann" : "bob")],
      [ids.length < 4 ? 25 : 0, () => client && this.watch(client, this.#options())],
      [6, () => ids.length > 0 && client?.ask({ cancelRequest: { watchId: this.#pick(ids)! } })],
      [20, () => client?.ask({ progressRequest: {} })],
      [100, () => client?.write()],
      [250, () => client?.read()],
      [150, () => stream?.serve()],
      [150, () => stream?.apply(1 + this.#below(4))],
      [400, () => stream?.deliver()],
      [10, () => stream?.notify()],
      [10, () => this.merger.askProgress()],
      [10, () => this.settle([this.#pick(this.clients)])],
      [1, () => stream?.break()],
      [1, () => client?.onCancel?.("cancelled")],
      [1, () => Object.assign(history, { compacted: Math.max(0, history.revision - 5) })],
      [1, () => history.expired.delete("bob") || history.expired.add("bob")],
    ];
    let at = this.#below(moves.reduce((sum, [weight]) => sum + weight, 0));
    for (const [weight, move] of moves) {
      at -= weight;
      if (at < 0) return void move();
    }
  }

  /** Lets everything arrive, except at the stalled clients. The others must then miss nothing. */
  settle(stalled: readonly (WatchClient | undefined)[] = []): void {
    const readers = (): WatchClient[] => this.clients.filter((it) => !stalled.includes(it));
    for (let isBusy = true; isBusy;) {
      for (const stream of this.streams) stream.apply(1000);
      isBusy = [
        ...this.streams.flatMap((it) => [it.serve(), it.deliver()]),
        ...readers().flatMap((it) => [it.write(), it.read()]),
      ].includes(true);
    }
    for (const client of readers()) client.checkComplete();
  }

  #options(): Partial<rpcpb.WatchCreateRequest> {
    const start = Math.max(1, this.history.revision + 3 - this.#below(12));
    return {
      rangeEnd: Buffer.from(this.#below(3) ? "c" : ""),
      startRevision: (this.#below(3) ? 0 : start) as Revision,
      watchId: (this.#below(6) ? 0 : this.#below(4)) as WatchId,
      prevKv: this.#below(8) === 0,
      fragment: this.#below(8) === 0,
      progressNotify: this.#below(2) === 0,
    };
  }

  #pick<T>(list: readonly T[]): T | undefined {
    return list[this.#below(Math.max(1, list.length))];
  }
}

test("each watcher gets its events once and in order, whatever the others do", () => {
  const first = Number(process.env["FUZZ_SEED"] ?? 1);
  let spared = 0;
  for (let seed = first; seed < first + Number(process.env["FUZZ_COUNT"] ?? 60); seed++) {
    const sizes = [1, 2000, 1e9];
    const outboxes = new OutboxMemory(sizes[seed % 3], sizes[Math.floor(seed / 3) % 3]);
    const story = new Story(seed, outboxes);
    try {
      for (let i = 0; i < 3000; i++) story.step();
      story.settle();
      for (const client of story.clients) client.onCancel?.("connection");
      const { groups, freeBytes } = story.merger;
      assert.deepEqual([story.streams.length, groups.size, freeBytes], [0, 0, roomBytes]);
      assert.equal(outboxes.waiting.size, 0);
    } catch (error) {
      throw new Error(`FUZZ_SEED=${seed}`, { cause: error });
    }
    spared += story.merger.sparedResponses;
  }
  assert(spared > 0, "nothing was merged");
});

test("a stalled follower holds a bounded queue, catches up, and follows again", () => {
  const outboxes = new OutboxMemory(5000);
  const story = new Story(1, outboxes);
  const clients = [story.connect("ann"), story.connect("ann"), story.connect("ann")];
  const watchesOnMembers = (): number => story.streams.flatMap((it) => [...it.watches]).length;
  const write = (stalled: readonly WatchClient[]): void => {
    story.history.writes.push(["a"]);
    story.settle(stalled);
  };
  for (const client of clients) story.watch(client);
  story.settle();
  assert.equal(watchesOnMembers(), 1);
  for (let i = 0; i < 100; i++) write(clients.slice(0, 1));
  assert.equal(clients[0]?.unread.length, unreadMax);
  assert.deepEqual([outboxes.waiting.size, watchesOnMembers()], [0, 1]);
  story.settle();
  write([]);
  assert.equal(watchesOnMembers(), 1);
});

test("a progress request gets one answer for merged and single watchers together", () => {
  const story = new Story(1);
  const client = story.connect("ann");
  for (const key of "aab") story.watch(client, { key: Buffer.from(key) });
  story.settle();
  story.history.writes.push(["c"]);
  story.settle();
  client.ask({ progressRequest: {} });
  story.settle();
  assert.deepEqual([story.merger.sparedWatchers, client.progress], [1, story.history.revision]);
});

test("followers of a quiet key outlive their feed after a compaction", () => {
  const story = new Story(1);
  const client = story.connect("ann");
  for (let i = 0; i < 2; i++) story.watch(client);
  story.settle();
  story.history.writes.push(["b"], ["b"], ["b"]);
  story.settle();
  story.merger.askProgress();
  story.settle();
  story.history.compacted = story.history.revision;
  story.streams.at(-1)?.break();
  story.history.writes.push(["a"]);
  story.settle();
  const nexts = [...client.watches.values()].map(({ next }) => next);
  assert.deepEqual(nexts, [6, 6]);
});

test("a long token counts against the room for watchers, and is in no group's name", () => {
  const story = new Story(1);
  story.watch(story.connect("t".repeat(50_000)));
  story.settle();
  assert(story.merger.freeBytes < roomBytes - 50_000);
  const lengths = [...story.merger.groups.keys()].map((name) => name.length);
  assert.deepEqual(lengths, [44]);
});

test("a watcher for which there is no room is refused, and the others go on", () => {
  const story = new Story(1);
  const client = story.connect("ann");
  story.watch(client);
  story.settle();
  story.merger.freeBytes = 100;
  story.watch(client);
  client.write();
  assert.match(client.unread[0]?.cancelReason ?? "", /no room/);
  story.history.writes.push(["a"]);
  story.settle();
  assert.deepEqual([client.ended, client.watches.size, story.merger.freeBytes], [false, 1, 100]);
});
