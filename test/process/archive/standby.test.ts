// `quoin backup standby` behind a real member and a real archiver.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statfsSync,
  utimesSync,
  writeFileSync,
} from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import { join } from "node:path";
import { test } from "node:test";
import { generateX25519Identity, identityToRecipient } from "age-encryption";
import { mayMount } from "../../../rigs/machine/may-mount.ts";
import type { Member } from "../../../rigs/members/member.ts";
import { seededRandom } from "../../../rigs/random.ts";
import { until } from "../../../rigs/until.ts";
import { readArchive } from "../../../src/backup/archive/index.ts";
import { Client } from "../../../src/client/index.ts";
import { runJob, startJobWith } from "../backup/backup-rig.ts";
import { Archiver, startCluster } from "./archiver-rig.ts";
import { newSeed, Standby, save, stateOf, withV2, work } from "./recover-rig.ts";

test("a standby waits for the archive, survives kills, and is promoted once the source has stopped", async () => {
  const random = seededRandom(Number(process.env["FUZZ_SEED"] ?? 1));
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
  assert.ok(!existsSync(join(cluster.folder, "promote")), "the word is used once");
  const again = await stack.use(new Standby(cluster, seed.flags)).job.ended;
  assert.deepEqual(again.report?.reached, report.reached);
  await seed.assertHas(wanted);
});

test("a request that the source has outlived lapses, and one from before the start promotes after a loss", async () => {
  const random = seededRandom(3);
  await using cluster = await startCluster(1, withV2);
  await using stack = new AsyncDisposableStack();
  const archiver = stack.use(new Archiver(cluster.flags));
  await archiver.complete();
  const seed = await newSeed(cluster);
  const file = join(cluster.folder, "promote");
  const startWithRequest = (ageMs: number): Standby => {
    writeFileSync(file, "IfSourceStopped");
    const time = new Date(Date.now() - ageMs);
    utimesSync(file, time, time);
    return stack.use(new Standby(cluster, seed.flags));
  };
  const followWrites = async (standby: Standby): Promise<void> => {
    await standby.says("its data", (it) => it.state !== "Loading" && it.revision);
    await work(cluster, random);
    const { revision } = await stateOf(cluster.members[0]!);
    await standby.says("the last write", (it) => it.revision === revision);
  };

  // A standby that is stopped beside a live source leaves no request for the next one.
  const stopped = startWithRequest(0);
  await followWrites(stopped);
  await followWrites(stopped);
  assert.ok(existsSync(file), "a new request waits for the source to stop");
  stopped.job.child.kill("SIGTERM");
  await stopped.job.ended;
  assert.ok(!existsSync(file), stopped.log);

  const waiting = startWithRequest(3_600_000);
  await followWrites(waiting);
  await until("the request to lapse", () => !existsSync(file));
  await archiver.stop("SIGKILL");
  await waiting.says("a silent source", (it) => it.source === "Silent" && it.state === "Following");
  assert.match(waiting.log, /lapsed.*write IfSourceStopped/);
  await waiting[Symbol.asyncDispose]();

  const { report, log } = await startWithRequest(3_600_000).job.ended;
  assert.equal(report?.outcome, "Succeeded", log);
  await seed.assertHas(await stateOf(cluster.members[0]!));
});

