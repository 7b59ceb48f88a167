import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import type { Member } from "../../../src/core/membership/index.ts";
import type { LeaseId } from "../../../src/core/types.ts";
import { createClock } from "../../../src/io/index.ts";
import { LeaseForwarder, renewBatch } from "../../../src/server/leases/lease-forwarding.ts";

const memberOf = (id: bigint): Member => ({ id, peerURLs: [`http://m${id}`] }) as unknown as Member;

/** A follower whose leaders answer when the test says so. Each lease's TTL equals its ID. */
function follower() {
  const asked: { readonly url: string; readonly leases: number; answer(): void }[] = [];
  const outcomes: (number | string | undefined)[] = [];
  const forwarder = new LeaseForwarder({
    clock: createClock(),
    timeoutMs: 7000,
    askPeer: (url, { body = new Uint8Array() }) =>
      new Promise((resolve) => {
        const ttls = renewBatch(body, Number) as Uint8Array;
        const answer = (): void => resolve({ status: 200, headers: {}, body: ttls });
        asked.push({ url, leases: body.length / 8, answer });
      }),
  });
  const renew = (leader: bigint, id: number): void =>
    forwarder.renew(memberOf(leader), BigInt(id) as LeaseId, (error, ttl) => {
      outcomes.push(error?.code ?? ttl);
    });
  return { forwarder, asked, outcomes, renew };
}

async function twoTurns(): Promise<void> {
  await nextTurn();
  await nextTurn();
}

test("renewals that arrive one at a time share a batch while the leader is slow", async () => {
  const { asked, outcomes, renew } = follower();
  const ids = Array.from({ length: 50 }, (_, i) => i + 1);
  for (const id of ids) {
    renew(1n, id);
    await twoTurns();
  }
  assert.equal(asked.length, 2);
  for (const request of asked) {
    request.answer();
    await twoTurns();
  }
  assert.deepEqual(
    asked.map(({ leases }) => leases),
    [1, 1, 48],
  );
  assert.deepEqual(outcomes, ids);
});

test("a batch stays within the peer port's limit on bodies", async () => {
  const { asked, renew } = follower();
  for (let id = 1; id <= 5000; id++) renew(1n, id);
  await twoTurns();
  assert.deepEqual(
    asked.map(({ leases }) => leases),
    [4096, 904],
  );
});

test("a former leader that hangs delays no renewal, and its late answer is dropped", async () => {
  const { forwarder, asked, outcomes, renew } = follower();
  for (const id of [1, 2, 3]) {
    renew(1n, id);
    await twoTurns();
  }
  forwarder.leaderChanged();
  assert.deepEqual(outcomes.splice(0), ["LeaderChanged", "LeaderChanged", "LeaderChanged"]);
  renew(2n, 4);
  await twoTurns();
  assert.equal(asked.at(-1)?.url, "http://m2");
  for (const request of asked) request.answer();
  await twoTurns();
  assert.deepEqual(outcomes, [4]);
});

test("a leader change also ends the requests on etcd's routes", async () => {
  const paths: string[] = [];
  const forwarder = new LeaseForwarder({
    clock: createClock(),
    timeoutMs: 7000,
    askPeer: (_, { path }) => {
      paths.push(path);
      const notFound = { status: 404, headers: {}, body: new Uint8Array() };
      return path === "/quoin/leases" ? Promise.resolve(notFound) : new Promise(() => undefined);
    },
  });
  const codes: (string | undefined)[] = [];
  const lease = 1n as LeaseId;
  forwarder.renew(memberOf(1n), lease, (error) => void codes.push(error?.code));
  forwarder.timeToLive(memberOf(1n), lease, false, (error) => void codes.push(error?.code));
  await twoTurns();
  assert.deepEqual(paths, ["/leases/internal", "/quoin/leases", "/leases"]);
  forwarder.leaderChanged();
  assert.deepEqual(codes, ["LeaderChanged", "LeaderChanged"]);
});

test("all lease requests use kept connections, which work while DNS fails", async () => {
  const kept: string[] = [];
  const forwarder = new LeaseForwarder({
    clock: createClock(),
    timeoutMs: 7000,
    askPeer: (_, { path, keepAlive }) => {
      if (keepAlive === true) kept.push(path);
      return Promise.resolve({ status: 404, headers: {}, body: new Uint8Array() });
    },
  });
  forwarder.renew(memberOf(1n), 1n as LeaseId, () => undefined);
  forwarder.timeToLive(memberOf(1n), 1n as LeaseId, false, () => undefined);
  await twoTurns();
  assert.deepEqual(kept, ["/leases/internal", "/quoin/leases", "/leases"]);
});

test("renewBatch() refuses a body that is not a list of IDs", () => {
  assert.equal(renewBatch(new Uint8Array(9), Number), undefined);
});
