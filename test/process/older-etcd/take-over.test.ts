// Replaces the members of a running etcd with Quoin's, one at a time, and takes the way back.

import assert from "node:assert/strict";
import { test } from "node:test";
import { type Member, quoin } from "../../../rigs/members/member.ts";
import { until } from "../../../rigs/until.ts";
import type { LeaseId } from "../../../src/core/types.ts";
import { MixedCluster, releases, needsGo as skip } from "./rig.ts";

const leaseSeconds = 300;
const snapshotsOf = (member: Member): number => member.log().split('"applied snapshot"').length - 1;

for (const [tool, version] of releases) {
  test(`${tool}: three members with a password are taken over`, { skip }, async (t) => {
    const cluster = new MixedCluster(t, tool);
    const [e1, e2, e3] = (await cluster.form(3)) as [Member, Member, Member];
    await cluster.enableAuth();
    const { id: lease } = await cluster.at(e1, (c) => c.lease.grant(leaseSeconds));
    await cluster.at(e1, (c) => c.kv.put("leased", "x", { lease }));
    await cluster.lead(e1);

    const q1 = await cluster.add(quoin);
    await cluster.assertLearnerAgrees(q1, e1);
    assert.equal(snapshotsOf(q1), 0);
    await cluster.promote(q1, e1);
    await cluster.remove(e3, q1);
    await renewEverywhere(cluster, lease);

    // Early releases of 3.5 list q1 as a learner in this snapshot's file.
    await cluster.dropLog();
    await cluster.lead(e1);
    const q2 = await cluster.add(quoin);
    await cluster.assertLearnerAgrees(q2, e1);
    assert.equal(snapshotsOf(q2), 1);
    // They also forward a promotion without its token, so only the leader can be asked.
    await cluster.promote(q2, tool === "etcd35-early" ? e1 : q1);
    await cluster.assertAgreement();

    // An old member misses a removal, gets Quoin's snapshot, and restarts on it.
    await e1.stop("SIGKILL");
    await cluster.lead(q1);
    await cluster.remove(e2, q1);
    await cluster.dropLog();
    const before = snapshotsOf(e1);
    e1.start();
    await cluster.assertAgreement();
    assert.ok(snapshotsOf(e1) > before);
    await e1.stop("SIGKILL");
    e1.start();
    await cluster.lead(q1);
    await renewEverywhere(cluster, lease);

    const q3 = await cluster.add(quoin);
    await cluster.assertLearnerAgrees(q3, e1);
    await cluster.promote(q3, tool === "etcd35-early" ? q1 : e1);
    await cluster.lead(e1);
    await cluster.assertAgreement();
    assert.equal(await cluster.version(), version);
    await cluster.lead(q3);
    await cluster.remove(e1, q3);
    await until("the version to rise", async () => (await cluster.version()) === "3.7.0");
    await renewEverywhere(cluster, lease);
    await cluster.assertAgreement();
  });

  test(`${tool}: empty members join a Quoin leader, and Quoin leaves`, { skip }, async (t) => {
    const cluster = new MixedCluster(t, tool);
    const [e1] = (await cluster.form(1)) as [Member];
    const q = await cluster.add(quoin);
    await cluster.promote(q, e1);
    await cluster.lead(q);
    const e2 = await cluster.add(cluster.etcd);
    await cluster.promote(e2, e1);
    assert.equal(snapshotsOf(e2), 0);

    await cluster.dropLog();
    await cluster.lead(q);
    const e3 = await cluster.add(cluster.etcd, false);
    await cluster.assertAgreement();
    assert.equal(snapshotsOf(e3), 1);

    await cluster.lead(e3);
    await cluster.remove(q, e3);
    await cluster.dropLog();
    await cluster.assertAgreement();
    assert.equal(await cluster.version(), version);
  });
}

test("an install that the next start finishes also corrects 3.5's members", { skip }, async (t) => {
  const cluster = new MixedCluster(t, "etcd35-early");
  const [old] = (await cluster.form(1)) as [Member];
  await cluster.dropLog();
  const crash = { GOFAIL_FAILPOINTS: "applyBeforeOpenSnapshot=panic" };
  const q = await cluster.add(quoin, true, [], crash);
  await until("the crash", () => !q.running);
  q.start();
  await cluster.promote(q, old);
  assert.match(q.log(), /Recovering from snapshot backend/);
  await cluster.assertAgreement();
});

/** Followers forward both requests to the leader. */
async function renewEverywhere(cluster: MixedCluster, id: LeaseId): Promise<void> {
  for (const m of cluster.members) {
    const renewed = await cluster.retry("a renewal", m, (c) => c.lease.keepAliveOnce(id));
    const { ttl, keys } = await cluster.at(m, (c) => c.lease.timeToLive(id, { keys: true }));
    assert.deepEqual([renewed.ttl, keys.length], [leaseSeconds, 1], m.name);
    assert.ok(ttl > leaseSeconds - 5, `${ttl} s are left at ${m.name}`);
  }
}
