import assert from "node:assert/strict";
import { test } from "node:test";
import { until } from "../../../rigs/until.ts";
import type { RangeResult } from "../../../src/core/mvcc/index.ts";
import type { Revision } from "../../../src/core/types.ts";
import type { Engine } from "../../../src/ports/index.ts";
import { rpcpb } from "../../../src/proto/index.ts";
import type { Member } from "../../../src/server/index.ts";
import { openRocksEngine } from "../../../src/storage/backend/index.ts";
import { answer } from "../cluster.ts";
import { memberOptions, memberPorts, put, startMember, tempDir } from "../rig.ts";

/** The keys of one turn. */
const sliceKeys = 1000;

const all = { key: Buffer.from("k"), rangeEnd: Buffer.from("l"), serializable: true };

const range = (member: Member, change: Partial<rpcpb.RangeRequest> = {}): Promise<RangeResult> =>
  answer((reply) => member.reads.range(rpcpb.newRangeRequest({ ...all, ...change }), reply));

/** Writes `count` keys concurrently. */
async function fill(member: Member, count: number): Promise<void> {
  const keys = Array.from({ length: count }, (_, i) => `k${String(i).padStart(6, "0")}`);
  await Promise.all(keys.map((key) => put(member, key, key.repeat(8))));
}

/** Resolves when a long read has had its first turn, and so has its revision. */
function nextTurns({ kv }: Member): Promise<void> {
  return new Promise((resolve) => {
    const inTurns = kv.rangeInTurns.bind(kv);
    kv.rangeInTurns = (request, keys) => {
      kv.rangeInTurns = inTurns;
      const turns = inTurns(request, keys);
      const next = turns.next.bind(turns);
      turns.next = () => {
        turns.next = next;
        const first = next();
        resolve();
        return first;
      };
      return turns;
    };
  });
}

test("range() in slices answers as one in a piece, at every limit, also from disk", async () => {
  await using dir = await tempDir();
  const member = await startMember(memberOptions(dir.path, { tierBytes: 1 << 16 }));
  await using _ = { [Symbol.asyncDispose]: () => member.stop() };
  const count = 2 * sliceKeys + 500;
  await fill(member, count);
  for (const limit of [0, sliceKeys, sliceKeys + 1, 2 * sliceKeys, count - 1, count, count + 1]) {
    const sliced = await range(member, { limit });
    const whole = member.kv.range(
      rpcpb.newRangeRequest({ ...all, limit, keysOnly: true, countOnly: false }),
    );
    assert.equal(whole.kind, "range");
    if (whole.kind !== "range") continue;
    assert.deepEqual([sliced.count, sliced.more], [whole.count, whole.more], `limit ${limit}`);
    assert.equal(sliced.kvs.length, whole.kvs.length, `limit ${limit}`);
  }
});

test("range() in slices is of one revision while keys change and history is compacted", async () => {
  await using dir = await tempDir();
  const member = await startMember(memberOptions(dir.path, { tierBytes: 1 << 16 }));
  await using _ = { [Symbol.asyncDispose]: () => member.stop() };
  const count = 3 * sliceKeys;
  await fill(member, count);
  const before = member.kv.revision;
  const begun = nextTurns(member);
  const reading = range(member);
  // The first slice may come from disk. Delete only after the read has fixed its revision.
  await begun;
  const request = rpcpb.newDeleteRangeRequest({ key: all.key, rangeEnd: all.rangeEnd });
  const deleting = answer<{ revision: number }>((reply) =>
    member.proposals.deleteRange(request, rpcpb.encodeDeleteRangeRequest(request), reply),
  );
  const compacting = deleting.then(({ revision }) =>
    answer((reply) => member.proposals.compact(revision, true, reply)),
  );
  const read = await reading;
  assert.deepEqual([read.revision, read.count, read.kvs.length], [before, count, count]);
  await compacting;
  assert.equal((await range(member)).count, 0);
});

test("range() in any order and with filters answers by slices as in one piece", async () => {
  await using dir = await tempDir();
  const member = await startMember(memberOptions(dir.path));
  await using _ = { [Symbol.asyncDispose]: () => member.stop() };
  const count = 2 * sliceKeys + 500;
  await fill(member, count);
  // Make the orders by value, version and revision differ from the key order.
  const again = Array.from(
    { length: 300 },
    (_, i) => `k${String((i * 8) % count).padStart(6, "0")}`,
  );
  await Promise.all(again.map((key, i) => put(member, key, `${i % 7}`)));
  const filters = [{}, { minModRevision: 2200 }, { maxCreateRevision: 1700, minModRevision: 9 }];
  for (let n = 0; n < 45; n++) {
    const asked = rpcpb.newRangeRequest({
      ...all,
      ...(filters[Math.floor(n / 15 + n) % 3] as object),
      sortOrder: (n % 3) as rpcpb.RangeRequest["sortOrder"],
      sortTarget: (n % 5) as rpcpb.RangeRequest["sortTarget"],
      limit: [0, 7, 1500][Math.floor(n / 15)] ?? 0,
      keysOnly: n % 2 === 0,
    });
    const whole = member.kv.range(asked);
    const sliced = await range(member, asked);
    const said = (r: RangeResult) => [r.count, r.more, r.revision, Buffer.concat(r.kvs)];
    assert.deepEqual(said(sliced), said(whole as RangeResult), `${n}`);
  }
});

