import assert from "node:assert/strict";
import { test } from "node:test";
import { StalledError, TurnPace, untilReadOn } from "../../src/api/v3/snapshot-pace.ts";
import { ManualClock } from "../operator/runtime/manual-clock.ts";

const minuteMs = 60_000;

/** A waiting client. The test sets its unread bytes and whether the database was replaced. */
function wait() {
  const clock = new ManualClock();
  const client = { queuedBytes: 1000 };
  const source = { replaced: false, isReplaced: () => source.replaced };
  let end = (): void => undefined;
  const over = untilReadOn(client, source, clock, (f) => {
    end = f;
  }).then(
    () => "read on",
    (error: Error) => error,
  );
  const state = (): Promise<unknown> => Promise.race([over, Promise.resolve("waits")]);
  return { clock, client, source, state, over, end: () => end() };
}

test("a client may stop for as long as it likes while the member has the same state", async () => {
  const { clock, state, end, over } = wait();
  for (let i = 0; i < 100; i++) clock.advance(10 * minuteMs);
  assert.equal(await state(), "waits");
  end();
  assert.equal(await over, "read on");
});

test("once the state is replaced, only who reads keeps it", async () => {
  const { clock, client, source, state, over } = wait();
  source.replaced = true;
  for (let i = 0; i < 10; i++) {
    client.queuedBytes -= 1;
    clock.advance(10 * minuteMs);
    assert.equal(await state(), "waits");
  }
  clock.advance(10 * minuteMs);
  const error = await over;
  assert.ok(error instanceof StalledError);
  assert.match(error.message, /\b10 minutes/);
});

/** Sends pages of 0.125 ms each. Between its turns, others take `othersMs`, and may write. */
async function paced(pages: number, othersMs: number, writes: boolean) {
  const seen = { turns: 0, restedMs: 0 };
  let nowMs = 0;
  let revision = 1;
  const turn = (restMs: number, f: () => void): (() => void) => {
    seen.turns++;
    seen.restedMs += restMs;
    nowMs += Math.max(restMs, othersMs);
    if (writes) revision++;
    queueMicrotask(f);
    return () => undefined;
  };
  const clock = { nowMs: () => nowMs, wallMs: () => 0, after: turn, soon: turn.bind(null, 0) };
  const pace = new TurnPace(clock, () => revision);
  for (let page = 0; page < pages; page++) {
    if (pace.isUsedUp) await pace.nextTurn();
    nowMs += 0.125;
  }
  return { ...seen, nowMs };
}

test("a snapshot sends one page in a short turn, and never rests while nobody writes", async () => {
  assert.deepEqual(await paced(800, 0.25, false), { turns: 800, restedMs: 0, nowMs: 300 });
});

test("a snapshot keeps a fifth of the thread of a saturated member", async () => {
  const { turns, nowMs } = await paced(800, 20, true);
  assert.deepEqual({ turns, nowMs }, { turns: 20, nowMs: 500 });
});

test("a snapshot rests for about a quarter of its time while clients write", async () => {
  const { restedMs, nowMs } = await paced(800, 0.25, true);
  assert.ok(restedMs > 0.2 * nowMs && restedMs <= 0.25 * nowMs, `${restedMs} of ${nowMs} ms`);
});
