// A compaction at revision 0 removes nothing, but a later read at revision -1 fails because of it.

import assert from "node:assert/strict";
import { test } from "node:test";
import { until } from "../../../rigs/until.ts";
import { answer, TestCluster } from "../cluster.ts";
import { memberOptions, put, startMember, tempDir } from "../rig.ts";

test("a restart keeps a compaction at revision 0, and invents none", async () => {
  await using dir = await tempDir();
  let member = await startMember(memberOptions(dir.path));
  const restart = async (): Promise<number> => {
    await member.stop();
    member = await startMember(memberOptions(dir.path));
    return member.kv.compactRevision;
  };
  const compact = (at: number) => answer((reply) => member.proposals.compact(at, true, reply));
  try {
    const revision = await put(member, "k", "v");
    assert.equal(await restart(), -1);
    await compact(0);
    assert.equal(await restart(), 0);
    await assert.rejects(compact(0), /has been compacted/);
    await compact(revision);
    assert.equal(await restart(), revision);
  } finally {
    await member.stop();
  }
});

test("a snapshot carries a compaction at revision 0", async () => {
  await using dir = await tempDir();
  const small = { snapshotCount: 20, snapshotCatchupEntries: 5, recentLogBytes: 2000 };
  await using cluster = new TestCluster(dir.path, small);
  const [leader] = await cluster.form(1);
  assert(leader);
  await answer((reply) => leader.proposals.compact(0, false, reply));
  for (let i = 0; i < 100; i++) await put(leader, `k${i}`, "v");
  await answer((reply) => leader.membership.add(["http://127.0.0.1:2"], true, reply));
  const learner = await cluster.start(2, [1, 2], "existing");
  const { backend } = learner.state;
  await until("the learner is ready", () => learner.isPublished);
  assert.notEqual(learner.state.backend, backend, "it has installed a snapshot");
  assert.equal(learner.kv.compactRevision, 0);
});
