import assert from "node:assert/strict";
import fs from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { makeSnapshot } from "../../../rigs/storage/made-snapshot.ts";
import type { Logger } from "../../../src/ports/index.ts";
import { boot, type MemberOptions } from "../../../src/server/index.ts";
import { restoreSnapshot } from "../../../src/storage/snapshot/index.ts";
import { get, memberOptions, memberPorts, put, startMember, tempDir } from "../rig.ts";

const savedKey = "/made/0000000000";

/** A member's folders, and a snapshot of revision 4 to restore into them. */
async function machine(t: TestContext) {
  const dir = await tempDir();
  t.after(() => dir[Symbol.asyncDispose]());
  const at = (name: string): string => join(dir.path, name);
  const dataDir = at("data");
  const path = at("s.db");
  await makeSnapshot(path, { keys: 3, valueBytes: 1 });
  const restore = async (walDir?: string): Promise<void> => {
    fs.rmSync(dataDir, { recursive: true, force: true });
    await restoreSnapshot({
      ...memberPorts(),
      path,
      dataDir,
      ...(walDir && { walDir }),
      name: "m1",
      initialCluster: "m1=http://127.0.0.1:1",
      initialClusterToken: "test",
      peerUrls: ["http://127.0.0.1:1"],
    });
  };
  /** Starts the member, writes and stops it. Returns whether it had the snapshot's key. */
  const run = async (change: Partial<MemberOptions> = {}, writes = 1): Promise<boolean> => {
    const member = await startMember(memberOptions(dataDir, change));
    try {
      for (let i = 0; i < writes; i++) await put(member, "k", "v");
      return (await get(member, savedKey)) !== undefined;
    } finally {
      await member.stop();
    }
  };
  /** A refused start leaves its engine open, as the process would end. */
  const refusal = async (walDir: string | undefined, expected: object): Promise<void> => {
    const ports = memberPorts();
    const engines: { close(): Promise<void> }[] = [];
    const openEngine: typeof ports.openEngine = async (engineDir) => {
      const engine = await ports.openEngine(engineDir);
      engines.push(engine);
      return engine;
    };
    const booting = boot(memberOptions(dataDir, { walDir }), { ...ports, openEngine });
    await assert.rejects(booting, expected);
    for (const engine of engines) await engine.close();
  };
  return { at, dataDir, note: at("data/member/restored"), restore, run, refusal };
}

const logIsInside = {
  code: "mismatch",
  message: /restored .*its log .*member\/wal/,
};

test("a restored member refuses the old log in its --wal-dir, and the advice works", async (t) => {
  const { at, restore, run, refusal } = await machine(t);
  const walDir = at("log");
  await run({ walDir });
  await restore();
  await refusal(walDir, logIsInside);
  fs.rmSync(walDir, { recursive: true });
  await refusal(walDir, { code: "half", message: /its log is in .*member\/wal: start without/ });
  fs.renameSync(at("data/member/wal"), walDir);
  assert.equal(await run({ walDir }), true);
  assert.equal(await run({ walDir }), true);
});

test("the first start warns if the restore had another peer URL", async (t) => {
  const { dataDir, restore } = await machine(t);
  const warningsAt = async (url: string): Promise<unknown[]> => {
    await restore();
    const found: unknown[] = [];
    const warn: Logger["warn"] = (text, fields) => {
      if (text.includes("restored for another peer URL")) found.push(fields?.["restored-members"]);
    };
    const options = memberOptions(dataDir, { initialAdvertisePeerUrls: [url] });
    const member = await startMember(
      options,
      memberPorts({ logger: { ...memberPorts().logger, warn } }),
    );
    await member.stop();
    return found;
  };
  assert.deepEqual(await warningsAt("https://127.0.0.1:1"), []);
  assert.deepEqual(await warningsAt("http://127.0.0.1:2"), [["m1=http://127.0.0.1:1"]]);
});

test("the old log is refused if an earlier restore began it", async (t) => {
  const { at, restore, run, refusal } = await machine(t);
  await restore(at("old"));
  await run({ walDir: at("old") });
  await restore(at("new"));
  await refusal(at("old"), { code: "mismatch", message: /wrote its log to .*new: start with/ });
  await refusal(undefined, { code: "half", message: /wrote its log to .*new: start with/ });
  assert.equal(await run({ walDir: at("new") }), true);
});

test("the old log is refused after a restore by an older release, which leaves no note", async (t) => {
  const { at, note, restore, run, refusal } = await machine(t);
  await run({ walDir: at("log") });
  await restore();
  fs.rmSync(note);
  await refusal(at("log"), logIsInside);
  assert.equal(await run(), true);
});

test("a copy of the restored log is accepted, also if the engine loses the first run", async (t) => {
  const { at, restore, run } = await machine(t);
  await restore();
  fs.cpSync(at("data/member/wal"), at("log"), { recursive: true });
  fs.cpSync(at("data/member/snap/db"), at("engine"), { recursive: true });
  assert.equal(await run({ walDir: at("log") }), true);
  fs.rmSync(at("data/member/snap/db"), { recursive: true });
  fs.renameSync(at("engine"), at("data/member/snap/db"));
  assert.equal(await run({ walDir: at("log") }), true);
});

test("a note that an older release has left in place is ignored", async (t) => {
  const { at, note, restore, run } = await machine(t);
  await restore();
  const text = fs.readFileSync(note);
  fs.cpSync(at("data/member/snap/db"), at("engine"), { recursive: true });
  await run();
  fs.writeFileSync(note, text);
  assert.equal(await run(), true);
  fs.rmSync(at("data/member/snap/db"), { recursive: true });
  fs.renameSync(at("engine"), at("data/member/snap/db"));
  assert.equal(await run(), true);
});

test("a member remembers its first revision after its log is cut", async (t) => {
  const { dataDir, restore, run } = await machine(t);
  const firstRevision = async (): Promise<number | undefined> => {
    await run({ snapshotCount: 2, snapshotCatchupEntries: 1 }, 20);
    const { wal, state, boot: raft } = await boot(memberOptions(dataDir), memberPorts());
    await wal.close();
    await state.backend.close();
    assert.ok(raft.base.term > 1);
    return state.backend.meta.firstRevision;
  };
  assert.equal(await firstRevision(), 1);
  await restore();
  assert.equal(await firstRevision(), 4);
});

test("a member starts with a bare name as its --wal-dir", async (t) => {
  const { at, run } = await machine(t);
  const before = process.cwd();
  process.chdir(at("."));
  try {
    await run({ walDir: "journal" });
  } finally {
    process.chdir(before);
  }
  assert.equal(fs.existsSync(at("journal")), true);
});
