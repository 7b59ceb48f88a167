// A start whose engine lacks more of the log than the member holds in memory.

import assert from "node:assert/strict";
import { cpSync, rmSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { boot, Member } from "../../../src/server/index.ts";
import { get, memberOptions, memberPorts, put, startMember, tempDir } from "../rig.ts";

const replayAboveBytes = 200_000;
const writes = 100;

/** Leaves 5 MB of log, and the engine from before them. */
async function loseEngineWrites(dir: string) {
  const options = memberOptions(join(dir, "data"), { replayAboveBytes, snapshotCount: 1_000_000 });
  const engineDir = join(options.dataDir, "member", "snap", "db");
  await (await startMember(options)).stop();
  cpSync(engineDir, join(dir, "early"), { recursive: true });
  const member = await startMember(options);
  for (let i = 0; i < writes; i++) await put(member, `k${i}`, `${i}`.padEnd(50_000, "x"));
  await member.stop();
  rmSync(engineDir, { recursive: true });
  cpSync(join(dir, "early"), engineDir, { recursive: true });
  // A cut is due all through the next start.
  return { ...options, snapshotCount: 5 };
}

async function assertWhole(member: Member): Promise<void> {
  assert.equal(member.kv.revision, 1 + writes);
  for (let i = 0; i < writes; i++) {
    assert.equal(await get(member, `k${i}`), `${i}`.padEnd(50_000, "x"));
  }
}

test("a start holds only a part of the committed log, and applies all of it", async () => {
  await using dir = await tempDir();
  await using stack = new AsyncDisposableStack();
  const options = await loseEngineWrites(dir.path);
  const ports = memberPorts();
  const member = new Member(options, ports, await boot(options, ports));
  stack.defer(() => member.stop());
  assert.ok(member.raftLogBytes < 2 * replayAboveBytes, `${member.raftLogBytes} bytes`);
  member.start();
  await new Promise<void>((resolve) => member.whenReady(resolve));
  await assertWhole(member);
});

test("a member that is stopped during its replay starts again", async () => {
  await using dir = await tempDir();
  await using stack = new AsyncDisposableStack();
  const options = await loseEngineWrites(dir.path);
  const ports = memberPorts();
  const stopped = new Member(options, ports, await boot(options, ports));
  stopped.start();
  await stopped.stop();
  assert.ok(stopped.kv.revision < writes);
  await assertWhole(stack.adopt(await startMember(options), (member) => member.stop()));
});
