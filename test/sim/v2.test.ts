// The rules of src/server/v2/DESIGN.md, each on a simulated cluster.

import assert from "node:assert/strict";
import { test } from "node:test";
import {
  allExpiries,
  nodeKey,
  type V2Listing,
  type V2Write,
} from "../../src/core/v2store/index.ts";
import { eventKey } from "../../src/core/v2store/layout.ts";
import { fromLatin1 } from "../../src/lib/bytes/bytes.ts";
import { rpcpb } from "../../src/proto/index.ts";
import { type Member, memberRoutes } from "../../src/server/index.ts";
import { View } from "../../src/server/v2/view.ts";
import { urlOf } from "./l2/transport.ts";
import { V2Scene } from "./l2/v2-scene.ts";

const set = (key: string, more: Partial<V2Write> = {}): V2Write => ({
  action: "set",
  path: `/keys${key}`,
  value: fromLatin1("v"),
  ...more,
});
const many = (count: number, directory: string, more?: Partial<V2Write>): V2Write[] =>
  Array.from({ length: count }, (_, i) => set(`${directory}/${i}`, more));
const removeAll = (key: string): V2Write => set(key, { action: "delete", recursive: true });
const append = set("/queue", { action: "create", inOrder: true });
const firstInQueue = ["/queue", "/queue/00000000000000000002"];

/** Collects a stream's events as "action index", and its error. A slow one pauses after each event. */
function watch(member: Member, key: string, { waitIndex = 0, isSlow = false } = {}) {
  const seen: string[] = [];
  const { resume } = member.v2.watch(
    { path: `/keys${key}`, recursive: true, stream: true, waitIndex },
    {
      opened: () => undefined,
      event: ({ action, index }) => {
        seen.push(`${action} ${index}`);
        return !isSlow;
      },
      failed: ({ code }) => seen.push(code),
    },
  );
  return { seen, resume };
}

test("waiting writes share transactions of at most 500 events or about 1 MiB", async () => {
  const scene = await new V2Scene(1).ready();
  const { leader } = scene;
  await scene.write(leader, ...many(1001, "/small"));
  assert.equal(leader.kv.revision, 1 + 3);
  await scene.write(leader, ...many(4, "/large", { value: new Uint8Array(300 << 10) }));
  assert.equal(leader.kv.revision, 1 + 3 + 2);
});

test("a write sees the waiting writes before it", async () => {
  const scene = await new V2Scene(1).ready();
  const removeEmpty = set("/d", { action: "delete", dir: true });
  const answers = await scene.write(
    scene.leader,
    set("/d/a"),
    removeEmpty,
    removeAll("/d"),
    set("/d/b"),
    set("/d/b/c"),
  );
  assert.deepEqual(answers.sort(), ["/d", "/d/b", "ok", "ok", "ok"]);
  assert.deepEqual(await scene.paths(), ["/d", "/d/b"]);
});

test("a store without a successful v2 write keeps its revision", async () => {
  const scene = await new V2Scene(3).ready();
  assert.deepEqual(await scene.write(scene.follower, removeAll("/none")), ["/none"]);
  await scene.advance(2000);
  assert.equal(scene.leader.kv.revision, 1);
});

for (const moment of ["before", "after"]) {
  test(`a forwarded write takes effect once if the leader dies ${moment} its commit`, async () => {
    const scene = await new V2Scene(3).ready();
    const { leader, follower } = scene;
    await scene.write(follower, set("/queue", { dir: true }));
    const { commitIndex } = leader;
    const results = scene.begin(follower, [append]);
    if (moment === "after") await scene.until(() => leader.commitIndex > commitIndex);
    scene.hostOf(leader).crash();
    assert.equal(results.length, 0);
    await scene.advance(10_000);
    assert.deepEqual(
      results.map(({ index }) => index),
      [2],
    );
    assert.deepEqual(await scene.paths(), firstInQueue);
  });
}

test("a deposed leader sends its lost write to the next leader", async () => {
  const scene = await new V2Scene(3).ready();
  const { leader, w } = scene;
  await scene.write(leader, set("/queue", { dir: true }));
  scene.isolate(leader);
  const results = scene.begin(leader, [append]);
  await scene.until(() => (w.leader()?.member ?? leader) !== leader);
  w.network.heal();
  await scene.advance(10_000);
  assert.deepEqual(
    results.map(({ index }) => index),
    [2],
  );
  assert.deepEqual(await scene.paths(), firstInQueue);
});

