import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { root } from "../../rigs/checkout.ts";
import { restoreReport } from "../backup-report.ts";
import { chart } from "../chart.ts";
import { linesOf, partOf, withPart } from "../markdown.ts";
import { fullSizes, type Row, rows } from "../matrix.ts";
import { ratesTable } from "../rates-table.ts";
import {
  coldRound,
  compare,
  label,
  type Measurement,
  type Run,
  report,
  type Sample,
} from "../report.ts";
import { headlineTable, summaryFiles } from "../summary.ts";

const row = (name: string, over: Partial<Row> = {}): Row => ({
  name,
  workload: "put",
  clients: 1,
  conns: 1,
  flags: () => [],
  members: [1],
  ...over,
});

const measured = (rate: number, cpu: number, over: Partial<Measurement> = {}): Measurement => ({
  rate,
  ops: rate,
  seconds: 1,
  errors: 0,
  p50Ms: 1,
  p99Ms: 2,
  p999Ms: 3,
  cpuMicrosPerOp: cpu,
  stolenShare: 0,
  ...over,
});

function runOf(samples: readonly Sample[]): Run {
  const about = {
    when: "2026-11-22T23:15:00.000Z",
    a: "etcd",
    b: "quoin",
    versions: ["etcd 3.7.4"],
    machine: "2 x CPU & <co>",
    cores: 2,
    disk: "ext4 /dev/vda",
    loadBefore: 0.1,
    sizes: fullSizes,
    seconds: 4,
    rounds: 2,
  };
  return { about, samples };
}

const pair = (name: string, a: Measurement, b: Measurement, round = 1): Sample[] => [
  { program: "A", round, members: 1, name, result: a },
  { program: "B", round, members: 1, name, result: b },
];

test("compare() gives ours by etcd's, over all rounds and of the extreme ones", () => {
  const samples = [
    ...pair("put", measured(100, 50), measured(200, 10, { ownCpuMicrosPerOp: 200 })),
    ...pair("put", measured(100, 50), measured(400, 10, { ownCpuMicrosPerOp: 300 }), 2),
  ];
  const [c, ...others] = compare(runOf(samples), [row("put"), row("never run")]);
  assert.deepEqual(others, []);
  assert.equal(c?.rate, 3);
  assert.deepEqual(c?.rateSpan, [2, 4]);
  assert.equal(c?.cpu, 0.2);
  assert.equal(c?.verdict, "no aim");
  assert.equal(c?.ceiling, 80); // 2 cores at 250 us are 8000 a second
});

test("compare() holds a row to its rate and its CPU", () => {
  const aim = { rate: 2, cpu: 0.25 };
  const verdict = (rate: number, cpu: number): string | undefined =>
    compare(runOf(pair("put", measured(100, 100), measured(rate, cpu))), [row("put", { aim })])[0]
      ?.verdict;
  assert.equal(verdict(200, 25), "holds");
  assert.equal(verdict(199, 25), "falls short");
  assert.equal(verdict(200, 26), "falls short");
});

test("compare() lets no row hold that failed or answered with errors", () => {
  const aim = { rate: 1 };
  const failed = pair("put", measured(1, 1), measured(9, 1));
  failed.push({ program: "B", round: 2, members: 1, name: "put", failure: "wrong answer" });
  const [a] = compare(runOf(failed), [row("put", { aim })]);
  assert.equal(a?.verdict, "failed");
  assert.deepEqual(a?.failures, ["quoin: wrong answer"]);
  const erring = pair("put", measured(1, 1), measured(9, 1, { errors: 1 }));
  assert.equal(compare(runOf(erring), [row("put", { aim })])[0]?.verdict, "failed");
});

