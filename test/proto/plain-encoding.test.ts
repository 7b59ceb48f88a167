import assert from "node:assert/strict";
import { test } from "node:test";
import { decodeLogEntry, ProtoError, plainEncoding, rpcpb } from "../../src/proto/index.ts";
import { bytesField, numberField } from "../compat/edges/raw.ts";
import { malformedPuts } from "../compat/encodings/malformed.ts";

const message = (field: number, ...parts: Buffer[]): Buffer =>
  bytesField(field, Buffer.concat(parts));
const text = (field: number, value: string): Buffer => bytesField(field, Buffer.from(value));

const raftFields = { put: 4, deleteRange: 5, txn: 6 };

function logged(kind: keyof typeof raftFields, sent: Buffer): Uint8Array {
  return plainEncoding(rpcpb.decodeInternalRaftRequest(message(raftFields[kind], sent)), sent);
}

test("an ordinary request is not copied, whatever the order of its fields", () => {
  const pair = Buffer.concat([text(2, "z"), text(1, "k")]);
  // Kubernetes creates a key if its mod revision is 0. In a oneof, that default is written.
  const isAbsent = message(1, numberField(2, 2n), text(3, "k"), numberField(6, 0n));
  const create = Buffer.concat([isAbsent, message(2, message(2, pair))]);
  assert.equal(logged("put", pair), pair);
  assert.equal(logged("deleteRange", pair), pair);
  assert.equal(logged("txn", create), create);
});

test("an empty range end is dropped, also in a nested txn", () => {
  const key = text(1, "k");
  const sent = Buffer.concat([key, text(2, "")]);
  const nested = (deletion: Buffer): Buffer =>
    message(3, message(4, message(2, message(3, deletion))));
  assert.deepEqual(logged("deleteRange", sent), key);
  assert.deepEqual(logged("txn", nested(sent)), nested(key));
});

test("a negative enum in five bytes hides no other field", () => {
  const inCompare = (fields: Buffer): Buffer => message(1, fields);
  const inRange = (fields: Buffer): Buffer => message(2, message(1, fields));
  const inNested = (fields: Buffer): Buffer => message(3, message(4, inCompare(fields)));
  const enums = [
    [inCompare, 1],
    [inCompare, 2],
    [inRange, 5],
    [inRange, 6],
    [inNested, 1],
  ] as const;
  for (const [wrap, field] of enums) {
    const sent = wrap(Buffer.concat([numberField(field, 2n ** 32n - 1n), text(15, "odd")]));
    const plain = wrap(numberField(field, -1n));
    assert.equal(sent.byteLength, plain.byteLength);
    assert.deepEqual(logged("txn", sent), plain);
  }
});

test("a malformed unknown field is refused in a request, and skipped in etcd's entry", () => {
  const plain = decodeLogEntry(message(raftFields.put, text(1, "malformed")));
  for (const put of malformedPuts) {
    assert.throws(() => rpcpb.decodePutRequest(put), ProtoError);
    assert.deepEqual(decodeLogEntry(message(raftFields.put, put)), plain);
  }
});
