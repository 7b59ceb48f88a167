// `newest --survey` beside real writers, and the restores that take its heads.

import assert from "node:assert/strict";
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { generateX25519Identity, identityToRecipient } from "age-encryption";
import { lacksHistory, released } from "../../../rigs/members/member.ts";
import { seededRandom } from "../../../rigs/random.ts";
import { latestRelease } from "../../../rigs/releases.ts";
import { until } from "../../../rigs/until.ts";
import { mergeSegments, readArchive } from "../../../src/backup/archive/index.ts";
import { covers, type JobReport, markOf, type StoredHead } from "../../../src/backup/index.ts";
import { type ArchivedCluster, Archiver, startCluster } from "../archive/archiver-rig.ts";
import { newSeed, stateOf, withV2, work } from "../archive/recover-rig.ts";
import { type EndedJob, filesBelow, startJobOf, startJobWith, tempDir } from "./backup-rig.ts";

const schedule = "--schedule=ns/nightly";
const at = (site: string) => ({ BACKUP_SITE: site });

async function succeeded(job: Promise<EndedJob>): Promise<JobReport> {
  const { report, log } = await job;
  assert.equal(report?.outcome, "Succeeded", report?.message ?? log);
  return report;
}

async function headsIn(directory: string, site = "a", lineage = "asking") {
  const flags = [`--directory=${directory}`, "--cluster=ns/c", `--survey=${lineage}`];
  return (await succeeded(startJobWith(at(site), "newest", ...flags).ended)).heads!;
}

function save(flags: readonly string[], lineage = "l", entry?: string): Promise<JobReport> {
  const owner = ["--cluster=ns/c", schedule, `--lineage=${lineage}`, "--verify=Checksum"];
  return succeeded(startJobOf(entry, at("a"), "save", ...flags, ...owner).ended);
}

/** Restores the head as the operator's Jobs do, and compares the marks. */
async function assertRestores(cluster: ArchivedCluster, head: StoredHead, ...keys: string[]) {
  let choice = [`--key=${head.key}`];
  if (head.history !== undefined) {
    const history = `--history=${head.history}`;
    const flags = [`--directory=${cluster.directory}`, "--cluster=ns/c", history];
    const { manifest, point } = await succeeded(startJobWith({}, "newest", ...flags).ended);
    choice = [`--key=${manifest?.key}`, history, `--target-index=${point?.targetIndex}`];
  }
  const seed = await newSeed(cluster);
  const { manifest, reached } = await succeeded(seed.restore(...choice, ...keys));
  const { key, history, site, activity, ...mark } = head;
  // The time of a replay is that of its last entry, and an idle log ends later.
  assert.deepEqual({ ...markOf(manifest!, reached), time: mark.time }, mark);
  assert.ok(covers(markOf(manifest!, reached), head));
  return seed;
}

for (const writer of ["archive", "save"]) {
  test(`the head restores the real data beside an empty cluster's, after ${writer}`, async () => {
    await using real = await startCluster(1, withV2);
    await using empty = await startCluster(1);
    const { directory } = real;
    assert.deepEqual(await headsIn(join(directory, "missing")), []);

    async function store({ members, client }: ArchivedCluster, lineage: string): Promise<void> {
      const flags = [`--endpoints=${members[0]?.endpoint}`, `--directory=${directory}`];
      const own = [...flags, schedule, `--lineage=${lineage}`];
      await using archiver = writer === "archive" ? new Archiver(own, at("a")) : undefined;
      await archiver?.complete();
      await client.kv.put(lineage, "1");
      await (archiver?.complete() ?? save(flags, lineage));
    }

    await store(real, "real");
    const before = await headsIn(directory, "a", "empty");
    await store(empty, "empty");
    assert.deepEqual(await headsIn(directory, "a", "empty"), before);
    assert.deepEqual(await headsIn(directory, "a", "real"), []);
    const both = (await headsIn(directory)).map(({ lineage, site }) => `${lineage} at ${site}`);
    assert.deepEqual(both, ["empty at a", "real at a"]);
    const seed = await assertRestores(real, before[0]!);
    await seed.assertHas(await stateOf(real.members[0]!));
  });
}

