// Restores to a point of the archive, and its proof, with a real member and a real archiver.

import assert from "node:assert/strict";
import { cpSync, existsSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { isDeepStrictEqual } from "node:util";
import { generateX25519Identity, identityToRecipient } from "age-encryption";
import { createMembers, type Member, quoin } from "../../../rigs/members/member.ts";
import { seededRandom } from "../../../rigs/random.ts";
import { until } from "../../../rigs/until.ts";
import { readArchive } from "../../../src/backup/archive/index.ts";
import { timeLineOf } from "../../../src/backup/choice/time-line.ts";
import { runJob, startJobOf } from "../backup/backup-rig.ts";
import { type ArchivedCluster, Archiver, startCluster } from "./archiver-rig.ts";
import { type ClusterState, newSeed, save, stateOf, step, withV2, work } from "./recover-rig.ts";

function damage(path: string): void {
  const bytes = readFileSync(path);
  bytes[bytes.length >> 1]! ^= 1;
  writeFileSync(path, bytes);
}

interface Moment {
  readonly state: ClusterState;
  readonly time: string;
}

/** The members' times are exact to 50 ms. So no write comes that close before the moment, and none shares it. */
async function momentOf({ members }: ArchivedCluster): Promise<Moment> {
  const timeMs = Date.now() + 60;
  const state = await stateOf(members[0]!);
  await until("the moment to pass", () => Date.now() > timeMs);
  return { state, time: new Date(timeMs).toISOString() };
}

async function killAndStart(members: readonly Member[], { client }: ArchivedCluster) {
  await Promise.all(members.map((it) => it.stop("SIGKILL")));
  for (const member of members) member.start();
  await Promise.all(members.map((it) => it.ready()));
  await until("the client to connect", () => client.kv.get("key"));
}

test("a random history with kills is restored at random revisions and times", async (t) => {
  const seed = Number(process.env["FUZZ_SEED"] ?? 1);
  t.diagnostic(`FUZZ_SEED=${seed}`);
  const random = seededRandom(seed);
  await using cluster = await startCluster(3, withV2);
  await using stack = new AsyncDisposableStack();
  let archiver = stack.use(new Archiver(cluster.flags));
  const { history } = await archiver.complete();
  const replaceArchiver = async (): Promise<void> => {
    await archiver.stop("SIGKILL");
    archiver = stack.use(new Archiver(cluster.flags));
  };
  const killOne = () => killAndStart([cluster.members[random.below(3)]!], cluster);
  const troubles: (() => Promise<unknown>)[] = [
    ...[replaceArchiver, replaceArchiver, replaceArchiver, killOne, killOne],
    () => killAndStart(cluster.members, cluster),
    () => save(cluster),
  ];
  await cluster.client.kv.put("first", "1");
  const moments = [await momentOf(cluster)];
  /** Those that the last entry has given a new revision. */
  const named = [...moments];
  while (troubles.length > 0) {
    for (let left = 4 + random.below(16); left > 0; left--) {
      await step(cluster, random);
      const moment = await momentOf(cluster);
      if (moment.state.revision > moments.at(-1)!.state.revision) named.push(moment);
      moments.push(moment);
    }
    await troubles.splice(random.below(troubles.length), 1)[0]!();
    moments.push(await momentOf(cluster));
  }
  await cluster.client.kv.put("last", "1");
  assert.equal((await archiver.complete()).history, history);

  const restored = async (flag: string) => {
    const target = await newSeed(cluster);
    const { report, log } = await target.restore("--cluster=ns/c", flag);
    assert.ok(report?.reached, log);
    assert.ok(report.liveBytes !== undefined, log);
    return { state: await target.stateAt(report.reached.revision), ...report.reached };
  };
  for (let left = Number(process.env["RESTORES"] ?? 4); left > 0; left--) {
    const { state } = named[random.below(named.length)]!;
    assert.deepEqual((await restored(`--target-revision=${state.revision}`)).state, state);
    const wanted = moments[random.below(moments.length)]!;
    const { state: found, uncertain } = await restored(`--target-time=${wanted.time}`);
    // Among writes of unknown times, it ends before them.
    const earliest = moments.findLastIndex(({ time }) => time <= (uncertain?.from ?? wanted.time));
    const allowed = moments.slice(Math.max(earliest, 0), moments.indexOf(wanted));
    if (uncertain) t.diagnostic(`${wanted.time} is between ${uncertain.from} and ${uncertain.to}`);
    if (!allowed.some((it) => isDeepStrictEqual(it.state, found)))
      assert.deepEqual(found, wanted.state, `the state of ${wanted.time}`);
  }
});

test("a rerun changes nothing, another base serves, and damage is never skipped", async (t) => {
  const seed = Number(process.env["FUZZ_SEED"] ?? 1);
  t.diagnostic(`FUZZ_SEED=${seed}`);
  const random = seededRandom(seed);
  await using cluster = await startCluster(1, withV2);
  await using archiver = new Archiver(cluster.flags);
  await archiver.complete();
  const moments: Moment[] = [];
  let second = "";
  for (let round = 0; round < 4; round++) {
    await work(cluster, random);
    moments.push(await momentOf(cluster));
    await archiver.complete();
    if (round === 1) second = (await save(cluster)).manifest.key;
  }
  await archiver.stop("SIGKILL");
  const restored = async (wanted: ClusterState, ...flags: string[]) => {
    const target = await newSeed(cluster);
    const { report, log } = await target.restore(...flags);
    assert.equal(report?.reached?.revision, wanted.revision, log);
    const again = (await target.restore(...flags)).report;
    assert.deepEqual([again?.reached, again?.manifest], [report.reached, report.manifest]);
    const other = await target.restore("--cluster=ns/c", "--target-revision=1");
    assert.deepEqual([other.code, other.report?.reason], [3, "AlreadyExists"]);
    await target.assertHas(wanted);
    return report;
  };
  const [first, , third, last] = moments as [Moment, Moment, Moment, Moment];

  const newest = (...flags: string[]) =>
    runJob("newest", `--directory=${cluster.directory}`, "--cluster=ns/c", ...flags);
  const { manifest, point } = (await newest()).report!;
  assert.equal(manifest?.key, second);
  const early = await newest("--target-time=2001-01-01T00:00:00Z");
  assert.deepEqual([early.code, early.report?.reason], [3, "TargetUnavailable"]);

  damage(join(cluster.directory, second));
  const pinned = [`--key=${second}`, `--history=${point!.history}`];
  const report = await restored(last.state, ...pinned, `--target-index=${point!.targetIndex}`);
  assert.notEqual(report.manifest?.key, second);

  const { segments } = (await readArchive(cluster.store)).histories[0]!;
  const segment = segments.find(({ revision }) => revision >= third.state.revision)!;
  const target = await newSeed(cluster);
  const wanted = ["--cluster=ns/c", `--target-revision=${last.state.revision}`];
  damage(join(cluster.directory, segment.key));
  const damaged = (await target.restore(...wanted)).report!;
  assert.equal(damaged.reason, "HashMismatch");
  assert.match(damaged.message, /last time.*restored.* \d{4}/);
  rmSync(join(cluster.directory, segment.key));
  assert.equal((await target.restore("--cluster=ns/c")).report?.reason, "TargetUnavailable");
  assert.ok(!existsSync(join(target.member.dataDir, "member")));
  const bumped = await target.restore(
    ...["--cluster=ns/c", `--target-time=${first.time}`, "--revision-bump=1000"],
  );
  assert.equal(bumped.report?.restored?.revision, first.state.revision + 1000, bumped.log);
});

test("an encrypted archive is proven with a private key, and a tampered one fails the proof", async () => {
  const random = seededRandom(1);
  await using cluster = await startCluster(1, withV2);
  const identity = await generateX25519Identity();
  writeFileSync(join(cluster.folder, "identity"), identity);
  const opening = `--identity-file=${join(cluster.folder, "identity")}`;
  const sealing = `--encrypt-to=${await identityToRecipient(identity)}`;
  await using archiver = new Archiver([...cluster.flags, sealing]);
  await archiver.complete();
  const timeLine = async () => timeLineOf(await readArchive(cluster.store));

  await work(cluster, random);
  assert.match((await save(cluster, sealing, "--verify=Restore")).message, /needs a private key/);
  await work(cluster, random);
  const proven = await save(cluster, sealing, opening, "--verify=Restore");
  assert.match(proven.message, /is proven from revision 1 to/);
  const line = await timeLine();
  assert.deepEqual([line.proven?.from, line.proofProblem], [line.firstRestorableTime, undefined]);

  await work(cluster, random);
  const wanted = await stateOf(cluster.members[0]!);
  const target = await newSeed(cluster);
  const now = ["--cluster=ns/c", `--target-time=${new Date().toISOString()}`];
  const found = await runJob("newest", `--directory=${cluster.directory}`, ...now);
  assert.ok(found.report?.point, found.log);
  assert.equal((await target.restore(...now)).report?.reason, "KeyMissing");
  assert.equal((await target.restore(...now, opening)).code, 0);
  await target.assertHas(wanted);

  // Merging could find the damage first.
  await work(cluster, random);
  await save(cluster, sealing);
  await archiver.complete();
  await archiver.stop("SIGKILL");
  const { segments } = (await readArchive(cluster.store)).histories[0]!;
  const segment = segments.find(({ revision }) => revision >= wanted.revision)!;
  damage(join(cluster.directory, segment.key));
  const failed = await save(cluster, sealing, opening, "--verify=Restore");
  assert.match(failed.message, /verified \(Restore\).*proof .*failed/);
  assert.match((await timeLine()).proofProblem ?? "", /is damaged/);
  const { damagedSegments } = (await readArchive(cluster.store)).histories[0]!;
  assert.equal(damagedSegments[0]?.key, segment.key);
});

test("a backup of a folder that was put back is no base of the history that went on", async () => {
  const random = seededRandom(3);
  await using cluster = await startCluster(1, withV2);
  const member = cluster.members[0]!;
  const restart = async (change: () => void): Promise<void> => {
    await member.stop();
    change();
    member.start();
    await member.ready();
  };
  await using archiver = new Archiver(cluster.flags);
  const { history } = await archiver.complete();
  const copy = join(cluster.folder, "cold-copy");
  await restart(() => cpSync(member.dataDir, copy, { recursive: true }));
  for (let left = 3; left > 0; left--) await work(cluster, random);
  const abandoned = await stateOf(member);
  await archiver.complete();
  await archiver.stop("SIGKILL");
  await restart(() => {
    rmSync(member.dataDir, { recursive: true });
    renameSync(copy, member.dataDir);
  });
  await work(cluster, random);
  const saved = await runJob(
    "save",
    ...cluster.flags,
    "--cluster=ns/c",
    "--lineage=l",
    "--backup=ns/b",
  );
  const { archive, origin } = saved.report!.manifest!;
  assert.deepEqual([archive, origin?.parents], [undefined, [history]]);
  for (const [wanted, ...flags] of [
    [abandoned, `--history=${history}`],
    [await stateOf(member)],
  ] as const) {
    const seed = await newSeed(cluster);
    const { code, log } = await seed.restore("--cluster=ns/c", ...flags);
    assert.equal(code, 0, log);
    await seed.assertHas(wanted);
  }
});

test("members that are restored by hand get one bump, also a late one, and repeat no revision", async () => {
  await using cluster = await startCluster(1);
  await using stack = new AsyncDisposableStack();
  const source = stack.use(new Archiver(cluster.flags));
  await source.complete();
  for (let left = 40; left > 0; left--) await cluster.client.kv.put("key", String(left));
  await source.complete();
  const members = await createMembers(quoin, join(cluster.folder, "new"), 3);
  const initial = members.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join(",");
  const restore = async ({ name, dataDir, peerUrl }: Member): Promise<number | undefined> => {
    const { report } = await runJob(
      ...["restore", `--directory=${cluster.directory}`, "--cluster=ns/c", "--target-revision=3"],
      ...[`--name=${name}`, `--data-dir=${dataDir}`, `--initial-advertise-peer-urls=${peerUrl}`],
      ...[`--initial-cluster=${initial}`, "--initial-cluster-token=again", "--revision-bump=10"],
    );
    return report?.restored?.revision;
  };
  const [first, second, late] = members as [Member, Member, Member];
  const revisions = [await restore(first)];
  await cluster.client.kv.put("key", "grows");
  await source.complete();
  await source.stop("SIGKILL");
  revisions.push(await restore(second));
  for (const member of [first, second]) stack.use(member).start();
  await first.ready();
  const flags = [`--endpoints=${first.endpoint}`, `--directory=${cluster.directory}`];
  await stack.use(new Archiver(flags)).complete();
  revisions.push(await restore(late));
  assert.deepEqual(revisions, Array(3).fill(1_000_000_013));
});

test("a final backup is verified, and does not wait for an archiver that is gone", async () => {
  await using cluster = await startCluster(1);
  await using archiver = new Archiver(cluster.flags);
  await archiver.complete();
  await archiver.stop("SIGTERM");
  await cluster.client.kv.put("late", "1");
  const flags = [...cluster.flags, "--cluster=ns/c", "--lineage=l", "--verify=Restore"];
  const env = { BACKUP_SKIP_PROOF: "true" };
  const { report, log } = await startJobOf(undefined, env, "save", ...flags).ended;
  assert.equal(report?.manifest?.verified?.kind, "Restore", log);
  assert.equal(report.seconds?.["prove-log"], undefined, JSON.stringify(report.seconds));
});
