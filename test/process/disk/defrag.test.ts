// Disk space returns after a delete and a compaction, also with a stop, a kill or a tight disk.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import fs from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { obstacle as noLoopDisk } from "../../../rigs/machine/loop-disk.ts";
import { obstacle as noSlowDisk, SlowDisk } from "../../../rigs/machine/slow-disk.ts";
import { createMembers, type Member, quoin } from "../../../rigs/members/member.ts";
import {
  freeBytes,
  membersOnDisks,
  putRandom,
  reservedBytes,
  watchSpace,
} from "../../../rigs/members/small-disks.ts";
import { until } from "../../../rigs/until.ts";
import { mergeRocksEngine } from "../../../src/storage/backend/index.ts";
import { tempDir } from "../backup/backup-rig.ts";

const mib = 2 ** 20;
const liveMib = 2;
const engineDir = (member: Member): string => join(member.dataDir, "member", "snap", "db");

function isSmall(member: Member): boolean {
  const dir = engineDir(member);
  const sizeOf = (name: string) => fs.statSync(join(dir, name), { throwIfNoEntry: false })?.size;
  const bytes = fs.readdirSync(dir).reduce((sum, name) => sum + (sizeOf(name) ?? 0), 0);
  return bytes < (liveMib + 1) * mib;
}

function isMerging(member: Member): boolean {
  const log = fs.readFileSync(join(engineDir(member), "LOG"), "utf8");
  return log.lastIndexOf("Compaction start summary") > log.lastIndexOf("compaction_finished");
}

async function restart(member: Member, change?: Parameters<Member["start"]>[0]): Promise<void> {
  await member.stop("SIGTERM", 60_000);
  member.start(change);
  await member.ready();
}

/** Writes the keys that stay, and `garbageMib` more. */
async function fill(member: Member, garbageMib: number): Promise<void> {
  using client = member.client();
  for (let i = 0; i < liveMib; i++) await putRandom(client, `live/${i}`, mib);
  for (let i = 0; i < garbageMib; i++) await putRandom(client, `gone/${i}`, mib);
}

async function deleteAndCompact(member: Member, physical = true): Promise<void> {
  using client = member.client();
  await client.kv.delete("gone/", { prefix: true });
  const { header } = await client.kv.put("mark", "");
  await client.kv.compact(header!.revision, { physical });
  // At the compacted revision, HashKV would answer from memory.
  await client.kv.put("mark", "");
}

async function hashOf(member: Member): Promise<number> {
  using client = member.client();
  return (await client.maintenance.hashKv(member.endpoint)).hash;
}

async function defragment(member: Member): Promise<void> {
  using client = member.client();
  await client.maintenance.defragment(member.endpoint);
}

function etcdutlDefrag({ dataDir }: Member) {
  const [node, program] = quoin.command;
  return spawnSync(node, [program!, "util", "defrag", "--data-dir", dataDir], { encoding: "utf8" });
}

test("the space is back when defrag returns, online and offline", async () => {
  await using dir = await tempDir();
  await using member = (await createMembers(quoin, dir.path, 1))[0]!;
  await restart(member);
  await fill(member, 40);
  await deleteAndCompact(member, false);
  await defragment(member);
  assert.ok(isSmall(member));

  await fill(member, 8);
  await deleteAndCompact(member);
  const hash = await hashOf(member);
  assert.match(etcdutlDefrag(member).stderr, /member runs/);
  await member.stop("SIGKILL");
  assert.ok(!isSmall(member));
  const isRoot = process.geteuid?.() === 0;
  if (isRoot) fs.chownSync(engineDir(member), 1234, 1234);
  // As with a --wal-dir.
  const inside = join(member.dataDir, "member", "wal");
  const apart = join(dir.path, "wal");
  fs.renameSync(inside, apart);
  const { status, stderr } = etcdutlDefrag(member);
  fs.renameSync(apart, inside);
  assert.equal(status, 0, stderr);
  assert.match(stderr, /finished defragmenting directory/);
  assert.ok(isSmall(member));
  if (isRoot) assert.equal(fs.statSync(join(engineDir(member), "CURRENT")).uid, 1234);
  await restart(member);
  assert.equal(await hashOf(member), hash);
});

