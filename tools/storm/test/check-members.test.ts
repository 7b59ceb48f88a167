// The storm's checks of hashes, snapshots, bounds and exits.

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { test } from "node:test";
import {
  bounds,
  checkBound,
  checkFullDiskExit,
  checkHashes,
  checkSnapshot,
} from "../check-members.ts";
import { finding } from "./histories.ts";

test("checkHashes() compares only hashes with equal revisions", () => {
  const first = { source: "m1", revision: 9, compactRevision: 4, hash: 1 };
  const others = [
    { ...first, source: "m2" },
    { ...first, revision: 10, hash: 2 },
    { ...first, compactRevision: 5, hash: 3 },
  ];
  assert.equal(checkHashes([first, ...others]), 1);
  const wrong = { ...first, source: "m3", hash: 4 };
  assert.throws(() => checkHashes([first, ...others, wrong]), finding(/HashKV.*revision 9/));
});

test("checkSnapshot() reports a file that does not match its checksum", () => {
  const data = Buffer.from("pages");
  const file = Buffer.concat([data, createHash("sha256").update(data).digest()]);
  checkSnapshot("m1", file);
  assert.throws(() => checkSnapshot("m1", file.subarray(1)), finding(/snapshot/));
});

test("checkBound() reports one byte too many", () => {
  for (const what of ["memory", "disk"] as const) {
    checkBound(what, "m1", bounds[what]);
    assert.throws(() => checkBound(what, "m1", bounds[what] + 1), finding(new RegExp(what)));
  }
});

test("checkFullDiskExit() needs exit code 1 and the cause in the last error", () => {
  const log = '{"error":"ENOSPC: no space left on device"}\n{"msg":"stopped"}';
  checkFullDiskExit("m1", 1, log);
  assert.throws(() => checkFullDiskExit("m1", null, log), finding(/exit/));
  assert.throws(() => checkFullDiskExit("m1", 1, `${log}\n{"error":"other"}`), finding(/exit/));
});