test("range() by value is of one revision while keys are deleted and compacted", async () => {
  await using dir = await tempDir();
  const member = await startMember(memberOptions(dir.path, { tierBytes: 1 << 16 }));
  await using _ = { [Symbol.asyncDispose]: () => member.stop() };
  const count = 2 * sliceKeys;
  await fill(member, count);
  const before = member.kv.revision;
  const reads = ([4, 3] as const).map((sortTarget) => range(member, { sortTarget, sortOrder: 2 }));
  const request = rpcpb.newDeleteRangeRequest({ key: all.key, rangeEnd: all.rangeEnd });
  const { revision } = await answer<{ revision: number }>((reply) =>
    member.proposals.deleteRange(request, rpcpb.encodeDeleteRangeRequest(request), reply),
  );
  await answer((reply) => member.proposals.compact(revision, true, reply));
  for (const read of await Promise.all(reads)) {
    assert.deepEqual([read.revision, read.count, read.kvs.length], [before, count, count]);
  }
});

/** An engine whose next fetch blocks until it is released, or fails. */
class SlowFetch {
  armed = false;
  failing = false;
  #release: (() => void) | undefined;

  get waiting(): boolean {
    return this.#release !== undefined;
  }

  release(): void {
    this.armed = false;
    this.#release?.();
    this.#release = undefined;
  }

  readonly open = async (dir: string): Promise<Engine> => {
    const engine = await openRocksEngine(dir);
    return {
      write: (ops) => engine.write(ops),
      flush: () => engine.flush(),
      snapshot: () => engine.snapshot(),
      bulkSnapshot: () => engine.bulkSnapshot(),
      scan: (scanned) => engine.scan(scanned),
      sizeBytes: () => engine.sizeBytes(),
      close: () => engine.close(),
      getMany: async (keys) => {
        if (this.armed) {
          this.armed = false;
          await new Promise<void>((resolve) => {
            this.#release = resolve;
          });
        }
        if (this.failing) {
          this.failing = false;
          throw new Error("the disk cannot read this");
        }
        return engine.getMany(keys);
      },
    };
  };
}

test("what a read or a watcher is about to fetch is not compacted away under it", async () => {
  await using dir = await tempDir();
  const slow = new SlowFetch();
  const ports = memberPorts({ openEngine: slow.open });
  const member = await startMember(memberOptions(dir.path, { tierBytes: 1 << 15 }), ports);
  await using _ = { [Symbol.asyncDispose]: () => member.stop() };
  for (let i = 0; i < 40; i++) await put(member, "k", `${"x".repeat(4000)}${i}`);
  const others = Array.from({ length: 600 }, (_, i) => `other${i}`);
  await Promise.all(others.map((key) => put(member, key, "x".repeat(4000))));
  // The next write evicts values that are already on disk.
  await until("everything to be written", () => member.state.backend.dirtyBytes === 0);
  await put(member, "one", "more");
  const watch = member.kv.watches.openStream({
    maxRequestBytes: 1 << 20,
    budgetBytes: 1 << 20,
    onReadable: () => undefined,
  });
  const fetches = {
    read: () => range(member, { key: Buffer.from("k"), revision: 5 as Revision }),
    watch: async () => {
      const create = { key: Buffer.from("k"), startRevision: 30 as Revision };
      watch.create(rpcpb.newWatchCreateRequest(create));
      member.catchUpWatchers();
    },
  };
  for (const [name, begin, at] of [
    ["read", fetches.read, 20],
    ["watch", fetches.watch, 60],
  ] as const) {
    slow.armed = true;
    const outcome = begin().catch((error: Error) => error.message);
    await until(`the ${name} to wait`, () => slow.waiting);
    const compacted = answer((reply) => member.proposals.compact(at, true, reply));
    await until("the compaction", () => member.kv.compactRevision === at);
    // Long enough for compaction to remove the rows if they were not pinned.
    await new Promise((resolve) => setTimeout(resolve, 150));
    slow.release();
    const said = await outcome;
    if (name === "read") assert.match(said as string, /has been compacted/);
    await compacted;
  }
});

