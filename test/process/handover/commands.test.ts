// `quoin backup hand-over` and `reopen`, with real members, archivers and standbys.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Member } from "../../../rigs/members/member.ts";
import { seededRandom } from "../../../rigs/random.ts";
import { until } from "../../../rigs/until.ts";
import { type Client, isEtcdError, toText } from "../../../src/client/index.ts";
import { type ArchivedCluster, Archiver, startCluster } from "../archiver-rig.ts";
import { type EndedJob, type RunningJob, runJob, startJob } from "../backup-rig.ts";
import { newSeed, Standby, stateOf, withV2, work } from "../recover-rig.ts";

const billion = 1_000_000_000;

const handOver = ({ flags }: ArchivedCluster, id: string, standby = "m1"): RunningJob =>
  startJob("hand-over", ...flags, "--cluster=ns/c", `--id=${id}`, `--standby=${standby}`);

const reopen = ({ flags }: Pick<ArchivedCluster, "flags">, id: string): Promise<EndedJob> =>
  runJob("reopen", ...flags, "--cluster=ns/c", `--id=${id}`);

function logs({ child }: RunningJob, pattern: RegExp): Promise<unknown> {
  let log = "";
  child.stderr?.on("data", (text: string) => {
    log += text;
  });
  return until(`the log to show ${pattern}`, () => pattern.test(log), 120);
}

const assertClosed = (client: Client): Promise<void> =>
  assert.rejects(client.kv.put("late", ""), (error) => isEtcdError(error, "Closed"));

/** Starts the member of a promoted standby. It shares the storage and the folder of `source`. */
async function serve(
  source: ArchivedCluster,
  member: Member,
  stack: AsyncDisposableStack,
): Promise<ArchivedCluster> {
  stack.use(member).start();
  await member.ready();
  const flags = [`--endpoints=${member.endpoint}`, `--directory=${source.directory}`];
  return { ...source, members: [member], client: stack.use(member.client()), flags };
}

/** Writes until the cluster refuses. Resolves to the revision of each acknowledged key. */
async function writeUntilClosed({ client }: ArchivedCluster, prefix: string) {
  const acknowledged = new Map<string, number>();
  const writer = async (_: unknown, at: number): Promise<void> => {
    for (let count = 0; ; count++) {
      const key = `${prefix}${at}-${count}`;
      const put = await client.kv.put(key, "").catch((error: unknown) => {
        if (!isEtcdError(error, "Closed")) throw error;
      });
      if (put === undefined) return;
      acknowledged.set(key, put.header!.revision);
    }
  };
  await Promise.all(Array.from({ length: 4 }, writer));
  return acknowledged;
}

test("a cluster hands over under load and takes over again, with its revisions, history and leases", async () => {
  await using first = await startCluster(3, withV2);
  await using stack = new AsyncDisposableStack();
  const lease = (await first.client.lease.grant(3600)).id;
  const since = (await first.client.kv.put("leased", "kept", { lease })).header!.revision;
  let source: ArchivedCluster = first;
  for (const id of ["there", "back"]) {
    const archiver = stack.use(
      new Archiver([...source.flags, `--lineage=${id}`, "--interval=1h"], {
        BACKUP_ANCESTORS: id === "back" ? "there" : "",
      }),
    );
    await archiver.says("a base", (it) => it.state === "Archiving");
    const seed = await newSeed(source);
    const standby = stack.use(new Standby(source, [...seed.flags, `--bump-revision=${billion}`]));
    standby.ask(`TakeOver ${id}`);
    await standby.says("that it waits", (it) => it.state === "AwaitingHandover");
    const writing = writeUntilClosed(source, id);
    const { report, log } = await handOver(source, id).ended;
    const acknowledged = await writing;
    assert.equal(report?.handover?.outcome, "Taken", log);
    const { revision } = report.handover;
    assert.equal(revision, Math.max(...acknowledged.values()));
    assert.equal((await standby.job.ended).report?.restored?.revision, revision);

    await archiver.stop("SIGKILL");
    const again = stack.use(new Archiver([...source.flags, `--lineage=${id}`]));
    await again.says("the handover", (it) => it.state === "HandedOver");
    const saved = await runJob("save", ...source.flags, "--cluster=ns/c", `--lineage=${id}`);
    assert.deepEqual([saved.code, saved.report?.reason], [3, "HandedOver"]);
    const restored = await (await newSeed(source)).restore("--cluster=ns/c");
    assert.match(restored.report?.message ?? "", /handed over.* standby m1/);
    await assertClosed(source.client);

    source = await serve(source, seed.member, stack);
    const { kvs } = await source.client.kv.get(id, { prefix: true });
    assert.deepEqual(new Map(kvs.map((it) => [toText(it.key), it.modRevision])), acknowledged);
    const old = await source.client.kv.get("leased", { revision: since });
    assert.equal(old.kvs[0]?.lease, lease);
    assert.ok((await source.client.lease.timeToLive(lease)).ttl > 0);
  }
  const used = await handOver(source, "there").ended;
  assert.deepEqual([used.code, used.report?.reason], [3, "HandoverUsed"]);
  await source.client.kv.put("still", "open");
});

