// Compares the counts of v2's reads and writes, and of pending events, with those of etcd 3.5.

import assert from "node:assert/strict";
import { mkdtempDisposableSync } from "node:fs";
import { connect } from "node:http2";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import {
  createMembers,
  etcd,
  type Member,
  type Program,
  quoin,
} from "../../../rigs/members/member.ts";
import { until } from "../../../rigs/until.ts";
import { rpcpb } from "../../../src/proto/index.ts";

const oracle = etcd("etcd35");
const skip = oracle === undefined ? "real etcd needs Go to build" : false;

async function start(program: Program, folder: string): Promise<Member> {
  const [member] = (await createMembers(program, folder, 1, ["--enable-v2"])) as [Member];
  member.start();
  await member.ready();
  return member;
}

/** By series, without the prefix `etcd_debugging_`. */
async function figures(member: Member): Promise<Map<string, number>> {
  const page = await (await fetch(`${member.endpoint}/metrics`)).text();
  const lines = page.matchAll(/^etcd_debugging_(\S+) (\S+)$/gm);
  return new Map([...lines].map(([, name = "", value]) => [name, Number(value)]));
}

const requests = [
  "PUT a?value=1",
  "PUT a?value=2&prevExist=true",
  "PUT a?value=3&prevExist=false",
  "PUT a?value=3&prevValue=2",
  "PUT a?value=4&prevValue=2",
  "POST queue?value=1",
  "GET a",
  "GET missing",
  "GET ?recursive=true",
  "DELETE a?prevValue=9",
  "DELETE a",
];

async function countedBy(program: Program): Promise<string[]> {
  using folder = mkdtempDisposableSync(join(tmpdir(), "quoin-counts-"));
  await using member = await start(program, folder.path);
  // etcd keeps the cluster's version in its v2 store.
  await until("the cluster's version", () => member.log().includes("set initial cluster version"));
  // At the first request, Quoin reads whether v2 has authentication.
  await (await fetch(`${member.endpoint}/v2/keys/`)).text();
  const before = await figures(member);
  for (const [method = "", path] of requests.map((it) => it.split(" "))) {
    await (await fetch(`${member.endpoint}/v2/keys/${path}`, { method })).text();
  }
  return [...(await figures(member))]
    .filter(([name]) => /^store_(reads|writes)_total/.test(name))
    .map(([name, n]) => `${name} ${n - (before.get(name) ?? 0)}`)
    .sort();
}

test("v2's reads and writes are counted by action, also those that fail", { skip }, async () => {
  // etcd reads that again for every request.
  const gets = (n: number): string => `store_reads_total{action="get"} ${n}`;
  const theirs = await countedBy(oracle as Program);
  assert.deepEqual(
    await countedBy(quoin),
    theirs.with(theirs.indexOf(gets(2 + requests.length)), gets(2)),
  );
});

test("events are pending while a watcher does not read", { skip }, async () => {
  for (const program of [oracle as Program, quoin]) {
    using folder = mkdtempDisposableSync(join(tmpdir(), "quoin-pending-"));
    await using member = await start(program, folder.path);
    using client = member.client();
    const pending = async () => (await figures(member)).get("mvcc_pending_events_total");
    const session = connect(member.endpoint).on("error", () => undefined);
    const headers = { ":method": "POST", "content-type": "application/grpc" };
    const watch = session.request({ ...headers, ":path": "/etcdserverpb.Watch/Watch" });
    const createRequest = rpcpb.newWatchCreateRequest({ key: Buffer.from("k") });
    const message = rpcpb.encodeWatchRequest(rpcpb.newWatchRequest({ createRequest }));
    watch.on("error", () => undefined).write(Uint8Array.of(0, 0, 0, 0, message.length, ...message));
    await until(`${program.name}'s events to wait`, async () => {
      await client.kv.put("k", "v".repeat(500_000));
      return ((await pending()) ?? 0) > 0;
    });
    watch.resume();
    await until(`${program.name}'s events to be sent`, async () => (await pending()) === 0);
    session.destroy();
  }
});
