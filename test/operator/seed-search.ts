/** The command line of a model that plays seeds. */

import { randomInt } from "node:crypto";
import { parseArgs } from "node:util";

/** Plays fresh seeds for --seconds, or the one of --seed. It ends with the story of the first that breaks a rule. */
export async function searchSeeds(playSeed: (seed: number) => unknown): Promise<void> {
  const options = { seed: { type: "string" }, seconds: { type: "string", default: "0" } } as const;
  const { values } = parseArgs({ options });
  for (const [flag, value] of Object.entries(values)) {
    if (/^\d+$/.test(value)) continue;
    console.error(`--${flag} needs a whole number, not "${value}"`);
    process.exit(2);
  }
  const first = Number(values.seed ?? randomInt(2 ** 31));
  const endMs = performance.now() + 1000 * Number(values.seconds);
  let seed = first;
  do await playSeed(seed++);
  while (performance.now() < endMs);
  console.log(`seeds ${first} to ${seed - 1} keep the rules`);
}
