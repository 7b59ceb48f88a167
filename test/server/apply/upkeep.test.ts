import assert from "node:assert/strict";
import { test } from "node:test";
import { createClock } from "../../../src/io/index.ts";
import type { Engine } from "../../../src/ports/index.ts";
import type { Member } from "../../../src/server/index.ts";
import { Measures } from "../../../src/server/measures.ts";
import { openRocksEngine } from "../../../src/storage/backend/index.ts";
import { answer } from "../cluster.ts";
import { memberOptions, memberPorts, put, startMember, tempDir } from "../rig.ts";

const compact = (member: Member, at: number): Promise<unknown> =>
  answer((reply) => member.proposals.compact(at, true, reply));

/** Compacts a history that is not in memory. Resolves to the rows read one by one, and the scans. */
async function compactCold(keys: number, hasRestarted: boolean): Promise<[number, number]> {
  await using dir = await tempDir();
  const options = memberOptions(dir.path, { keysOfTurn: 10, tierBytes: 1, slabBytes: 4096 });
  let gets = 0;
  const openEngine = async (path: string): Promise<Engine> => {
    const engine = await openRocksEngine(path);
    const getMany = engine.getMany.bind(engine);
    engine.getMany = (wanted) => {
      gets += wanted.length;
      return getMany(wanted);
    };
    return engine;
  };
  let member = await startMember(options, memberPorts({ openEngine }));
  const puts = Array.from({ length: 600 }, (_, i) =>
    put(member, `k${i % keys}`, "v".repeat(1000 + i)),
  );
  const revision = Math.max(...(await Promise.all(puts)));
  if (hasRestarted) {
    await member.stop();
    member = await startMember(options, memberPorts({ openEngine }));
  }
  const { backend } = member.state;
  await backend.fence();
  const scanRev = backend.scanRev.bind(backend);
  let scans = 0;
  backend.scanRev = (from, to) => {
    scans++;
    return scanRev(from, to);
  };
  await compact(member, revision);
  const left = (await Array.fromAsync(scanRev({ main: 0, sub: 0 }))).flat();
  const bytes = left.reduce((sum, row) => sum + row.revisionKey.length + row.value.length, 0);
  const { rows, logicalBytes } = backend.meta;
  await member.stop();
  assert.deepEqual([left.length, rows, logicalBytes], [keys, keys, bytes]);
  // One scan is for the hash of the compaction.
  return [gets, scans - 1];
}

test("a compaction of most rows gets their sizes from one scan", async () => {
  assert.deepEqual(await compactCold(20, true), [0, 1]);
});

test("a compaction of few rows reads only those", async () => {
  assert.deepEqual(await compactCold(570, true), [30, 0]);
});

test("a compaction reads no row that was put since the start", async () => {
  assert.deepEqual(await compactCold(20, false), [0, 0]);
});

test("the time of a compaction leaves out the idle time before it", async () => {
  await using dir = await tempDir();
  const clock = createClock();
  const measures = new Measures();
  const hourMs = 3_600_000;
  let skippedMs = 0;
  const took: number[] = [];
  measures.compactionTotalMs.observe = (ms) => void took.push(ms);
  const ports = memberPorts({
    measures,
    clock: { ...clock, nowMs: () => clock.nowMs() + skippedMs },
  });
  const member = await startMember(memberOptions(dir.path), ports);
  await compact(member, await put(member, "k", "first"));
  const at = await put(member, "k", "second");
  skippedMs = hourMs;
  await compact(member, at);
  await member.stop();
  assert.deepEqual(
    took.map((ms) => ms < hourMs),
    [true, true],
  );
});

test("a paced compaction takes small slices, and the engine gets each without delay", async () => {
  await using dir = await tempDir();
  const options = memberOptions(dir.path, {
    compaction: { batch: undefined, sleepMs: undefined },
    writeBehind: { lingerMs: 3_600_000 },
  });
  const batches: number[] = [];
  const openEngine = async (path: string): Promise<Engine> => {
    const engine = await openRocksEngine(path);
    const write = engine.write.bind(engine);
    engine.write = (ops) => {
      const deletes = ops.filter(({ kind }) => kind === "delete").length;
      if (deletes > 0) batches.push(deletes);
      return write(ops);
    };
    return engine;
  };
  // No slice has to wait while this clock stands still.
  const clock = createClock();
  let frozenMs: number | undefined;
  const nowMs = (): number => frozenMs ?? clock.nowMs();
  const member = await startMember(
    options,
    memberPorts({ openEngine, clock: { ...clock, nowMs } }),
  );
  const puts = Array.from({ length: 1000 }, () => put(member, "k", "v"));
  const revision = Math.max(...(await Promise.all(puts)));
  frozenMs = nowMs();
  await compact(member, revision);
  const [first = 0] = batches;
  frozenMs = undefined;
  await member.stop();
  assert.ok(first > 0 && first <= 500, `the engine has got ${first} deletes`);
});