test("a source closes only for a standby that answers, and reopens without a bump if none has taken over", async () => {
  await using cluster = await startCluster(1, withV2);
  await using archiver = new Archiver(cluster.flags);
  await using stack = new AsyncDisposableStack();
  await archiver.complete();
  const seed = await newSeed(cluster);
  let standby = stack.use(new Standby(cluster, seed.flags));
  standby.ask("TakeOver one");
  const mistyped = handOver(cluster, "one", "m2");
  await standby.says("the other name", (it) => it.problem?.includes("is for m2"));
  await cluster.client.kv.put("still", "open");
  mistyped.child.kill("SIGKILL");

  // The standby answers while the command is away, and is gone when the cluster closes.
  await standby[Symbol.asyncDispose]();
  const unanswered = handOver(cluster, "one");
  await logs(unanswered, /m1 has not answered/);
  unanswered.child.kill("SIGKILL");
  standby = stack.use(new Standby(cluster, seed.flags));
  await standby.says("that it waits", (it) => it.state === "AwaitingHandover");
  await standby[Symbol.asyncDispose]();
  const other = await handOver(cluster, "one", "m2").ended;
  assert.match(other.report?.message ?? "", /standby m1\b.* m2/);
  const closing = handOver(cluster, "one");
  await logs(closing, /"state":"Stored"/);
  await assertClosed(cluster.client);
  const exact = await runJob("save", ...cluster.flags, "--cluster=ns/c", "--lineage=l");
  assert.equal(exact.report?.manifest?.possiblyStale, false, exact.log);

  assert.equal((await reopen(cluster, "two")).report?.reason, "HandoverUsed");
  const { report } = await reopen(cluster, "one");
  const { revision } = exact.report.manifest;
  assert.deepEqual(report?.handover, { id: "one", outcome: "Voided", revision });
  assert.equal((await closing.ended).report?.reason, "HandoverUsed");
  assert.equal((await cluster.client.kv.put("open", "again")).header?.revision, revision + 1);
  standby = stack.use(new Standby(cluster, seed.flags));
  await standby.says("the voided handover", (it) => it.problem?.includes("was voided"));
});

test("reopening after a takeover bumps the revision, and the archive goes on across the bump", async () => {
  const random = seededRandom(Number(process.env["FUZZ_SEED"] ?? 1));
  await using cluster = await startCluster(3, withV2);
  await using archiver = new Archiver(cluster.flags);
  await work(cluster, random);
  await archiver.complete();
  await using stack = new AsyncDisposableStack();
  const next = await newSeed(cluster);
  const standby = stack.use(new Standby(cluster, next.flags));
  standby.ask("TakeOver one");
  const closedAt = (await handOver(cluster, "one").ended).report!.handover!.revision;
  await archiver.says("the handover", (it) => it.state === "HandedOver");
  await standby.job.ended;
  const namesake = new Standby(cluster, (await newSeed(cluster)).flags);
  stack.use(namesake).ask("TakeOver one");
  await namesake.says("the used ID", (it) => it.problem?.includes("was taken by the standby m1"));
  await namesake[Symbol.asyncDispose]();
  const { flags } = await serve(cluster, next.member, stack);
  await stack.use(new Archiver([...flags, "--cluster=dr/c", "--lineage=new"])).complete();
  const { report } = await reopen(cluster, "one");
  assert.deepEqual(report?.handover, { id: "one", outcome: "Taken", revision: closedAt + billion });
  await archiver.says("the other writer", (it) => it.successor?.revision === closedAt);
  assert.match(report.warning ?? "", /lacks its writes/);
  assert.equal((await reopen(cluster, "one")).report?.handover?.revision, closedAt + billion);
  await work(cluster, random);
  const wanted = await stateOf(cluster.members[0]!);
  await work(cluster, random);
  await archiver.complete();
  const seed = await newSeed(cluster);
  const restored = await seed.restore("--cluster=ns/c", `--to=${wanted.revision}`);
  assert.equal(restored.code, 0, restored.log);
  await seed.assertHas(wanted);
});

test("a source that returns after a forced promotion names its successor", async () => {
  await using cluster = await startCluster(1, withV2);
  await using stack = new AsyncDisposableStack();
  const archiver = stack.use(new Archiver(cluster.flags));
  const { revision } = (await cluster.client.kv.put("shared", "")).header!;
  await archiver.complete();
  await archiver.stop("SIGKILL");
  await cluster.client.kv.put("only", "here");
  const seed = await newSeed(cluster);
  const standby = stack.use(new Standby(cluster, [...seed.flags, `--bump-revision=${billion}`]));
  standby.ask("Force");
  assert.equal((await standby.job.ended).code, 0);
  const promoted = await serve(cluster, seed.member, stack);
  const theirs = stack.use(new Archiver([...promoted.flags, "--cluster=dr/c", "--lineage=new"]));
  const { history } = await theirs.complete();

  const returned = stack.use(new Archiver(cluster.flags));
  const { successor } = await returned.says("a successor", (it) => it.successor);
  assert.deepEqual(successor, { cluster: "dr/c", history, revision });
  assert.equal(theirs.status?.successor, undefined);
});
