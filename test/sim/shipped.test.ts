// Stories of the defaults that a simulated member shares with the real program.

import assert from "node:assert/strict";
import { test } from "node:test";
import { rpcpb } from "../../src/proto/index.ts";
import { indexPathOf } from "../../src/storage/snapshot/index-file.ts";
import { snapDir } from "./l2/options.ts";
import { Story } from "./l2/story.ts";

const shortLog = {
  voters: 3,
  snapshotCount: 20,
  catchupEntries: 1,
  recentLogBytes: 1,
  keptLogBytes: 1,
  walSegmentBytes: 1_000,
};
const put = rpcpb.newPutRequest({ key: Buffer.from("k"), value: Buffer.alloc(100) });

async function write(story: Story, count: number): Promise<void> {
  const leader = story.member(1);
  for (let i = 0; i < count; i++) {
    const account =
      story.w.shares.accountAt(leader) ?? assert.fail("the write would bypass admission");
    const error = await story.call((reply) =>
      leader.proposals.put(put, rpcpb.encodePutRequest(put), reply, undefined, account),
    );
    assert.equal(error, undefined);
  }
}

const followerCatchesUp = (story: Story): Promise<void> =>
  story.within(30_000, () => story.host(2).member?.appliedIndex === story.member(1).appliedIndex);

async function followerInstallsSnapshot(story: Story, beforeSending?: () => void): Promise<void> {
  story.w.isolate(story.host(2));
  // The leader keeps its log for a follower that it has heard from lately.
  await story.pass(40_000);
  await write(story, 3 * shortLog.snapshotCount);
  await story.pass(5000);
  beforeSending?.();
  story.w.network.heal();
  await followerCatchesUp(story);
  await story.pass(1000);
}

for (const snapshots of [0, 1]) {
  const engine = snapshots === 0 ? "first engine" : "engine of a copied snapshot";
  test(`the ${engine} stays behind the log while a follower applies ahead`, async () => {
    using story = await new Story("shipped", shortLog).begin();
    if (snapshots > 0) await followerInstallsSnapshot(story);
    assert.equal(story.w.troubles.get("snapshot as copy") ?? 0, snapshots);
    const host = story.host(2);
    host.disk.hang();
    await write(story, 3);
    await followerCatchesUp(story);
    const { appliedIndex, log, state } = story.member(2);
    assert.ok(appliedIndex > log.lastLogIndex, "the follower has not applied ahead");

    // The engine still works, as it does if only the disk of --wal-dir hangs.
    let flushedIndex = 0;
    void state.backend.fence().then((index) => {
      flushedIndex = index;
    });
    await story.pass(1000);
    assert.ok(
      flushedIndex <= log.lastLogIndex,
      `the engine has entry ${flushedIndex}, and the log ends at ${log.lastLogIndex}`,
    );
    host.crash();
    host.disk.thaw();
    host.start();
    await followerCatchesUp(story);
  });
}

test("a follower builds the key index if the checkpoint in a copy is of no use", async () => {
  using story = await new Story("shipped", { ...shortLog, checkpointRows: 1 }).begin();
  await followerInstallsSnapshot(story, () =>
    story.host(1).disk.tamper(indexPathOf(`${snapDir}/db`), (bytes) => bytes.fill(0xff, -8)),
  );
  assert.equal(story.w.troubles.get("copy with a checkpoint of no use"), 1);
  await write(story, 1);
  await followerCatchesUp(story);
});

test('with "off", a follower gets etcd\'s file, and waits for its sync', async () => {
  using story = await new Story("off", { ...shortLog, faults: new Set(["off"] as const) }).begin();
  await followerInstallsSnapshot(story);
  assert.equal(story.w.troubles.get("snapshot as bolt"), 1);
  const { appliedIndex } = story.member(2);
  story.host(2).disk.hang();
  await write(story, 3);
  await story.pass(10_000);
  assert.deepEqual([story.member(2).appliedIndex, story.states], [appliedIndex, ["", "", ""]]);
});
