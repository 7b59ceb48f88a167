// Members on small file systems: the quota is reached before the disk is full, and a disk that
// something else has filled costs no data.

import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import fs from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { type FileSystem, obstacle } from "../../../rigs/machine/loop-disk.ts";
import type { Member } from "../../../rigs/members/member.ts";
import {
  fillDisk,
  membersOnDisks,
  missingBytes,
  putRandom,
  reservedBytes,
  watchSpace,
} from "../../../rigs/members/small-disks.ts";
import { until } from "../../../rigs/until.ts";
import type { Client } from "../../../src/client/index.ts";
import type { LeaseId } from "../../../src/core/types.ts";

const skip = obstacle();
const mib = 2 ** 20;
const diskBytes = 100 * mib;
const quotaBytes = diskBytes / 4;
const flags = [`--quota-backend-bytes=${quotaBytes}`];
const valueBytes = 64 * 1024;

/** Overwrites keys that take three quarters of the quota, with compactions in between. */
async function overwrite(client: Client, totalBytes: number): Promise<void> {
  const keys = (0.75 * quotaBytes) / valueBytes;
  for (let puts = 0; puts * valueBytes < totalBytes;) {
    const put = () => putRandom(client, `key/${puts++ % keys}`, valueBytes);
    const revisions = await Promise.all(Array.from({ length: 24 }, put));
    assert.ok(!revisions.includes("full"), "compactions keep the data below the quota");
    await until("a compaction", async () => {
      const { header } = await client.kv.put("compacted", "");
      return await client.kv.compact(header!.revision, { physical: true });
    });
  }
}

test("on 100 MiB overwrites never fill the disk, and a member joins at the quota", {
  skip,
}, async (t) => {
  await using stack = new AsyncDisposableStack();
  const members = await membersOnDisks(stack, 3, diskBytes, flags);
  const [first, second, late] = members as [Member, Member, Member];
  first.start();
  second.start();
  await first.ready();
  const leastFree = watchSpace(stack, members);
  using client = first.client();
  await overwrite(client, diskBytes);
  for (let i = 0; (await putRandom(client, `more/${i}`, valueBytes)) !== "full"; i++);

  late.start();
  await late.ready();
  assert.match(fs.readFileSync(late.logFile, "utf8"), /applying snapshot/);
  for (const member of members) assert.ok(member.running, member.logTail(3));
  t.diagnostic(`least free space: ${(leastFree() / mib).toFixed(1)} MiB`);
});

/** With 512 MiB, a segment and a memtable have about 4 MiB, and the reserve four times that. */
async function memberWithReserve(
  stack: AsyncDisposableStack,
  type?: FileSystem,
  sizeBytes = 512 * mib,
  own: readonly string[] = [],
): Promise<Member> {
  const [member] = (await membersOnDisks(stack, 1, sizeBytes, own, type)) as [Member];
  member.start();
  await member.ready();
  await until("the reserve", async () => (await reservedBytes(member)) > 12 * mib);
  assert.equal(await missingBytes(member), 0);
  return member;
}

async function outlastFullDisk(type: FileSystem): Promise<void> {
  await using stack = new AsyncDisposableStack();
  const member = await memberWithReserve(stack, type);
  fillDisk(member, 0);
  using client = member.client();
  const puts = (4.5 * mib) / valueBytes;
  for (let i = 0; i < puts; i++) await client.kv.put(`key/${i}`, randomBytes(valueBytes));
  const engineDir = join(member.dataDir, "member", "snap", "db");
  await until("a table", async () =>
    fs
      .readdirSync(engineDir)
      .some((name) => name.endsWith(".sst") && fs.statSync(join(engineDir, name)).size > mib),
  );
  assert.match(fs.readFileSync(member.logFile, "utf8"), /"warn".*the member uses its reserve/);

  await member.stop("SIGTERM");
  member.start();
  await member.ready();
  using again = member.client();
  assert.equal((await again.kv.get("key/", { prefix: true, countOnly: true })).count, puts);
}

// A full XFS also refuses to create a file.
for (const type of ["ext4", "xfs"] as const) {
  const name = `on ${type} that others have filled, a member warns, flushes and restarts`;
  test(name, { skip: obstacle(type) }, () => outlastFullDisk(type));
}

test("the log takes the reserve in parts, so that other programs do not get the rest", {
  skip,
}, async () => {
  await using stack = new AsyncDisposableStack();
  const member = await memberWithReserve(stack);
  using client = member.client();
  // The engine's own log is allocated by its first write.
  await client.kv.put("first", "");
  await client.maintenance.hashKv(member.endpoint);
  fillDisk(member, 0);
  // These pass the log's two segments, and give the engine no rows.
  for (let i = 0; i < (8 * mib) / valueBytes; i++) {
    const put = client.kv.put("key", randomBytes(valueBytes), { lease: 1n as LeaseId });
    await assert.rejects(put, /lease not found/);
  }
  assert.ok((await reservedBytes(member)) > 8 * mib);
  assert.ok((await missingBytes(member)) > 0);
  assert.match(fs.readFileSync(member.logFile, "utf8"), /the member uses its reserve/);
});

