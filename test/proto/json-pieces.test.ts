import assert from "node:assert/strict";
import { test } from "node:test";
import protobuf from "protobufjs";
import protojson from "protobufjs/ext/protojson.js";
import { fc } from "../../rigs/fast-check.ts";
import type { Revision } from "../../src/core/types.ts";
import { reflected } from "../../src/proto/gen/reflected.ts";
import { loadServices, ProtoError, rpcpb } from "../../src/proto/index.ts";

const { serviceMethods } = await loadServices();

const methodAt = (path: string) => {
  const method = serviceMethods.find((m) => m.path === path);
  assert.ok(method !== undefined);
  return method;
};
const range = methodAt("/etcdserverpb.KV/Range");
const txn = methodAt("/etcdserverpb.KV/Txn");

const root = protobuf.Root.fromJSON(reflected);
root.resolveAll();

function responseOf({ path }: typeof range): protobuf.Type {
  const [, service = "", name = ""] = path.split("/");
  return root.lookupService(service).methods[name]?.resolvedResponseType as protobuf.Type;
}

/** Gives the fields of a type, and of those within it, the names that etcd answers with. */
function keepNames(type: protobuf.Type, seen = new Set<protobuf.Type>()): void {
  if (seen.has(type)) return;
  seen.add(type);
  for (const field of type.fieldsArray) {
    Object.defineProperty(field, "jsonName", { value: field.name, configurable: true });
    if (field.resolvedType instanceof protobuf.Type) keepNames(field.resolvedType, seen);
  }
}

/** What protobufjs makes of a response. */
function expected(method: typeof range, message: Uint8Array): string {
  const type = responseOf(method);
  keepNames(type);
  return protojson.toJsonString(type, type.decode(message));
}

const header = {
  clusterId: 18_000_000_000_000_000_001n as never,
  memberId: 7n as never,
  revision: 99 as Revision,
  raftTerm: 3 as never,
};

const list = (count: number, valueBytes: number, more = {}): rpcpb.RangeResponse =>
  rpcpb.newRangeResponse({
    header,
    kvs: Array.from({ length: count }, (_, i) => ({
      key: Buffer.from(`k/${i}`),
      createRevision: 2 as Revision,
      modRevision: (i % 3) as Revision,
      version: 1 as never,
      value: Buffer.alloc(valueBytes, i),
      lease: 0n as never,
    })),
    ...more,
  });

/** The pieces must join to the whole JSON. */
function assertPieces(method: typeof range, message: Uint8Array, longest: number): number {
  const pieces = [...method.toJsonPieces([message])];
  assert.ok(pieces.join("") === expected(method, message));
  assert.ok(pieces.every(({ length }) => length <= longest));
  return pieces.length;
}

test("jsonPieces() are together what the message is as a whole, and none is long", () => {
  const lists = [list(0, 0), list(1, 1), list(3000, 100, { count: 3000, more: true }), list(0, 0)];
  for (const one of lists) assertPieces(range, rpcpb.encodeRangeResponse(one), 70_000);
  const many = rpcpb.encodeRangeResponse(list(10_000, 0));
  assert.ok(assertPieces(range, many, 70_000) > 8);
  const large = rpcpb.encodeRangeResponse(list(3, 400_000, { count: 3 }));
  assert.ok(assertPieces(range, large, 70_000) >= 24);

  const answers = lists.map((one) => rpcpb.newResponseOp({ responseRange: one }));
  const inner = rpcpb.newTxnResponse({ succeeded: true, responses: answers });
  const outer = rpcpb.newTxnResponse({
    header,
    responses: [...answers, rpcpb.newResponseOp({ responseTxn: inner }), ...answers],
  });
  assert.ok(assertPieces(txn, rpcpb.encodeTxnResponse(outer), 70_000) > 10);
});

test("jsonPieces() of fields in any order, told twice and unknown ones are as protobuf has them", () => {
  const part = (one: Partial<rpcpb.RangeResponse>): Uint8Array =>
    rpcpb.encodeRangeResponse(rpcpb.newRangeResponse(one));
  const { kvs } = list(1000, 100);
  const unknown = Buffer.from([0xfa, 0x3f, 3, 1, 2, 3]);
  const message = Buffer.concat([
    part({ kvs: kvs.slice(0, 500), count: 5 as never }),
    unknown,
    part({ header: { ...header, revision: 1 as Revision } }),
    part({ kvs: kvs.slice(500), more: true }),
    part({ header: rpcpb.newResponseHeader({ revision: 8 as Revision }), count: 9 as never }),
  ]);
  assertPieces(range, message, 70_000);
});

test("jsonPieces() refuses a message that is cut off", () => {
  const message = rpcpb.encodeRangeResponse(list(1000, 100));
  assert.throws(() => [...range.toJsonPieces([message.subarray(0, -1)])], ProtoError);
});

const edges = [0n, 1n, 2n ** 32n, 2n ** 53n - 1n, 2n ** 53n + 1n, 2n ** 63n - 1n, 2n ** 64n - 1n];
const anyInteger = fc.oneof(fc.constantFrom(...edges), fc.bigInt(0n, 2n ** 64n - 1n));
const anyScalar: Record<string, fc.Arbitrary<unknown>> = {
  bool: fc.boolean(),
  string: fc.string({ unit: "binary" }),
  bytes: fc.oneof(
    fc.uint8Array(),
    fc.nat(5000).map((length) => Buffer.alloc(length, "bytes")),
  ),
  uint32: fc.nat(2 ** 32 - 1),
  int64: anyInteger.map((n) => String(BigInt.asIntN(64, n))),
  uint64: anyInteger.map(String),
};

function anyMessage(type: protobuf.Type, depth: number): fc.Arbitrary<object> {
  if (depth === 0) return fc.constant({});
  const anyField = ({ resolvedType, type, repeated }: protobuf.Field): fc.Arbitrary<unknown> => {
    const scalar = resolvedType === null ? anyScalar[type]! : fc.integer({ min: -1, max: 5 });
    const one =
      resolvedType instanceof protobuf.Type ? anyMessage(resolvedType, depth - 1) : scalar;
    return repeated ? fc.array(one, { maxLength: 3 }) : one;
  };
  const fields = type.fieldsArray.map((field) => [field.name, anyField(field)] as const);
  if (type.fieldsArray.length > 0 && type.fieldsArray.every(({ partOf }) => partOf !== null)) {
    return fc.oneof(...fields.map(([name, any]) => fc.record({ [name]: any })));
  }
  return fc.record(Object.fromEntries(fields), { requiredKeys: [] });
}

test("every response of the gateway is as protobufjs has it, wherever its parts end", async () => {
  for (const method of serviceMethods.filter(({ httpPaths }) => httpPaths.length > 0)) {
    const type = responseOf(method);
    const property = fc.property(anyMessage(type, 5), fc.array(fc.nat(30)), (object, lengths) => {
      const message = type.encode(type.fromObject(object)).finish();
      let at = 0;
      const parts = lengths.map((length) => {
        at += length;
        return message.subarray(at - length, at);
      });
      assert.equal(method.toJson([...parts, message.subarray(at)]), expected(method, message));
    });
    await fc.assert(property, { numRuns: 40 });
  }
});
