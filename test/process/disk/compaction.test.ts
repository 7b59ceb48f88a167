// Kills a member during a compaction and checks that deleted keys stay deleted.

import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { createMembers, type Member, programNamed } from "../../../rigs/members/member.ts";
import { until } from "../../../rigs/until.ts";

const subject = programNamed(process.env["QUOIN_PROCESS_SUBJECT"]);
const keys = ["a", "b", "c", "d"];
const versions = 40;
/** Small batches with pauses leave time to kill the member between two of them. */
const flags = ["--compaction-batch-limit=10", "--compaction-sleep-interval=200ms"];

test("deleted keys stay deleted when the member dies between two batches of a compaction", {
  skip: subject === undefined ? "needs Go to build etcd" : false,
}, async () => {
  const folder = mkdtempSync(join(tmpdir(), "quoin-process-"));
  await using stack = new AsyncDisposableStack();
  stack.defer(() => rmSync(folder, { recursive: true, force: true }));
  const [member] = (await createMembers(subject!, folder, 1, flags)) as [Member];
  stack.use(member);
  member.start();
  await member.ready();
  {
    using client = member.client();
    const writeAndDelete = async (key: string): Promise<void> => {
      for (let i = 0; i < versions; i++) await client.kv.put(`gone/${key}`, `${i}`);
      await client.kv.delete(`gone/${key}`);
    };
    await Promise.all(keys.map(writeAndDelete));
    const { header } = await client.kv.put("kept", "1");
    await client.kv.compact(header!.revision);
  }
  // The compaction goes on after each start, until nothing is left to remove.
  for (let kills = 0, isOver = false; !isOver && kills < 3; kills++) {
    await until("two more batches to be removed", async () => {
      const { rows, finished } = await removed(member);
      isOver = finished;
      return finished || rows >= 20;
    });
    await member.stop("SIGKILL");
    member.start();
    await member.ready();
    using client = member.client();
    const { kvs } = await client.kv.get("gone/", { prefix: true });
    assert.deepEqual(
      kvs.map((kv) => Buffer.from(kv.key).toString()),
      [],
      `after ${kills + 1} kills`,
    );
  }
});

/** The rows that this process has compacted, and whether a compaction has finished. */
async function removed(member: Member): Promise<{ rows: number; finished: boolean }> {
  const page = await (await fetch(`${member.endpoint}/metrics`)).text();
  const value = (name: string): number =>
    Number(new RegExp(`^etcd_debugging_mvcc_db_compaction_${name} (\\S+)`, "m").exec(page)?.[1]);
  return { rows: value("keys_total"), finished: value("last") > 0 };
}
