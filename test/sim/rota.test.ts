// Stories of members that cut their logs one after the other. Time is virtual.

import assert from "node:assert/strict";
import { test } from "node:test";
import { rpcpb } from "../../src/proto/index.ts";
import { watchCuts } from "./l2/cuts.ts";
import { Story } from "./l2/story.ts";
import { urlOf } from "./l2/transport.ts";

const round = 120;

class RotaStory extends Story {
  #cuts: { readonly slot: number; readonly index: number }[] = [];

  static async of(voters: number): Promise<RotaStory> {
    const settings = { voters, snapshotCount: round, catchupEntries: 5000, memtableBytes: 100_000 };
    const story = new RotaStory("rota", settings);
    story.w.onBoot.push(({ slot }, member) =>
      watchCuts(member, () => story.#cuts.push({ slot, index: member.appliedIndex })),
    );
    return await story.begin();
  }

  async #write(count: number, valueBytes: number): Promise<void> {
    const put = rpcpb.newPutRequest({ key: Buffer.from("k"), value: Buffer.alloc(valueBytes) });
    const encoded = rpcpb.encodePutRequest(put);
    for (let i = 0; i < count; i++) {
      const error = await this.call((reply) => this.member(1).proposals.put(put, encoded, reply));
      assert.equal(error, undefined);
      await this.pass(5);
    }
  }

  /** Lets the members settle. Returns the entries between the cuts of a further round, and who has cut. */
  async cuts(valueBytes: number): Promise<{ gaps: number[]; members: number }> {
    await this.#write(2 * round, valueBytes);
    this.#cuts = [];
    await this.#write(round, valueBytes);
    const cuts = this.#cuts;
    return {
      gaps: cuts.slice(1).map(({ index }, i) => index - cuts[i]!.index),
      members: new Set(cuts.map(({ slot }) => slot)).size,
    };
  }
}

test("the voters divide a round among them, whoever they are at the time", async () => {
  using story = await RotaStory.of(3);
  const { membership } = story.member(1);
  assert.deepEqual(await story.cuts(300), { gaps: [40, 40], members: 3 });

  assert.equal(await story.call((done) => membership.add([urlOf(4)], false, done)), undefined);
  story.w.addHost(4, { state: "existing", cluster: story.w.initialClusterFor(4)! });
  await story.within(30_000, () => story.host(4).member?.isPublished === true);
  assert.deepEqual(await story.cuts(300), { gaps: [30, 30, 30], members: 4 });

  assert.equal(await story.call((done) => membership.remove(story.member(2).id, done)), undefined);
  story.host(3).crash();
  story.host(3).start();
  await story.within(30_000, () => story.host(3).member?.isPublished === true);
  assert.deepEqual(await story.cuts(300), { gaps: [40, 40], members: 3 });
});

test("large entries get more slots, so that no memtable fills between two cuts", async () => {
  using story = await RotaStory.of(3);
  assert.deepEqual(await story.cuts(1000), { gaps: [20, 20, 20, 20, 20], members: 3 });
});

test("a lone member cuts only by its count", async () => {
  using story = await RotaStory.of(1);
  assert.deepEqual(await story.cuts(1000), { gaps: [], members: 1 });
});
