// Clusters that a Quoin member does not join, and writes that it keeps out of the log.

import assert from "node:assert/strict";
import { test } from "node:test";
import { type Member, quoin } from "../../../rigs/members/member.ts";
import { freePorts } from "../../../rigs/network/free-ports.ts";
import { until } from "../../../rigs/until.ts";
import { Client, op } from "../../../src/client/index.ts";
import { rpcpb } from "../../../src/proto/index.ts";
import { fetchDigest, MixedCluster, needsGo as skip } from "./rig.ts";

async function putV2(member: Member): Promise<void> {
  const answer = await fetch(`${member.endpoint}/v2/keys/_hidden?value=x`, { method: "PUT" });
  assert.equal(answer.status, 201);
}

async function assertRefused(cluster: MixedCluster, reason: RegExp): Promise<void> {
  const [old] = cluster.members as [Member];
  const learner = await cluster.add(quoin);
  for (const isRestart of [false, true]) {
    if (isRestart) learner.start();
    await until("the learner to stop", () => !learner.running);
    assert.equal(await learner.ended(), 80, learner.logTail());
    const last =
      learner
        .log()
        .split("\n")
        .findLast((line) => line.includes('"fatal"')) ?? "";
    assert.match(last, reason);
    assert.match(last, /etcdutl snapshot restore.*quoin util v2-copy/);
  }
  await cluster.remove(learner, old);
  await cluster.at(old, (c) => c.kv.put("still", "works"));
}

test("a learner refuses etcd 3.4", { skip }, async (t) => {
  const cluster = new MixedCluster(t, "etcd34");
  await cluster.form(1);
  await assertRefused(cluster, /etcd 3\.4\b.*join .*3\.5/);
});

