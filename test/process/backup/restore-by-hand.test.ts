// Restores that keep the cluster's names and token, and so its IDs.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { commandLineOf } from "../../../rigs/machine/proc.ts";
import { createMembers, etcd, type Member, quoin, released } from "../../../rigs/members/member.ts";
import { restoreMember } from "../../../rigs/members/snapshots.ts";
import { launchers } from "../../../rigs/programs.ts";
import { latestRelease } from "../../../rigs/releases.ts";
import { makeSnapshot } from "../../../rigs/storage/made-snapshot.ts";
import { until } from "../../../rigs/until.ts";

const realEtcd = etcd();
const skip = realEtcd === undefined ? "real etcd needs Go to build" : false;

/** Three members that are not started, and a way to restore each with `keys` keys. */
async function cluster(t: TestContext) {
  const folder = fs.mkdtempSync(join(tmpdir(), "quoin-by-hand-"));
  const members = (await createMembers(quoin, folder, 3)) as [Member, Member, Member];
  t.after(async () => {
    await Promise.all(members.map((m) => m.stop("SIGKILL")));
    fs.rmSync(folder, { recursive: true, force: true });
  });
  const restore = async (m: Member, keys: number, release = "quoin", valueBytes = 1) => {
    const path = join(folder, "s.db");
    await makeSnapshot(path, { keys, valueBytes });
    fs.rmSync(m.dataDir, { recursive: true, force: true });
    await restoreMember(m, members, path, release);
  };
  return { folder, members, restore };
}

const ready = (members: readonly Member[]) => Promise.all(members.map((m) => m.ready()));
const stop = (members: readonly Member[]) => Promise.all(members.map((m) => m.stop()));

/** Writes through `m`, and returns the write's revision. */
async function write(m: Member): Promise<number> {
  using client = m.client();
  return Number((await client.kv.put("k", "v")).header?.revision);
}

/** Waits until `odd` has rejected a peer, and checks that it does not serve while `others` do. */
async function assertKeptOut(odd: Member, others: readonly [Member, Member]): Promise<void> {
  await ready(others);
  await until("the advice", () => /not restored.*same snapshot/.test(odd.logTail(1000)), 60);
  await write(others[0]);
  using client = odd.client();
  await assert.rejects(client.kv.get("k", { timeoutMs: 1000 }));
  using other = others[0].client();
  const { leader } = await other.maintenance.status(others[0].endpoint);
  assert.doesNotMatch(odd.logTail(1000), new RegExp(`"leader":"${leader.toString(16)}"`));
}

test("a member does not start empty after a restore that was killed", async (t) => {
  const [member] = (await cluster(t)).members;
  const leftover = "member.restoring.0123abcd";
  fs.mkdirSync(join(member.dataDir, leftover), { recursive: true });
  member.start();
  await until("the advice", () => /a restore into \S+ has not finished/.test(member.logTail(1000)));
  assert.deepEqual(fs.readdirSync(member.dataDir), [leftover]);
});

test("one restored member is kept out, whether it starts after its peers or before", async (t) => {
  const { members, restore } = await cluster(t);
  const [a, b, c] = members;
  for (const m of members) m.start();
  await ready(members);
  await write(a);
  await c.stop();
  await restore(c, 1);
  c.start();
  assert.equal(await c.ended(), 76, c.logTail());
  assert.match(c.logTail(), /"level":"fatal".*still runs.*before/);

  await stop([a, b]);
  fs.rmSync(c.logFile);
  c.start();
  await until("the start", () => /starting etcd server/.test(c.logTail(1000)), 60);
  for (const m of [a, b]) m.start();
  await assertKeptOut(c, [a, b]);
});

test("a member with another snapshot is kept out, and so is one without data", async (t) => {
  const { members, restore } = await cluster(t);
  const [a, b, c] = members;
  for (const m of members) await restore(m, m === c ? 4 : 3);
  for (const m of members) m.start();
  await assertKeptOut(c, [a, b]);

  await c.stop();
  for (const path of [c.dataDir, c.logFile]) fs.rmSync(path, { recursive: true });
  c.start();
  await assertKeptOut(c, [a, b]);

  // It has never been a part of this cluster, so the right snapshot still mends it.
  await c.stop();
  await restore(c, 3);
  c.start();
  await c.ready();
  assert.equal(await write(c), 7);
});

