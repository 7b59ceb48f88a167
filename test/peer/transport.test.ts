import assert from "node:assert/strict";
import { once } from "node:events";
import {
  createServer as createHttpServer,
  type IncomingMessage,
  request,
  type ServerResponse,
} from "node:http";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { test } from "node:test";
import { until } from "../../rigs/until.ts";
import { MessageType } from "../../src/core/raft/index.ts";
import { hexId, type Index, memberId, type Term } from "../../src/core/types.ts";
import { createClock } from "../../src/io/index.ts";
import { askPeer, type PeerRequest } from "../../src/peer/index.ts";
import { endSilentBody } from "../../src/peer/requests.ts";
import type { Clock, Logger } from "../../src/ports/index.ts";
import { raftpb } from "../../src/proto/index.ts";
import { ManualClock } from "../operator/runtime/manual-clock.ts";
import { entries, holds, message, one, pair, quiet, Rig, testCluster, two } from "./rig.ts";

const app = (from: number, n: number, bytes = 10) =>
  message({
    type: MessageType.MsgApp,
    to: two,
    from: one,
    term: 3 as Term,
    logTerm: 3 as Term,
    index: (from - 1) as Index,
    entries: entries(from, n, 3, bytes),
    commit: (from - 1) as Index,
  });

test("send() carries every kind of message both ways over open streams", async () => {
  const [a, b] = await pair();
  const sent = [
    app(11, 3),
    app(14, 1),
    message({ type: MessageType.MsgHeartbeat, to: two, from: one, term: 3 as Term }),
    app(15, 2),
    message({ type: MessageType.MsgVote, to: two, from: one, context: Buffer.from("transfer") }),
  ];
  a.transport.send(sent);
  b.transport.send([message({ type: MessageType.MsgAppResp, to: one, from: two })]);
  await holds(() => b.got.length === 5 && a.got.length === 1);
  const apps = b.got.filter((m) => m.type === MessageType.MsgApp);
  assert.deepEqual(
    apps.map((m) => raftpb.encodeMessage(m)),
    [sent[0], sent[1], sent[3]].map((m) => raftpb.encodeMessage(m as never)),
  );
  assert.equal(a.got[0]?.type, MessageType.MsgAppResp);
  await Promise.all([a.close(), b.close()]);
});

test("send() writes its messages as one batch", async () => {
  const [a, b] = await pair();
  a.transport.send(Array.from({ length: 500 }, (_, i) => app(1 + i, 1)));
  await holds(() => b.got.length === 500);
  assert.ok(b.batches < 20, `${b.batches} batches`);
  assert.deepEqual(
    b.got.map((m) => m.entries[0]?.index),
    Array.from({ length: 500 }, (_, i) => i + 1),
  );
  await Promise.all([a.close(), b.close()]);
});

test("send() drops and reports unreachable when the queue is full", async () => {
  const a = await new Rig(one, testCluster, [], { limits: { queuedMessages: 10 } }).listen();
  const b = await new Rig(two, testCluster).listen();
  a.transport.addPeer(two, [b.url]);
  b.transport.addPeer(one, [a.url]);
  await holds(() => a.transport.activePeers() === 1 && b.transport.activePeers() === 1);
  await holds(() => a.transport.activeSince(two) !== undefined);
  a.transport.send(Array.from({ length: 100 }, (_, i) => app(1 + i, 1)));
  await holds(() => a.unreachable.length > 0);
  assert.deepEqual(a.unreachable, [two]);
  await Promise.all([a.close(), b.close()]);
});

test("send() goes by pipeline when the peer has not dialled us", async () => {
  const a = await new Rig(one, testCluster, ["http://127.0.0.1:1"]).listen();
  const b = await new Rig(two, testCluster).listen();
  a.transport.addPeer(two, [b.url]);
  a.transport.send([app(5, 2)]);
  await holds(() => b.got.length === 1);
  assert.equal(b.got[0]?.entries.length, 2);
  await Promise.all([a.close(), b.close()]);
});

