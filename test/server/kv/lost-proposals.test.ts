// Tests the reply to a write that a leader dropped before it handed over.

import assert from "node:assert/strict";
import { test } from "node:test";
import { until } from "../../../rigs/until.ts";
import { MessageType } from "../../../src/core/raft/index.ts";
import { EtcdError, rpcpb } from "../../../src/proto/index.ts";
import { PendingRequests } from "../../../src/server/requests.ts";
import { answer, TestCluster } from "../cluster.ts";
import { put, tempDir } from "../rig.ts";

test("only what an earlier leader got expires early, and only once the new term is applied", () => {
  const pending = new PendingRequests(1n);
  const failed: string[] = [];
  const add = (name: string) =>
    pending.add(rpcpb.newInternalRaftRequest(), 7000, () => failed.push(name))!.data;
  const failedAt = (nowMs: number): string => {
    pending.expire(nowMs, () => new EtcdError("Timeout"));
    return failed.join();
  };
  add("given");
  pending.leaderChanged(new Set([add("queued")]));
  add("later");
  assert.equal(failedAt(2000), "");
  pending.termApplied(3000);
  assert.deepEqual([2999, 3000, 6999, 7000].map(failedAt), [
    "",
    "given",
    "given",
    "given,queued,later",
  ]);
});

test("a follower gives up a dropped write before an older one whose leader stays", async () => {
  await using dir = await tempDir();
  await using steady = new TestCluster(`${dir.path}/steady`, { electionMs: 2000 });
  await using changing = new TestCluster(`${dir.path}/changing`, { electionMs: 3000 });
  await Promise.all([steady.form(3), changing.form(3)]);
  const dropWrite = async ({ wires, running }: TestCluster, name: string) => {
    const leader = await until("a leader", () => running.find((m) => m.isLeader));
    const follower = running.find((m) => m !== leader)!;
    const dropped = Promise.withResolvers<void>();
    wires.delivers = ({ type }) => {
      if (type === MessageType.MsgProp) dropped.resolve();
      return type !== MessageType.MsgProp;
    };
    const outcome = put(follower, "k", "v").catch((error: EtcdError) => `${name} ${error.code}`);
    await dropped.promise;
    return { leader, follower, outcome };
  };
  const older = await dropWrite(steady, "steady");
  const { leader, follower, outcome } = await dropWrite(changing, "changing");
  await answer<void>((reply) => leader.leadership.move(follower.id, reply));
  assert.equal(await Promise.race([older.outcome, outcome]), "changing Timeout");
});
