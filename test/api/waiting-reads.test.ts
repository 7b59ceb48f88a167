// Reads and watches that wait for room: what passes them, what ends them, and what they see when it is their turn.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { type ClientHttp2Session, connect } from "node:http2";
import type { AddressInfo } from "node:net";
import { type TestContext, test } from "node:test";
import { until } from "../../rigs/until.ts";
import { apiMethods, Gateway } from "../../src/api/index.ts";
import { Client, type Method, methods } from "../../src/client/index.ts";
import { SortTarget } from "../../src/core/mvcc/index.ts";
import { createClock, createRandom } from "../../src/io/index.ts";
import { rpcpb } from "../../src/proto/index.ts";
import { type RpcLimits, RpcServer, Status } from "../../src/rpc/index.ts";
import { MessageReader } from "../../src/rpc/message-reader.ts";
import { Passwords } from "../../src/server/index.ts";
import { grpcMessage } from "../rpc/fixture.ts";
import { memberOptions, put, silent, startMember, tempDir } from "../server/rig.ts";

const MiB = 1024 * 1024;
/** A list has 5 MB, so it takes several turns. Two fill a connection, and four the room. */
const keys = 50;
const value = "x".repeat(100_000);
const limitBytes = 30 * MiB;
const list = rpcpb.newRangeRequest({ key: Buffer.from("big/"), rangeEnd: Buffer.from("big0") });
const get = rpcpb.newRangeRequest({ key: Buffer.from("big/0") });

async function start(t: TestContext, limits: Partial<RpcLimits> = {}) {
  const dir = await tempDir();
  const member = await startMember(memberOptions(dir.path));
  for (let i = 0; i < keys; i++) await put(member, `big/${i}`, value);
  const warnings: string[] = [];
  const logger = { ...silent, warn: (msg: string) => void warnings.push(msg) };
  const clock = createClock();
  const passwords = new Passwords({ cost: 4 });
  const context = {
    member,
    clock,
    random: createRandom(),
    logger,
    watchProgressMs: 1e6,
    passwords,
  };
  const served = apiMethods(context);
  const all = { serverQueueBytes: limitBytes, ...limits };
  const rpc = new RpcServer({ methods: served, clock, logger, limits: all });
  const { address } = await rpc.listen({ host: "127.0.0.1", port: 0 });
  t.after(async () => {
    await rpc.close();
    await member.stop();
    await dir[Symbol.asyncDispose]();
  });
  const { room } = rpc;
  return {
    member,
    rpc,
    served,
    warnings,
    address,
    // Node's client holds back only the streams that are not read.
    dial: () => connect(`http://${address}`).on("error", () => undefined),
    /** A short request counts as a little over 1 KiB. */
    waiting: (reads: number) =>
      until(`${reads} reads to wait`, () => Math.round(room.waitingBytes / 1050) === reads),
    emptied: () =>
      until("an empty room", () => room.bytes.main + room.bytes.express + room.waitingBytes === 0),
  };
}

/** Makes a call, and takes nothing of its answer before `read`. */
function ask<Q, R>(session: ClientHttp2Session, method: Method<Q, R>, request: Q, headers = {}) {
  const head = { ":method": "POST", ":path": method.path, "content-type": "application/grpc" };
  const stream = session.request({ ...head, te: "trailers", ...headers });
  let code = -1;
  const note = (fields: Record<string, unknown>): void => {
    code = Number(fields["grpc-status"] ?? code);
  };
  stream.on("response", note).on("trailers", note);
  stream.on("error", () => undefined).end(grpcMessage(method.encode(request)));
  const read = async (): Promise<{ code: number; answers: R[] }> => {
    let rest = Buffer.concat(await stream.toArray());
    const answers: R[] = [];
    while (rest.length > 0) {
      const end = 5 + rest.readUInt32BE(1);
      answers.push(method.decode(rest.subarray(5, end)));
      rest = rest.subarray(end);
    }
    return { code, answers };
  };
  return { stream, read };
}