test("send() reports unreachable when nobody listens", async () => {
  const a = await new Rig(one, testCluster).listen();
  a.transport.addPeer(two, ["http://127.0.0.1:1"]);
  a.transport.send([app(5, 2)]);
  await holds(() => a.unreachable.length > 0);
  assert.equal(a.transport.activeSince(two), undefined);
  await a.close();
});

/**
 * A peer that records every message, but closes a reused connection before responding.
 * `connections` counts the accepted and the open ones.
 */
async function breakingPeer() {
  const taken: string[] = [];
  const connections = { made: 0, open: 0 };
  const server = createHttpServer((request, response) => {
    const { socket } = request;
    const isReused = used.has(socket);
    used.add(socket);
    request.on("data", (body: Buffer) => {
      const m = raftpb.decodeMessage(body);
      taken.push(`${m.type} ${m.commit}`);
    });
    request.on("end", () => {
      if (isReused) socket.destroy();
      else response.writeHead(204).end();
    });
  });
  const used = new WeakSet<Socket>();
  server.keepAliveTimeout = 0; // no idle timeout, and no timeout hint to the client
  server.on("connection", (socket: Socket) => {
    connections.made++;
    connections.open++;
    socket.on("close", () => connections.open--);
  });
  server.listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = server.address() as { port: number };
  return { taken, connections, url: `http://127.0.0.1:${port}`, server };
}

const send = (rig: Rig, type: MessageType, n: number): void =>
  rig.transport.send([message({ type, to: two, from: one, commit: n as Index })]);

test("a message on a kept connection that breaks is sent again, a proposal never", async () => {
  const peer = await breakingPeer();
  const a = new Rig(one, testCluster, [], { times: { probeIntervalMs: 60_000 } });
  a.transport.addRemote(two, [peer.url]);
  const { MsgAppResp, MsgProp } = MessageType;
  send(a, MsgAppResp, 1);
  await holds(() => a.sent === 1);
  send(a, MsgAppResp, 2);
  await holds(() => peer.taken.length === 3);
  assert.deepEqual(a.unreachable, []);
  // The retry used a one-off connection, so this message opens a new keep-alive one.
  send(a, MsgProp, 3);
  await holds(() => a.sent === 3);
  send(a, MsgProp, 4);
  await holds(() => a.unreachable.length === 1);
  const all = [`${MsgAppResp} 1`, `${MsgAppResp} 2`, `${MsgAppResp} 2`, `${MsgProp} 3`];
  assert.deepEqual(peer.taken, [...all, `${MsgProp} 4`]);
  a.transport.close();
  peer.server.close();
});

test("an idle kept connection is closed before the peer closes it", async () => {
  const peer = await breakingPeer();
  const times = { probeIntervalMs: 60_000, keptIdleMs: 50 };
  const a = new Rig(one, testCluster, [], { times });
  a.transport.addRemote(two, [peer.url]);
  for (let n = 1; n <= 2; n++) {
    send(a, MessageType.MsgProp, n);
    await holds(() => peer.connections.made === n && peer.connections.open === 0);
  }
  assert.equal(peer.taken.length, 2);
  assert.deepEqual(a.unreachable, []);
  a.transport.close();
  peer.server.close();
});

test("addPeer() and send() survive URLs that lead nowhere", async () => {
  const bad = ["http://127.0.0.1:99999", "unix://x", "https://127.0.0.1:1", "", "::"];
  const a = await new Rig(one, testCluster, [], { times: { probeIntervalMs: 5 } }).listen();
  for (const [i, url] of bad.entries()) {
    const id = memberId(BigInt(100 + i));
    a.transport.addPeer(id, url === "" ? [] : [url]);
    a.transport.send([message({ type: MessageType.MsgVote, to: id, from: one })]);
  }
  await holds(() => a.unreachable.length === bad.length);
  await a.close();
});

