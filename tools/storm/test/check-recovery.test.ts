// The storm's checks of a recovered cluster, and of the history that begins after it.

import assert from "node:assert/strict";
import { test } from "node:test";
import { checkOperations } from "../check-operations.ts";
import { checkBump, checkCounters, checkRows } from "../check-recovery.ts";
import { type History, newHistory, type Row } from "../history.ts";
import { timelineOf } from "../timeline.ts";
import {
  a1,
  a2,
  answered,
  b1,
  events,
  finding,
  getAll,
  put,
  row,
  watchOfAll,
  written,
} from "./histories.ts";

test("a missing, an extra and a changed row are findings", () => {
  checkRows([a2, b1], [a2, b1]);
  for (const found of [[a2], [a2, b1, row("c", "v9", 4)], [a1, b1]]) {
    assert.throws(() => checkRows([a2, b1], found), finding(/recovery: .*other keys/));
  }
});

test("a counter has its last known version, or the next one", () => {
  const known = new Map([["a", 5]]);
  const at = (version: number): Row[] => [row("a", "v1", 9, { version })];
  checkCounters(known, at(5));
  checkCounters(known, at(6));
  assert.throws(() => checkCounters(known, at(3)), finding(/: 2 acknowledged writes were lost/));
  assert.throws(() => checkCounters(known, []), finding(/: 5 acknowledged writes were lost/));
  assert.throws(() => checkCounters(known, at(7)), finding(/applied twice/));
});

test("a bump counts from the last revision that was kept", () => {
  checkBump(70, 1000, 1070);
  assert.throws(() => checkBump(70, 1000, 1069), finding(/revision 70 was bumped by 1000/));
});

test("a history can begin at a later revision", () => {
  const start = 1_000_000;
  const first = row("a", "v1", start + 1);
  const history: History = {
    ...newHistory(start),
    operations: [
      answered(10, { steps: [getAll] }, start, [[]]),
      answered(20, { steps: [put(first)] }, start + 1, [[]]),
    ],
    recorded: [watchOfAll(start + 1, events(written(first)))],
  };
  const timeline = timelineOf(history.recorded, start);
  assert.deepEqual(
    checkOperations(history, timeline).map(({ revision }) => revision),
    [1, 2],
  );
  const unexplained = { ...history, operations: [] };
  assert.throws(() => checkOperations(unexplained, timeline), finding(/no request explains/));
  for (const wrongStart of [start - 1, start + 1]) {
    assert.throws(() => timelineOf(history.recorded, wrongStart), finding(/consecutive revisions/));
  }
});
