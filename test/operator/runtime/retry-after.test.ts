// Tests that the Kubernetes client honours Retry-After.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { test } from "node:test";
import { KubeConfig } from "@kubernetes/client-node";
import { KubeApi } from "../../../src/operator/runtime/index.ts";
import { resources } from "../../../src/operator/types/index.ts";

/** Refuses the first requests with these codes and Retry-After. `times` are those of all requests. */
async function refusing(codes: number[], seconds: number) {
  const times: number[] = [];
  const server = createServer((_, response) => {
    times.push(performance.now());
    response.writeHead(codes.shift() ?? 200, { "retry-after": String(seconds) }).end("{}");
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const config = new KubeConfig();
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  config.loadFromClusterAndUser({ name: "c", server: url, skipTLSVerify: true }, { name: "u" });
  return {
    api: new KubeApi(config),
    times,
    [Symbol.dispose]: () => server.close().closeAllConnections(),
  };
}

test("KubeApi repeats a request no earlier than Retry-After says", async () => {
  using server = await refusing([429], 1);
  await server.api.delete(resources.pods, "n", "a");
  const [first = 0, second = 0] = server.times;
  assert.ok(second - first >= 1000);
});

test("KubeApi gives up after five refusals", async () => {
  using server = await refusing(Array(9).fill(429), 0);
  await assert.rejects(server.api.get(resources.pods, "n", "a"), { status: 429 });
  assert.equal(server.times.length, 5);
});

test("KubeApi does not repeat a write after a server's error, and holds back only that resource", async () => {
  using server = await refusing([503], 100);
  await assert.rejects(server.api.delete(resources.pods, "n", "a"), { status: 503 });
  const stop = new AbortController();
  const held = server.api.get(resources.pods, "other", "b", stop.signal);
  await server.api.get(resources.leases, "n", "a");
  stop.abort();
  await assert.rejects(held, { name: "AbortError" });
  assert.equal(server.times.length, 2);
});
