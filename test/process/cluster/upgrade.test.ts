// Upgrades a cluster of the first and of the latest release member by member, under load. The histories must match at
// every step, and no data may be lost. Upgraded members must reject v2 writes while an old member
// could expose them to v3 clients.

import assert from "node:assert/strict";
import { mkdtempDisposableSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import {
  createMembers,
  lacksHistory,
  Member,
  type Program,
  quoin,
  released,
} from "../../../rigs/members/member.ts";
import { freePorts } from "../../../rigs/network/free-ports.ts";
import { firstRelease, latestRelease, releases } from "../../../rigs/releases.ts";
import { Hopeless, until } from "../../../rigs/until.ts";
import { Client } from "../../../src/client/index.ts";
import { CompareResult } from "../../../src/core/mvcc/index.ts";
import type { Revision } from "../../../src/core/types.ts";
import { v2Prefix } from "../../../src/lib/keys/reserved-keys.ts";
import { rpcpb } from "../../../src/proto/index.ts";

/** Frequent cuts, so that a restarted member may need a snapshot from the other version. */
const flags = ["--snapshot-count=100", "--snapshot-catchup-entries=10"];
const names = ["m1", "m2", "m3"];
const skip = lacksHistory();

for (const commit of [firstRelease, latestRelease]) {
  test(`members of ${commit} are replaced one by one`, { skip }, () => upgradeFrom(commit));
}

async function upgradeFrom(commit: string): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), "quoin-upgrade-"));
  const old = released(folder, commit);
  const ports = await freePorts(6);
  const member = (i: number, program: Program): Member =>
    new Member({
      program,
      name: names[i] as string,
      folder,
      clientPort: ports[i] as number,
      peerPort: ports[3 + i] as number,
      initialCluster: names.map((n, j) => `${n}=http://127.0.0.1:${ports[3 + j]}`).join(","),
      flags: program === quoin ? [...flags, "--enable-v2"] : flags,
    });
  const members = names.map((_, i) => member(i, old));
  const written = new Map<string, string>();
  try {
    for (const m of members) m.start();
    await Promise.all(members.map((m) => m.ready()));
    await write(members[0] as Member, "old", written);
    await sameHistory(members, written);
    for (const i of names.keys()) {
      const other = members[(i + 1) % names.length] as Member;
      const upgraded = member(i, quoin);
      await underLoad(other, `without-${i}/load`, written, async () => {
        await (members[i] as Member).stop("SIGKILL");
        await write(other, `without-${i}`, written);
        members[i] = upgraded;
        upgraded.start();
        await upgraded.ready();
      });
      // Write under both an old and a new leader while the cluster has both.
      await write(upgraded, `with-${i}`, written);
      await upgraded.lead(members);
      await write(other, `led-by-${i}`, written);
      if (commit === firstRelease && i < names.length - 1) await refusesV2Writes(upgraded);
      await sameHistory(members, written);
    }
    await until("the first v2 write", async () => (await setV2(members[0] as Member)).ok);
    for (const { endpoint } of members) {
      const read = async () => (await fetch(`${endpoint}/v2/keys/first?quorum=true`)).text();
      await until(`the v2 key at ${endpoint}`, async () => /"value":"v2"/.test(await read()));
    }
    await sameHistory(members, written);
  } catch (error) {
    for (const m of members) console.error(m.logTail(15));
    throw error;
  } finally {
    await Promise.all(members.map((m) => m[Symbol.asyncDispose]()));
    rmSync(folder, { recursive: true, force: true });
  }
}

for (const commit of releases) {
  test(`the rows and passwords of ${commit} open after a kill`, { skip }, async () => {
    using folder = mkdtempDisposableSync(join(tmpdir(), "quoin-upgrade-"));
    const old = released(folder.path, commit);
    await takeTurns(folder.path, [old, old, quoin]);
  });
}

test("the latest release opens our rows and passwords, and a second upgrade starts", {
  skip,
}, async () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), "quoin-upgrade-"));
  await takeTurns(folder.path, [quoin, released(folder.path, latestRelease), quoin]);
});

