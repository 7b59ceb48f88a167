// Each release saves its own member, before and after a restore, and archives its log if it can.
// Today's code restores that storage, and goes on with it.

import assert from "node:assert/strict";
import { rmSync } from "node:fs";
import { test } from "node:test";
import { lacksHistory, type Program, quoin, released } from "../../../rigs/members/member.ts";
import { seededRandom } from "../../../rigs/random.ts";
import { archiveRelease, releaseBeforeIds, releases } from "../../../rigs/releases.ts";
import type { JobReport } from "../../../src/backup/index.ts";
import { Archiver, startCluster } from "../archive/archiver-rig.ts";
import { newSeed, stateOf, withV2, work } from "../archive/recover-rig.ts";
import { backupsOf, memberOf, reportOf } from "../command-line/rig.ts";
import { Site } from "../undo/rig.ts";
import { tempDir } from "./backup-rig.ts";

/** Command lines that every release understands, as its operator wrote them. */
function commandsOf(site: Site, program: Program) {
  const { member, folder, scratch } = site;
  const run = async (line: string): Promise<JobReport> => {
    const tool = program.command.slice(0, 2).join(" ");
    return JSON.parse(
      (await site.run(`${tool} backup ${line} --directory=${folder}/backups`)).stdout,
    );
  };
  const start = async (): Promise<void> => {
    member.start({ program });
    await member.ready();
  };
  return {
    start,
    save: async (value: string, keepLast: number): Promise<string> => {
      using client = member.client();
      await client.kv.put("key", value);
      const owner = "--cluster=ns/c --lineage=l --backup=ns/b --schedule=ns/s";
      const { manifest, warning } = await run(
        `save --endpoints=${member.endpoint} ${owner} --verify=Checksum --scratch-dir=${scratch} --keep-last=${keepLast}`,
      );
      assert.equal(warning, undefined);
      return manifest!.key;
    },
    restores: async (value: string, source = "--cluster=ns/c"): Promise<void> => {
      await member.stop();
      rmSync(member.dataDir, { recursive: true });
      const { warning } = await run(
        `restore ${source} ${memberOf(site)} --initial-cluster-token=${value} --revision-bump=1000000000`,
      );
      await start();
      using client = member.client();
      const { kvs } = await client.kv.get("key");
      assert.deepEqual([Buffer.from(kvs[0]!.value).toString(), warning], [value, undefined]);
    },
  };
}

for (const commit of releases) {
  test(`the storage of ${commit} is restored and pruned, and that release goes on with ours`, {
    skip: lacksHistory(),
  }, async () => {
    await using folder = await tempDir();
    const release = released(folder.path, commit);
    await using site = await Site.start(release);
    const old = commandsOf(site, release);
    const own = commandsOf(site, quoin);
    const assertLeft = async (...keys: string[]): Promise<void> =>
      assert.deepEqual((await backupsOf(site)).map(({ key }) => key).sort(), keys.sort());

    // With IDs, each restore begins a line, and the last backup of a replaced line stays for a week.
    const hasIds = releases.indexOf(commit) > releases.indexOf(releaseBeforeIds);

    const first = await old.save("a", 9);
    await old.restores("a", `--key=${first}`);
    const last = await old.save("b", 9);
    await own.restores("b");
    const ours = await own.save("c", 1);
    await assertLeft(...(hasIds ? [first] : []), last, ours);

    // The first two releases restore only by key.
    await old.restores("c", releases.indexOf(commit) < 2 ? `--key=${ours}` : undefined);
    // Releases before 0.4 prune no backup that has an origin, because they do not know that field.
    if (releases.indexOf(commit) < 3) await reportOf(site, "delete", `--key=${ours} --lineage=l`);
    const ofReplacedLines = hasIds ? [first, last, ours] : [];
    await assertLeft(...ofReplacedLines, await old.save("d", 1));
    await site.member.stop();
    await own.start();
    await assertLeft(...ofReplacedLines, await own.save("e", 1));
  });
}

for (const commit of releases.slice(releases.indexOf(archiveRelease))) {
  test(`the archive of ${commit} is restored to its end and to an earlier time`, {
    skip: lacksHistory(),
  }, async () => {
    const random = seededRandom(1);
    await using folder = await tempDir();
    const release = released(folder.path, commit);
    await using cluster = await startCluster(1, withV2, release);
    await using archiver = new Archiver(cluster.flags, {}, release.command[1]);
    // The base is stored now, so only the log has the writes below.
    await archiver.complete();
    await work(cluster, random);
    const { completeTime } = await archiver.complete();
    const earlier = await stateOf(cluster.members[0]!);
    await work(cluster, random);
    await archiver.complete();
    const newest = await stateOf(cluster.members[0]!);
    await archiver.stop("SIGTERM");

    for (const [wanted, ...target] of [
      [newest],
      [earlier, `--target-time=${completeTime}`],
    ] as const) {
      const seed = await newSeed(cluster);
      const { report, log } = await seed.restore("--cluster=ns/c", ...target);
      assert.equal(report?.outcome, "Succeeded", log);
      await seed.assertHas(wanted);
    }
  });
}
