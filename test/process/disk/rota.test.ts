// Checks that the real program has a rota. test/sim/rota.test.ts has its rules.

import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { createMembers, programNamed } from "../../../rigs/members/member.ts";
import { until } from "../../../rigs/until.ts";

const flags = ["--snapshot-count=300", "--snapshot-catchup-entries=10", "--log-level=info"];

test("two of three members cut their logs before --snapshot-count entries are there", async () => {
  const folder = mkdtempSync(join(tmpdir(), "quoin-process-"));
  await using stack = new AsyncDisposableStack();
  stack.defer(() => rmSync(folder, { recursive: true, force: true }));
  const members = await createMembers(programNamed("quoin")!, folder, 3, flags);
  for (const member of members) stack.use(member).start();
  await Promise.all(members.map((member) => member.ready()));
  using client = members[0]!.client();
  const cutters = (): number =>
    members.filter((member) => member.log().includes("saved snapshot to disk")).length;
  for (const expected of [1, 2]) {
    for (let i = 0; i < 120; i++) await client.kv.put("key", "v".repeat(20_000));
    await until(`${expected} members to have cut`, () => cutters() >= expected);
    assert.equal(cutters(), expected);
  }
});
