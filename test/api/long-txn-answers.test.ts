import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeInTurns, isLong } from "../../src/api/v3/long-txn-answers.ts";
import { encodeKeyValue, type OpResult, type TxnResult } from "../../src/core/mvcc/index.ts";
import { noLease, type Revision, revision, term } from "../../src/core/types.ts";
import { rpcpb } from "../../src/proto/index.ts";

const rows = (count: number, bytes: number): Uint8Array[] =>
  Array.from({ length: count }, (_, i) =>
    encodeKeyValue(Buffer.from(`k${i}`), 1, 2, 3, Buffer.alloc(bytes, i), noLease),
  );
const at = revision(300);
const nestedHeader = (n: number) => rpcpb.newResponseHeader({ revision: n as Revision });

/** The answer as the generated codec makes it. */
function opOf(r: OpResult): rpcpb.EncodedResponseOp {
  const header = nestedHeader(r.revision);
  if (r.kind === "range") {
    const responseRange = { header, kvs: [...r.kvs], more: r.more, count: r.count };
    return rpcpb.newEncodedResponseOp({ responseRange });
  }
  if (r.kind === "put") {
    return rpcpb.newEncodedResponseOp({ responsePut: { header, prevKv: r.prevKv } });
  }
  if (r.kind === "deleteRange") {
    const responseDeleteRange = { header, deleted: r.deleted, prevKvs: [...r.prevKvs] };
    return rpcpb.newEncodedResponseOp({ responseDeleteRange });
  }
  return rpcpb.newEncodedResponseOp({ responseTxn: txnOf(r, header) });
}

const txnOf = (r: TxnResult, header: rpcpb.ResponseHeader): rpcpb.EncodedTxnResponse => ({
  header,
  succeeded: r.succeeded,
  responses: r.responses.map(opOf),
});

test("encodeInTurns() makes the bytes of the generated codec, and gives others their turns", () => {
  const many = rows(9000, 20);
  const inner: TxnResult = {
    kind: "txn",
    succeeded: false,
    responses: [
      { kind: "range", kvs: many, count: 12_000, more: true, revision: at },
      { kind: "put", prevKv: many[7], revision: at },
    ],
    revision: 0 as Revision,
  };
  const result: TxnResult = {
    kind: "txn",
    succeeded: true,
    responses: [
      { kind: "deleteRange", deleted: 9000, prevKvs: many, revision: at },
      { kind: "put", prevKv: undefined, revision: at },
      inner,
      { kind: "range", kvs: rows(3, 20_000), count: 3, more: false, revision: at },
      { kind: "range", kvs: [], count: 0, more: false, revision: at },
    ],
    revision: at,
  };
  assert.ok(isLong(result));
  const header = rpcpb.newResponseHeader({ raftTerm: term(7), revision: at });
  assertEncodedInTurns(result, header);
});

test("encodeInTurns() takes turns for many nested txns without key-values", () => {
  const header = rpcpb.newResponseHeader({ revision: at });
  const txn = (length: number, op: OpResult): TxnResult => ({
    kind: "txn",
    succeeded: true,
    responses: Array.from({ length }, () => op),
    revision: at,
  });
  const put = { kind: "put", prevKv: undefined, revision: at } as const;
  const deleted = { kind: "deleteRange", deleted: 3, prevKvs: [], revision: at } as const;
  for (const result of [txn(30, txn(30, txn(30, put))), txn(200, txn(100, deleted))]) {
    assertEncodedInTurns(result, header);
  }
});

test("encodeInTurns() takes turns for a few large values, and for many short ranges", () => {
  const header = rpcpb.newResponseHeader({ revision: at });
  for (const kvs of [rows(1, 1 << 20), rows(1000, 20)]) {
    const range = { kind: "range", kvs, count: kvs.length, more: false, revision: at } as const;
    const responses = Array.from({ length: 20 }, () => range);
    const result: TxnResult = { kind: "txn", succeeded: true, responses, revision: at };
    assert.ok(!isLong(range));
    assert.ok(isLong(result));
    assert.ok([...encodeInTurns(result, header, nestedHeader)].length >= 9);
  }
});

function assertEncodedInTurns(result: TxnResult, header: rpcpb.ResponseHeader): void {
  const turns = encodeInTurns(result, header, nestedHeader);
  let count = 1;
  let step = turns.next();
  for (; !step.done; step = turns.next()) count++;
  assert.ok(count >= 9, `${count} turns`);
  const expected = rpcpb.encodeEncodedTxnResponse(txnOf(result, header));
  assert.ok(Buffer.concat([...step.value]).equals(expected));
}
