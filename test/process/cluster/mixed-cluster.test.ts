// Runs two etcd members and one Quoin member as one cluster. Covers writes at every member, Quoin
// as follower and leader, and forwarded leases and snapshots in both directions. HashKV must match.

import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { etcd, Member, quoin } from "../../../rigs/members/member.ts";
import { freePorts } from "../../../rigs/network/free-ports.ts";
import { until } from "../../../rigs/until.ts";
import { Client, isEtcdError, op } from "../../../src/client/index.ts";

const real = etcd();
const skip = real === undefined ? "real etcd needs Go to build" : false;
/** With these flags, a member that misses `many` writes needs a snapshot. */
const flags = ["--snapshot-count=50", "--snapshot-catchup-entries=10"];
const many = 130;

test("a Quoin member and two etcd members are one cluster", {
  skip,
}, async () => {
  const folder = mkdtempSync(join(tmpdir(), "quoin-mixed-"));
  const [e1, e2, q] = await startAll(folder);
  const all = [e1, e2, q];
  try {
    await writeAtEach(all, "first", 30);
    const downgradeOf = async ({ peerUrl }: Member) =>
      (await fetch(`${peerUrl}/downgrade/enabled`)).text();
    assert.equal(await downgradeOf(q), await downgradeOf(e1));
    await sameHash(all);
    await using(q, (client) => client.kv.compact(0, { physical: true }));
    await knowCompactionAtZero(all);

    await q.lead(all);
    await writeAtEach(all, "led", 30);
    await leaseThrough(e1, e2);
    await sameHash(all);

    // An etcd member rejoins a Quoin leader. The leader has restarted, so it has no log before its
    // last cut.
    await e2.stop("SIGKILL");
    await write(e1, "away", many);
    await q.stop();
    q.start();
    await q.ready();
    await q.lead(all);
    e2.start();
    await Promise.all(all.map((m) => m.ready()));
    await sameHash(all);
    assert.match(e2.logTail(1000), /applied snapshot/);
    await knowCompactionAtZero(all);

    // The Quoin member rejoins an etcd leader.
    await q.stop();
    await write(e1, "again", many);
    q.start();
    await q.ready();
    await sameHash(all);
    assert.match(q.logTail(1000), /received and saved database snapshot/);
    await knowCompactionAtZero(all);

    await q.lead(all);
    await promoteThrough(e1, q);
    await e1.lead(all);
    await promoteThrough(q, e1);
    for (const m of all) assert.doesNotMatch(m.logTail(2000), /panic|"level":"fatal"/);
  } catch (error) {
    for (const m of all) console.error(m.logTail(15));
    throw error;
  } finally {
    await Promise.all(all.map((m) => m[Symbol.asyncDispose]()));
  }
  rmSync(folder, { recursive: true, force: true });
});

async function startAll(folder: string): Promise<[Member, Member, Member]> {
  const ports = await freePorts(6);
  const names = ["e1", "e2", "q"];
  const initialCluster = names.map((n, i) => `${n}=http://127.0.0.1:${ports[i]}`).join(",");
  const members = names.map((name, i) => {
    const peerPort = ports[i] as number;
    const clientPort = ports[3 + i] as number;
    const program = name === "q" ? quoin : real!;
    return new Member({ program, name, folder, clientPort, peerPort, initialCluster, flags });
  });
  for (const m of members) m.start();
  await Promise.all(members.map((m) => m.ready()));
  return members as [Member, Member, Member];
}

async function using<T>(member: Member, f: (client: Client) => Promise<T>): Promise<T> {
  const client = member.client();
  try {
    return await f(client);
  } finally {
    client.close();
  }
}

const write = (member: Member, prefix: string, count: number): Promise<void> =>
  using(member, async (client) => {
    for (let i = 0; i < count; i++) {
      // Retry, because a write can be lost in a leader change.
      await until("a write", () => client.kv.put(`${prefix}/${i}`, `value ${i}`));
    }
  });

async function writeAtEach(members: readonly Member[], prefix: string, count: number) {
  for (const m of members) await write(m, `${prefix}/${m.name}`, count / members.length);
}

/** Grants a lease at one follower, then renews and queries it at another. */
async function leaseThrough(a: Member, b: Member): Promise<void> {
  const id = await using(a, async (client) => {
    const { id } = await client.lease.grant(100);
    await client.kv.put("leased", "x", { lease: id });
    return id;
  });
  await using(b, async (client) => {
    assert.equal((await client.lease.keepAliveOnce(id)).ttl, 100);
    const answer = await client.lease.timeToLive(id, { keys: true });
    assert.equal(answer.grantedTtl, 100);
    assert.deepEqual(
      answer.keys.map((k) => Buffer.from(k).toString()),
      ["leased"],
    );
  });
}

/** Checks that a follower forwards a promotion to the leader with the client's token. */
async function promoteThrough(follower: Member, leader: Member): Promise<void> {
  const root = { name: "root", password: "secret" };
  const id = await using(follower, async (client) => {
    const { users } = await client.auth.userList();
    if (!users.includes("root")) {
      await client.auth.userAdd(root.name, root.password);
      await client.auth.userGrantRole(root.name, "root");
    }
    const { header } = await client.maintenance.status(follower.endpoint);
    await client.auth.enable();
    return header!.memberId;
  });
  const client = new Client({ endpoints: [follower.endpoint], user: root });
  try {
    // The leader returns MemberNotLearner only after it has authenticated the caller.
    const refused = (error: unknown): boolean => isEtcdError(error, "MemberNotLearner");
    await assert.rejects(client.cluster.memberPromote(id), refused);
    const path = `${leader.peerUrl}/members/promote/${id}`;
    const answer = await fetch(path, { method: "POST" });
    assert.equal(answer.status, 500);
  } finally {
    await client.auth.disable();
    client.close();
  }
}

/** Only a member that has forgotten the compaction would read at revision -1, and then write. */
async function knowCompactionAtZero(members: readonly Member[]): Promise<void> {
  const success = [op.get("x", { revision: -1 }), op.put("split", "x")];
  for (const m of members) {
    await using(m, async (client) => {
      await assert.rejects(client.kv.txn({ success }), /has been compacted/, m.name);
    });
  }
  for (const m of members) {
    assert.equal((await using(m, (client) => client.kv.get("split"))).count, 0, m.name);
  }
}

async function sameHash(members: readonly Member[]): Promise<void> {
  const revision = await using(members[0] as Member, async (client) => {
    return (await client.kv.get("x")).header?.revision ?? 0;
  });
  const hashes = await Promise.all(
    members.map((m) =>
      using(m, async (client) => {
        // A linearizable read ensures that the member has applied the revision.
        await client.kv.get("x");
        return (await client.maintenance.hashKv(m.endpoint, revision)).hash;
      }),
    ),
  );
  assert.equal(new Set(hashes).size, 1, `hashes ${hashes} at revision ${revision}`);
}