const lists = (session: ClientHttp2Session, count: number, headers = {}) =>
  Array.from({ length: count }, () => ask(session, methods.range, list, headers));

async function keysOf(calls: ReturnType<typeof lists>): Promise<(number | undefined)[]> {
  const ends = await Promise.all(calls.map((call) => call.read()));
  return ends.map(({ answers }) => answers[0]?.kvs.length);
}

test("lists wait before they are read whole, and other calls of their connection pass them", async (t) => {
  const { member, rpc, dial, waiting, emptied } = await start(t);
  const session = dial();
  const before = member.kv.counts.ranges;
  const calls = lists(session, 10);
  await waiting(8);
  await until("two answers", () => rpc.stats().queuedBytes > 9e6);
  assert.equal(member.kv.counts.ranges - before, 2);

  const write = rpcpb.newPutRequest({ key: Buffer.from("big/new") });
  assert.equal((await ask(session, methods.put, write).read()).code, Status.ok);
  assert.equal((await ask(session, methods.range, get).read()).code, Status.ok);
  const success = [{ requestPut: write }, { requestRange: list }].map(rpcpb.newRequestOp);
  const written = await ask(session, methods.txn, rpcpb.newTxnRequest({ success })).read();
  assert.equal(written.answers[0]?.responses[1]?.responseRange?.kvs.length, keys + 1);
  await waiting(8);

  assert.deepEqual(await keysOf(calls), [keys, keys, ...new Array(8).fill(keys + 1)]);
  await emptied();
});

test("small reads that one read index releases wait for each other", async (t) => {
  const { rpc, dial, emptied } = await start(t);
  const session = dial();
  const calls = Array.from({ length: 400 }, () => ask(session, methods.range, get));
  await until("most to wait", () => rpc.room.waitingBytes > 300 * 1024);
  assert(rpc.stats().queuedBytes < limitBytes / 4);
  assert.deepEqual(await keysOf(calls), new Array(400).fill(1));
  await emptied();
});

test("a waiting read ends with its caller, or at its deadline", async (t) => {
  const { dial, waiting, emptied } = await start(t);
  const session = dial();
  const calls = lists(session, 5);
  await waiting(3);
  calls[2]?.stream.destroy();
  await waiting(2);
  const late = await ask(session, methods.range, list, { "grpc-timeout": "300m" }).read();
  assert.equal(late.code, Status.deadlineExceeded);
  await waiting(2);
  session.destroy();
  await emptied();
});

test("beyond the bound on waiting reads, only the connection that has some is refused", async (t) => {
  const { member, dial, waiting, emptied } = await start(t, { serverHeldBytes: 10_600 });
  const first = dial();
  const second = dial();
  const calls = lists(first, 12);
  await waiting(10);
  assert.deepEqual(await keysOf(lists(first, 1)), [undefined]);
  assert.equal(member.measures.refusals.counts.get("RequestQueueFull"), 1);
  calls.push(...lists(second, 3));
  await waiting(11);
  assert.deepEqual(await keysOf(calls), new Array(15).fill(keys));
  await emptied();
});

test("a read that has waited needs the permission of that time", async (t) => {
  const { address, dial, waiting, emptied } = await start(t);
  const endpoints = [`http://${address}`];
  using client = new Client({ endpoints });
  await client.auth.userAdd("root", "secret");
  await client.auth.userGrantRole("root", "root");
  const calls = lists(dial(), 3);
  await waiting(1);
  await until("the first answer", () => calls.slice(0, 2).every((it) => it.stream.readableLength));
  await client.auth.enable();
  const ends = await Promise.all(calls.map((call) => call.read()));
  assert.deepEqual(
    ends.map(({ code }) => code),
    [Status.ok, Status.ok, Status.invalidArgument],
  );
  await emptied();
});

