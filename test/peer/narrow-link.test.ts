// A link is narrow here because the test decides when its far end reads or answers.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, type IncomingMessage, request, type ServerResponse } from "node:http";
import { createServer as createSecureServer, request as requestSecurely } from "node:https";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { authority, leaf } from "../../rigs/tls/certificates.ts";
import { type Message, MessageType } from "../../src/core/raft/index.ts";
import type { Index, Term } from "../../src/core/types.ts";
import { StreamDecoder } from "../../src/peer/frames.ts";
import type { TransportOptions } from "../../src/peer/index.ts";
import { fillSettings } from "../../src/peer/settings.ts";
import { StreamWriter } from "../../src/peer/stream-writer.ts";
import { ManualClock } from "../operator/runtime/manual-clock.ts";
import { tempDir } from "../server/rig.ts";
import { entries, holds, message, one, quiet, Rig, testCluster, two } from "./rig.ts";

/** A third of the write timeout. */
const tickMs = 1667;

const append = (after: number, count: number, bytes: number, commit = 0): Message =>
  message({
    type: MessageType.MsgApp,
    from: one,
    to: two,
    term: 3 as Term,
    logTerm: 3 as Term,
    index: after as Index,
    entries: entries(after + 1, count, 3, bytes),
    commit: commit as Index,
  });

/** A writer in the middle of a write of 12 MiB. A Unix socket has small buffers, which do not grow. */
async function fullStream(t: TestContext, scheme: "http" | "https") {
  const dir = await tempDir();
  const socketPath = join(dir.path, "peer");
  const ca = authority("members");
  const { cert, key } = leaf(ca, { hosts: ["localhost"] });
  const server = scheme === "http" ? createServer() : createSecureServer({ cert, key });
  await once(server.listen(socketPath), "listening");
  const sent = (scheme === "http" ? request : requestSecurely)({ socketPath, ca: ca.cert });
  sent.on("error", () => undefined).end();
  const [, outgoing] = (await once(server, "request")) as [IncomingMessage, ServerResponse];
  outgoing.writeHead(200, { "Transfer-Encoding": "chunked" }).flushHeaders();
  const [incoming] = (await once(sent, "response")) as [IncomingMessage];
  const clock = new ManualClock();
  const identity = { localId: one, clusterId: testCluster };
  const options: Partial<Record<keyof TransportOptions, unknown>> = {
    identity,
    clock,
    logger: quiet,
  };
  const settings = fillSettings(options as TransportOptions);
  const writer = new StreamWriter("msgapp", two, settings, () => undefined);
  t.after(() => {
    writer.close();
    sent.destroy();
    server.close();
    return dir[Symbol.asyncDispose]();
  });
  writer.attach(outgoing);
  writer.send(append(0, 1, 12 << 20));
  writer.flush();

  const decoder = new StreamDecoder("msgapp", { local: two, remote: one }, Infinity);
  const chunks: AsyncIterator<Buffer> = incoming[Symbol.asyncIterator]();
  const got: Message[] = [];
  const read = async (bytes: number): Promise<void> => {
    for (let left = bytes; left > 0;) {
      const chunk: Buffer = (await chunks.next()).value;
      decoder.push(chunk, got);
      left -= chunk.length;
    }
  };
  return { writer, clock, outgoing, got, read };
}

for (const scheme of ["http", "https"] as const) {
  test(`a stream is cut only when it takes no byte for the write timeout: ${scheme}`, async (t) => {
    const { clock, outgoing, read } = await fullStream(t, scheme);
    for (let tick = 0; tick < 8; tick++) {
      await read(1 << 20);
      clock.advance(tickMs);
      assert.equal(outgoing.destroyed, false);
    }
    clock.advance(tickMs);
    clock.advance(tickMs);
    assert.equal(outgoing.destroyed, false);
    clock.advance(tickMs);
    assert.equal(outgoing.destroyed, true);
  });
}

test("a pause of the writer's process does not cut a full stream", async (t) => {
  const { clock, outgoing } = await fullStream(t, "http");
  clock.advance(tickMs);
  clock.advance(60_000);
  assert.equal(outgoing.destroyed, false);
});

test("after a long pause of the writer's process, an idle stream takes no message", async (t) => {
  const { writer, clock, outgoing, got, read } = await fullStream(t, "http");
  while (got.length === 0) await read(1);
  await holds(() => outgoing.socket?.writableNeedDrain === false);
  clock.advance(2 * tickMs);
  assert.equal(writer.isOpen, true);

  // The process handles requests before its timers run.
  const wokenAtMs = clock.nowMs() + 20_000;
  t.mock.method(clock, "nowMs", () => wokenAtMs);
  assert.equal(writer.isOpen, false);
  clock.advance(20_000);
  assert.equal(writer.isOpen, false);
  // The peer would take a closed stream for the end of this process.
  assert.equal(outgoing.destroyed, false);
});

test("a pause counts from the stream's last message, and not from its last keep-alive", async (t) => {
  const { writer, clock, outgoing, got, read } = await fullStream(t, "http");
  while (got.length === 0) await read(1);
  await holds(() => outgoing.socket?.writableNeedDrain === false);
  clock.advance(tickMs - 1);
  writer.send(append(1, 1, 10));
  writer.flush();
  const wokenAtMs = clock.nowMs() + 4900;
  t.mock.method(clock, "nowMs", () => wokenAtMs);
  assert.equal(writer.isOpen, true);
});

test("commit notices do not push a window of appends out of a full stream's queue", async (t) => {
  const { writer, got, read } = await fullStream(t, "http");
  const window = 2048;
  for (let index = 1; index <= window; index++) {
    const notice = append(index + 1, 0, 0, index + 1);
    for (const m of [append(index, 1, 10, index), notice, notice]) assert.ok(writer.send(m));
    writer.flush();
  }
  while (got.at(-1)?.commit !== window + 1) await read(1);
  assert.deepEqual(
    got.flatMap((m) => m.entries.map((entry) => entry.index)),
    Array.from({ length: window + 1 }, (_, at) => at + 1),
  );
});

test("a large post outlasts the timeout of a small one", async (t) => {
  const held: ServerResponse[] = [];
  const server = createServer((asked, response) => {
    asked.resume().on("end", () => held.push(response));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const a = new Rig(one, testCluster, [], { times: { readTimeoutMs: 100 } });
  t.after(() => a.close().then(() => server.close().closeAllConnections()));
  a.transport.addRemote(two, [`http://127.0.0.1:${(server.address() as AddressInfo).port}`]);
  a.transport.send([append(0, 1, 32 << 20)]);
  await holds(() => held.length > 0 || a.unreachable.length > 0);
  a.transport.send([append(1, 1, 10)]);
  await holds(() => a.unreachable.length > 0);
  held[0]?.writeHead(204).end();
  await holds(() => a.sent > 0 || a.unreachable.length > 1);
  assert.equal(a.sent, 1);
});
