// Pipelined requests, and heads of many fields.

import assert from "node:assert/strict";
import { once } from "node:events";
import type { RequestListener } from "node:http";
import { type AddressInfo, connect } from "node:net";
import { test } from "node:test";
import { createHttp1Server } from "../../src/tls/index.ts";

const request = (path: string, fields = ""): string =>
  `GET ${path} HTTP/1.1\r\nHost: x\r\n${fields}\r\n`;
const last = request("/last", "Connection: close\r\n");

/** All that arrives until the server closes the connection. */
async function answersTo(requests: string, serve: RequestListener): Promise<string> {
  await using server = createHttp1Server({}, serve);
  await once(server.listen(0, "127.0.0.1"), "listening");
  const socket = connect((server.address() as AddressInfo).port, "127.0.0.1");
  let text = "";
  socket.on("error", () => undefined).write(requests);
  socket.on("data", (bytes) => {
    text += bytes;
  });
  await new Promise((resolve) => socket.on("close", resolve));
  return text;
}

test("pipelined requests are served one after the other", async () => {
  let open = 0;
  const text = await answersTo(request("/a").repeat(1000) + last, (_, response) => {
    open++;
    setImmediate(() => response.end(`open ${open--};`));
  });
  assert.equal(text.match(/open 1;/g)?.length, 1001);
});

test("a connection with too many requests behind an unanswered one is closed", async () => {
  let served = 0;
  assert.equal(await answersTo(request("/a").repeat(5000), () => served++), "");
  assert.equal(served, 1);
});

test("a head may have 128 fields, and none is dropped silently", async () => {
  const withFields = (count: number): Promise<string> =>
    answersTo(
      request("/a", `${"a: b\r\n".repeat(count - 2)}z: end\r\n`) + last,
      (asked, response) => response.end(asked.headers["z"]),
    );
  assert.match(await withFields(128), /^HTTP\/1.1 200.*end/s);
  assert.match(await withFields(129), /^HTTP\/1.1 431/);
  assert.match(await withFields(1000), /^HTTP\/1.1 431/);
});
