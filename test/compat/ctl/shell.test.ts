// etcd's etcdctl and ours under a closed pipe, a lost terminal, a full disk and nohup. A real etcd answers.

import assert from "node:assert/strict";
import type { ChildProcess } from "node:child_process";
import { existsSync, openSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import {
  closedPipe,
  ended,
  fullDisk,
  lostTerminal,
  start,
  statusOf,
} from "../../../rigs/broken-outputs.ts";
import { freePorts } from "../../../rigs/network/free-ports.ts";
import { until } from "../../../rigs/until.ts";
import type { Client } from "../../../src/client/index.ts";
import { etcd35, needsEtcd35, put, realEtcdctl, startCluster } from "../v2/tools.ts";
import { execute, freshServer, ours, skip, theirs } from "./command-lines.ts";
import { scratch } from "./snapshot-tools.ts";

const tools = [
  ["etcd", theirs("etcdctl")],
  ["quoin", ours("etcdctl")],
] as const;

interface Server {
  readonly client: Client;
  readonly host: string;
  /** The flag that leads to it. */
  readonly endpoint: string;
}

async function serve(t: TestContext): Promise<Server> {
  // The hooks run in their order, and the member must end before its folder is removed.
  t.after(() => member[Symbol.asyncDispose]());
  const member = freshServer(scratch(t), await freePorts(2));
  member.start();
  await member.ready();
  const client = member.client();
  t.after(() => client[Symbol.dispose]());
  return {
    client,
    host: new URL(member.endpoint).host,
    endpoint: `--endpoints=${member.endpoint}`,
  };
}

/** Each gives a command line that prints without further events. `key` is unused so far. */
const streaming: Readonly<Record<string, (server: Server, key: string) => Promise<string[]>>> = {
  watch: async ({ client }, key) => {
    const { header } = await client.kv.put(key, "1");
    return ["watch", key, `--rev=${header?.revision}`];
  },
  "watch with a command": async ({ client }, key) => {
    const { header } = await client.kv.put(key, "1");
    return ["watch", key, `--rev=${header?.revision}`, "--", "true"];
  },
  "lease keep-alive": async ({ client }) => {
    const { id } = await client.lease.grant(600);
    return ["lease", "keep-alive", id.toString(16)];
  },
  lock: async (_, key) => ["lock", key],
  elect: async (_, key) => ["elect", key, "me"],
  "elect --listen": async ({ client }, key) => {
    await client.kv.put(`${key}/1`, "leader");
    return ["elect", "--listen", key];
  },
  // It prints every 30 s.
  "make-mirror": async ({ host }, key) => [
    "make-mirror",
    `--prefix=${key}/`,
    `--dest-prefix=copy/${key}/`,
    host,
  ],
};

/** `lineOf` gives a command line for an unused key. */
async function assertStreams(
  t: TestContext,
  client: Client,
  lineOf: (key: string) => Promise<readonly string[]>,
  owner: string,
): Promise<void> {
  const run = async (key: string, output: number): Promise<ChildProcess> =>
    start(t, await lineOf(`${owner}-${key}`), output);
  const others = [await run("terminal", await lostTerminal()), await run("disk", fullDisk())];
  // This one starts last. By the end of a further lease, the others have printed too.
  const piped = await ended(await run("pipe", closedPipe()));
  const { id } = await client.lease.grant(2);
  await until("the lease ends", async () => (await client.lease.timeToLive(id)).ttl < 0);
  assert.deepEqual([piped, ...others.map(statusOf)], [141, undefined, undefined], owner);
}

const rule = "ends at a closed pipe, and outlives its terminal and a full disk";

for (const [name, argsOf] of Object.entries(streaming)) {
  test(`${name} ${rule}`, { skip }, async (t) => {
    const server = await serve(t);
    const checks = tools.map(([owner, tool]) => {
      const lineOf = async (key: string) => [
        ...tool,
        server.endpoint,
        ...(await argsOf(server, key)),
      ];
      return assertStreams(t, server.client, lineOf, owner);
    });
    await Promise.all(checks);
  });
}

test(`watch --interactive ${rule}`, { skip }, async (t) => {
  const { client, endpoint } = await serve(t);
  const { header } = await client.kv.put("k", "1");
  const typed = `exec "$@" < <(echo watch k --rev=${header?.revision}; exec tail --pid=$$ -f /dev/null)`;
  for (const [owner, tool] of tools) {
    const line = ["bash", "--norc", "-c", typed, "bash", ...tool, endpoint, "watch", "-i"];
    await assertStreams(t, client, async () => line, owner);
  }
});

/** Each gives a command line that prints without further events. `after` leads to a new key and a new directory. */
const streamingV2: Readonly<Record<string, (after: string) => string[]>> = {
  "watch --forever": (after) => ["watch", "--forever", after, "/k"],
  // It prints only that it ignores a directory.
  "exec-watch": (after) => ["exec-watch", after, "/d", "--", "true"],
  "cluster-health --forever": () => ["cluster-health", "--forever"],
};

for (const [name, wordsOf] of Object.entries(streamingV2)) {
  test(`v2's ${name} ${rule}`, needsEtcd35, async (t) => {
    const [member] = await startCluster(t, etcd35);
    using client = member.client();
    const index = await put(member, "/k?value=1");
    await put(member, "/d?dir=true");
    const words = wordsOf(`--after-index=${index - 1}`);
    for (const [owner, file] of [
      ["etcd", realEtcdctl],
      ["quoin", ours("etcdctl")[0]],
    ] as const) {
      const line = ["env", "ETCDCTL_API=2", file, `--endpoints=${member.endpoint}`, ...words];
      await assertStreams(t, client, async () => line, owner);
    }
  });
}

test("a command that prints once fails on a full disk with one line", { skip }, async (t) => {
  const { endpoint } = await serve(t);
  for (const args of [["put", "k", "v"], ["version"], ["help", "get"], ["get", "--help"]]) {
    const { code, stderr } = await execute(
      ["sh", "-c", 'exec "$@" >/dev/full', "sh", ...ours("etcdctl")],
      { args: [endpoint, ...args] },
    );
    const line = "Error: write /dev/stdout: no space left on device";
    assert.deepEqual([code, stderr], [1, line]);
  }
  const piped = start(t, [...ours("etcdctl"), endpoint, "get", "k"], closedPipe());
  assert.equal(await ended(piped), 0);
});

for (const [owner, tool] of tools) {
  test(`nohup covers the commands of lock and watch: ${owner}`, { skip }, async (t) => {
    const { client, endpoint } = await serve(t);
    const { header } = await client.kv.put("k", "1");
    const job = 'touch "$0/begun"; until [ -e "$0/go" ]; do sleep 0.05; done; touch "$0/done"';
    for (const args of [
      ["lock", "job"],
      ["watch", "k", `--rev=${header?.revision}`],
    ]) {
      const folder = scratch(t);
      const line = ["nohup", ...tool, endpoint, ...args, "--", "sh", "-c", job, folder];
      const child = start(t, line, openSync("/dev/null", "w"));
      await until("the job begins", () => existsSync(join(folder, "begun")));
      process.kill(-(child.pid as number), "SIGHUP");
      writeFileSync(join(folder, "go"), "");
      await until("the job is done", () => existsSync(join(folder, "done")));
    }
  });
}

test("under nohup, the command of lock fails as with etcd's etcdctl", { skip }, async (t) => {
  const { endpoint } = await serve(t);
  for (const command of [
    ["no-such-program"],
    ["./no-such-file"],
    ["sh", "-c", "env | grep QUOIN; exit 7"],
  ]) {
    const args = [endpoint, "lock", "job", "--", ...command];
    const [expected, actual] = await Promise.all(
      tools.map(([, tool]) => execute(["nohup", ...tool], { args })),
    );
    assert.deepEqual(actual, expected);
  }
});
