// A member's folders are moved, replaced or deleted while it runs.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import fs from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { mayMount } from "../../../rigs/machine/may-mount.ts";
import { createMembers, type Member, quoin } from "../../../rigs/members/member.ts";
import { until } from "../../../rigs/until.ts";
import { tempDir } from "../../server/rig.ts";

const oftenCut = ["--snapshot-count=10", "--snapshot-catchup-entries=2"];
/** Fills two segments of the log, and enough memtables for a merge. */
const heavyPuts = 150;
const largeValue = randomBytes(1 << 20);

async function membersOf(t: TestContext, count: number) {
  const dir = await tempDir();
  const members = await createMembers(quoin, dir.path, count, oftenCut);
  t.after(async () => {
    for (const member of members) await member.stop("SIGKILL");
    await dir[Symbol.asyncDispose]();
  });
  return { folder: dir.path, members, member: members[0] as Member };
}

async function started(member: Member, ...flags: string[]): Promise<void> {
  member.start({ flags: [...oftenCut, ...flags] });
  await member.ready();
}

async function put(member: Member, prefix: string, count = 1, value = Buffer.from("v")) {
  using client = member.client();
  for (let i = 0; i < count; i++) await client.kv.put(`k/${prefix}${i}`, value);
}

async function keyCount(member: Member): Promise<number> {
  using client = member.client();
  return Number((await client.kv.get("k/", { prefix: true, countOnly: true })).count);
}

/** Differs after any write, rename or removal in the folder. */
const fingerprint = (dir: string): string =>
  execFileSync("find", [`${dir}/`, "-printf", "%P %i %s %T@\n"], { encoding: "utf8" });

function exchange(a: string, b: string): void {
  fs.renameSync(a, `${a}.between`);
  fs.renameSync(b, a);
  fs.renameSync(`${a}.between`, b);
}

const logged = (member: Member, text: string) => until(text, () => member.log().includes(text));

const cases = [
  { moved: ["data/member"], signal: "SIGTERM", puts: 0 },
  { moved: ["data"], signal: "SIGKILL", puts: heavyPuts },
  { moved: ["data/member", "log"], signal: "SIGTERM", puts: heavyPuts },
  { moved: ["data/member/snap", "data/member/wal"], signal: "SIGKILL", puts: 30 },
  { moved: ["data/member/snap/db", "data/member/wal"], signal: "SIGTERM", puts: 0 },
  { moved: ["link"], signal: "SIGTERM", puts: 30 },
] as const;

