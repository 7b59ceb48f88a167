// The log's lines about slow requests; test/compat/metrics/slow-requests compares them with etcd's.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { ApiContext } from "../../src/api/index.ts";
import { logSlow } from "../../src/api/v3/slow-requests.ts";
import type { OpResult, RangeResult } from "../../src/core/mvcc/index.ts";
import type { Revision } from "../../src/core/types.ts";
import { rpcpb } from "../../src/proto/index.ts";
import type { UnaryCall } from "../../src/rpc/index.ts";
import { Measures } from "../../src/server/measures.ts";

type Line = Readonly<Record<string, unknown>>;

/** What is logged of a request to KV that took 400 ms, where 100 ms are allowed. */
function told(
  method: string,
  request: unknown,
  result: OpResult,
  measures = new Measures(),
  nowMs = 0,
): Line[] {
  const lines: Line[] = [];
  const ctx = {
    member: { options: { warningApplyMs: 100 }, measures },
    slowRequestMs: 300,
    clock: { wallMs: () => 0, nowMs: () => nowMs },
    logger: { warn: (msg: string, fields: Line) => lines.push({ msg, ...fields }) },
  };
  const call = { path: `/etcdserverpb.KV/${method}`, peer: { address: "client" } };
  // Invalid protobuf, so the counts would be wrong if the logger decoded it.
  const message = [Buffer.alloc(1000, 0xff), Buffer.alloc(500, 0xff)];
  logSlow(ctx as unknown as ApiContext, {
    call: call as UnaryCall,
    user: "ann",
    tookMs: 400,
    request,
    requestBytes: 7,
    error: undefined,
    message,
    result,
  });
  return lines;
}

const revision = 5 as Revision;
const kvs = Array.from({ length: 3 }, () => Buffer.alloc(1));
const ranged = { kind: "range", kvs, count: 9, more: true, revision } as unknown as RangeResult;

test("slow reads are told by their results: no long answer is decoded again for the log", () => {
  const range = told("Range", rpcpb.newRangeRequest(), ranged);
  assert.equal(range[0]?.["response"], "range_response_count:3 size:1500");
  assert.deepEqual([range[1]?.["response count"], range[1]?.["response size"]], [9, 1500]);
  assert.deepEqual([range[0]?.["user"], range[1]?.["user"]], ["ann", "ann"]);

  const requestRange = rpcpb.newRangeRequest();
  const op = rpcpb.newRequestOp({ requestRange });
  const request = rpcpb.newTxnRequest({ success: [op, op] });
  const responses = [ranged, ranged];
  const txn = told("Txn", request, { kind: "txn", succeeded: true, responses, revision });
  const counts = "range_response_count:3 range_response_count:3";
  assert.equal(txn[0]?.["response"], `responses:<${counts}> size:1500`);
  assert.deepEqual([txn[1]?.["request count"], txn[1]?.["response size"]], [2, 1500]);
});

test("each second logs 100 lines of a kind and then every hundredth, and all are counted", () => {
  const measures = new Measures();
  const linesAt = (nowMs: number): number =>
    Array.from({ length: 1000 }).flatMap(() =>
      told("Range", rpcpb.newRangeRequest(), ranged, measures, nowMs),
    ).length;
  assert.deepEqual([0, 999, 1000].map(linesAt), [2 * 109, 2 * 10, 2 * 109]);
  assert.equal(measures.slowApplies, 3000);
});
