// Damage that a member cannot tell from a crash. In a cluster of three it then catches up or refuses.

import assert from "node:assert/strict";
import { readdirSync, readFileSync, truncateSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { createMembers, type Member, quoin } from "../../../rigs/members/member.ts";
import { until } from "../../../rigs/until.ts";
import { tempDir } from "../../server/rig.ts";

/** `at` is in the first of the entries that the engine lacks. */
const harms: Readonly<Record<string, (now: Buffer, older: Buffer, at: number) => Buffer>> = {
  "a cut": (now, _older, at) => now.subarray(0, at),
  "a zeroed sector": (now, _older, at) => now.fill(0, at - (at % 512), at - (at % 512) + 512),
  "an older copy": (_now, older) => older,
};
const puts = 20;
/** No member may lose its leader merely because the machine is busy. */
const flags = ["--election-timeout=5000", "--heartbeat-interval=100"];

async function write(member: Member, prefix: string): Promise<void> {
  using client = member.client();
  for (let i = 0; i < puts; i++) await client.kv.put(`${prefix}/${i}`, `${prefix}.`.repeat(300));
}

async function countAt(member: Member, serializable: boolean): Promise<number> {
  using client = member.client({ dialTimeoutMs: 500 });
  return (await client.kv.get("", { prefix: true, serializable, timeoutMs: 1000 })).kvs.length;
}

for (const [name, harm] of Object.entries(harms)) {
  test(`after a power loss and ${name} in its WAL, a follower refuses, or catches up under a new leader`, async () => {
    await using dir = await tempDir();
    await using stack = new AsyncDisposableStack();
    const members = (await createMembers(quoin, dir.path, 3, flags)).map((it) => stack.use(it));
    const [leader, other, victim] = members as [Member, Member, Member];
    for (const member of members) member.start();
    await Promise.all(members.map((member) => member.ready()));
    await leader.lead(members);
    await write(leader, "early");
    const segment = join(victim.dataDir, "member/wal/0000000000000000-0000000000000000.wal");
    await until("the early keys", async () => (await countAt(victim, true)) === puts);
    const older = readFileSync(segment);
    await write(leader, "late");
    await until("the late keys", async () => (await countAt(victim, true)) === 2 * puts);
    await victim.stop("SIGKILL");

    const engine = join(victim.dataDir, "member/snap/db");
    for (const file of readdirSync(engine))
      if (file.endsWith(".log")) truncateSync(join(engine, file));
    const now = readFileSync(segment);
    writeFileSync(segment, harm(now, older, now.indexOf("late.late.") + 600));

    // The leader knows what the follower has acknowledged.
    victim.start();
    assert.equal(await victim.ended(), 74);
    assert.match(victim.logTail(3), /remove this member and add it again/i);
    if (name === "a zeroed sector") {
      assert.ok(
        readFileSync(join(victim.dataDir, "member/wal/cut-off.broken")).includes(
          `late/${puts - 1}`,
        ),
      );
    }

    await other.lead([leader, other]);
    victim.start();
    await victim.ready();
    assert.equal(await until("a read", () => countAt(victim, false)), 2 * puts);
  });
}
