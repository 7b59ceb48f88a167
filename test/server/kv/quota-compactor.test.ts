// Tests --quoin-quota-compaction on a real member whose clock the test can move forward.

import assert from "node:assert/strict";
import { test } from "node:test";
import { until } from "../../../rigs/until.ts";
import { createClock } from "../../../src/io/index.ts";
import type { Clock, Logger } from "../../../src/ports/index.ts";
import { rpcpb } from "../../../src/proto/index.ts";
import { get, memberOptions, memberPorts, put, silent, startMember, tempDir } from "../rig.ts";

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
  const warnings: string[] = [];
  const logger: Logger = {
    ...silent,
    warn: (text) => void warnings.push(text),
    child: () => logger,
  };
  const member = stack.adopt(await startMember(options, memberPorts({ clock, logger })), (m) =>
    m.stop(),
  );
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
    warnings,
    checks,
    unseen,
    age,
    write,
    percent,
    [Symbol.asyncDispose]: () => stack.disposeAsync(),
  };
}

type Rig = Awaited<ReturnType<typeof rig>>;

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

test("a burst of new keys far from the quota costs no history", async () => {
  await using r = await rig();
  await r.write(3, () => "busy");
  await r.write(30, (i) => `old ${i}`);
  await r.age(3);
  await r.unseen(async () => {
    for (let i = 0; i < 32; i++) await put(r.member, `new ${i}`, value);
  });
  await r.checks(3);
  assert.equal(r.member.kv.compactRevision, -1);
});

async function fill({ member }: Rig): Promise<void> {
  await assert.rejects(async () => {
    for (let i = 0; i < 120; i++) await put(member, "busy", value);
  }, /space exceeded/);
  await until("the alarm", () => !member.state.alarms.none);
}

function setAlarm({ member }: Rig, action: rpcpb.AlarmAction, alarm: rpcpb.AlarmType) {
  const request = rpcpb.newAlarmRequest({ action, memberId: member.id, alarm });
  return new Promise((resolve) => member.proposals.alarm(request, resolve));
}

test("an alarm that a burst has raised ends with the compaction", async () => {
  await using r = await rig();
  await r.age(120);
  await r.unseen(() => fill(r));
  await until("puts to work again", () => put(r.member, "busy", value));
  assert.ok(r.percent() < 75);
});

test("the alarm also ends if another has compacted, but stays if the quota was not its cause", async () => {
  await using r = await rig();
  await r.unseen(async () => {
    await fill(r);
    const { proposals, kv } = r.member;
    await new Promise((resolve) => proposals.compact(kv.revision, true, resolve));
  });
  await until("puts to work again", () => put(r.member, "busy", value));
  await r.age(120);
  await setAlarm(r, rpcpb.AlarmAction.ACTIVATE, rpcpb.AlarmType.NOSPACE);
  await r.checks(3);
  assert.ok(!r.member.state.alarms.none);
});

test("a refused compaction is tried again after a wait", async () => {
  await using r = await rig();
  await r.write(78, () => "busy");
  await setAlarm(r, rpcpb.AlarmAction.ACTIVATE, rpcpb.AlarmType.CORRUPT);
  await r.age(60);
  await until("the refusal", () => r.warnings.includes("failed quota compaction"));
  await r.checks(5);
  assert.equal(r.warnings.filter((it) => it === "failed quota compaction").length, 1);
  await setAlarm(r, rpcpb.AlarmAction.DEACTIVATE, rpcpb.AlarmType.CORRUPT);
  await r.age(10);
  await until("a compaction", () => r.percent() < 75);
});