test("a member with other values at the same revision is kept out, and the advice works", async (t) => {
  const { members, restore } = await cluster(t);
  const [a, b, c] = members;
  for (const m of members) await restore(m, 3, "quoin", m === c ? 2 : 1);
  for (const m of [a, b]) m.start();
  await ready([a, b]);
  // From now on, the two know their first state only from its record.
  await stop([a, b]);
  for (const m of members) m.start();
  await assertKeptOut(c, [a, b]);
  assert.match(c.log(), /began .*other keys/);

  await c.stop();
  using client = a.client();
  const { id } = (await client.cluster.memberList()).members.find((m) => m.name === c.name)!;
  await until("the removal", () => client.cluster.memberRemove(id));
  fs.renameSync(c.dataDir, `${c.dataDir}.aside`);
  await until("the addition", () => client.cluster.memberAdd([c.peerUrl]));
  await b.ready();
  c.start({ flags: ["--initial-cluster-state=existing"] });
  await c.ready();
  assert.equal(await write(c), 6);
});

test("a member of an earlier restore of the same file is kept out", async (t) => {
  const { members, restore } = await cluster(t);
  const [a, b, c] = members;
  // One member campaigns long before the others, so both runs begin with entries of the same indexes.
  const patient = { flags: ["--election-timeout=50000", "--initial-election-tick-advance=false"] };
  for (const other of [c, b]) {
    await stop(members);
    for (const m of [a, other]) await restore(m, 3);
    other.start(patient);
    a.start({ flags: ["--election-timeout=5000"] });
    await ready([a, other]);
    await write(other);
  }
  fs.rmSync(c.logFile);
  c.start();
  await assertKeptOut(c, [a, b]);
});

test("a restored member that dies while it installs its first snapshot starts again", async (t) => {
  const { members, restore } = await cluster(t);
  const [a, b, c] = members;
  const flags = ["--snapshot-count=10", "--snapshot-catchup-entries=1"];
  for (const m of members) await restore(m, 3);
  for (const m of [a, b]) m.start({ flags });
  await ready([a, b]);
  for (let i = 0; i < 60; i++) await write(a);
  // After a restart, the leader keeps no log for the member that is missing.
  await stop([a, b]);
  for (const m of [a, b]) m.start({ flags });
  await ready([a, b]);
  c.start({ env: { GOFAIL_FAILPOINTS: "applyBeforeOpenSnapshot=panic" } });
  await until("the crash in the install", () => !c.running, 120);
  assert.match(c.logTail(), /applyBeforeOpenSnapshot/);
  c.start();
  await c.ready();
  assert.equal(await write(c), 65);
});

test("Quoin, its latest release and etcd form a cluster from one snapshot", { skip }, async (t) => {
  const { folder, members, restore } = await cluster(t);
  const [a, b, c] = members;
  await restore(a, 3, "etcd");
  await restore(b, 3);
  await restore(c, 3);
  a.start({ program: realEtcd! });
  b.start({ program: released(folder, latestRelease) });
  await ready([a, b]);
  assert.equal(await write(a), 5);
  c.start();
  await c.ready();
  await b.stop();
  b.start();
  await b.ready();
  assert.equal(await write(b), 6);

  // etcd sends no first revision, but it lists the member's client URLs.
  await stop([b, c]);
  await restore(c, 3);
  c.start();
  assert.equal(await c.ended(), 76, c.logTail());
});

test("start scripts find a member by the name etcd, with its arguments intact", async (t) => {
  const [m] = (await cluster(t)).members;
  m.start({ program: { name: "launcher", command: [join(launchers, "etcd")] } });
  await until("the start", () => /starting etcd server/.test(m.logTail(1000)), 60);
  assert.equal(fs.readFileSync(`/proc/${m.pid}/comm`, "utf8"), "etcd\n");
  const words = commandLineOf(m.pid!);
  assert.equal(words[0], "etcd");
  assert.ok(words.includes(`--data-dir=${m.dataDir}`));
});

test("the launcher reads no startup file of bash", async (t) => {
  const { folder } = await cluster(t);
  fs.writeFileSync(join(folder, ".bashrc"), "echo from the startup file\n");
  // bash reads the file if it takes its caller for a remote shell.
  const env = { PATH: process.env["PATH"], HOME: folder, SSH_CLIENT: "127.0.0.1 1 22" };
  const output = execFileSync(join(launchers, "etcd"), ["--version"], { env, encoding: "utf8" });
  assert.match(output, /^etcd Version/);
});
