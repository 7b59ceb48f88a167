// Tests --quoin-quota-compaction on a real member whose clock the test can move forward.

import assert from "node:assert/strict";
import { test } from "node:test";
import { createClock } from "../../src/io/index.ts";
import type { Clock } from "../../src/ports/index.ts";
import { rpcpb } from "../../src/proto/index.ts";
import { until } from "../until.ts";
import { get, memberOptions, memberPorts, put, startMember, tempDir } from "./rig.ts";

const quotaBytes = 2 ** 21;
/** With its key and its row, a little more than 1 % of the quota. */
const value = "v".repeat(quotaBytes / 100);

async function rig() {
  const stack = new AsyncDisposableStack();
  const dir = stack.use(await tempDir());
  const real = createClock();
  let nowMs = 0;
  let timers = 0;
  let held = Promise.resolve();
  const clock: Clock = {
    nowMs: () => nowMs,
    wallMs: () => nowMs,
    soon: (f) => real.soon(f),
    after: (ms, f) =>
      real.after(ms, () => {
        // The compactor's timer is the only one with this delay.
        if (ms !== 100) return f();
        timers++;
        void held.then(f);
      }),
  };
  /** The compactor does not look at the data during `work`. */
  const unseen = async (work: () => Promise<void>): Promise<void> => {
    held = work();
    await held;
  };
  const options = memberOptions(dir.path, { quotaBytes, quotaCompaction: true });
  const member = stack.adopt(await startMember(options, memberPorts({ clock })), (m) => m.stop());
  const checks = async (count: number): Promise<void> => {
    const before = timers;
    await until("the compactor's checks", () => timers >= before + count);
  };
  /** Lets the compactor see the present state, and then moves the time. */
  const age = async (seconds: number): Promise<void> => {
    await checks(1);
    nowMs += seconds * 1000;
    await checks(1);
  };
  /** Writes a percent of the quota `count` times, slowly. Returns the last revision. */
  const write = async (count: number, keyOf: (i: number) => string): Promise<number> => {
    for (let i = 0; i < count; i++) {
      await put(member, keyOf(i), value);
      if (i % 8 === 7 || i === count - 1) await age(2);
    }
    return member.kv.revision;
  };
  const percent = (): number => (100 * member.sizes.logicalBytes) / quotaBytes;
  return {
    member,
    checks,
    unseen,
    age,
    write,
    percent,
    [Symbol.asyncDispose]: () => stack.disposeAsync(),
  };
}

test("the last minute is kept below 90 %, and then only the oldest history goes", async () => {
  await using r = await rig();
  await r.write(78, () => "busy");
  await r.checks(3);
  assert.equal(r.member.kv.compactRevision, -1);
  await r.age(60);
  await until("a compaction", () => r.percent() < 75);
  await r.checks(3);
  assert.ok(r.percent() > 65, `${r.percent()} % are kept`);
  assert.equal(r.member.quotaCompactor.compactedRevision, r.member.kv.compactRevision);
});

test("history that is younger than a minute goes before writes would stop", async () => {
  await using r = await rig();
  await r.write(160, () => "busy");
  assert.ok(r.member.state.alarms.none);
  assert.ok(r.member.kv.compactRevision > 60);
});

test("the history stays while current data fills the quota, and deleted keys make room", async () => {
  await using r = await rig();
  await r.write(3, () => "busy");
  await r.write(77, (i) => `key ${i}`);
  await r.age(60);
  await r.checks(3);
  assert.equal(r.member.kv.compactRevision, -1);
  const request = rpcpb.newDeleteRangeRequest({
    key: Buffer.from("key"),
    rangeEnd: Buffer.from("key 5"),
  });
  await new Promise((resolve) =>
    r.member.proposals.deleteRange(request, rpcpb.encodeDeleteRangeRequest(request), resolve),
  );
  await r.age(60);
  await until("a compaction", () => r.percent() < 40);
  assert.equal(await get(r.member, "key 5"), value);
});

test("an alarm that a burst has raised ends with the compaction", async () => {
  await using r = await rig();
  await r.unseen(async () => {
    await assert.rejects(async () => {
      for (let i = 0; i < 120; i++) await put(r.member, "busy", value);
    }, /space exceeded/);
    await until("the alarm", () => !r.member.state.alarms.none);
  });
  await until("puts to work again", () => put(r.member, "busy", value));
  assert.ok(r.percent() < 75);
});
