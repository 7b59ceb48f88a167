import assert from "node:assert/strict";
import { test } from "node:test";
import { quoinpb } from "../../../src/proto/index.ts";
import { Archive } from "../../../src/server/archive/archive.ts";

test("a leader that stood still does not claim that its entries were committed after that", async () => {
  let nowMs = 10_000;
  const entries = [1, 2, 3].map((index) => ({ index, term: 1, type: 0, data: new Uint8Array() }));
  const applier = { appliedIndex: 0 };
  const node = {
    isLeader: true,
    term: 1,
    commitIndex: 0,
    termAt: () => 1,
    willRead: () => undefined,
    confState: () => ({ voters: [1n, 2n, 3n] }),
    status: () => ({ lastIndex: applier.appliedIndex + 1 }),
    read: ({ after, last }: { after: number; last: number }) => ({
      entries: entries.slice(after, last),
    }),
  };
  const archive = new Archive({
    node,
    applier,
    electionMs: 1000,
    holds: { isEmpty: false },
    measures: {},
    state: { kv: { revision: 1 }, handover: { index: 0 } },
    clock: { nowMs: () => nowMs, wallMs: () => nowMs },
  } as never);
  for (const pauseMs of [100, 5000, 100]) {
    nowMs += pauseMs;
    archive.tick();
    archive.committed(applier.appliedIndex + 1);
    archive.applied(++applier.appliedIndex);
  }
  const request = quoinpb.newFollowRequest({ after: quoinpb.newPosition({ term: 1 }) });
  const { value } = await archive.follow(request, new AbortController().signal).next();
  const starts = (value as quoinpb.LogBatch).marks.map((mark) => mark.earliestMs);
  assert.deepEqual(starts, [10_100, 10_100, 15_200]);
});

test("a member with peers keeps applying for 300 ms of its stop, and a lone one does not wait", async () => {
  for (const [voters, expected] of [
    [
      [1n, 2n, 3n],
      ["wait 300 ms", "read index"],
    ],
    [[1n], ["read index"]],
  ]) {
    const steps: string[] = [];
    const after = (ms: number, fire: () => void): (() => void) => {
      const timer = setImmediate(() => {
        steps.push(`wait ${ms} ms`);
        fire();
      });
      return () => clearImmediate(timer);
    };
    const wait = (done: () => void): void => {
      steps.push("read index");
      done();
    };
    const archive = new Archive({
      node: { isLeader: true, confState: () => ({ voters }) },
      applier: { appliedIndex: 0 },
      holds: { isEmpty: true },
      rounds: { wait },
      clock: { nowMs: () => 0, wallMs: () => 0, after },
    } as never);
    await archive.catchUp();
    assert.deepEqual(steps, expected);
  }
});
