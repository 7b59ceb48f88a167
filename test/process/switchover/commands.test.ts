// `quoin backup hand-over` and `reopen`, with real members, archivers and standbys.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { cpSync, mkdirSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import type { Member } from "../../../rigs/members/member.ts";
import { launchers } from "../../../rigs/programs.ts";
import { seededRandom } from "../../../rigs/random.ts";
import { until } from "../../../rigs/until.ts";
import { ArchiveClient } from "../../../src/client/archive/index.ts";
import { type Client, isEtcdError, toText } from "../../../src/client/index.ts";
import { type ArchivedCluster, Archiver, startCluster } from "../archive/archiver-rig.ts";
import { newSeed, Standby, stateOf, withV2, work } from "../archive/recover-rig.ts";
import { type EndedJob, type RunningJob, runJob, startJob } from "../backup/backup-rig.ts";

const billion = 1_000_000_000;

const handOver = ({ flags }: ArchivedCluster, id: string, standby = "m1"): RunningJob =>
  startJob("hand-over", ...flags, "--cluster=ns/c", `--id=${id}`, `--standby=${standby}`);

const reopen = ({ flags }: ArchivedCluster, id: string, ...more: string[]): Promise<EndedJob> =>
  runJob("reopen", ...flags, "--cluster=ns/c", `--id=${id}`, ...more);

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
  const listing = execFileSync(join(launchers, "quoin"), ["backup", "list", first.directory]);
  assert.match(String(listing), /Gap +the cluster handed over/);
  const used = await handOver(source, "there").ended;
  assert.deepEqual([used.code, used.report?.reason], [3, "HandoverUsed"]);
  await source.client.kv.put("still", "open");
});

test("a standby whose quota the history fills answers only after a compaction", async () => {
  await using cluster = await startCluster(1, withV2);
  await using archiver = new Archiver(cluster.flags);
  await archiver.complete();
  const quota = { BACKUP_MEMBER_QUOTA_BYTES: "1000000" };
  await using standby = new Standby(cluster, (await newSeed(cluster)).flags, quota);
  standby.ask("TakeOver one");
  await standby.says("that it waits", (it) => it.state === "AwaitingHandover");
  await cluster.client.kv.put("large", Buffer.alloc(1_000_000));
  await standby.says("that it only follows", (it) => it.state === "Following");
  assert.match(standby.log, /"used-bytes":100\d{4}/);
  const job = handOver(cluster, "one");
  await logs(job, /has not answered/);
  const { header } = await cluster.client.kv.put("large", "");
  await cluster.client.kv.compact(header!.revision);
  assert.equal((await job.ended).report?.handover?.outcome, "Taken");
});

test("a standby whose storage is too slow for a handover says so, and answers once it is quick", async () => {
  await using cluster = await startCluster(1, withV2);
  await using archiver = new Archiver(cluster.flags);
  await archiver.complete();
  const slow = join(cluster.folder, "slow");
  const env = {
    NODE_OPTIONS: `--import=${import.meta.resolve("./slow-listings.ts")}`,
    SLOW_LISTINGS: slow,
  };
  await using standby = new Standby(cluster, (await newSeed(cluster)).flags, env);
  standby.ask("TakeOver one");
  await standby.says("that it waits", (it) => it.state === "AwaitingHandover");
  writeFileSync(slow, "");
  await standby.says(
    "that it is too slow",
    (it) => it.state === "Following" && /does not answer.*over 5 s/.test(it.problem ?? ""),
  );
  rmSync(slow);
  assert.equal((await handOver(cluster, "one").ended).report?.handover?.outcome, "Taken");
});

test("after a switchover there and back, a time in which the other name served leads to that name", async () => {
  await using first = await startCluster(1, withV2);
  await using stack = new AsyncDisposableStack();
  let source: ArchivedCluster = first;
  const times: (string | undefined)[] = [];
  for (const [at, name] of ["ns/c", "dr/c", "ns/c"].entries()) {
    const own = [...source.flags, `--cluster=${name}`];
    const env = { BACKUP_ANCESTORS: ["l0", "l1"].slice(0, at).join(",") };
    const archiver = stack.use(new Archiver([...own, `--lineage=l${at}`], env));
    await archiver.says("a base", (it) => it.state === "Archiving");
    await source.client.kv.put("served", name);
    times.push(new Date().toISOString());
    await archiver.complete();
    if (at === 2) break;
    const seed = await newSeed(source);
    const standby = stack.use(new Standby(source, [...seed.flags, `--cluster=${name}`]));
    standby.ask(`TakeOver move-${at}`);
    await runJob("hand-over", ...own, `--id=move-${at}`, "--standby=m1");
    await standby.job.ended;
    await archiver.stop("SIGKILL");
    source = await serve(source, seed.member, stack);
  }
  const seed = await newSeed(source);
  const refused = await seed.restore("--cluster=ns/c", `--target-time=${times[1]}`);
  assert.match(refused.report?.message ?? "", /has the target: --cluster=dr\/c/);
  const listing = execFileSync(join(launchers, "quoin"), ["backup", "list", first.directory]);
  assert.match(String(listing), /Gap +the cluster handed over/);
});

