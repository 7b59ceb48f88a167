// v2's data lies in v3's store. No v3 method may show or change it, and backups must carry it.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { promisify } from "node:util";
import { createMembers, type Member, quoin } from "../../../rigs/members/member.ts";
import { launchers } from "../../../rigs/programs.ts";
import { until } from "../../../rigs/until.ts";
import type { Client } from "../../../src/client/index.ts";
import { CompareResult } from "../../../src/core/mvcc/index.ts";
import type { Revision } from "../../../src/core/types.ts";
import { v2IndexKey } from "../../../src/core/v2store/index.ts";
import { v2Prefix } from "../../../src/lib/keys/reserved-keys.ts";
import { rpcpb } from "../../../src/proto/index.ts";

const folder = mkdtempSync(join(tmpdir(), "quoin-v2-isolation-"));
const flags = ["--enable-v2"];
const [member] = (await createMembers(quoin, folder, 1, flags)) as [Member];
let client: Client;

const zero = Buffer.from([0]);
const pastV2 = Buffer.alloc(17, 0xff);
/** This v3 key differs from the prefix only in the prefix's last byte. */
const highKey = Buffer.from(`${"\xff".repeat(15)}\xfe\xff`, "latin1");
const v3Keys = [Buffer.from("/same"), highKey];
const everything = { key: zero, rangeEnd: zero };
const reaching = [everything, { key: zero, rangeEnd: pastV2 }];
const inside = [
  { key: v2IndexKey },
  { key: v2Prefix, rangeEnd: zero },
  { key: v2IndexKey, rangeEnd: pastV2 },
];

const keysOf = (kvs: readonly { key: Uint8Array }[] = []) => kvs.map(({ key }) => Buffer.from(key));
const op = rpcpb.newRequestOp;
const nested = (inner: rpcpb.RequestOp) =>
  op({ requestTxn: rpcpb.newTxnRequest({ success: [inner] }) });
const base64 = (bytes: Uint8Array): string => Buffer.from(bytes).toString("base64");

async function http(method: string, path: string, body?: object) {
  // The member is restarted, so no connection is kept for the next request.
  const options = {
    method,
    headers: { connection: "close" },
    body: body ? JSON.stringify(body) : null,
  };
  const response = await fetch(member.endpoint + path, options);
  return {
    ...JSON.parse(await response.text()),
    index: Number(response.headers.get("x-etcd-index")),
  };
}

const v2Tree = () => http("GET", "/v2/keys/?recursive=true&quorum=true");
const command = (...args: string[]) => promisify(execFile)(join(launchers, "quoin"), args);

async function start(): Promise<void> {
  member.start();
  await member.ready();
  client = member.client();
}

async function stop(): Promise<void> {
  client.close();
  await member.stop("SIGKILL");
}

async function putV3Keys(): Promise<void> {
  for (const key of v3Keys) await client.kv.put(key, "v3");
}

before(async () => {
  await start();
  await http("PUT", "/v2/keys/same?value=v2");
  await putV3Keys();
});

after(async () => {
  await stop();
  rmSync(folder, { recursive: true, force: true });
});

test("the same name has its own value in each API", async () => {
  const nodes = [{ key: "/same", value: "v2", modifiedIndex: 1, createdIndex: 1 }];
  assert.deepEqual(await v2Tree(), { action: "get", node: { dir: true, nodes }, index: 1 });
  assert.equal(String((await client.kv.get("/same")).kvs[0]?.value), "v3");
});

test("Range, RangeStream and Txn neither return nor count v2's keys", async () => {
  for (const range of [...reaching, ...inside]) {
    const expected = range.key === zero ? v3Keys : [];
    const { kvs, count, more } = await client.kv.range({ ...range, limit: 2 });
    assert.deepEqual([keysOf(kvs), count, more], [expected, expected.length, false]);
    const streamed: Buffer[] = [];
    for await (const piece of client.kv.rangeStream(range)) streamed.push(...keysOf(piece.kvs));
    assert.deepEqual(streamed, expected);
    const read = op({ requestRange: rpcpb.newRangeRequest(range) });
    // The first is answered locally, and the second goes through the log.
    const [flat] = (await client.kv.txn({ success: [read] })).responses;
    const [deep] = (await client.kv.txn({ success: [nested(read)] })).responses;
    assert.deepEqual(keysOf(flat?.responseRange?.kvs), expected);
    assert.deepEqual(keysOf(deep?.responseTxn?.responses[0]?.responseRange?.kvs), expected);
  }
});

test("a comparison finds no key, and a delete in its failure branch deletes none", async () => {
  for (const range of inside) {
    const exists = rpcpb.newCompare({ ...range, result: CompareResult.Greater });
    const failure = [op({ requestDeleteRange: rpcpb.newDeleteRangeRequest(range) })];
    const { succeeded, responses } = await client.kv.txn({ compare: [exists], failure });
    assert.deepEqual([succeeded, responses[0]?.responseDeleteRange?.deleted], [false, 0]);
  }
});

test("a put inside the prefix is refused", async () => {
  for (const key of [v2Prefix, v2IndexKey, pastV2]) {
    const failure = [nested(op({ requestPut: rpcpb.newPutRequest({ key }) }))];
    await assert.rejects(client.kv.put(key, "x"), /reserved for the v2 API/);
    await assert.rejects(client.kv.txn({ failure }), /reserved for the v2 API/);
  }
});