test("unread watches do not hold up their connection's lists", async (t) => {
  const { rpc, dial } = await start(t);
  const session = dial();
  const history = { key: list.key, rangeEnd: list.rangeEnd, startRevision: 1 as never };
  const createRequest = rpcpb.newWatchCreateRequest(history);
  for (let i = 0; i < 5; i++) ask(session, methods.watch, rpcpb.newWatchRequest({ createRequest }));
  await until("more than a line's bytes", () => rpc.stats().queuedBytes > limitBytes / 8);
  assert.deepEqual(await keysOf(lists(session, 3)), [keys, keys, keys]);
});

test("a client may open many RangeStreams, and read the last one first", async (t) => {
  const { rpc, dial, warnings, emptied } = await start(t);
  const session = dial();
  const calls = Array.from({ length: 8 }, () => ask(session, methods.rangeStream, list));
  await until("a stream to wait", () => rpc.room.waitingBytes > 0);
  for (const call of calls.reverse()) {
    const { code, answers } = await call.read();
    const names = answers.flatMap(({ rangeResponse }) => rangeResponse?.kvs ?? []);
    assert.deepEqual([code, names.length], [Status.ok, keys]);
  }
  assert.deepEqual(warnings, []);
  await emptied();
});

test("a stalled client is closed when a large read needs its room, and not before", async (t) => {
  const { rpc, dial, warnings } = await start(t);
  const stalled = [dial(), dial()];
  for (const session of stalled) lists(session, 2);
  await until("four answers", () => rpc.stats().queuedBytes > 19e6);
  const session = dial();
  assert.equal((await ask(session, methods.range, get).read()).code, Status.ok);
  assert.deepEqual(warnings, []);
  assert.deepEqual(await keysOf(lists(session, 1)), [keys]);
  assert.equal(warnings.length, 1);
  await until("one is closed", () => stalled.filter((it) => it.destroyed).length === 1);
});

