// Each release saves its own member, before and after a restore, and archives its log if it can.
// Today's code restores that storage, and goes on with it. The latest release also reads ours.

import assert from "node:assert/strict";
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import {
  generateHybridIdentity,
  generateX25519Identity,
  identityToRecipient,
} from "age-encryption";
import { lacksHistory, type Program, quoin, released } from "../../../rigs/members/member.ts";
import { seededRandom } from "../../../rigs/random.ts";
import { latestRelease, releases, releasesFrom } from "../../../rigs/releases.ts";
import type { JobReport } from "../../../src/backup/index.ts";
import { Archiver, startCluster } from "../archive/archiver-rig.ts";
import { newSeed, stateOf, withV2, work } from "../archive/recover-rig.ts";
import { backupsOf, memberOf } from "../command-line/rig.ts";
import { Site } from "../undo/rig.ts";
import { startJobOf, tempDir } from "./backup-rig.ts";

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
    save: async (value: string, keepLast: number, more = ""): Promise<string> => {
      using client = member.client();
      await client.kv.put("key", value);
      const owner = "--cluster=ns/c --lineage=l --backup=ns/b --schedule=ns/s";
      const { manifest, warning } = await run(
        `save --endpoints=${member.endpoint} ${owner} --verify=Checksum --scratch-dir=${scratch} --keep-last=${keepLast} ${more}`,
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
  test(`the storage of ${commit} is restored and pruned`, {
    skip: lacksHistory(),
  }, async () => {
    await using folder = await tempDir();
    const release = released(folder.path, commit);
    await using site = await Site.start(release);
    const old = commandsOf(site, release);
    const own = commandsOf(site, quoin);
    const assertLeft = async (...keys: string[]): Promise<void> =>
      assert.deepEqual((await backupsOf(site)).map(({ key }) => key).sort(), keys.sort());

    const first = await old.save("a", 9);
    await old.restores("a", `--key=${first}`);
    const last = await old.save("b", 9);
    await own.restores("b");
    await own.save("b2", 1);
    const ours = await own.save("c", 1);
    // On the command line, all backups of a replaced cluster stay for a week.
    await assertLeft(first, last, ours);

    if (commit !== latestRelease) return;
    await old.restores("c");
    const ofReplacedLines = [first, last, ours];
    await assertLeft(...ofReplacedLines, await old.save("d", 1));
    await site.member.stop();
    await own.start();
    await assertLeft(...ofReplacedLines, await own.save("e", 1));
  });
}

for (const commit of releasesFrom("0.3")) {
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

/** The flags that encrypt to the key, and those that decrypt with it. */
async function flagsOf(
  identity: string,
  file: string,
): Promise<{ encrypt: string; decrypt: string }> {
  writeFileSync(file, identity, { mode: 0o600 });
  return {
    encrypt: `--encrypt-to=${await identityToRecipient(identity)}`,
    decrypt: `--identity-file=${file}`,
  };
}

/** `undefined` stands for this checkout. */
const directions: readonly (readonly [writer?: string | undefined, reader?: string])[] = [
  ...releasesFrom("0.3").map((commit) => [commit] as const),
  [undefined, latestRelease],
];

for (const [from, to] of directions) {
  test(`${to ?? "this checkout"} restores an encrypted backup and archive of ${from ?? "this checkout"}`, {
    skip: lacksHistory(),
  }, async () => {
    await using folder = await tempDir();
    const writer = from === undefined ? quoin : released(folder.path, from);
    const reader = to === undefined ? quoin : released(folder.path, to);
    const classic = await flagsOf(await generateX25519Identity(), join(folder.path, "classic"));
    const postQuantum = await flagsOf(await generateHybridIdentity(), join(folder.path, "hybrid"));
    for (const { encrypt, decrypt } of [classic, postQuantum]) {
      await using site = await Site.start(writer);
      const key = await commandsOf(site, writer).save("a", 9, encrypt);
      assert.match(key, /\.age$/);
      await commandsOf(site, reader).restores("a", `--key=${key} ${decrypt}`);
    }

    const { encrypt, decrypt } = classic;
    await using cluster = await startCluster(1, withV2, writer);
    await using archiver = new Archiver([...cluster.flags, encrypt], {}, writer.command[1]);
    await archiver.complete();
    await work(cluster, seededRandom(1));
    await archiver.complete();
    const wanted = await stateOf(cluster.members[0]!);
    await archiver.stop("SIGTERM");
    const seed = await newSeed(cluster);
    const flags = [...seed.flags, "--cluster=ns/c", "--revision-bump=0"];
    const restore = (...more: string[]) =>
      startJobOf(reader.command[1]!, {}, "restore", ...flags, ...more).ended;
    assert.notEqual((await restore()).code, 0, "the archive opens without its key");
    const { code, log } = await restore(decrypt);
    assert.equal(code, 0, log);
    await seed.assertHas(wanted);
  });
}
