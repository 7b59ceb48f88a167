// Tests how the v2 client names the stage at which a connection failed. etcdctl's exit code depends on it.

import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { test } from "node:test";
import { ClusterError, ConnectionError, V2Client } from "../../src/client/v2/index.ts";

async function failedStage(endpoint: string): Promise<string> {
  using client = new V2Client({ endpoints: [endpoint], totalTimeoutMs: 0, headerTimeoutMs: 0 });
  const error = await client.members().catch((caught: unknown) => caught);
  assert.ok(error instanceof ClusterError && error.errors[0] instanceof ConnectionError);
  return error.errors[0].stage;
}

test("a failure is one of the dial, of the handshake or of the request", async () => {
  const server = createServer((socket) => socket.once("data", () => socket.destroy()));
  await once(server.listen(0, "127.0.0.1"), "listening");
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  try {
    assert.equal(await failedStage(`https://${address}`), "handshake");
    assert.equal(await failedStage(`http://${address}`), "request");
  } finally {
    await server[Symbol.asyncDispose]();
  }
  assert.equal(await failedStage(`http://${address}`), "dial");
});
