// Tests what a member counts for its clients, and the caps, through the API.

import assert from "node:assert/strict";
import { test } from "node:test";
import { until } from "../../rigs/until.ts";
import { Client } from "../../src/client/index.ts";
import { ClientsClient, type usagepb } from "../../src/client/noisy-clients/index.ts";
import { v3electionpb, v3lockpb } from "../../src/proto/index.ts";
import type { Member } from "../../src/server/index.ts";
import { memberOptions, startMember, tempDir } from "../server/rig.ts";
import { Served } from "./rig.ts";

async function serve(stack: AsyncDisposableStack, dir?: string) {
  const member = await startMember(memberOptions(dir ?? stack.use(await tempDir()).path));
  stack.defer(() => member.stop());
  const served = stack.use(await Served.of(member));
  const connect = (user?: { name: string; password: string }): Client =>
    stack.use(new Client({ endpoints: [served.endpoint], ...(user && { user }) }));
  const setCap = async (cap: Partial<usagepb.Cap>): Promise<string[]> =>
    (await new ClientsClient(connect()).caps(cap)).caps.map(({ user }) => user);
  return { member, served, connect, setCap };
}

const reportOf = ({ clients }: Member) => clients.report(900_000);

test("requests, keys, growth, leases and watchers are counted by connection and by prefix", async () => {
  await using stack = new AsyncDisposableStack();
  const { member, connect } = await serve(stack);
  const writer = connect();
  const reader = connect();
  const usedBefore = member.state.backend.meta.logicalBytes;
  for (let i = 0; i < 30; i++) await writer.kv.put(`/registry/pods/prod/p${i}`, "v".repeat(1000));
  const grown = member.state.backend.meta.logicalBytes - usedBefore;
  for (let i = 0; i < 3; i++) await writer.lease.grant(600);
  await reader.kv.get("/registry/pods/", { prefix: true });
  const left = new AbortController();
  const watched = reader.watch
    .watch("/jobs/a/b", { signal: left.signal })
    [Symbol.asyncIterator]()
    .next();
  await until("the watcher", () => member.kv.watches.watcherCount === 1);

  const { clients, prefixes } = reportOf(member);
  const figures = clients.map((it) => [it.requests, it.keys, it.growth, it.leases, it.watchers]);
  assert.deepEqual(figures.sort(), [
    [2, 30, 0, 0, 1],
    [33, 30, grown + 3 * 64, 3, 0],
  ]);
  assert.ok(clients.every(({ address, busyUs }) => /^127.0.0.1:\d+$/.test(address) && busyUs > 0));
  const of = (prefix: string) => prefixes.find((it) => it.prefix === prefix);
  assert.ok((of("/registry/pods/prod/")?.bytesIn ?? 0) > 30_000);
  assert.ok((of("/registry/pods/")?.bytesOut ?? 0) > 30_000);
  assert.deepEqual([of("/jobs/a/")?.watchers, of("")?.leases], [1, 3]);

  left.abort();
  await watched.catch(() => undefined);
  await until("no watcher", () =>
    member.clients.report(1).clients.every((it) => it.watchers === 0),
  );
});

test("with authentication, requests count for their user", async () => {
  await using stack = new AsyncDisposableStack();
  const { member, connect } = await serve(stack);
  const admin = connect();
  for (const name of ["root", "ann"]) {
    await admin.auth.userAdd(name, "p");
    await admin.auth.userGrantRole(name, "root");
  }
  await admin.auth.enable();
  const ann = connect({ name: "ann", password: "p" });
  for (let i = 0; i < 5; i++) await ann.kv.put("a/b", "v");
  assert.equal(reportOf(member).clients.find(({ user }) => user === "ann")?.requests, 5);
  await assert.rejects(new ClientsClient(connect()).caps(), /user name is empty/);
});

