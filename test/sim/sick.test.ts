// Stories of simulated members whose disks hang or are slow.

import assert from "node:assert/strict";
import { test } from "node:test";
import { MessageType } from "../../src/core/raft/index.ts";
import { rpcpb } from "../../src/proto/index.ts";
import { Story } from "./l2/story.ts";
import type { MemberSwarm } from "./l2/swarm.ts";
import { urlOf } from "./l2/transport.ts";

class SickStory extends Story {
  #keys = 0;

  static async of(voters = 3, settings: Partial<MemberSwarm> = {}): Promise<SickStory> {
    const story = await new SickStory(`sick/${voters}`, {
      ...{ voters, faults: new Set(["sick"] as const), writeBehind: { dirtyBytesMax: 20_000 } },
      ...settings,
    }).begin();
    await story.pass(12_000);
    return story;
  }

  /** The sums of all members' counts. */
  get counts(): { outs: number; handOvers: number } {
    const sum = (name: "outs" | "handOvers"): number =>
      this.w.list.reduce((n, { member }) => n + (member?.health.counts[name] ?? 0), 0);
    return { outs: sum("outs"), handOvers: sum("handOvers") };
  }

  /** Puts through one member every 20 ms. Returns the longest wait in milliseconds. */
  async write(slot: number, forMs: number, value = Buffer.alloc(100)): Promise<number> {
    const { world } = this.w;
    let longestUs = 0;
    for (const endUs = world.nowUs + forMs * 1000; world.nowUs < endUs; await this.pass(20)) {
      const begunUs = world.nowUs;
      const put = rpcpb.newPutRequest({ key: Buffer.from(`k${this.#keys++ % 10}`), value });
      const encoded = rpcpb.encodePutRequest(put);
      await this.call((reply) => this.member(slot).proposals.put(put, encoded, reply));
      longestUs = Math.max(longestUs, world.nowUs - begunUs);
    }
    return longestUs / 1000;
  }
}

const nothingMoved = { outs: 0, handOvers: 0 };

for (const [role, slot] of [
  ["leader", 1],
  ["follower", 2],
] as const) {
  test(`an idle ${role} whose disk hangs is out within 4 s, and returns after the thaw`, async () => {
    using story = await SickStory.of();
    story.host(slot).disk.hang();
    await story.within(4000, () => story.member(slot).health.isOut && story.leader !== slot);
    assert.ok((await story.write(3, 60_000)) < 50);
    assert.equal(story.states[slot - 1], "DiskHung out");
    story.host(slot).disk.thaw();
    await story.within(3000, () => story.states.join("") === "");
    assert.equal(story.member(slot).kv.revision, story.member(3).kv.revision);
    await story.pass(60_000);
    assert.deepEqual(story.counts, { outs: 1, handOvers: slot === 1 ? 1 : 0 });
  });

  test(`a ${role} with 200 ms a sync serves its own clients at the others' speed`, async () => {
    using story = await SickStory.of();
    story.host(slot).disk.faults.slowUs = 200_000;
    await story.write(slot, 15_000);
    assert.ok((await story.write(slot, 30_000)) < 20);
    assert.equal(story.states[slot - 1], "DiskSlow");
    assert.notEqual(story.leader, slot);
    assert.deepEqual(story.counts, { outs: 0, handOvers: slot === 1 ? 1 : 0 });
    story.host(slot).disk.faults.slowUs = 0;
    await story.within(3000, () => story.states.join("") === "");
  });

  test(`a ${role} whose engine stalls is out until it has caught up`, async () => {
    using story = await SickStory.of();
    story.host(slot).engines.faults.writesStallUntilUs = story.w.world.nowUs + 20_000_000;
    await story.write(3, 15_000);
    assert.equal(story.states[slot - 1], "ApplyBehind out");
    assert.notEqual(story.leader, slot);
    await story.write(3, 10_000);
    assert.deepEqual([story.states, story.counts.outs], [["", "", ""], 1]);
  });

  test(`a ${role} that was paused is not taken for sick`, async () => {
    using story = await SickStory.of();
    await story.write(3, 1000);
    story.host(slot).disk.faults.slowUs = 30_000;
    await story.write(3, 1);
    story.w.world.pause(story.host(slot).actor);
    await story.write(3, 10_000);
    story.w.world.resume(story.host(slot).actor);
    await story.write(3, 10_000);
    assert.equal(story.w.witness.said.get("this member is sick"), undefined);
  });
}

test("nothing moves while all disks are slow", async () => {
  using story = await SickStory.of();
  for (const [i, { disk }] of story.w.list.entries()) disk.faults.slowUs = 900_000 - i * 300_000;
  await story.write(1, 60_000);
  assert.deepEqual([story.states, story.counts, story.leader], [["", "", ""], nothingMoved, 1]);
});

test("nothing moves while all disks hang, nor when they thaw one after another", async () => {
  using story = await SickStory.of();
  for (const { disk } of story.w.list) disk.hang();
  await story.pass(20_000);
  assert.deepEqual(story.states, ["DiskHung", "DiskHung", "DiskHung"]);
  for (const slot of [3, 2, 1]) {
    story.host(slot).disk.thaw();
    await story.pass(3000);
  }
  assert.deepEqual([story.states, story.counts, story.leader], [["", "", ""], nothingMoved, 1]);
});

