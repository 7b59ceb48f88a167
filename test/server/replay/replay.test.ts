// Replays recorded histories, and compares them with what the member held.

import assert from "node:assert/strict";
import fs from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";
import { seededRandom } from "../../../rigs/random.ts";
import { until } from "../../../rigs/until.ts";
import type { Engine } from "../../../src/ports/index.ts";
import { packEntries, type quoinpb, rpcpb, unpackEntries } from "../../../src/proto/index.ts";
import { Replay, type ReplayOptions } from "../../../src/server/index.ts";
import { openRocksEngine } from "../../../src/storage/backend/index.ts";
import { tempDir } from "../rig.ts";
import {
  assertAt,
  batchOf,
  compactionOf,
  contentOf,
  load,
  type Moment,
  putOf,
  type Recording,
  RowCounter,
  record,
  replayOptions,
  replayTo,
  streamOf,
} from "./rig.ts";

const folder = await tempDir();
after(() => folder[Symbol.asyncDispose]());
const seeds = [1, 2, 3];
const logs = await Promise.all(
  seeds.map((seed) => record(join(folder.path, `${seed}`), seed, 400)),
);
const log = logs[0] as Recording;
const [first, middle, last] = [0, log.moments.length >> 1, -1].map((i) => log.moments.at(i)) as [
  Moment,
  Moment,
  Moment,
];
let dirs = 0;
const newDir = (): string => join(folder.path, `replay-${dirs++}`);

for (const [n, log] of logs.entries()) {
  const { moments } = log;

  test(`seed ${seeds[n]}: a replay from any base passes through the member's states`, async () => {
    const random = seededRandom(n);
    for (const from of [0, random.below(moments.length), random.below(moments.length)]) {
      const options = replayOptions(newDir());
      let replay = await load(moments[from] as Moment, options);
      for (const moment of moments.slice(from)) {
        await replayTo(replay, log, { index: moment.index });
        await assertAt(replay, moment);
        if (random.below(2) === 0) continue;
        // Afterwards no value is in memory.
        await replay.close();
        replay = (await Replay.open(options)) as Replay;
      }
      await replay.close();
    }
  });

  test(`seed ${seeds[n]}: a target revision stops right after the entry that made it`, async () => {
    await using replay = await load(moments[0] as Moment, replayOptions(newDir()));
    const random = seededRandom(n);
    for (let revision = 2; revision <= (moments.at(-1) as Moment).revision; revision++) {
      const moment = moments.find((m) => m.revision === revision);
      if (moment === undefined && random.below(5) > 0) continue;
      await replayTo(replay, log, { revision });
      assert.deepEqual(replay.position, { index: log.indexOf.get(revision), term: 2, revision });
      if (moment) assert.deepEqual((await contentOf(replay.state))["keys"], moment.content["keys"]);
    }
  });
}

test("the histories have what a replay must keep", () => {
  const moments = logs.flatMap((log) => log.moments);
  const has = (kind: string, text = ""): boolean =>
    moments.some((m) => m.content[kind]?.some((row) => row.includes(text)));
  for (const kind of ["lease", "alarm", "authUsers", "authRoles"]) assert.ok(has(kind), kind);
  assert.ok(has("auth", `${Buffer.from("authEnabled").toString("hex")} 01`), "authentication");
  assert.ok(has("keys", "ff".repeat(16)), "v2");
  assert.ok(has("keys", Buffer.from("many/59").toString("hex")), "a large transaction");
  assert.ok(
    moments.some((m) => m.compactRevision > 0),
    "a compaction",
  );
});

test("a write is refused or allowed by its token's revision, also after a resume", async () => {
  const options = replayOptions(newDir());
  // The store begins at revision 1, and each of the two changes of root raises it.
  const by = (authRevision: number, request: ReturnType<typeof putOf>) => ({
    ...request,
    header: rpcpb.newRequestHeader({ username: "root", authRevision }),
  });
  const batch = batchOf(first.index + 1, [
    { authUserAdd: rpcpb.newAuthUserAddRequest({ name: "root" }) },
    { authUserGrantRole: { user: "root", role: "root" } },
    { authEnable: {} },
    putOf("anonymous"),
    by(2, putOf("old")),
    by(3, putOf("current")),
    by(3, { authRoleAdd: { name: "r" } }),
    by(3, putOf("outdated")),
    by(4, putOf("renewed")),
  ]);
  await using before = await load(first, options);
  await before.apply(batch, { index: first.index + 7 });
  await before.close();
  await using replay = (await Replay.open(options)) as Replay;
  await replay.apply(batch);
  const keys = (await contentOf(replay.state))["keys"]?.map((row) => row.split(",")[0] ?? "");
  assert.deepEqual(
    keys?.map((key) => Buffer.from(key, "hex").toString()),
    ["current", "renewed"],
  );
});

test("a hole or a target in the past is refused, and the replay goes on", async () => {
  await using replay = await load(first, replayOptions(newDir()));
  await assert.rejects(replay.apply(log.batches.at(-1) as quoinpb.LogBatch), { code: "hole" });
  await replayTo(replay, log, { index: middle.index });
  await assert.rejects(replayTo(replay, log, { index: middle.index - 1 }), { code: "passed" });
  await assert.rejects(replayTo(replay, log, { revision: middle.revision - 1 }), {
    code: "passed",
  });
  await replayTo(replay, log, { index: last.index });
  await assertAt(replay, last);
});

const differences: Record<string, (batch: quoinpb.LogBatch) => quoinpb.LogBatch> = {
  revision: (batch) => ({ ...batch, marks: batch.marks.map((m) => ({ ...m, revision: 1e6 })) }),
  term: (batch) => ({
    ...batch,
    entries: packEntries(unpackEntries(batch).map((e) => ({ ...e, term: 7 }))),
  }),
};

