// What a member answers while it is behind its cluster.

import assert from "node:assert/strict";
import { test } from "node:test";
import { until } from "../../rigs/until.ts";
import { MessageType } from "../../src/core/raft/index.ts";
import { rpcpb } from "../../src/proto/index.ts";
import type { Member } from "../../src/server/index.ts";
import { answer, TestCluster } from "../server/cluster.ts";
import { tempDir } from "../server/rig.ts";
import { Served } from "./rig.ts";

test("/health fails until a restarted member is ready, and /livez does not", async () => {
  await using dir = await tempDir();
  await using cluster = new TestCluster(dir.path);
  const members = await cluster.form(3);
  await until("a leader", () => members.some((m) => m.isLeader));
  const away = members.find((m) => !m.isLeader) as Member;
  await cluster.stop(away);
  cluster.wires.delivers = (m) => m.type !== MessageType.MsgProp;
  const back = await cluster.start(members.indexOf(away) + 1, [1, 2, 3], "existing");
  await using served = await Served.of(back);
  const statuses = () =>
    Promise.all(
      ["/health", "/readyz", "/health?serializable=true", "/livez"].map(
        async (path) => (await fetch(served.http + path)).status,
      ),
    );
  await until("its leader", () => back.leader !== 0n);
  assert.deepEqual(await statuses(), [503, 503, 200, 200]);
  cluster.wires.delivers = () => true;
  await until("health", async () => (await statuses()).every((status) => status === 200));
});

async function enableAuth({ proposals }: Member): Promise<void> {
  const requests: Partial<rpcpb.InternalRaftRequest>[] = [
    { authUserAdd: rpcpb.newAuthUserAddRequest({ name: "root", options: { noPassword: true } }) },
    { authUserGrantRole: { user: "root", role: "root" } },
    { authEnable: {} },
  ];
  for (const request of requests) await answer((reply) => proposals.auth(request, reply));
}

test("Snapshot refuses a caller without a login if authentication begins while it is opened", async () => {
  await using dir = await tempDir();
  await using cluster = new TestCluster(dir.path);
  const [member] = await cluster.form(1);
  assert(member);
  const open = member.reads.snapshot.bind(member.reads);
  member.reads.snapshot = () => enableAuth(member).then(() => open());
  await using served = await Served.of(member);
  const same = (bytes: Buffer): Buffer => bytes;
  const path = "/etcdserverpb.Maintenance/Snapshot";
  const stream = served.grpc.makeServerStreamRequest(path, same, same, Buffer.alloc(0));
  await assert.rejects(stream.toArray(), /user name is empty/);
  assert.ok(member.authority.enabled);
});
