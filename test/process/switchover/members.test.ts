// Closes and reopens real members, under etcd's Go client and beside older programs.

import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { connect } from "node:http2";
import { join } from "node:path";
import { test } from "node:test";
import {
  createMembers,
  lacksHistory,
  type Member,
  quoin,
  released,
  toolFolder,
} from "../../../rigs/members/member.ts";
import { commitOf } from "../../../rigs/releases.ts";
import { until } from "../../../rigs/until.ts";
import { ArchiveClient, quoinpb } from "../../../src/client/archive/index.ts";
import { Client, isEtcdError } from "../../../src/client/index.ts";
import { tempDir } from "../backup/backup-rig.ts";

const { CLOSED, REOPENED } = quoinpb.HandoverPhase;
const threads = ["--quoin-client-threads=1", "--quoin-main-thread-connections=0"];

async function set(member: Member, phase: quoinpb.HandoverPhase, revisionBump = 0) {
  using client = member.client();
  const archive = new ArchiveClient(client);
  const { index } = (await archive.handover(member.endpoint, {})).handover!;
  const request = { set: quoinpb.newHandover({ phase }), after: index, revisionBump };
  return (await archive.handover(member.endpoint, request)).handover!;
}

async function start(stack: AsyncDisposableStack, count: number, flags: readonly string[] = []) {
  const folder = stack.use(await tempDir()).path;
  const members = await createMembers(quoin, folder, count, flags);
  for (const member of members) stack.use(member).start();
  for (const member of members) await member.ready();
  return { folder, members };
}

async function waitClosed(member: Member): Promise<void> {
  await until(
    `${member.name} to refuse reads`,
    async () => {
      const response = await fetch(`${member.endpoint}/readyz`);
      return (await response.text()).includes("is closed");
    },
    120,
  );
}

test("etcd's client keeps its watches and locks through a close, and members agree after kills and a bump", {
  skip: lacksHistory(),
}, async () => {
  await using stack = new AsyncDisposableStack();
  const folder = stack.use(await tempDir()).path;
  const members = (await createMembers(quoin, folder, 3)).map((it) => stack.use(it));
  const [first, second, third] = members as [Member, Member, Member];
  first.start();
  second.start();
  third.start({ program: released(folder, commitOf["0.3"]) });
  for (const member of members) await member.ready();
  await assert.rejects(
    set(first, CLOSED),
    (error) => isEtcdError(error, "MemberTooOld") && error.message.includes("m3 does not support"),
  );
  await third.stop();
  third.start();
  await third.ready();

  const Address = new URL(first.endpoint).host;
  const env = { APPLICATION: JSON.stringify({ Endpoint: Address, Address }) };
  const application = spawn(join(toolFolder("application")!, "application"), { env });
  stack.defer(() => void application.kill("SIGKILL"));
  let output = "";
  for (const stream of [application.stdout, application.stderr])
    stream.on("data", (text) => {
      output += text;
    });
  const exit = once(application, "close");
  await until("the application", () => output.includes("ready"), 120);

  // The client gives up its leases after 30 s without an answer, so no member starts during this pause.
  const closed = await set(second, CLOSED);
  await until("the application to try its watches again", async () => {
    const page = await (await fetch(`${first.endpoint}/metrics`)).text();
    return Number(/"Watch".*"Unavailable"} (\d+)$/m.exec(page)?.[1]) > 8;
  });
  assert.equal((await set(second, REOPENED)).revision, closed.revision);
  application.stdin.end();
  assert.deepEqual(await exit, [0, null], output);

  await set(second, CLOSED);
  await first.stop("SIGKILL");
  first.start();
  await waitClosed(first);
  await waitClosed(third);
  await third.stop();
  const { revision } = await set(second, REOPENED, 1_000_000_000);
  await first.stop("SIGKILL");
  first.start();
  third.start();
  const hashes = new Set<string>();
  for (const member of members) {
    await member.ready();
    using client = member.client();
    const { hash, compactRevision } = await client.maintenance.hashKv(member.endpoint, revision);
    hashes.add(`${hash} ${compactRevision === revision}`);
  }
  assert.match([...hashes].join(), /^\d+ true$/);
});

for (const flags of [[], threads]) {
  test(`clients are sent away, and Follow goes on ${flags.join(" ")}`, async () => {
    await using stack = new AsyncDisposableStack();
    const [member] = (await start(stack, 1, ["--enable-v2", ...flags])).members as [Member];
    const { endpoint } = member;
    const client = stack.use(member.client());
    const archive = new ArchiveClient(client);
    const { applied } = await archive.keep(endpoint, { history: "h" });
    const log = archive.follow(endpoint, { after: applied });
    await log.next();
    const v2Watch = await fetch(`${endpoint}/v2/keys/k?wait=true`);
    const session = async () => {
      const it = stack.adopt(connect(endpoint), (it) => it.destroy());
      await once(it, "remoteSettings");
      return { it, gone: once(it, "goaway") };
    };
    const idle = await session();

    await set(member, CLOSED);
    await idle.gone;
    assert.equal(await v2Watch.text(), "");
    const calls = [
      ["/etcdserverpb.KV/Range", "application/grpc", Buffer.alloc(5)],
      ["/v3/kv/range", "application/json", "{}"],
    ] as const;
    for (const [path, type, body] of calls) {
      const { it, gone } = await session();
      it.request({ ":method": "POST", ":path": path, "content-type": type }).resume().end(body);
      await gone;
    }
    const post = { method: "POST", body: "{}" };
    for (const [path, how] of [
      ["/v2/keys/k", {}],
      ["/v2/keys/k", post],
      ["/v3/kv/put", post],
    ] as const) {
      const response = await fetch(endpoint + path, how);
      assert.match(await response.text(), /is closed/);
      assert.deepEqual([response.status, response.headers.get("connection")], [503, "close"]);
    }
    await assert.rejects(client.kv.put("k", "v"), (error) => isEtcdError(error, "Closed"));

    const { index } = await set(member, REOPENED);
    for await (const { batch } of log) if (batch!.last!.index >= index) break;
    await client.kv.put("k", "v");
  });
}