test("a deposed leader does not refuse a write by its outdated tree", async () => {
  const scene = await new V2Scene(3).ready();
  const { leader, follower, w } = scene;
  await scene.write(leader, set("/first"));
  const { actor } = scene.hostOf(leader);
  scene.isolate(leader);
  w.world.pause(actor);
  assert.deepEqual(await scene.write(follower, set("/a")), ["ok"]);
  w.world.resume(actor);
  assert.ok(leader.isLeader);
  const results = scene.begin(leader, [removeAll("/a")]);
  await scene.advance(100);
  w.network.heal();
  await scene.until(() => results.length > 0);
  assert.equal(results[0]?.kind, "event");
});

test("a snapshot that skips events loses none for a watcher, and repeats no write", async () => {
  const shortLog = {
    snapshotCount: 5,
    snapshotCatchupEntries: 1,
    recentLogBytes: 1,
    keptLogBytes: 1,
  };
  const scene = await new V2Scene(3, shortLog).ready();
  const { leader, follower, w } = scene;
  await scene.write(follower, set("/queue", { dir: true }));
  const { seen } = watch(follower, "/queue");
  w.cut(scene.hostOf(leader).slot, scene.hostOf(follower).slot);
  const results = scene.begin(follower, [append]);
  await scene.advance(50);
  for (let i = 0; i < 60; i++)
    await scene.write(leader, set("/a", { value: new Uint8Array(2000) }));
  w.network.heal();
  await scene.until(() => w.witness.said.has("applied snapshot") && seen.length > 0);
  assert.deepEqual(seen, ["create 2"]);
  assert.deepEqual(
    results.map(({ kind }) => kind),
    ["error"],
  );
  assert.deepEqual(await scene.paths(), ["/a", ...firstInQueue]);
});

test("writes begin when the last member is upgraded, and a later leader need not ask again", async () => {
  const scene = new V2Scene(3);
  for (const { name } of scene.w.list) scene.older.add(name);
  const { leader, follower } = await scene.ready();
  const refusal = /^v2 writes .*every member .*Quoin 0.1/;
  assert.match(`${await scene.write(follower, set("/a"))}`, refusal);
  scene.older.delete(leader.options.name);
  scene.older.delete(follower.options.name);
  assert.match(`${await scene.write(follower, set("/a"))}`, refusal);
  assert.equal(leader.kv.revision, 1);
  scene.older.clear();
  assert.deepEqual(await scene.write(follower, set("/a")), ["ok"]);

  const others = scene.w.list.filter((host) => host.member !== leader);
  for (const host of scene.w.list) host.crash();
  for (const host of others) host.start();
  await scene.ready();
  assert.deepEqual(await scene.write(scene.follower, set("/b")), ["ok"]);
});

test("an added member of an older release stops writes once it has started", async () => {
  const scene = await new V2Scene(1).ready();
  const { leader, w } = scene;
  await scene.write(leader, set("/a"));
  await scene.call((reply) => leader.membership.add([urlOf(2)], true, reply));
  assert.deepEqual(await scene.write(leader, set("/b")), ["ok"]);
  scene.older.add("m2");
  w.addHost(2, { state: "existing", cluster: w.initialClusterFor(2) ?? "" });
  await scene.ready();
  assert.match(`${await scene.write(leader, set("/c"))}`, /runs Quoin 0.1/);
  scene.older.clear();
  assert.deepEqual(await scene.write(leader, set("/c")), ["ok"]);
});

test("a new leader without --enable-v2 expires a directory at its refreshed time", async () => {
  const scene = await new V2Scene(3, { v2: undefined }).ready();
  const { leader, follower } = scene;
  await scene.write(follower, set("/d", { dir: true, ttlMs: 1000 }), set("/d/k"));
  const watchers = [watch(follower, ""), watch(follower, "/d/k"), watch(follower, "/d/absent")];
  await scene.write(follower, { action: "update", path: "/keys/d", refresh: true, ttlMs: 6000 });
  scene.hostOf(leader).crash();
  await scene.advance(5800);
  assert.deepEqual(await scene.paths(), ["/d", "/d/k"]);
  await scene.advance(800);
  assert.deepEqual(await scene.paths(), []);
  assert.deepEqual(
    watchers.map(({ seen }) => seen),
    [["expire 4"], ["expire 4"], []],
  );
});

