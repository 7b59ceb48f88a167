// Defragment beside other calls, a stop and a snapshot. An open view holds it back.

import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { readdir } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { until } from "../../../rigs/until.ts";
import type { Member } from "../../../src/server/index.ts";
import { answer, TestCluster } from "../cluster.ts";
import { get, put, tempDir } from "../rig.ts";

const staying = { ended: false };

/** Leaves 4 MB of garbage, and does not wait until the compaction has removed it. */
async function makeGarbage(
  member: Member,
  beforeCompaction?: () => Promise<unknown>,
): Promise<void> {
  await Promise.all(Array.from({ length: 40 }, () => put(member, "k", "v".repeat(100_000))));
  await member.state.backend.fence();
  await beforeCompaction?.();
  const at = await put(member, "k", "last");
  await answer((reply) => member.proposals.compact(at, false, reply));
}

const isSmall = async ({ state }: Member) => (await state.backend.sizeBytes()) < 300_000;

test("calls at once all wait for a slow compaction, and its checkpoint goes too", async () => {
  await using dir = await tempDir();
  await using cluster = new TestCluster(dir.path, {
    checkpointRows: 1500,
    compaction: { batch: 4, sleepMs: 20 },
  });
  const [member] = (await cluster.form(1)) as [Member];
  const checkpoint = join(member.options.dataDir, "member/snap/db/quoin-index");
  await makeGarbage(member, () => until("a checkpoint", () => existsSync(checkpoint)));
  const defragment = () => member.reclaimer.defragment(staying).then(() => isSmall(member));
  assert.deepEqual(await Promise.all([1, 2, 3].map(defragment)), [true, true, true]);
  assert.equal(existsSync(checkpoint), false);
});

test("the space returns although the caller has left, and a stop answers the others", async () => {
  await using dir = await tempDir();
  await using cluster = new TestCluster(dir.path);
  const [member] = (await cluster.form(1)) as [Member];
  const view = await member.state.backend.view();
  await makeGarbage(member);
  await assert.rejects(member.reclaimer.defragment({ ended: true }), /cancel/);
  assert.ok(member.reclaimer.isDefragmenting);
  await view.release();
  await until("the end", () => !member.reclaimer.isDefragmenting);
  assert.ok(await isSmall(member));

  await member.state.backend.view();
  await makeGarbage(member);
  const refused = assert.rejects(member.reclaimer.defragment(staying), /stopped/);
  await cluster.stop(member);
  await refused;
});

test("a snapshot is installed meanwhile", async () => {
  await using dir = await tempDir();
  const log = { snapshotCount: 20, snapshotCatchupEntries: 5, recentLogBytes: 1 };
  await using cluster = new TestCluster(dir.path, { ...log, electionMs: 5000 });
  const members = await cluster.form(3);
  const leader = await until("a leader", () => members.find((m) => m.isLeader));
  const behind = members.find((m) => m !== leader)!;
  const names = (m: Member) => readdir(join(m.options.dataDir, "member/snap"));
  await makeGarbage(leader);
  await get(behind, "k");
  const old = behind.state.backend;
  const view = await old.view();
  const defragmented = behind.reclaimer.defragment(staying);
  cluster.wires.cutOff.add(behind.id);
  const needed = leader.log.lastLogIndex + 1;
  await until("the log to be cut", async () => {
    await put(leader, "k", "new");
    const indexOf = (name: string) => Number.parseInt(/-(\w+)\.snap$/.exec(name)?.[1] ?? "0", 16);
    return (await names(leader)).filter((name) => indexOf(name) > needed).length > 2;
  });
  cluster.wires.cutOff.delete(behind.id);
  await until("the install", () => behind.state.backend !== old);
  await view.release();
  await defragmented;
  assert.ok(await isSmall(behind));
  assert.equal(await get(behind, "k"), "new");
  await until("the old folder to go", async () => !(await names(behind)).includes("db"));
});
