import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { until } from "../../../rigs/until.ts";
import { rpcpb } from "../../../src/proto/index.ts";
import type { Member } from "../../../src/server/index.ts";
import { answer, TestCluster } from "../cluster.ts";
import { put, tempDir } from "../rig.ts";

const { CORRUPT } = rpcpb.AlarmType;

/** Corrupts a member's history by removing a row directly from its backend. */
async function damage(member: Member, main: number): Promise<void> {
  await member.state.backend.remove([{ main, sub: 0, tombstone: false }]);
  member.state.backend.commit();
}

const leaderOf = (members: readonly Member[]): Promise<Member> =>
  until("a leader", () => members.find((m) => m.isLeader));

async function fill(members: readonly Member[], upTo: number): Promise<Member> {
  const leader = await leaderOf(members);
  while (leader.kv.revision < upTo) await put(leader, `k${leader.kv.revision % 3}`, "v");
  await until("all have it", () => members.every((m) => m.kv.revision >= upTo));
  return leader;
}

const accused = (members: readonly Member[]): Promise<bigint[]> =>
  until("an alarm", () => {
    const alarms = members.map((m) => m.state.alarms.list(CORRUPT));
    return alarms.every((list) => list.length > 0) && alarms[0]?.map((a) => a.memberId);
  });

test("the leader finds the member whose history differs, and raises CORRUPT for it", async () => {
  await using dir = await tempDir();
  const checks = { initial: false, periodicMs: 50, compactionMs: 0 };
  await using cluster = new TestCluster(dir.path, { checks });
  const members = await cluster.form(3);
  const leader = await fill(members, 8);
  const follower = members.find((m) => m !== leader) as Member;
  assert.equal(leader.state.alarms.none, true);
  await damage(follower, 3);
  assert.deepEqual(await accused(members), [follower.id]);
});

test("hashes of compactions agree, and name the minority where they do not", async () => {
  await using dir = await tempDir();
  const checks = { initial: false, periodicMs: 0, compactionMs: 50 };
  await using cluster = new TestCluster(dir.path, { checks });
  const members = await cluster.form(3);
  const leader = await fill(members, 8);
  await answer((reply) => leader.proposals.compact(5, true, reply));
  const allHaveCompacted = (at: number) =>
    until("all have compacted", () =>
      members.every((m) => m.state.backend.meta.finishedCompactRevision >= at),
    );
  await allHaveCompacted(5);
  const hashes = await Promise.all(members.map((m) => m.reads.hashKv(5)));
  assert.deepEqual(
    hashes.map((h) => h.compactRevision),
    [-1, -1, -1],
  );
  assert.equal(new Set(hashes.map((h) => h.hash)).size, 1);
  await fill(members, 12);
  const follower = members.find((m) => m !== leader) as Member;
  await damage(follower, 7);
  // Block the check until all three members have a hash, since two give no majority.
  cluster.wires.answers = false;
  await answer((reply) => leader.proposals.compact(10, true, reply));
  await allHaveCompacted(10);
  cluster.wires.answers = true;
  assert.deepEqual(await accused(members), [follower.id]);
});

for (const compactionMs of [0, 60_000]) {
  const how = compactionMs ? "under CompactHashCheck is hashed" : "is not hashed";
  test(`a compaction of over 32 MiB ${how}`, async () => {
    await using dir = await tempDir();
    const checks = { initial: false, periodicMs: 0, compactionMs };
    await using cluster = new TestCluster(dir.path, { checks });
    const [member] = (await cluster.form(1)) as [Member];
    /** A kept hash names the compaction before. */
    const isHashed = async (mebibytes: number): Promise<boolean> => {
      for (let i = 0; i < mebibytes; i++) await put(member, "k", "v".repeat(1 << 20));
      const at = member.kv.revision;
      await answer((reply) => member.proposals.compact(at, true, reply));
      return (await member.reads.hashKv(at)).compactRevision < at;
    };
    assert.deepEqual([await isHashed(2), await isHashed(32)], [true, compactionMs > 0]);
  });
}

test("another cluster at the members' addresses is compared with nobody", async () => {
  await using dir = await tempDir();
  const checks = { initial: true, periodicMs: 20, compactionMs: 20 };
  await using cluster = new TestCluster(join(dir.path, "own"), { checks });
  await using other = new TestCluster(join(dir.path, "other"), { initialClusterToken: "other" });
  const members = await cluster.form(3);
  const leader = await fill(members, 8);
  const [first] = await other.form(1);
  while ((first as Member).kv.revision < 20) await put(first as Member, "k", "another value");
  for (const m of [leader, first as Member]) {
    await answer((reply) => m.proposals.compact(5, true, reply));
  }
  const urls = [1, 2, 3].map((i) => `http://127.0.0.1:${i}`);
  cluster.wires.answered.length = 0;
  for (const url of urls) cluster.wires.replace(url, first as Member);
  const asked = (): number => cluster.wires.answered.filter((q) => q.includes("hashkv")).length;
  // Each check asks both followers, so after ten requests several checks have finished.
  await until("several checks", () => asked() >= 10);
  assert.deepEqual(leader.state.alarms.list(CORRUPT), []);
  await leader.checkData();
});

test("a member that holds something else than the others does not serve", async () => {
  await using dir = await tempDir();
  const checks = { initial: true, periodicMs: 0, compactionMs: 0 };
  await using cluster = new TestCluster(dir.path, { checks });
  const members = await cluster.form(3);
  const leader = await fill(members, 8);
  const follower = members.find((m) => m !== leader) as Member;
  const number = members.indexOf(follower) + 1;
  await cluster.stop(follower);
  const again = await cluster.start(number, [1, 2, 3], "existing");
  await again.checkData();
  await damage(again, 3);
  await assert.rejects(again.checkData(), /found data inconsistency with peers/);
});
