// `npm test -- [--quick|--ci|--all] [STAGE...]`: runs the tests of one size, and closes with one line,
// `N passed, N failed, N skipped`. The exit code is 1 when something failed, 2 for a wrong argument.
// A stage that is named without a size runs all its files. `--all --resume` continues the last `--all`.

import { existsSync, mkdirSync, mkdtempDisposableSync } from "node:fs";
import { join } from "node:path";
import { root } from "../../rigs/checkout.ts";
import { killRunning } from "../../rigs/commands.ts";
import { packageQuoin } from "../../rigs/members/package-quoin.ts";
import { watchProcessors } from "../../rigs/processors.ts";
import { killMarked, watchLeftovers } from "./leftovers.ts";
import { Passes } from "./passes.ts";
import { type Job, runInOrder, runPool } from "./pool.ts";
import type { Run } from "./run.ts";
import type { Size } from "./sizes.ts";
import { type Stage, stages } from "./stages.ts";
import { line, say, Tally } from "./tally.ts";

/** CI kills a run after 90 minutes. Stopping earlier lets the runner report what was running. */
const ciBudgetMinutes = 85;

const sizeFlags: Readonly<Record<string, Size>> = {
  "--quick": "quick",
  "--ci": "ci",
  "--all": "all",
};

const progressEveryMs = 15_000;

/**
 * The test cluster would make other tests miss their deadlines, so it comes last. The simulator has its
 * own clock, and can use the time in which the cluster waits.
 */
function inTurns(selected: readonly Stage[]): (readonly Stage[])[] {
  const last = selected.some(({ name }) => name === "e2e") ? ["sim", "e2e"] : [];
  return [false, true]
    .map((isLast) => selected.filter(({ name }) => last.includes(name) === isLast))
    .filter((turn) => turn.length > 0);
}

const namesOf = (turn: readonly Stage[]): string => turn.map(({ name }) => name).join(", ");

async function runTogether(turn: readonly Stage[], run: Run): Promise<void> {
  const { tally, signal } = run;
  const before = { ...tally.counts };
  const started = performance.now();
  const processors = watchProcessors();
  const [pooled, onCluster]: [Job[], Job[]] = [[], []];
  for (const { name, prepare } of turn) {
    try {
      if (!signal.aborted) (name === "e2e" ? onCluster : pooled).push(...(await prepare(run)));
    } catch (error) {
      tally.fail(name, error instanceof Error ? error.message : String(error));
    }
  }
  using _progress = setInterval(
    () => say(`${tally.counts.passed} tests have passed so far`),
    progressEveryMs,
  );
  await runPool(pooled, runInOrder(onCluster, 1));
  if (signal.aborted) tally.skip(namesOf(turn), "stopped");
  const seconds = ((performance.now() - started) / 1000).toFixed(1);
  const counts = {
    passed: tally.counts.passed - before.passed,
    failed: tally.counts.failed - before.failed,
    skipped: tally.counts.skipped - before.skipped,
  };
  // Processor use shows whether an overloaded machine caused missed deadlines.
  const { stolen, idle } = processors();
  const use = `processors idle ${percent(idle)}, stolen ${percent(stolen)}`;
  say(`${namesOf(turn)}: ${line(counts)} in ${seconds} s; ${use}`);
}

function percent(share: number): string {
  return `${(100 * share).toFixed(0)} %`;
}

interface Selection extends Pick<Run, "size" | "passes"> {
  readonly selected: readonly Stage[];
}

const usage = `usage: npm test -- [${Object.keys(sizeFlags).join("|")}] [${stages.map(({ name }) => name).join("|")}]...
       npm run test:all -- --resume
       node_modules/.bin/node --test FILE`;

/** Throws if an argument is unknown, or if the arguments select no test. */
function select(args: string[]): Selection {
  const names = args.filter((arg) => !Object.hasOwn(sizeFlags, arg) && arg !== "--resume");
  const flag = args.findLast((arg) => Object.hasOwn(sizeFlags, arg));
  const size = sizeFlags[flag ?? ""] ?? (names.length > 0 ? "all" : "quick");
  const ofSize = stages.filter((stage) => stage.hasTests(size));
  const unknown = names.filter((name) => !ofSize.some((stage) => stage.name === name));
  if (unknown.length > 0) {
    throw new Error(`no option or stage called ${unknown.join(", ")} in --${size}\n${usage}`);
  }
  // Without `--`, npm takes the flag for one of its settings.
  const resumes = args.includes("--resume") || process.env["npm_config_resume"] === "true";
  // A run of single stages must not erase the record of a whole one.
  const isRecorded =
    flag === "--all" && (resumes || names.length === 0) && existsSync(join(root, ".git"));
  if (resumes && !isRecorded) throw new Error("only `npm run test:all` in a git clone can resume");
  return {
    size,
    passes: isRecorded ? new Passes(root, resumes) : undefined,
    selected: ofSize.filter(({ name }) => names.length === 0 || names.includes(name)),
  };
}

async function main({ size, passes, selected }: Selection): Promise<number> {
  const stop = new AbortController();
  const mark = watchLeftovers();
  process.env["TEST_MARK"] = mark;
  const endAll = (): void => {
    // This comes first, because a child with an environment of its own is found only by its parent.
    killMarked(mark);
    stop.abort();
    killRunning();
  };
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) {
    process.once(signal, () => {
      say(`stopping for ${signal}`);
      endAll();
    });
  }
  process.env["AWS_EC2_METADATA_DISABLED"] = "true";
  // Hundreds of processes load the same modules: each is compiled once (a quarter of the unit stage's CPU).
  process.env["NODE_COMPILE_CACHE"] ??= join(root, ".out", "compile-cache");
  if (size === "all") {
    process.env["QUOIN_TEST_PACKAGES"] ??= "all";
    process.env["QUOIN_TEST_RELEASE"] ??= "all";
  }
  const tally = new Tally();
  const run = { size, tally, passes, signal: stop.signal, mark };
  mkdirSync(join(root, ".out"), { recursive: true });
  using built = mkdtempDisposableSync(join(root, ".out", "package-"));
  say("building the bundle");
  try {
    await packageQuoin(built.path);
    process.env["TEST_PACKAGE"] = built.path;
  } catch (error) {
    if (!stop.signal.aborted) tally.fail("the bundle", (error as Error).message);
  }
  const giveUp = (): void => {
    const detail = `${ciBudgetMinutes} minutes are over; the rest is not run`;
    tally.fail("the whole run", detail);
    endAll();
  };
  const isCi = size === "ci" && process.env["CI"] === "true";
  const budget = isCi ? setTimeout(giveUp, ciBudgetMinutes * 60_000) : undefined;
  for (const turn of inTurns(selected)) await runTogether(turn, run);
  clearTimeout(budget);
  tally.report();
  return tally.counts.failed > 0 || stop.signal.aborted ? 1 : 0;
}

if (process.argv.includes("--help")) {
  console.log(usage);
  process.exit(0);
}
let selection: Selection;
try {
  selection = select(process.argv.slice(2));
} catch (error) {
  console.error((error as Error).message);
  process.exit(2);
}
process.exitCode = await main(selection);