test("a request's X-PeerURLs make its sender reachable", async () => {
  const b = await new Rig(two, testCluster).listen();
  const a = await new Rig(one, testCluster).listen();
  const c = new Rig(one, testCluster, [a.url]);
  c.transport.addPeer(two, [b.url]);
  c.transport.send([app(1, 1)]);
  await holds(() => b.got.length === 1);
  b.transport.send([message({ type: MessageType.MsgAppResp, to: one, from: two })]);
  await holds(() => a.got.length === 1);
  await Promise.all([a.close(), b.close(), c.close()]);
});

test("streams come back after the peer's port was gone, and the loss is noticed at once", async () => {
  const [a, b] = await pair();
  const { url } = b;
  await b.closePort();
  await holds(() => a.lost.includes(two) && a.transport.activeSince(two) === undefined);
  await b.listen(url);
  await holds(() => a.transport.activeSince(two) !== undefined);
  a.transport.send([message({ type: MessageType.MsgHeartbeat, to: two, from: one })]);
  await holds(() => b.got.length === 1);
  await Promise.all([a.close(), b.close()]);
});

test("updatePeer() moves the streams to the new URL", async () => {
  const a = await new Rig(one, testCluster).listen();
  const b = await new Rig(two, testCluster).listen();
  b.transport.addPeer(one, [a.url]);
  a.transport.addPeer(two, ["http://127.0.0.1:1"]);
  a.transport.updatePeer(two, [b.url]);
  b.transport.send([message({ type: MessageType.MsgAppResp, to: one, from: two })]);
  await holds(() => a.got.length === 1);
  await Promise.all([a.close(), b.close()]);
});

test("a stream of a removed member is refused with 410 and the member is notified", async () => {
  const a = await new Rig(one, testCluster).listen();
  const b = await new Rig(two, testCluster).listen();
  b.removedIds.add(one);
  a.transport.addPeer(two, [b.url]);
  await holds(() => a.removedCalls > 0);
  a.transport.send([app(1, 1)]);
  await holds(() => a.unreachable.length > 0);
  assert.equal(b.got.length, 0);
  await Promise.all([a.close(), b.close()]);
});

test("a member that passes on a removed member's proposal does not take itself for removed", async () => {
  const a = await new Rig(one, testCluster).listen();
  const b = await new Rig(two, testCluster).listen();
  const removed = memberId(9n);
  b.removedIds.add(removed);
  // No stream is open, since b does not know a. So the messages are posted.
  a.transport.addPeer(two, [b.url]);
  a.transport.send([message({ type: MessageType.MsgProp, to: two, from: removed })]);
  await holds(() => a.unreachable.length > 0);
  const { removedCalls } = a;
  await Promise.all([a.close(), b.close()]);
  assert.equal(removedCalls, 0);
  assert.equal(b.got.length, 0);
});

