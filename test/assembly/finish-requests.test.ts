import assert from "node:assert/strict";
import { test } from "node:test";
import { finishRequests } from "../../src/assembly/process/finish-requests.ts";

interface Story {
  readonly requestTimeoutMs?: number;
  readonly finishedAtMs?: number;
  readonly stuckAtMs?: number;
}

/** How long the wait takes on a virtual clock. */
async function waitedMs(story: Story): Promise<number> {
  const { requestTimeoutMs = 7000, finishedAtMs = Infinity, stuckAtMs = Infinity } = story;
  let nowMs = 0;
  const after = (ms: number, f: () => void): (() => void) => {
    nowMs += ms;
    queueMicrotask(f);
    return () => undefined;
  };
  await finishRequests({
    clock: { nowMs: () => nowMs, after },
    requestTimeoutMs,
    isFinished: () => nowMs >= finishedAtMs,
    canFinish: () => nowMs < stuckAtMs,
  });
  return nowMs;
}

test("a stop waits until its requests have finished", async () => {
  assert.equal(await waitedMs({ finishedAtMs: 0 }), 0);
  assert.equal(await waitedMs({ finishedAtMs: 3000 }), 3000);
});

test("a stop waits at most the request timeout, and less than a pod's grace period", async () => {
  assert.equal(await waitedMs({}), 7000);
  assert.equal(await waitedMs({ requestTimeoutMs: 105_000 }), 20_000);
});

test("a member that cannot finish its requests gives them only the notice", async () => {
  assert.equal(await waitedMs({ stuckAtMs: 0 }), 200);
  assert.equal(await waitedMs({ stuckAtMs: 2000 }), 2000);
});
