// Folders of real etcd whose log and database disagree on the members.

import assert from "node:assert/strict";
import { renameSync } from "node:fs";
import { type TestContext, test } from "node:test";
import { etcd, type Member } from "../../../rigs/members/member.ts";
import { restoreMember, saveSnapshot } from "../../../rigs/members/snapshots.ts";
import { until } from "../../../rigs/until.ts";
import { addLearner, assertOneCluster, promote, swap } from "./cluster.ts";
import {
  checkConversion,
  converting,
  failedStart,
  filesIn,
  fill,
  membersOf,
  needsEtcd,
  started,
} from "./rig.ts";

const lenient = "--strict-reconfig-check=false";
const listOf = (...members: Member[]): string =>
  `--initial-cluster=${members.map(({ name, peerUrl }) => `${name}=${peerUrl}`)}`;
const joining = "--initial-cluster-state=existing";

const threeOf = async (t: TestContext, tool: string) =>
  (await membersOf(t, etcd(tool)!, 3, () => [lenient])) as [Member, Member, Member];

async function assertRefused(member: Member, advice: RegExp): Promise<void> {
  await member.stop();
  const before = filesIn(member.dataDir);
  const { code, log } = await failedStart(member, converting);
  const check = await checkConversion(member);
  assert.deepEqual([code, check.code !== 0], [80, true], log);
  for (const text of [log, check.output]) assert.match(text, advice);
  assert.deepEqual(filesIn(member.dataDir), before);
}

test("learners within --max-learners count, and one beyond it does not", needsEtcd, async (t) => {
  const [a, b, c] = await threeOf(t, "etcd");
  const flags = [lenient, "--max-learners=2"];
  await started(a, { flags: [...flags, listOf(a)] });
  await addLearner([a], b, { flags: [...flags, joining, listOf(a, b)] });
  const id = await addLearner([a], c, { flags: [...flags, joining] });
  using client = a.client();
  await assert.rejects(client.cluster.memberAdd([a.endpoint], { learner: true }), /too many/);
  await promote([a], id);
  await swap([a, c], [b]);
  await assertOneCluster([a, c], [b]);
});

test("etcd 3.6 has inherited a lost promotion from 3.5", needsEtcd, async (t) => {
  const [a, b] = await threeOf(t, "etcd35-early");
  await started(a, { flags: [lenient, listOf(a)] });
  await promote([a], await addLearner([a], b, { flags: [joining, listOf(a, b)] }));
  await a.stop();
  assert.match((await checkConversion(a)).stdout, /voters .*\blog/);
  await started(a, { program: etcd("etcd36")!, flags: ["--snapshot-count=1"] });
  await fill(a, 3);
  await swap([a, b]);
  await assertOneCluster([a, b], []);
});

/** etcdctl 3.4 leaves the row of `former`, and etcd 3.6 then rejects an addition that the log allows. */
async function withUnclearAddition(t: TestContext, count: number): Promise<[Member, ...Member[]]> {
  const [former, ...members] = await membersOf(t, etcd("etcd35-early")!, count + 1, () => [
    lenient,
  ]);
  const file = `${former.dataDir}.db`;
  await started(former, { flags: [listOf(former)] });
  await fill(former, 1);
  await saveSnapshot(former, file);
  await former.stop();
  for (const member of members) await restoreMember(member, members, file, "etcd34");
  await Promise.all(members.map((member) => started(member)));
  for (const member of members) {
    await until("the version", async () =>
      (await (await fetch(`${member.endpoint}/version`)).text()).includes('"etcdcluster":"3.5.0"'),
    );
    await member.stop();
    await started(member, { program: etcd("etcd36")! });
  }
  using client = members[0]!.client();
  await assert.rejects(client.cluster.memberAdd([former.peerUrl]), /Peer URLs already exists/);
  return members as [Member, ...Member[]];
}

test("a lone member with unclear voters is refused, and the advice works", needsEtcd, async (t) => {
  const [a] = await withUnclearAddition(t, 1);
  await assertRefused(a, /was added; .*member\/snap\/db --skip-hash-check/);
  renameSync(a.dataDir, `${a.dataDir}.aside`);
  await restoreMember(a, [a], `${a.dataDir}.aside/member/snap/db`, "quoin", "--skip-hash-check");
  await started(a, converting);
  using client = a.client();
  assert.equal(await client.kv.getText("/key/0"), "value 0");
  await assertOneCluster([a], []);
});

test("one of three with unclear voters is refused, and the advice works", needsEtcd, async (t) => {
  const [a, b, c] = (await withUnclearAddition(t, 3)) as [Member, Member, Member];
  await assertRefused(a, /was added; .*remove this one/);
  using client = b.client();
  const { id } = (await client.cluster.memberList()).members.find(({ name }) => name === a.name)!;
  await until("the removal", () => client.cluster.memberRemove(id));
  renameSync(a.dataDir, `${a.dataDir}.aside`);
  await promote([b, c], await addLearner([b, c], a, { ...converting, flags: [joining] }));
  await c.stop();
  using own = a.client();
  await until("a write", () => own.kv.put("with", "its vote"));
  assert.equal(await own.kv.getText("/key/0"), "value 0");
});