test("the TTLs below a removed directory are dropped, and expire no later key", async () => {
  const scene = await new V2Scene(1).ready();
  const { leader } = scene;
  await scene.write(leader, ...many(520, "/kept", { ttlMs: 1e8 }), set("/d/late", { ttlMs: 1e9 }));
  await scene.advance(3000);
  await scene.write(leader, set("/d/soon", { ttlMs: 1 }), removeAll("/d"), set("/d/soon"));
  await scene.until(() => new View(leader.kv).count(allExpiries) === 520);
  assert.equal(leader.v2.stats.expireCount, 0);
});

test("under NOSPACE every write is refused and nothing expires", async () => {
  const scene = await new V2Scene(1, { quotaBytes: 100_000 }).ready();
  const { leader } = scene;
  const noSpace = ["etcdserver: mvcc: database space exceeded"];
  await scene.write(leader, set("/brief", { ttlMs: 1000 }));
  assert.deepEqual(
    await scene.write(leader, set("/large", { value: new Uint8Array(60_000) })),
    noSpace,
  );
  await scene.advance(3000);
  assert.deepEqual(await scene.write(leader, removeAll("/brief")), noSpace);
  assert.deepEqual(await scene.paths(), ["/brief"]);
  assert.equal(scene.w.witness.said.get("v2 refuses all writes, and no v2 key expires"), 1);
  const disarm = {
    action: rpcpb.AlarmAction.DEACTIVATE,
    alarm: rpcpb.AlarmType.NOSPACE,
    memberId: leader.id,
  };
  await scene.call((reply) => leader.proposals.alarm(disarm, reply));
  await scene.until(() => leader.v2.stats.expireCount === 1);
});

for (const compacts of [true, false]) {
  test(`old versions of a tenth of the quota are ${compacts ? "compacted after a minute" : "left to auto-compaction"}`, async () => {
    const scene = await new V2Scene(1, { quotaBytes: 1_000_000, v2: { compacts } }).ready();
    const { leader } = scene;
    for (let i = 0; i < 5; i++)
      await scene.write(leader, set("/a", { value: new Uint8Array(10_000) }));
    const expected = compacts ? leader.kv.revision : -1;
    await scene.advance(59_000);
    assert.equal(leader.kv.compactRevision, -1);
    await scene.advance(15_000);
    assert.equal(leader.kv.compactRevision, expected);
    await scene.write(leader, set("/a"));
    await scene.advance(80_000);
    assert.equal(leader.kv.compactRevision, expected, "a few old versions cause no compaction");
    const { seen } = watch(leader, "/a", { waitIndex: 4 });
    await scene.until(() => seen.length === 3);
  });
}

test("the nodes of a removed directory count as old versions", async () => {
  const scene = await new V2Scene(1, { quotaBytes: 4_000_000, v2: { compacts: true } }).ready();
  const { leader } = scene;
  await scene.write(leader, ...many(600, "/d/e", { value: new Uint8Array(1000) }));
  await scene.advance(80_000);
  const staleBytes = (): number => new View(leader.kv).head().staleBytes;
  const before = staleBytes();
  await scene.write(leader, removeAll("/d"));
  const added = staleBytes() - before;
  assert.ok(added > 600_000 && added < 750_000, `${added} bytes`);
  await scene.advance(80_000);
  assert.equal(leader.kv.compactRevision, leader.kv.revision);
});

test("a write succeeds while v3's authentication is on", async () => {
  const scene = await new V2Scene(1).ready();
  const { leader } = scene;
  for (const request of [
    { authUserAdd: rpcpb.newAuthUserAddRequest({ name: "root", options: { noPassword: true } }) },
    { authUserGrantRole: { user: "root", role: "root" } },
    { authEnable: {} },
  ]) {
    await scene.call((reply) => leader.proposals.auth(request, reply));
  }
  assert.ok(leader.authority.enabled);
  assert.deepEqual(await scene.write(leader, set("/a")), ["ok"]);
});