test("an encrypted log has its restore's mark, when idle, merged and after a gap", async () => {
  const random = seededRandom(1);
  await using cluster = await startCluster(1, withV2);
  const { directory, store } = cluster;
  const identity = await generateX25519Identity();
  writeFileSync(join(cluster.folder, "key"), identity);
  const decrypt = `--identity-file=${join(cluster.folder, "key")}`;
  const flags = [...cluster.flags, schedule, `--encrypt-to=${await identityToRecipient(identity)}`];
  const newest = async () => (await readArchive(store)).histories.at(-1)!;

  async function archive(): Promise<void> {
    await using archiver = new Archiver(flags, at("a"));
    await archiver.complete();
    await work(cluster, random);
    await archiver.complete();
    // This write raises no revision.
    await fetch(`${cluster.members[0]!.endpoint}/v2/keys/last?value=1`, { method: "PUT" });
    await archiver.complete();
    const isIdle = async () =>
      (await newest()).segments.slice(-1).some((it) => it.after === it.last);
    await until("an empty segment", isIdle);
  }

  await archive();
  const [first] = await headsIn(directory);
  await assertRestores(cluster, first!, decrypt);
  const history = await newest();
  const { written } = await mergeSegments(store, history, { nowMs: Date.now() + 7_200_000 });
  assert.ok(written > 0);
  assert.deepEqual(await headsIn(directory), [first]);

  // Without its record, the history cannot go on.
  rmSync(join(directory, `ns/c/archive/histories/${history.id}.json`));
  await work(cluster, random);
  await archive();
  const [second, ...others] = await headsIn(directory);
  assert.deepEqual([others, second?.history === first?.history], [[], false]);
  assert.deepEqual([covers(second!, first!), covers(first!, second!)], [true, false]);
  const seed = await assertRestores(cluster, second!, decrypt);
  await seed.assertHas(await stateOf(cluster.members[0]!));
});

test("another site sees a log grow, end in order, and fall silent", async () => {
  await using cluster = await startCluster(1);
  const { directory } = cluster;
  const flags = [...cluster.flags, schedule];
  const seenBy = async (site: string) =>
    (await headsIn(directory, site)).map((it) => [it.history, it.site, it.activity]);
  await using first = new Archiver(flags, at("a"));
  const { history } = await first.complete();
  assert.deepEqual(await seenBy("b"), [[history, "a", "Growing"]]);
  assert.deepEqual(await seenBy("a"), [[history, "a", undefined]]);
  await first.stop("SIGTERM");
  assert.deepEqual(await seenBy("b"), [[history, "a", undefined]]);

  // The Kubernetes has got a new CA.
  await using second = new Archiver(flags, at("c"));
  const { verifiedBaseTime } = first.status!;
  await second.says("a new base", (it) => it.verifiedBaseTime! > verifiedBaseTime!);
  await cluster.client.kv.put("key", "1");
  await second.complete();
  await second.stop("SIGKILL");
  assert.deepEqual(await seenBy("b"), [[history, "c", "Silent"]]);
});

test("a copy keeps the site, and the latest release goes on with our storage", {
  skip: lacksHistory(),
}, async () => {
  await using folder = await tempDir();
  const entry = released(folder.path, latestRelease).command[1];
  await using cluster = await startCluster(1, withV2);
  const { directory } = cluster;
  const flags = [...cluster.flags, schedule];
  await using ours = new Archiver(flags, at("a"));
  const { history } = await ours.complete();
  await ours.stop("SIGTERM");
  assert.equal(filesBelow(directory).filter((it) => it.includes("/stopped/")).length, 1);
  const { manifest } = await save(cluster.flags);
  const second = join(cluster.folder, "second");
  const copy = [directory, second, "--cluster=ns/c", "--lineage=l", schedule];
  await succeeded(startJobWith(at("b"), "copy", ...copy).ended);
  assert.deepEqual(await headsIn(second), [
    { ...markOf(manifest!), key: manifest?.key, site: "a" },
  ]);

  await using theirs = new Archiver(flags, at("a"), entry);
  await cluster.client.kv.put("key", "1");
  const status = await theirs.complete();
  assert.deepEqual([status.history, status.upkeepProblem], [history, undefined]);
  await save(cluster.flags, "l", entry);
  const { pruned, warning } = await save([...cluster.flags, "--keep-last=1"], "l", entry);
  assert.deepEqual([pruned?.problem, warning], [undefined, undefined]);
  assert.ok(!filesBelow(directory).includes(manifest!.key), "its retention deletes our backup");
  await theirs.stop("SIGTERM");
  const seed = await newSeed(cluster);
  const restore = startJobOf(entry, {}, "restore", ...seed.flags, "--cluster=ns/c").ended;
  const report = await succeeded(restore);
  assert.ok(covers(markOf(report.manifest!, report.reached), (await headsIn(directory))[0]!));
});
