// Restores to a point of the archive, and its proof, with a real member and a real archiver.

import assert from "node:assert/strict";
import { existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { generateX25519Identity, identityToRecipient } from "age-encryption";
import { seededRandom } from "../../rigs/random.ts";
import { until } from "../../rigs/until.ts";
import { readCatalogue, timeLineOf } from "../../src/backup/archive/store/index.ts";
import { Archiver, startCluster } from "./archiver-rig.ts";
import { runJob } from "./backup-rig.ts";
import { type ClusterState, newSeed, save, stateOf, withV2, work } from "./recover-rig.ts";

function damage(path: string): void {
  const bytes = readFileSync(path);
  bytes[bytes.length >> 1]! ^= 1;
  writeFileSync(path, bytes);
}

test("a random history is restored at its revisions and times, and damage is never skipped", async (t) => {
  const seed = Number(process.env["SEED"] ?? Date.now());
  t.diagnostic(`SEED=${seed}`);
  const random = seededRandom(seed);
  await using cluster = await startCluster(1, withV2);
  await using archiver = new Archiver(cluster.flags);
  await archiver.complete();
  const moments: { readonly state: ClusterState; readonly time: string }[] = [];
  let second = "";
  for (let round = 0; round < 4; round++) {
    await work(cluster, random);
    const state = await stateOf(cluster.members[0]!);
    moments.push({ state, time: new Date().toISOString() });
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
    const another = await target.restore("--cluster=ns/c", "--target-revision=1");
    assert.deepEqual([another.code, another.report?.reason], [3, "AlreadyExists"]);
    await target.assertHas(wanted);
    return report;
  };
  const [first, , third, last] = moments as [Moment, Moment, Moment, Moment];
  type Moment = (typeof moments)[number];
  const [one, other] = [moments[random.below(4)]!, moments[random.below(3)]!];
  await restored(one.state, "--cluster=ns/c", `--target-revision=${one.state.revision}`);
  await restored(other.state, "--cluster=ns/c", `--target-time=${other.time}`);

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

  const { segments } = (await readCatalogue(cluster.store)).histories[0]!;
  const segment = segments.find(({ revision }) => revision >= third.state.revision)!;
  const target = await newSeed(cluster);
  const wanted = ["--cluster=ns/c", `--target-revision=${last.state.revision}`];
  damage(join(cluster.directory, segment.key));
  const damaged = (await target.restore(...wanted)).report!;
  assert.equal(damaged.reason, "HashMismatch");
  assert.match(damaged.message, /last time before it that can be restored is \d{4}/);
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
  const timeLine = async () => timeLineOf(await readCatalogue(cluster.store));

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

  const segment = await until("the last write's segment", async () =>
    (await readCatalogue(cluster.store)).histories[0]!.segments.find(
      ({ revision }) => revision === wanted.revision,
    ),
  );
  damage(join(cluster.directory, segment.key));
  const failed = await save(cluster, sealing, opening, "--verify=Restore");
  assert.match(failed.message, /verified \(Restore\)\. The proof of the archived log failed/);
  assert.match((await timeLine()).proofProblem ?? "", /is damaged/);
});
