// The client against a real member: logins, locks and elections across restarts, compactions and aborts.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { Member, quoin } from "../../rigs/members/member.ts";
import { freePorts } from "../../rigs/network/free-ports.ts";
import { launchers } from "../../rigs/programs.ts";
import { until } from "../../rigs/until.ts";
import { Client, Election, Mutex, Session, toText } from "../../src/client/index.ts";

const folder = mkdtempSync(join(tmpdir(), "quoin-client-"));
const user = { name: "root", password: "secret" };
let member: Member;
const connect = (): Client =>
  new Client({
    endpoints: [member.endpoint],
    user,
    requestTimeoutMs: 240_000,
    dialTimeoutMs: 60_000,
  });

before(async () => {
  const [clientPort, peerPort] = (await freePorts(2)) as [number, number];
  const initialCluster = `m=http://127.0.0.1:${peerPort}`;
  const flags = ["--bcrypt-cost=4"];
  member = new Member({
    program: quoin,
    name: "m",
    folder,
    clientPort,
    peerPort,
    initialCluster,
    flags,
  });
  member.start();
  await member.ready();
  using client = connect();
  await client.auth.userAdd(user.name, user.password);
  await client.auth.userGrantRole(user.name, "root");
  await client.auth.enable();
});
after(async () => {
  await member[Symbol.asyncDispose]();
  rmSync(folder, { recursive: true, force: true });
});

test("concurrent first calls share one login", async () => {
  using admin = connect();
  // Each login is one log entry.
  const index = async () => (await admin.maintenance.status(member.endpoint)).raftIndex;
  const first = await index();
  using client = connect();
  await Promise.all(Array.from({ length: 50 }, () => client.kv.get("a")));
  assert.equal((await index()) - first, 1);
});

test("a login outlasts the calls that give up on it", async () => {
  using admin = connect();
  const index = async () => (await admin.maintenance.status(member.endpoint)).raftIndex;
  const first = await index();
  using client = connect();
  await client.kv.get("a");
  client.forgetToken("InvalidAuthToken");
  for (let i = 0; i < 20; i++) {
    const stop = new AbortController();
    const read = client.kv.get("a", { signal: stop.signal });
    // The login is sent by then, and cannot have been answered.
    setImmediate(() => stop.abort());
    await read.catch(() => undefined);
  }
  await until("the second login", async () => (await index()) - first === 2);
  await client.kv.get("a");
  assert.equal((await index()) - first, 2);
});

test("a call that must log in waits for a member that is not up yet", async () => {
  await member.stop("SIGKILL");
  using client = connect();
  const put = client.kv.put("a", "b");
  member.start();
  await put;
});

test("an aborted lock() or campaign() leaves no key behind", async () => {
  using client = connect();
  await using holder = await Session.open(client, 600);
  await using waiter = await Session.open(client, 600);
  await new Mutex(holder, "aborted").lock();
  for (const wait of [
    (signal: AbortSignal) => new Mutex(waiter, "aborted").lock(signal),
    (signal: AbortSignal) => new Election(waiter, "aborted").campaign("v", signal),
  ]) {
    const stop = new AbortController();
    const waiting = wait(stop.signal);
    // By then the transaction is sent and not yet answered.
    setImmediate(() => stop.abort());
    await assert.rejects(waiting, { name: "AbortError" });
    await client.kv.put("after", "the transaction");
    assert.equal((await client.kv.get("aborted/", { prefix: true })).count, 1);
  }
});

test("a candidate and an observer keep waiting after a compaction and a restart", async (t) => {
  using client = connect();
  await using firstSession = await Session.open(client, 600);
  await using secondSession = await Session.open(client, 600);
  const first = new Election(firstSession, "e");
  const second = new Election(secondSession, "e");
  await first.campaign("first");
  const observe = async () => {
    for await (const { kv } of first.observe(t.signal)) if (toText(kv.value) === "second") return;
  };
  const waiting = Promise.all([second.campaign("second"), observe()]);
  await until("both watches", async () =>
    /watcher_total 2$/m.test(await (await fetch(`${member.endpoint}/metrics`)).text()),
  );
  for (const value of "123") await client.kv.put("a", value);
  await client.kv.compact((await client.kv.get("a")).header?.revision ?? 0);
  await member.stop("SIGKILL");
  member.start();
  await client.kv.get("a");
  await first.resign();
  await waiting;
});

test("etcdctl --debug hides the password in --user", () => {
  const args = ["--debug", "--user=root:secret", `--endpoints=${member.endpoint}`, "get", "a"];
  const { stderr } = spawnSync(join(launchers, "etcdctl"), args);
  assert.match(String(stderr), /^ETCDCTL_USER=root:\.\.\.$/m);
});