test("a standby reloads after a mismatch and a hole, follows an emptied source only when told, and needs Force without a storage", async () => {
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
  const { segments } = (await readArchive(cluster.store)).histories[0]!;
  rmSync(join(cluster.directory, segments.find((it) => it.revision >= lastRevision!)!.key));
  await work(cluster, random);
  await archiver.complete();
  standby = stack.use(new Standby(cluster, seed.flags));
  await standby.says("the log beyond the hole", (it) => it.lacks?.includes("up to revision"));
  const { revision } = (await save(cluster)).manifest;
  await standby.says(
    "a state beyond the hole",
    (it) => it.state === "Following" && !it.lacks && it.revision === revision,
  );

  await member!.stop();
  rmSync(member!.dataDir, { recursive: true });
  member!.start();
  await member!.ready();
  await work(cluster, random);
  const wanted = await stateOf(member!);
  const emptied = await archiver.says(
    "the new history",
    (it) => it.state === "Archiving" && it.history !== history,
  );
  const flag = `--history=${emptied.history}`;
  const kept = await standby.says(
    "the emptied source",
    (it) => it.problem?.includes(flag) && it.source === "Silent",
  );
  assert.deepEqual([kept.history, kept.revision], [history, revision]);
  await standby[Symbol.asyncDispose]();
  standby = stack.use(new Standby(cluster, [...seed.flags, flag]));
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
  assert.match(report?.warning ?? log, /The promotion was forced/);
  await seed.assertHas(wanted);
});

test("a standby follows restores of its source, and no bump repeats a revision", async () => {
  const random = seededRandom(4);
  await using cluster = await startCluster(1, withV2);
  await using archiver = new Archiver(cluster.flags);
  const member = cluster.members[0]!;
  const bump = "--revision-bump=1000000";
  await archiver.complete();
  await work(cluster, random);
  const { revision: target } = await stateOf(member);
  await work(cluster, random);
  const seed = await newSeed(cluster);
  await using standby = new Standby(cluster, [...seed.flags, bump]);
  await standby.says("that it follows", (it) => it.state === "Following");
  let seen = 0;
  for (const token of ["second", "third"]) {
    await member.stop();
    rmSync(member.dataDir, { recursive: true });
    const { report, log } = await runJob(
      ...["restore", `--directory=${cluster.directory}`, "--cluster=ns/c", bump],
      ...[`--target-revision=${target}`, `--data-dir=${member.dataDir}`, `--name=${member.name}`],
      ...[`--initial-cluster=${member.name}=${member.peerUrl}`, `--initial-cluster-token=${token}`],
      `--initial-advertise-peer-urls=${member.peerUrl}`,
    );
    assert.equal(report?.restored?.revision, (seen || target) + 1_000_000, log);
    member.start();
    await member.ready();
    await work(cluster, random);
    seen = (await stateOf(member)).revision;
    await standby.says("the restored source", (it) => it.revision === seen);
  }
  const { manifest } = await save(cluster);
  await standby.says("a comparison", (it) => it.provenTime === manifest.completionTime);
  standby.ask("Force");
  const { report, log } = await standby.job.ended;
  assert.equal(report?.restored?.revision, seen + 1_000_000, log);
});