test("after each switch, only the side that served last comes back without naming a loss", async () => {
  await using first = await startCluster(1, withV2);
  await using stack = new AsyncDisposableStack();
  let source: ArchivedCluster = first;
  let archiver = stack.use(new Archiver(first.flags));
  await archiver.complete();
  const firstStatusOf = async (name: string, text: string) => {
    await using standby = new Standby(first, [
      ...(await newSeed(first)).flags,
      `--cluster=${name}`,
    ]);
    standby.ask(text);
    return await standby.says("its data", (it) => it.state !== "Loading");
  };
  const newestOf = async (name: string) =>
    (await runJob("newest", first.directory, `--cluster=${name}`)).report;
  for (const [id, from, to] of [
    ["there", "ns/c", "dr/c"],
    ["back", "dr/c", "ns/c"],
  ] as const) {
    const seed = await newSeed(source);
    const standby = stack.use(new Standby(source, [...seed.flags, `--cluster=${from}`]));
    standby.ask(`TakeOver ${id} ${to}`);
    await runJob(
      "hand-over",
      ...source.flags,
      `--cluster=${from}`,
      `--id=${id}`,
      `--standby=${to}`,
    );
    await standby.job.ended;
    await archiver.stop("SIGKILL");
    assert.match(
      (await firstStatusOf(from, "")).lacks ?? "",
      new RegExp(`all writes to the standby ${to}`),
    );
    source = await serve(source, seed.member, stack);
    const own = [...source.flags, `--cluster=${to}`, `--lineage=${id}`];
    archiver = stack.use(new Archiver(own, { BACKUP_ANCESTORS: id === "back" ? "there,l" : "l" }));
    const { revision } = (await source.client.kv.put(id, "")).header!;
    await archiver.complete();

    for (const text of ["", `TakeOver ${id} ${to}`]) {
      const stale = await firstStatusOf(from, text);
      assert.deepEqual([stale.successor, stale.revision], [to, revision - 1]);
      assert.ok(stale.problem && stale.lacks?.includes(`revision ${revision},`), stale.lacks);
    }
    const fresh = await firstStatusOf(to, "");
    assert.deepEqual([fresh.lacks, fresh.revision], [undefined, revision]);
    assert.match(
      (await newestOf(from))?.message ?? "",
      new RegExp(`Nothing was restored.*--cluster=${to}`),
    );
    assert.equal((await newestOf(to))?.point?.history, archiver.status?.history);
  }

  // This is the advice to a standby that finds itself as the successor.
  await archiver.stop("SIGKILL");
  const itself = stack.use(new Standby(first, (await newSeed(first)).flags));
  itself.ask("IfSourceStopped");
  const { header } = await source.client.kv.get("back");
  assert.equal((await itself.job.ended).report?.reached?.revision, header?.revision);
});

