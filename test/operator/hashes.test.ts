// Tests the comparison of HashKV, whose calls outlive a reconcile.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as turn } from "node:timers/promises";
import { HashComparison, type ObserveContext } from "../../src/operator/cluster/observe/index.ts";
import type { ObservedMember, OldMember } from "../../src/operator/cluster/observe/types.ts";
import type { Transition } from "../../src/operator/types/index.ts";
import * as records from "./backup/records.ts";
import { ManualClock } from "./runtime/manual-clock.ts";

const names = ["a", "b", "c"];

function rig() {
  type Answer = { hash: number; compactRevision: number };
  const calls: (PromiseWithResolvers<Answer> & { revision: number; signal: AbortSignal })[] = [];
  const hashKV = (_endpoint: string, revision: number, signal: AbortSignal): Promise<Answer> => {
    const answer = Promise.withResolvers<Answer>();
    calls.push({ ...answer, revision, signal });
    return answer.promise;
  };
  const clock = new ManualClock();
  const comparison = new HashComparison();
  const reconcile = async (revision: number, phase = "Growing") => {
    await turn();
    const transition = { phase, token: "t" } as Transition;
    const members = names.map((name) => ({ name, peer: { learner: false }, probe: { revision } }));
    const ended = new AbortController();
    const observed = comparison.observe(
      records.cluster({ clusterToken: "t", transition }),
      { members: members as unknown as ObservedMember[] },
      new Map(),
      { etcd: { hashKV }, clock, signal: ended.signal } as unknown as ObserveContext,
    );
    clock.advance(1_000);
    return observed.finally(() => ended.abort());
  };
  return { calls, reconcile };
}

test("each member is asked once, however many reconciles and writes its answer takes", async () => {
  const { calls, reconcile } = rig();
  for (let revision = 10; revision < 100; revision++) {
    assert.deepEqual(await reconcile(revision), { hashFailure: undefined });
  }
  assert.deepEqual(
    calls.map((call) => [call.revision, call.signal.aborted]),
    names.map(() => [10, false]),
  );
  for (const call of calls) call.resolve({ hash: 7, compactRevision: 2 });
  const byMember = new Map(names.map((name) => [name, 7]));
  assert.deepEqual((await reconcile(100)).hashes, { revision: 10, byMember });
  assert.equal(calls.length, 3);
});

test("a failure ends the other calls, and a difference stays shown while it is checked again", async () => {
  const { calls, reconcile } = rig();
  await reconcile(10);
  calls[0]?.reject(new Error("compacted"));
  assert.deepEqual(await reconcile(11), { hashFailure: "a: compacted" });
  assert.deepEqual(
    calls.map((call) => call.signal.aborted),
    [true, true, true, false, false, false],
  );
  for (const [i, call] of calls.entries()) call.resolve({ hash: i, compactRevision: 2 });
  assert.equal((await reconcile(12)).hashes?.revision, 11);
  assert.equal(calls.length, 9);
  assert.deepEqual(await reconcile(13, "Completed"), {});
  assert.ok(calls.every((call) => call.signal.aborted));
});

test("a compaction between the answers is no difference, and the members are asked again", async () => {
  const { calls, reconcile } = rig();
  await reconcile(10);
  calls[0]?.resolve({ hash: 7, compactRevision: 2 });
  for (const call of calls.slice(1)) call.resolve({ hash: 8, compactRevision: 5 });
  const { hashes, hashFailure = "" } = await reconcile(11);
  assert.equal(hashes, undefined);
  assert.match(hashFailure, /a 2, b 5, c 5/);
  for (const call of calls.slice(3)) call.resolve({ hash: 9, compactRevision: 5 });
  const byMember = new Map(names.map((name) => [name, 9]));
  assert.deepEqual((await reconcile(12)).hashes, { revision: 11, byMember });
});

