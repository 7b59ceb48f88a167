import assert from "node:assert/strict";
import { test } from "node:test";
import { allocateRoomy } from "../../src/lib/bytes/bytes.ts";
import { rpcpb } from "../../src/proto/index.ts";
import { decodeLogged, PendingRequests, timeoutError } from "../../src/server/requests.ts";
import { bytesField } from "../compat/edges/raw.ts";

const request = (bytes: number): rpcpb.InternalRaftRequest => {
  const put = rpcpb.newPutRequest({ key: Buffer.from("k"), value: Buffer.alloc(bytes) });
  return rpcpb.newInternalRaftRequest({ put });
};

test("requests count with their bytes until they are answered or have expired", () => {
  const requests = new PendingRequests(1n);
  const first = requests.add(request(1), 10, () => undefined);
  const second = requests.add(request(900), 10, () => undefined);
  requests.takeByData(first.data);
  assert.deepEqual([requests.count, requests.bytes], [1, second.data.byteLength]);
  requests.expire(10, () => timeoutError(false));
  assert.deepEqual([requests.count, requests.bytes, requests.failed], [0, 0, 1]);
});

test("addEncoded() wraps a request where it lies, if there is room, and gives the bytes of add()", () => {
  const plain = request(70_000);
  const put = rpcpb.encodePutRequest(plain.put!);
  const roomy = allocateRoomy(put.byteLength);
  roomy.set(put);
  const who = { username: "someone", revision: 3 };
  for (const [as, from] of [
    [undefined, put],
    [undefined, roomy],
    [who, put],
  ] as const) {
    const expected = new PendingRequests(1n);
    const requests = new PendingRequests(1n);
    const data = requests.addEncoded(4, from, request(70_000), 10, () => undefined, as)?.data;
    assert.deepEqual(data, expected.add(request(70_000), 10, () => undefined, as)?.data);
    assert.equal(data?.buffer === roomy.buffer, from === roomy);
  }
});

test("addEncoded() logs no unknown field, and counts its memory until the answer", () => {
  const sent = Buffer.concat([
    rpcpb.encodePutRequest(request(1).put!),
    bytesField(15, Buffer.alloc(9000)),
  ]);
  const requests = new PendingRequests(1n);
  const { data } = requests.addEncoded(4, sent, request(1), 10, () => undefined);
  assert.deepEqual(data, new PendingRequests(1n).add(request(1), 10, () => undefined).data);
  assert.equal(requests.bytes, data.byteLength + sent.byteLength);
  requests.takeByData(data);
  assert.equal(requests.bytes, 0);
});

test("decodeLogged() reads what a client may nest, which is one level deeper in the log", () => {
  const wrap = (tags: readonly number[], inner: Buffer): Buffer =>
    tags.reduceRight<Buffer>((bytes, tag) => {
      const length: number[] = [];
      for (let n = bytes.byteLength; ; n >>>= 7) {
        if (n < 128) {
          length.push(n);
          break;
        }
        length.push((n & 127) | 128);
      }
      return Buffer.concat([Buffer.from([tag, ...length]), bytes]);
    }, inner);
  // TxnRequest.success, RequestOp.request_txn, ...: two levels each.
  const deepest = (levels: number) =>
    wrap(
      Array.from({ length: levels }, (_, i) => (i % 2 === 0 ? 0x12 : 0x22)),
      Buffer.alloc(0),
    );
  const request = deepest(2000);
  assert.doesNotThrow(() => rpcpb.decodeTxnRequest(request));
  assert.throws(() => rpcpb.decodeTxnRequest(deepest(2001)), /nest deeper than 2000/);
  const logged = wrap([0x32], request);
  assert.throws(() => rpcpb.decodeInternalRaftRequest(logged), /nest deeper/);
  assert.ok(decodeLogged(logged).txn !== undefined);
});

test("a v2 write with a condition changes neither the cluster's version nor a member", () => {
  const text = (tag: number, value: string) => Buffer.of(tag, value.length, ...Buffer.from(value));
  const v2Put = (path: string, value: string, ...more: Buffer[]) =>
    decodeLogged(
      Buffer.concat([
        Buffer.of(8, 1),
        text(0x12, "PUT"),
        text(0x1a, path),
        text(0x22, value),
        ...more,
      ]),
    );
  assert.equal(v2Put("/0/version", "3.5.0").clusterVersionSet?.ver, "3.5.0");
  const conditions = [text(0x32, "previous"), Buffer.of(0x38, 1), Buffer.of(0x40, 0)];
  for (const path of ["/0/version", "/0/members/1/attributes"]) {
    for (const condition of conditions) {
      assert.deepEqual(v2Put(path, "no JSON", condition), rpcpb.newInternalRaftRequest());
    }
  }
});