/** Starts a member whose values are on disk. Only the newest are also in memory. */
async function onDisk(dir: string, engine: SlowFetch, onFatal?: (error: Error) => void) {
  const ports = memberPorts({ openEngine: engine.open, ...(onFatal && { onFatal }) });
  const member = await startMember(memberOptions(dir, { tierBytes: 1 << 16 }), ports);
  await fill(member, 2 * sliceKeys);
  await fill(member, 2 * sliceKeys);
  await until("everything to be written", () => member.state.backend.dirtyBytes === 0);
  await put(member, "one", "more");
  return member;
}

test("a long read whose fetch fails does not hold compaction up", async () => {
  await using dir = await tempDir();
  const engine = new SlowFetch();
  const member = await onDisk(dir.path, engine);
  await using _ = { [Symbol.asyncDispose]: () => member.stop() };
  engine.failing = true;
  await assert.rejects(range(member));
  assert.equal(engine.failing, false);
  const at = member.kv.revision;
  await answer((reply) => member.proposals.compact(at, false, reply));
  const { state } = member;
  await until("compaction", () => state.backend.meta.finishedCompactRevision === at, 20);
});

test("a member may stop amid a compaction", async () => {
  await using dir = await tempDir();
  const engine = new SlowFetch();
  const fatal: Error[] = [];
  const member = await onDisk(dir.path, engine, (error) => void fatal.push(error));
  engine.armed = true;
  await answer((reply) => member.proposals.compact(member.kv.revision, false, reply));
  await until("the compaction to read", () => engine.waiting);
  await member.stop();
  engine.release();
  await new Promise((resolve) => setImmediate(resolve));
  assert.deepEqual(fatal, []);
});

test("long reads share the turns, so that a turn does not grow with their number", async () => {
  await using dir = await tempDir();
  const member = await startMember(memberOptions(dir.path, { keysOfTurn: 2 }));
  await using _ = { [Symbol.asyncDispose]: () => member.stop() };
  await fill(member, 20);
  const { kv } = member;
  const inTurns = kv.rangeInTurns.bind(kv);
  let slices = 0;
  kv.rangeInTurns = function* (request, keys) {
    const turns = inTurns(request, keys);
    for (let step = turns.next(); ; step = turns.next()) {
      if (step.done) return step.value;
      yield step.value;
      slices++;
    }
  };
  const reads = Promise.all(Array.from({ length: 30 }, () => range(member)));
  while (slices < 30 * 9) {
    const before = slices;
    await new Promise(setImmediate);
    assert.ok(slices - before <= 4, `${slices - before} slices in one turn`);
  }
  for (const { count } of await reads) assert.equal(count, 20);
});

test("range() reads large values from disk, a turn's bytes at a time", async () => {
  await using dir = await tempDir();
  const options = memberOptions(dir.path, { bytesOfTurn: 100 });
  const first = await startMember(options);
  await fill(first, 20);
  await first.stop();
  const member = await startMember(options);
  await using _ = { [Symbol.asyncDispose]: () => member.stop() };
  const { backend } = member.state;
  const prefetch = backend.prefetch.bind(backend);
  let loadedMax = 0;
  backend.prefetch = async (rows, bytesMax) => {
    await prefetch(rows, bytesMax);
    const loaded = rows.filter(({ main, sub }) => backend.get(main, sub) !== undefined);
    loadedMax = Math.max(loadedMax, loaded.length);
  };
  assert.equal((await range(member)).kvs.length, 20);
  assert.equal(loadedMax, 2);
});

test("a watcher that catches up from disk lets go of the values that it has delivered", async () => {
  await using dir = await tempDir();
  const options = memberOptions(dir.path, { tierBytes: 1 << 16 });
  const count = 300;
  const first = await startMember(options);
  const value = "x".repeat(100_000);
  await Promise.all(Array.from({ length: count }, (_, i) => put(first, `k${i}`, value)));
  await first.stop();
  const member = await startMember(options);
  await using _ = { [Symbol.asyncDispose]: () => member.stop() };
  let events = 0;
  let tierBytesMax = 0;
  const take = (): void => {
    tierBytesMax = Math.max(tierBytesMax, member.state.backend.tierBytes);
    for (const record of watch.take(1 << 30)) events += record.events.length;
    member.catchUpWatchers();
  };
  const watch = member.kv.watches.openStream({
    maxRequestBytes: 1 << 20,
    budgetBytes: 1 << 30,
    onReadable: () => void setImmediate(take),
  });
  watch.create(rpcpb.newWatchCreateRequest({ ...all, startRevision: 1 as Revision }));
  await until("all events", () => events === count);
  assert.ok(tierBytesMax < 12 << 20, `the tier grew to ${tierBytesMax} bytes`);
});