test("a source closes only for a standby that answers, and jumps when it reopens although none has taken over", async () => {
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
  // Without --cluster. A replica that lacks a takeover would look just like this storage.
  const { report } = await runJob("reopen", ...cluster.flags, "--id=one");
  const revision = exact.report.manifest.revision + 2 * billion;
  assert.deepEqual(report?.handover, { id: "one", outcome: "Voided", revision, bumped: true });
  assert.match(report.warning ?? "", /m1 may have taken over/);
  assert.deepEqual(readdirSync(cluster.directory), ["ns"]);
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
  const unmoved = new Date().toISOString();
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
  const { flags, client } = await serve(cluster, next.member, stack);
  const theirs = stack.use(new Archiver([...flags, "--cluster=dr/c", "--lineage=new"]));
  await theirs.complete();
  const moved = new Date().toISOString();
  const seen = (await client.kv.put("only", "there")).header!.revision;
  await theirs.complete();
  const find = async (name: string, to: string | number) =>
    (await runJob("newest", cluster.directory, `--cluster=${name}`, `--to=${to}`)).report;
  for (const to of [moved, seen])
    assert.match((await find("ns/c", to))?.message ?? "", /has the target: --cluster=dr\/c/);
  assert.match((await find("dr/c", unmoved))?.message ?? "", /has the target: --cluster=ns\/c/);

  const refused = await reopen(cluster, "one");
  assert.deepEqual([refused.code, refused.report?.reason], [3, "HandedOver"]);
  assert.match(refused.report?.message ?? "", /--force/);
  await assertClosed(cluster.client);
  const { report } = await reopen(cluster, "one", "--force");
  assert.equal(report?.handover?.outcome, "Taken");
  const { revision } = report.handover;
  assert.ok(revision >= seen + 2 * billion, report.message);
  await archiver.says("the other writer", (it) => it.successor?.revision === closedAt);
  assert.match(report.warning ?? "", /lacks its writes/);
  assert.equal((await reopen(cluster, "one")).report?.handover?.revision, revision);
  await work(cluster, random);
  const wanted = await stateOf(cluster.members[0]!);
  await work(cluster, random);
  await archiver.complete();
  const seed = await newSeed(cluster);
  const restored = await seed.restore("--cluster=ns/c", `--to=${wanted.revision}`);
  assert.equal(restored.code, 0, restored.log);
  await seed.assertHas(wanted);
  assert.match((await find("ns/c", moved))?.warning ?? "", /has the target: --cluster=dr\/c/);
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

test("a standby that could not serve does not answer", async () => {
  await using cluster = await startCluster(1);
  await using archiver = new Archiver(cluster.flags);
  await using stack = new AsyncDisposableStack();
  await archiver.complete();
  const { flags, member } = await newSeed(cluster);
  const start = (...more: string[]) => stack.use(new Standby(cluster, [...flags, ...more]));
  const { report } = await start("--initial-advertise-peer-urls=http://127.0.0.1:1").job.ended;
  assert.equal(report?.reason, "InvalidConfig");

  const handing = stack.adopt(handOver(cluster, "one"), (it) => void it.child.kill("SIGKILL"));
  const ofTwo = start(`--initial-cluster=m1=${member.peerUrl},m2=http://127.0.0.1:1`);
  ofTwo.ask("TakeOver one");
  await ofTwo.says("its members", (it) => it.problem?.includes("has 2 members"));
  await ofTwo[Symbol.asyncDispose]();
  ofTwo.ask("");
  const standby = start();
  await standby.says("that it follows", (it) => it.state === "Following");
  const stray = join(member.dataDir, "notes");
  writeFileSync(stray, "");
  standby.ask("TakeOver one");
  const { revision } = (await cluster.client.kv.put("still", "open")).header!;
  await standby.says("the file", (it) => it.problem?.includes("notes") && it.revision === revision);
  rmSync(stray);
  assert.equal((await handing.ended).report?.handover?.outcome, "Taken");
  assert.equal((await standby.job.ended).code, 0);
});

test("a source reopens through any storage if it is forced, and writes only where its handover is", async () => {
  await using cluster = await startCluster(1);
  await using archiver = new Archiver(cluster.flags);
  await archiver.complete();
  const { endpoint } = cluster.members[0]!;
  const reopenIn = async (folder: string, id: string, ...flags: string[]) =>
    (await runJob("reopen", folder, `--endpoints=${endpoint}`, `--id=${id}`, ...flags)).report;
  const handovers = "ns/c/archive/handovers";
  assert.match((await reopenIn(cluster.directory, "typo"))?.warning ?? "", /not voided/);
  assert.equal((await reopen(cluster, "early")).report?.handover?.outcome, "Voided");
  assert.deepEqual(readdirSync(join(cluster.directory, handovers)), ["early.outcome.json"]);

  const { flags } = await newSeed(cluster);
  await using standby = new Standby(cluster, [...flags, `--bump-revision=${5 * billion}`]);
  standby.ask("TakeOver one");
  await handOver(cluster, "one").ended;
  await archiver.stop("SIGKILL");
  const archive = new ArchiveClient(cluster.client);
  const closed = (await archive.handover(endpoint, {})).handover!;
  const at = (name: string): string => join(cluster.folder, name);
  cpSync(cluster.directory, at("lagging"), { recursive: true });
  rmSync(at(`lagging/${handovers}/one.outcome.json`));
  mkdirSync(at("empty"));
  writeFileSync(at("file"), "");
  let { revision } = closed;
  for (const [name, outcome, billions] of [
    ["lagging", "Voided", 6],
    ["empty", "Unknown", 2],
    ["missing", "Unknown", 2],
    ["file", "Unknown", 2],
  ] as const) {
    const force = outcome === "Unknown" ? ["--force"] : [];
    if (outcome === "Unknown") {
      assert.match((await reopenIn(at(name), "one"))?.message ?? "", /stays closed.*--force/, name);
      await assertClosed(cluster.client);
    }
    const report = await reopenIn(at(name), "one", "--bump-revision=0", ...force);
    revision += billions * billion;
    assert.deepEqual(report?.handover, { id: "one", outcome, revision, bumped: true }, name);
    const { index } = (await archive.handover(endpoint, {})).handover!;
    await archive.handover(endpoint, { set: closed, after: index });
  }
  assert.deepEqual(readdirSync(at("empty")), []);
  assert.ok(!readdirSync(cluster.folder).includes("missing"));
});
