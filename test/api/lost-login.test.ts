// Tests a login whose messages are lost in a change of leader.

import assert from "node:assert/strict";
import { test } from "node:test";
import { until } from "../../rigs/until.ts";
import { Client, methods } from "../../src/client/index.ts";
import { MessageType } from "../../src/core/raft/index.ts";
import { answer, TestCluster } from "../server/cluster.ts";
import { tempDir } from "../server/rig.ts";
import { Served } from "./rig.ts";

for (const lost of ["MsgReadIndex", "MsgProp"] as const) {
  test(`a login succeeds although the former leader dropped its ${lost}`, async () => {
    await using dir = await tempDir();
    await using cluster = new TestCluster(dir.path, { electionMs: 3000 });
    const members = await cluster.form(3);
    const leader = await until("a leader", () => members.find((m) => m.isLeader));
    const follower = members.find((m) => m !== leader)!;
    await using served = await Served.of(follower);
    using client = new Client({ endpoints: [served.endpoint] });
    await client.auth.userAdd("root", "p");
    await client.auth.userGrantRole("root", "root");
    await client.auth.enable();
    let dropped = 0;
    cluster.wires.delivers = ({ type }) => {
      if (type === MessageType[lost]) dropped++;
      return type !== MessageType[lost];
    };
    const login = served.call(methods.authenticate, { name: "root", password: "p" });
    await until("the loss", () => dropped > 0);
    const moved = answer<void>((reply) => leader.leadership.move(follower.id, reply));
    const [{ token }] = await Promise.all([login, moved]);
    assert.match(token, /^\w{16}\.\d+$/);
  });
}
