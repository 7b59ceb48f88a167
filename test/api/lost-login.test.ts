// Tests a login whose messages are lost in a change of leader.

import assert from "node:assert/strict";
import { test } from "node:test";
import { until } from "../../rigs/until.ts";
import { Client, methods } from "../../src/client/index.ts";
import { MessageType } from "../../src/core/raft/index.ts";
import { answer, TestCluster } from "../server/cluster.ts";
import { tempDir } from "../server/rig.ts";
import { Served } from "./rig.ts";

const root = { name: "root", password: "p" };

/** A follower in a cluster with authentication, whose network drops all messages of one type. */
async function losing(
  stack: AsyncDisposableStack,
  lost: keyof typeof MessageType,
  electionMs: number,
) {
  const dir = stack.use(await tempDir());
  const cluster = stack.use(new TestCluster(dir.path, { electionMs }));
  const members = await cluster.form(3);
  const leader = await until("a leader", () => members.find((m) => m.isLeader));
  const follower = members.find((m) => m !== leader)!;
  const served = stack.use(await Served.of(follower));
  const client = stack.use(new Client({ endpoints: [served.endpoint] }));
  await client.auth.userAdd(root.name, root.password);
  await client.auth.userGrantRole("root", "root");
  await client.auth.enable();
  let dropped = 0;
  cluster.wires.delivers = ({ type }) => {
    if (type === MessageType[lost]) dropped++;
    return type !== MessageType[lost];
  };
  return {
    served,
    loss: () => until("the loss", () => dropped > 0),
    moveLeader: () => answer<void>((reply) => leader.leadership.move(follower.id, reply)),
  };
}

for (const lost of ["MsgReadIndex", "MsgProp"] as const) {
  test(`a login succeeds although the former leader dropped its ${lost}`, async () => {
    await using stack = new AsyncDisposableStack();
    const { served, loss, moveLeader } = await losing(stack, lost, 3000);
    const login = served.call(methods.authenticate, root);
    await loss();
    const [{ token }] = await Promise.all([login, moveLeader()]);
    assert.match(token, /^\w{16}\.\d+$/);
  });
}

test("a login that is lost again and again ends with the request's timeout", async () => {
  await using stack = new AsyncDisposableStack();
  const { served } = await losing(stack, "MsgProp", 1000);
  await assert.rejects(served.call(methods.authenticate, root), /etcdserver: request timed out/);
});