test("a member that the majority needs stays, and one that is out returns to its clients", async () => {
  using story = await SickStory.of();
  story.host(2).disk.hang();
  await story.within(4000, () => story.member(2).health.isOut);
  story.host(3).crash();
  await story.within(4000, () => !story.member(2).health.isOut);
  story.host(1).disk.hang();
  await story.pass(20_000);
  assert.deepEqual([story.states, story.leader], [["DiskHung", "DiskHung", ""], 1]);
});

for (const voters of [1, 2]) {
  test(`a hung leader of ${voters} says so, and stays`, async () => {
    using story = await SickStory.of(voters);
    story.host(1).disk.hang();
    await story.pass(20_000);
    assert.deepEqual([story.states[0], story.counts, story.leader], ["DiskHung", nothingMoved, 1]);
  });
}

test("two hung members of five both step aside", async () => {
  using story = await SickStory.of(5);
  for (const slot of [1, 2]) story.host(slot).disk.hang();
  await story.pass(5000);
  assert.deepEqual(story.states, ["DiskHung out", "DiskHung out", "", "", ""]);
  assert.ok((story.leader ?? 0) > 2);
});

test("a slow member that gets the leadership back keeps it for five minutes", async () => {
  using story = await SickStory.of();
  story.host(1).disk.faults.slowUs = 200_000;
  await story.within(15_000, () => story.leader !== 1 && story.leader !== undefined);
  await story.lead(1);
  await story.pass(280_000);
  assert.deepEqual([story.leader, story.counts.handOvers], [1, 1]);
  await story.within(30_000, () => story.leader !== 1);
});

test("beside members without reports, a hung leader hands over and keeps its clients", async () => {
  using story = await SickStory.of();
  story.likeEtcd.add(2).add(3);
  story.host(1).disk.hang();
  await story.pass(10_000);
  assert.equal(story.leader, 1, "no write has shown that the other disks work");
  await story.write(2, 1000);
  assert.notEqual(story.leader, 1);
  assert.deepEqual([story.states[0], story.counts], ["DiskHung", { outs: 0, handOvers: 1 }]);
});

test("a learner reports a hung disk, and is no witness for a voter", async () => {
  using story = await SickStory.of(2);
  await story.call((reply) => story.member(1).membership.add([urlOf(3)], true, reply));
  story.w.addHost(3, { state: "existing", cluster: story.w.initialClusterFor(3) as string });
  await story.pass(15_000);
  story.host(1).disk.hang();
  await story.pass(10_000);
  assert.deepEqual(story.states, ["DiskHung", "", ""]);
  story.host(1).disk.thaw();
  story.host(3).disk.hang();
  await story.within(4000, () => story.states[2]?.startsWith("DiskHung") === true);
});

test("a member that is cut off asks its clients to reconnect, and refuses none", async () => {
  using story = await SickStory.of();
  const asked: number[] = [];
  for (const slot of [1, 2, 3]) story.member(slot).health.onLeaderless = () => asked.push(slot);
  story.w.isolate(story.host(2));
  await story.write(1, 15_000);
  assert.deepEqual([asked, story.counts], [[2, 2, 2], nothingMoved]);
});

test("a follower that hangs through many reads keeps a bounded number of Readys", async () => {
  using story = await SickStory.of();
  story.host(2).disk.hang();
  await story.write(1, 100);
  for (let i = 0; i < 20_000; i++) await story.call((reply) => story.member(1).linearize(reply));
  let answers = 0;
  const leader = story.member(1);
  const onMessages = leader.onMessages.bind(leader);
  leader.onMessages = (messages) => {
    answers += messages.filter((m) => m.type === MessageType.MsgAppResp).length;
    onMessages(messages);
  };
  story.host(2).disk.thaw();
  await story.pass(3000);
  assert.ok(answers > 10_000 && answers < 19_000, `${answers} answers were kept`);
  assert.ok((await story.write(2, 100)) < 20);
});

test("a follower that cannot apply keeps a bounded log, and catches up afterwards", async () => {
  using story = await SickStory.of(3, { raftLogBytes: 1 });
  story.host(2).engines.faults.writesStallUntilUs = story.w.world.nowUs + 10_000_000;
  await story.write(1, 1500, Buffer.alloc(512 << 10));
  assert.ok(story.member(1).kv.counts.putBytes > 32 << 20);
  assert.ok(story.member(2).raftLogBytes < 26 << 20, `${story.member(2).raftLogBytes}`);
  await story.within(30_000, () => story.member(2).kv.revision === story.member(1).kv.revision);
});

test("a slow disk that takes many syncs for one batch is not taken for hung", async () => {
  using story = await SickStory.of();
  story.host(2).disk.faults.slowUs = 400_000;
  await story.write(1, 1, Buffer.alloc(900_000));
  await story.pass(20_000);
  assert.equal(story.w.witness.said.get("sending clients to the other members"), undefined);
});