test("a user over its cap can still unlock and resign, but deletes no other key that way", async () => {
  await using stack = new AsyncDisposableStack();
  const { member, connect, setCap } = await serve(stack);
  const admin = connect();
  const { id: lease } = await admin.lease.grant(600);
  const lock = `lock/${lease.toString(16)}`;
  const vote = `vote/${lease.toString(16)}`;
  for (const key of ["lock/1", lock, vote]) await admin.kv.put(key, "", { lease });
  const leader = v3electionpb.newLeaderKey({ key: Buffer.from(vote), rev: member.kv.revision });
  await setCap({ user: "root", bytes: 1, reportOnly: true });
  await admin.auth.userAdd("root", "p");
  await admin.auth.userGrantRole("root", "root");
  await admin.auth.enable();
  const user = connect({ name: "root", password: "p" });
  const overCap = (): number => reportOf(member).clients.reduce((sum, it) => sum + it.overCap, 0);
  await until("the cap", async () => (await user.kv.get("lock/1")) && overCap() > 0);
  const before = overCap();
  const unlock = {
    path: "/v3lockpb.Lock/Unlock",
    idempotent: true,
    encode: v3lockpb.encodeUnlockRequest,
    decode: v3lockpb.decodeUnlockResponse,
  };
  const resign = {
    path: "/v3electionpb.Election/Resign",
    idempotent: true,
    encode: v3electionpb.encodeResignRequest,
    decode: v3electionpb.decodeResignResponse,
  };
  await user.call(unlock, { key: Buffer.from(lock) });
  await user.call(resign, { leader });
  assert.deepEqual([overCap(), member.state.lessor.keyCount(lease)], [before, 1]);
  await user.call(unlock, { key: Buffer.from("lock/1") });
  assert.deepEqual([overCap(), member.state.lessor.keyCount(lease)], [before + 1, 0]);
});

test("a Campaign leaves no key if its caller may no longer delete it", async () => {
  await using stack = new AsyncDisposableStack();
  const { member, connect } = await serve(stack);
  const anonymous = connect();
  const first = await anonymous.lease.grant(600);
  const second = await anonymous.lease.grant(600);
  const campaign = {
    path: "/v3electionpb.Election/Campaign",
    idempotent: false,
    encode: v3electionpb.encodeCampaignRequest,
    decode: v3electionpb.decodeCampaignResponse,
  };
  const name = Buffer.from("vote");
  await anonymous.auth.userAdd("root", "p");
  await anonymous.auth.userGrantRole("root", "root");
  await anonymous.call(campaign, { name, value: name, lease: first.id });
  const waiting = anonymous.call(
    campaign,
    { name, value: name, lease: second.id },
    { timeoutMs: 120_000 },
  );
  const refused = assert.rejects(waiting, /user name is empty/);
  await until("the second candidate to wait", () => member.kv.watches.watcherCount === 1);
  await anonymous.auth.enable();
  await connect({ name: "root", password: "p" }).lease.revoke(first.id);
  await refused;
  assert.equal(member.state.lessor.keyCount(second.id), 0);
});

test("caps that are set at once are all kept, are hidden from clients, and outlast a restart", async () => {
  await using dir = await tempDir();
  const users = ["a", "b", "c", "d", "e"];
  {
    await using stack = new AsyncDisposableStack();
    const { setCap, connect } = await serve(stack, dir.path);
    await Promise.all(users.map((user) => setCap({ user, requests: 5 })));
    assert.deepEqual(await setCap({ user: "e" }), users.slice(0, 4));
    assert.equal((await connect().kv.delete("", { prefix: true })).deleted, 0);
    for (const bad of [{ requests: 1 }, { user: "a", busyMs: 1001 }, { user: "u".repeat(257) }]) {
      await assert.rejects(setCap(bad), {
        code: "InvalidArgument",
        message: /\b256 bytes.* 1000 ms/,
      });
    }
  }
  await using stack = new AsyncDisposableStack();
  const { member } = await serve(stack, dir.path);
  await until("the caps", () => member.caps.limiterOf("d") !== undefined);
  assert.equal(member.caps.limiterOf("e"), undefined);
});
