// Stories of who gets applied entries from memory, and who from the WAL. Time is virtual.

import assert from "node:assert/strict";
import { test } from "node:test";
import { quoinpb, rpcpb } from "../../src/proto/index.ts";
import { Story } from "./l2/story.ts";
import type { MemberSwarm } from "./l2/swarm.ts";

/** The last 64 entries, which always stay, and a few more. */
const restBytes = 70 * 1100;

class LogStory extends Story {
  /** The reads of all members' WALs that reach the files. */
  reads = 0;

  static async of(settings: Partial<MemberSwarm> = {}): Promise<LogStory> {
    const story = new LogStory("recent-log", { voters: 3, ...settings });
    story.w.onBoot.push(({ disk }) => {
      disk.faults.onRead = async (path) => {
        if (path.endsWith(".wal")) story.reads++;
      };
    });
    await story.begin();
    story.reads = 0;
    return story;
  }

  get hasSentSnapshot(): boolean {
    return this.w.witness.said.has("sending a snapshot");
  }

  /** Proposes puts of 1 kB, and calls `done` for each answer. */
  propose(slot: number, count: number, done: () => void = () => undefined): void {
    const put = rpcpb.newPutRequest({ key: Buffer.from("k"), value: Buffer.alloc(1000) });
    const encoded = rpcpb.encodePutRequest(put);
    for (let i = 0; i < count; i++) this.member(slot).proposals.put(put, encoded, done);
  }

  /** Writes through the leader, 100 puts at a time and at most 2000 a second. */
  async write(count: number): Promise<void> {
    for (let done = 0; done < count; await this.pass(50)) {
      const goal = done + 100;
      this.propose(this.leader as number, 100, () => done++);
      await this.within(5000, () => done === goal);
    }
  }

  async caughtUp(): Promise<void> {
    const last = this.member(this.leader as number).commitIndex;
    await this.within(30_000, () =>
      this.w.list.every((h) => (h.member?.appliedIndex ?? 0) >= last),
    );
  }
}

test("applied entries leave the memory of all members, and no WAL is read", async () => {
  using story = await LogStory.of();
  await story.write(2000);
  for (const slot of [1, 2, 3]) assert.ok(story.member(slot).raftLogBytes < restBytes);
  await story.caughtUp();
  assert.equal(story.reads, 0);
});

test("a follower that is cut off for half a second gets its entries from memory", async () => {
  using story = await LogStory.of();
  story.w.isolate(story.host(3));
  await story.write(1000);
  story.w.network.heal();
  await story.caughtUp();
  assert.equal(story.reads, 0);
});

test("a follower that is away for longer takes no memory, and gets its entries from the WAL", async () => {
  using story = await LogStory.of({ snapshotCount: 500, catchupEntries: 5 });
  await story.write(100);
  story.host(3).crash("away", false);
  await story.write(5000);
  await story.pass(2100);
  assert.ok(story.member(1).raftLogBytes < restBytes, `${story.member(1).raftLogBytes}`);
  await story.lead(2);
  assert.ok((story.host(2).log?.marker ?? 0) > 4000, "the next leader has cut its log");
  story.host(3).start();
  await story.caughtUp();
  assert.equal(story.hasSentSnapshot, false);
});

test("a follower that has missed more than the recent log gets a snapshot", async () => {
  using story = await LogStory.of({ snapshotCount: 500, recentLogBytes: 1 << 20 });
  story.host(3).crash("away", false);
  await story.write(5000);
  story.host(3).start();
  await story.caughtUp();
  assert.equal(story.hasSentSnapshot, true);
});

test("a member that restarts before it has written a whole recent log still deletes segments", async () => {
  using story = await LogStory.of({ snapshotCount: 100, walSegmentBytes: 100_000 });
  const host = story.host(3);
  const segments: number[] = [];
  for (let run = 0; run < 4; run++) {
    await story.write(1000);
    await story.caughtUp();
    segments.push(host.log?.wal.segmentCount ?? 0);
    host.crash("restart", false);
    host.start();
    await story.within(5000, () => host.up);
  }
  assert.ok(segments[3]! < 2 * segments[0]!, `${segments} segments`);
});

test("a former leader's uncommitted entries are replaced at once, not one by one", async () => {
  using story = await LogStory.of();
  story.w.isolate(story.host(1));
  story.propose(1, 500);
  await story.within(10_000, () => story.member(2).isLeader || story.member(3).isLeader);
  await story.pass(3000);
  await story.write(1000);
  await story.lead(story.leader === 2 ? 3 : 2);
  story.w.network.heal();
  await story.caughtUp();
  assert.ok(story.reads > 0 && story.reads < 20, `${story.reads} reads`);
});

for (const [role, slot] of [
  ["leader", 1],
  ["follower", 2],
] as const) {
  test(`an archiver that follows the ${role} gets its entries from memory`, async () => {
    using story = await LogStory.of();
    const { archive } = story.member(slot);
    const leave = new AbortController();
    let archived = 0;
    void (async () => {
      const { applied: after } = await archive.keep(quoinpb.newKeepRequest({ history: "h" }));
      const request = quoinpb.newFollowRequest({ after, format: 2 });
      for await (const { last } of archive.follow(request, leave.signal)) {
        archived = last?.index ?? 0;
      }
    })();
    await story.within(1000, () => archived > 0);
    await story.write(5000);
    await story.within(1000, () => archived === story.member(1).commitIndex);
    leave.abort();
    assert.equal(story.reads, 0);
  });
}