test("the report shows each verdict, and no aim holds with a higher p99", () => {
  const listed = [
    row("slow", { aim: { rate: 2 } }),
    row("fast", { aim: { rate: 2 } }),
    row("fast but late", { aim: { rate: 2 } }),
  ];
  const run = runOf([
    ...pair("slow", measured(100, 10), measured(150, 10)),
    ...pair("fast", measured(100, 10), measured(250, 10)),
    ...pair("fast but late", measured(100, 10), measured(250, 10, { p99Ms: 3 })),
  ]);
  const text = report(run, listed);
  assert.match(text, /slow, 1 member +etcd +100/);
  assert.deepEqual(text.match(/falls short|holds|p99 is higher/g), [
    "falls short",
    "holds",
    "p99 is higher",
  ]);
});

test("ratesTable() has both programs' rates, and no figure of a row with errors", () => {
  const run = runOf([
    ...pair("slow", measured(100, 10), measured(150, 10)),
    ...pair("erring", measured(100, 10), measured(250, 10, { errors: 1 })),
  ]);
  const text = ratesTable(run, [row("slow", { aim: { rate: 2 } }), row("erring")]);
  assert.match(
    text,
    /^\| slow \| 1 \| 100.0 \| 150.0 \| \*\*1.50x\*\* \| 1.00x \| 1.00x \| - \| - \/ - \|$/m,
  );
  assert.match(text, /^\| erring \| 1( \| failed)+ \|$/m);
});

test("cold windows and further builds stay out of a row's figures", () => {
  const run = runOf([
    ...pair("put", measured(50, 1), measured(50, 1), coldRound),
    ...pair("put", measured(100, 1), measured(300, 1)),
    { program: "abc123", round: 1, members: 1, name: "put", result: measured(200, 1) },
  ]);
  assert.deepEqual(
    compare(run, [row("put", { aim: { rate: 3 } })]).map((c) => [c.name, c.rate, c.verdict]),
    [
      ["put", 3, "holds"],
      ["put (abc123)", 2, "falls short"],
      ["put (cold)", 1, "no aim"],
    ],
  );
  const recorded = linesOf(ratesTable(run, [row("put")])).map(([name]) => name);
  assert.deepEqual(recorded, ["workload", "put", "put (cold)"]);
});

test("one member can have an aim of its own, with a lower p99", () => {
  const listed = [row("put", { aim: { rate: 9 }, aimAlone: { rate: 1, p99: 0.7 } })];
  const verdict = (p99Ms: number): string | undefined =>
    compare(runOf(pair("put", measured(1, 1), measured(1, 1, { p99Ms }))), listed)[0]?.verdict;
  assert.deepEqual([1.4, 1.5].map(verdict), ["holds", "falls short"]);
});

test("a bar has the label of the place on the axis at which it ends", () => {
  const svg = chart("", "", [{ name: "", note: "", rate: 8, cpu: 0.25, p99: 2 }]);
  const bars = [...svg.matchAll(/<rect x="(.*?)".* width="(.*?)".*\n.*: (.*)</g)];
  assert.deepEqual(
    bars.map((bar) => bar[3]),
    ["8x better", "4x better", "2x worse"],
  );
  for (const [, from, width, place = ""] of bars) {
    const end = Number(from) + (place.endsWith("better") ? Number(width) : 0);
    assert.match(svg, new RegExp(`<text x="${end.toFixed(1)}".*>${place}<`));
  }
});

test("withPart() replaces what is between the markers and nothing else", () => {
  const page = "a\n<!-- results: begin -->\nold\n<!-- results: end -->\nb\n";
  const once = withPart(page, "results", "new");
  assert.equal(once, "a\n<!-- results: begin -->\n\nnew\n\n<!-- results: end -->\nb\n");
  assert.equal(withPart(once, "results", "new"), once);
  assert.throws(() => withPart(page, "figures", "new"), /has no lines/);
});

test("chart() is well formed whatever a ratio is", () => {
  const run = runOf([
    ...pair("a < b & c", measured(100, 10), measured(1e6, 0)),
    ...pair("nothing", measured(0, 0), measured(0, 0)),
  ]);
  const list = compare(run, [row("a < b & c"), row("nothing")]).map((c) => ({
    ...c,
    note: "",
  }));
  const svg = chart("one", run.about.machine, list);
  assert.doesNotMatch(svg, /NaN|Infinity/);
  assert.match(svg, /a &lt; b &amp; c/);
  assert.match(svg, /2 x CPU &amp; &lt;co&gt;/);
});

