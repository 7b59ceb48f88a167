// A store that is large enough for Quoin to read and write RocksDB's tables by itself.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import {
  etcd,
  lacksHistory,
  Member,
  type Program,
  quoin,
  released,
} from "../../../rigs/members/member.ts";
import { freePorts } from "../../../rigs/network/free-ports.ts";
import { launchers } from "../../../rigs/programs.ts";
import { commitOf } from "../../../rigs/releases.ts";
import { makeSnapshot } from "../../../rigs/storage/made-snapshot.ts";
import { until } from "../../../rigs/until.ts";

const keys = 60_000;
const keyOf = (n: number): string => `/made/${String(n).padStart(10, "0")}`;
const real = etcd();

/** A folder with a snapshot, by default of 70 MB, and members in it that end with the test. */
async function machine(t: TestContext, made = { keys, valueBytes: 1100 }) {
  const folder = fs.mkdtempSync(join(tmpdir(), "quoin-large-"));
  const members: Member[] = [];
  t.after(async () => {
    await Promise.all(members.map((m) => m[Symbol.asyncDispose]()));
    fs.rmSync(folder, { recursive: true, force: true });
  });
  const snapshot = join(folder, "made.db");
  await makeSnapshot(snapshot, made);
  const member = async (program: Program, name: string, leader?: Member): Promise<Member> => {
    const [clientPort, peerPort] = (await freePorts(2)) as [number, number];
    const own = `${name}=http://127.0.0.1:${peerPort}`;
    const initialCluster = leader ? `${leader.name}=${leader.peerUrl},${own}` : own;
    const flags = leader ? ["--initial-cluster-state=existing"] : [];
    members.push(
      new Member({ program, name, folder, clientPort, peerPort, initialCluster, flags }),
    );
    return members.at(-1) as Member;
  };
  /** Restores with the etcdutl of `tools`, and starts `program` on the result. */
  const restored = async (program: Program, name: string, tools: string, file = snapshot) => {
    const m = await member(program, name);
    execFileSync(
      join(tools, "etcdutl"),
      [
        ...["snapshot", "restore", file, `--data-dir=${m.dataDir}`, `--name=${name}`],
        ...[`--initial-cluster=${name}=${m.peerUrl}`, `--initial-advertise-peer-urls=${m.peerUrl}`],
      ],
      { stdio: "pipe" },
    );
    m.start();
    await m.ready();
    return m;
  };
  return { folder, member, restored };
}

async function hashOf(m: Member): Promise<readonly number[]> {
  using client = m.client();
  const { hash, hashRevision, compactRevision } = await client.maintenance.hashKv(m.endpoint);
  return [hash, hashRevision, compactRevision];
}

/** Leaves deleted rows in the tables, and newer rows in the memtable. */
async function change(m: Member): Promise<void> {
  using client = m.client();
  await client.kv.delete("/made/000000", { prefix: true });
  for (let i = 0; i < 50; i++) await client.kv.put(keyOf(20_000 + 300 * i), "replaced");
  await client.kv.compact(keys + 30, { physical: true });
  await client.kv.put("after", "the compaction");
}

test("hashes and snapshots from the tables are those of etcd", {
  skip: real === undefined && "real etcd needs Go to build",
}, async (t) => {
  const { folder, restored } = await machine(t);
  const theirTools = join((real as Program).command[0], "..");
  const ours = await restored(quoin, "ours", launchers);
  const theirs = await restored(real as Program, "theirs", theirTools);
  assert.deepEqual(await hashOf(ours), await hashOf(theirs));
  await Promise.all([ours, theirs].map(change));
  const expected = await hashOf(theirs);
  assert.deepEqual(await hashOf(ours), expected);
  for (const [from, program, tools] of [
    [ours, real as Program, theirTools],
    [theirs, quoin, launchers],
  ] as const) {
    const file = join(folder, `${from.name}.db`);
    const save = [`--endpoints=${from.endpoint}`, "snapshot", "save", file];
    execFileSync(join(theirTools, "etcdctl"), save, { stdio: "pipe" });
    assert.deepEqual(
      await hashOf(await restored(program, `of-${from.name}`, tools, file)),
      expected,
    );
  }
});

test("the first release serves a restored folder, and sends it to a new member", {
  skip: lacksHistory(),
}, async (t) => {
  const { folder, member, restored } = await machine(t);
  const old = await restored(released(folder), "old", launchers);
  await change(old);
  const learner = await member(quoin, "learner", old);
  await addLearner(learner, old);
  await caughtUp(learner, old);
});

