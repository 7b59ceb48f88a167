// The limits on clients that follow the memory limit.

import assert from "node:assert/strict";
import { test } from "node:test";
import { clientLimits } from "../../src/assembly/network/client-limits.ts";

const flags = {
  maxRequestBytes: 1 << 20,
  maxConcurrentStreams: 2 ** 32 - 1,
  grpcKeepAliveMinTimeMs: 5000,
  grpcKeepAliveIntervalMs: 7_200_000,
  grpcKeepAliveTimeoutMs: 20_000,
};
const limitsIn = (mebibytes: number) => clientLimits(flags, mebibytes * 2 ** 20);

test("only clients that would not fit in the memory limit are refused", () => {
  const unlimited = clientLimits(flags, undefined);
  assert.equal(limitsIn(768).connections, unlimited.connections);
  assert.equal(limitsIn(2304).calls, unlimited.calls);
  // The operator's smallest default.
  assert.ok(limitsIn(1434).calls > 150_000);
  assert.equal(clientLimits(flags, 1024 * 2 ** 20, 1).calls, limitsIn(1024).calls / 2);
  assert.equal(limitsIn(512).calls, 32_768);
  assert.equal(limitsIn(128).calls, 32_768);
});