/**
 * Runs the programs one after another on one data directory. Each checks the rows and passwords of
 * those before it, and adds its own. The first stops cleanly, so its data is in RocksDB's files. The
 * others are killed.
 */
async function takeTurns(folder: string, programs: readonly Program[]): Promise<void> {
  await using member = (await createMembers(quoin, folder, 1, flags))[0] as Member;
  const written = new Map<string, string>();
  const passwords = new Map<string, string>();
  for (const [turn, program] of programs.entries()) {
    member.start({ program });
    await member.ready();
    using client = member.client();
    for (const [key, value] of written) assert.equal(await client.kv.getText(key), value);
    if (turn === 0) await client.auth.roleAdd("root");
    const user = turn === 0 ? "root" : `user-${turn}`;
    passwords.set(user, `pässword ${turn}`);
    await client.auth.userAdd(user, `pässword ${turn}`);
    await client.auth.userGrantRole(user, "root");
    await client.auth.enable();
    await assertLogins(member, passwords);
    for (let i = 0; i < 30; i++) {
      written.set(`${turn}/${i % 20}`, "v".repeat(i));
      await client.kv.put(`${turn}/${i % 20}`, "v".repeat(i));
    }
    written.delete(`${turn}/0`);
    const { header } = await client.kv.delete(`${turn}/0`);
    await client.kv.compact(header!.revision, { physical: true });
    await member.stop(turn === 0 ? "SIGTERM" : "SIGKILL");
  }
}

/** Only a member with authentication checks a password. Root then turns that off again. */
async function assertLogins(member: Member, passwords: ReadonlyMap<string, string>): Promise<void> {
  const login = (name: string, password: string): Client =>
    new Client({
      endpoints: [member.endpoint],
      requestTimeoutMs: 60_000,
      user: { name, password },
    });
  for (const [name, password] of passwords) {
    using wrong = login(name, "wrong");
    await assert.rejects(wrong.kv.get("key"), /authentication failed/);
    using right = login(name, password);
    await right.kv.get("key");
  }
  using root = login("root", passwords.get("root")!);
  await root.auth.disable();
}

test("v3 keys that the first release stored under v2's prefix are reported, and no request reaches them", {
  skip,
}, async (t) => {
  const folder = mkdtempSync(join(tmpdir(), "quoin-upgrade-"));
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  const [clientPort, peerPort] = (await freePorts(2)) as [number, number];
  const initialCluster = `m1=http://127.0.0.1:${peerPort}`;
  const options = { name: "m1", folder, clientPort, peerPort, initialCluster, flags };
  const keys = [v2Prefix, Buffer.concat([v2Prefix, Buffer.from("x")])];
  await using old = new Member({ ...options, program: released(folder) });
  old.start();
  await old.ready();
  using oldClient = old.client();
  for (const key of [...keys, "last"]) await oldClient.kv.put(key, "old");
  await old.stop("SIGKILL");

  await using member = new Member({ ...options, program: quoin });
  member.start();
  await member.ready();
  await until("the warning", () => /sixteen 0xff bytes.*"keys":2\b/.test(member.logTail(100)));
  using client = member.client();
  using stream = await client.watch.open();
  for (const key of keys) {
    stream.create({ key, startRevision: 1 as Revision });
    assert.deepEqual((await client.kv.get(key)).kvs, []);
    const exists = rpcpb.newCompare({ key, result: CompareResult.Greater });
    assert.equal((await client.kv.txn({ compare: [exists] })).succeeded, false);
    assert.equal((await client.kv.delete(key)).deleted, 0);
  }
  stream.create({ key: Buffer.from("last"), startRevision: 1 as Revision });
  for await (const { events } of stream) {
    if (events.length === 0) continue;
    assert.deepEqual(
      events.map(({ kv }) => String(kv?.key)),
      ["last"],
    );
    break;
  }
});