/** A learner answers no HashKV in etcd, so it is promoted first. */
async function caughtUp(learner: Member, leader: Member): Promise<void> {
  using client = leader.client();
  const { members } = await client.cluster.memberList();
  const id = members.find((m) => m.isLearner)?.id;
  await until("the promotion", () => client.cluster.memberPromote(id!), 120);
  await learner.ready();
  assert.deepEqual(await hashOf(learner), await hashOf(leader));
}

test("a member that is killed at each step of loading a snapshot still joins", async (t) => {
  const { member, restored } = await machine(t);
  const leader = await restored(quoin, "leader", launchers);
  await change(leader);
  const learner = await member(quoin, "learner", leader);
  using client = leader.client();
  await client.cluster.memberAdd([learner.peerUrl], { learner: true });
  const snapDir = join(learner.dataDir, "member", "snap");
  const has = (pattern: string): boolean => fs.globSync(pattern, { cwd: snapDir }).length > 0;
  const killedAt = async (failpoint: string, pattern: string): Promise<void> => {
    learner.start({ env: { GOFAIL_FAILPOINTS: `${failpoint}=sleep("10m")` } });
    await until(`${pattern} before ${failpoint}`, () => has(pattern), 120, 2);
    await learner.stop("SIGKILL");
  };
  // The failpoint holds a load that ends before the kill.
  await killedAt("snapDBRenameBeforeDirSync", "*.snap.db*/*.sst");
  await killedAt("raftBeforeApplySnap", "*.snap.db/CURRENT");
  await killedAt("applyBeforeOpenSnapshot", "db.*/CURRENT");
  await killedAt("applyAfterOpenSnapshot", "CURRENT");
  learner.start();
  await caughtUp(learner, leader);
  assert.match(
    fs
      .readdirSync(snapDir)
      .filter((it) => !it.endsWith(".snap"))
      .join(),
    /^CURRENT,db\.\w+$/,
  );
});

async function addLearner(learner: Member, leader: Member): Promise<void> {
  using client = leader.client();
  await until("the learner to be added", () =>
    client.cluster.memberAdd([learner.peerUrl], { learner: true }),
  );
  learner.start();
}

test("a new member gets the leader's tables and index, with later changes and leases", async (t) => {
  const { member, restored } = await machine(t, { keys: 310_000, valueBytes: 20 });
  const leader = await restored(quoin, "leader", launchers);
  await change(leader);
  using client = leader.client();
  const { id: lease } = await client.lease.grant(600);
  await client.kv.put(keyOf(200_000), "leased", { lease });
  const learner = await member(quoin, "learner", leader);
  await addLearner(learner, leader);
  await caughtUp(learner, leader);
  assert.match(learner.log(), /loaded the key index from the sender's checkpoint/);
  await client.lease.revoke(lease);
  await client.kv.compact((await client.kv.put("a", "b")).header!.revision, { physical: true });
  await learner.stop("SIGKILL");
  learner.start();
  await learner.ready();
  assert.deepEqual(await hashOf(learner), await hashOf(leader));
});

test("etcd and an older release get etcd's file from a leader that could send its tables", {
  skip: lacksHistory() || (real === undefined && "real etcd needs Go to build"),
}, async (t) => {
  const { folder, member, restored } = await machine(t);
  // It takes tables, but only with an index checkpoint of format 1.
  const older = released(folder, commitOf["0.3"]);
  for (const program of [older, real as Program]) {
    const leader = await restored(quoin, `leader-of-${program.name}`, launchers);
    const learner = await member(program, program.name, leader);
    await addLearner(learner, leader);
    await caughtUp(learner, leader);
    assert.doesNotMatch(leader.log(), /failed to send database snapshot/);
  }
});

test("a damaged table stops the leader, and does not reach the new member", async (t) => {
  const { member, restored } = await machine(t);
  const leader = await restored(quoin, "leader", launchers);
  const [table] = fs.globSync(`${leader.dataDir}/member/snap/db/*.sst`).sort();
  const file = fs.openSync(table as string, "r+");
  fs.writeSync(file, "damage", 30_000_000);
  fs.closeSync(file);
  const learner = await member(quoin, "learner", leader);
  await addLearner(learner, leader);
  assert.equal(await leader.ended(), 1);
  assert.match(leader.log(), /block checksum mismatch/);
  await until("the transfer to fail", () => /failed to save incoming/.test(learner.log()));
  assert.deepEqual(fs.globSync("*.snap.db*", { cwd: `${learner.dataDir}/member/snap` }), []);
});
