// `npm test`: runs the tests that the arguments select (selection.ts), and closes with one line,
// `N passed, N failed, N skipped`. The exit code is 1 when something failed, 2 for a wrong argument.
// `--all --resume` continues the last `--all`.

import { existsSync, mkdirSync, mkdtempDisposableSync } from "node:fs";
import { join } from "node:path";
import { root } from "../../rigs/checkout.ts";
import { killRunning } from "../../rigs/commands.ts";
import { watchProcessors } from "../../rigs/machine/processors.ts";
import { packageQuoin } from "../../rigs/members/package-quoin.ts";
import { killMarked, watchLeftovers } from "./leftovers.ts";
import { Passes } from "./passes.ts";
import { type Job, runInOrder, runPool } from "./pool.ts";
import type { Run } from "./run.ts";
import { flagsTakenByNpm, type SelectedStage, type Selection, select, usage } from "./selection.ts";
import { line, say, Tally } from "./tally.ts";

const progressEveryMs = 15_000;

/**
 * The test cluster would make other tests miss their deadlines, so it comes last. The simulator has its
 * own clock, and can use the time in which the cluster waits.
 */
function inTurns(selected: readonly SelectedStage[]): (readonly SelectedStage[])[] {
  const last = selected.some(({ stage }) => stage.name === "e2e") ? ["sim", "e2e"] : [];
  return [false, true]
    .map((isLast) => selected.filter(({ stage }) => last.includes(stage.name) === isLast))
    .filter((turn) => turn.length > 0);
}

const namesOf = (turn: readonly SelectedStage[]): string =>
  turn.map(({ stage }) => stage.name).join(", ");

async function runTogether(turn: readonly SelectedStage[], run: Run): Promise<void> {
  const { tally, signal } = run;
  const before = { ...tally.counts };
  const started = performance.now();
  const processors = watchProcessors();
  const pooled: Job[] = [];
  const onCluster: Job[] = [];
  for (const { stage, files } of turn) {
    const { name, prepare } = stage;
    try {
      if (!signal.aborted)
        (name === "e2e" ? onCluster : pooled).push(...(await prepare(files, run)));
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

/** The record for `--resume`, if this run keeps one. Throws if the run cannot resume as asked. */
function openPasses({ size, isPartial }: Selection, resumes: boolean): Passes | undefined {
  // A run of single stages or paths must not erase the record of a whole one.
  const isRecorded = size === "all" && (resumes || !isPartial) && existsSync(join(root, ".git"));
  if (resumes && !isRecorded) throw new Error("only `npm run test:all` in a git clone can resume");
  return isRecorded ? new Passes(root, resumes) : undefined;
}

async function main(selection: Selection, passes: Passes | undefined): Promise<number> {
  const { size, selected, isPartial, hasPaths } = selection;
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
  const run: Run = { size, buildsOnDemand: hasPaths, tally, passes, signal: stop.signal, mark };
  mkdirSync(join(root, ".out"), { recursive: true });
  using built = mkdtempDisposableSync(join(root, ".out", "package-"));
  say("building the bundle");
  try {
    await packageQuoin(built.path);
    process.env["TEST_PACKAGE"] = built.path;
  } catch (error) {
    if (!stop.signal.aborted) tally.fail("the bundle", (error as Error).message);
  }
  for (const turn of inTurns(selected)) await runTogether(turn, run);
  if (size === "quick" && !isPartial) {
    say("`npm test -- --rest` runs the rest of CI's tests, and `npm run test:all` runs everything");
  }
  tally.report();
  return tally.counts.failed > 0 || stop.signal.aborted ? 1 : 0;
}

if (process.argv.includes("--help")) {
  console.log(usage);
  process.exit(0);
}
let selection: Selection;
let passes: Passes | undefined;
try {
  const args = [...flagsTakenByNpm(process.env), ...process.argv.slice(2)];
  // npm starts a script in the checkout's root, and names the caller's folder in INIT_CWD.
  const cwd = process.env["INIT_CWD"] ?? root;
  selection = select(
    args.filter((arg) => arg !== "--resume"),
    cwd,
  );
  passes = openPasses(selection, args.includes("--resume"));
} catch (error) {
  console.error((error as Error).message);
  process.exit(2);
}
process.exitCode = await main(selection, passes);
