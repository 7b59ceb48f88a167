import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, ServerResponse } from "node:http";
import { type AddressInfo, connect, type Socket } from "node:net";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { until } from "../../rigs/until.ts";
import { Gateway } from "../../src/api/index.ts";
import { createClock } from "../../src/io/index.ts";
import { loadServices, rpcpb, type ServiceMethod } from "../../src/proto/index.ts";
import type { Method, StreamCall, UnaryMethod } from "../../src/rpc/index.ts";
import { silent } from "../server/rig.ts";

test("an answer too large to be held as JSON is refused with advice", async () => {
  let value = Buffer.alloc(900);
  const range: Method = {
    kind: "unary",
    handle: (_request, call) => {
      const kv = {
        key: Buffer.from("k"),
        createRevision: 2,
        modRevision: 2,
        version: 1,
        value,
        lease: 0n,
      };
      call.respond(
        rpcpb.encodeRangeResponse(rpcpb.newRangeResponse({ kvs: [kv as never], count: 1 })),
      );
    },
  };
  const gateway = new Gateway({
    logger: silent,
    methods: new Map([["/etcdserverpb.KV/Range", range]]),
    clock: createClock(),
    requestBytesMax: 1000,
    answerBytesMax: 1000,
  });
  const server = createServer((request, response) => void gateway.serve(request, response));
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  try {
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/v3/kv/range`;
    const ask = () => fetch(url, { method: "POST", body: JSON.stringify({ key: "aw==" }) });
    assert.equal((await ask()).status, 200);
    value = Buffer.alloc(1000);
    const refused = await ask();
    assert.equal(refused.status, 429);
    const { message } = (await refused.json()) as { message: string };
    assert.match(message, /\b10\d\d bytes.* JSON.*limit, keys_only/);
  } finally {
    server.closeAllConnections();
    server.close();
  }
});

test("a long answer becomes JSON in turns, so that others have theirs, and as the client reads", async (t) => {
  const kv = { key: Buffer.from("k"), createRevision: 2, modRevision: 2, version: 1, lease: 0n };
  const kvs = Array.from({ length: 4000 }, (_, i) => ({ ...kv, value: Buffer.alloc(2000, i) }));
  const answer = rpcpb.encodeRangeResponse(rpcpb.newRangeResponse({ kvs: kvs as never }));
  const range: Method = { kind: "unary", handle: (_request, call) => call.respond(answer) };
  const gateway = new Gateway({
    logger: silent,
    methods: new Map([["/etcdserverpb.KV/Range", range]]),
    clock: createClock(),
    requestBytesMax: 1000,
  });
  let turn = 0;
  let isOver = false;
  const count = (): void => {
    turn++;
    if (!isOver) setImmediate(count);
  };
  count();
  /** Characters written to the response in each turn of the event loop. */
  const made = new Map<number, number>();
  let total = 0;
  const server = createServer((request, response) => {
    const note = (piece: unknown): void => {
      if (typeof piece !== "string") return;
      made.set(turn, (made.get(turn) ?? 0) + piece.length);
      total += piece.length;
    };
    const write = response.write.bind(response) as (...args: unknown[]) => boolean;
    const end = response.end.bind(response) as (...args: unknown[]) => typeof response;
    response.write = (...args: unknown[]) => {
      note(args[0]);
      return write(...args);
    };
    response.end = ((...args: unknown[]) => {
      note(args[0]);
      return end(...args);
    }) as typeof response.end;
    gateway.serve(request, response);
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  t.after(() => {
    isOver = true;
    server.closeAllConnections();
    server.close();
  });
  const { port } = server.address() as AddressInfo;
  const url = `http://127.0.0.1:${port}/v3/kv/range`;
  const body = await (await fetch(url, { method: "POST", body: "{}" })).text();
  const { serviceMethods } = await loadServices();
  const whole = serviceMethods.find(({ path }) => path === "/etcdserverpb.KV/Range");
  assert.ok(body === whole?.toJson([answer]), `${body.length} characters`);
  assert.ok(made.size >= body.length / 128_000, `${made.size} turns`);
  assert.ok(Math.max(...made.values()) <= 128_000);
  // For a client that does not read, output stops when the buffers are full. It can disconnect.
  total = 0;
  const socket = connect(port, "127.0.0.1");
  socket.on("error", () => undefined);
  socket.pause();
  socket.write("POST /v3/kv/range HTTP/1.1\r\nHost: x\r\nContent-Length: 2\r\n\r\n{}");
  await until("it is held", () => {
    const before = total;
    return new Promise<boolean>((resolve) => {
      const from = turn;
      const look = (): void => {
        if (turn < from + 200) setImmediate(look);
        else resolve(total > 0 && total === before);
      };
      look();
    });
  });
  assert.ok(total < body.length, `${total} of ${body.length} characters`);
  socket.destroy();
});

test("unfinished requests are bounded together: the largest ends, small ones go on", async (t) => {
  const range: Method = {
    kind: "unary",
    handle: (_, call) => call.respond(rpcpb.encodeRangeResponse(rpcpb.newRangeResponse({}))),
  };
  const watch: Method = { kind: "stream", open: () => undefined };
  const gateway = new Gateway({
    logger: silent,
    methods: new Map<string, Method>([
      ["/etcdserverpb.KV/Range", range],
      ["/etcdserverpb.Watch/Watch", watch],
    ]),
    clock: createClock(),
    requestBytesMax: 1_000_000,
    heldBytesMax: 1_000_000,
  });
  const server = createServer((request, response) => void gateway.serve(request, response));
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  t.after(() => {
    server.closeAllConnections();
    server.close();
  });
  const { port } = server.address() as AddressInfo;
  const beginning = `{"key":"${"A".repeat(300_000)}`;
  const talk = (path: string, length: number): { text: string; send: (more: string) => void } => {
    const socket = connect(port, "127.0.0.1");
    t.after(() => socket.destroy());
    const told = { text: "", send: (more: string) => void socket.write(more) };
    socket.on("error", () => undefined);
    socket.on("data", (bytes) => {
      told.text += String(bytes);
    });
    socket.write(
      `POST ${path} HTTP/1.1\r\nHost: x\r\nContent-Length: ${length}\r\n\r\n${beginning}`,
    );
    return told;
  };
  const held = [1, 2].map(() => talk("/v3/kv/range", 900_000));
  held.push(talk("/v3/watch", 900_000));
  const url = `http://127.0.0.1:${port}/v3/kv/range`;
  const small = (): Promise<Response> => fetch(url, { method: "POST", body: '{"key":"aw=="}' });
  assert.equal((await small()).status, 200);
  // Make this request the largest.
  held[2]?.send("A".repeat(500_000));
  await until("the largest ends", () => held[2]?.text.includes("unfinished requests") === true);
  assert.match(held[2]!.text, /^HTTP\/1\.1 429 /);
  assert.deepEqual([held[0]?.text, held[1]?.text], ["", ""]);
  assert.equal((await small()).status, 200);
  held[0]?.send("A".repeat(500_000));
  await until("the next ends", () => held[0]?.text.includes("unfinished requests") === true);
  assert.equal((await small()).status, 200);
  assert.equal(held[1]?.text, "");
});

/** A gateway for one method, on a loopback port. */
async function serve(path: string, method: Method, bytesMax: number) {
  const warnings: string[] = [];
  const gateway = new Gateway({
    logger: { ...silent, warn: (msg) => void warnings.push(msg) },
    methods: new Map([[`/etcdserverpb.${path}`, method]]),
    clock: createClock(),
    requestBytesMax: 1 << 20,
    answerBytesMax: bytesMax,
    heldBytesMax: bytesMax,
  });
  const responses: ServerResponse[] = [];
  const server = createServer((request, response) => {
    responses.push(response);
    gateway.serve(request, response);
  });
  server.on("upgrade", (request, socket) => {
    const response = new ServerResponse(request);
    response.assignSocket(socket as Socket);
    gateway.serve(request, response);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const { port } = server.address() as AddressInfo;
  return {
    port,
    responses,
    warnings,
    [Symbol.dispose]: () => server.close().closeAllConnections(),
  };
}

test("unread answers share one limit, beyond which the largest is cut off", async () => {
  const kv = { key: Buffer.from("k"), createRevision: 2, modRevision: 2, version: 1, lease: 0n };
  const counts = [200, 150, 140];
  const handle: UnaryMethod["handle"] = (_request, call) => {
    const kvs = new Array(counts.shift()).fill({ ...kv, value: Buffer.alloc(100_000) });
    call.respond(rpcpb.encodeRangeResponse(rpcpb.newRangeResponse({ kvs })));
  };
  using served = await serve("KV/Range", { kind: "unary", handle }, 40_000_000);
  const unread: Response[] = [];
  while (counts.length > 0) {
    unread.push(await fetch(`http://127.0.0.1:${served.port}/v3/kv/range`, { method: "POST" }));
  }
  assert.deepEqual(
    served.responses.map(({ destroyed }) => destroyed),
    [true, false, false],
  );
  assert.match(served.warnings.join(), /unread JSON answers; cut off the largest/);
  const last = (await unread[2]?.json()) as { kvs: unknown[] };
  assert.equal(last.kvs.length, 140);
});

/** Ways to send many requests of a stream at once. */
const senders: Record<string, (address: string, requests: string) => Promise<unknown>> = {
  "an HTTP body": (address, body) => fetch(`http://${address}`, { method: "POST", body }),
  "a WebSocket message": async (address, requests) => {
    const socket = new WebSocket(`ws://${address}`);
    await once(socket, "open");
    socket.send(requests);
    await once(socket, "close");
  },
};

for (const [name, send] of Object.entries(senders)) {
  test(`the requests of ${name} are converted in turns, as the method takes them`, async (t) => {
    const count = 12_000;
    const opened = Promise.withResolvers<StreamCall>();
    const ids: number[] = [];
    const open = (call: StreamCall): void => {
      call.onMessage = (bytes) => {
        if (ids.push(Number(rpcpb.decodeLeaseKeepAliveRequest(bytes).id)) === count) call.end();
      };
      call.pause();
      opened.resolve(call);
    };
    using served = await serve("Lease/LeaseKeepAlive", { kind: "stream", open }, 1 << 20);
    const { serviceMethods } = await loadServices();
    const keepAlive = serviceMethods.find(({ path }) => path.endsWith("/LeaseKeepAlive"));
    const converted = t.mock.method(keepAlive as ServiceMethod, "toWire").mock;
    const requests = Array.from({ length: count }, (_, i) => `{"ID":${i}}`).join("");
    const sent = send(`127.0.0.1:${served.port}/v3/lease/keepalive`, requests);
    const call = await opened.promise;
    t.after(() => call.end());
    for (let i = 0; i < 20; i++) await nextTurn();
    assert.equal(converted.callCount(), 0);
    call.resume();
    let most = 0;
    while (!call.ended) {
      const before = converted.callCount();
      await nextTurn();
      most = Math.max(most, converted.callCount() - before);
    }
    await sent;
    assert.ok(most > 0 && most <= 300, `${most} requests in one turn`);
    assert.deepEqual(ids, [...Array(count).keys()]);
  });
}
