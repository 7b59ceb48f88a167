import assert from "node:assert/strict";
import { test } from "node:test";
import { fc } from "../../rigs/fast-check.ts";
import { decodeDeepTxnEntry } from "../../src/proto/deep-txn.ts";
import { decodeLogEntry, rpcpb, sizeU32, Writer } from "../../src/proto/index.ts";
import { bytes, type Fixture, lease, newFixture, put, settle } from "../core/mvcc/fixture.ts";

const key = fc.constantFrom("a", "b", "c", "d").map(bytes);
const compare = fc.record({ key, result: fc.constantFrom(0, 1) }).map(rpcpb.newCompare);
const leaf = fc.oneof(
  fc.record({ key, value: key }).map((it) => ({ requestPut: rpcpb.newPutRequest(it) })),
  fc.record({ key }).map((it) => ({ requestDeleteRange: rpcpb.newDeleteRangeRequest(it) })),
);
/** It fails the whole txn, but only if its branch is taken. */
const refused = fc.constant({ requestPut: put("e", "", { lease: lease(9) }) });

function anyTxn(depth: number): fc.Arbitrary<rpcpb.TxnRequest> {
  const nested = depth === 0 ? leaf : anyTxn(depth - 1).map((requestTxn) => ({ requestTxn }));
  const op = fc.oneof(...Array.from({ length: 10 }, () => [leaf, nested]).flat(), refused);
  const ops = fc.array(op.map(rpcpb.newRequestOp), { maxLength: 3 });
  return fc.record({ compare: fc.array(compare, { maxLength: 2 }), success: ops, failure: ops });
}

function rowsAfter(write: (f: Fixture) => void) {
  const f = newFixture();
  for (const name of ["a", "b"]) settle(f, () => f.store.put(put(name)));
  write(f);
  return [...f.rows.rows.values()];
}

test("a flattened txn writes the same rows as the nested one, also in turns", async () => {
  const property = fc.property(anyTxn(3), (txn) => {
    const header = { id: 7n, username: "m\udcfcller", authRevision: 3 };
    const entry = rpcpb.encodeInternalRaftRequest(rpcpb.newInternalRaftRequest({ header, txn }));
    const flat = decodeDeepTxnEntry(entry);
    assert.deepEqual(flat.header, header);
    const expected = rowsAfter((f) => f.store.txn(txn));
    const atOnce = rowsAfter((f) => f.store.txn(flat.txn!));
    const inTurns = rowsAfter((f) => [...f.store.writeInTurns({ txn: flat.txn! }, 2, {})]);
    assert.deepEqual([atOnce, inTurns], [expected, expected]);
  });
  await fc.assert(property, { numRuns: 300 });
});

test("an entry whose txn is 50,000 levels deep is applied", () => {
  const success = [rpcpb.newRequestOp({ requestPut: put("deep") })];
  const parts = [rpcpb.encodeTxnRequest(rpcpb.newTxnRequest({ success }))];
  let length = parts[0]!.length;
  const wrapInField = (number: number): void => {
    const writer = new Writer(1 + sizeU32(length));
    writer.u32((number << 3) | 2);
    writer.u32(length);
    parts.push(writer.bytes);
    length += writer.bytes.length;
  };
  for (let level = 0; level < 50_000; level++) for (const field of [4, 2]) wrapInField(field);
  wrapInField(6);
  const { txn } = decodeLogEntry(Buffer.concat(parts.reverse()));
  const expected = rowsAfter((f) => f.store.put(put("deep")));
  const atOnce = rowsAfter((f) => f.store.txn(txn!));
  const inTurns = rowsAfter((f) => [...f.store.writeInTurns({ txn: txn! }, 1000, {})]);
  assert.deepEqual([atOnce, inTurns], [expected, expected]);
});
