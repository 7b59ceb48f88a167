// Makes the figures of docs/performance.md and of the README from the tables of bench/RESULTS.md.
//
//   npm run bench -- summary

import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "../rigs/checkout.ts";
import { type ChartRow, chart } from "./chart.ts";
import { cellOf, linesOf, partOf, rounded, table, withPart, writePart } from "./markdown.ts";

const resultsPage = "bench/RESULTS.md";
const summaryPage = "docs/performance.md";

/** Workloads on three members. The chart leaves out the further ones. */
const charted = [
  "TLS: put, 1000 clients",
  "TLS: linearizable get, 1000 clients",
  "TLS: Kubernetes write, 1000 clients",
  "list of 10k keys",
  "watch fan-out to 10k",
];
const further = [
  "TLS, separate HTTP port: put, 1000 clients",
  "TLS, separate HTTP port: linearizable get, 1000 clients",
  "put, 1000 clients",
  "put, 1 client",
];
const programs = ["etcd", "quoin"];

const read = (page: string): string => readFileSync(join(root, page), "utf8");

/** The numbers in a cell of a part's table. `keys` are the first cells of its line. */
type Figures = (part: string, keys: readonly string[], column: string) => [number, ...number[]];

function figuresOf(results: string): Figures {
  return (part, keys, column) => {
    const cell = cellOf(partOf(results, part), keys, column) ?? "";
    const [first, ...others] = (cell.match(/\d[\d.]*/g) ?? []).map(Number);
    if (first !== undefined && !cell.includes("failed")) return [first, ...others];
    throw new Error(`${resultsPage} has no "${column}" for "${keys.join(", ")}": measure it again`);
  };
}

const ratesOf = (figures: Figures, name: string): string[] =>
  ["etcd, op/s", "Quoin, op/s"].map((column) => rounded(figures("rates", [name, "3"], column)[0]));

function chartRow(figures: Figures, name: string): ChartRow {
  const ratio = (column: string): number => figures("rates", [name, "3"], column)[0];
  const [etcd, quoin] = ratesOf(figures, name);
  const note = `etcd ${etcd}, Quoin ${quoin} a second`;
  return { name, note, rate: ratio("rate (rounds)"), cpu: ratio("CPU per op"), p99: ratio("p99") };
}

/** Empty if no run is recorded. */
function everydaySection(recorded: string): string {
  const [failure] = /^(etcd|quoin) failed.*/m.exec(recorded) ?? [];
  if (failure !== undefined) throw new Error(`${resultsPage} says: ${failure}: measure it again`);
  const coldOf = (work: string, column: string): string =>
    cellOf(recorded, [work.replace(":", " (cold):")], column) ?? "-";
  const lines = linesOf(recorded)
    .slice(1)
    .filter(([work = ""]) => !/\(cold\)|: times /.test(work))
    .map(([work = "", etcd = "", quoin = ""]) => [
      work,
      etcd,
      quoin,
      coldOf(work, "etcd"),
      coldOf(work, "Quoin"),
    ]);
  if (lines.length === 0) return "";
  return [
    "## Everyday work",
    table(
      ["Three members with TLS; lower is better", "etcd", "Quoin", "etcd, cold", "Quoin, cold"],
      lines,
    ),
    "The writes are those of Kubernetes, and a burst has 5,000. CPU and bytes are sums over the members. " +
      "*Cold* members have just started. [The results](../bench/RESULTS.md#everyday-work) also have the ratios.",
  ].join("\n\n");
}

function memoryTable(figures: Figures): string {
  const both = (content: string, column: string): string[] =>
    programs.map((program) => rounded(figures("memory", [content, program], column)[0]));
  return table(
    ["One member", "etcd, MiB", "Quoin, MiB", "etcd's restart, s", "Quoin's restart, s"],
    ["empty", "1 million keys", "10 million keys"].map((content) => [
      content,
      ...both(content, "MiB at rest"),
      ...both(content, "seconds to restart"),
    ]),
  );
}

