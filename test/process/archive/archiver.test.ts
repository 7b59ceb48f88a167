// `quoin backup archive` beside real members, with the faults that it must outlast.

import assert from "node:assert/strict";
import { mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { generateX25519Identity, identityToRecipient } from "age-encryption";
import { createMembers, etcd, Member, quoin } from "../../../rigs/members/member.ts";
import { freePorts } from "../../../rigs/network/free-ports.ts";
import { seededRandom } from "../../../rigs/random.ts";
import { until } from "../../../rigs/until.ts";
import { readArchive } from "../../../src/backup/archive/index.ts";
import { Keyring } from "../../../src/backup/encryption/keyring.ts";
import { ArchiveClient } from "../../../src/client/archive/index.ts";
import { Client } from "../../../src/client/index.ts";
import { issueLeaf, makeAuthority } from "../../../src/pki/index.ts";
import { filesBelow, runJob, tempDir } from "../backup/backup-rig.ts";
import { Archiver, archivedWrites, startCluster, storeIn } from "./archiver-rig.ts";

const write = (client: Client, number: number): Promise<unknown> =>
  client.kv.put(`key${number % 50}`, `<write ${number}>`);

test("every acknowledged write is archived in order, while members and the archiver die", async () => {
  await using cluster = await startCluster(3);
  const { members, client, store } = cluster;
  // The archiver must find the third member by itself.
  const flags = [...cluster.flags, `--endpoints=${members[0]!.endpoint},${members[1]!.endpoint}`];
  await using stack = new AsyncDisposableStack();
  let archiver = stack.use(new Archiver(flags));
  const { history } = await archiver.complete();
  const acknowledged: number[] = [];
  const stop = new AbortController();
  stack.defer(() => stop.abort());
  const writing = (async () => {
    for (let number = 0; !stop.signal.aborted; number++) {
      if (await write(client, number).catch(() => false)) acknowledged.push(number);
    }
  })();
  const random = seededRandom(Number(process.env["FUZZ_SEED"] ?? 1));
  const moreWrites = (): Promise<unknown> => {
    const goal = acknowledged.length + 1 + random.below(100);
    return until("more writes", () => acknowledged.length > goal);
  };
  for (const member of members) {
    await member.lead(members);
    await moreWrites();
    await archiver.stop("SIGKILL");
    archiver = stack.use(new Archiver(flags));
    await archiver.complete();
    await member.stop("SIGKILL");
    await moreWrites();
    member.start();
    await member.ready();
  }
  await members[0]!.lead(members);
  await archiver.complete();
  members[0]!.signal("SIGSTOP");
  await archiver.complete();
  members[0]!.signal("SIGCONT");
  await moreWrites();
  stop.abort();
  await writing;
  const status = await archiver.complete();
  assert.deepEqual([status.history, status.gaps], [history, undefined]);
  const known = new Set(acknowledged);
  assert.deepEqual(
    (await archivedWrites(store)).filter((it) => known.has(it)),
    acknowledged,
  );
  const { header, hash } = await client.maintenance.hashKv(members[1]!.endpoint);
  await using copy = (await createMembers(quoin, join(cluster.folder, "copy"), 1))[0]!;
  const restored = await runJob(
    ...[
      "restore",
      `--directory=${cluster.directory}`,
      "--cluster=ns/c",
      `--data-dir=${copy.dataDir}`,
    ],
    ...["--name=m1", `--initial-cluster=m1=${copy.peerUrl}`, "--initial-cluster-token=t"],
    ...[`--initial-advertise-peer-urls=${copy.peerUrl}`, "--bump-revision=0"],
  );
  assert.equal(restored.code, 0, restored.log);
  copy.start();
  await copy.ready();
  using reader = copy.client();
  assert.equal((await reader.maintenance.hashKv(copy.endpoint, header!.revision)).hash, hash);
  const maps = readFileSync(`/proc/${archiver.job.child.pid}/maps`, "utf8");
  assert.ok(!maps.includes("rocksdb"), "the archiver has loaded RocksDB");
});

test("what has arrived is stored at once when the members die, and on SIGTERM", async () => {
  await using cluster = await startCluster(1);
  const [member] = cluster.members as [Member];
  await using archiver = new Archiver([...cluster.flags, "--interval=1h"]);
  const arrives = async (number: number): Promise<void> => {
    await archiver.says("Archiving", (it) => it.state === "Archiving");
    await write(cluster.client, number);
    // The archiver's stream has the same period, and began earlier.
    const after = await new ArchiveClient(cluster.client).keep(member.endpoint, { history: "t" });
    const request = { after: after.applied, periodMs: 500 };
    let batches = 0;
    for await (const _ of new ArchiveClient(cluster.client).follow(member.endpoint, request)) {
      if (++batches === 4) break;
    }
  };
  await arrives(1);
  await member.stop("SIGKILL");
  await until("the write", async () => (await archivedWrites(cluster.store)).includes(1));
  await archiver.says("the failure", (it) => /No member answers/.test(it.problem ?? ""));
  member.start();
  await member.ready();
  await arrives(2);
  assert.equal((await archiver.stop("SIGTERM")).code, 0);
  assert.deepEqual(await archivedWrites(cluster.store), [1, 2]);
});

test("a storage that fails delays the log, and loses none of it", async () => {
  await using cluster = await startCluster(1);
  const { directory, client } = cluster;
  // Like the first backup, the archiver makes its folder.
  rmSync(directory, { recursive: true });
  await using archiver = new Archiver(cluster.flags);
  const { history } = await archiver.complete();
  renameSync(join(directory, "ns"), join(directory, "away"));
  writeFileSync(join(directory, "ns"), "not a folder");
  // More than the archiver holds in memory.
  const numbers = Array.from({ length: 12 }, (_, number) => number);
  for (const number of numbers) await client.kv.put("large", `<write ${number}>`.padEnd(1e6));
  await archiver.says("the failure", (it) => /Cannot store a segment/.test(it.problem ?? ""));
  rmSync(join(directory, "ns"));
  renameSync(join(directory, "away"), join(directory, "ns"));
  assert.equal((await archiver.complete()).history, history);
  assert.deepEqual(await archivedWrites(cluster.store), numbers);
});

test("a recovery and a replaced cluster begin new histories, and --cluster-id keeps strangers out", async () => {
  await using cluster = await startCluster(2);
  const [member, lost] = cluster.members as [Member, Member];
  await using archiver = new Archiver(cluster.flags);
  const first = await archiver.complete();
  const { header } = await cluster.client.maintenance.status(member.endpoint);
  await Promise.all([member.stop("SIGKILL"), lost.stop("SIGKILL")]);
  member.start({ flags: ["--force-new-cluster"] });
  const second = await archiver.says("a gap", (it) => it.state === "Archiving" && it.gaps);
  assert.notEqual(second.history, first.history);
  assert.equal(second.gaps?.[0]?.cause, "Replaced");
  await member.stop();
  rmSync(member.dataDir, { recursive: true });
  member.start({ flags: [`--initial-cluster=m1=${member.peerUrl}`] });
  await archiver.says("a second gap", (it) => it.state === "Archiving" && it.gaps?.length === 2);
  await archiver.stop("SIGTERM");
  const files = filesBelow(cluster.directory);
  await using pinned = new Archiver([
    ...cluster.flags,
    `--cluster-id=${header!.clusterId.toString(16)}`,
  ]);
  await pinned.says("the stranger", (it) => /No member of cluster/.test(it.problem ?? ""));
  assert.deepEqual(filesBelow(cluster.directory), files);
});

test("an archiver that has fallen behind takes a new base, and reports the gap", async () => {
  await using cluster = await startCluster(1, [
    "--snapshot-count=10",
    "--snapshot-catchup-entries=1",
  ]);
  const [member] = cluster.members as [Member];
  await using before = new Archiver(cluster.flags);
  const { history = "" } = await before.complete();
  await before.stop("SIGTERM");
  const archive = new ArchiveClient(cluster.client);
  const { applied } = await archive.keep(member.endpoint, { history, release: true });
  await until("the log to be cut", async () => {
    for (let number = 0; number < 10; number++) await cluster.client.kv.put("k", "v".repeat(1e6));
    const { oldestIndex } = await archive.keep(member.endpoint, { history, release: true });
    return oldestIndex > applied!.index;
  });
  await using after = new Archiver(cluster.flags);
  const status = await after.complete();
  assert.notEqual(status.history, history);
  assert.deepEqual(
    status.gaps?.map(({ cause }) => cause),
    ["FellBehind"],
  );
});

test("an archiver whose storage is emptied begins again, and reports what is lost", async () => {
  await using cluster = await startCluster(1);
  await using archiver = new Archiver(cluster.flags);
  const before = await archiver.complete();
  renameSync(join(cluster.directory, "ns"), join(cluster.folder, "gone"));
  // An idle archiver reads the storage far less often.
  await write(cluster.client, 1);
  const after = await archiver.says(
    "a new history",
    (it) => it.state === "Archiving" && it.history !== before.history,
  );
  assert.partialDeepStrictEqual(after.gaps, [
    { from: before.firstRestorableTime, cause: "Missing" },
  ]);
  assert.match(after.upkeepProblem ?? "", /lost the earlier archive/);
});

test("two archivers that start at once converge on one history", async () => {
  await using cluster = await startCluster(1);
  await using one = new Archiver(cluster.flags);
  await using other = new Archiver(cluster.flags);
  await Promise.all([one.complete(), other.complete()]);
  await one.says("the other's history", (it) => it.history === other.status?.history);
  const numbers = Array.from({ length: 200 }, (_, number) => number);
  for (const number of numbers) await write(cluster.client, number);
  await Promise.all([one.complete(), other.complete()]);
  assert.deepEqual(await archivedWrites(cluster.store), numbers);
});

test("a base that fails is retried, and shows in the status while the log is archived", async () => {
  await using cluster = await startCluster(1);
  const key = join(cluster.folder, "recipient");
  const recipient = await identityToRecipient(await generateX25519Identity());
  writeFileSync(key, recipient);
  const [member] = cluster.members as [Member];
  member.signal("SIGSTOP");
  await using archiver = new Archiver([...cluster.flags, `--encrypt-to-file=${key}`]);
  await archiver.says("anything", () => true);
  // Only the child reads the file again.
  rmSync(key);
  member.signal("SIGCONT");
  const failing = await archiver.says("the base", (it) => it.upkeepProblem);
  assert.match(failing.upkeepProblem ?? "", /Cannot take a base/);
  assert.equal(failing.firstRestorableTime, undefined);
  writeFileSync(key, recipient);
  await archiver.says("a base", (it) => it.state === "Archiving" && !it.upkeepProblem);
});

const oracle = etcd();
test("etcd gives the state Unsupported", { skip: oracle === undefined && "needs Go" }, async () => {
  await using folder = await tempDir();
  await using member = (await createMembers(oracle!, folder.path, 1))[0]!;
  member.start();
  await member.ready();
  await using archiver = new Archiver([
    `--endpoints=${member.endpoint}`,
    `--directory=${folder.path}`,
  ]);
  await archiver.says("Unsupported", (it) => it.state === "Unsupported");
  assert.deepEqual(filesBelow(join(folder.path, "ns")), []);
});

test("an idle cluster gets empty segments with doubling pauses", async () => {
  await using cluster = await startCluster(1);
  await using archiver = new Archiver(cluster.flags);
  const promises = await until("a long pause", async () => {
    const segments = (await readArchive(cluster.store)).histories[0]!.segments;
    const seconds = segments.map((it) => (it.dueMs - it.endMs) / 1000);
    return seconds.at(-1)! > 16 && seconds;
  });
  assert.ok(promises.length <= 12, `${promises}`);
  const status = await archiver.complete();
  assert.ok(status.completeTime! >= status.lastRestorableTime!);
  assert.equal(status.unproven, "NoDrill");
  assert.equal(status.verifiedBaseTime, status.firstRestorableTime);
});

test("with TLS, a password and only a public key; certificates are renewed, the password changes", async () => {
  await using folder = await tempDir();
  const file = (name: string, text: string): string => {
    writeFileSync(join(folder.path, name), text);
    return join(folder.path, name);
  };
  const validity = {
    notBefore: new Date(Date.now() - 60_000),
    notAfter: new Date(Date.now() + 1e8),
  };
  const authority = makeAuthority({ ...validity, commonName: "authority" });
  const leaf = issueLeaf(authority, {
    ...validity,
    commonName: "m",
    hosts: ["127.0.0.1"],
    usages: ["server", "client"],
  });
  const files = [`cert-file=${file("cert", leaf.cert)}`, `key-file=${file("key", leaf.key)}`];
  const [clientPort, peerPort] = (await freePorts(2)) as [number, number];
  await using member = new Member({
    program: quoin,
    name: "m",
    folder: folder.path,
    clientPort,
    peerPort,
    initialCluster: `m=https://127.0.0.1:${peerPort}`,
    flags: files.flatMap((flag) => [`--${flag}`, `--peer-${flag}`]),
    tls: { ca: Buffer.from(authority.cert) },
  });
  member.start();
  await member.ready();
  const user = { name: "root", password: "first" };
  using client = new Client({
    endpoints: [member.endpoint],
    tls: { ca: Buffer.from(authority.cert) },
    user,
  });
  await client.auth.userAdd("root", "first");
  await client.auth.userGrantRole("root", "root");
  await client.auth.enable();
  // This makes the client log in. A write without a token would be in the log too.
  await client.kv.get("key");
  const identity = await generateX25519Identity();
  const directory = join(folder.path, "shelf");
  mkdirSync(directory);
  const ca = file("ca", makeAuthority({ ...validity, commonName: "outdated" }).cert);
  await using archiver = new Archiver(
    [
      ...[`--endpoints=${member.endpoint}`, `--directory=${directory}`, `--cacert=${ca}`],
      ...[
        `--encrypt-to=${await identityToRecipient(identity)}`,
        "--verify=Restore",
        "--compression=none",
      ],
    ],
    { BACKUP_USER: "root", BACKUP_PASSWORD: "first" },
  );
  await archiver.says("the certificate", (it) => /certificate/.test(it.problem ?? ""));
  file("ca", authority.cert);
  await archiver.complete();
  await write(client, 7);
  assert.equal((await archiver.complete()).unproven, "NoPrivateKey");
  for (const name of filesBelow(directory)) {
    assert.ok(!readFileSync(join(directory, name)).includes("<write 7>"), name);
  }
  const identityFiles = [file("identity", identity)];
  const keys = await Keyring.load({ recipients: [], recipientFiles: [], identityFiles });
  assert.deepEqual(await archivedWrites(await storeIn(directory, keys)), [7]);
  await client.auth.userChangePassword("root", "second");
  const { code, report } = await archiver.job.ended;
  assert.deepEqual([code, report?.reason], [3, "AccessDenied"]);
});
