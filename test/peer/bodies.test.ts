// The bodies that arrive on a peer port at the same time.

import assert from "node:assert/strict";
import type { IncomingMessage } from "node:http";
import { PassThrough } from "node:stream";
import { test } from "node:test";
import { setImmediate as turn } from "node:timers/promises";
import { Bodies } from "../../src/peer/bodies.ts";

const mebibyte = Buffer.alloc(1 << 20);

/** Sends the bodies in turns, and counts those that were read whole. */
async function wholeOf(count: number, eachMiB: number): Promise<number> {
  const bodies = new Bodies();
  const streams = Array.from({ length: count }, () => new PassThrough());
  const results = Promise.allSettled(
    streams.map((it) => bodies.read(it as unknown as IncomingMessage, eachMiB << 20)),
  );
  for (let sent = 0; sent < eachMiB; sent++) {
    for (const stream of streams) stream.write(mebibyte);
    await turn();
  }
  for (const stream of streams) stream.end();
  return (await results).filter(({ status }) => status === "fulfilled").length;
}

test("a leader's four large posts do not close each other", async () => {
  assert.equal(await wholeOf(4, 20), 4);
});

test("of many bodies, those above the limit are closed", async () => {
  assert.ok((await wholeOf(100, 2)) < 40);
});
