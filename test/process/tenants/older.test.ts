// Quotas beside software that does not know them: etcd, and the last release before them.

import assert from "node:assert/strict";
import { join } from "node:path";
import { after, test } from "node:test";
import { execute } from "../../../rigs/commands.ts";
import {
  etcd,
  lacksHistory,
  Member,
  type Program,
  quoin,
  releasedEntry,
  toolFolder,
} from "../../../rigs/members/member.ts";
import { freePorts } from "../../../rigs/network/free-ports.ts";
import { commitOf } from "../../../rigs/releases.ts";
import { until } from "../../../rigs/until.ts";
import { type ArchivedCluster, Archiver, startCluster } from "../archive/archiver-rig.ts";
import { newSeed, Standby, stateOf, withV2 } from "../archive/recover-rig.ts";
import { tempDir } from "../backup/backup-rig.ts";
import { runQuoin } from "../top/rig.ts";
import { assertFull, fill, quota, restart } from "./rig.ts";

const realEtcd = etcd();
const skip = lacksHistory() || (realEtcd === undefined && "needs Go");
const folder = await tempDir();
after(() => folder[Symbol.asyncDispose]());
const oldEntry = skip ? "" : releasedEntry(folder.path, commitOf["0.3"]);
const old: Program = { name: "release", command: [quoin.command[0], oldEntry, "server"] };

async function addLearner(folder: string, first: Member, program: Program) {
  const [clientPort, peerPort] = (await freePorts(2)) as [number, number];
  const { name } = program;
  const initialCluster = `m1=${first.peerUrl},${name}=http://127.0.0.1:${peerPort}`;
  const flags = ["--initial-cluster-state=existing"];
  const member = new Member({ program, name, folder, clientPort, peerPort, initialCluster, flags });
  using client = first.client();
  const added = await client.cluster.memberAdd([member.peerUrl], { learner: true });
  member.start();
  return Object.assign(member, { id: added.member!.id });
}

const logs = (member: Member, pattern: RegExp): Promise<unknown> =>
  until(`${member.name} to log ${pattern}`, () => pattern.test(member.log()), 120);

test("the first quota waits for the upgrade, and counts old keys", {
  skip,
}, async () => {
  await using cluster = await startCluster(2, [], old);
  const [m1, m2] = cluster.members as [Member, Member];
  await cluster.client.kv.put("/t/a/old", "x".repeat(92));
  assert.match(await quota(m1, "list", 1), /no quotas.* etcd/);
  await restart(m1, { program: quoin });
  assert.match(await quota(m1, "set /t/a/ --bytes=100", 1), /member m2 does not support/);
  await restart(m2, { program: quoin });
  assert.match(await quota(m1, "set /t/a/ --bytes=100"), /^100% +100 B +100 B +1 /m);
  await assertFull(m2);
});

test("a joining member of etcd is refused", { skip }, async () => {
  await using cluster = await startCluster(1);
  const first = cluster.members[0]!;
  await fill(first);
  await using learner = await addLearner(cluster.folder, first, realEtcd!);
  await logs(first, /rejected a request of a peer: the cluster has quotas/);
  await logs(first, /ignored by remote peer due to server version incompatibility.*has quotas/);
  await assert.rejects(cluster.client.cluster.memberPromote(learner.id), /in sync with leader/);
});

test("etcd restores a snapshot without its quotas, and a Quoin that joins it has none", {
  skip,
}, async () => {
  await using cluster = await startCluster(1);
  await fill(cluster.members[0]!);
  const file = join(cluster.folder, "snapshot.db");
  await runQuoin(["ctl", "snapshot", "save", file, cluster.flags[0]!], {});
  const seed = await newSeed(cluster);
  const restored = await execute([
    join(toolFolder("etcd")!, "etcdutl"),
    "snapshot",
    "restore",
    file,
    ...seed.flags.slice(1),
  ]);
  assert.equal(restored.code, 0, restored.output);
  await using first = seed.member;
  await restart(first, { program: realEtcd!, flags: [] });
  await using joined = await addLearner(cluster.folder, first, quoin);
  using client = first.client();
  await until("the promotion", () => client.cluster.memberPromote(joined.id), 120);
  await joined.ready();
  using through = joined.client();
  await through.kv.put("/t/a/more", "x".repeat(1000));
  assert.match(await quota(joined, "set /t/a/ --keys=1", 1), /member m1 does not support/);
});

test("the members refuse an older archiver, and restores and standbys decide as the members did", {
  skip,
}, async () => {
  await using cluster: ArchivedCluster = await startCluster(1, withV2);
  const member = cluster.members[0]!;
  await using before = new Archiver(cluster.flags, {}, oldEntry);
  const { history } = await before.complete();
  await fill(member);
  await until(
    "the old archiver's refusal",
    () => /its archiver needs Quoin 0.8/.test(before.log),
    90,
  );
  await before.stop("SIGTERM");
  await using archiver = new Archiver(cluster.flags);
  await cluster.client.kv.put("last", "1");
  assert.equal((await archiver.complete()).history, history);

  const wanted = await stateOf(member);
  const restored = await newSeed(cluster);
  const promoted = await newSeed(cluster);
  assert.equal((await restored.restore("--cluster=ns/c")).code, 0);
  await using standby = new Standby(cluster, promoted.flags);
  await standby.says("the last revision", (it) => (it.revision ?? 0) >= wanted.revision);
  standby.ask("Force");
  await standby.job.ended;
  for (const seed of [restored, promoted]) {
    await seed.assertHas(wanted);
    await using running = seed.member;
    await restart(running);
    await assertFull(running);
  }
});
