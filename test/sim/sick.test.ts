// Stories of simulated members whose disks hang or are slow.

import assert from "node:assert/strict";
import { test } from "node:test";
import { MessageType } from "../../src/core/raft/index.ts";
import { rpcpb } from "../../src/proto/index.ts";
import { Story } from "./l2/story.ts";
import type { MemberSwarm } from "./l2/swarm.ts";
import { sideLine, urlOf } from "./l2/transport.ts";

class SickStory extends Story {
  #keys = 0;

  static async of(voters = 3, settings: Partial<MemberSwarm> = {}): Promise<SickStory> {
    const story = await new SickStory(`sick/${voters}`, {
      voters,
      faults: new Set(["sick"] as const),
      writeBehind: { dirtyBytesMax: 20_000 },
      ...settings,
    }).begin();
    await story.pass(12_000);
    return story;
  }

  /** The sums of all members' counts. */
  get counts(): { drains: number; transfers: number } {
    const sum = (name: "drains" | "transfers"): number =>
      this.w.list.reduce((n, { member }) => n + (member?.health.counts[name] ?? 0), 0);
    return { drains: sum("drains"), transfers: sum("transfers") };
  }

  /** Cuts the link between two members in both directions. */
  part(a: number, b: number): void {
    this.w.cut(a, b);
    this.w.cut(b, a);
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

const allKeys = rpcpb.newRangeRequest({ key: Buffer.from("k"), rangeEnd: Buffer.from("l") });
const nothingMoved = { drains: 0, transfers: 0 };

for (const [role, slot] of [
  ["leader", 1],
  ["follower", 2],
] as const) {
  test(`an idle ${role} whose disk hangs is unready within 4 s, rejects clients under load, and returns when the disk does`, async () => {
    using story = await SickStory.of();
    story.host(slot).disk.hang();
    await story.within(4000, () => story.member(slot).health.isUnready && story.leader !== slot);
    assert.ok((await story.write(3, 60_000)) < 50);
    assert.equal(story.states[slot - 1], "DiskHung out");
    story.host(slot).disk.thaw();
    await story.within(3000, () => story.states.join("") === "");
    assert.equal(story.member(slot).kv.revision, story.member(3).kv.revision);
    await story.pass(60_000);
    assert.deepEqual(story.counts, { drains: 1, transfers: slot === 1 ? 1 : 0 });
  });

  test(`a ${role} with 200 ms a sync serves its own clients at the others' speed`, async () => {
    using story = await SickStory.of();
    story.host(slot).disk.faults.slowUs = 200_000;
    await story.write(slot, 15_000);
    assert.ok((await story.write(slot, 30_000)) < 20);
    assert.equal(story.states[slot - 1], "DiskSlow");
    assert.notEqual(story.leader, slot);
    assert.deepEqual(story.counts, { drains: 0, transfers: slot === 1 ? 1 : 0 });
    story.host(slot).disk.faults.slowUs = 0;
    await story.within(3000, () => story.states.join("") === "");
  });

  test(`a ${role} whose engine stalls rejects clients until it has caught up`, async () => {
    using story = await SickStory.of();
    story.host(slot).engines.faults.writesStallUntilUs = story.w.world.nowUs + 20_000_000;
    await story.write(3, 15_000);
    assert.equal(story.states[slot - 1], "ApplyBehind out");
    assert.notEqual(story.leader, slot);
    await story.write(3, 10_000);
    assert.deepEqual([story.states, story.counts.drains], [["", "", ""], 1]);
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

test("a leader whose reads hang too hands over, so that a follower that is behind gets its entries", async () => {
  using story = await SickStory.of();
  story.host(3).crash("away", false);
  await story.write(2, 6000);
  story.host(1).disk.hang();
  story.host(1).disk.faults.onRead = () => new Promise(() => undefined);
  story.host(3).start();
  assert.ok((await story.write(2, 10_000)) < 4000);
  assert.deepEqual([story.leader, story.states], [2, ["DiskHung out", "", ""]]);
});

test("a leader whose reads hang too keeps leading if a follower's disk has hung before", async () => {
  using story = await SickStory.of();
  story.host(3).disk.hang();
  await story.write(2, 60_000);
  story.host(1).disk.hang();
  story.host(1).disk.faults.onRead = () => new Promise(() => undefined);
  await story.pass(20_000);
  assert.deepEqual([story.leader, story.counts.transfers], [1, 0]);
});

test("no member steps aside while all disks are slow", async () => {
  using story = await SickStory.of();
  for (const [i, { disk }] of story.w.list.entries()) disk.faults.slowUs = 900_000 - i * 300_000;
  await story.write(1, 60_000);
  assert.deepEqual([story.states, story.counts, story.leader], [["", "", ""], nothingMoved, 1]);
});

test("no member steps aside while all disks hang, nor when they recover one after another", async () => {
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

test("a hung member that the majority needs keeps its clients, and stops rejecting them if it had begun", async () => {
  using story = await SickStory.of();
  story.host(2).disk.hang();
  await story.write(1, 4000, Buffer.alloc(1000));
  assert.ok(story.member(2).health.isRejecting);
  story.host(3).crash();
  await story.within(4000, () => !story.member(2).health.isRejecting);
  story.host(1).disk.hang();
  await story.pass(20_000);
  assert.deepEqual([story.states, story.leader], [["DiskHung", "DiskHung", ""], 1]);
});

for (const voters of [1, 2]) {
  test(`a hung leader of ${voters} reports it, and keeps its leadership`, async () => {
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
  assert.deepEqual([story.leader, story.counts.transfers], [1, 1]);
  await story.within(30_000, () => story.leader !== 1);
});

test("beside members without reports, a hung leader transfers its leadership and keeps its clients", async () => {
  using story = await SickStory.of();
  story.likeEtcd.add(2).add(3);
  story.host(1).disk.hang();
  await story.pass(10_000);
  assert.equal(story.leader, 1, "no write has shown that the other disks work");
  await story.write(2, 1000);
  assert.notEqual(story.leader, 1);
  assert.deepEqual([story.states[0], story.counts], ["DiskHung", { drains: 0, transfers: 1 }]);
});

test("a learner reports a hung disk, and its report does not count for a voter's majority", async () => {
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
  using story = await SickStory.of(3, { backlogBytes: 8 << 20 });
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

test("a hung follower serves while it can apply ahead", async () => {
  using story = await SickStory.of(3, { writeBehind: undefined });
  story.host(2).disk.hang();
  for (let i = 0; i < 60; i++, await story.pass(1000)) assert.ok((await story.write(2, 1)) < 20);
  assert.equal(await story.call((reply) => story.member(2).linearize(reply)), undefined);
  assert.deepEqual([story.states[1], story.counts], ["DiskHung", nothingMoved]);
});

for (const [limit, valueBytes, settings] of [
  ["appends", 10, { writeBehind: undefined }],
  ["bytes of the log", 20_000, { writeBehind: undefined }],
  ["unwritten rows", 500, { writeBehind: { dirtyBytesMax: 300_000 } }],
] as const) {
  test(`a hung follower drains its clients before its limit of ${limit} delays one`, async () => {
    using story = await SickStory.of(3, settings);
    const { health } = story.member(2);
    story.host(2).disk.hang();
    let whileDraining = 0;
    while (!health.isRejecting) {
      assert.ok((await story.write(2, 1, Buffer.alloc(valueBytes))) < 50);
      if (health.isDraining) whileDraining++;
    }
    assert.ok(whileDraining > 5, "calls that cross the GOAWAY are served");
    assert.ok((await story.write(2, 500, Buffer.alloc(valueBytes))) < 50);
  });
}

test("a hung follower rejects clients once a new leader waits for its answer, also without a write", async () => {
  using story = await SickStory.of();
  story.host(2).disk.hang();
  await story.pass(10_000);
  await story.lead(3);
  await story.within(400, () => story.member(2).health.isRejecting);
});

test("a read that waits for a hung disk is refused, and makes the member reject clients", async () => {
  using story = await SickStory.of(3, { tierBytes: 1, slabBytes: 1024 });
  await story.write(1, 1000, Buffer.alloc(2000));
  await story.pass(2000);
  story.host(2).disk.hang();
  story.host(2).engines.faults.readsStallUntilUs = story.w.world.nowUs + 20_000_000;
  await story.pass(10_000);
  assert.equal(story.states[1], "DiskHung");
  const codes: unknown[] = [];
  story.member(2).reads.range(allKeys, (error) => codes.push(error?.code));
  await story.within(1000, () => codes.length > 0);
  await story.pass(15_000);
  assert.deepEqual([codes, story.states[1]], [["SteppedAside"], "DiskHung out"]);
});

test("a write txn with reads of 6 s is answered, and only the first member that gets it rejects clients", async () => {
  using story = await SickStory.of(3, { tierBytes: 1, slabBytes: 1024 });
  await story.write(1, 1000, Buffer.alloc(2000));
  await story.pass(2000);
  const requestPut = rpcpb.newPutRequest({ key: Buffer.from("x") });
  const success = [{ requestRange: allKeys }, { requestPut }].map((op) => rpcpb.newRequestOp(op));
  const txn = rpcpb.newTxnRequest({ success });
  const encoded = rpcpb.encodeTxnRequest(txn);
  for (const slot of [2, 3, 1]) {
    story.host(slot).engines.faults.readsStallUntilUs = story.w.world.nowUs + 6_000_000;
    const { proposals } = story.member(slot);
    assert.equal(await story.call((reply) => proposals.txn(txn, encoded, reply)), undefined);
  }
  assert.deepEqual([story.states, story.counts], [["", "", ""], { drains: 1, transfers: 0 }]);
});

for (const fault of ["slow", "hung"]) {
  test(`a ${fault} leader stays while its followers cannot reach each other`, async () => {
    using story = await SickStory.of();
    story.part(2, 3);
    if (fault === "hung") story.host(1).disk.hang();
    else story.host(1).disk.faults.slowUs = 100_000;
    await story.pass(30_000);
    for (const slot of [1, 2, 3]) assert.ok((await story.write(slot, 1)) < 50);
    assert.deepEqual([story.leader, story.counts], [1, nothingMoved]);
  });
}

test("a sick leader of five transfers its leadership to the follower that reaches all others", async () => {
  using story = await SickStory.of(5);
  story.part(2, 3);
  story.part(3, 5);
  story.host(1).disk.faults.slowUs = 100_000;
  await story.pass(30_000);
  assert.deepEqual([story.leader, story.counts.transfers], [4, 1]);
});

test("a leader that rejects clients transfers its leadership even if that leaves one follower of five without a leader", async () => {
  using story = await SickStory.of(5);
  story.part(2, 3);
  story.part(4, 5);
  story.host(1).disk.hang();
  await story.pass(10_000);
  assert.equal(story.leader, 1);
  await story.write(2, 1, Buffer.alloc(30_000));
  await story.within(3000, () => (story.leader ?? 1) > 1);
});

for (const isDead of [false, true]) {
  test(`a hung leader ${isDead ? "does not count a dead" : "counts a live"} follower whose report is lost`, async () => {
    using story = await SickStory.of();
    story.w.network.cut(1 + sideLine, 2 + sideLine);
    story.host(1).disk.hang();
    await story.write(3, 1);
    // A process that is paused keeps its connections, as does a machine that has lost power.
    if (isDead) story.w.world.pause(story.host(2).actor);
    await story.pass(10_000);
    assert.deepEqual([story.leader === 1, story.counts.transfers], [isDead, isDead ? 0 : 1]);
  });
}

test("a hung follower that needs a snapshot rejects clients until its disk recovers", async () => {
  const short = {
    snapshotCount: 20,
    catchupEntries: 5,
    recentLogBytes: 1000,
    walSegmentBytes: 8192,
  };
  using story = await SickStory.of(3, { ...short, writeBehind: undefined });
  await story.write(1, 200);
  story.w.isolate(story.host(2));
  story.host(2).disk.hang();
  await story.write(1, 1500, Buffer.alloc(2000));
  await story.pass(5000);
  story.w.network.heal();
  await story.within(5000, () => story.member(2).health.isRejecting);
  story.host(2).disk.thaw();
  await story.within(15_000, () => story.states.join("") === "");
});
