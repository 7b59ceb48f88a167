// Tests how the operator interprets real members that deny it access.

import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, createServer, type Socket } from "node:net";
import { join } from "node:path";
import { test } from "node:test";
import { createMembers, etcd, Member, quoin } from "../../../rigs/members/member.ts";
import { freePorts } from "../../../rigs/network/free-ports.ts";
import { authority, clientTls, leaf, writeMemberTls } from "../../../rigs/tls/certificates.ts";
import { createClock } from "../../../src/io/index.ts";
import { AccessDenied, ClientAdmin, type MemberUser } from "../../../src/operator/etcd/index.ts";
import { runJob, startJobWith, tempDir } from "../backup/backup-rig.ts";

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
      program,
      name: "m1",
      folder: dir.path,
      clientPort,
      peerPort,
      flags,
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

test("a login that waits for a new member's first snapshot does not hide the copy", async () => {
  const snapshotCopy = { step: "receive", doneBytes: 1, totalBytes: 2, seconds: 3 };
  const log = {
    memberID: "a",
    clusterID: "b",
    term: 2,
    lastLogIndex: 0,
    revision: 1,
    snapshotCopy,
  };
  // It serves the page, and never answers gRPC.
  const sockets = new Set<Socket>();
  await using server = createServer((socket) => {
    sockets.add(socket.on("error", () => undefined));
    socket.once("data", (request) => {
      if (!String(request).startsWith("GET")) return;
      socket.end(`HTTP/1.1 200 OK\r\nconnection: close\r\n\r\n${JSON.stringify(log)}`);
    });
  }).listen(0, "127.0.0.1");
  await once(server, "listening");
  using stack = new DisposableStack();
  stack.defer(() => {
    for (const socket of sockets) socket.destroy();
  });
  const admin = stack.adopt(new ClientAdmin(createClock()), (a) => a.close());
  const endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  admin.secure(endpoint, undefined, root);
  const ask = () => admin.status(endpoint, AbortSignal.timeout(60_000));
  assert.deepEqual((await ask()).snapshotCopy, snapshotCopy);
  log.revision = 7;
  await assert.rejects(ask(), { code: "DeadlineExceeded" }, "a member with data may be a voter");
});
