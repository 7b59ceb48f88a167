import assert from "node:assert/strict";
import { test } from "node:test";
import { ClientMemory } from "../../src/api/gateway/client-memory.ts";

test("ClientMemory frees a request that it ends without waiting for the garbage collector", () => {
  const piece = Buffer.alloc(1 << 20, 7);
  const memory = new ClientMemory(2 * piece.length);
  const before = process.memoryUsage().arrayBuffers;
  const requests = Array.from({ length: 12 }, () => memory.open(() => undefined));
  for (const request of requests) request.push(piece);
  assert.ok(process.memoryUsage().arrayBuffers - before < 3 * piece.length);
  assert.deepEqual(requests.at(-1)?.take(), piece);
});
