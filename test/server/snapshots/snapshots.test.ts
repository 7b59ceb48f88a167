import assert from "node:assert/strict";
import { readdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { until } from "../../../rigs/until.ts";
import { type Message, MessageType } from "../../../src/core/raft/index.ts";
import { index, type MemberId, term } from "../../../src/core/types.ts";
import { boot, Measures, Member } from "../../../src/server/index.ts";
import { memberOptions, memberPorts, put, startMember, tempDir } from "../rig.ts";

const snapshotMessage = (at: number): Message => {
  const none = { voters: [], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };
  const metadata = { index: index(at), term: term(9), confState: none };
  return {
    type: MessageType.MsgSnap,
    snapshot: { data: new Uint8Array(0), metadata },
    from: 5n as MemberId,
  } as unknown as Message;
};

async function* body(...chunks: string[]): AsyncGenerator<Uint8Array> {
  for (const chunk of chunks) yield Buffer.from(chunk);
}

const received = async (dir: string): Promise<string[]> =>
  (await readdir(join(dir, "member", "snap"))).filter((n) => n.includes(".snap.db"));

test("receiveSnapshot() writes one file at a time, and drops those that came to nothing", async () => {
  await using dir = await tempDir();
  const member = await startMember(memberOptions(dir.path));
  const snap = join(dir.path, "member", "snap");
  const old = "0000000000000001.snap.db";
  await writeFile(join(snap, old), "never used");
  await writeFile(join(snap, `${old}.tmp`), "of a crash");
  let release = (): void => undefined;
  const held = new Promise<void>((resolve) => {
    release = resolve;
  });
  const slow = (async function* () {
    yield Buffer.from("first");
    await held;
  })();
  const first = member.receiveSnapshot(snapshotMessage(1000), slow);
  await assert.rejects(member.receiveSnapshot(snapshotMessage(1000), body("second")), /another/);
  release();
  await first;
  assert.deepEqual(await received(dir.path), ["00000000000003e8.snap.db"]);
  const broken = (async function* () {
    yield Buffer.from("half");
    throw new Error("the sender went");
  })();
  await assert.rejects(member.receiveSnapshot(snapshotMessage(1001), broken), /sender went/);
  assert.deepEqual(await received(dir.path), ["00000000000003e8.snap.db"]);
  await member.stop();
});

test("a received snapshot is deleted once its index is applied", async () => {
  await using dir = await tempDir();
  const member = await startMember(memberOptions(dir.path));
  await member.receiveSnapshot(snapshotMessage(member.appliedIndex + 2), body("early"));
  await member.receiveSnapshot(snapshotMessage(1), body("late"));
  await until("the late file to go", async () => (await received(dir.path)).length === 1);
  for (const value of ["1", "2"]) await put(member, "k", value);
  await until("the early file to go", async () => (await received(dir.path)).length === 0);
  await member.stop();
});

test("a snapshot that Raft rejects is deleted, unless another message for it is to come", async () => {
  await using dir = await tempDir();
  const member = await startMember(memberOptions(dir.path));
  // The configuration in these snapshots does not include the member.
  const first = snapshotMessage(1000);
  const second = snapshotMessage(1000);
  for (const message of [first, second]) {
    message.term = term(9);
    await member.receiveSnapshot(message, body("state"));
  }
  member.onMessages([first]);
  await member.receiveSnapshot(snapshotMessage(1001), body("next"));
  assert.equal((await received(dir.path)).length, 2);
  member.onMessages([second]);
  await until("the file to go", async () => (await received(dir.path)).length === 1);
  assert.deepEqual(await received(dir.path), ["00000000000003e9.snap.db"]);
  await member.stop();
});

test("boot deletes a received snapshot whose install had not begun", async () => {
  await using dir = await tempDir();
  const member = await startMember(memberOptions(dir.path));
  await member.receiveSnapshot(snapshotMessage(1000), body("state"));
  await member.stop();
  assert.equal((await received(dir.path)).length, 1);
  const again = await startMember(memberOptions(dir.path));
  await again.stop();
  assert.deepEqual(await received(dir.path), []);
});

test("openSnapshot() that fails leaves no view of the engine open", async () => {
  await using dir = await tempDir();
  const measures = new Measures();
  const member = await startMember(memberOptions(dir.path), memberPorts({ measures }));
  await assert.rejects(member.openSnapshot(snapshotMessage(1000)), /below the snapshot at 1000/);
  const { openViews } = measures;
  await member.stop();
  assert.equal(openViews, 0);
});

test("the log is cut by its size too: few large entries do not fill the disk", async () => {
  await using dir = await tempDir();
  const segments = async (): Promise<number> =>
    (await readdir(join(dir.path, "member", "wal"))).filter((n) => n.endsWith(".wal")).length;
  const options = memberOptions(dir.path, { snapshotCount: 1_000_000, recentLogBytes: 10_000 });
  const member = await startMember(options, memberPorts({ walSegmentBytes: 20_000 }));
  const value = "x".repeat(5_000);
  // The cut runs concurrently with the writes, and deletes files when it finishes.
  let most = 0;
  await until("segments to be released", async () => {
    await put(member, "k", value);
    const now = await segments();
    if (now < most) return true;
    most = now;
    return false;
  });
  await member.stop();
  // The cut starts at five segments, but the test may only observe four.
  assert.ok(most >= 4, `cut at ${most} segments already`);
});

test("the log is not cut above the commit that it holds itself", async () => {
  await using dir = await tempDir();
  const options = memberOptions(dir.path, { snapshotCount: 5, snapshotCatchupEntries: 1 });
  const ports = memberPorts({ walSegmentBytes: 2_000 });
  const booted = await boot(options, ports);
  // As after an install, entries are applied before their commit index is written.
  const save = booted.wal.save.bind(booted.wal);
  booted.wal.save = (state, entries) => save(state && { ...state, commit: index(1) }, entries);
  const member = new Member(options, ports, booted);
  member.start();
  await until("the member to serve", () => member.isPublished);
  for (let i = 0; i < 60; i++) await put(member, "k", "x".repeat(1_000));
  await member.stop();
  const again = await startMember(options, ports);
  const { revision } = again.kv;
  await again.stop();
  assert.equal(revision, 61);
});