// Root's share exceeds the reserve, so the member gets no block that it does not own already.
test("on an ext4 that root has filled, a member takes more than etcd's segment, and catches up", {
  skip,
}, async () => {
  await using stack = new AsyncDisposableStack();
  // The cut makes a flush wait for space, beside the writes.
  const member = await memberWithReserve(stack, "ext4", 9000 * mib, ["--snapshot-count=25"]);
  using client = member.client();
  const makeRoom = fillDisk(member, 0, 0);
  const puts = 66;
  for (let i = 0; i < puts; i++) await client.kv.put(`key/${i}`, randomBytes(mib));
  await until("the engine's wait", async () => /engine waits for space/.test(member.log()), 60);
  assert.equal(await missingBytes(member), 128 * mib);
  await client.kv.put(`key/${puts}`, "");
  assert.equal((await client.kv.get(`key/${puts - 1}`)).kvs[0]?.value.length, mib);

  const walDir = join(member.dataDir, "member", "wal");
  const first = fs.statSync(join(walDir, "0000000000000000-0000000000000000.wal"));
  assert.ok(first.blocks * 512 < first.size + mib, "an ended segment keeps no spare space");

  makeRoom();
  const { hash } = await client.maintenance.hashKv(member.endpoint);
  await member.stop("SIGKILL");
  member.start();
  await member.ready();
  using again = member.client();
  assert.equal((await again.maintenance.hashKv(member.endpoint)).hash, hash);
});

test("a leader whose engine waits for space does not keep a member from its snapshot", {
  skip,
}, async () => {
  await using stack = new AsyncDisposableStack();
  const cuts = ["--snapshot-count=10", "--snapshot-catchup-entries=1"];
  const members = await membersOnDisks(stack, 3, 9000 * mib, cuts);
  const [leader, other, behind] = members as [Member, Member, Member];
  for (const member of members) member.start();
  for (const member of members) await member.ready();
  await behind.stop();
  using client = leader.client();
  using ofOther = other.client();
  await until("the first member to lead", async () => {
    const { header, leader: id } = await client.maintenance.status(leader.endpoint);
    if (id !== header?.memberId) await ofOther.maintenance.moveLeader(header!.memberId);
    return id === header?.memberId;
  });
  // This fills a segment, so that a cut drops the entries that the stopped member lacks.
  for (let i = 0; i < 70; i++) await client.kv.put("key", randomBytes(mib));
  fillDisk(leader, 0, 0);
  // One write may fit into the space that RocksDB's log owns. Only a cut surely needs a new file.
  for (let i = 0; i <= 10; i++) await client.kv.put("last", "");
  await until("the engine's wait", async () => /engine waits for space/.test(leader.log()), 60);
  behind.start();
  await until("a snapshot", async () => /applied snapshot/.test(behind.log()), 60);
});

/** Writes until the member has ended, which it may do before it serves. */
async function writeToTheEnd(
  member: Member,
  written: Map<string, string>,
  bytes: number,
): Promise<void> {
  using client = member.client({ dialTimeoutMs: 200 });
  await until(`${member.name} to end`, async () => {
    while (member.running) {
      const key = `key/${written.size}`;
      const value = key.padEnd(bytes, key);
      await client.kv.put(key, value, { timeoutMs: 1000 });
      written.set(key, value);
    }
    return true;
  });
}

/** Checks what the operator reads: the exit code and the last logged error. */
async function assertEndedForSpace(member: Member): Promise<void> {
  assert.equal(await member.ended(), 1, member.logTail(5));
  const lines = member.logTail().split("\n");
  const { error, advice } = JSON.parse(lines.findLast((line) => line.includes('"error":')) ?? "{}");
  assert.match(error, /no space left|ENOSPC/i);
  assert.match(advice, /^free space/);
  fs.truncateSync(member.logFile);
}

for (const isLogApart of [false, true]) {
  const what = isLogApart ? "the engine's disk" : "its only disk";
  test(`a member says that ${what} is full, and returns with all writes`, { skip }, async () => {
    await using stack = new AsyncDisposableStack();
    // While the log has room, the member goes on until 64 MiB wait for the engine.
    const scale = isLogApart ? 5 : 1;
    const own = [`--quota-backend-bytes=${scale * quotaBytes}`];
    const [member] = (await membersOnDisks(stack, 1, scale * diskBytes, own)) as [Member];
    if (isLogApart) own.push(`--wal-dir=${join(member.logFile, "..", "wal")}`);
    const written = new Map<string, string>();
    member.start();
    await member.ready();
    // Fill the disk under a running member, and then before starts that fail at different steps.
    for (const leftBytes of [mib, 0, 16 * 1024, 2 * mib]) {
      const makeRoom = fillDisk(member, leftBytes);
      if (!member.running) member.start();
      await writeToTheEnd(member, written, scale * 20_000);
      await assertEndedForSpace(member);
      makeRoom();
    }
    member.start();
    await member.ready();
    using client = member.client();
    assert.ok(written.size > 0);
    for (const [key, value] of written) {
      const { kvs } = await client.kv.get(key);
      assert.ok(Buffer.from(value).equals(kvs[0]?.value ?? Buffer.alloc(0)), key);
    }
  });
}
