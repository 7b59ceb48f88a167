// `history --who` and `undo --by` where the evidence is thin. The tests are one story.

import assert from "node:assert/strict";
import { cpSync, readdirSync, renameSync, rmSync } from "node:fs";
import { after, before, test } from "node:test";
import { quoin } from "../../../rigs/members/member.ts";
import { until } from "../../../rigs/until.ts";
import { Daemon } from "../command-line/rig.ts";
import { recordsOf, Site } from "./rig.ts";

const flags = "--storage=store --user=root:pw";
let site: Site;
let archiver: Daemon;

async function startArchiver(): Promise<void> {
  archiver = new Daemon(site, "env ETCDCTL_USER=root:pw quoin backup archive store --interval=1s");
  await archiver.archived();
}

async function put(user: string, key: string, value = user): Promise<number> {
  using client = site.clientOf(user);
  return (await client.kv.put(key, value)).header!.revision;
}

const undo = (prefix: string, to: number | string, user = "alice"): string =>
  `quoin undo --prefix=${prefix} --by=${user} --to=${to} --overwrite --delete --apply ${flags}`;

async function refused(line: string, reason: string, code = 1): Promise<void> {
  const revision = await site.revision();
  assert.match((await site.run(line, code)).stderr, new RegExp(reason));
  assert.deepEqual([await site.revision(), readdirSync(site.scratch)], [revision, []]);
}

async function restart(meanwhile: () => void): Promise<void> {
  await site.member.stop();
  meanwhile();
  site.member.start();
  site.client.close();
  site.client = site.clientOf("root");
  await until("the member", () => site.revision());
}

async function usersOf(prefix: string): Promise<string[]> {
  const { stdout } = await site.run(`quoin history --prefix=${prefix} --who ${flags}`);
  return [...stdout.matchAll(/^\d+ +\S+ +(\S+) +(put|delete)/gm)].map((it) => it[1]!);
}

before(async () => {
  site = await Site.start(quoin, ["--bcrypt-cost=4"]);
  await site.put({ "a/k": "before the archive" });
  await startArchiver();
  await site.put({ "a/k": "anonymous" });
  await site.enableAuth("alice", "bob", "(lease)\x1b");
});
after(() => site[Symbol.asyncDispose]());

test("changes without a known user limit how far an undo goes back", async () => {
  await put("alice", "a/k");
  await put("(lease)\x1b", "a/l", "odd");
  assert.deepEqual(await usersOf("a/"), ["-", "(anonymous)", "alice", '"(lease)\\x1b"']);
  await refused(undo("a/", 1), "no users .*revision 2.* --to .*\\b2 ");
  await refused(undo("a/", 2), "revision 3 was made without authentication.* --to to 3 or later");
  await refused(undo("a/", 3, "alcie"), '"alcie" has changed none.* such as "alice"');
  await refused(undo("a/", "1h"), "cannot tell .*revision");
  await refused(undo("a/", 3, ""), "--by is empty", 128);
  await refused("quoin undo a/k --by=alice", "--by needs --to", 128);
  await refused("quoin undo a/k --by=alice --to=3", "--by needs the archive");
  await refused("quoin undo a/k --to=backup:newest", "storage by --storage=URL");
  const { summary } = await site.json(undo("a/", 3));
  assert.deepEqual(await site.values("a/"), { "a/k": "anonymous", "a/l": "odd" });
  await site.run(`${summary.undoCommand} --password=pw`);
  assert.equal(await site.client.kv.getText("a/k"), "alice");
});

test("an expiry is not root's change, and a compacted key keeps its author", async () => {
  const to = await put("bob", "b/k");
  await until("a put before its lease expires", async () =>
    site.client.kv.put("b/k", "held", { lease: (await site.client.lease.grant(2)).id }),
  );
  await until("the expiry", async () => (await site.client.kv.getText("b/k")) === undefined);
  assert.deepEqual(await usersOf("b/"), ["bob", "root", "(lease)"]);
  assert.match((await site.run(undo("b/", to, "root"))).stdout, /Nothing to write/);
  await put("alice", "b/m");
  await put("bob", "b/l");
  await site.client.kv.compact(await put("bob", "elsewhere"));
  assert.deepEqual(await usersOf("b/"), ["bob", "alice"]);
});

test("a name that was used again stands for two users", async () => {
  const first = await put("alice", "c/first");
  await site.client.auth.userDelete("alice");
  await site.addUser("alice");
  const timeMs = Date.now() + 600;
  await until("a later second", () => Date.now() > timeMs + 600);
  await put("alice", "c/second");
  await refused(undo("c/", first - 1), `two users named "alice".* --to to ${first} or later`);
  await site.run(undo("c/", new Date(timeMs).toISOString()));
  assert.deepEqual(await site.values("c/"), { "c/first": "alice" });
});

test("what others write before and during the replay stays", async () => {
  const to = await site.put({ "d/1": "old", "d/2": "old", "d/3": "old", "d/4": "old" });
  for (const key of ["d/1", "d/2", "d/3", "d/4"]) await put("alice", key);
  await put("bob", "d/1");
  const { child, ended } = site.spawn(`${undo("d/", to)} -o json`);
  await until("the replay", () => readdirSync(site.scratch).length > 0, 120, 1);
  child.kill("SIGSTOP");
  await put("bob", "d/2");
  await site.remove("d/3");
  child.kill("SIGCONT");
  const outcome = await ended;
  assert.match(outcome.stderr, /Kept: 1 key .*"alice".* d\/1/);
  assert.equal(recordsOf(outcome).summary.actions.other, 2);
  assert.deepEqual(await site.values("d/"), { "d/1": "bob", "d/2": "bob", "d/4": "old" });
});

test("an archive that is behind, or from before a rollback, blames nobody", async () => {
  const to = await put("bob", "e/k", "old");
  const { dataDir } = site.member;
  await restart(() => cpSync(dataDir, `${dataDir}.before`, { recursive: true }));
  await put("alice", "e/k");
  await archiver.archived();
  await archiver.stop();
  await put("bob", "e/k");
  await refused(undo("e/", to), `revision ${to + 2}\\b.*archive .* ${to + 1}`);

  // A rolled-back data directory has the same IDs, and its revisions come again.
  await restart(() => {
    rmSync(dataDir, { recursive: true });
    renameSync(`${dataDir}.before`, dataDir);
  });
  assert.equal(await put("bob", "e/k"), to + 1);
  assert.deepEqual(await usersOf("e/"), ["bob", "-"]);
  await refused(undo("e/", to), "differs from this cluster");

  await startArchiver();
  await put("alice", "e/k");
  await refused(undo("e/", to), `no users .*revision ${to + 1}`);
  await site.run(undo("e/", to + 1));
  assert.deepEqual(await site.values("e/"), { "e/k": "bob" });
});