test("a paused watcher goes on from the ring, and fails once the ring has passed it", async () => {
  const scene = await new V2Scene(1).ready();
  const { seen, resume } = watch(scene.leader, "", { isSlow: true });
  await scene.write(scene.leader, set("/a"), set("/_hidden"), set("/b"));
  assert.deepEqual(seen, ["set 1"]);
  resume();
  await scene.write(scene.leader, ...many(1001, "/more"));
  resume();
  await scene.until(() => scene.leader.v2.stats.watchers === 0);
  assert.deepEqual(seen, ["set 1", "set 3", "IndexCleared"]);
});

test("without a quorum, waiting writes are bounded and time out", async () => {
  const scene = await new V2Scene(2).ready();
  const { leader, follower } = scene;
  scene.hostOf(leader).crash();
  await scene.advance(3000);
  const answers = await scene.write(follower, ...many(65, "", { value: new Uint8Array(1 << 20) }));
  assert.deepEqual(answers, [
    "etcdserver: too many requests",
    ...Array(64).fill("etcdserver: request timed out"),
  ]);
});

test("a row that v2 did not write fails the requests for that key alone", async () => {
  const scene = await new V2Scene(1).ready();
  const { leader } = scene;
  await scene.putRow(nodeKey("/keys/a"), "null\n");
  assert.match(`${await scene.write(leader, set("/a"), set("/b"))}`, /^ok,.*v2 did not write$/);
});

test("the leader refuses malformed forwarded writes, and ignores those for another term", async () => {
  const scene = await new V2Scene(1).ready();
  const { term } = scene.leader;
  const statusOf = async (json: unknown) =>
    (await memberRoutes(scene.leader).v2Writes({ body: Buffer.from(JSON.stringify(json)) })).status;
  const write = { id: "1", action: "set", path: "/keys/a" };
  assert.equal(await statusOf(null), 400);
  for (const change of [
    { action: "expire" },
    { path: "" },
    { path: "a" },
    { path: "/keys//a" },
    { path: "/keys/€" },
    { id: 1 },
    { ttlMs: 9e15 },
    { ttlMs: -9e15 },
    { ttlMs: "1" },
    { value: 1 },
    { value: "" },
    { value: 1, prevValue: -1 },
  ]) {
    assert.equal(await statusOf({ term, writes: [{ ...write, ...change }] }), 400);
  }
  assert.equal(await statusOf({ term: term - 1, writes: [write] }), 200);
  assert.deepEqual(await scene.paths(), []);
});

test("the ring deletes its oldest events when they take too much of the quota", async () => {
  const scene = await new V2Scene(1, { quotaBytes: 32 * 25_000 }).ready();
  const { leader } = scene;
  // Every third event moves the mark.
  for (const write of many(11, "", { value: new Uint8Array(10_000) }))
    await scene.write(leader, write);
  const stored = new View(leader.kv).keys({ start: eventKey(0), end: eventKey(999) }, 1000);
  assert.deepEqual(stored, [7, 8, 9, 10, 11].map(eventKey));
  const seen = [6, 7].map((waitIndex) => watch(leader, "", { waitIndex }).seen);
  await scene.advance(100);
  assert.deepEqual(seen, [["IndexCleared"], ["set 7", "set 8", "set 9", "set 10", "set 11"]]);
});

test("the ring has the last 1000 events and no old rows, whatever the sizes of the batches", async () => {
  const scene = await new V2Scene(1).ready();
  const { leader } = scene;
  let index = 0;
  // Every round of the ring cuts its rows at other slots. Large values end a row early.
  for (const [count, times, bytes] of [
    [7, 150, 1],
    [333, 4, 1],
    [41, 26, 3000],
    [400, 3, 1],
  ] as const) {
    for (let i = 0; i < times; i++)
      await scene.write(leader, ...many(count, "", { value: new Uint8Array(bytes) }));
    index += count * times;
    const [tooOld, seen] = [1000, 999].map(
      (back) => watch(leader, "", { waitIndex: index - back }).seen,
    );
    await scene.until(() => seen?.at(-1) === `set ${index}` || seen?.at(-1) === "IndexCleared");
    assert.deepEqual(tooOld, ["IndexCleared"]);
    assert.deepEqual(
      seen?.slice(0, 1000),
      Array.from({ length: 1000 }, (_, i) => `set ${index - 999 + i}`),
    );
  }
  const rows = new View(leader.kv).count({ start: eventKey(0), end: eventKey(1023) });
  assert.ok(rows <= 1024 / 16 + 3, `${rows} rows`);
});