test("the gateway's lists wait too, and none is cut off", async (t) => {
  const { served } = await start(t);
  const gateway = new Gateway({
    methods: served,
    clock: createClock(),
    logger: silent,
    requestBytesMax: MiB,
    answerBytesMax: 16 * MiB,
    heldBytesMax: 16 * MiB,
  });
  const server = createServer((request, response) => gateway.serve(request, response));
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close().closeAllConnections());
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/v3/kv/range`;
  const body = JSON.stringify({ key: btoa("big/"), range_end: btoa("big0") });
  const counts = Array.from({ length: 10 }, async () => {
    const response = await fetch(url, { method: "POST", body });
    return ((await response.json()) as { kvs: unknown[] }).kvs.length;
  });
  assert.deepEqual(await Promise.all(counts), new Array(10).fill(keys));
});

test("a read of many keys and few bytes does not wait for other connections", async (t) => {
  const { member, rpc, dial, waiting, warnings, emptied } = await start(t);
  const names = Array.from({ length: 2500 }, (_, i) => `many/${i}`);
  await Promise.all(names.map((name) => put(member, name, "v")));
  const holders = [dial(), dial(), dial()];
  const held = holders.slice(1).flatMap((session) => lists(session, 2));
  await until("four answers", () => rpc.stats().queuedBytes > 19e6);
  // The clock stands still, so no holder counts as stalled.
  const now = t.mock.method(rpc.clock, "nowMs", () => 0);
  held.push(...lists(holders[0]!, 1));
  await waiting(1);

  const session = dial();
  const many = { ...list, key: Buffer.from("many/"), rangeEnd: Buffer.from("many0") };
  const sorted = { ...many, sortTarget: SortTarget.Mod, limit: 500 };
  const calls = [many, sorted].map((request) => ask(session, methods.range, request));
  const success = [rpcpb.newRequestOp({ requestRange: { ...many, countOnly: true } })];
  const counted = ask(session, methods.txn, rpcpb.newTxnRequest({ success }));
  const isAnswered = () => [...calls, counted].every(({ stream }) => stream.readableLength > 0);
  await until("the small answers", isAnswered);
  assert.deepEqual(await keysOf(calls), [names.length, 500]);
  assert.equal((await counted.read()).answers[0]?.responses[0]?.responseRange?.count, names.length);

  assert.deepEqual(await keysOf(held), new Array(5).fill(keys));
  now.mock.restore();
  assert.deepEqual(warnings, []);
  await emptied();
});

test("unread watches take room from the lists of all, so that no reader is closed", async (t) => {
  const { rpc, dial, warnings } = await start(t);
  const history = { key: list.key, rangeEnd: list.rangeEnd, startRevision: 1 as never };
  const createRequest = rpcpb.newWatchCreateRequest(history);
  while (rpc.stats().queuedBytes < limitBytes / 2) {
    const before = rpc.stats().queuedBytes;
    ask(dial(), methods.watch, rpcpb.newWatchRequest({ createRequest }));
    await until("a full stream", () => rpc.stats().queuedBytes > before + MiB / 2);
  }
  const calls = [dial(), dial(), dial()].flatMap((session) => lists(session, 2));
  assert.deepEqual(await keysOf(calls), new Array(6).fill(keys));
  assert.deepEqual(warnings, []);
});

/** Opens a watch on "w/", and takes no event before `read`. */
async function watchUnread(session: ClientHttp2Session, more = {}) {
  const range = { key: Buffer.from("w/"), rangeEnd: Buffer.from("w0"), ...more };
  const createRequest = rpcpb.newWatchCreateRequest(range);
  const { stream } = ask(session, methods.watch, rpcpb.newWatchRequest({ createRequest }));
  await until("the watch", () => stream.readableLength > 0);
  /** Resolves with the revisions of `count` events. */
  return async function read(count: number): Promise<number[]> {
    const reader = new MessageReader(2 ** 30, undefined);
    const revisions: number[] = [];
    for await (const chunk of stream) {
      for (let at = 0; at < chunk.length;) {
        at = reader.read(chunk, at, chunk.length);
        const events = reader.message ? methods.watch.decode(reader.message).events : [];
        for (const { kv } of events) revisions.push(kv!.modRevision);
      }
      if (revisions.length >= count) break;
    }
    return revisions;
  };
}

test("one large event reaches more watchers than the room holds, and none is closed", async (t) => {
  const { member, rpc, dial, warnings, emptied } = await start(t, { serverQueueBytes: 8 * MiB });
  const watchers = await Promise.all(Array.from({ length: 30 }, () => watchUnread(dial())));
  await put(member, "w/large", "x".repeat(MiB));
  await until("most to wait", () => rpc.room.waitingBytes > 20 * 1024);
  const got = await Promise.all(watchers.map((read) => read(1)));
  assert.deepEqual(got, new Array(30).fill([member.kv.revision]));
  assert.deepEqual(warnings, []);
  await emptied();
});

test("a watch whose queue is dropped behind a long response goes on when it is read", async (t) => {
  const { member, rpc, dial } = await start(t, { serverQueueBytes: 128 * MiB });
  const names = Array.from({ length: 4000 }, (_, i) => `w/${i}`);
  await Promise.all(names.map((name) => put(member, name, "v".repeat(600))));
  const session = dial();
  const read = await watchUnread(session, { prevKv: true, fragment: true });
  const all = rpcpb.newDeleteRangeRequest({ key: Buffer.from("w/"), rangeEnd: Buffer.from("w0") });
  await ask(dial(), methods.deleteRange, all).read();
  const { watches } = member.kv;
  await until("a full stream", () => rpc.stats().queuedBytes > MiB && watches.unsyncedCount === 0);
  await put(member, "w/late", "v");
  const late = member.kv.revision;
  while (watches.unsyncedCount === 0) await put(member, "other", "x".repeat(MiB));
  assert.equal((await read(names.length + 1)).at(-1), late);
});

test("a list does not wait for an unread watch of its own connection", async (t) => {
  const { member, rpc, dial, warnings } = await start(t, { serverQueueBytes: 7 * MiB });
  const session = dial();
  await watchUnread(session);
  await put(member, "w/large", "x".repeat(MiB));
  await until("the event", () => rpc.room.bytes.main > MiB);
  assert.deepEqual(await keysOf(lists(session, 1)), [keys]);
  assert.deepEqual(warnings, []);
});
