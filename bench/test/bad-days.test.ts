// The counts and verdicts of the benchmark of bad days, from made-up sightings.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { root } from "../../rigs/checkout.ts";
import { type Counts, countsOf, type Outcome, putTimesOf } from "../bad-days/figures.ts";
import { reportOf } from "../bad-days/report.ts";
import { rows } from "../bad-days/rows.ts";
import { cellOf, linesOf, partOf } from "../markdown.ts";
import type { Sighting } from "../sick/figures.ts";

const row = rows.find(({ name }) => name === "hung disk: follower")!;
const well: Counts = { failedRequests: 0, lostLeases: 0, staleWatches: 0, recoverySeconds: 0 };
const calm: Outcome = {
  counts: { one: well },
  endedMembers: 0,
  longestPutSeconds: 0,
  putP99Ms: 0,
  evidence: "",
  idleShare: 1,
  errors: {},
};

/** Of the clients 3 to 5, with a trouble from second 10 to second 30. */
const count = (...sightings: Sighting[]): Counts =>
  countsOf(sightings, row.traffic, "one", { fromMs: 10_000, toMs: 30_000 }, 50_000);
const saw = (
  kind: Sighting["kind"],
  client: number,
  atMs: number,
  more: Partial<Sighting> = {},
): Sighting => ({ kind, client, atMs, tookMs: 0, revision: 0, ...more });

test("failures and lost leases count for the kind of their client, from the trouble on", () => {
  const failure = { error: "timed out", tookMs: 5000 };
  const own = [
    saw("put", 3, 20_000, failure),
    saw("get", 5, 34_000, failure),
    saw("lost", 4, 21_000),
  ];
  const others = [
    saw("put", 3, 9000, failure),
    saw("put", 2, 20_000, failure),
    saw("lost", 6, 21_000),
  ];
  assert.deepEqual(count(...own, ...others), { ...well, failedRequests: 2, lostLeases: 1 });
  assert.throws(() => count(...others), /no request/);
});

test("a watch is stale if the event of another client's put is late or missing", () => {
  const revision = { revision: 7 };
  const timely = [saw("put", 3, 20_000, revision), saw("event", 3, 24_000, revision)];
  const stale = [saw("event", 4, 26_000, revision), saw("get", 5, 20_000)];
  assert.deepEqual(count(...timely, ...stale), { ...well, staleWatches: 2 });
});

test("the recovery lasts until the last failure, slow answer or late event", () => {
  const recovery = (...sightings: Sighting[]): number =>
    count(...sightings, saw("get", 3, 45_000)).recoverySeconds;
  assert.equal(recovery(saw("get", 3, 32_000, { error: "refused" })), 2);
  assert.equal(recovery(saw("get", 3, 35_000, { tookMs: 1500 })), 3.5);
  assert.equal(
    recovery(saw("put", 3, 34_000, { revision: 7 }), saw("event", 3, 36_000, { revision: 7 })),
    4,
  );
});

test("a cell has a verdict only beyond the spread, and only with all its runs", () => {
  const runs = (failures: (number | undefined)[]): (Outcome | undefined)[] =>
    failures.map((failedRequests) =>
      failedRequests === undefined
        ? undefined
        : { ...calm, counts: { all: { ...well, failedRequests } } },
    );
  const cell = (quoin: (number | undefined)[], etcd: number[]): string | undefined =>
    linesOf(reportOf([{ row, quoin: runs(quoin), etcd: runs(etcd) }]).text)[1]?.[2];
  assert.equal(cell([10, 4, 9], [3, 3, 3]), "9 (4–10) / 3 **worse**");
  assert.equal(cell([10, 4, 9], [0, 4, 1]), "9 (4–10) / 1 (0–4)");
  assert.equal(cell([0, 0, 0], [2, 1, 1]), "0 / 1 (1–2) better");
  assert.equal(cell([0, undefined, 0], [1, 1, 1]), "no result / 1");
});

test("the longest put is one from the trouble on, and a failed one counts with the timeout", () => {
  const longest = (...sightings: Sighting[]): number =>
    putTimesOf(sightings, row.traffic, { fromMs: 10_000, toMs: 30_000 }).longestPutSeconds;
  const others = [saw("put", 0, 9000, { tookMs: 3000 }), saw("get", 0, 20_000, { tookMs: 3000 })];
  assert.equal(longest(...others, saw("put", 8, 31_000, { tookMs: 1234 })), 1.2);
  assert.equal(longest(saw("put", 0, 20_000, { error: "refused" })), 5);
});

test("within limits, a member that ends and a long put count against their store", () => {
  const limited = rows.find(({ name }) => name === "disk of 10 MB/s: only member")!;
  const { text, cells } = reportOf([
    {
      row: limited,
      quoin: [{ ...calm, longestPutSeconds: 3 }],
      etcd: [{ ...calm, endedMembers: 1 }],
    },
  ]);
  const second = text.split("\n\n").at(-1)!;
  assert.equal(cellOf(second, [limited.name], "ended members"), "0 / 1 better");
  assert.equal(cellOf(second, [limited.name], "longest put, s"), "3 / 0 **worse**");
  assert.deepEqual(cells, { better: 1, same: 4, worse: 1, unknown: 0 });
});

test("a row with many puts compares their p99", () => {
  const busy = rows.find(({ name }) => name.startsWith("disk of 20 MB/s"))!;
  const puts = Array.from({ length: 200 }, (_, i) => saw("put", 0, 20_000, { tookMs: 200 - i }));
  const times = putTimesOf(puts, busy.traffic, { fromMs: 10_000, toMs: 30_000 });
  const { text } = reportOf([{ row: busy, quoin: [{ ...calm, ...times }], etcd: [calm] }]);
  const second = text.split("\n\n").at(-1)!;
  assert.equal(cellOf(second, [busy.name], "p99 of puts, ms"), "198 / 0 **worse**");
});

test("each row has its own name, and the results have a place for the table", () => {
  assert.equal(new Set(rows.map(({ name }) => name)).size, rows.length);
  assert.ok(partOf(readFileSync(join(root, "bench/RESULTS.md"), "utf8"), "bad-days"));
});