test("a standby of an encrypted archive with passwords is killed at each step, and reads no rows", async () => {
  await using cluster = await startCluster(1);
  await using stack = new AsyncDisposableStack();
  const identity = await generateX25519Identity();
  writeFileSync(join(cluster.folder, "identity"), identity);
  const { auth } = cluster.client;
  await auth.userAdd("root", "old");
  await auth.userGrantRole("root", "root");
  await auth.enable();
  const sealing = `--encrypt-to=${await identityToRecipient(identity)}`;
  const login = { BACKUP_USER: "root", BACKUP_PASSWORD: "old" };
  const archiver = stack.use(new Archiver([...cluster.flags, sealing], login));
  await archiver.complete();
  const clientOf = ({ endpoint }: Member, name: string, password: string): Client =>
    stack.use(new Client({ endpoints: [endpoint], user: { name, password } }));
  const root = clientOf(cluster.members[0]!, "root", "old");
  await root.auth.userAdd("app", "secret");
  await root.auth.userGrantRole("app", "root");
  const { revision } = (await root.kv.put("key", "value")).header!;
  await archiver.complete();

  const seed = await newSeed(cluster);
  const keyless = await stack.use(new Standby(cluster, seed.flags)).job.ended;
  assert.equal(keyless.report?.reason, "KeyMissing", keyless.log);
  const opening = `--identity-file=${join(cluster.folder, "identity")}`;
  const BACKUP_ACCESS = JSON.stringify({ rootUsers: [], enable: false });
  const start = (env = {}): Standby =>
    stack.use(
      new Standby(cluster, [...seed.flags, opening, "--revision-bump=1000"], {
        BACKUP_ACCESS,
        ...env,
      }),
    );
  await start().killedAt(/"load-base"/);
  await start().killedAt(/step done.*"load-base"/);
  const lockedOut = start();
  await lockedOut.says("the missing password", (it) => it.problem?.includes("would fail"));
  lockedOut.ask("Force");
  assert.equal((await lockedOut.job.ended).report?.reason, "InvalidConfig");
  const own = { ...login, BACKUP_PASSWORD: "new" };
  await start(own).killedAt(/"finish"/);
  await start(own).killedAt(/step done.*"finish"|^$/);
  const { report, log } = await start(own).job.ended;
  assert.deepEqual([report?.reached?.revision, report?.manifest?.lineage], [revision, "l"], log);
  assert.deepEqual(readdirSync(seed.member.dataDir), ["member"]);

  stack.use(seed.member).start();
  const app = clientOf(seed.member, "app", "secret");
  const { kvs, header } = await until("a login", () => app.kv.get("key"));
  assert.deepEqual(
    [String(Buffer.from(kvs[0]!.value)), header?.revision],
    ["value", revision + 1000],
  );
  await clientOf(seed.member, "root", "new").kv.put("key", "again");
  assert.match(seed.member.log(), /loaded the key index from its checkpoint.*"later-rows":0/);
});

test("a standby on a full volume ends, and goes on once there is space", async (t) => {
  if (!mayMount()) return t.skip("needs the right to mount a tmpfs");
  await using cluster = await startCluster(1, withV2);
  await using stack = new AsyncDisposableStack();
  const archiver = stack.use(new Archiver(cluster.flags));
  await archiver.complete();
  const seed = await newSeed(cluster);
  const { dataDir } = seed.member;
  mkdirSync(dataDir, { recursive: true });
  execFileSync("mount", ["-t", "tmpfs", "-o", "size=400m", "tmpfs", dataDir]);
  stack.defer(() => void execFileSync("umount", ["-l", dataDir]));
  const first = stack.use(new Standby(cluster, seed.flags));
  await first.says("that it follows", (it) => it.state === "Following");
  const { blocks, bfree, bsize } = statfsSync(dataDir);
  execFileSync("mount", ["-o", `remount,size=${(blocks - bfree + 4) * bsize}`, dataDir]);
  for (let left = 20; left > 0; left--)
    await cluster.client.kv.put(`large${left}`, randomBytes(100_000));
  await work(cluster, seededRandom(5));
  const wanted = await stateOf(cluster.members[0]!);
  const full = await first.job.ended;
  assert.equal(full.report?.reason, "NotEnoughSpace", full.log);
  const stillFull = await stack.use(new Standby(cluster, seed.flags)).job.ended;
  assert.equal(stillFull.report?.reason, "NotEnoughSpace", stillFull.log);

  execFileSync("mount", ["-o", "remount,size=400m", dataDir]);
  await archiver.complete();
  first.ask("Force");
  const { code, log } = await stack.use(new Standby(cluster, seed.flags)).job.ended;
  assert.equal(code, 0, log);
  assert.doesNotMatch(log, /load-base/);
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
      "--other-side=dr/c",
      "--s3-bucket=silent",
      `--s3-endpoint=http://127.0.0.1:${(silent.address() as AddressInfo).port}`,
      "--s3-force-path-style",
      "--s3-region=us-east-1",
    ],
    ...seed.flags.filter((flag) => !flag.startsWith("--directory=")),
  ).ended;
  assert.match(report?.message ?? log, /was forced.*did not answer/);
  assert.equal(report?.message.match(/did not answer/g)?.length, 1, report?.message);
  await seed.assertHas(wanted);
});