test("a learner refuses v2 data, in the log and in a snapshot", { skip }, async (t) => {
  const cluster = new MixedCluster(t, "etcd35");
  const [old] = (await cluster.form(1, ["--enable-v2"])) as [Member];
  await putV2(old);
  await assertRefused(cluster, /data of etcd's v2 API/);
  await cluster.dropLog();
  await assertRefused(cluster, /data of etcd's v2 API/);
  assert.equal((await fetch(`${old.endpoint}/v2/keys/_hidden`)).status, 200);
});

test("v2 reads stop no learner, and v2 writes stop no voter", { skip }, async (t) => {
  const cluster = new MixedCluster(t, "etcd35");
  const [old] = (await cluster.form(1, ["--enable-v2"])) as [Member];
  assert.equal((await fetch(`${old.endpoint}/v2/keys/?quorum=true`)).status, 200);
  const q = await cluster.add(quoin, true, ["--enable-v2"]);
  await cluster.promote(q, old);
  await putV2(old);
  await cluster.assertAgreement();
  assert.match(q.log(), /"error".*save it with `quoin util v2-copy`/);
  const own = await fetch(`${q.endpoint}/v2/keys/own?value=x`, { method: "PUT" });
  assert.match(await own.text(), /v2 writes are refused/);
});

test("a learner shows its digest only to root, and of a revision that it has", {
  skip,
}, async (t) => {
  const cluster = new MixedCluster(t, "etcd36");
  const [old] = (await cluster.form(1)) as [Member];
  await cluster.dropLog();
  await cluster.enableAuth();
  await cluster.at(old, ({ auth }) => auth.userAdd("guest", "guest"));
  const metrics = `http://127.0.0.1:${await freePorts(1)}`;
  const q = await cluster.add(quoin, true, [`--listen-metrics-urls=${metrics}`]);
  await cluster.assertLearnerAgrees(q, old);
  assert.equal((await fetch(`${metrics}/quoin/digest`)).status, 404);
  assert.equal((await fetch(`${q.endpoint}/quoin/digest`)).status, 403);
  for (const name of ["root", "guest"]) {
    assert.equal((await fetchDigest(q, 0, { name, password: "guest" })).status, 403);
  }
  const page = async (revision: string): Promise<string> => {
    const answer = await fetchDigest(q, revision);
    return `${answer.status} ${await answer.text()}`;
  };
  assert.match(await page("2"), /^400 .*compacted/);
  assert.match(await page("9999"), /^400 .*future revision/);
  assert.match(await page("-1"), /^400 .*whole number/);
});

test("what Quoin rejects does not take effect on etcd 3.5", { skip }, async (t) => {
  const cluster = new MixedCluster(t, "etcd35-early");
  const [old] = (await cluster.form(1)) as [Member];
  await cluster.enableAuth();
  const q = await cluster.add(quoin, true, ["--max-learners=2"]);
  await cluster.promote(q, old);
  const put = op.put("split", "x");
  await cluster.at(q, async ({ kv, auth, cluster: members }) => {
    const { revision } = (await kv.put("k", "v")).header!;
    await kv.compact(revision);
    const readAt = (revision: number) => kv.txn({ success: [op.get("k", { revision }), put] });
    await assert.rejects(readAt(revision - 1), /compacted/);
    await assert.rejects(readAt(revision + 9), /future revision/);
    await readAt(revision);
    await auth.userAdd("guest", "guest");
    await auth.roleAdd("backwards");
    await assert.rejects(
      auth.roleGrantPermission("backwards", 0, { key: "b", rangeEnd: "a" }),
      /invalid auth management/,
    );
    await members.memberAdd(["http://127.0.0.1:1"], { learner: true });
    const second = members.memberAdd(["http://127.0.0.1:2"], { learner: true });
    await assert.rejects(second, /too many learner/);
  });
  using guest = new Client({ endpoints: [q.endpoint], user: { name: "guest", password: "guest" } });
  const nested = guest.kv.txn({ success: [op.txn({ success: [put] })] });
  await assert.rejects(nested, /permission denied/);
  const alarm = (action: 1 | 2) =>
    cluster.at(q, (c) => c.maintenance.alarm(rpcpb.newAlarmRequest({ action, alarm: 1 })));
  await alarm(1);
  await assert.rejects(guest.kv.delete("k"), /permission denied/);
  await assert.rejects(guest.auth.userGrantRole("guest", "root"), /permission denied/);
  await alarm(2);
  assert.deepEqual((await cluster.at(old, (c) => c.auth.userGet("guest"))).roles, []);
  await cluster.assertAgreement();
  assert.deepEqual((await cluster.at(old, (c) => c.auth.roleGet("backwards"))).perm, []);
});

test("a member that has not yet applied the end of an alarm takes a write", { skip }, async (t) => {
  const cluster = new MixedCluster(t, "etcd35");
  const [old] = (await cluster.form(2)) as [Member];
  await cluster.enableAuth();
  const q = await cluster.add(quoin);
  await cluster.promote(q, old);
  const alarm = (action: 1 | 2) =>
    cluster.at(old, (c) => c.maintenance.alarm(rpcpb.newAlarmRequest({ action, alarm: 1 })));
  await cluster.at(q, async ({ kv }) => {
    await alarm(1);
    await kv.get("k");
    await assert.rejects(kv.put("k", "v"), /space exceeded/);
    q.signal("SIGSTOP");
    await alarm(2);
    const wake = cluster.revision(old).finally(() => q.signal("SIGCONT"));
    await Promise.all([kv.put("k", "v"), wake]);
  });
});

test("a stored permission without a key grants nothing, as in etcd", { skip }, async (t) => {
  const cluster = new MixedCluster(t, "etcd35-early");
  const [old] = (await cluster.form(1)) as [Member];
  const user = { name: "ann", password: "p" };
  await cluster.at(old, async ({ auth }) => {
    await auth.roleAdd("keyless");
    await auth.roleGrantPermission("keyless", 2, { key: "", rangeEnd: "\0" });
    await auth.userAdd(user.name, user.password);
    await auth.userGrantRole(user.name, "keyless");
  });
  await cluster.dropLog();
  await cluster.promote(await cluster.add(quoin), old);
  await cluster.enableAuth();
  for (const m of cluster.members) {
    assert.equal((await cluster.at(m, (c) => c.auth.roleGet("keyless"))).perm.length, 1);
    using client = new Client({ endpoints: [m.endpoint], user });
    await assert.rejects(client.kv.put("k", "v"), /permission denied/, m.name);
  }
  await cluster.assertAgreement();
});
