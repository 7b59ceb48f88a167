// The streams of a connection take turns, whatever ends a round. Waits are measured in bytes.

import assert from "node:assert/strict";
import { once } from "node:events";
import type { Socket } from "node:net";
import { PassThrough } from "node:stream";
import { type TestContext, test } from "node:test";
import { until } from "../../rigs/until.ts";
import { SocketWriter } from "../../src/rpc/http2/socket-writer.ts";
import type { Method } from "../../src/rpc/index.ts";
import { Account } from "../../src/rpc/server/limits/account.ts";
import { defaultLimits } from "../../src/rpc/server/limits/limits.ts";
import { ManualClock } from "../operator/runtime/manual-clock.ts";
import { frame, RawClient, start } from "./fixture.ts";
import { ends, setting, word } from "./scene.ts";

const KiB = 1024;
const initialWindowSize = 4;
const answering = (bytes: number): Method => ({
  kind: "unary",
  handle: (_, call) => call.respond(Buffer.alloc(bytes)),
});

const dataBytes = (frames: RawClient["frames"]): number =>
  frames.reduce((bytes, { type, payload }) => bytes + (type === 0 ? payload.length : 0), 0);

/** Asks for `count` large answers and then a small one, while the connection's window is shut. */
async function ask(t: TestContext, count: number) {
  const { port } = await start(t, {
    "/t.T/Large": answering(512 * KiB),
    "/t.T/Small": answering(9),
  });
  const client = new RawClient(t, port);
  client.send(setting(initialWindowSize, 2 ** 30));
  for (let i = 0; i < count; i++) client.request(1 + 2 * i, "/t.T/Large", Buffer.alloc(0));
  const id = 1 + 2 * count;
  client.request(id, "/t.T/Small", Buffer.alloc(0));
  await client.find("its headers", ({ streamId }) => streamId === id);
  return {
    client,
    isAnswered: () => client.frames.some(ends(id)),
    bytesBefore: () => dataBytes(client.frames.slice(0, client.frames.findIndex(ends(id)))),
  };
}

test("a small answer passes a large one, although the window opens in small steps", async (t) => {
  const { client, isAnswered, bytesBefore } = await ask(t, 1);
  while (!isAnswered()) {
    const before = dataBytes(client.frames);
    client.send(frame(8, 0, 0, word(16 * KiB)));
    await until("more data", () => dataBytes(client.frames) > before);
  }
  assert(bytesBefore() < 128 * KiB, `it came after ${bytesBefore()} bytes`);
});

test("a small answer passes more large ones than one write holds", async (t) => {
  const { client, isAnswered, bytesBefore } = await ask(t, 20);
  client.send(frame(8, 0, 0, word(2 ** 30)));
  await until("the small answer", isAnswered);
  assert(bytesBefore() < 24 * 64 * KiB, `it came after ${bytesBefore()} bytes`);
});

test("writes grow while a socket takes them quickly, and shrink when it is slow", async () => {
  const clock = new ManualClock();
  const socket = new PassThrough({ highWaterMark: KiB });
  const owner = { limits: defaultLimits, server: { relieve: assert.fail }, overdrawn: assert.fail };
  const account = new Account(owner, { calls: 0, queuedBytes: 0, heldBytes: 0 });
  const writer = new SocketWriter(socket as unknown as Socket, account, clock, () => undefined);
  const sizesKiB: number[] = [];
  for (const takesMs of [1, 1, 1, 1, 1, 400, 600, 600, 600, 600, 600, 400]) {
    writer.write(writer.batchBytes, [Buffer.alloc(writer.batchBytes)]);
    clock.advance(takesMs);
    const drained = once(socket, "drain");
    socket.read();
    await drained;
    sizesKiB.push(writer.batchBytes / KiB);
  }
  assert.deepEqual(sizesKiB, [128, 256, 512, 1024, 1024, 1024, 512, 256, 128, 64, 64, 64]);
});
