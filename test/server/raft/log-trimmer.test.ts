import assert from "node:assert/strict";
import { test } from "node:test";
import { until } from "../../../rigs/until.ts";
import type { Status } from "../../../src/core/raft/index.ts";
import { trimLog } from "../../../src/server/raft/log-trimmer.ts";
import { memberOptions, put, startMember, tempDir } from "../rig.ts";

/** The indexes that the log is trimmed to. */
function trimmedTo(logBytes: number, matches: number[] = []): number[] {
  const calls: number[] = [];
  const progress = matches.map((match) => ({ match }));
  const status = () => ({ firstIndex: 1001, applied: 10_000, progress }) as unknown as Status;
  const compactTo = (to: number): void => void calls.push(to);
  trimLog({ logBytes, status, compactTo }, { logBytes: 1000, catchupEntries: 500 });
  return calls;
}

test("trimLog keeps the catch-up entries of a large log", () => {
  assert.deepEqual(trimmedTo(251), [9500]);
  assert.deepEqual(trimmedTo(250), []);
});

test("trimLog keeps what a follower can still get from memory", () => {
  assert.deepEqual(trimmedTo(900, [10_000, 3000]), [3000]);
  assert.deepEqual(trimmedTo(900, [10_000, 1000]), []);
  assert.deepEqual(trimmedTo(900, [10_000, 999]), [9500]);
});

test("a member frees Raft's log after a burst of writes", async () => {
  await using dir = await tempDir();
  const settings = { raftLogBytes: 4 << 20, snapshotCatchupEntries: 5 };
  const member = await startMember({ ...memberOptions(dir.path), ...settings });
  try {
    await Promise.all(Array.from({ length: 150 }, () => put(member, "k", "v".repeat(20_000))));
    await until("a small log", () => member.raftLogBytes < 1 << 20);
  } finally {
    await member.stop();
  }
});