test("etcd restores a closed cluster's snapshot, and a member that joins it is open", async () => {
  await using stack = new AsyncDisposableStack();
  const { folder, members } = await start(stack, 1);
  const [source] = members as [Member];
  const client = stack.use(source.client());
  await client.kv.put("k", "v");
  await set(source, CLOSED);
  const { revision } = await set(source, REOPENED, 1000);
  await set(source, CLOSED);
  const tools = toolFolder("etcd")!;
  const file = join(folder, "snapshot");
  execFileSync(
    join(tools, "etcdctl"),
    [`--endpoints=${source.endpoint}`, "snapshot", "save", file],
    { stdio: "ignore" },
  );

  const [etcd, joiner] = (await createMembers(quoin, join(folder, "new"), 2)) as [Member, Member];
  const alone = `--initial-cluster=m1=${etcd.peerUrl}`;
  const names = ["--name=m1", alone, `--initial-advertise-peer-urls=${etcd.peerUrl}`];
  execFileSync(
    join(tools, "etcdutl"),
    ["snapshot", "restore", file, `--data-dir=${etcd.dataDir}`, ...names],
    { stdio: "ignore" },
  );
  stack
    .use(etcd)
    .start({ program: { name: "etcd", command: [join(tools, "etcd")] }, flags: [alone] });
  await etcd.ready();
  await stack.use(etcd.client()).cluster.memberAdd([joiner.peerUrl]);
  stack.use(joiner).start({ flags: ["--initial-cluster-state=existing"] });
  await joiner.ready();
  const { header, count } = await stack.use(joiner.client()).kv.get("k");
  assert.deepEqual([header?.revision, count], [revision, 1]);
});

test("the survivor of a closed cluster stays closed when it goes on alone", async () => {
  await using stack = new AsyncDisposableStack();
  const { members } = await start(stack, 3);
  const [survivor] = members as [Member];
  const client = stack.use(survivor.client());
  const { revision } = (await client.kv.put("k", "v")).header!;
  await set(survivor, CLOSED);
  for (const member of members) await member.stop("SIGKILL");

  survivor.start({ flags: ["--force-new-cluster"] });
  await waitClosed(survivor);
  await assert.rejects(client.kv.put("late", ""), (error) => isEtcdError(error, "Closed"));
  await until("the reopening", () => set(survivor, REOPENED));
  assert.equal((await client.kv.put("open", "again")).header?.revision, revision + 1);
});

test("etcd's client watches through both sides, and root can still log in to the closed one", async () => {
  await using stack = new AsyncDisposableStack();
  const [source] = (await start(stack, 1, ["--bcrypt-cost=4", ...threads])).members as [Member];
  const [successor] = (await start(stack, 1, ["--bcrypt-cost=4"])).members as [Member];
  const user = { name: "root", password: "p" };
  const asRoot = ({ endpoint }: Member): Client =>
    stack.use(new Client({ endpoints: [endpoint], user, requestTimeoutMs: 60_000 }));
  for (const { auth, kv } of [source, successor].map(asRoot)) {
    await kv.put("k", "before");
    await auth.userAdd(user.name, user.password);
    await auth.userGrantRole("root", "root");
    await auth.enable();
  }
  await asRoot(successor).kv.put("k", "after");
  await successor.stop();
  const etcdctl = join(toolFolder("etcd")!, "etcdctl");
  const flags = ["--user=root:p", "--dial-timeout=60s", "--command-timeout=60s"];
  const both = `--endpoints=${source.endpoint},${successor.endpoint}`;
  const watchers = Array.from({ length: 8 }, () => {
    const child = spawn(etcdctl, [...flags, both, "watch", "k", "--rev=1"]);
    stack.defer(() => void child.kill("SIGKILL"));
    const watcher = { child, output: "" };
    for (const stream of [child.stdout, child.stderr])
      stream.on("data", (text) => (watcher.output += text));
    return watcher;
  });
  const allShow = async (value: string): Promise<void> => {
    for (const it of watchers) {
      await until(
        value,
        () => it.output.includes(`\n${value}\n`) || it.child.exitCode !== null,
        120,
      );
      assert.equal(it.child.exitCode, null, it.output);
    }
  };
  await allShow("before");
  const set = quoinpb.newHandover({ phase: CLOSED });
  await new ArchiveClient(asRoot(source)).handover(source.endpoint, { set });
  successor.start();
  await allShow("after");
  const users = execFileSync(etcdctl, [...flags, `--endpoints=${source.endpoint}`, "user", "list"]);
  assert.equal(String(users), "root\n");
});
