// `quoin backup standby` behind a real member and a real archiver.

import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import { join } from "node:path";
import { test } from "node:test";
import { seededRandom } from "../../rigs/random.ts";
import { readCatalogue } from "../../src/backup/archive/store/index.ts";
import { Archiver, startCluster } from "./archiver-rig.ts";
import { startJobWith } from "./backup-rig.ts";
import { newSeed, Standby, save, stateOf, withV2, work } from "./recover-rig.ts";

test("a standby waits for the archive, survives kills, and is promoted once the source has stopped", async () => {
  const random = seededRandom(Date.now());
  await using cluster = await startCluster(1, withV2);
  await using stack = new AsyncDisposableStack();
  const seed = await newSeed(cluster);
  let standby = stack.use(new Standby(cluster, seed.flags));
  await standby.says("no archive", (it) => it.problem?.includes("no archived log"));
  const archiver = stack.use(new Archiver(cluster.flags));
  await standby.says("that it follows", (it) => it.state === "Following");
  for (let kills = 0; kills < 3; kills++) {
    await work(cluster, random);
    await standby[Symbol.asyncDispose]();
    standby = stack.use(new Standby(cluster, seed.flags));
    await work(cluster, random);
    await standby.says("that it follows", (it) => it.state === "Following");
    assert.doesNotMatch(standby.log, /load-base/);
  }
  const { manifest } = await save(cluster);
  await standby.says("a comparison", (it) => it.provenTime === manifest.completionTime);

  standby.ask("yes");
  await standby.says("the bad word", (it) => it.problem?.includes('"yes"'));
  standby.ask("IfSourceStopped");
  await standby.says("that it waits", (it) => it.state === "AwaitingConsent");
  await work(cluster, random);
  const wanted = await stateOf(cluster.members[0]!);
  await standby.says("the last write", (it) => it.revision === wanted.revision);
  await archiver.stop("SIGKILL");
  const { report, log } = await standby.job.ended;
  assert.equal(report?.restored?.revision, wanted.revision, log);
  assert.deepEqual([report.reached?.revision, report.manifest?.lineage], [wanted.revision, "l"]);
  const again = await stack.use(new Standby(cluster, seed.flags)).job.ended;
  assert.deepEqual(again.report?.reached, report.reached);
  await seed.assertHas(wanted);
});

test("a standby reloads after a mismatch and a hole, follows a later history, and needs Force without a storage", async () => {
  const random = seededRandom(2);
  await using cluster = await startCluster(1, withV2);
  await using stack = new AsyncDisposableStack();
  const [member] = cluster.members;
  const archiver = stack.use(new Archiver(cluster.flags));
  const { history } = await archiver.complete();
  const seed = await newSeed(cluster);
  let standby = stack.use(new Standby(cluster, seed.flags));
  await standby.says("that it follows", (it) => it.state === "Following");

  await standby[Symbol.asyncDispose]();
  await work(cluster, random);
  const { manifest } = await save(cluster);
  const path = join(cluster.directory, `${manifest.key}.manifest.json`);
  const hashKV = (manifest.hashKV ^ 1) >>> 0;
  writeFileSync(path, JSON.stringify({ ...JSON.parse(readFileSync(path, "utf8")), hashKV }));
  await archiver.complete();
  standby = stack.use(new Standby(cluster, seed.flags));
  await standby.says(
    "the mismatch",
    (it) => it.state === "Following" && it.problem?.includes("HashKV"),
  );
  assert.match(standby.log, /load-base/);

  await standby[Symbol.asyncDispose]();
  await work(cluster, random);
  const { lastRevision } = await archiver.complete();
  const { segments } = (await readCatalogue(cluster.store)).histories[0]!;
  rmSync(join(cluster.directory, segments.find((it) => it.revision >= lastRevision!)!.key));
  await work(cluster, random);
  await archiver.complete();
  standby = stack.use(new Standby(cluster, seed.flags));
  const { revision } = (await save(cluster)).manifest;
  await standby.says(
    "a state beyond the hole",
    (it) => it.state === "Following" && it.revision === revision,
  );

  await member!.stop();
  rmSync(member!.dataDir, { recursive: true });
  member!.start();
  await member!.ready();
  await work(cluster, random);
  const wanted = await stateOf(member!);
  await standby.says(
    "the new history",
    (it) => it.history !== history && it.revision === wanted.revision,
  );

  await archiver.stop("SIGKILL");
  renameSync(cluster.directory, `${cluster.directory}.away`);
  standby.ask("IfSourceStopped");
  await standby.says("that it waits", (it) => it.problem?.includes("The promotion waits"));
  standby.ask("Force");
  const { report, log } = await standby.job.ended;
  assert.match(report?.message ?? log, /The promotion was forced/);
  await seed.assertHas(wanted);
});

test("Force promotes a restarted standby whose storage never answers", async () => {
  await using cluster = await startCluster(1, withV2);
  await using archiver = new Archiver(cluster.flags);
  await archiver.complete();
  await work(cluster, seededRandom(3));
  const wanted = await stateOf(cluster.members[0]!);
  const seed = await newSeed(cluster);
  await using standby = new Standby(cluster, seed.flags);
  await standby.says("the last write", (it) => it.revision === wanted.revision);
  standby.job.child.kill("SIGTERM");
  assert.equal((await standby.job.ended).report?.reason, "Interrupted");
  standby.ask("Force");
  await using silent = createServer((socket) => socket.on("error", () => undefined).resume());
  await once(silent.listen(0, "127.0.0.1"), "listening");
  const { report, log } = await startJobWith(
    { AWS_ACCESS_KEY_ID: "fake", AWS_SECRET_ACCESS_KEY: "fake", AWS_EC2_METADATA_DISABLED: "true" },
    ...["standby", "--cluster=ns/c", `--promote-file=${join(cluster.folder, "promote")}`],
    ...[
      "--s3-bucket=silent",
      `--s3-endpoint=http://127.0.0.1:${(silent.address() as AddressInfo).port}`,
      "--s3-force-path-style",
      "--s3-region=us-east-1",
    ],
    ...seed.flags.filter((flag) => !flag.startsWith("--directory=")),
  ).ended;
  assert.match(report?.message ?? log, /was forced.*did not answer/);
  await seed.assertHas(wanted);
});
