// The storm's command line: `npm run storm`. See docs/testing.md#the-storm.

import { randomInt } from "node:crypto";
import fs from "node:fs";
import { constants, tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { etcd, quoin, released, toolFolder } from "../../test/process/member.ts";
import { obstacle } from "../../test/storage/loop-disk.ts";
import { Counts } from "./counts.ts";
import { Finding } from "./history.ts";
import { Round, type RoundOptions } from "./round.ts";
import { memberTroubles, networkTroubles, upgrade } from "./troubles.ts";

const usage = `npm run storm -- --minutes N [--seed S] [--keep FOLDER]
  --minutes N    minutes of troubles, in rounds of one minute with a new cluster each
  --seed S       the seed of the first round (default: random); each round adds 1
  --keep FOLDER  where to save the history and the logs of a round that fails
With QUOIN_TEST_THREADS=2, two client threads serve all connections of each Quoin member.
Exit code: 0 without findings, 1 after a finding, 2 if the storm could not run.`;

const roundSeconds = 60;
/** Every wait has its own deadline. This one covers a process or a disk that hangs. */
const roundLimitMs = 15 * 60_000;

function refuse(message: string): never {
  console.error(message);
  process.exit(2);
}

function readOptions(): { minutes: number; seed: number; keep: string | undefined } {
  const text = { type: "string" } as const;
  try {
    const { values } = parseArgs({ options: { minutes: text, seed: text, keep: text } });
    const [minutes, seed] = [Number(values.minutes), Number(values.seed ?? randomInt(1e9))];
    const isValid = Number.isFinite(minutes) && minutes > 0 && Number.isSafeInteger(seed);
    return isValid && seed >= 0 ? { minutes, seed, keep: values.keep } : refuse(usage);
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
  const [real, porcupine] = [etcd(), toolFolder("porcupine")];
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
function explain(error: unknown, seed: number): number {
  if (error instanceof Finding) {
    console.log(`\nFinding with seed ${seed} (${error.rule}): ${error.message}`);
    for (const line of error.lines) console.log(`  ${line}`);
  } else {
    console.log(`\nThe storm failed with seed ${seed}:`, error);
  }
  console.log(`Run it again: npm run storm -- --minutes 1 --seed ${seed} --keep FOLDER`);
  return error instanceof Finding ? 1 : 2;
}

async function main(): Promise<number> {
  const { minutes, seed: firstSeed, keep } = readOptions();
  const problem = obstacle();
  if (problem) refuse(`The storm ${problem}.`);
  const home = createHome();
  const tools = findTools(home);
  process.env["NODE_COMPILE_CACHE"] ??= join(home, "compile-cache");
  const counts = new Counts();
  for (const { name } of [...memberTroubles, ...networkTroubles, upgrade]) {
    counts.add("Troubles", name, 0);
  }
  process.on("exit", () => console.log(`\n${counts.report()}`));
  for (let seed = firstSeed, left = minutes * 60; left > 0; seed++, left -= roundSeconds) {
    const folder = fs.mkdtempSync(join(home, "round-"));
    const seconds = Math.min(left, roundSeconds);
    const round = new Round({ ...tools, seed, seconds, folder, counts, say: console.log });
    const hang = new Error("the round did not end in time");
    using _limit = setTimeout(() => process.exit(explain(hang, seed)), roundLimitMs);
    try {
      await round.run();
    } catch (error) {
      const code = explain(error, seed);
      if (keep !== undefined) save(round, folder, join(keep, `seed-${seed}`));
      return code;
    }
    fs.rmSync(folder, { recursive: true });
  }
  console.log("\nNo findings.");
  return 0;
}

process.exit(await main());
