// Tests the operator against an endpoint whose answer has no end.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { test } from "node:test";
import { askDigest } from "../../../src/operator/etcd/digest.ts";

test("the operator reads at most 256 KiB of an answer, and closes the connection", async (t) => {
  const closed = Promise.withResolvers<void>();
  await using server = createServer((_, response) => {
    response.on("close", closed.resolve).write(" ".repeat(2 << 20));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  await assert.rejects(askDigest(endpoint, {}, 1, t.signal), /exceeds 262144 bytes/);
  await closed.promise;
});
