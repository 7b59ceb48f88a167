// An archive of the first release that had one is restored and continued.

import assert from "node:assert/strict";
import { test } from "node:test";
import { lacksHistory, quoin, releasedEntry } from "../../../rigs/members/member.ts";
import { seededRandom } from "../../../rigs/random.ts";
import { commitOf } from "../../../rigs/releases.ts";
import { tempDir } from "../backup/backup-rig.ts";
import { Archiver, startCluster } from "./archiver-rig.ts";
import { newSeed, Standby, save, stateOf, withV2, work } from "./recover-rig.ts";

test("the archive of 0.3 goes on through an upgrade", {
  skip: lacksHistory(),
}, async () => {
  const random = seededRandom(1);
  await using folder = await tempDir();
  const old = releasedEntry(folder.path, commitOf["0.3"]);
  const program = { name: "release", command: [quoin.command[0], old, "server"] as const };
  await using cluster = await startCluster(1, withV2, program);
  const member = cluster.members[0]!;
  const restored = async (...flags: string[]): Promise<string> => {
    const seed = await newSeed(cluster);
    const wanted = await stateOf(member);
    const { report, log } = await seed.restore("--cluster=ns/c", ...flags);
    assert.equal(report?.outcome, "Succeeded", log);
    await seed.assertHas(wanted);
    return report.message;
  };

  await using before = new Archiver(cluster.flags, {}, old);
  const { history } = await before.complete();
  await work(cluster, random);
  await before.complete();
  await before.stop("SIGTERM");
  assert.match(await restored(), /base is unproven/);

  await using archiver = new Archiver(cluster.flags);
  await work(cluster, random);
  assert.equal((await archiver.complete()).history, history, "with the old member");
  const promoted = await newSeed(cluster);
  await using standby = new Standby(cluster, promoted.flags);
  await member.stop();
  member.start({ program: quoin });
  await member.ready();
  await work(cluster, random);
  await save(cluster);
  await work(cluster, random);
  const { completeTime, upkeepProblem, ...status } = await archiver.complete();
  assert.deepEqual([status.history, upkeepProblem], [history, undefined]);
  assert.doesNotMatch(await restored(`--target-time=${completeTime}`), /unproven/);

  const wanted = await stateOf(member);
  await standby.says("the last revision", (it) => (it.revision ?? 0) >= wanted.revision);
  standby.ask("Force");
  await standby.job.ended;
  await promoted.assertHas(wanted);
});
