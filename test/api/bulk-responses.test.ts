import assert from "node:assert/strict";
import { test } from "node:test";
import { BulkResponses } from "../../src/api/v3/bulk-responses.ts";
import type { LeaseId, Revision, WatchId } from "../../src/core/types.ts";
import { rpcpb } from "../../src/proto/index.ts";
import { LentMessage } from "../../src/rpc/index.ts";

const headerAt = (revision: number, raftTerm = 3): rpcpb.ResponseHeader =>
  rpcpb.newResponseHeader({
    clusterId: 0xcdf818194e3a8c32n as never,
    memberId: 0x8e9e05c52164694dn as never,
    revision: revision as Revision,
    raftTerm: raftTerm as never,
  });

const headers = [headerAt(1), headerAt(1), headerAt(2 ** 40), headerAt(2 ** 40, 4), headerAt(0)];

test("events of a watcher are encoded as the generated codec does", () => {
  const bulk = new BulkResponses();
  const events = [Uint8Array.of(0x12, 0), new Uint8Array(300).fill(7), new Uint8Array(70_000)];
  for (const header of headers) {
    for (const watchId of [0, 1, 127, 128, 2 ** 31, 2 ** 33]) {
      for (const some of [events.slice(0, 1), events]) {
        const record = {
          watchId,
          revision: header.revision,
          created: false,
          canceled: false,
          compactRevision: 0,
          cancelReason: "",
          fragment: false,
          events: some,
        };
        const answer = { ...record, header, watchId: watchId as WatchId };
        const expected = rpcpb.encodeEncodedWatchResponse({
          ...answer,
          compactRevision: 0 as Revision,
        });
        assert(Buffer.concat([bulk.watchEvents(header, record)].flat()).equals(expected));
      }
    }
  }
});

test("renewals are encoded as the generated codec does, those of no lease too", () => {
  const bulk = new BulkResponses();
  for (const header of headers) {
    for (const id of [0n, 1n, 127n, 128n, 2n ** 53n, 2n ** 62n + 1n, -1n] as LeaseId[]) {
      for (const ttl of [0, 1, 600, 9_000_000_000]) {
        const expected = rpcpb.encodeLeaseKeepAliveResponse({ header, id, ttl });
        assert.deepEqual(bulk.keepAlive(header, id, ttl), expected);
      }
    }
  }
});

test("watchers share the bytes of their events", () => {
  const partsOf = (watchId: number, events: Uint8Array[]): Uint8Array[] => {
    const record = { ...rpcpb.newWatchResponse(), watchId, revision: 1, events };
    return [new BulkResponses().watchEvents(headerAt(1), record)].flat().slice(1);
  };
  const small = Buffer.alloc(10);
  const large = Buffer.alloc(100_000);
  const other = Buffer.alloc(10, 1);
  const first = partsOf(1, [small, large, small]);
  assert.equal(first[1], large);
  assert(partsOf(2, [small, large, small]).every((part, i) => part === first[i]));
  assert.equal(partsOf(3, [small, large, other]).at(-1)?.at(-1), 1);
});

test("many old events go into buffers that are used again once they are written", () => {
  const header = headerAt(1);
  const encode = (fill: number): LentMessage => {
    const events = Array.from({ length: 100 }, () => Buffer.alloc(1000, fill));
    const record = { ...rpcpb.newWatchResponse({ header }), revision: 1, events, isOld: true };
    const message = new BulkResponses().watchEvents(header, record);
    assert(message instanceof LentMessage);
    assert(Buffer.concat(message).equals(rpcpb.encodeEncodedWatchResponse(record)));
    return message;
  };
  const buffersOf = (message: LentMessage) => new Set([...message].slice(1).map((it) => it.buffer));
  const first = encode(1);
  assert(buffersOf(encode(2)).isDisjointFrom(buffersOf(first)));
  first.onWritten();
  assert(buffersOf(encode(3)).isSubsetOf(buffersOf(first)));
});
