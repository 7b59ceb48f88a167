import assert from "node:assert/strict";
import { test } from "node:test";
import { isLoop } from "../../src/proxy/addresses.ts";

test("every loopback address leads to a proxy that listens on all addresses", async () => {
  assert.equal(await isLoop({ host: "0.0.0.0", port: 2379 }, "http://127.0.1.1:2379"), true);
  assert.equal(await isLoop({ host: "0.0.0.0", port: 2378 }, "http://127.0.1.1:2379"), false);
  assert.equal(await isLoop({ host: "127.0.0.1", port: 2379 }, "http://127.0.1.1:2379"), false);
});
