// Tests that the operator sees the sickness of a real member that cannot apply its login.

import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { LoopDisk, obstacle } from "../../../rigs/machine/loop-disk.ts";
import { Member, quoin } from "../../../rigs/members/member.ts";
import { freePorts } from "../../../rigs/network/free-ports.ts";
import { until } from "../../../rigs/until.ts";
import { Client } from "../../../src/client/index.ts";
import { createClock } from "../../../src/io/index.ts";
import { ClientAdmin } from "../../../src/operator/etcd/index.ts";
import { tempDir } from "../backup/backup-rig.ts";

const root = { name: "root", password: "secret" };

test("a member on a frozen disk has a status with its cause, also for a new login", {
  skip: obstacle(),
}, async () => {
  await using dir = await tempDir();
  await using stack = new AsyncDisposableStack();
  const disk = stack.adopt(new LoopDisk(dir.path, 1 << 30), (it) => it.down());
  const dataDir = join(await disk.up(), "data");
  const ports = await freePorts(6);
  const initialCluster = [0, 1, 2].map((i) => `m${i}=http://127.0.0.1:${ports[3 + i]}`).join(",");
  const members = [0, 1, 2].map((i) => {
    const ends = { clientPort: ports[i] as number, peerPort: ports[3 + i] as number };
    const all = { program: quoin, name: `m${i}`, folder: dir.path, initialCluster, ...ends };
    return stack.use(new Member({ ...all, ...(i === 0 && { dataDir }) }));
  });
  stack.defer(() => disk.thaw());
  for (const member of members) member.start();
  await Promise.all(members.map((member) => member.ready()));
  const [sick] = members as [Member];
  {
    using client = sick.client();
    await client.auth.userAdd(root.name, root.password);
    await client.auth.userGrantRole(root.name, "root");
    await client.auth.enable();
  }
  const connect = () => {
    const admin = stack.adopt(new ClientAdmin(createClock()), (it) => it.close());
    admin.secure(sick.endpoint, undefined, root);
    return () => admin.status(sick.endpoint, AbortSignal.timeout(60_000));
  };
  const known = connect();
  const { memberId } = await until("a first status", known);
  await disk.freeze();
  const hung = await until("the member to be sick", async () => {
    const answer = await known();
    return answer.sick !== undefined && answer;
  });
  assert.deepEqual([hung.sick?.cause, hung.alarms], ["DiskHung", []]);
  const endpoints = members.slice(1).map(({ endpoint }) => endpoint);
  using others = new Client({ endpoints, user: root });
  // This is more than the member can apply ahead of its disk.
  for (let i = 0; i < 4; i++) await until("a put", () => others.kv.put("k", Buffer.alloc(1 << 20)));
  for (const ask of [known, connect()]) {
    const status = await until("the member to be out", async () => {
      const answer = await ask();
      return answer.sick?.out === true && answer;
    });
    const { learner, alarms } = status;
    assert.deepEqual(
      [status.sick?.cause, status.memberId, learner, alarms],
      ["DiskHung", memberId, false, []],
    );
  }
  await disk.thaw();
  await until("the member to be well", async () => (await known()).sick === undefined);
});
