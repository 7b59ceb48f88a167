// What clients see while Quoin and etcd go through the same troubles. It needs root.
//
//   npm run bench -- bad-days [--only REGEX] [--runs 1,2,3] [--resume] [--docs]
//                             [--at-once 4] [--seconds N] [--rate N] [--out .out/bench/bad-days]
//
// The exit code is 1 if Quoin is worse in a cell, or if a trial fails.

import { hash } from "node:crypto";
import { mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { root } from "../../rigs/checkout.ts";
import { obstacle } from "../../rigs/machine/loop-disk.ts";
import { obstacle as lacksCompiler } from "../../rigs/machine/slow-disk.ts";
import { etcd, type Program, toolFolder } from "../../rigs/members/member.ts";
import { packageQuoin } from "../../rigs/members/package-quoin.ts";
import {
  etcdVersion,
  exitOnSignals,
  machine,
  outputOf,
  parseFlags,
  pattern,
  quoinVersion,
  refuse,
  temporaryFolder,
} from "../processes.ts";
import { record } from "../summary.ts";
import type { Outcome } from "./figures.ts";
import { reportOf } from "./report.ts";
import { rows as allRows, type Row, runsAlone, type Traffic } from "./rows.ts";
import type { Trial } from "./stage.ts";
import { runTrial } from "./trial-process.ts";

const { values } = parseFlags({
  options: {
    only: { type: "string", default: "" },
    runs: { type: "string", default: "1,2,3" },
    resume: { type: "boolean", default: false },
    docs: { type: "boolean", default: false },
    "at-once": { type: "string", default: "4" },
    seconds: { type: "string" },
    rate: { type: "string" },
    out: { type: "string", default: join(root, ".out", "bench", "bad-days") },
  },
});

function numberOf(flag: string, text: string, most: number): number {
  const number = Number(text);
  if (Number.isInteger(number) && number >= 1 && number <= most) return number;
  return refuse(`--${flag}: "${text}" is not a whole number from 1 to ${most}`);
}

const runs = [...new Set(values.runs.split(",").map((text) => numberOf("runs", text, 99)))];
const atOnce = numberOf("at-once", values["at-once"], 32);
const seconds = values.seconds === undefined ? undefined : numberOf("seconds", values.seconds, 240);
const rate = values.rate === undefined ? undefined : numberOf("rate", values.rate, 1000);
const paced = (traffic: Traffic): Traffic =>
  rate === undefined || traffic.members === 1
    ? traffic
    : { ...traffic, putsPerSecond: rate, getsPerSecond: rate };
const rows = allRows
  .filter(({ name }) => pattern("--only", values.only).test(name))
  .map((row) => ({ ...row, seconds: seconds ?? row.seconds, traffic: paced(row.traffic) }));
if (rows.length === 0)
  refuse(`--only matches none of:\n${allRows.map(({ name }) => name).join("\n")}`);
if (values.docs && (values.only !== "" || (seconds ?? rate) !== undefined || runs.length < 3)) {
  refuse(
    "--docs rewrites the whole table; it needs three runs, without --only, --seconds and --rate",
  );
}
const lack = obstacle() || lacksCompiler();
if (lack) refuse(`this benchmark ${lack}`);

exitOnSignals();
await using stack = new AsyncDisposableStack();
const tool = join(toolFolder("bench") ?? refuse("the load generator needs Go"), "bench");
const rival = etcd() ?? refuse("building etcd needs Go");
const launchers = await packageQuoin(temporaryFolder(stack));
const quoin: Program = { name: "quoin", command: [join(launchers, "quoin"), "server"] };
const versions = [machine(), etcdVersion(rival), quoinVersion()];
const product = ["HEAD", "--", "src", "bin", "package-lock.json"];
const sources = outputOf("git", "ls-tree", ...product) + outputOf("git", "diff", ...product);

const trialOf = (row: Row, program: Program, run: number): Trial => ({
  row,
  program,
  tool,
  folder: resolve(values.out, row.name.replace(/\W+/g, "-"), `${program.name}-${run}`),
});

/** A kept outcome counts only under the same conditions. A Go program's path has the hash of its sources. */
const conditionsOf = ({ row, program }: Trial): string =>
  hash("sha256", JSON.stringify([row, machine(), tool, program === quoin ? sources : program]));

const outcomeFile = ({ folder }: Trial): string => join(folder, "outcome.json");

function keptOutcome(trial: Trial): Outcome | undefined {
  try {
    const kept = JSON.parse(readFileSync(outcomeFile(trial), "utf8"));
    return kept.conditions === conditionsOf(trial) ? kept : undefined;
  } catch {
    // The trial has not run, has failed or was interrupted.
    return undefined;
  }
}

/** Keeps the outcome, and returns the evidence or the failure. */
async function measure(trial: Trial): Promise<string> {
  mkdirSync(trial.folder, { recursive: true });
  try {
    const outcome = await runTrial(trial);
    writeFileSync(
      outcomeFile(trial),
      JSON.stringify({ ...outcome, conditions: conditionsOf(trial) }, undefined, 2),
    );
    return `${outcome.evidence}; the machine was ${Math.round(100 * outcome.idleShare)} % idle`;
  } catch (error) {
    return `FAILED: ${(error as { stderr?: string }).stderr || error}`;
  }
}

// The two stores of a row follow each other, so they have about the same neighbours.
const trials = runs
  .flatMap((run) =>
    rows.flatMap((row) =>
      (run % 2 === 1 ? [quoin, rival] : [rival, quoin]).map((program) =>
        trialOf(row, program, run),
      ),
    ),
  )
  .filter((trial) => !values.resume || keptOutcome(trial) === undefined);
// Otherwise --resume could take an earlier measurement for a part of this one.
for (const trial of trials) rmSync(outcomeFile(trial), { force: true });

let ended = 0;
async function work(queue: Trial[], size: number): Promise<void> {
  const one = async (trial: Trial): Promise<void> => {
    const result = await measure(trial);
    console.error(
      `${++ended} of ${trials.length}, ${trial.program.name}, ${trial.row.name}: ${result}`,
    );
  };
  while (queue.length > 0) await Promise.all(queue.splice(0, size).map(one));
}

// Rows of equal length share a group, so that few trials wait.
const sideBySide = trials.filter(({ row }) => !runsAlone(row));
await work(
  sideBySide.sort((a, b) => a.row.seconds - b.row.seconds),
  atOnce,
);
await work(
  trials.filter(({ row }) => runsAlone(row)),
  1,
);

const outcomesOf = (row: Row, program: Program): (Outcome | undefined)[] =>
  runs.map((run) => keptOutcome(trialOf(row, program, run)));
const { text, cells } = reportOf(
  rows.map((row) => ({ row, quoin: outcomesOf(row, quoin), etcd: outcomesOf(row, rival) })),
);
const page = `${text}\n\n${versions.join("; ")}; ${runs.length === 1 ? "one run" : `${runs.length} runs`}.`;
console.log(page);
if (cells.unknown > 0) console.error("bench: --resume repeats the trials that failed");
else if (values.docs) record({ "bad-days": page });
if (cells.worse + cells.unknown > 0) process.exitCode = 1;
