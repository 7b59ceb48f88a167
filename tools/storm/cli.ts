// The storm's command line: `npm run storm`. See docs/testing.md#the-storm.

import { randomInt } from "node:crypto";
import fs from "node:fs";
import { constants, tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { obstacle } from "../../rigs/machine/loop-disk.ts";
import { etcd, quoin, released, toolFolder } from "../../rigs/members/member.ts";
import { Counts } from "./counts.ts";
import { Finding } from "./history.ts";
import { Round, type RoundOptions, troubleNames } from "./round.ts";
import { upgrade } from "./troubles/members.ts";

const usage = `npm run storm -- --minutes N [--seed S] [--trouble NAME]... [--keep FOLDER]
  --minutes N     minutes of troubles, in rounds of one minute with a new cluster each
  --seed S        the seed of the first round (default: random); each round adds 1
  --trouble NAME  run only this trouble; may be repeated
  --keep FOLDER   where to save the history and the logs of a round that fails
With QUOIN_TEST_THREADS=2, two client threads serve all connections of each Quoin member.
Exit code: 0 without findings, 1 after a finding, 2 if the storm could not run.`;

const roundSeconds = 60;
/** Every wait has its own deadline. This one covers a process or a disk that hangs. */
const roundLimitMs = 15 * 60_000;

function refuse(message: string): never {
  console.error(message);
  process.exit(2);
}

interface Options {
  readonly minutes: number;
  readonly seed: number;
  readonly selected: readonly string[];
  readonly keep: string | undefined;
}

function readOptions(): Options {
  const text = { type: "string" } as const;
  try {
    const trouble = { ...text, multiple: true } as const;
    const { values } = parseArgs({ options: { minutes: text, seed: text, trouble, keep: text } });
    const { trouble: selected = [], keep } = values;
    const unknown = selected.find((name) => !troubleNames.includes(name));
    if (unknown !== undefined) {
      refuse(`There is no trouble "${unknown}". Choose from:\n  ${troubleNames.join("\n  ")}`);
    }
    const minutes = Number(values.minutes);
    const seed = Number(values.seed ?? randomInt(1e9));
    const isValid = Number.isFinite(minutes) && minutes > 0 && Number.isSafeInteger(seed);
    return isValid && seed >= 0 ? { minutes, seed, selected, keep } : refuse(usage);
  } catch {
    return refuse(usage);
  }
}

/**
 * Creates the storm's folder, and removes it when this process exits. Members, mounts and frozen
 * disks are released by the end of the process itself.
 */
function createHome(): string {
  const home = fs.mkdtempSync(join(tmpdir(), "quoin-storm-"));
  process.on("exit", () => fs.rmSync(home, { recursive: true, force: true, maxRetries: 5 }));
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) {
    process.on(signal, () => process.exit(128 + constants.signals[signal]));
  }
  return home;
}

function findTools(home: string): Pick<RoundOptions, "programs" | "porcupine" | "faketime"> {
  const real = etcd();
  const porcupine = toolFolder("porcupine");
  if (real === undefined || porcupine === undefined) {
    refuse("The storm needs Go to build etcd and porcupine.");
  }
  const [faketime] = fs.globSync("/usr/lib/*/faketime/libfaketimeMT.so.1");
  if (faketime === undefined) console.log("libfaketime is not installed, so no clock will jump.");
  return { programs: { quoin, etcd: real, release: released(home) }, porcupine, faketime };
}

function save(round: Round, folder: string, target: string): void {
  fs.mkdirSync(target, { recursive: true });
  fs.writeFileSync(join(target, "history.json"), JSON.stringify(round.history));
  for (const log of fs.globSync("*.log", { cwd: folder })) {
    fs.copyFileSync(join(folder, log), join(target, log));
  }
  console.log(`The history and the logs are in ${target}.`);
}

/** Prints why a round failed. Returns the exit code. */
function explain(error: unknown, { seed, seconds, selected }: RoundOptions): number {
  if (error instanceof Finding) {
    console.log(`\nFinding with seed ${seed} (${error.rule}): ${error.message}`);
    for (const line of error.lines) console.log(`  ${line}`);
  } else {
    console.log(`\nThe storm failed with seed ${seed}:`, error);
  }
  const troubles = selected.map((name) => ` --trouble "${name}"`).join("");
  const flags = `--minutes ${seconds / 60} --seed ${seed}${troubles} --keep FOLDER`;
  console.log(`Run it again: npm run storm -- ${flags}`);
  return error instanceof Finding ? 1 : 2;
}

async function main(): Promise<number> {
  const { minutes, seed: firstSeed, selected, keep } = readOptions();
  const problem = obstacle();
  if (problem) refuse(`The storm ${problem}.`);
  const home = createHome();
  const tools = findTools(home);
  process.env["NODE_COMPILE_CACHE"] ??= join(home, "compile-cache");
  const counts = new Counts();
  for (const name of selected.length > 0 ? selected : [...troubleNames, upgrade.name]) {
    counts.add("Troubles", name, 0);
  }
  process.on("exit", () => console.log(`\n${counts.report()}`));
  for (let seed = firstSeed, left = minutes * 60; left > 0; seed++, left -= roundSeconds) {
    const folder = fs.mkdtempSync(join(home, "round-"));
    const seconds = Math.min(left, roundSeconds);
    const options = { ...tools, seed, seconds, selected, folder, counts, say: console.log };
    const round = new Round(options);
    const hang = new Error("the round did not end in time");
    using _limit = setTimeout(() => process.exit(explain(hang, options)), roundLimitMs);
    try {
      await round.run();
    } catch (error) {
      const code = explain(error, options);
      if (keep !== undefined) save(round, folder, join(keep, `seed-${seed}`));
      return code;
    }
    fs.rmSync(folder, { recursive: true });
  }
  const missed = selected.find((name) => counts.get("Troubles", name) === 0);
  if (missed !== undefined) {
    refuse(`The trouble "${missed}" did not run. Choose a seed whose cluster allows it.`);
  }
  console.log("\nNo findings.");
  return 0;
}

process.exit(await main());