test("watchers that are far behind catch up over many turns, and miss nothing", async () => {
  const scene = await new V2Scene(1).ready();
  await scene.write(scene.leader, ...many(100, ""));
  const lists = Array.from({ length: 300 }, () => watch(scene.leader, "", { waitIndex: 1 }).seen);
  scene.begin(scene.leader, [set("/meanwhile")]);
  let delivered = 0;
  await scene.until(() => {
    const before = delivered;
    delivered = lists.reduce((sum, seen) => sum + seen.length, 0);
    assert.ok(delivered - before < 2100, `one turn delivered ${delivered - before} events`);
    return delivered >= 300 * 101;
  });
  const expected = Array.from({ length: 101 }, (_, i) => `set ${i + 1}`);
  for (const seen of lists) assert.deepEqual(seen, expected);
});

test("an in-order key gets a suffix if its name is taken", async () => {
  const scene = await new V2Scene(1).ready();
  const named = (end: string): string => `/queue/${"0".repeat(19)}${end}`;
  await scene.write(scene.leader, ...["4", "5", "5-1"].map((end) => set(named(end))));
  assert.deepEqual(await scene.write(scene.leader, append, append, append), ["ok", "ok", "ok"]);
  assert.deepEqual(await scene.paths(), [
    "/queue",
    ...["4", "4-1", "5", "5-1", "5-2", "6"].map(named),
  ]);
});

test("a member warns at its start of v3 keys under the prefix, and not of v2's own", async () => {
  const scene = await new V2Scene(1).ready();
  const warningsAfterRestart = async () => {
    const host = scene.hostOf(scene.leader);
    host.crash();
    host.start();
    await scene.ready();
    return [...scene.w.witness.said].find(([text]) => text.includes("sixteen 0xff"))?.[1] ?? 0;
  };
  await scene.write(scene.leader, set("/d/a", { ttlMs: 1e9 }));
  assert.equal(await warningsAfterRestart(), 0);
  await scene.putRow("\xff".repeat(17), "v3");
  assert.equal(await warningsAfterRestart(), 1);
});

test("equal reads of a large directory wait for the listing under way, and share the next", async () => {
  const scene = await new V2Scene(1).ready();
  await scene.write(scene.leader, ...many(1100, "/d"), set("/d/sub/k"), set("/d/_hidden"));
  const listings: V2Listing[] = [];
  for (const more of [{}, {}, { recursive: true }, { hidden: true }, {}, {}]) {
    scene.leader.v2.get({ path: "/keys/d", ...more }, (result) => {
      assert.ok(result.kind === "listing");
      listings.push(result);
    });
  }
  // Each reader is answered in a turn of its own.
  for (let count = 1; count <= 6; count++) await scene.until(() => listings.length === count);
  assert.deepEqual(
    listings.map((listing) => listings.indexOf(listing)),
    [0, 1, 1, 1, 4, 5],
  );
  const sizes = listings.map(({ children }) => [...children.values()].map(({ length }) => length));
  assert.deepEqual(sizes, [[1101], [1101], [1101], [1101], [1101, 1], [1102]]);
});

test("a row that v2 did not write stops neither expiry nor the search for orphans", async () => {
  const scene = await new V2Scene(1).ready();
  const { leader, w } = scene;
  await scene.write(leader, set("/due", { ttlMs: 2000 }), set("/next", { ttlMs: 2001 }));
  await scene.write(leader, set("/late", { ttlMs: 1e8 }), set("/d/orphan", { ttlMs: 1e9 }));
  await scene.advance(1000);
  for (const key of ["/keys/due", "/keys/late"]) await scene.putRow(nodeKey(key), "v3");
  await scene.until(() => leader.v2.stats.expireCount === 1);
  await scene.write(leader, removeAll("/d"));
  await scene.until(() => new View(leader.kv).count(allExpiries) === 0);
  assert.equal(w.witness.said.get("a v2 key will not expire, because v3 has overwritten it"), 2);
});
