/** A watch stream takes its client's requests only as fast as it can answer them. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { until } from "../../rigs/until.ts";
import { apiMethods } from "../../src/api/index.ts";
import { LocalClient, type Origin } from "../../src/api/local/index.ts";
import { createClock, createRandom } from "../../src/io/index.ts";
import { rpcpb } from "../../src/proto/index.ts";
import type { Member } from "../../src/server/index.ts";
import { memberOptions, memberPorts, put, startMember, tempDir } from "../server/rig.ts";

const origin = {
  peer: { address: "@", socket: {} },
  metadata: { get: () => undefined, getAll: () => [] },
  authority: "",
  deadlineMs: Number.POSITIVE_INFINITY,
} as unknown as Origin;

/** A stream as the gateway opens it. Its client does not read yet. */
function openUnread(member: Member) {
  const clock = createClock();
  const { logger } = memberPorts();
  const context = { member, clock, random: createRandom(), logger, watchProgressMs: 600_000 };
  const counts = { taken: 0, answers: 0 };
  const client = new LocalClient(apiMethods(context), clock);
  const stream = client.stream("/etcdserverpb.Watch/Watch", origin, {
    message: () => counts.answers++,
    end: () => undefined,
  });
  stream.readable = false;
  const { onMessage } = stream;
  stream.onMessage = (message) => {
    counts.taken++;
    onMessage?.(message);
  };
  const ask = (request: Partial<rpcpb.WatchRequest>): void =>
    stream.write(rpcpb.encodeWatchRequest(rpcpb.newWatchRequest(request)));
  return { stream, counts, ask };
}

/** Resolves to the count once it has not changed for 20 turns. */
async function settled(count: () => number): Promise<number> {
  for (let before = -1; before !== count();) {
    before = count();
    for (let turn = 0; turn < 20; turn++) await setImmediate();
  }
  return count();
}

const key = Buffer.from("k");
const create = { createRequest: rpcpb.newWatchCreateRequest({ key }) };
const requests = {
  refused: { createRequest: rpcpb.newWatchCreateRequest({ key, rangeEnd: key }) },
  progress: { progressRequest: {} },
};

for (const [name, request] of Object.entries(requests)) {
  test(`${name} requests wait while their answers are unread, and none is lost`, async (t) => {
    await using dir = await tempDir();
    const member = await startMember(memberOptions(dir.path));
    const { stream, counts, ask } = openUnread(member);
    const writable = t.mock.getter(stream, "writable", () => false);
    ask(create);
    for (let i = 1; i < 5000; i++) ask(request);
    const taken = await settled(() => counts.taken);
    writable.mock.restore();
    stream.readable = true;
    stream.onDrain?.();
    await until("all answers", () => counts.answers === 5000);
    stream.cancel();
    await member.stop();
    assert.equal(taken, 1024);
  });
}

test("a client that is far behind in events can still cancel its watcher", async () => {
  await using dir = await tempDir();
  const member = await startMember(memberOptions(dir.path));
  const { stream, ask } = openUnread(member);
  const { watches } = member.kv;
  ask(create);
  await until("the watcher", () => watches.watcherCount === 1);
  while (watches.unsyncedCount === 0) await put(member, "k", "v".repeat(1 << 20));
  ask(requests.progress);
  ask({ cancelRequest: rpcpb.newWatchCancelRequest({}) });
  await until("the cancellation", () => watches.watcherCount === 0);
  stream.cancel();
  await member.stop();
});

test("requests wait while a snapshot is installed", async (t) => {
  await using dir = await tempDir();
  const member = await startMember(memberOptions(dir.path));
  const { stream, counts, ask } = openUnread(member);
  const waiting: (() => void)[] = [];
  t.mock.getter(member.state, "restoring", () => true);
  t.mock.method(member.state, "whenWhole", (f: () => void) => void waiting.push(f));
  for (let i = 0; i < 50; i++) ask(create);
  const taken = await settled(() => counts.taken);
  t.mock.restoreAll();
  for (const f of waiting) f();
  await until("all watchers", () => member.kv.watches.watcherCount === 50);
  stream.cancel();
  await member.stop();
  assert.equal(taken, 1);
});
