// The life and the number of holds, with a manual clock and real files.

import assert from "node:assert/strict";
import { mkdirSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { test } from "node:test";
import { createDisk } from "../../../src/io/index.ts";
import { Holds, heldHistories } from "../../../src/server/archive/holds.ts";
import { KeptLog } from "../../../src/server/snapshots/kept-log.ts";
import { readPast } from "../../../src/storage/snapshot/index.ts";
import { ManualClock } from "../../operator/runtime/manual-clock.ts";
import { silent, tempDir } from "../rig.ts";

const hourMs = 3_600_000;
const marker = 1000;
const filesIn = (snapDir: string): string[] => heldHistories(readdirSync(snapDir)).sort();
const pastIn = (snapDir: string): Promise<string[]> =>
  readPast({ disk: createDisk(), logger: silent }, snapDir, readdirSync(snapDir));

/** As after a start on this folder. */
function open(snapDir: string) {
  const clock = new ManualClock();
  const holds = new Holds({
    clock,
    disk: createDisk(),
    logger: silent,
    snapDir,
    found: filesIn(snapDir),
    past: [],
    logBegin: () => 0,
    bytesFrom: () => 1,
    allowedBytes: () => 1,
  });
  const pass = async (ms: number): Promise<void> => {
    clock.advance(ms);
    holds.check(marker);
    await holds.idle();
  };
  return { holds, pass };
}

test("a hold ends 6 hours after its last renewal, or after the start that found it", async () => {
  await using dir = await tempDir();
  const { holds, pass } = open(dir.path);
  await holds.renew("left", 10, true);
  await holds.renew("renewed", 20, true);
  await pass(6 * hourMs);
  assert.deepEqual([holds.floor(), filesIn(dir.path)], [9, ["left", "renewed"]]);
  await holds.renew("renewed", 30, false);
  await pass(1);
  assert.deepEqual([holds.floor(), filesIn(dir.path)], [29, ["renewed"]]);
  assert.deepEqual(await pastIn(dir.path), ["left"]);

  const next = open(dir.path);
  await next.pass(6 * hourMs);
  assert.equal(next.holds.floor(), 0);
  await next.pass(1);
  assert.deepEqual([next.holds.isEmpty, filesIn(dir.path)], [true, []]);
});

test("a ninth history takes no hold from a running archiver, but replaces an abandoned one", async () => {
  await using dir = await tempDir();
  const { holds, pass } = open(dir.path);
  const eight = [..."abcdefgh"];
  for (const id of eight) await holds.renew(id, 10, true);
  await assert.rejects(holds.renew("ninth", 5, true), { code: "TooManyHistories" });
  assert.deepEqual([holds.floor(), filesIn(dir.path)], [9, eight]);

  await pass(61_000);
  const running = eight.filter((id) => id !== "c");
  for (const id of running) await holds.renew(id, 10, false);
  await holds.renew("ninth", 5, true);
  assert.deepEqual(filesIn(dir.path), [...running, "ninth"]);
  assert.deepEqual(await pastIn(dir.path), ["c"]);
});

test("a disk that was full long ago does not end a later hold", async () => {
  await using dir = await tempDir();
  const clock = new ManualClock();
  let freeBytes = 0;
  const common = { clock, logger: silent, bytesFrom: () => 100 };
  const keptLog = new KeptLog({
    ...common,
    status: () => assert.fail(),
    isLeader: () => false,
    hasPeers: () => false,
    indexWithin: () => 0,
    recentBytes: 0,
    catchupEntries: 0,
    stateBytes: () => 0,
    freeBytes: async () => freeBytes,
  });
  const holds = new Holds({
    ...common,
    disk: createDisk(),
    snapDir: dir.path,
    found: [],
    past: [],
    logBegin: () => 0,
    allowedBytes: (kept) => keptLog.allowedForArchiver(kept),
  });
  const tick = async (marker: number): Promise<void> => {
    clock.advance(1000);
    holds.check(marker);
    await holds.idle();
  };
  await holds.renew("first", 10, true);
  await tick(20);
  await tick(20);
  assert.deepEqual([holds.histories, holds.past], [[], ["first"]]);

  freeBytes = 1e9;
  await holds.renew("second", 30, true);
  await tick(20);
  await tick(40);
  assert.deepEqual(holds.histories, ["second"]);
});

test("the past has the 16 nearest confirmed holds that were lost, and none that was released", async () => {
  await using dir = await tempDir();
  const { holds } = open(dir.path);
  const ids = Array.from({ length: 20 }, (_, i) => `h${i}`);
  for (const id of [...ids, "h10", "unconfirmed"]) {
    await holds.renew(id, 10, id !== "unconfirmed");
    await holds.lose(id);
  }
  await holds.renew("released", 10, true);
  await holds.release("released");
  const others = ids.slice(4).filter((id) => id !== "h10");
  assert.deepEqual(await pastIn(dir.path), ["h10", ...others.reverse()]);
});

test("a hold's file stays until the past is stored, and a damaged past is read as far as it goes", async () => {
  await using dir = await tempDir();
  const path = `${dir.path}/quoin-past`;
  const { holds } = open(dir.path);
  await holds.renew("h", 10, true);
  mkdirSync(path);
  await assert.rejects(holds.lose("h"));
  assert.deepEqual([filesIn(dir.path), await pastIn(dir.path)], [["h"], []]);
  rmSync(path, { recursive: true });
  await holds.renew("next", 10, true);
  assert.deepEqual([filesIn(dir.path), await pastIn(dir.path)], [["next"], ["h"]]);
  writeFileSync(path, "a\n\0\0,\nb\ncut-o");
  assert.deepEqual(await pastIn(dir.path), ["a", "b"]);
});