test("rows have names of their own and run somewhere", () => {
  const labels = rows.flatMap((r) => r.members.map((members) => label(r.name, members)));
  assert.equal(new Set(labels).size, labels.length);
  for (const r of rows) assert.ok(r.members.length > 0, r.name);
});

const read = (path: string): string => readFileSync(join(root, path), "utf8");
const results = read("bench/RESULTS.md");

test("the manual's tables and chart are made from bench/RESULTS.md", () => {
  for (const [path, text] of Object.entries(summaryFiles(results))) {
    assert.ok(read(path) === text, `${path} is out of date: npm run bench -- summary`);
  }
});

test("no table of bench/RESULTS.md has another commit, a threshold or a verdict", () => {
  const cells = linesOf(results).flat();
  const foreign = /\b(?=\d*[a-f])[\da-f]{7,}\b|threshold|verdict/;
  assert.deepEqual(
    cells.filter((cell) => foreign.test(cell)),
    [],
  );
});

test("the README's figures are made from bench/RESULTS.md", () => {
  assert.equal(partOf(read("README.md"), "figures").trim(), headlineTable(results));
  const line = "| hung disk: leader | Go, all endpoints | 3 (1–4) / 71 (69–75) better |";
  const changed = results.replace(/^\| hung disk: leader .*$/m, line);
  assert.match(headlineTable(changed), /disk hangs.* \| 71 \| 3 \|/);
});

test("a new run's rates reach the manual's tables and chart", () => {
  const samples = rows
    .flatMap(({ name }) => pair(name, measured(1000, 10), measured(4321, 5)))
    .flatMap((sample) => ([1, 3] as const).map((members) => ({ ...sample, members })));
  const files = summaryFiles(withPart(results, "rates", ratesTable(runOf(samples), rows)));
  assert.match(files["docs/performance.md"] ?? "", /\| put, 1 client \| 1,000 \| 4,320 \|/);
  assert.doesNotMatch(files["docs/performance.md"] ?? "", /\| put of 1 MiB/);
  assert.equal(files["docs/performance.svg"]?.match(/rate: 4.3x better/g)?.length, 5);
});

test("a new run's restore reaches the manual", () => {
  const samples = ["etcd", "quoin"].map((program, i) => {
    const m = { seconds: 1 + i, cpuSeconds: 0, peakBytes: 0, anonymousBytes: 0 };
    const puts = { perSecond: 0, p99Ms: 0 };
    const measured = { status: m, restore: m, boot: m, save: m, member: m };
    return {
      program,
      ...measured,
      hashSeconds: 1,
      join: { promotedSeconds: 1, servesSeconds: 1 },
      puts,
      savedBytes: 0,
    };
  });
  const about = { setup: "", keys: 5000, valueBytes: 9, fileBytes: 0, writers: 0, rounds: 1 };
  const files = summaryFiles(withPart(results, "restore", restoreReport([{ about, samples }])));
  assert.match(files["docs/performance.md"] ?? "", /5,000 keys of 9 bytes.* \| 2.0 s \| 4.0 s \|/);
});

test("a new run's heavy operation reaches the manual, with etcd's time first", () => {
  const line = "| compaction of 800,000 rows | - | - | - | 2000 / 1000 |";
  const files = summaryFiles(results.replace(/^\| compaction of 800,000 .*$/m, line));
  assert.match(files["docs/performance.md"] ?? "", /800,000 rows \| 1.0 s \| 2.0 s/);
});

test("the manual takes no figure from a row that failed or is missing", () => {
  const row = /^\| compaction of 800,000 .*$/m;
  for (const line of [
    "",
    "| compaction of 800,000 rows | 1 / 1 | 1 / 1 | 1 / 1 | failed / 117 |",
  ]) {
    assert.throws(() => summaryFiles(results.replace(row, line)), /no "the operation" for "comp/);
  }
});