test("SIGQUIT ends a member while a merge of RocksDB's own hangs", {
  skip: noSlowDisk(),
}, async () => {
  await using dir = await tempDir();
  const disk = new SlowDisk(dir.path, "rocksdb:low");
  disk.setDelay(3_600_000);
  await using member = (await createMembers(quoin, dir.path, 1))[0]!;
  // Each start turns RocksDB's log into a table, and four of those begin a merge.
  await until("the merge", async () => {
    await member.stop("SIGKILL");
    await restart(member, { env: disk.env });
    using client = member.client();
    const { header } = await client.kv.put("key", "value");
    await client.kv.compact(header?.revision ?? 0, { physical: true });
    return isMerging(member);
  });
  await member.stop("SIGQUIT", 60_000);
  assert.equal(member.killedBy ?? (await member.ended()), 2);
});

test("a member serves and ends during a merge that hangs, and its next start frees the space", {
  skip: noSlowDisk(),
}, async () => {
  await using dir = await tempDir();
  const disk = new SlowDisk(dir.path, "rocksdb:low");
  await using member = (await createMembers(quoin, dir.path, 1))[0]!;
  await restart(member, { env: disk.env });
  await fill(member, 80);
  // This leaves no table in level 0, so that RocksDB starts no merge of its own.
  await member.stop("SIGTERM", 60_000);
  await mergeRocksEngine(engineDir(member));
  await restart(member, { env: disk.env });
  disk.setDelay(3_600_000);
  await deleteAndCompact(member);
  let hash: number | undefined;
  // After SIGQUIT the process exits by itself, as process 1 of a container does after SIGTERM.
  for (const signal of ["SIGTERM", "SIGQUIT", "SIGKILL"] as const) {
    await until("the merge", () => isMerging(member));
    if (hash === undefined) {
      using client = member.client();
      await client.kv.put("meanwhile", "");
      await Array.fromAsync(client.maintenance.snapshot());
      assert.deepEqual((await client.maintenance.status(member.endpoint)).errors, []);
      hash = await hashOf(member);
    }
    await member.stop(signal, 60_000);
    assert.equal(member.killedBy ?? (await member.ended()), signal === "SIGQUIT" ? 2 : signal);
    assert.ok(!isSmall(member));
    await restart(member, signal === "SIGKILL" ? {} : { env: disk.env });
  }
  await until("the space", () => isSmall(member));
  assert.equal(await hashOf(member), hash);
});

/** A member with 100 MiB of garbage and 12 MiB free, which has refused to defragment. */
async function onTightDisk(stack: AsyncDisposableStack) {
  const [member] = (await membersOnDisks(stack, 1, 400 * mib, [])) as [Member];
  await restart(member);
  await fill(member, 100);
  await member.stop("SIGTERM", 60_000);
  await mergeRocksEngine(engineDir(member));
  await restart(member);
  // The member takes it in the background, which changes the free space.
  await until("the reserve", async () => (await reservedBytes(member)) > 0);
  const ballast = join(member.dataDir, "ballast");
  fs.writeFileSync(ballast, Buffer.alloc(freeBytes(member) - 12 * mib));
  await deleteAndCompact(member);
  await until("the warning", () => member.log().includes("no space to defragment"));
  await assert.rejects(defragment(member), /no space.*etcdutl defrag/);
  return { member, ballast, hash: await hashOf(member) };
}

test("a tight disk is never filled, and the space returns once there is room", {
  skip: noLoopDisk(),
}, async (t) => {
  await using stack = new AsyncDisposableStack();
  const { member, ballast, hash } = await onTightDisk(stack);
  // Less than the garbage.
  fs.truncateSync(ballast, fs.statSync(ballast).size + freeBytes(member) - 88 * mib);
  const leastFree = watchSpace(stack, [member]);
  await until("the space", () => isSmall(member));
  const least = leastFree();
  t.diagnostic(`least free space: ${(least / mib).toFixed(1)} MiB`);
  assert.ok(least > 4 * mib);
  assert.equal(await hashOf(member), hash);
  assert.equal(member.log().match(/no space to defragment/g)?.length, 2);
  await fill(member, 8);
});

test("etcdutl defrag needs little more room than the live data", {
  skip: noLoopDisk(),
}, async () => {
  await using stack = new AsyncDisposableStack();
  const { member, hash } = await onTightDisk(stack);
  await member.stop("SIGTERM", 60_000);
  const { status, stderr } = etcdutlDefrag(member);
  assert.equal(status, 0, stderr);
  assert.ok(isSmall(member));
  await restart(member);
  assert.equal(await hashOf(member), hash);
});