/** Of the work that etcd is known to do well, that which it did better in the recorded runs. */
function slowerTable(figures: Figures, snapshots: readonly string[]): string {
  const timed = (name: string, [etcd = 0, quoin = 0]: readonly number[]): string[][] =>
    quoin > etcd ? [[name, ...[etcd, quoin].map((seconds) => `${seconds.toFixed(1)} s`)]] : [];
  const recovery = (name: string, column: string): string[][] =>
    snapshots.flatMap((keys) =>
      timed(
        name.replace("KEYS", keys),
        programs.map((program) => figures("restore", [keys, program], column)[0]),
      ),
    );
  // Those cells have Quoin's milliseconds first, and then etcd's.
  const heavy = (name: string): string[][] =>
    timed(
      name,
      figures("heavy", [name], "the operation")
        .toReversed()
        .map((ms) => ms / 1000),
    );
  const rates = (name: string, members: string): string[][] => {
    const [etcd = 0, quoin = 0] = ["etcd, op/s", "Quoin, op/s"].map(
      (column) => figures("rates", [name, members], column)[0],
    );
    return quoin < etcd ? [[name, ...[etcd, quoin].map((rate) => `${rounded(rate)}/s`)]] : [];
  };
  return table(
    ["Work", "etcd", "Quoin"],
    [
      ...recovery("restore of KEYS, until the first read", "seconds to the first read"),
      ...recovery("a new member with KEYS, until its promotion", "a new member: to its promotion"),
      ...recovery("hash of KEYS", "seconds to hash"),
      ...heavy("compaction of 800,000 rows"),
      ...heavy("compaction of 400 values of 500 kB"),
      ...rates("put of 1 MiB, 64 clients", "1"),
      ...rates("TLS: new connection, 20 clients", "3"),
      ...rates("put, 1 client, busy machine", "3"),
    ],
  );
}

/** The summary's files by their path from the root. Throws if `results` lacks a figure. */
export function summaryFiles(results: string): Record<string, string> {
  const figures = figuresOf(results);
  const [, setup = ""] = /^(\d+ cores .*?); Quoin/m.exec(partOf(results, "rates")) ?? [];
  const snapshots = linesOf(partOf(results, "restore")).map(([keys = ""]) => keys);
  const parts = {
    everyday: everydaySection(partOf(results, "everyday")),
    rates: table(
      ["Operations a second, three members", "etcd", "Quoin"],
      [...charted, ...further].map((name) => [name, ...ratesOf(figures, name)]),
    ),
    memory: memoryTable(figures),
    slower: slowerTable(figures, [...new Set(snapshots.slice(1))]),
    setup: `The rates were measured on ${setup}.`,
  };
  const rows = charted.map((name) => chartRow(figures, name));
  return {
    [summaryPage]: Object.entries(parts).reduce(
      (page, [part, text]) => withPart(page, part, text),
      read(summaryPage),
    ),
    "docs/performance.svg": chart("Quoin beside etcd, three members", setup, rows),
  };
}

/** The README's table. Throws if `results` lacks a figure. */
export function headlineTable(results: string): string {
  const figures = figuresOf(results);
  const everyday = (work: string): string[] =>
    ["etcd", "Quoin"].map((column) => rounded(figures("everyday", [work], column)[0]));
  // Such a cell has Quoin's median and then etcd's, each perhaps with a range.
  const failed = (trouble: string, clients = "Go, all endpoints"): string[] => {
    const cell = cellOf(partOf(results, "bad-days"), [trouble, clients], "failed requests") ?? "";
    const [, quoin, etcd] = /^([\d,.]+).* \/ ([\d,.]+)/.exec(cell) ?? [];
    if (etcd !== undefined && quoin !== undefined) return [etcd, quoin];
    throw new Error(`${resultsPage} has no failed requests for "${trouble}": measure it again`);
  };
  const lines = {
    "50 writes a second, warm: CPU, % of a core": everyday("50 writes a second: CPU, % of a core"),
    "50 writes a second, warm: p99, ms": everyday("50 writes a second: p99 of a write, ms"),
    "A burst of 5,000 writes: CPU a write, µs": everyday(
      "bursts after 15 s of rest: CPU a write, us",
    ),
    "1000 clients: writes a second": ratesOf(figures, "TLS: Kubernetes write, 1000 clients"),
    "1000 clients: linearizable reads a second": ratesOf(
      figures,
      "TLS: linearizable get, 1000 clients",
    ),
    "The leader's disk hangs: failed requests": failed("hung disk: leader"),
    "The same, if each client knows only one member": failed(
      "hung disk: leader",
      "Go, one endpoint",
    ),
    "300 logins at once: failed requests": failed("storm of 300 logins at once: all"),
    "The leader has 2 % of a core: failed requests": failed("throttled to 2 % of a core: leader"),
  };
  return table(
    ["Three members", "etcd", "Quoin"],
    Object.entries(lines).map(([name, cells]) => [name, ...cells]),
  );
}

function writeSummary(): void {
  const results = read(resultsPage);
  for (const [path, text] of Object.entries(summaryFiles(results))) {
    writeFileSync(join(root, path), text);
  }
  writePart("README.md", "figures", headlineTable(results));
}

/** Replaces parts of bench/RESULTS.md, and brings the summary up to date. */
export function record(parts: Readonly<Record<string, string>>): void {
  for (const [part, text] of Object.entries(parts)) writePart(resultsPage, part, text);
  writeSummary();
}

if (import.meta.main) writeSummary();
