// `npm run sim -- --level backups`.

import { type BackupMutant, backupMutants } from "./mutants.ts";
import { BackupSimulator, backupFailureReport, huntBackupMutant } from "./search.ts";
import { families, faultKinds } from "./swarm.ts";

type Flags = {
  readonly [Name in "seed" | "without" | "seconds" | "from" | "family" | "mutant"]?: string;
};

export const backupUsage = `  --level backups --seed N [--without FAULT,...] [--mutant NAME]   one story of backups, with its trace
  --level backups --seconds S [--from N] [--family FAULT/...]     fresh seeds, until one fails
  --level backups --mutant NAME                                     show how a mutant dies ("all": each)
    faults: ${faultKinds.join(", ")}
    the family switchovers has handovers in place of restores, recoveries and promotions
    the family pairs has two sides that serve alternately, get lost and look up how to start again
    the family defaults has no --lineage or --schedule, plain has no archive, and upgrades begins without IDs
    the family weeks lasts from two to about ten weeks, with nights in which nothing runs
    mutants: ${backupMutants.map(({ name }) => name).join(", ")}`;

/** Why the flags would not test what they ask for, or undefined. */
export function backupFlagProblem({ seed, family, without, mutant }: Flags): string | undefined {
  const named = [seed?.split("/").slice(0, -1), family?.split("/"), without?.split(",")].flat();
  const unknown = named
    .filter(Boolean)
    .find((name) => ![...faultKinds, ...families].some((it) => it === name));
  if (unknown !== undefined) return `level backups has no fault "${unknown}": see --help`;
  if (mutant === undefined || mutant === "all" || mutantsNamed(mutant).length > 0) return undefined;
  return `level backups has no mutant "${mutant}": see --help`;
}

const mutantsNamed = (name: string | undefined): BackupMutant[] =>
  backupMutants.filter((it) => name === "all" || it.name === name);

/** Resolves to whether all went well. */
export async function runBackupCommand(flags: Flags): Promise<boolean> {
  const { seed, without, seconds, from, family, mutant } = flags;
  if (seed !== undefined)
    return await one(seed, without?.split(",") ?? [], mutantsNamed(mutant)[0]);
  if (mutant !== undefined) return await hunt(mutantsNamed(mutant));
  if (seconds !== undefined)
    return await fresh(Number(from ?? Date.now()), Number(seconds), family);
  console.log(backupUsage);
  return true;
}

async function one(seed: string, without: string[], mutant?: BackupMutant): Promise<boolean> {
  await using simulator = new BackupSimulator(mutant);
  const outcome = await simulator.run(seed, without);
  const passed = `seed ${seed}: ok, trace ${outcome.hash}, ${outcome.events} events in ${outcome.elapsedMs} virtual ms`;
  const lines = [...outcome.trace, "", `${passed}, with ${outcome.settings}`];
  console.log(
    outcome.failure ? backupFailureReport(outcome, outcome.trace.length) : lines.join("\n"),
  );
  return outcome.failure === undefined;
}

async function hunt(mutants: readonly BackupMutant[]): Promise<boolean> {
  await using unmutated = new BackupSimulator();
  let areKilled = true;
  for (const mutant of mutants) {
    const outcome = await huntBackupMutant(mutant, unmutated);
    areKilled &&= outcome !== undefined;
    const how = outcome
      ? `killed by seed ${outcome.seed}: ${outcome.failure?.split("\n")[0]}`
      : "SURVIVES";
    console.log(`${mutant.name.padEnd(32)} ${how}`);
  }
  return areKilled;
}

async function fresh(first: number, seconds: number, family?: string): Promise<boolean> {
  await using simulator = new BackupSimulator();
  const counts = new Map<string, number>();
  let seeds = 0;
  for await (const outcome of simulator.search(first, seconds * 1000, family && `${family}/`)) {
    if (outcome.failure !== undefined) {
      console.log(`${backupFailureReport(outcome)}\n${seeds} seeds passed before it`);
      return false;
    }
    seeds++;
    for (const [what, times] of Object.entries(outcome.counts))
      counts.set(what, (counts.get(what) ?? 0) + times);
  }
  console.log(`${seeds} seeds from ${first}`);
  for (const what of [...counts.keys()].sort()) console.log(`  ${what}: ${counts.get(what)}`);
  return true;
}
