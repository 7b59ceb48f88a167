import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { until } from "../../../rigs/until.ts";
import { rpcpb } from "../../../src/proto/index.ts";
import { exitCodeOf } from "../../../src/server/index.ts";
import { answer, TestCluster } from "../cluster.ts";
import { memberPorts, tempDir } from "../rig.ts";

test("a member refuses to join a cluster of a later version, until that is downgraded", async () => {
  await using dir = await tempDir();
  await using cluster = new TestCluster(dir.path);
  const [leader] = await cluster.form(1);
  assert(leader);
  const setVersion = (ver: string) => {
    const request = rpcpb.newInternalRaftRequest({ clusterVersionSet: { ver } });
    return answer((reply) => leader.proposals.propose(request, reply));
  };
  await setVersion("3.8.0");
  await answer((reply) => leader.membership.add(["http://127.0.0.1:2"], true, reply));
  await assert.rejects(cluster.start(2, [1, 2], "existing"), (error: Error) => {
    assert.match(error.message, /cluster version 3\.8\.0, and this member supports 3\.5 to 3\.7/);
    assert.equal(exitCodeOf(error), 1);
    return true;
  });
  assert.equal(await memberPorts().disk.exists(join(dir.path, "m2", "member")), false);
  await setVersion("3.7.0");
  const learner = await cluster.start(2, [1, 2], "existing");
  await until("the learner is ready", () => learner.isPublished);
});

test("a member joins a Quoin that still has the version of a restored snapshot of etcd 3.4", async () => {
  await using dir = await tempDir();
  await using cluster = new TestCluster(dir.path);
  const [leader] = await cluster.form(1);
  assert(leader);
  await answer((reply) => leader.membership.add(["http://127.0.0.1:2"], true, reply));
  const request = rpcpb.newInternalRaftRequest({ clusterVersionSet: { ver: "3.4.0" } });
  await answer((reply) => leader.proposals.propose(request, reply));
  const learner = await cluster.start(2, [1, 2], "existing");
  await until("the learner is ready", () => learner.isPublished);
});
