// Runs many seeds: regressions, new seeds, and searches for a seed that kills a mutant.

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { type RunOptions, type RunOutcome, runSeed } from "./l1/run.ts";
import { familyNames } from "./l2/families.ts";
import { mutatedServer, serverMutants } from "./l2/mutants.ts";
import { runMembers } from "./l2/run.ts";
import { markOf } from "./l2/swarm.ts";
import { coreMutants, driverMutants, mutatedRaft } from "./mutants.ts";
import { SimRandom } from "./random.ts";

/** The prefix of full-member seeds, in regressions.txt and in reports. */
const memberMark = "l2/";

/** Raft-only seeds that once failed or cover rare cases. */
export const regressionSeeds = (): string[] =>
  seedLines().filter((line) => !line.startsWith(memberMark));

/** The same for worlds of full members. */
export const memberRegressionSeeds = (): string[] =>
  seedLines()
    .filter((line) => line.startsWith(memberMark))
    .map((line) => line.slice(memberMark.length));

function seedLines(): string[] {
  return readFileSync(join(import.meta.dirname, "regressions.txt"), "utf8")
    .split("\n")
    .map((line) => line.replace(/#.*/, "").trim())
    .filter((line) => line !== "");
}

/** Counts over many seeds. */
export interface Tally {
  seeds: number;
  events: number;
  elections: number;
  writes: number;
  reads: number;
  /** How often each trouble of the families happened. */
  troubles: Record<string, number>;
  /** The first seed that failed, if any. */
  failure: RunOutcome | undefined;
}

export const emptyTally = (): Tally => ({
  seeds: 0,
  events: 0,
  elections: 0,
  writes: 0,
  reads: 0,
  troubles: {},
  failure: undefined,
});

/** Runs one more seed; false once a seed has failed. */
export function tallySeed(tally: Tally, seed: string, options: RunOptions = {}): boolean {
  const o = runSeed(seed, options);
  tally.seeds++;
  tally.events += o.events;
  tally.elections += o.elections;
  tally.writes += o.writes;
  tally.reads += o.reads;
  if (!o.ok) tally.failure = o;
  return o.ok;
}

/** Fresh seeds for about `ms` of real time, beginning at `base`. */
export function freshSeeds(base: number, ms: number): Tally {
  const tally = emptyTally();
  const end = performance.now() + ms;
  for (let i = 0; performance.now() < end; i++) {
    if (!tallySeed(tally, String(base + i))) break;
  }
  return tally;
}

/** Chooses the prefix, such as "disk/", for the `i`th seed of a run, which has this number. */
export type PrefixOf = (i: number, seedNumber: number) => string;

/** Mixes the fault classes of l2/swarm.ts at different periods, to get their combinations. */
function usualPrefix(i: number): string {
  const disk = i % 4 === 3 ? "disk/" : "";
  const slices = i % 3 > 0 ? "slices/" : "";
  const turns = i % 2 === 0 ? "turns/" : "";
  const behind = i % 5 === 4 ? "behind/" : "";
  const small = i % 7 > 4 ? "small/" : "";
  // Two of nine have v2 clients. Their many rows would make a compaction in slices outlast the run.
  const v2 = slices === "" && i % 9 < 6 ? "v2/" : "";
  return `${v2}${small}${disk}${slices}${turns}${behind}`;
}

/** Gives every second seed some of the families of l2/families.ts instead. */
export const prefixWithFamilies: PrefixOf = (i, seedNumber) => {
  if (i % 2 === 0) return usualPrefix(i / 2);
  const random = new SimRandom(`prefix/${seedNumber}`);
  const first = random.pick(familyNames);
  const some = familyNames.filter((name) => name === first || random.chance(20));
  const usual = ["behind", "turns", "small", "v2"].filter(() => random.chance(25));
  return [...some, ...usual].map((name) => `${name}/`).join("");
};

/** As `freshSeeds`, for full members. */
export async function freshMemberSeeds(
  base: number,
  ms: number,
  prefixOf: PrefixOf,
): Promise<Tally> {
  const tally = emptyTally();
  const end = performance.now() + ms;
  for (let i = 0; performance.now() < end && tally.failure === undefined; i++) {
    const o = await runMembers(`${prefixOf(i, base + i)}${base + i}`);
    for (const [trouble, times] of Object.entries(o.troubles)) {
      tally.troubles[trouble] = (tally.troubles[trouble] ?? 0) + times;
    }
    tally.seeds++;
    tally.events += o.events;
    tally.elections += o.elections;
    tally.writes += o.writes;
    tally.reads += o.reads;
    if (!o.ok) tally.failure = o;
  }
  return tally;
}

/** The first run that kills a server mutant, or undefined after `maxSeeds`. */
export async function huntServerMutant(
  name: string,
  maxSeeds: number,
): Promise<RunOutcome | undefined> {
  const mutant = serverMutants.find((m) => m.name === name);
  if (mutant === undefined) throw new Error(`there is no mutant "${name}"`);
  const mark = markOf(mutant.seed);
  const { module, dispose } = await mutatedServer(mutant);
  try {
    for (let i = -1; i < maxSeeds; i++) {
      const o = await runMembers(i < 0 ? mutant.seed : `${mark}mutant/${i}`, { module });
      if (!o.ok && (mutant.diesOf?.test(o.error ?? "") ?? true)) return o;
    }
    return undefined;
  } finally {
    dispose();
  }
}

export const serverMutantNames = (): string[] => serverMutants.map((m) => m.name);

export const mutantNames = (): string[] => [...driverMutants, ...coreMutants].map((m) => m.name);

/** The first seed that kills a mutant, or undefined after `maxSeeds`. */
export async function huntMutant(name: string, maxSeeds: number): Promise<RunOutcome | undefined> {
  const driver = driverMutants.find((m) => m.name === name);
  if (driver !== undefined) {
    return firstFailure({ mutant: driver.name }, maxSeeds, driver.seed);
  }
  const core = coreMutants.find((m) => m.name === name);
  if (core === undefined) throw new Error(`there is no mutant "${name}"`);
  const { module, dispose } = await mutatedRaft(core);
  try {
    return firstFailure({ module }, maxSeeds, core.seed);
  } finally {
    dispose();
  }
}

function firstFailure(
  options: RunOptions,
  maxSeeds: number,
  first: number | undefined,
): RunOutcome | undefined {
  for (let i = first === undefined ? 0 : -1; i < maxSeeds; i++) {
    const o = runSeed(`mutant/${i < 0 ? first : i}`, options);
    if (!o.ok) return o;
  }
  return undefined;
}
