import assert from "node:assert/strict";
import { test } from "node:test";
import { isDiskFull } from "../../src/lib/caught.ts";

const failure = (code: string, message: string): Error =>
  Object.assign(new Error(message), { code });

test("isDiskFull knows a full disk and a user's quota, from Node, RocksDB or a log line", () => {
  const full = [
    failure("ENOSPC", "write"),
    failure("EDQUOT", "write"),
    failure("Unknown system error -122", "write"),
    failure("EIO", "While appending to file: 000004.log: No space left on device"),
    failure("EIO", "While appending to file: 000004.log: Disk quota exceeded"),
    "ENOSPC: write",
  ];
  for (const caught of full) assert.ok(isDiskFull(caught), String(caught));
  const others = [
    failure("EIO", "While appending to file: 000004.log: Input/output error"),
    new Error("etcdserver: mvcc: database space exceeded"),
    new Error("Quota exceeded for requests per minute"),
    undefined,
    null,
  ];
  for (const caught of others) assert.ok(!isDiskFull(caught), String(caught));
});
