import assert from "node:assert/strict";
import { test } from "node:test";
import { until } from "../../../rigs/until.ts";
import type { MemberId } from "../../../src/core/types.ts";
import { rpcpb } from "../../../src/proto/index.ts";
import { forwardPromote } from "../../../src/server/cluster/forward-promote.ts";
import { type Member, memberRoutes } from "../../../src/server/index.ts";
import { answer, TestCluster } from "../cluster.ts";
import { tempDir } from "../rig.ts";

/** Turns authentication on. Returns tokens for root and for a user without roles. */
async function withUsers(member: Member): Promise<{ root: string; guest: string }> {
  const ask = (request: Partial<rpcpb.InternalRaftRequest>) =>
    answer<unknown>((reply) => member.proposals.auth(request, reply));
  await ask({ authRoleAdd: { name: "root" } });
  for (const name of ["root", "guest"]) {
    const authUserAdd = rpcpb.newAuthUserAddRequest({ name, hashedPassword: "eA==" });
    await ask({ authUserAdd });
  }
  await ask({ authUserGrantRole: { user: "root", role: "root" } });
  await ask({ authEnable: {} });
  const login = async (name: string): Promise<string> => {
    const simpleToken = member.state.auth.tokens.prefix();
    const applied = await ask({ authenticate: { name, password: "", simpleToken } });
    return (applied as { token: string }).token;
  };
  return { root: await login("root"), guest: await login("guest") };
}

test("only root promotes a learner, through whichever member and on the peer port too", async () => {
  await using dir = await tempDir();
  await using cluster = new TestCluster(dir.path);
  const members = await cluster.form(3);
  const leader = await until("a leader", () => members.find((m) => m.isLeader));
  const follower = members.find((m) => m !== leader) as Member;
  await answer((reply) => leader.membership.add(["http://127.0.0.1:4"], true, reply));
  const learner = await cluster.start(4, [1, 2, 3, 4], "existing");
  const { root, guest } = await withUsers(leader);
  const ask = async (authorization?: string): Promise<string> => {
    const reply = await memberRoutes(leader).promote(learner.id, { authorization });
    return `${reply.status} ${reply.body}`.trim();
  };
  assert.equal(await ask(), "500 etcdserver: user name is empty");
  assert.equal(await ask("nobody's"), "500 etcdserver: invalid auth token");
  assert.equal(await ask(guest), "500 etcdserver: permission denied");

  const promote = (token?: string) => answer((reply) => follower.promote(learner.id, reply, token));
  await assert.rejects(promote(guest), { code: "PermissionDenied" });
  // A certificate cannot be forwarded, so a client without a token must ask the leader.
  await assert.rejects(promote(), { code: "NotLeader" });
  await until("the learner to be in sync", () => promote(root));
  assert.equal(leader.state.cluster.member(learner.id)?.isLearner, false);
});

test("a promotion whose answer was lost counts when the next address tells that it is no learner", async () => {
  await using dir = await tempDir();
  await using cluster = new TestCluster(dir.path);
  const [member] = (await cluster.form(1)) as [Member];
  await answer((reply) => member.membership.add(["http://127.0.0.1:2"], true, reply));
  const [leader, learner] = [false, true].map((is) =>
    member.members().find((m) => m.isLearner === is),
  );
  assert.ok(leader !== undefined && learner !== undefined);
  const notLearner = {
    status: 412,
    body: Buffer.from("membership: can only promote a learner member"),
  };
  const promote = (id: MemberId, lost: readonly string[]) =>
    forwardPromote(member, { ...leader, peerURLs: ["a", "b"] }, id, async (url) => {
      if (lost.includes(url)) throw new Error("no answer");
      return notLearner;
    });
  await promote(learner.id, ["a"]);
  await assert.rejects(promote(learner.id, []), { code: "MemberNotLearner" });
  await assert.rejects(promote(learner.id, ["a", "b"]), { code: "Timeout" });
  // This member was not a learner before the request.
  await assert.rejects(promote(leader.id, ["a"]), { code: "MemberNotLearner" });
});
