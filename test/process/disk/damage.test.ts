// Damage to RocksDB's files that a member finds only after its start.

import assert from "node:assert/strict";
import { cpSync, existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { createMembers, type Member, quoin } from "../../../rigs/members/member.ts";
import { until } from "../../../rigs/until.ts";
import { type Client, op } from "../../../src/client/index.ts";
import { tempDir } from "../../server/rig.ts";

/** A checkpoint is due after 300,000 rows. */
const txns = 160;
const putsOfTxn = 2000;

const finders: Readonly<Record<string, (client: Client, member: Member) => Promise<unknown>>> = {
  "a range": (client) => client.kv.get("marked"),
  "a hash": (client, member) => client.maintenance.hashKv(member.endpoint),
};

test("a member that reads a damaged block exits, and its next start refuses the data", async () => {
  await using dir = await tempDir();
  const [created] = await createMembers(quoin, dir.path, 1, [`--max-txn-ops=${putsOfTxn}`]);
  await using member = created as Member;
  const engine = join(member.dataDir, "member", "snap", "db");
  const checkpoint = join(engine, "quoin-index");
  member.start();
  await member.ready();
  {
    using client = member.client();
    for (let txn = 0; txn < txns; txn++) {
      const success = Array.from({ length: putsOfTxn }, (_, i) => op.put(`k${i}`, ""));
      await client.kv.txn({ success });
      // A start reads the first block of a file, so this row is in a later one.
      if (txn === 1) await client.kv.put("marked", "needle".repeat(100));
    }
  }
  await until("a checkpoint", () => existsSync(checkpoint), 120);
  await member.stop();
  for (const name of readdirSync(engine).filter((file) => file.endsWith(".sst"))) {
    const bytes = readFileSync(join(engine, name));
    const at = bytes.indexOf("needleneedle");
    if (at >= 0) writeFileSync(join(engine, name), bytes.fill(0, at, at + 8));
  }

  // Each start adds a file. With four, RocksDB merges them and finds the damage first.
  const damaged = join(dir.path, "damaged");
  cpSync(member.dataDir, damaged, { recursive: true });
  for (const [name, find] of Object.entries(finders)) {
    rmSync(member.dataDir, { recursive: true });
    cpSync(damaged, member.dataDir, { recursive: true });
    member.start();
    await member.ready();
    using client = member.client();
    // The client repeats a read until it is closed.
    const failed = assert.rejects(find(client, member), name);
    assert.equal(await member.ended(), 1, name);
    client.close();
    await failed;
    assert.ok(!existsSync(checkpoint), name);
    assert.match(member.logTail(1), /"fatal".*checksum mismatch/);
  }
  member.start();
  assert.equal(await member.ended(), 77);
  assert.match(member.logTail(), /"cannot start".*is damaged/);
});