test("requests with another cluster id, version or target are refused as etcd does", async () => {
  const b = await new Rig(two, testCluster).listen();
  b.transport.addPeer(one, ["http://127.0.0.1:1"]);
  const headers = {
    "X-Server-From": hexId(one),
    "X-Server-Version": "3.7.4",
    "X-Min-Cluster-Version": "3.0.0",
    "X-Etcd-Cluster-ID": hexId(testCluster),
    "X-Raft-To": hexId(two),
  };
  const path = `/raft/stream/msgapp/${hexId(one)}`;
  const ask = async (p: string, h: Record<string, string>, method: "GET" | "POST" = "GET") => {
    const answer = await askPeer(b.url, {
      path: p,
      method,
      headers: { ...headers, ...h },
      timeoutMs: 60_000,
    });
    return `${answer.status} ${Buffer.from(answer.body)}`;
  };
  assert.equal(await ask(path, { "X-Etcd-Cluster-ID": "1" }), "412 cluster ID mismatch\n");
  assert.equal(await ask(path, { "X-Server-Version": "2.3.8" }), "412 incompatible version\n");
  assert.equal(await ask(path, { "X-Min-Cluster-Version": "3.8.0" }), "412 incompatible version\n");
  assert.equal(await ask(path, { "X-Raft-To": "7" }), "412 to field mismatch\n");
  assert.equal(await ask("/raft/stream/msgapp/99", {}), "404 error sender not found\n");
  assert.equal(await ask("/raft/stream/other/99", {}), "404 invalid path\n");
  assert.equal(await ask("/raft/stream/message/xyz", {}), "404 invalid from\n");
  assert.equal(await ask("/raft", {}), "405 Method Not Allowed\n");
  assert.equal(await ask("/raft/nothing", {}), "404 404 page not found\n");
  assert.equal(await ask(path, {}, "POST"), "405 Method Not Allowed\n");
  assert.match(await ask("/raft/probing", {}), /^200 {"OK":true,"Now":"/);
  b.removedIds.add(one);
  assert.equal(await ask(path, {}), "410 removed member\n");
  await b.close();
});

test("a question that names another cluster gets 412; one that names none is answered", async () => {
  const members = () => ({ status: 200, contentType: "application/json", body: "[]" });
  const b = await new Rig(two, testCluster, [], { routes: { members } }).listen();
  const ask = async (headers: Record<string, string>) => {
    const answer = await askPeer(b.url, { path: "/members", headers, timeoutMs: 60_000 });
    return `${answer.status} ${Buffer.from(answer.body)}`;
  };
  assert.equal(await ask({}), "200 []");
  assert.equal(await ask({ "X-Etcd-Cluster-ID": hexId(testCluster) }), "200 []");
  assert.equal(await ask({ "X-Etcd-Cluster-ID": "beef" }), "412 cluster ID mismatch\n");
  await b.close();
});

test("a route learns that its caller has left", async () => {
  const asked = Promise.withResolvers<PeerRequest>();
  const hashKv = (request: PeerRequest): Promise<never> => {
    asked.resolve(request);
    return new Promise(() => undefined);
  };
  const b = await new Rig(two, testCluster, [], { routes: { hashKv } }).listen();
  const leave = new AbortController();
  const answer = fetch(`${b.url}/members/hashkv`, { signal: leave.signal });
  const { caller } = await asked.promise;
  assert.equal(caller.ended, false);
  leave.abort();
  await assert.rejects(answer);
  await until("the caller has left", () => caller.ended);
  await b.close();
});

test("POST /raft answers 204, 403 for a removed sender and 500 for another target", async () => {
  const b = await new Rig(two, testCluster).listen();
  const post = async (m: ReturnType<typeof message> | Buffer) => {
    const answer = await askPeer(b.url, {
      path: "/raft",
      method: "POST",
      body: Buffer.isBuffer(m) ? m : raftpb.encodeMessage(m),
      headers: { "X-Server-Version": "3.7.4", "X-Etcd-Cluster-ID": hexId(testCluster) },
      timeoutMs: 60_000,
    });
    return `${answer.status} ${Buffer.from(answer.body)}`;
  };
  assert.equal(await post(app(1, 1)), "204 ");
  const mismatch = "500 error processing raft message\n";
  assert.equal(await post(message({ to: memberId(9n), from: one })), mismatch);
  assert.equal(await post(Buffer.from([0xff])), "400 error unmarshalling raft message\n");
  b.removedIds.add(one);
  const removed = '403 {"message":"cannot process message from removed member"}';
  assert.equal(await post(app(1, 1)), removed);
  await b.close();
});

const snapshotMessage = () =>
  message({
    type: MessageType.MsgSnap,
    to: two,
    from: one,
    term: 3 as Term,
    snapshot: raftpb.newSnapshot({
      metadata: raftpb.newSnapshotMetadata({ index: 100 as Index, term: 3 as Term }),
    }) as never,
  });

async function* chunks(total: number, size: number, fail = false) {
  for (let at = 0; at < total; at += size) {
    yield Buffer.alloc(Math.min(size, total - at), at / size);
    if (fail) throw new Error("disk broke");
  }
}

test("a MsgSnap streams its database and is stepped after it was saved", async () => {
  const [a, b] = await pair();
  const sizeBytes = 5_000_001;
  let closed = 0;
  a.outgoing = async (m) => ({
    message: m,
    sizeBytes,
    chunks: chunks(sizeBytes, 100_000),
    close: () => {
      closed++;
    },
  });
  a.transport.send([snapshotMessage()]);
  await holds(() => a.snapshotsSent.length === 1);
  assert.deepEqual(a.snapshotsSent, [true]);
  assert.equal(closed, 1);
  assert.equal(b.received[0]?.bytes.length, sizeBytes);
  assert.equal(b.received[0]?.bytes[4_999_999], 49);
  assert.equal(b.got[0]?.snapshot?.metadata.index, 100);
  await Promise.all([a.close(), b.close()]);
});

test("a snapshot fails on both sides when its source breaks off or lies about its size", async () => {
  const [a, b] = await pair();
  const sources = [chunks(1000, 100, true), chunks(1000, 100), chunks(1000, 100)];
  for (const [i, sizeBytes] of [1000, 999, 1001].entries()) {
    a.outgoing = async (m) => ({
      message: m,
      sizeBytes,
      chunks: sources[i] as AsyncIterable<Uint8Array>,
      close: () => undefined,
    });
    a.transport.send([snapshotMessage()]);
    await holds(() => a.snapshotsSent.length === i + 1);
  }
  a.outgoing = undefined;
  a.transport.send([snapshotMessage()]);
  await holds(() => a.snapshotsSent.length === 4);
  assert.deepEqual(a.snapshotsSent, [false, false, false, false]);
  assert.equal(b.received.length, 0);
  assert.equal(b.got.length, 0);
  await Promise.all([a.close(), b.close()]);
});

test("a peer that takes nothing is cut off after the read timeout", async () => {
  const times = { readTimeoutMs: 150 };
  const a = await new Rig(one, testCluster, [], { times }).listen();
  a.transport.addPeer(two, ["http://127.0.0.1:1"]);
  // A client that asks for the stream and then reads nothing.
  const sent = request(`${a.url}/raft/stream/msgapp/2`, {
    agent: false,
    headers: {
      "X-Server-Version": "3.7.4",
      "X-Etcd-Cluster-ID": hexId(testCluster),
      "X-Raft-To": hexId(one),
    },
  });
  sent.end();
  const [response] = await once(sent, "response");
  response.pause();
  response.on("error", () => undefined);
  sent.on("error", () => undefined);
  await holds(() => a.transport.activeSince(two) !== undefined);
  for (let i = 0; i < 40; i++) a.transport.send([app(1 + i, 1, 1 << 20)]);
  await holds(() => a.unreachable.length > 0);
  sent.destroy();
  await a.close();
});

test("a silent stream is redialled after the read timeout, and is no sign of its peer's end", async () => {
  const sockets: Socket[] = [];
  const server = createServer((s) => {
    sockets.push(s);
    s.on("error", () => undefined);
    s.once("data", () => s.write("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n"));
  }).listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = server.address() as { port: number };
  const times = { readTimeoutMs: 100, dialRetryMs: 10 };
  const a = await new Rig(one, testCluster, [], { times }).listen();
  a.transport.addPeer(two, [`http://127.0.0.1:${port}`]);
  await holds(() => sockets.length >= 6);
  await a.close();
  for (const s of sockets) s.destroy();
  server.close();
  assert.deepEqual(a.lost, []);
});

test("a peer has hung up only when it has closed both streams", async (t) => {
  const streams: ServerResponse[] = [];
  const peer = createHttpServer((asked, response) => {
    if (asked.url?.startsWith("/raft/stream/msgapp")) streams.push(response);
    response.flushHeaders();
  });
  await once(peer.listen(0, "127.0.0.1"), "listening");
  let opened = 0;
  const info: Logger["info"] = (msg) => {
    if (msg.startsWith("established")) opened++;
  };
  const logger: Logger = { ...quiet, info, child: () => logger };
  const a = new Rig(one, testCluster, [], { logger, times: { readTimeoutMs: 600_000 } });
  t.after(() => a.close().then(() => peer.close().closeAllConnections()));
  const url = `http://127.0.0.1:${(peer.address() as AddressInfo).port}`;
  a.transport.addPeer(two, [url]);
  await holds(() => opened === 2);
  streams[0]?.destroy();
  await holds(() => opened === 3);
  a.transport.updatePeer(two, [url]);
  await holds(() => opened === 5);
  assert.deepEqual(a.lost, []);
  peer.closeAllConnections();
  await holds(() => a.lost.length > 0);
  assert.deepEqual(a.lost, [two]);
});

test("a request for a stream that its peer has given up does not replace the open one", async (t) => {
  const [a, b] = await pair();
  t.after(() => Promise.all([a.close(), b.close()]));
  const socket = connect(Number(new URL(a.url).port), "127.0.0.1");
  const headers = [
    `X-Etcd-Cluster-ID: ${hexId(testCluster)}`,
    `X-Raft-To: ${hexId(one)}`,
    "X-Server-Version: 3.7.4",
    "Host: a",
  ];
  socket.end(`GET /raft/stream/message/${hexId(two)} HTTP/1.1\r\n${headers.join("\r\n")}\r\n\r\n`);
  assert.equal((await socket.toArray()).join(""), "");
  a.transport.send([message({ type: MessageType.MsgProp, to: two, from: one })]);
  await holds(() => b.got.length === 1);
});

test("a peer that has accepted a dial has the read timeout to answer it", async (t) => {
  const clock = new ManualClock();
  const slow = createHttpServer().listen(0, "127.0.0.1");
  await once(slow, "listening");
  const held: ServerResponse[] = [];
  slow.on("request", (_, response) => held.push(response));
  const a = new Rig(one, testCluster, [], { clock });
  t.after(() => a.close().then(() => slow.close().closeAllConnections()));
  a.transport.addPeer(two, [`http://127.0.0.1:${(slow.address() as AddressInfo).port}`]);
  await holds(() => held.length === 2);
  await clock.advance(4000);
  for (const response of held.slice(0, 2)) response.flushHeaders();
  await holds(() => a.transport.activePeers() === 1);
});

test("close() leaves no timer, and no socket for long", async () => {
  const real = createClock();
  const waiting = new Set<object>();
  const clock: Clock = {
    ...real,
    after: (ms, f) => {
      const key = {};
      waiting.add(key);
      const cancel = real.after(ms, () => {
        waiting.delete(key);
        f();
      });
      return () => {
        waiting.delete(key);
        cancel();
      };
    },
  };
  const a = await new Rig(one, testCluster, [], { clock }).listen();
  const b = await new Rig(two, testCluster, [], { clock }).listen();
  a.transport.addPeer(two, [b.url]);
  b.transport.addPeer(one, [a.url]);
  await holds(() => a.transport.activePeers() === 1 && b.transport.activePeers() === 1);
  assert.ok(waiting.size > 0);
  await Promise.all([a.close(), b.close()]);
  assert.equal(waiting.size, 0);
  await holds(() => !process.getActiveResourcesInfo().some((r) => r.startsWith("TCP")));
});

test("a request whose body stops to come is cut off, not one that waits for us", async () => {
  const clock = new ManualClock();
  const arrived: IncomingMessage[] = [];
  const server = createHttpServer((asked) => {
    endSilentBody(asked, clock, 5000);
    arrived.push(asked);
  }).listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = server.address() as { port: number };
  const head = "POST /raft HTTP/1.1\r\nHost: x\r\nContent-Length: 100\r\n\r\n";
  const sockets = [head, `${head}some`].map((text) => {
    const socket = connect(port, "127.0.0.1", () => socket.write(text));
    return socket.on("error", () => undefined).resume();
  });
  await holds(() => arrived.length === 2 && arrived.some((a) => a.readableLength === 4));
  clock.advance(5001);
  assert.ok(sockets.every((s) => !s.destroyed));
  clock.advance(5001);
  await holds(() => sockets[0]?.closed === true);
  assert.equal(sockets[1]?.destroyed, false);
  for (const asked of arrived) asked.on("error", () => undefined).resume();
  await holds(() => arrived.every((a) => a.readableLength === 0));
  clock.advance(5001);
  clock.advance(5001);
  await holds(() => sockets[1]?.closed === true);
  server.close();
});