const setV2 = ({ endpoint }: Member): Promise<Response> =>
  fetch(`${endpoint}/v2/keys/first?value=v2`, { method: "PUT" });

/** Retries on other errors, such as those during an election. */
async function refusesV2Writes(member: Member): Promise<void> {
  await until("the refusal of a v2 write", async () => {
    const response = await setV2(member);
    if (response.ok) throw new Hopeless("a v2 write was accepted beside an old member");
    assert.match(await response.text(), /v2 writes .*every member/);
    return true;
  });
}

/** Writes a mix of puts, updates, single and bulk deletes, leases, users and a compaction. */
async function write(through: Member, prefix: string, written: Map<string, string>) {
  using client = through.client();
  const many = Array.from({ length: 1100 }, (_, i) => `${prefix}/many/${i}`);
  for (let at = 0; at < many.length; at += 100) {
    const success = many.slice(at, at + 100).map((key) => putOf(key, "x"));
    await again(() => client.kv.txn({ success }));
  }
  // This delete takes a new member several turns, but must be one revision on all members.
  await again(() => client.kv.delete(`${prefix}/many/`, { prefix: true }));
  for (let i = 0; i < 40; i++) {
    const key = `${prefix}/${i}`;
    const value = `${i}-`.repeat(i === 7 ? 40_000 : 3);
    await again(() => client.kv.put(key, "before"));
    await again(() => client.kv.put(key, value));
    written.set(key, value);
  }
  const { id } = await again(() => client.lease.grant(9000));
  await again(() => client.kv.put(`${prefix}/leased`, "l", { lease: id }));
  written.set(`${prefix}/leased`, "l");
  await again(() => client.auth.roleAdd(`role-${prefix}`));
  const { header } = await client.kv.get("x");
  await again(() => client.kv.compact((header?.revision ?? 2) - 20, { physical: true }));
}

/** Keeps a put of a new key in flight for as long as `step` runs. */
async function underLoad(
  through: Member,
  prefix: string,
  written: Map<string, string>,
  step: () => Promise<void>,
): Promise<void> {
  using client = through.client();
  await again(() => client.kv.get(prefix));
  let isOver = false;
  const load = async (): Promise<void> => {
    for (let i = 0; !isOver; i++) {
      await again(() => client.kv.put(`${prefix}/${i}`, `${i}`));
      written.set(`${prefix}/${i}`, `${i}`);
    }
  };
  const results = await Promise.allSettled([
    load(),
    step().finally(() => {
      isOver = true;
    }),
  ]);
  for (const result of results) if (result.status === "rejected") throw result.reason;
}

const putOf = (key: string, value: string): rpcpb.RequestOp =>
  rpcpb.newRequestOp({
    requestPut: rpcpb.newPutRequest({ key: Buffer.from(key), value: Buffer.from(value) }),
  });

/** Retries a request, which can be lost in a leader change. */
async function again<T>(request: () => Promise<T>): Promise<T> {
  let result: { readonly value: T } | undefined;
  await until("a write", async () => {
    result = { value: await request() };
    return true;
  });
  return (result as { readonly value: T }).value;
}

async function sameHistory(members: readonly Member[], written: ReadonlyMap<string, string>) {
  const clients = members.map((m) => m.client());
  try {
    const { header } = await (clients[0] as Client).kv.get("x");
    for (const [i, client] of clients.entries()) {
      const { kvs } = await client.kv.get("", { fromKey: true });
      const found = kvs.map(({ key, value }) => [String(key), String(value)]);
      assert.deepEqual(new Map(found as [string, string][]), written, `keys of ${names[i]}`);
      const roles = (await client.auth.roleList()).roles.length;
      assert.equal(roles, new Set([...written.keys()].map((key) => key.split("/")[0])).size);
    }
    const hashes = await Promise.all(
      members.map((m, i) => clients[i]?.maintenance.hashKv(m.endpoint, header?.revision ?? 0)),
    );
    assert.equal(new Set(hashes.map((h) => h?.hash)).size, 1);
  } finally {
    for (const client of clients) client.close();
  }
}
