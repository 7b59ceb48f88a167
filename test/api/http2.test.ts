// Pages and the gateway over HTTP/2, beside gRPC on the same connection.

import assert from "node:assert/strict";
import { once } from "node:events";
import { type ClientHttp2Session, connect, type OutgoingHttpHeaders } from "node:http2";
import { type TestContext, test } from "node:test";
import { until } from "../../rigs/until.ts";
import { answerPages, Gateway, type HttpListener } from "../../src/api/index.ts";
import { createClock } from "../../src/io/index.ts";
import { rpcpb } from "../../src/proto/index.ts";
import type { Method } from "../../src/rpc/index.ts";
import { frame, grpcMessage, headerBlock, RawClient, start } from "../rpc/fixture.ts";
import { silent } from "../server/rig.ts";

const clock = createClock();
const range: Method = {
  kind: "unary",
  handle: (request, call) => {
    const { limit } = rpcpb.decodeRangeRequest(request);
    call.respond(rpcpb.encodeRangeResponse(rpcpb.newRangeResponse({ count: limit })));
  },
};

async function session(
  t: TestContext,
  listener: HttpListener,
  methods: Record<string, Method> = {},
): Promise<{ http2: ClientHttp2Session; calls: () => number }> {
  const { port, server } = await start(t, methods, { onPage: answerPages(clock, listener) });
  const http2 = connect(`http://127.0.0.1:${port}`);
  t.after(() => http2.destroy());
  return { http2, calls: () => server.stats().activeCalls };
}

async function ask(http2: ClientHttp2Session, head: OutgoingHttpHeaders, body?: string | Buffer) {
  const stream = http2.request(head);
  stream.end(body);
  const [headers] = await once(stream, "response");
  const pieces: Buffer[] = [];
  for await (const piece of stream) pieces.push(piece as Buffer);
  return { status: headers[":status"], headers, body: Buffer.concat(pieces) };
}

test("a page over HTTP/2 has status, headers and body, of any length and method", async (t) => {
  const { http2, calls } = await session(t, (request, response) => {
    const pieces: Buffer[] = [];
    request.on("data", (piece: Buffer) => pieces.push(piece));
    request.on("end", () => {
      response.setHeader("X-Seen", `${request.method} ${request.url} ${request.headers.host}`);
      response.writeHead(201, { "Content-Length": 3_000_000, Connection: "close" });
      response.end(request.method === "HEAD" ? "not sent" : Buffer.concat(pieces));
    });
  });
  const body = Buffer.alloc(3_000_000, "abc");
  const answer = await ask(http2, { ":method": "PUT", ":path": "/a?b=c" }, body);
  assert.equal(answer.status, 201);
  assert.match(String(answer.headers["x-seen"]), /^PUT \/a\?b=c 127\.0\.0\.1:\d+$/);
  assert.ok(Date.parse(String(answer.headers.date)) > 0);
  assert.ok(answer.body.equals(body));
  const head = await ask(http2, { ":method": "HEAD", ":path": "/" });
  assert.deepEqual([head.status, head.body.length], [201, 0]);
  assert.equal(calls(), 0);
});

test("the gateway and gRPC share a connection of HTTP/2", async (t) => {
  const watched: string[] = [];
  const methods: Record<string, Method> = {
    "/etcdserverpb.KV/Range": range,
    "/etcdserverpb.Watch/Watch": {
      kind: "stream",
      open: (call) => {
        call.onCancel = () => watched.push("cancelled");
        call.onMessage = () => {
          call.send(rpcpb.encodeWatchResponse(rpcpb.newWatchResponse({ created: true })));
        };
      },
    },
  };
  const gateway = new Gateway({
    logger: silent,
    methods: new Map(Object.entries(methods)),
    clock,
    requestBytesMax: 10_000,
  });
  const { http2 } = await session(t, (q, r) => void gateway.serve(q, r), methods);
  const json = await ask(http2, { ":method": "POST", ":path": "/v3/kv/range" }, '{"limit":7}');
  assert.deepEqual([json.status, String(json.body)], [200, '{"count":"7"}']);
  const request = rpcpb.encodeRangeRequest(rpcpb.newRangeRequest({ limit: 8 }));
  const grpc = { ":method": "POST", ":path": "/etcdserverpb.KV/Range", te: "trailers" };
  const call = await ask(
    http2,
    { ...grpc, "content-type": "application/grpc" },
    grpcMessage(Buffer.from(request)),
  );
  assert.equal(rpcpb.decodeRangeResponse(call.body.subarray(5)).count, 8);

  // Larger than the windows, so the client is still sending when it exceeds the limit.
  const large = await ask(
    http2,
    { ":method": "POST", ":path": "/v3/kv/range" },
    Buffer.alloc(15_000_000, "x"),
  );
  assert.equal(large.status, 429);

  const watch = http2.request({ ":method": "POST", ":path": "/v3/watch" });
  watch.write('{"create_request":{}}');
  const [line] = await once(watch, "data");
  assert.equal(String(line), '{"result":{"created":true}}\n');
  watch.close();
  await until("the watch ends with its request", () => watched.length === 1);
});

test("an answer that breaks off is a reset, and a handler that fails costs its request", async (t) => {
  const { http2, calls } = await session(t, (request, response) => {
    if (request.url === "/fails") throw new Error("no page");
    response.write("some", () => response.destroy());
  });
  for (const path of ["/breaks", "/fails"]) {
    const stream = http2.request({ ":path": path });
    stream.resume();
    await once(stream, "close");
    // CANCEL.
    assert.equal(stream.rstCode, 8, path);
  }
  await until("nothing is left", () => calls() === 0);
});

test("who still sends has time to read the answer before the reset that asks him to stop", async (t) => {
  const later: (() => void)[] = [];
  const after: typeof clock.after = (ms, f) => {
    if (ms !== 1000) return clock.after(ms, f);
    later.push(f);
    return () => undefined;
  };
  const { port } = await start(
    t,
    {},
    {
      clock: Object.create(clock, { after: { value: after } }),
      onPage: answerPages(clock, (_, response) => void response.end("no")),
    },
  );
  const client = new RawClient(t, port);
  const head = [":method POST", ":scheme http", ":path /", ":authority x"];
  const block = headerBlock(head.map((field) => field.split(" ") as [string, string]));
  client.send(frame(1, 4, 1, block), frame(0, 0, 1, "more will come"));
  await client.find("the answer's end", (f) => f.type === 0 && f.flags === 1);
  assert.equal(client.data(1).toString(), "no");
  assert.equal(client.frames.filter((f) => f.type === 3).length, 0);
  assert.equal(later.length, 1);
  later[0]?.();
  assert.equal(await client.reset(1), 0);
});