test("an import compares when its plan asks, at the newest revision of either side, and trusts a result for a minute", async () => {
  const clock = new ManualClock();
  const comparison = new HashComparison();
  const context = { etcd: { digest: async () => 1 }, clock, signal: new AbortController().signal };
  const compared = async (old: number, own: number) => {
    const learner = { name: "new", peer: { learner: true }, probe: { revision: own } };
    const { hashes } = await comparison.observe(
      records.cluster({ import: { phase: "Following", since: "" } }),
      { members: [learner as ObservedMember] },
      new Map(),
      context as unknown as ObserveContext,
      [{ name: "old", probe: { revision: old } } as OldMember],
    );
    return hashes?.revision;
  };
  assert.equal(await compared(10, 10), undefined);
  comparison.isNeeded = true;
  assert.equal(await compared(21, 20), undefined);
  comparison.isNeeded = false;
  await compared(22, 20);
  comparison.isNeeded = true;
  assert.equal(await compared(24, 23), undefined);
  assert.equal(await compared(30, 25), 25);
  comparison.isNeeded = false;
  assert.equal(await compared(40, 40), 25);
  clock.advance(61_000);
  assert.equal(await compared(45, 45), undefined);
  comparison.isNeeded = true;
  assert.equal(await compared(50, 51), undefined);
  assert.equal(await compared(51, 51), 51);
});

test("an import keeps comparing after a missed probe, and pauses after a failure or a difference", async () => {
  const clock = new ManualClock();
  const comparison = new HashComparison();
  comparison.isNeeded = true;
  const reads: PromiseWithResolvers<number>[] = [];
  const digest = async (_: string, { isOld }: { isOld: boolean }): Promise<number> => {
    const read = Promise.withResolvers<number>();
    if (isOld) reads.push(read);
    return isOld ? read.promise : 1;
  };
  const probe = { revision: 5 };
  const readsAfter = async (ms: number, silent = "") => {
    await turn();
    clock.advance(ms);
    const observed = comparison.observe(
      records.cluster({ import: { phase: "Following", since: "" } }),
      { members: [{ name: "new", peer: { learner: true }, probe } as ObservedMember] },
      new Map(),
      {
        etcd: { digest },
        clock,
        signal: new AbortController().signal,
      } as unknown as ObserveContext,
      names.map((name) => ({ name, ...(name !== silent && { probe }) }) as OldMember),
    );
    clock.advance(1_000);
    await observed;
    return reads.length;
  };
  assert.deepEqual([await readsAfter(0), await readsAfter(0, "a"), await readsAfter(0)], [1, 1, 1]);
  reads[0]?.reject(new Error("compacted"));
  assert.deepEqual([await readsAfter(0), await readsAfter(5_000)], [1, 2]);
  reads[1]?.resolve(2);
  assert.deepEqual([await readsAfter(50_000), await readsAfter(10_000)], [2, 3]);
});

test("a difference outlasts a missed probe, a missed member list and a new operator", async () => {
  const read: string[] = [];
  const digest = async (name: string, { isOld }: { isOld: boolean }): Promise<number> => {
    if (isOld) read.push(name);
    return name === "a" ? 2 : 1;
  };
  const context = {
    etcd: { digest },
    clock: new ManualClock(),
    signal: new AbortController().signal,
  };
  const probe = { revision: 5 };
  let comparison = new HashComparison();
  const digests = async (listed: string[], silent = "") => {
    comparison.isNeeded = true;
    const { hashes } = await comparison.observe(
      records.cluster({ import: { phase: "TakingOver", since: "" } }),
      { members: [{ name: "new", peer: { learner: true }, probe } as ObservedMember] },
      new Map(names.map((name) => [name, name])),
      context as unknown as ObserveContext,
      listed.map((name) => ({ name, ...(name !== silent && { probe }) }) as OldMember),
    );
    return hashes && [...hashes.byMember.values()];
  };
  assert.deepEqual(await digests(names), [2, 1]);
  assert.equal(await digests(names, "a"), undefined);
  assert.equal(await digests([]), undefined);
  assert.deepEqual(await digests(names), [2, 1]);
  assert.deepEqual(read, ["a"]);
  comparison = new HashComparison();
  assert.equal(await digests(names, "a"), undefined);
  assert.deepEqual(await digests(names.toReversed()), [2, 1]);
  assert.deepEqual(await digests(["b", "c"]), [1, 1], "the wrong member was removed");
});
