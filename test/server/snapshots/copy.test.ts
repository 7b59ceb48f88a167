/** Tests snapshots that are copies of the sender's files. */
import assert from "node:assert/strict";
import { readdir } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { until } from "../../../rigs/until.ts";
import { openRocksEngine } from "../../../src/storage/backend/index.ts";
import { TestCluster } from "../cluster.ts";
import { get, put, tempDir } from "../rig.ts";

/** With these memtables, tables of 16 KiB are read without the binding. */
const ports = { openEngine: (dir: string) => openRocksEngine(dir, { memtableBytes: 64 << 10 }) };

async function* withFlippedBit(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  const bytes = Buffer.concat(await Array.fromAsync(chunks));
  bytes[bytes.length >> 1]! ^= 1;
  yield bytes;
}

test("a copy with a flipped bit is refused, and the next snapshot is etcd's file", async () => {
  await using dir = await tempDir();
  await using cluster = new TestCluster(dir.path, {
    snapshotCount: 20,
    snapshotCatchupEntries: 5,
    recentLogBytes: 1,
    electionMs: 5000,
  });
  const members = await Promise.all(
    [1, 2, 3].map((n) => cluster.start(n, [1, 2, 3], "new", ports)),
  );
  const leader = await until("a leader", () => members.find((m) => m.isLeader));
  const behind = members.find((m) => m !== leader)!;
  const outcomes: string[] = [];
  const receive = behind.receiveSnapshot.bind(behind);
  behind.receiveSnapshot = async (message, body, form) => {
    const sent = outcomes.length === 0 ? withFlippedBit(body) : body;
    await receive(message, sent, form).catch((error: Error) => {
      outcomes.push(`${form}: ${error.message}`);
      throw error;
    });
    outcomes.push(`${form}: stored`);
  };
  cluster.wires.cutOff.add(behind.id);
  for (let i = 0; i < 100; i++) await put(leader, `k${i}`, "old".padEnd(1000));
  const needed = behind.log.lastLogIndex + 1;
  await until("the log to be cut", async () => {
    await put(leader, "last", "new");
    const names = await readdir(join(dir.path, leader.options.name, "member", "snap"));
    // A cut writes its file before it releases the log, so the second one counts.
    const cuts = names.map((name) => Number.parseInt(/-(\w+)\.snap$/.exec(name)?.[1] ?? "0", 16));
    return cuts.filter((at) => at > needed).length > 1;
  });
  cluster.wires.cutOff.delete(behind.id);
  await until("the snapshot", async () => (await get(behind, "last", true)) === "new");
  assert.match(outcomes.join("\n"), /^copy: .*damaged.*\nbolt: stored$/);
});
