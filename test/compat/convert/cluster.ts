// Grows a cluster by learners, and checks that its members agree.

import assert from "node:assert/strict";
import { once } from "node:events";
import { request } from "node:http";
import { json } from "node:stream/consumers";
import type { Member } from "../../../rigs/members/member.ts";
import { until } from "../../../rigs/until.ts";
import type { Client } from "../../../src/client/index.ts";
import type { MemberId } from "../../../src/core/types.ts";
import { readDataDir } from "../../../src/server/boot/data-dir.ts";
import { openRocksEngine } from "../../../src/storage/backend/index.ts";
import { memberPorts } from "../../server/rig.ts";
import { converting, started } from "./rig.ts";

type Connect = (member: Member) => Client;
const anonymous: Connect = (member) => member.client();

/** Returns the ID of the learner, which has caught up. */
export async function addLearner(
  voters: readonly Member[],
  learner: Member,
  change: Parameters<Member["start"]>[0],
  connect = anonymous,
): Promise<MemberId> {
  using client = connect(voters[0]!);
  const { member } = await until("the addition", () =>
    client.cluster.memberAdd([learner.peerUrl], { learner: true }),
  );
  // The learner asks any voter for the members. A linearizable read makes that one know it.
  for (const voter of voters) {
    using each = connect(voter);
    await until("a read", () => each.kv.get("any"));
  }
  await started(learner, change, true);
  return member!.id;
}

/** Asks each voter in turn, because a follower of an early etcd 3.5 forwards no token. */
export async function promote(voters: readonly Member[], id: MemberId, connect = anonymous) {
  let turn = 0;
  await until("the promotion", async () => {
    using client = connect(voters[turn++ % voters.length]!);
    return await client.cluster.memberPromote(id);
  });
}

/** Converts one member after the other. */
export async function swap(
  voters: readonly Member[],
  learners: readonly Member[] = [],
): Promise<void> {
  for (const member of [...voters, ...learners]) {
    await member.stop();
    await started(member, converting, learners.includes(member));
  }
}

/** All have a new write, one hash, and these roles in their lists and in Raft. It stops the members. */
export async function assertOneCluster(
  voters: readonly Member[],
  learners: readonly Member[],
  connect = anonymous,
): Promise<void> {
  const all = [...voters, ...learners];
  using client = connect(voters[0]!);
  const { revision } = (await until("a write", () => client.kv.put("last", "write"))).header!;
  const clusterId = (await client.cluster.memberList()).header!.clusterId.toString(16);
  const hashes = new Set<number>();
  for (const member of all) {
    hashes.add(
      await until(`the hash of ${member.name}`, () => hashOf(member, clusterId, revision)),
    );
  }
  assert.equal(hashes.size, 1);
  await Promise.all(all.map((member) => member.stop("SIGTERM", 60_000)));
  const openEngineReadOnly = (dir: string) => openRocksEngine(dir, { readOnly: true });
  for (const { name, dataDir } of all) {
    const { meta, cluster } = await readDataDir(dataDir, { ...memberPorts(), openEngineReadOnly });
    for (const [role, wanted] of [
      ["voters", voters],
      ["learners", learners],
    ] as const) {
      const listed = cluster.members().filter((it) => it.isLearner === (role === "learners"));
      assert.deepEqual(
        [listed.flatMap((it) => it.peerURLs).sort(), new Set(meta!.confState![role])],
        [wanted.map((it) => it.peerUrl).sort(), new Set(listed.map((it) => it.id))],
        `the ${role} of ${name}`,
      );
    }
  }
}

/** By the peers' route, because a learner refuses HashKV to clients. */
async function hashOf({ peerUrl }: Member, clusterId: string, revision: number): Promise<number> {
  const body = JSON.stringify({ revision });
  const headers = { "X-Etcd-Cluster-ID": clusterId, "Content-Length": body.length };
  const sent = request(`${peerUrl}/members/hashkv`, { headers, agent: false }).end(body);
  const [response] = await once(sent, "response");
  return ((await json(response)) as { hash: number }).hash;
}