for (const [what, change] of Object.entries(differences)) {
  test(`a log with another ${what} ends the replay for good`, async () => {
    const options = replayOptions(newDir());
    await using replay = await load(middle, options);
    const batch = log.batches.findLast((b) => b.firstIndex <= middle.index) as quoinpb.LogBatch;
    await assert.rejects(replay.apply(change(batch)), {
      code: "diverged",
      message: new RegExp(what),
    });
    await assert.rejects(replay.apply(batch), { code: "diverged" });
    await assert.rejects(replay.checkpoint(), { code: "diverged" });
    await replay.close();
    assert.equal(await Replay.open(options), undefined);
  });
}

test("an entry that cannot be applied is never skipped", async () => {
  const options = replayOptions(newDir());
  const index = first.index + 1;
  const batch = {
    ...batchOf(index, []),
    entries: packEntries([{ index, term: 2, data: Buffer.of(0xff) }]),
  };
  await using replay = await load(first, options);
  await assert.rejects(replay.apply(batch), {
    message: new RegExp(`apply .*entry ${index}`),
  });
  await replay.close();
  await using again = (await Replay.open(options)) as Replay;
  await assertAt(again, first);
});

test("a load that fails leaves nothing, also of an earlier replay", async () => {
  const options = replayOptions(newDir());
  const base = { ...options, path: "base" };
  const cut = streamOf(last.snapshot.subarray(0, last.snapshot.length >> 1));
  await (await load(first, options)).close();
  await assert.rejects(Replay.load({ ...base, stream: cut }), { code: "corrupt" });
  assert.equal(fs.existsSync(options.dir), false);
  const tooLarge = { ...base, stream: streamOf(last.snapshot), memoryBytes: 1 };
  await assert.rejects(Replay.load(tooLarge), { code: "memory" });
  assert.equal(await Replay.open(options), undefined);
});

test("a replay resumes with its note, and reads only the rows after the index's checkpoint", async () => {
  const counter = new RowCounter();
  const options = replayOptions(newDir(), { checkpointRows: 50, openEngine: counter.openEngine });
  const replay = await load(first, options);
  assert.equal(replay.note, "loaded");
  const puts = Array.from({ length: 103 }, (_, i) => putOf(`k${i}`));
  const batch = batchOf(first.index + 1, puts);
  await replay.apply(batch, { revision: 101 });
  await until("the checkpoint", () => fs.existsSync(join(options.dir, "db/quoin-index")));
  await replay.apply(batch);
  await replay.checkpoint("later");
  await replay.close();
  await using again = (await Replay.open(options)) as Replay;
  assert.deepEqual([again.note, again.position, counter.rows], ["later", replay.position, 3]);
  assert.equal(again.state.kv.keyCount, 103);
});

test("an engine that has lost durable entries is not resumed", async () => {
  const options = replayOptions(newDir());
  await (await load(middle, options)).close();
  fs.rmSync(join(options.dir, "db"), { recursive: true });
  assert.equal(await Replay.open(options), undefined);
});

test("the history stays bounded while entries come without a pause", async () => {
  await using replay = await load(first, replayOptions(newDir()));
  for (let round = 0; round < 30; round++) {
    const { index, revision } = replay.position;
    const puts = Array.from({ length: 200 }, (_, i) => putOf(`k${i % 20}`));
    await replay.apply(batchOf(index + 1, [...puts, compactionOf(revision + 200)]));
  }
  const rows = (await Array.fromAsync(replay.state.backend.scanRev({ main: 0, sub: 0 }))).flat();
  assert.ok(rows.length <= 3 * 200 + 20, `${rows.length} rows`);
});

/**
 * Options with an engine whose writes wait until `gate` settles. The applier looks at the engine only
 * between turns, so the turns are short enough that `largePuts` takes several on any machine.
 */
function gated(gate: () => Promise<void>): ReplayOptions {
  const openEngine = async (dir: string): Promise<Engine> => {
    const engine = await openRocksEngine(dir);
    const write = engine.write.bind(engine);
    engine.write = (ops) => gate().then(() => write(ops));
    return engine;
  };
  return replayOptions(newDir(), { openEngine, keysOfTurn: 1 });
}

const largePuts = batchOf(
  first.index + 1,
  Array.from({ length: 40 }, (_, i) => putOf(`k${i}`, "x".repeat(1 << 20))),
);

test("applying waits for a slow engine, and the signal ends that wait", async () => {
  const stop = new AbortController();
  const open = Promise.withResolvers<void>();
  let gate = Promise.resolve();
  const options = gated(() => gate);
  const replay = await load(first, { ...options, signal: stop.signal });
  gate = open.promise;
  const applying = replay.apply(largePuts);
  await until("the limit of unwritten rows", () => replay.position.revision > 16);
  stop.abort(new Error("stopped"));
  await assert.rejects(applying, { message: "stopped" });
  assert.ok(replay.position.revision < 41);
  open.resolve();
  await replay.close();
  await using again = (await Replay.open(options)) as Replay;
  assert.deepEqual(again.position, replay.position);
  await again.apply(largePuts);
  assert.equal(again.state.kv.keyCount, 40);
});

test("a failed write ends the replay", async () => {
  let gate = (): Promise<void> => Promise.resolve();
  const options = gated(() => gate());
  const replay = await load(first, options);
  gate = () => Promise.reject(new Error("the disk broke"));
  await assert.rejects(replay.apply(largePuts), { message: "the disk broke" });
  await assert.rejects(replay.close(), { message: "the disk broke" });
  await using again = (await Replay.open(options)) as Replay;
  await assertAt(again, first);
});
