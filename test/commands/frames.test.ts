import assert from "node:assert/strict";
import { PassThrough } from "node:stream";
import { test } from "node:test";
import { framesFrom, sendFrame } from "../../src/commands/look-back/remote/frames.ts";

const message = { kind: "bytes", chunk: Buffer.from("content") };

test("a connection that ends anywhere gives its whole frames", async () => {
  const sent = new PassThrough();
  sendFrame(sent, message);
  const frame: Buffer = sent.read();
  const bytes = Buffer.concat([frame, frame]);
  for (let end = 0; end <= bytes.length; end++) {
    const socket = new PassThrough({ objectMode: true });
    for (let at = 0; at < end; at += 5) socket.write(bytes.subarray(at, Math.min(at + 5, end)));
    const whole = Array.from({ length: Math.floor(end / frame.length) }, () => message);
    assert.deepEqual(await Array.fromAsync(framesFrom(socket.end(), frame.length)), whole);
  }
});

test("a frame that is too large ends the connection", async () => {
  const socket = new PassThrough();
  sendFrame(socket, message);
  await assert.rejects(framesFrom(socket, 30).next(), /31 bytes/);
  assert.ok(socket.destroyed);
});