for (const { moved, signal, puts } of cases) {
  test(`both copies start after an exchange of ${moved.join(" and ")}, ${puts} puts and ${signal}`, async (t) => {
    const { folder, member } = await membersOf(t, 1);
    const here = join(folder, "here");
    const aside = join(folder, "aside");
    const has = (name: string): boolean => moved.some((it) => it === name);
    const flags = (home: string): string[] => [
      `--data-dir=${home}/${has("link") ? "link" : "data"}/`,
      ...(has("log") ? [`--wal-dir=${home}/log`] : []),
    ];
    for (const home of [aside, here]) {
      await member.stop();
      fs.mkdirSync(`${home}/data`, { recursive: true });
      fs.symlinkSync(`${home}/data`, `${home}/link`);
      await started(member, ...flags(home));
      await put(member, "first", home === aside ? 1 : 2);
    }
    const prints = (home: string) => moved.map((name) => fingerprint(join(home, name)));
    const before = prints(aside);
    const load = put(member, "load", puts, largeValue);
    if (puts > 0) await until("the load", async () => (await keyCount(member)) > 2);
    for (const name of moved) exchange(join(here, name), join(aside, name));
    await load;
    await member.stop(signal);
    assert.deepEqual(prints(here), before);
    if (puts === heavyPuts) assert.match(member.log(), /new WAL segment","path":"[^"]*\/here\//);
    await started(member, ...flags(here));
    assert.equal(await keyCount(member), 1);
    await member.stop();
    await started(member, ...flags(aside));
    assert.equal(await keyCount(member), 2 + puts);
    assert.doesNotMatch(member.log(), /\/proc\/self|"level":"(error|fatal)"/);
  });
}

test("a moved member installs a snapshot into its own folder", async (t) => {
  const { folder, members } = await membersOf(t, 3);
  const [behind, ...others] = members as [Member, Member, Member];
  await Promise.all(members.map((member) => started(member)));
  await behind.stop();
  await others[0].lead(others);
  await put(others[0], "missed", 100);
  for (const member of others) await member.stop();
  behind.start();
  await logged(behind, "restarting local member");
  fs.renameSync(behind.dataDir, join(folder, "aside"));
  await Promise.all(others.map((member) => started(member)));
  await logged(behind, "removed the state before the snapshot");
  const fds = execFileSync("find", [
    `/proc/${behind.pid}/fd`,
    "-ignore_readdir_race",
    "-printf",
    "%l\n",
  ]);
  // The reserve never had a name, and shows as #INODE.
  assert.doesNotMatch(String(fds), /snap[^#\n]*\(deleted\)/);
  await behind.stop("SIGKILL");
  assert.ok(!fs.existsSync(behind.dataDir));
  await started(behind, `--data-dir=${folder}/aside`);
  assert.equal(await keyCount(behind), 100);
});

test("a second member on the directory of a running one is refused with the cause", async (t) => {
  const { member: first } = await membersOf(t, 1);
  const { member: second } = await membersOf(t, 1);
  await started(first);
  second.start({ flags: [`--data-dir=${first.dataDir}`] });
  await logged(second, `another process uses ${first.dataDir};`);
  assert.equal(await second.ended(), 1);
  await put(first, "a", 30);
  assert.equal(await keyCount(first), 30);
});

test("a second member may use the paths of a moved one, but not its log", async (t) => {
  const { folder, member: first } = await membersOf(t, 1);
  const { member: second } = await membersOf(t, 1);
  const flags = (end = "") => [`--data-dir=${folder}/data${end}`, `--wal-dir=${folder}/log${end}`];
  await started(first, ...flags());
  fs.renameSync(`${folder}/data`, `${folder}/data.aside`);
  await logged(first, `until it is restarted","path":"${folder}/data/member"`);
  second.start({ flags: flags() });
  await logged(second, `another member holds the lock on ${folder}/log`);
  assert.equal(await second.ended(), 1);
  fs.renameSync(`${folder}/log`, `${folder}/log.aside`);
  await started(second, ...flags());
  await Promise.all([put(first, "a", 30), put(second, "b", 40)]);
  await Promise.all([first.stop(), second.stop()]);
  await Promise.all([started(first, ...flags(".aside")), started(second, ...flags())]);
  assert.deepEqual([await keyCount(first), await keyCount(second)], [30, 40]);
});

test("a member whose folder is deleted exits, and leaves the replacement alone", async (t) => {
  const { folder, member } = await membersOf(t, 1);
  await started(member, `--data-dir=${folder}/other`);
  await put(member, "other");
  await member.stop();
  await started(member);
  fs.rmSync(member.dataDir, { recursive: true });
  fs.renameSync(`${folder}/other`, member.dataDir);
  const before = fingerprint(member.dataDir);
  await logged(member, "was deleted while the member was running");
  assert.equal(await member.ended(), 1);
  assert.equal(fingerprint(member.dataDir), before);
  await started(member);
  assert.equal(await keyCount(member), 1);

  fs.rmSync(member.dataDir, { recursive: true });
  await assert.rejects(put(member, "lost", heavyPuts, largeValue));
  assert.equal(await member.ended(), 1);
  assert.ok(member.logTail(1).includes(`${member.dataDir}/member/`), member.logTail());
  assert.doesNotMatch(member.log(), /\/proc\/self/);
  assert.ok(!fs.existsSync(member.dataDir));
});

test("without /proc, a member says so", { skip: !mayMount() && "needs to mount" }, async (t) => {
  const { member } = await membersOf(t, 1);
  const hide = 'mount -t tmpfs none /proc && exec "$@"';
  const command = ["unshare", "--mount", "sh", "-c", hide, "sh", ...quoin.command] as const;
  member.start({ program: { name: "quoin", command } });
  await logged(member, "mount /proc");
  assert.equal(await member.ended(), 1);
});
