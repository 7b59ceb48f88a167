// Three members whose revision, log index and term cross a limit of 32 bits, with clocks beyond it.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { createMembers, type Member, quoin } from "../../../rigs/members/member.ts";
import { makeOld, runningSince } from "../../../rigs/members/old-age.ts";
import { until } from "../../../rigs/until.ts";
import { Archiver } from "../archive/archiver-rig.ts";
import { contents, runJob, tempDir } from "../backup/backup-rig.ts";

const dayMs = 86_400_000;
const flags = ["--snapshot-count=20", "--strict-reconfig-check=false", "--election-timeout=5000"];

/** Returns the revisions of the writes. */
async function write(member: Member, count: number): Promise<number[]> {
  using client = member.client();
  const puts = Array.from({ length: count }, (_, i) => client.kv.put(`k/${i % 70}`, `${i}`));
  return (await Promise.all(puts)).map(({ header }) => header!.revision).sort((a, b) => a - b);
}

async function watched(member: Member, startRevision: number, count: number): Promise<number[]> {
  using client = member.client();
  const revisions: number[] = [];
  for await (const { events } of client.watch.watch("k/", { prefix: true, startRevision })) {
    revisions.push(...events.map(({ kv }) => kv!.modRevision));
    if (revisions.length >= count) break;
  }
  return revisions;
}

async function countersOf(member: Member): Promise<number[]> {
  using client = member.client();
  const { header, raftIndex, raftTerm } = await client.maintenance.status(member.endpoint);
  return [header!.revision, raftIndex, raftTerm];
}

async function hashOf(member: Member): Promise<number> {
  await member.ready();
  using client = member.client();
  return (await client.maintenance.hashKv(member.endpoint)).hash;
}

/** The log is kept for the archiver, so only a new member is sure to get a snapshot. */
async function replace(member: Member, leader: Member, env: Record<string, string>): Promise<void> {
  using client = leader.client();
  const { members } = await client.cluster.memberList();
  await member.stop("SIGKILL");
  await client.cluster.memberRemove(members.find(({ name }) => name === member.name)!.id);
  await client.cluster.memberAdd([member.peerUrl]);
  rmSync(member.dataDir, { recursive: true });
  member.start({ env, flags: [...flags, "--initial-cluster-state=existing"] });
  await member.ready();
  await until("a snapshot", () => member.log().includes('"applied snapshot"'));
}

/** Restores a revision into a new member, and returns its keys. */
async function restored(directory: string, revision: number): Promise<Map<string, string>> {
  await using folder = await tempDir();
  await using copy = (await createMembers(quoin, folder.path, 1))[0]!;
  const { code, log } = await runJob(
    ...["restore", `--directory=${directory}`, "--cluster=ns/c", `--to=${revision}`],
    ...[`--data-dir=${copy.dataDir}`, "--name=m1", `--initial-cluster=m1=${copy.peerUrl}`],
    ...[`--initial-advertise-peer-urls=${copy.peerUrl}`, "--initial-cluster-token=t"],
    "--bump-revision=1000000000",
  );
  assert.equal(code, 0, log);
  copy.start();
  await copy.ready();
  const keys = await contents(copy.endpoint);
  assert.deepEqual(await write(copy, 1), [revision + 1_000_000_001]);
  return keys;
}

async function cross(limit: number, env: Record<string, string>): Promise<void> {
  await using stack = new AsyncDisposableStack();
  const folder = stack.use(await tempDir()).path;
  const members = (await createMembers(quoin, folder, 3, flags)).map((it) => stack.use(it));
  const [first, second, absent] = members as [Member, Member, Member];
  await makeOld(members, { revision: limit - 100, index: limit - 120, term: limit - 10 });
  for (const member of members) member.start({ env });
  await Promise.all(members.map((member) => member.ready()));
  await first.lead(members);
  const directory = join(folder, "shelf");
  mkdirSync(directory);
  const endpoints = `--endpoints=${first.endpoint},${second.endpoint}`;
  const archiver = stack.use(new Archiver([endpoints, `--directory=${directory}`], env));
  await archiver.complete();

  const client = stack.use(first.client());
  const lasting = await client.lease.grant(60 * 86_400);
  await client.kv.put("lasting", "", { lease: lasting.id });
  const revisions = Array.from({ length: 250 }, (_, i) => limit - 98 + i);
  const live = watched(second, revisions[0]!, revisions.length);
  assert.deepEqual(await write(first, 50), revisions.slice(0, 50));
  const keysBelow = await contents(absent.endpoint);
  assert.ok(Math.max(...(await countersOf(first))) < limit);
  await absent.stop("SIGKILL");

  assert.deepEqual(await write(second, 200), revisions.slice(50));
  assert.deepEqual(await live, revisions);
  for (let i = 0; i < 10; i++) await (i % 2 === 0 ? second : first).lead(members);
  assert.ok(Math.min(...(await countersOf(first))) > limit);
  await client.kv.compact(limit - 5, { physical: true });
  await archiver.complete();
  const keysAbove = await contents(first.endpoint);
  await archiver.stop("SIGTERM");

  for (const member of [first, second]) await member.stop("SIGKILL");
  for (const member of members) member.start({ env });
  await Promise.all(members.map((member) => member.ready()));
  await first.lead(members);
  await replace(second, first, env);
  assert.equal(new Set(await Promise.all(members.map(hashOf))).size, 1);
  const kept = revisions.filter((revision) => revision >= limit - 5);
  for (const member of members) {
    assert.deepEqual(await contents(member.endpoint), keysAbove);
    assert.deepEqual(await watched(member, limit - 5, kept.length), kept);
  }

  const late = stack.use(absent.client());
  await late.kv.compact(limit + 5, { physical: true });
  await assert.rejects(watched(absent, limit - 1, 1), { compactRevision: limit + 5 });
  const past = await late.kv.get("k/", { prefix: true, revision: limit + 5 });
  assert.equal(Math.max(...past.kvs.map((kv) => kv.modRevision)), limit + 5);
  await late.kv.put("brief", "", { lease: (await late.lease.grant(1)).id });
  await until("the brief lease to expire", async () => (await late.kv.get("brief")).count === 0);
  assert.equal((await late.lease.keepAliveOnce(lasting.id)).ttl, lasting.ttl);

  assert.deepEqual(await restored(directory, revisions[49]!), keysBelow);
  assert.deepEqual(await restored(directory, revisions.at(-1)!), keysAbove);
  for (const log of [archiver.log, ...members.map((member) => member.log())])
    assert.doesNotMatch(log, /TimeoutOverflowWarning/);
}

test("the rig's variables age the clock that a member reads", () => {
  const clock = import.meta.resolve("../../../src/io/clock.ts");
  const script = `console.log((await import("${clock}")).createClock().nowMs())`;
  const shown = execFileSync(process.execPath, ["-e", script], { env: runningSince(51 * dayMs) });
  assert.equal(Math.floor(Number(shown) / dayMs), 51);
});

test("a cluster crosses 2^31 after 25 days", () => cross(2 ** 31, runningSince(25 * dayMs)));
test("a cluster crosses 2^32 after 51 days", () => cross(2 ** 32, runningSince(51 * dayMs)));
