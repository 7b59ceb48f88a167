// `quoin backup pull` from a real etcd with a password.

import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { createMembers, type Member, quoin, toolFolder } from "../../../rigs/members/member.ts";
import { TcpProxy } from "../../../rigs/network/tcp-proxy.ts";
import { until } from "../../../rigs/until.ts";
import { Client } from "../../../src/client/index.ts";
import { startJobWith, tempDir } from "./backup-rig.ts";

const user = { name: "root", password: "secret" };

const startPull = (endpoint: string, seed: Member, password = user.password) =>
  startJobWith(
    {
      BACKUP_USER: user.name,
      BACKUP_PASSWORD: password,
      BACKUP_ACCESS: JSON.stringify({ rootUsers: ["operator"], enable: false }),
    },
    ...["pull", `--endpoints=${endpoint}`, "--revision-bump=1000", "--mark-compacted"],
    ...[`--data-dir=${seed.dataDir}`, "--name=m1", "--initial-cluster-token=new"],
    ...[`--initial-cluster=m1=${seed.peerUrl}`, `--initial-advertise-peer-urls=${seed.peerUrl}`],
  );

for (const name of ["etcd34", "etcd35", "etcd36", "etcd"]) {
  test(`a pull from ${name} survives a kill, and a rerun changes nothing`, async (t) => {
    const folder = toolFolder(name);
    if (folder === undefined) return t.skip("needs Go");
    await using dir = await tempDir();
    const program = { name, command: [join(folder, "etcd")] } as const;
    await using source = (await createMembers(program, join(dir.path, "old"), 1))[0] as Member;
    await using seed = (await createMembers(quoin, join(dir.path, "new"), 1))[0] as Member;
    source.start();
    await source.ready();
    using old = source.client();
    for (let i = 0; i < 8; i++) await old.kv.put(`key/${i}`, Buffer.alloc(300_000, i));
    const { kvs } = await old.kv.get("key/", { prefix: true });
    await old.auth.userAdd(user.name, user.password);
    await old.auth.userGrantRole(user.name, "root");
    await old.auth.enable();

    const refused = await startPull(source.endpoint, seed, "wrong").ended;
    assert.deepEqual([refused.code, refused.report?.reason], [3, "AccessDenied"]);

    await using proxy = await TcpProxy.start(source.endpoint);
    proxy.holdAfterDown(1_500_000);
    const killed = startPull(proxy.endpoint, seed);
    await until(
      "a part of the snapshot",
      () => proxy.downBytes >= 1_500_000 && existsSync(seed.dataDir),
    );
    killed.child.kill("SIGKILL");
    await killed.ended;

    const { report, log } = await startPull(source.endpoint, seed).ended;
    assert.partialDeepStrictEqual(report?.restored, { revision: 1009, found: false }, log);
    await source.stop();
    const again = await startPull(source.endpoint, seed).ended;
    assert.deepEqual(again.report?.restored, { ...report?.restored, found: true });

    seed.start();
    using client = new Client({ endpoints: [seed.endpoint], user, requestTimeoutMs: 60_000 });
    const copied = await until("the seed to serve", () => client.kv.get("key/", { prefix: true }));
    assert.deepEqual(copied.kvs, kvs);
    assert.deepEqual((await client.auth.userList()).users, ["operator", "root"]);
  });
}
