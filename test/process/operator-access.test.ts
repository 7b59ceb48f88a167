// Tests how the operator interprets real members that deny it access.

import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { authority, clientTls, leaf, writeMemberTls } from "../../rigs/certificates.ts";
import { freePorts } from "../../rigs/free-ports.ts";
import { createMembers, etcd, Member, quoin } from "../../rigs/members/member.ts";
import { createClock } from "../../src/io/index.ts";
import { AccessDenied, ClientAdmin, type MemberUser } from "../../src/operator/etcd/index.ts";
import { runJob, startJobWith, tempDir } from "./backup-rig.ts";

const root: MemberUser = { name: "root", password: "secret" };

for (const program of [quoin, etcd()]) {
  const skip = program === undefined && process.env["CI"] === undefined && "there is no Go";
  test(`a refused member list proves a quorum, of ${program?.name ?? "etcd"}`, {
    skip,
  }, async () => {
    assert.ok(program);
    await using dir = await tempDir();
    const members = await createMembers(program, join(dir.path, "members"), 3);
    await using stack = new AsyncDisposableStack();
    for (const member of members) stack.use(member).start();
    await Promise.all(members.map((member) => member.ready()));
    const [first, ...others] = members as [(typeof members)[number], ...typeof members];
    {
      using client = first.client();
      await client.auth.userAdd(root.name, root.password);
      await client.auth.userGrantRole(root.name, "root");
      await client.auth.enable();
    }
    const admin = stack.adopt(new ClientAdmin(createClock()), (a) => a.close());
    const ask = async (user?: MemberUser) => {
      admin.secure(first.endpoint, undefined, user);
      return await admin.memberList(first.endpoint, AbortSignal.timeout(60_000));
    };
    await assert.rejects(ask(), AccessDenied);
    await assert.rejects(ask({ ...root, password: "wrong" }), AccessDenied);
    assert.equal((await ask(root)).members.length, 3);
    assert.equal((await admin.status(first.endpoint, AbortSignal.timeout(60_000))).learner, false);

    const destination = `--directory=${join(dir.path, "backups")}`;
    const save = ["save", `--endpoints=${first.endpoint}`, "--cluster=a/b", "--lineage=x"];
    const job = [...save, "--backup=a/b", "--verify=Restore", destination];
    const denied = await runJob(...job);
    assert.match(JSON.stringify(denied.report), /AccessDenied.*spec\.auth/);
    const env = { BACKUP_USER: root.name, BACKUP_PASSWORD: `${root.password}\n` };
    const done = await startJobWith(env, ...job).ended;
    assert.equal(done.code, 0, done.log);

    for (const member of others) await member.stop("SIGKILL");
    for (const user of [undefined, { ...root, password: "wrong" }]) {
      const answer = await ask(user).catch((error: unknown) => error);
      assert.ok(answer instanceof Error && !(answer instanceof AccessDenied), String(answer));
    }
  });

  test(`a wrong password beside an accepted certificate is a denial, by ${program?.name ?? "etcd"}`, {
    skip,
  }, async () => {
    assert.ok(program);
    await using dir = await tempDir();
    const ca = authority("clients");
    const server = leaf(ca, { commonName: "member", hosts: ["localhost", "127.0.0.1"] });
    const { flags } = writeMemberTls(dir.path, ca, server);
    const { cert, key } = leaf(ca, { commonName: root.name, hosts: [], usages: ["client"] });
    const [clientPort, peerPort] = (await freePorts(2)) as [number, number];
    await using member = new Member({
      ...{ program, name: "m1", folder: dir.path, clientPort, peerPort, flags },
      initialCluster: `m1=https://127.0.0.1:${peerPort}`,
      tls: clientTls(ca, { cert, key }),
    });
    member.start();
    await member.ready();
    {
      using client = member.client();
      await client.auth.userAdd(root.name, root.password);
      await client.auth.userGrantRole(root.name, "root");
      await client.auth.enable();
    }
    using stack = new DisposableStack();
    const admin = stack.adopt(new ClientAdmin(createClock()), (a) => a.close());
    const tls = { ca: ca.cert, cert, key, serverName: "localhost" };
    admin.secure(member.endpoint, tls, { ...root, password: "changed" });
    const list = admin.memberList(member.endpoint, AbortSignal.timeout(60_000));
    await assert.rejects(list, AccessDenied);
  });
}
