import assert from "node:assert/strict";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { until } from "../../../rigs/until.ts";
import { revision } from "../../../src/core/types.ts";
import type { Logger } from "../../../src/ports/index.ts";
import { rpcpb } from "../../../src/proto/index.ts";
import type { Member } from "../../../src/server/index.ts";
import { crc32c } from "../../../src/storage/wal/index.ts";
import { answer } from "../cluster.ts";
import { get, memberOptions, memberPorts, put, silent, startMember, tempDir } from "../rig.ts";

/** A stopped member with the keys k0 to k9, a checkpoint of them, and a copy of that file. */
async function checkpointed() {
  const dir = await tempDir();
  const path = join(dir.path, "member", "snap", "db", "quoin-index");
  const lines: string[] = [];
  const logger: Logger = {
    ...silent,
    info: (message, fields) => void lines.push(`${message} ${fields?.["reason"] ?? ""}`),
  };
  /** Runs `body` on the member. Resolves to what its start logged about the index. */
  const run = async (checkpointRows: number, body: (member: Member) => Promise<unknown>) => {
    lines.length = 0;
    const options = memberOptions(dir.path, { checkpointRows });
    const member = await startMember(options, memberPorts({ logger }));
    await body(member).finally(() => member.stop());
    return lines.find((line) => /^(loaded|rebuilding) the key index/.test(line)) ?? "";
  };
  await run(10, async (member) => {
    for (let i = 0; i < 10; i++) await put(member, `k${i}`, "v");
    await until("a checkpoint", () => existsSync(path));
  });
  return { ...dir, file: path, saved: readFileSync(path), run };
}

const never = Number.POSITIVE_INFINITY;

async function remove(member: Member, key: string): Promise<void> {
  const request = rpcpb.newDeleteRangeRequest({ key: Buffer.from(key) });
  const bytes = rpcpb.encodeDeleteRangeRequest(request);
  await answer((reply) => member.proposals.deleteRange(request, bytes, reply));
}

const compact = (member: Member, at: number) =>
  answer((reply) => member.proposals.compact(at, true, reply));

const hasKeys = (count: number) => async (member: Member) =>
  assert.equal(member.kv.keyCount, count);

test("a member starts from its checkpoint, with later writes and a compaction up to it", async () => {
  await using rig = await checkpointed();
  await rig.run(never, async (member) => {
    await put(member, "k1", "later");
    await remove(member, "k2");
    await compact(member, 11);
  });
  const logged = await rig.run(1, async (member) => {
    assert.deepEqual([await get(member, "k1"), await get(member, "k2")], ["later", undefined]);
    assert.equal(member.kv.keyCount, 9);
  });
  assert.match(logged, /^loaded/);
});

test("a deleted key stays deleted if its tombstone was compacted after the checkpoint", async () => {
  await using rig = await checkpointed();
  await rig.run(never, async (member) => {
    await remove(member, "k2");
    await compact(member, await put(member, "k1", "later"));
  });
  assert.match(await rig.run(1, hasKeys(9)), /compacted beyond its revision 11/);
});

test("after an interrupted compaction, a checkpoint is rejected before it is decoded", async () => {
  await using rig = await checkpointed();
  await rig.run(never, async (member) => {
    member.kv.pin(revision(1));
    await answer((reply) => member.proposals.compact(11, false, reply));
  });
  assert.match(await rig.run(1, hasKeys(10)), /not finished.*compaction .*\b11/);
});

test("a checkpoint that is damaged, cut off or of another format is rebuilt", async () => {
  await using rig = await checkpointed();
  const flipped = Buffer.from(rig.saved);
  flipped[flipped.length >> 1]! ^= 1;
  const newer = Buffer.from(rig.saved.toString("latin1").replace('t":2', 't":3'), "latin1");
  newer.writeUInt32LE(crc32c(newer.subarray(8, 8 + newer.readUInt32LE(0)), 0), 4);
  for (const [bytes, reason] of [
    [flipped, /damaged/],
    [rig.saved.subarray(0, -1), /cut off/],
    [Buffer.alloc(0), /cut off/],
    [newer, /format 3 is not 2/],
  ] as const) {
    writeFileSync(rig.file, bytes);
    assert.match(await rig.run(1, hasKeys(10)), reason);
  }
});

test("a checkpoint that is ahead of the database is rebuilt", async () => {
  await using ahead = await checkpointed();
  await ahead.run(1, async (member) => {
    await put(member, "more", "v");
    await until("a new checkpoint", () => readFileSync(ahead.file).includes('"revision":12'));
  });
  await using rig = await checkpointed();
  writeFileSync(rig.file, readFileSync(ahead.file));
  assert.match(await rig.run(1, hasKeys(10)), /has not reached revision 12/);
});

test("a checkpoint is deleted once the store is small", async () => {
  await using rig = await checkpointed();
  await rig.run(10, async (member) => {
    for (let i = 0; i < 10; i++) await remove(member, `k${i}`);
    await compact(member, await put(member, "last", "v"));
    await until("the file to be gone", () => !existsSync(rig.file));
  });
});
