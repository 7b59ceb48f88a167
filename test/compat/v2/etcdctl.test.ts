// etcdctl with ETCDCTL_API=2. The real one against etcd 3.5 gives the expected output and exit codes.

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { type Member, type Program, quoin } from "../../../rigs/members/member.ts";
import { freePorts } from "../../../rigs/network/free-ports.ts";
import { until } from "../../../rigs/until.ts";
import {
  etcd35,
  launch,
  masked,
  needsEtcd35,
  ours,
  put,
  realEtcdctl,
  startCluster,
  startPair,
} from "./tools.ts";

const [closedPort, otherClosedPort] = await freePorts(2);
const closedUrl = `http://127.0.0.1:${closedPort}`;

/** The first write gets index 11. What follows " < " is stdin. */
const script = `
set /a 1
-o extended set /a 2 --swap-with-value 1 -ttl=9900
set --swap-with-index 11 /a 3
-o json update /a <ü&%+>
update /missing 1
mk /a 1
set /dir/ü?#% -5
set -- /dir/dash --ttl
set /dir/sub/in < from stdin
set /a
get
mk --in-order /queue job
--output=json mkdir /empty --ttl 9900
setdir /other
--debug get -q a
get /dir
-o yaml get /a
ls -r -p --sort
ls /a
-o json ls --sort /dir
watch --after-index 11 /a
watch -r --after-index=13 /dir
exec-watch /a
rm /dir
rmdir /empty
rm --with-value wrong /a
rm --with-index 13 /a
rm /dir/dash
-o extended rm -r /dir
set --ttl soon /a 1
get --nonsense /a
nonsense
--endpoints ${closedUrl} get /a
-C ${closedUrl} member list extra
--endpoints ${closedUrl} cluster-health
cluster-health
member list
member remove abc
member update abc ${closedUrl}
auth enable
user add root:secret
user add ann < first
user passwd ann < second
role add app
role add app
role grant app --path /app/* --rw
role grant app --path app --read
role grant app --path /app
role get app
user grant ann --roles app
user get ann
auth enable
user list
-u root:secret role revoke guest --path /* --write
set /app/k 1
-u ann set /app/k 1 < second
-u root:secret user revoke ann --roles app
-u root:secret auth disable
role remove app
user remove ann
role list
user list`
  .trim()
  .split("\n");

function etcdctl(file: string, member: Member, args: readonly string[], stdin = "") {
  const env = { ETCDCTL_API: "2", ETCDCTL_ENDPOINTS: member.endpoint };
  return launch(file, ["--timeout=2m", "--total-timeout=2m", ...args], env, stdin);
}

async function transcript(t: TestContext, file: string, server: Program): Promise<object[]> {
  const [member] = await startCluster(t, server);
  // etcd counts its own records too, so the servers begin at different indexes.
  for (let index = 0; index < 10;) index = await put(member, "/_padding?value=x");
  const results: object[] = [];
  const mask = (text: string): string =>
    masked(text, member)
      .replace(/(TTL: |"ttl":)9\d{3}/g, "$1TTL")
      .replace(/^stty: .*\n/gm, "")
      .replace(/NAME:\n.*/s, "HELP");
  for (const line of script) {
    const [words = "", input] = line.split(" < ");
    const ended = await until(line, async () => {
      const result = await etcdctl(file, member, words.split(" "), input && `${input}\n`).ended;
      // etcd's health check gives up after one second, which a busy machine can exceed.
      return (line !== "cluster-health" || result.code === 0) && result;
    });
    results.push({
      line,
      code: ended.code,
      stdout: mask(ended.stdout),
      stderr: mask(ended.stderr),
    });
  }
  return results;
}

test("both etcdctl print for Quoin what the real one prints for etcd", needsEtcd35, async (t) => {
  const [expected, real, own] = await Promise.all([
    transcript(t, realEtcdctl, etcd35),
    transcript(t, realEtcdctl, quoin),
    transcript(t, ours("etcdctl"), quoin),
  ]);
  await t.test("the real etcdctl", () => assert.deepEqual(real, expected));
  await t.test("our etcdctl", () => assert.deepEqual(own, expected));
});

test("our etcdctl", async (t) => {
  const [member, second] = await startPair(t, quoin);
  const start = (...args: string[]) => etcdctl(ours("etcdctl"), member, args);
  const run = (line: string) => start(...line.split(" ")).ended;

  await t.test("watches until it is interrupted, and skips directories", async () => {
    const index = await put(member, "/w?dir=true");
    const watch = start("watch", "-f", "-r", "/w", `--after-index=${index}`);
    const echo =
      "echo $ETCD_WATCH_ACTION $ETCD_WATCH_KEY $ETCD_WATCH_VALUE $ETCD_WATCH_MODIFIED_INDEX";
    const exec = start("exec-watch", `--after-index=${index}`, "/w/b", "--", "sh", "-c", echo);
    for (const key of ["/w/a?value=1", "/w/d?dir=true", "/w/b?value=2"]) await put(member, key);
    for (const [running, stdout] of [
      [watch, "[set] /w/a\n1\n[set] /w/b\n2\n"],
      [exec, `set /w/b 2 ${index + 3}\n`],
    ] as const) {
      await until(stdout, () => running.output.stdout.length >= stdout.length);
      running.child.kill("SIGINT");
      assert.deepEqual(await running.ended, { code: 0, stdout, stderr: "" });
    }
  });

  await t.test("changes a directory's TTL", async () => {
    assert.match((await run("-o extended updatedir /w --ttl 9900")).stdout, /^TTL: 9\d{3}$/m);
  });

  await t.test("passes over endpoints that are down", async () => {
    const endpoints = `${`${closedUrl},`.repeat(20)}${second?.endpoint}`;
    assert.equal((await run(`--no-sync --endpoints ${endpoints} mk /new 1`)).stdout, "1\n");
  });

  await t.test("names the replacement of backup", async () => {
    const { code, stderr } = await run("backup --data-dir a --backup-dir b");
    assert.equal(code, 1);
    assert.match(stderr, /ETCDCTL_API=3 etcdctl snapshot save/);
  });

  await t.test("adds, updates and removes a member", async () => {
    const { stdout } = await run(`--no-sync member add third ${closedUrl}`);
    const id = /^Added member named third with ID (\w+) to cluster$/m.exec(stdout)?.[1];
    assert.match(stdout, new RegExp(`^ETCD_INITIAL_CLUSTER=".*third=${closedUrl}`, "m"));
    const health = await run("cluster-health");
    assert.equal(health.code, 5);
    assert.match(health.stdout, new RegExp(`^member ${id} is unreachable`, "m"));
    const url = `http://127.0.0.1:${otherClosedPort}`;
    await run(`--no-sync member update ${id} ${url}`);
    const list = await run("--no-sync member list");
    assert.ok(list.stdout.includes(`${id}[unstarted]: peerURLs=${url}\n`), list.stdout);
    assert.equal(
      (await run(`--no-sync member remove ${id}`)).stdout,
      `Removed member ${id} from cluster\n`,
    );
  });
});