test("the gateway, locks and elections cannot reach v2's keys", async () => {
  const tree = await v2Tree();
  const key = base64(v2IndexKey);
  const name = base64(Buffer.concat([v2Prefix, Buffer.from("n")]));
  const lease = String((await client.lease.grant(9000)).id);
  assert.equal((await http("POST", "/v3/kv/range", { key: "AA==", range_end: "AA==" })).count, "2");
  for (const path of ["/v3/lock/lock", "/v3/election/campaign"]) {
    assert.match((await http("POST", path, { name, lease })).message, /reserved for the v2 API/);
  }
  assert.match((await http("POST", "/v3/election/leader", { name })).message, /no leader/);
  assert.ok((await http("POST", "/v3/lock/unlock", { key })).header);
  assert.deepEqual(await v2Tree(), tree);
});

test("watchers get the events of their own API only, past and new", async () => {
  using stream = await client.watch.open();
  const ranges = [...inside, ...reaching];
  for (const range of ranges) stream.create({ ...range, startRevision: 1 as Revision });
  const seen: Buffer[] = [];
  const expected = [...v3Keys, ...v3Keys];
  for await (const { created, canceled, watchId, events } of stream) {
    assert.ok(!canceled);
    if (created && watchId === ranges.length - 1) {
      await http("PUT", "/v2/keys/same?value=again");
      await putV3Keys();
    }
    seen.push(...keysOf(events.flatMap(({ kv }) => kv ?? [])));
    if (seen.length >= expected.length * reaching.length) break;
  }
  assert.deepEqual(
    seen.sort(Buffer.compare),
    reaching.flatMap(() => expected).sort(Buffer.compare),
  );
  assert.equal((await http("GET", "/v2/keys/same?wait=true&waitIndex=2")).node.value, "again");
});

test("deletes and compaction leave the other API's data", async () => {
  await http("DELETE", "/v2/keys/same");
  await http("PUT", "/v2/keys/dir/kept?value=v2");
  const tree = await v2Tree();
  assert.equal((await client.kv.delete(v2Prefix, { prefix: true })).deleted, 0);
  const { prevKvs } = await client.kv.delete("", { fromKey: true, prevKv: true });
  assert.deepEqual(keysOf(prevKvs), v3Keys);
  const all = op({ requestDeleteRange: rpcpb.newDeleteRangeRequest(everything) });
  await client.kv.txn({ success: [nested(all)] });
  await putV3Keys();
  await client.kv.compact((await client.kv.get("x")).header?.revision ?? 0, { physical: true });
  assert.deepEqual(await v2Tree(), tree);
  assert.equal((await http("GET", "/v2/keys/same?wait=true&waitIndex=1")).node.value, "v2");
});

// The member that took a request applies its decoded form. Only the others read the log's bytes.
test("a delete leaves v2's keys on the other members too", async (t) => {
  const pair = (await createMembers(quoin, join(folder, "pair"), 2, flags)) as [Member, Member];
  t.after(() => Promise.all(pair.map((it) => it.stop("SIGKILL"))));
  for (const it of pair) it.start();
  for (const it of pair) await it.ready();
  const url = `${pair[1].endpoint}/v2/keys/kept`;
  using first = pair[0].client();
  const all = op({ requestDeleteRange: rpcpb.newDeleteRangeRequest(everything) });
  // An election may fail any of these requests.
  await until("a v2 write", async () => (await fetch(url, { method: "PUT" })).ok);
  await until("a delete", () => first.kv.delete("", { fromKey: true }));
  await until("a transaction", () => first.kv.txn({ success: [nested(all)] }));
  const found = await until("a v2 read", async () => {
    const { status } = await fetch(`${url}?quorum=true`);
    return status < 500 && status;
  });
  assert.equal(found, 200);
});

const identity = [
  `--data-dir=${member.dataDir}`,
  `--name=${member.name}`,
  `--initial-cluster=${member.name}=${member.peerUrl}`,
  `--initial-advertise-peer-urls=${member.peerUrl}`,
];

async function restore(bumpFlags: string[]): Promise<void> {
  const file = join(folder, "snapshot.db");
  await command(
    "ctl",
    "snapshot",
    "save",
    file,
    `--endpoints=${member.endpoint}`,
    "--dial-timeout=1m",
  );
  await http("PUT", "/v2/keys/lost?value=x");
  await stop();
  rmSync(member.dataDir, { recursive: true });
  await command("util", "snapshot", "restore", file, ...identity, ...bumpFlags);
}

async function recover(bumpFlags: string[]): Promise<void> {
  await stop();
  await command("util", "force-new", ...identity, "--initial-cluster-token=new", ...bumpFlags);
}

for (const [rebuild, bump] of [
  [restore, 0],
  [restore, 5],
  [recover, 1_000_000_000],
] as const) {
  test(`${rebuild.name} keeps both APIs' keys and raises the v2 index by ${bump}`, async () => {
    const tree = await v2Tree();
    await rebuild(bump === 0 ? [] : [`--bump-revision=${bump}`, "--mark-compacted"]);
    await start();
    assert.deepEqual(await v2Tree(), { ...tree, index: tree.index + bump });
    assert.deepEqual(keysOf((await client.kv.range(everything)).kvs), v3Keys);
    assert.equal((await http("PUT", "/v2/keys/next?value=x")).index, tree.index + bump + 1);
    const missed = await http("GET", `/v2/keys/next?wait=true&waitIndex=${tree.index + 1}`);
    assert.equal(missed.errorCode, bump === 0 ? undefined : 401);
  });
}

test("a member without --enable-v2 serves no v2 and still hides its keys", async () => {
  await stop();
  flags.pop();
  await start();
  assert.equal((await fetch(`${member.endpoint}/v2/keys/next`)).status, 404);
  assert.deepEqual(keysOf((await client.kv.range(everything)).kvs), v3Keys);
});
