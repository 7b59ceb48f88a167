/** The gateway's streams, with clients that read slowly or not at all. */
import assert from "node:assert/strict";
import { PassThrough, Writable } from "node:stream";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import type { HttpRequest, HttpResponse } from "../../src/api/http/index.ts";
import { Gateway } from "../../src/api/index.ts";
import { loadServices, Writer } from "../../src/proto/index.ts";
import { LentMessage, Outlet, queuedLength, type StreamCall } from "../../src/rpc/index.ts";
import { ManualClock } from "../operator/runtime/manual-clock.ts";
import { silent } from "../server/rig.ts";

await loadServices();

const MiB = 1 << 20;

/** The parts of a field, around those of its content. */
function field(tag: number, ...content: Uint8Array[]): Uint8Array[] {
  const w = new Writer(6);
  w.u32(tag);
  w.u32(queuedLength(content));
  return [w.bytes.subarray(0, w.pos), ...content];
}

const value = Buffer.alloc(2 * MiB, "value");
/** A WatchResponse with one event. */
const parts = field(0x5a, ...field(0x12, ...field(0x2a, value)));
const line = `{"result":{"events":[{"kv":{"value":"${value.toString("base64")}"}}]}}\n`;

/** Sends the response once there is room for it, as a watch does. */
function openWith(message: readonly Uint8Array[], call: StreamCall): void {
  let isSent = false;
  const send = (): void => {
    if (isSent || !outlet.admits(value.length)) return;
    isSent = true;
    outlet.send(message, true);
  };
  const outlet = new Outlet(call, send);
  send();
}

function gatewayWith(roomBytes: number, message: readonly Uint8Array[] = parts) {
  const open = (call: StreamCall): void => openWith(message, call);
  const clock = new ManualClock();
  const gateway = new Gateway({
    logger: silent,
    methods: new Map([["/etcdserverpb.Watch/Watch", { kind: "stream", open }]]),
    clock,
    requestBytesMax: MiB,
    answerBytesMax: roomBytes,
    heldBytesMax: roomBytes,
  });
  const watch = (bytesPerSecond: number) => {
    const head = { method: "POST", url: "/v3/watch", headers: {}, socket: {} };
    const request = Object.assign(new PassThrough(), head);
    const response = new Writable({
      decodeStrings: false,
      write(text: string, _encoding, done) {
        clock.after((1000 * text.length) / bytesPerSecond, () => {
          client.text += text;
          done();
        });
      },
    });
    const client = { request, response, text: "" };
    Object.assign(response, { writeHead: () => undefined });
    gateway.serve(request as unknown as HttpRequest, response as HttpResponse);
    return client;
  };
  const pass = async (seconds: number): Promise<void> => {
    for (let step = 0; step < 10 * seconds; step++) {
      await nextTurn();
      clock.advance(100);
    }
  };
  return { watch, pass };
}

test("watchers that have stopped reading share their event, and little of it is converted", async () => {
  const { watch, pass } = gatewayWith(512 * MiB);
  const before = process.memoryUsage().arrayBuffers;
  const clients = Array.from({ length: 60 }, () => watch(0));
  await pass(10);
  for (const { response } of clients) {
    assert.ok(response.writableLength > 0 && response.writableLength < 100_000);
  }
  assert.ok(process.memoryUsage().arrayBuffers - before < 10 * MiB);
});

test("a slow watcher of a large value keeps its connection while another waits for room", async () => {
  const { watch, pass } = gatewayWith(4 * MiB);
  const slow = watch(100_000);
  const waiting = watch(100 * MiB);
  await pass(20);
  assert.deepEqual([slow.response.destroyed, waiting.text], [false, ""]);
  await pass(60);
  assert.ok(slow.text === line && waiting.text === line);
});

test("a watcher that has stopped reading is closed while another waits for room", async () => {
  const { watch, pass } = gatewayWith(4 * MiB);
  const stopped = watch(0);
  const waiting = watch(100 * MiB);
  await pass(30);
  assert.ok(stopped.response.destroyed && waiting.text === line);
});

test("the failure of a stream follows the line that has begun", async () => {
  const { watch, pass } = gatewayWith(512 * MiB);
  const client = watch(MiB);
  await pass(1);
  assert.ok(client.text.length > 0 && client.text.length < line.length);
  client.request.write("{]}");
  await pass(30);
  assert.ok(client.text.startsWith(`${line}{"error":{"code":3,`));
  assert.ok(client.response.writableFinished);
});

test("the buffers of a response go back to their pool, but not before it is converted", async () => {
  const message = new LentMessage();
  message.push(...parts.map((part) => Buffer.from(part)));
  message.onWritten = () => {
    for (const part of message) part.fill(0);
  };
  const { watch, pass } = gatewayWith(512 * MiB, message);
  const client = watch(MiB);
  await pass(30);
  assert.ok(client.text === line);
  assert.equal(message.at(-1)?.at(-1), 0);
});
