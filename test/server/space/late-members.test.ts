// Members whose view of the space is not the cluster's, while a quota by prefix is enforced.

import assert from "node:assert/strict";
import { test } from "node:test";
import { until } from "../../../rigs/until.ts";
import { MessageType } from "../../../src/core/raft/index.ts";
import type { Faults } from "../../../src/ports/index.ts";
import { quotapb } from "../../../src/proto/index.ts";
import type { Member } from "../../../src/server/index.ts";
import { answer, TestCluster } from "../cluster.ts";
import { put, tempDir } from "../rig.ts";

const quotaBytes = 2 ** 20;
const value = "v".repeat(quotaBytes / 20);

/** Three members, which compact nothing before `letCompact`. */
async function scene(stack: AsyncDisposableStack) {
  const dir = stack.use(await tempDir());
  const cluster = stack.use(new TestCluster(dir.path, { quotaBytes, snapshotCount: 10_000 }));
  const gates = [1, 2, 3].map(() => Promise.withResolvers<undefined>());
  const members = await Promise.all(
    gates.map(({ promise, resolve }, i) => {
      stack.defer(() => resolve(undefined));
      const faults: Faults = {
        hit: (point) => (point === "compactBeforeCommitBatch" ? promise : undefined),
        isSet: () => false,
      };
      return cluster.start(i + 1, [1, 2, 3], "new", { faults });
    }),
  );
  await until("ready members", () => members.every((member) => member.isPublished));
  const leader = await until("a leader", () => members.find((member) => member.isLeader));
  const late = members.find((member) => member !== leader) as Member;
  const rule = quotapb.newRule({ prefix: Buffer.from("/t/"), bytes: 2 * quotaBytes });
  await answer((reply) => leader.quotas.set(rule, reply));
  await answer((reply) => late.linearize(reply));
  const letCompact = (member: Member): void => gates[members.indexOf(member)]?.resolve(undefined);
  return { wires: cluster.wires, members, leader, late, letCompact };
}

const isFull = (member: Member): boolean => member.sizes.logicalBytes >= quotaBytes;

test("a member that compacts late sheds its writes, and raises no alarm", async () => {
  await using stack = new AsyncDisposableStack();
  const { members, leader, late, letCompact } = await scene(stack);
  for (const member of members) if (member !== late) letCompact(member);
  for (let round = 0; round < 4; round++) {
    for (let i = 0; i < 5; i++) await put(leader, "/t/k", value);
    await answer((reply) => leader.proposals.compact(leader.kv.revision, true, reply));
  }
  await until("the others' writes to fill its quota", () => isFull(late));
  await assert.rejects(put(late, "/t/k", value), { code: "RequestTooManyRequests" });
  await put(leader, "quiet", "");
  assert.ok(leader.state.alarms.none);
  letCompact(late);
  await until("its puts to work again", () => put(late, "quiet", ""));
});

test("the writes of a member that lags pass the quota without an alarm", async () => {
  await using stack = new AsyncDisposableStack();
  const { wires, leader, late } = await scene(stack);
  wires.delivers = ({ type, to }) => type !== MessageType.MsgApp || to !== late.id;
  for (let i = 0; i < 19; i++) await put(leader, "k", value);
  const written = Promise.all([put(late, "/t/k", value), put(late, "/t/k", value)]);
  await until("the quota to be passed", () => isFull(leader));
  wires.delivers = () => true;
  await written;
  await assert.rejects(put(leader, "k", value), { code: "RequestTooManyRequests" });
  assert.ok(leader.state.alarms.none);
});

test("current data that fills the quota raises the alarm", async () => {
  await using stack = new AsyncDisposableStack();
  const { leader } = await scene(stack);
  for (let i = 0; i < 19; i++) await put(leader, `k${i}`, value);
  await assert.rejects(put(leader, "k", value), { code: "NoSpace" });
  await until("the alarm", () => !leader.state.alarms.none);
});
